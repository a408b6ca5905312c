//! Brings the revocation of an API key to the approvals in other groups than group 0.
//!
//! Only group 0 knows the API keys, and its apply voids their approvals itself. In another group, the leader proposes that, and
//! each publishing asks group 0 first.

use std::sync::Arc;

use confman_core::base::{GroupId, RequestId};
use confman_core::model::{ApprovingKey, Grants, Op, OpenChange, Record, Role, Write};
use rand::RngExt;

use super::gateway::Gateway;
use super::locator::Locator;
use super::{Found, ResourceQuery, Wanted};
use crate::replica::{LeaderRequest, OnFollower, WriteError};

/// Voids the approvals of revoked API keys.
pub struct Approvals {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl Approvals {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<Approvals> {
        Arc::new(Approvals { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// Comes before each publishing in another group. If the change request has approvals by API keys, it needs group 0.
    pub async fn void_revoked_approvals(&self, group: GroupId, id: &str) -> Result<(), WriteError> {
        if group == GroupId::MAIN {
            return Ok(());
        }
        let query = ResourceQuery::one::<OpenChange>(Arc::new(Grants::everywhere(Role::Admin)), id);
        let newest = Wanted { linearizable: true, ..Wanted::default() };
        let read = self.gateway.ask(group, &newest, query).await;
        let Some(Found::Record(open)) = read.map_err(|_| WriteError::NoLeader)?.value.found.pop() else {
            return Ok(());
        };
        if !open.body::<OpenChange>().approving_keys.is_empty() {
            self.groups.main().catch_up().await?;
        }
        let Some(op) = self.voiding(&open) else { return Ok(()) };
        let operation = Arc::new(Write::from(op));
        let actor = "confman".to_owned();
        let request_id = RequestId::from_random(self.groups.host().entropy.fork("approvals").random());
        let request = LeaderRequest { operation, actor, request_id, on_follower: OnFollower::Forward, trace: None };
        // The publishing was not executed.
        self.gateway.write_in(group, request).await.map(drop).map_err(|_| WriteError::NoLeader)
    }

    /// The operation for an open change request, if this node knows that the key of one of its approvals is revoked.
    pub fn voiding(&self, open: &Record) -> Option<Op> {
        let view = self.groups.main().shared.backend.state.view();
        let mut keys = open.body::<OpenChange>().approving_keys;
        let exists =
            |key: &ApprovingKey| view.api_keys().get(&key.name).is_some_and(|now| ApprovingKey::of(now).is(key));
        keys.retain(|key| Some(key.seen) <= view.applied() && !exists(key));
        let home = open.id.home.clone()?;
        let id = open.id.name.clone();
        (!keys.is_empty()).then(|| Op::VoidApprovals { home, id, keys })
    }
}
