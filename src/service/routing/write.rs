//! Sends a write to the group of its namespaces.

use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogId, SessionToken, WallTime};
use confman_core::model::{Applied, ApprovingKey, Credential, Denial, Op, Outcome, Qualifier, Review, Step, Write};
use futures_util::future::join_all;

use super::approvals::Approvals;
use super::gateway::Gateway;
use super::locator::Locator;
use super::resources::Resources;
use super::{Wanted, spring};
use crate::replica::{LeaderRequest, OnFollower, WriteError};

limits! {
    /// A session that is further ahead of this node's clock and of all log times is from another cluster.
    SESSION_AHEAD_MAX: Duration = Duration::from_secs(60);
    /// How often the search for profiles in other groups begins, if a namespace gets new descendants meanwhile.
    PROFILE_SEARCHES_MAX: usize = 4;
}
/// The resolution of log time.
const TIME_STEP: Duration = Duration::from_millis(1);

/// Routes writes, and orders them in time.
pub struct Writes {
    pub(super) groups: Arc<Locator>,
    gateway: Arc<Gateway>,
    approvals: Arc<Approvals>,
    resources: Arc<Resources>,
}

impl Writes {
    pub(crate) fn new(
        groups: &Arc<Locator>,
        gateway: &Arc<Gateway>,
        approvals: &Arc<Approvals>,
        resources: &Arc<Resources>,
    ) -> Arc<Writes> {
        Arc::new(Writes {
            groups: groups.clone(),
            gateway: gateway.clone(),
            approvals: approvals.clone(),
            resources: resources.clone(),
        })
    }

    /// Fails unless the cluster has the format level that a write needs.
    pub(crate) async fn require_level(&self, write: &Write) -> Result<(), WriteError> {
        // A node of an older version cannot say that it has not executed such a write.
        let level = write.level();
        if level > Level::OLDEST_SERVED
            && !matches!(write.op, Op::RaiseLevel { .. })
            && !self.groups.main().has_level(level).await.map_err(|_| WriteError::NoLeader)?
        {
            return Err(WriteError::UpgradeInProgress);
        }
        Ok(())
    }

    /// Fails with the redirect that [`Writes::route`] would return now.
    pub(crate) fn redirect_early(&self, request: &LeaderRequest<Write>) -> Result<(), WriteError> {
        let Some(replica) = self.groups.local(self.group_for(&request.operation)) else { return Ok(()) };
        let status = replica.shared.backend.status.borrow();
        match status.leader_member() {
            Some((leader, member))
                if request.on_follower == OnFollower::Redirect && leader != replica.identity().node =>
            {
                Err(WriteError::NotLeader { leader_url: member.url.clone() })
            }
            _ => Ok(()),
        }
    }

    /// Executes a write in the group of its namespaces. The outcome is never [`Outcome::Moved`].
    pub(crate) async fn route(&self, request: LeaderRequest<Write>) -> Result<Applied, WriteError> {
        let mut request = request.map(Arc::new);
        for _ in 0..=PROFILE_SEARCHES_MAX.get() {
            let applied = self.send(&mut request).await?;
            let Outcome::Denied(denial) = &applied.outcome else { return Ok(applied) };
            let Denial::ProfilesUnknown { sources } = &**denial else { return Ok(applied) };
            let demands = Box::pin(spring::demands_on(&self.resources, sources)).await;
            let findings = Arc::make_mut(&mut request.operation).findings.get_or_insert_default();
            findings.demands = demands.map_err(|_| WriteError::NoLeader)?;
            findings.sources = sources.clone();
            request.on_follower = OnFollower::Forward;
        }
        Err(WriteError::Overloaded)
    }

    async fn send(&self, request: &mut LeaderRequest<Arc<Write>>) -> Result<Applied, WriteError> {
        if self.group_for(&request.operation) == GroupId::MAIN {
            let applied = self.groups.main().write(request.clone()).await?;
            if applied.outcome != Outcome::Moved {
                return Ok(applied);
            }
            // The client may have used up its redirects.
            request.on_follower = OnFollower::Forward;
        }
        // After `Moved`, this node has applied the switch too.
        let began = self.groups.host().clock.now();
        let done = Box::pin(self.write_elsewhere(self.group_for(&request.operation), request.clone())).await;
        self.groups.main().measure_write(began, &done);
        done
    }

