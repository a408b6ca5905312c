//! Sends a write to the group of its namespaces.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use super::{Groups, Wanted};
use crate::api::{Freshness, LeaderRequest, OnFollower, WriteError};
use crate::base::limits::limits;
use crate::base::{GroupId, Level, LogId, SessionToken, WallTime};
use crate::model::{Applied, ApprovingKey, Credential, ExtraOp, Op, Outcome, Qualifier, Step, Write};

limits! {
    /// A session that is further ahead of this node's clock and of all log times is from another cluster.
    SESSION_AHEAD_MAX: Duration = Duration::from_secs(60);
}
/// The resolution of log time.
const TIME_STEP: Duration = Duration::from_millis(1);

impl Groups {
    /// Like [`write`](crate::api::ApiHandle::write), in any group. The outcome is never [`Outcome::Moved`].
    pub async fn write(&self, mut request: LeaderRequest<Write>) -> Result<Applied, WriteError> {
        // A node of an older version cannot say that it has not executed such a write.
        let level = request.operation.level();
        if level >= Level::REVIEWS
            && !matches!(request.operation.op, Op::RaiseLevel { .. })
            && !self.has_level(level).await.map_err(|_| WriteError::NoLeader)?
        {
            return Err(WriteError::UpgradeInProgress);
        }
        if let Op::Resource(op) = &request.operation.op
            && let Some(ExtraOp::Erase(namespace, key)) = ExtraOp::of(op).filter(|_| !request.operation.is_dry_run())
        {
            return Box::pin(self.erase(request, namespace, key)).await;
        }
        // The fingerprint is already made, so a repeat gets the first response even if the instances have changed.
        if let Op::Review(review) = &request.operation.op
            && matches!(review.step, Step::Publish(_))
            && Box::pin(crate::api::Rollouts::new(self).lacks_instances(&review.home, &review.id))
                .await
                .map_err(|_| WriteError::NoLeader)?
        {
            request.operation.op = request.operation.op.qualified(Some(Qualifier::NoInstances));
        }
        self.route(request).await
    }

    pub(super) async fn route(&self, request: LeaderRequest<Write>) -> Result<Applied, WriteError> {
        let mut request = request.map(Arc::new);
        if self.group_for(&request.operation) == GroupId::MAIN {
            let applied = self.main.write(request.clone()).await?;
            if applied.outcome != Outcome::Moved {
                return Ok(applied);
            }
            // The client may have used up its redirects.
            request.on_follower = OnFollower::Forward;
        }
        // After `Moved`, this node has applied the switch too.
        let began = self.host().clock.now();
        let done = Box::pin(self.write_elsewhere(self.group_for(&request.operation), request)).await;
        self.main.measure_write(began, &done);
        done
    }

    /// A write over several groups goes to group 0. That refuses it, unless it has executed it before the split.
    fn group_for(&self, write: &Write) -> GroupId {
        if self.splits() == 0 {
            return GroupId::MAIN;
        }
        let groups = self.registry().routes.groups_of(&write.op);
        groups.first().copied().filter(|_| groups.len() == 1).unwrap_or(GroupId::MAIN)
    }

    pub(super) async fn write_elsewhere(
        &self,
        group: GroupId,
        mut request: LeaderRequest<Arc<Write>>,
    ) -> Result<Applied, WriteError> {
        if let Some(Credential::Key { secret, .. }) = request.operation.credential.as_deref() {
            // Only group 0 knows whether the key was revoked.
            self.catch_up().await?;
            let Some(key) = self.main.api_key(secret) else {
                return Ok(Applied { revision: LogId::default(), outcome: Outcome::Refused });
            };
            let write = Arc::make_mut(&mut request.operation);
            write.credential = Some(Box::new(Credential::Token(key.grants.clone())));
            if let Op::Review(review) = &write.op
                && matches!(review.step, Step::Approve(_))
                && self.level() >= Level::TEAMS
            {
                let op = write.op.clone().qualified(Some(Qualifier::Key(ApprovingKey::of(&key))));
                match self.write_in(group, request.clone().map(|it| Arc::new(Write { op, ..Write::clone(&it) }))).await
                {
                    // A group reaches a new level a moment after group 0.
                    Err(WriteError::UpgradeInProgress) => {}
                    done => return done,
                }
            }
        }
        if let Some(review) = request.operation.op.review()
            && matches!(review.step, Step::Publish(_) | Step::Fire(_))
        {
            self.void_revoked_approvals(group, &review.id).await?;
        }
        self.write_in(group, request).await
    }

    pub(super) async fn write_in(
        &self,
        group: GroupId,
        request: LeaderRequest<Arc<Write>>,
    ) -> Result<Applied, WriteError> {
        match self.local(group) {
            Some(replica) => replica.write(request).await,
            None => self.write_remote(group, LeaderRequest { on_follower: OnFollower::Forward, ..request }).await,
        }
    }

    /// Waits until this node has applied everything that group 0 has committed.
    pub async fn catch_up(&self) -> Result<(), WriteError> {
        self.main
            .fresh(&Freshness { linearizable: true, ..Freshness::default() })
            .await
            .map_err(|_| WriteError::NoLeader)
    }

    /// Gives the next writes through this node a later log time than all that a session has seen. Returns false if the
    /// session's time is too far ahead to be true.
    pub async fn order_after(&self, session: &SessionToken) -> Result<bool, WriteError> {
        let (heard, clock) = (&self.table().heard, &self.host().clock);
        if session.time == WallTime(0) {
            return Ok(true);
        }
        if self.splits() == 0 {
            self.catch_up().await?;
            // One group orders its writes by itself.
            if self.splits() == 0 {
                return Ok(true);
            }
        }
        let known = || heard.get().max(clock.wall());
        if session.time > known() {
            // The clock of a leader may be ahead. Its response has its log time.
            self.catch_up().await?;
            let (registry, newest) = (self.registry(), Wanted { linearizable: true, ..Wanted::default() });
            let seen = registry.ids().filter(|group| session.versions.get(*group).is_some());
            let heads = join_all(seen.map(|group| self.head(group, &newest))).await;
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
            self.host().sleep(TIME_STEP).await;
        }
        heard.raise(time.after(TIME_STEP));
        Ok(true)
    }

    /// A log time that is not before that of a version which this node has shown.
    pub fn time_of(&self, version: LogId) -> WallTime {
        let own = self.local(version.group()).map(|replica| replica.shared.backend.state.status());
        own.filter(|own| own.applied >= Some(version)).map_or_else(|| self.table().heard.get(), |own| own.log_time)
    }
}
