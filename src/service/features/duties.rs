//! What the leader of a group needs for the work that it does by itself, such as timers, hooks and rollouts.

use std::sync::Arc;
use std::time::Duration;

use confman_consensus::raft::{RaftHandle, RaftRole};
use confman_core::base::limits::limits;
use confman_core::base::{Level, RequestId};
use confman_core::host::{Host, Work};
use confman_core::model::{Applied, Op, OpenChange, Record, Resource, View, Write};
use confman_storage::apply::{ApplyHandle, model_view};
use confman_storage::keys::StateView;
use rand::RngExt;

use super::Services;
use crate::health::HealthHandle;
use crate::replica::{ApiHandle, LeaderRequest, OnFollower, WriteError};
use crate::rollouts::Leader;

limits! {
    /// How often a leader looks for new timers and hooks.
    pub CHECK_INTERVAL: Duration = Duration::from_millis(500);
}

/// A replica, and the groups of its node.
#[derive(Clone)]
pub struct Duties {
    pub host: Host,
    pub api: ApiHandle,
    pub raft: RaftHandle,
    pub apply: ApplyHandle,
    pub services: Arc<Services>,
    /// The state of group 0.
    pub main: ApplyHandle,
}

impl Duties {
    /// Whether this replica has the duties now. They wait while its level is too old to serve clients.
    pub fn leads(&self) -> bool {
        self.is_leader() && self.api.level() >= Level::OLDEST_SERVED
    }

    pub fn is_leader(&self) -> bool {
        let status = self.raft.status();
        status.role == RaftRole::Leader && status.caught_up
    }

    /// The first resources of a kind. `None` if the store cannot be read, which Apply reports.
    pub async fn records<R: Resource>(&self, of: &ApplyHandle, limit: usize) -> Option<Vec<Record>> {
        let view = of.view();
        let kind = R::KIND.byte;
        let read = move |view: &StateView| model_view(view).resources(kind, limit).ok();
        match view.read_in_memory(read) {
            Some(found) => found,
            None => self.host.offload(Work::Read, move || read(&view)).await,
        }
    }

    /// A write of the node itself.
    pub async fn write(&self, to: &ApiHandle, op: Op) -> Result<Applied, WriteError> {
        self.send(to, op, OnFollower::Forward).await
    }

    async fn send(&self, to: &ApiHandle, op: Op, on_follower: OnFollower) -> Result<Applied, WriteError> {
        let request_id = RequestId::from_random(self.host.entropy.fork("duties").random());
        let operation = Write::from(op);
        let actor = "confman".to_owned();
        to.write(LeaderRequest { operation, actor, request_id, on_follower, trace: None }).await
    }
}

impl Leader for Duties {
    fn replica(&self) -> &ApiHandle {
        &self.api
    }

    fn health(&self) -> &HealthHandle {
        &self.services.health
    }

    fn leadership(&self) -> Option<u64> {
        self.leads().then(|| self.raft.status().leader_changes)
    }

    async fn open_changes(&self) -> Vec<Record> {
        self.records::<OpenChange>(&self.apply, usize::MAX).await.unwrap_or_default()
    }

    async fn void_revoked_approvals(&self, change: &str) -> Result<(), WriteError> {
        self.services.approvals.void_revoked_approvals(self.apply.group(), change).await
    }

    async fn propose(&self, op: Op) -> Result<Applied, WriteError> {
        // A deposed leader has decided from an old state, so its step must not reach the new leader.
        self.send(&self.api, op, OnFollower::Refuse).await
    }
}