    /// A write over several groups goes to group 0. That refuses it, unless it has executed it before the split.
    fn group_for(&self, write: &Write) -> GroupId {
        if self.groups.splits() == 0 {
            return GroupId::MAIN;
        }
        let groups = self.groups.registry().routes.groups_for(&write.op);
        groups.first().copied().filter(|_| groups.len() == 1).unwrap_or(GroupId::MAIN)
    }

    pub(super) async fn write_elsewhere(
        &self,
        group: GroupId,
        mut request: LeaderRequest<Arc<Write>>,
    ) -> Result<Applied, WriteError> {
        if let Some(Credential::Key { secret, .. }) = request.operation.credential.as_deref() {
            // Only group 0 knows whether the key was revoked.
            self.groups.main().catch_up().await?;
            let Some(key) = self.groups.main().api_key(secret) else {
                return Ok(Applied { revision: LogId::default(), outcome: Outcome::Refused });
            };
            let mut origin = None;
            if request.operation.op.has_party() && self.groups.main().has_applied_level(Level::MAKERS) {
                origin = self.groups.main().origin_of_key(secret).await.map_err(|_| WriteError::NoLeader)?;
                if origin.is_none() {
                    return Ok(Applied { revision: LogId::default(), outcome: Outcome::Refused });
                }
            }
            let write = Arc::make_mut(&mut request.operation);
            if let Some(origin) = origin {
                write.findings.get_or_insert_default().origins = vec![origin];
            }
            write.credential = Some(Box::new(Credential::Token(key.grants.clone())));
            if let Op::Review(review) = &write.op
                && matches!(review.step, Step::Approve(_))
                && review.qualifier.is_none()
            {
                let qualifier = Some(Qualifier::Key(ApprovingKey::of(&key)));
                write.op = Review { qualifier, ..Review::clone(review) }.into();
            }
        }
        if let Some(id) = request.operation.op.published_change() {
            self.approvals.void_revoked_approvals(group, id).await?;
        }
        if request.operation.findings.is_none() {
            return self.gateway.write_in(group, request).await;
        }
        match self.gateway.write_in(group, request.clone()).await {
            // The group has not followed the level of group 0 yet. Its rules need no findings.
            Err(WriteError::UpgradeInProgress) => {
                Arc::make_mut(&mut request.operation).findings = None;
                self.gateway.write_in(group, request).await
            }
            done => done,
        }
    }

    /// Gives the next writes through this node a later log time than all that a session has seen. Returns false if the
    /// session's time is too far ahead to be true.
    pub async fn order_after(&self, session: &SessionToken) -> Result<bool, WriteError> {
        let heard = self.groups.heard();
        let clock = &self.groups.host().clock;
        if session.time == WallTime(0) {
            return Ok(true);
        }
        if self.groups.splits() == 0 {
            self.groups.main().catch_up().await?;
            // One group orders its writes by itself.
            if self.groups.splits() == 0 {
                return Ok(true);
            }
        }
        let known = || heard.get().max(clock.wall());
        if session.time > known() {
            // The clock of a leader may be ahead. Its response has its log time.
            self.groups.main().catch_up().await?;
            let registry = self.groups.registry();
            let newest = Wanted { linearizable: true, ..Wanted::default() };
            let seen = registry.ids().filter(|group| session.versions.get(*group).is_some());
            let heads = join_all(seen.map(|group| self.gateway.head(group, &newest))).await;
            if session.time > known() && heads.iter().any(Result::is_err) {
                return Err(WriteError::NoLeader);
            }
            if session.time > heard.get().max(clock.wall().after(SESSION_AHEAD_MAX.get())) {
                return Ok(false);
            }
        }
        // No node has stamped a later time, so the session has not seen one. It would change the time for all clients.
        let time = session.time.min(known());
        if time >= known() {
            // Otherwise a chain of quick writes would advance log time faster than the clocks.
            self.groups.host().sleep(TIME_STEP).await;
        }
        heard.raise(time.after(TIME_STEP));
        Ok(true)
    }

    /// A log time that is not before that of a version which this node has shown.
    pub fn time_of(&self, version: LogId) -> WallTime {
        let own = self.groups.local(version.group()).map(|replica| replica.shared.backend.state.status());
        own.filter(|own| own.applied >= Some(version)).map_or_else(|| self.groups.heard().get(), |own| own.log_time)
    }
}
