//! Makes, checks and executes [plans](confman_plans::plan). Not a stable interface.
//!
//! | file | contents |
//! |---|---|
//! | here | the client as the source of a plan, and the requests of its writes |
//! | `check.rs` | the warnings of a single write |
//! | `reach.rs` | the warnings of a plan that only a node can find |
//! | `dry_runs.rs` | dry runs, which decide what is written and what is proposed |
//! | `execution.rs` | the writes, one after the other |

#[cfg(feature = "program")]
mod check;
mod dry_runs;
mod execution;
mod reach;

use std::pin::pin;
use std::time::Duration;

use confman_core::base::LogId;
use confman_core::wire::{
    self, AuditEvent, ChangeRequest, ChangeState, Entry, FailedCompare, Group, Namespace, NamespaceSettings, PlanNote,
    PlanRequest, PlanRevert, SetNamespaceRequest, Settings, Slug,
};
use confman_plans::plan::{Events, Listed, Source};
use futures_util::future::{Either, select};
use http::Method;

pub use self::dry_runs::{DryRuns, Review};
pub use self::execution::{Event, Execution};
use super::call::Call;
use super::operations::{json, parse};
use super::{Client, Error, Pages, path};

/// How long a list over groups may take before the client asks whether all of them work.
const GROUPS_CHECK_EVERY: Duration = Duration::from_millis(300);

/// Why a plan cannot be written.
#[derive(Debug)]
pub enum Refused {
    Entries(Error),
    /// The settings of this namespace.
    Settings(String, Error),
    /// It needs a review, and does not fit into one change request.
    NoDraft,
}

impl Source for Client {
    type Error = Error;

    async fn namespaces(&self) -> Result<Option<Vec<Namespace>>, Error> {
        self.across_groups(Client::namespaces(self, "").all()).await
    }

    async fn relatives(&self, named: &[String]) -> Result<Vec<Namespace>, Error> {
        Pages::new(self.clone(), "/api/v1/namespaces".to_owned(), &[("related", &named.join(","))]).all().await
    }

    async fn reach(&self, outline: Vec<wire::PlanOutline>) -> Result<Vec<PlanNote>, Error> {
        self.warnings_of_node(outline).await
    }

    async fn namespace(&self, path: &str) -> Result<Option<Namespace>, Error> {
        Client::namespace(self, path).await
    }

    async fn entries(&self, namespace: &str, at: &str, is_effective: bool) -> Result<Listed, Error> {
        let client = Client { is_effective, ..self.masked() };
        let (mut pages, mut listed) = (client.list_at(namespace, "", at)?, Listed::default());
        while let Some(mut page) = pages.next_page().await? {
            listed.revision = page.revision.unwrap_or_default();
            listed.entries.append(&mut page.items);
        }
        Ok(listed)
    }

    async fn secret(&self, namespace: &str, key: &str, at: &str) -> Result<Option<Entry>, Error> {
        self.get_at(namespace, key, at).await
    }

    async fn events(&self, revision: LogId) -> Result<Events, Error> {
        let found = self.events_of(PlanRevert { revision: revision.to_string(), ..PlanRevert::default() }).await?;
        Ok(Events { readable: found.events, is_incomplete: found.incomplete })
    }

    async fn series(&self, event: &AuditEvent) -> Result<Vec<LogId>, Error> {
        let revert = PlanRevert { revision: event.revision.clone(), series: true, ..PlanRevert::default() };
        Ok(self.events_of(revert).await?.series.iter().flat_map(|revision| revision.parse()).collect())
    }

    async fn namespace_events(&self, namespace: &str) -> Result<Vec<AuditEvent>, Error> {
        Pages::new(self.clone(), path::audit(Some(namespace))?, &[("action", "namespace")]).all().await
    }

    async fn live_since(&self, change: &str) -> Result<Option<LogId>, Error> {
        let found = self.resource::<ChangeRequest>(change).await?;
        let live = found.filter(|it| matches!(it.state, ChangeState::Published | ChangeState::Unconfirmed));
        Ok(live.and_then(|change| change.published_revision?.parse().ok()))
    }

    fn is_compacted(error: &Error) -> bool {
        error.slug() == Some(Slug::Compacted)
    }

    fn is_erased(error: &Error) -> bool {
        error.is_erased()
    }

    fn is_forbidden(error: &Error) -> bool {
        error.slug() == Some(Slug::Forbidden)
    }

    async fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        work()
    }
}

impl Client {
    /// Reads a list that covers all Raft groups. `None` if one of them has no majority: that must not hold up the others.
    #[doc(hidden)]
    pub async fn across_groups<T>(&self, list: impl Future<Output = Result<T, Error>>) -> Result<Option<T>, Error> {
        let lacks_majority = |it: &Group| it.group != 0 && it.leader.is_none() && it.down.len() * 2 > it.voters.len();
        let watch = async {
            let clock = &self.inner.host.clock;
            loop {
                clock.sleep_until(clock.now().after(GROUPS_CHECK_EVERY)).await;
                match self.groups().await {
                    Ok(groups) if groups.iter().any(lacks_majority) => return,
                    Ok(groups) if groups.len() > 1 => {}
                    _ => std::future::pending().await,
                }
            }
        };
        match select(pin!(list), pin!(watch)).await {
            Either::Left((listed, _)) => listed.map(Some),
            Either::Right(_) => Ok(None),
        }
    }

    async fn events_of(&self, revert: PlanRevert) -> Result<wire::PlanEvents, Error> {
        let revert = Some(PlanRevert { events_only: true, ..revert });
        let call = plan_call(&PlanRequest { revert, ..PlanRequest::default() });
        Ok(parse::<wire::Plan>(&self.must_find(&call).await?, false)?.written.unwrap_or_default())
    }

    /// Sets the settings of a namespace, unless it has changed since it was `current`.
    async fn write_settings(
        &self,
        (namespace, current): (&str, Option<&Namespace>),
        new: &Settings,
        is_dry_run: bool,
    ) -> Result<Namespace, Error> {
        let (description, parents) = (new.description.clone(), Some(new.parents.clone()));
        let body = match current {
            // A request that names parents needs rights on them.
            Some(old) if old.parents == new.parents => {
                json(&SetNamespaceRequest { description, owner: old.owner.clone() })
            }
            _ => json(&NamespaceSettings { description: Some(description), owner: None, parents }),
        };
        let path = path::namespace(namespace)? + if is_dry_run { "?dryRun=true" } else { "" };
        let call = Call::write(Method::PUT, path, body).if_revision(current.map(|old| old.revision.as_str()));
        Ok(self.put(call).await?.now)
    }
}

/// The call that asks a node for a plan. It is a read.
fn plan_call(request: &PlanRequest) -> Call {
    Call { method: Method::POST, body: json(request).into(), ..Call::get("/api/v1/plans".to_owned()) }
}

/// The entries for which a transaction was refused, because somebody has changed them since they were read.
pub fn changed_by_others(error: &Error) -> Vec<FailedCompare> {
    let Error::Refused(refusal) = error else { return Vec::new() };
    let failed = refusal.problem.as_ref().and_then(|problem| problem.members.get("failed"));
    failed.and_then(|failed| serde_json::from_value(failed.clone()).ok()).unwrap_or_default()
}
