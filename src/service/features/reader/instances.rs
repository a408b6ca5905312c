//! The poll of an instance, and the lists of instances. `rollouts/` does the work.

use confman_core::base::{GroupId, LogId};
use confman_core::model::{Grants, Namespace};

use super::{Reader, Refusal};
use crate::replica::ReadError;
use crate::rollouts::{InstanceKey, InstancePage, Poll, PollError, Polled, Recipient, Report, Rollouts};
use crate::routing::{Disclosure, Wanted};

impl Reader<'_> {
    fn rollouts(&self) -> &Rollouts {
        &self.services.rollouts
    }

    /// Keeps the report of a poll.
    pub async fn report(&self, poll: &Poll, report: Report) -> Result<(), Refusal> {
        self.require(&poll.followed.namespace)?;
        Ok(self.rollouts().keep_report(poll, report, self.rights()).await?)
    }

    /// Whether the leader of a namespace can be expected to get the reports that this node keeps.
    pub fn passes_reports_on(&self, namespace: &Namespace) -> bool {
        self.rollouts().passes_reports_on(namespace)
    }

    /// Waits until the entries of a process have another tag than it has seen, or until the deadline.
    pub async fn poll(&self, poll: &Poll) -> Result<Polled, Refusal> {
        self.require(&poll.followed.namespace)?;
        let rollouts = self.rollouts();
        let group = match Box::pin(self.find_group(&poll.followed.namespace)).await {
            Ok(group) => group,
            Err(error) => return self.may_go_on().and(Err(error.into())),
        };
        let polled = rollouts.poll(poll, group, self).await;
        self.may_go_on()?;
        let polled = polled?;
        rollouts.forget_if_too_large(poll, &polled).await;
        Ok(polled)
    }

    /// The group of a namespace, once group 0 is as new as a read of that group needs it.
    async fn find_group(&self, namespace: &Namespace) -> Result<GroupId, ReadError> {
        self.services.groups.learn(&self.wanted.versions, self.wanted.timeout).await?;
        let group = self.services.groups.group_of(namespace);
        if group != GroupId::MAIN {
            self.services.main().fresh(&self.of_main(group)).await?;
        }
        Ok(group)
    }

    /// The revision that was read, and a page of the instances of a namespace.
    pub async fn instances(
        &self,
        namespace: &Namespace,
        after: Option<InstanceKey>,
        limit: usize,
    ) -> Result<(LogId, InstancePage), Refusal> {
        self.require(namespace)?;
        self.confirmed(self.rollouts().list_instances(namespace, &self.wanted, after, limit).await)
    }

    /// A page of the canaries of a change request that this reader has found, in the namespaces that it may read.
    pub async fn canaries(
        &self,
        home: &Namespace,
        id: &str,
        after: Option<InstanceKey>,
        limit: usize,
    ) -> Result<InstancePage, Refusal> {
        let may_read = |namespace: &Namespace| self.require(namespace).is_ok();
        self.confirmed(self.rollouts().list_canaries(home, id, may_read, after, limit, &self.wanted).await)
    }
}

impl Recipient for Reader<'_> {
    fn wanted(&self) -> &Wanted {
        &self.wanted
    }

    fn rights(&self) -> &Grants {
        Reader::rights(self)
    }

    async fn disclosure(&self) -> Result<Disclosure, ReadError> {
        self.marked_disclosure().await
    }
}

impl From<PollError> for Refusal {
    fn from(error: PollError) -> Refusal {
        match error {
            PollError::Hidden(key, why) => Refusal::Hidden(key, why),
            PollError::Failed(error) => Refusal::Failed(error),
        }
    }
}
