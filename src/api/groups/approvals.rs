//! Brings the revocation of an API key to the approvals in other groups than group 0.

use std::sync::Arc;

use rand::RngExt;

use super::replica::Question;
use super::{Found, Groups, ResourcePage, ResourceQuery, Wanted};
use crate::api::{LeaderRequest, OnFollower, WriteError};
use crate::base::{GroupId, Level, LogId, RequestId};
use crate::model::{ApprovingKey, ApprovingKeys, ExtraOp, Grants, Op, OpenChange, Record, Role, Write};

impl Groups {
    /// Comes before each publishing in another group. If the change request has approvals by API keys, it needs group 0.
    pub(crate) async fn void_revoked_approvals(&self, group: GroupId, id: &str) -> Result<(), WriteError> {
        if group == GroupId::MAIN || self.level() < Level::TEAMS {
            return Ok(());
        }
        let query = ResourceQuery::one::<OpenChange>(Arc::new(Grants::everywhere(Role::Admin)), id);
        let newest = Wanted { linearizable: true, ..Wanted::default() };
        let read = self.ask::<(Option<LogId>, ResourcePage)>(group, &newest, Question::Resources(query)).await;
        let Some(Found::Record(open)) = read.map_err(|_| WriteError::NoLeader)?.1.found.pop() else { return Ok(()) };
        if !open.annexed::<ApprovingKeys>().1.0.is_empty() {
            self.catch_up().await?;
        }
        let Some(op) = self.voiding(&open) else { return Ok(()) };
        let (operation, actor) = (Arc::new(Write::from(op)), "confman".to_owned());
        let request_id = RequestId::from_random(self.host().entropy.fork("approvals").random());
        let request = LeaderRequest { operation, actor, request_id, on_follower: OnFollower::Forward, trace: None };
        // The publishing was not executed.
        self.write_in(group, request).await.map(drop).map_err(|_| WriteError::NoLeader)
    }

    /// The operation for an open change request, if this node knows that the key of one of its approvals is revoked.
    pub(crate) fn voiding(&self, open: &Record) -> Option<Op> {
        let (view, ApprovingKeys(mut keys)) = (self.main.shared.backend.state.view(), open.annexed().1);
        let exists =
            |key: &ApprovingKey| view.api_keys().get(&key.name).is_some_and(|now| ApprovingKey::of(now).is(key));
        keys.retain(|key| Some(key.seen) <= view.applied() && !exists(key));
        let (home, id) = (open.id.home.clone()?, open.id.name.clone());
        (!keys.is_empty()).then(|| ExtraOp::VoidApprovals { home, id, keys }.into())
    }
}
