//! Responds to the requests of an election: pre-votes, votes, and transfers of the leadership.
//!
//! After a start, openraft respects the lease of the last leader once more. Only reads that rely on a lease need that,
//! and there are none. So a node that has not heard from a leader since its start ignores the lease.

use std::cmp::Reverse;
use std::sync::Arc;

use openraft::AsyncRuntime;
use openraft::raft::{TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse};

use super::health::SYNC_MAX;
use super::network::Network;
use super::state_machine::StateMachine;
use super::types::{Types, Vote, log_id_of};

pub(super) struct Voter<R: AsyncRuntime> {
    pub raft: openraft::Raft<Types<R>, StateMachine<R>>,
    pub network: Arc<Network>,
}

impl<R: AsyncRuntime> Voter<R> {
    pub async fn pre_vote(&self, request: VoteRequest<Types<R>>) -> Result<VoteResponse<Types<R>>, String> {
        let VoteRequest { vote, last_log_id, .. } = request;
        self.network.check_abstention()?;
        let mut response = self.raft.pre_vote(request).await.map_err(|error| error.to_string())?;
        // The request may have waited for the sync of a vote.
        self.network.check_abstention()?;
        if self.ignores_lease_of(response.vote) {
            response.vote_granted |= vote > response.vote && last_log_id >= response.last_log_id;
        }
        if response.vote_granted {
            let candidate = (last_log_id.as_ref().map(log_id_of), Reverse(vote.leader_id.voted_for));
            let own = (self.network.wal.last(), Reverse(self.network.node));
            self.network.rivals.granted(vote.leader_id.term, candidate, own);
        }
        Ok(response)
    }

    pub async fn vote(&self, mut request: VoteRequest<Types<R>>) -> Result<VoteResponse<Types<R>>, String> {
        let own = self.raft.with_raft_state(|state| *state.vote_ref()).await.map_err(|error| error.to_string())?;
        // The bytes of a request do not name the leader that has transferred. Its term has no other one.
        let is_transfer = request.leadership_transfer_from.is_some_and(|it| it.leader_id.term == own.leader_id.term);
        request.leadership_transfer_from = (is_transfer || self.ignores_lease_of(own)).then_some(own);
        self.raft.vote(request).await.map_err(|error| error.to_string())
    }

    pub async fn transfer(
        &self,
        request: TransferLeaderRequest<Types<R>>,
    ) -> Result<TransferLeaderResponse<Types<R>>, String> {
        let Network { host, node, wal, store, succession, .. } = &*self.network;
        succession.lock().attempts.transferred_by(request.from_leader().leader_id.voted_for);
        if request.to_node_id() == node {
            if store.hangs(host.clock.now()) {
                return Err("the store of this node hangs".to_owned());
            }
            // openraft waits for the log too, but only for an election timeout.
            if let Some(last) = request.last_log_id().map(log_id_of) {
                let wait = wal.last_sync_time().min(SYNC_MAX.get()) * 2;
                host.until(host.clock.now().after(wait), wal.wait_synced(last.index)).await;
            }
        }
        self.raft.handle_transfer_leader(request).await.map_err(|error| error.to_string())
    }

    fn ignores_lease_of(&self, leader: Vote) -> bool {
        leader.leader_id.voted_for != self.network.node && !self.network.leader_contact.is_any()
    }
}
