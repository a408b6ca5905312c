//! Which selections the running processes follow, and with which rights. A check of a write needs that.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::model::{Grants, Namespace};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};

use super::Rollouts;
use super::offer::Followed;
use super::report::ProcessKey;
use crate::replica::ReadError;
use crate::routing::rpc::{NodeRpc, NodeRpcKind};
use crate::routing::streams::Piece;

/// The last poll of a process on one node. It is sent between nodes.
#[derive(Serialize, Deserialize)]
pub(crate) struct LastPoll {
    pub key: ProcessKey,
    pub sequence: u64,
    /// False if the process has ended or vanished.
    pub is_running: bool,
    pub followed: Followed,
    pub rights: Arc<Grants>,
}

/// The running processes of some namespaces.
pub struct Followers {
    /// Each principal with its selection and its rights, once.
    pub running: Vec<(String, Followed, Arc<Grants>)>,
    /// Whether all nodes have responded.
    pub is_complete: bool,
}

/// Requests the processes of some namespaces from one node. The pieces make up a list of [`LastPoll`].
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GetFollowers {
    pub namespaces: BTreeSet<Namespace>,
}

impl NodeRpc for GetFollowers {
    const KIND: NodeRpcKind = NodeRpcKind::Followers;
    type Response = Result<Piece, ReadError>;
}

impl Rollouts {
    /// Asks all members. Requires [`Level::FOLLOWERS`](confman_core::base::Level::FOLLOWERS).
    pub(crate) async fn followers(&self, namespaces: BTreeSet<Namespace>) -> Followers {
        let request = GetFollowers { namespaces };
        let ask = |node| self.fetch_pieces::<Vec<LastPoll>>(node, request.clone());
        let responses = join_all(self.members().into_iter().map(ask)).await;
        let is_complete = responses.iter().all(Option::is_some);
        // A process may have polled several nodes, and said goodbye to only one.
        let mut polls: Vec<LastPoll> = responses.into_iter().flatten().flatten().collect();
        polls.sort_by_key(|poll| (poll.sequence, poll.is_running));
        let newest: BTreeMap<_, _> = polls.iter().map(|poll| (&poll.key, poll)).collect();
        let mut distinct = BTreeMap::new();
        for LastPoll { key, followed, rights, .. } in newest.into_values().filter(|poll| poll.is_running) {
            let principal = &key.instance.id.principal;
            let follower = || (principal.clone(), followed.clone(), rights.clone());
            distinct.entry((principal, followed, rights.iter().collect::<Vec<_>>())).or_insert_with(follower);
        }
        Followers { running: distinct.into_values().collect(), is_complete }
    }
}
