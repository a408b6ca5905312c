//! Passes requests of other nodes to the right actor.

use std::future::ready;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, PeerService};
use confman_consensus::raft::{self, Member};
use confman_core::base::{GroupId, NodeId};
use confman_core::host::BoxFuture;
use confman_service::features::Services;
use confman_storage::log::Wal;
use tokio::sync::watch;

use super::addresses::AddressBook;
use super::groups::Replicas;
use super::replica::Replica;

/// The actors of a node that has started.
pub(super) struct Actors {
    /// The replica of group 0.
    pub main: Arc<Replica>,
    pub others: Replicas,
    pub services: Arc<Services>,
}

/// The connections between nodes exist before the actors, because Raft needs them, and other nodes may call during the
/// start. This channel brings them the actors. The node alone keeps those alive, because they hold the connections.
pub(super) type StartedActors = watch::Receiver<Weak<Actors>>;

pub(super) struct Service {
    /// This node, with the addresses in its configuration.
    pub own: Member,
    pub wal: Wal,
    pub address_book: Arc<AddressBook>,
    pub actors: StartedActors,
}

impl PeerService for Service {
    fn handle(
        &self,
        _from: NodeId,
        group: GroupId,
        kind: FrameKind,
        body: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        let actors = self.actors.borrow().upgrade();
        if kind == FrameKind::Group {
            return Box::pin(async move {
                match actors {
                    Some(actors) => actors.services.handle(group, body).await,
                    None => Services::handle_while_starting(&body),
                }
            });
        }
        let other = actors.as_ref().and_then(|actors| actors.others.get(group));
        if other.is_none() && group != GroupId::MAIN {
            return Box::pin(ready(Err(format!("this node has no group {group}"))));
        }
        if kind == FrameKind::Probe && !raft::is_ping(&body) {
            return Box::pin(ready(Ok(raft::answer_probe(&self.own, &self.wal, &self.address_book.members()))));
        }
        let Some(actors) = actors else {
            return Box::pin(ready(Err("this node is starting: try again".to_owned())));
        };
        let replica = other.unwrap_or_else(|| actors.main.clone());
        match kind {
            FrameKind::Forward | FrameKind::Status | FrameKind::Ticket => {
                Box::pin(async move { actors.services.handle_at(&replica.api, kind, body).await })
            }
            _ => replica.server.handle(kind, body),
        }
    }
}
