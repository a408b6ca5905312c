//! Tells the audit log who has asked for a change of the members. See `model/membership.rs`.

use std::sync::Arc;

use confman_core::base::GroupId;
use confman_core::model::{Command, Op, Requester, Resource};
use openraft::AsyncRuntime;
use openraft::raft::ClientWriteResult;
use tokio::sync::oneshot;

use super::members::ChangeError;
use super::membership_change::MembershipChange;
use super::stamp;
use super::types::{Reply, Types};

impl<R: AsyncRuntime> MembershipChange<R> {
    /// Appends the requester to the log. There is no need to wait for the commit: each log that has the next membership
    /// has this entry before it.
    pub(super) async fn append_requester(&self) -> Result<(), ChangeError> {
        if self.apply.group() != GroupId::MAIN || self.apply.view().level() < Requester::KIND.level {
            return Ok(());
        }
        let clock = self.peers.clock();
        if !clock.is_known() {
            clock.wait_until_known(&self.host).await;
        }
        let stamp = stamp::lock(&self.stamper).next(clock, false);
        let command = Command {
            stamp: stamp::not_before(stamp, self.peers.heard().get(), false),
            actor: self.requester.actor.clone(),
            request_id: self.requester.request_id.clone(),
            write: Op::set_resource(Requester::NAME, None, &self.requester).into(),
        };
        let (sender, mut is_refused) = oneshot::channel();
        let reply = Reply::new(move |written: ClientWriteResult<Types<R>>| _ = sender.send(written.is_err()));
        self.raft.client_write_ff(Arc::new(command), Some(reply)).await.map_err(|_| ChangeError::NotLeader)?;
        // When openraft has handled the next message, it has appended the entry or refused it.
        self.raft.with_raft_state(|_| ()).await.map_err(|_| ChangeError::NotLeader)?;
        if is_refused.try_recv() == Ok(true) { Err(ChangeError::NotLeader) } else { Ok(()) }
    }
}
