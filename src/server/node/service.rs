use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, PeerService};
use confman_consensus::raft::{self, Member, RaftServer};
use confman_core::base::{GroupId, NodeId};
use confman_core::host::BoxFuture;
use confman_service::features::Services;
use confman_storage::log::Wal;

use super::addresses::AddressBook;
use super::groups::Replicas;

/// Passes requests of other nodes to the right actor. Other nodes may call while this node is starting, so the actors
/// are set later.
pub(super) struct Service {
    /// This node, with the addresses in its configuration.
    own: Member,
    wal: Wal,
    address_book: Arc<AddressBook>,
    raft: OnceLock<RaftServer>,
    services: OnceLock<Arc<Services>>,
    pub replicas: Replicas,
}

impl Service {
    pub(super) fn new(own: Member, wal: Wal, address_book: Arc<AddressBook>) -> Arc<Service> {
        Arc::new(Service {
            own,
            wal,
            address_book,
            raft: OnceLock::new(),
            services: OnceLock::new(),
            replicas: Replicas::default(),
        })
    }

    pub(super) fn bind_raft(&self, raft: RaftServer) {
        assert!(self.raft.set(raft).is_ok(), "consensus is bound once");
    }

    pub(super) fn bind_api(&self, services: Arc<Services>) {
        assert!(self.services.set(services).is_ok(), "the API is bound once");
    }
}

impl PeerService for Service {
    fn handle(
        &self,
        _from: NodeId,
        group: GroupId,
        kind: FrameKind,
        body: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        let starting = || -> BoxFuture<'static, Result<Bytes, String>> {
            Box::pin(std::future::ready(Err("this node is starting: try again".to_owned())))
        };
        if kind == FrameKind::Group {
            let services = self.services.get().cloned();
            return Box::pin(async move {
                match services {
                    Some(services) => services.handle(group, body).await,
                    None => Services::handle_while_starting(&body),
                }
            });
        }
        let other = self.replicas.get(group);
        let (api, raft) = match &other {
            Some(other) => (Some(&other.api), Some(&other.server)),
            None if group == GroupId::MAIN => (self.services.get().map(|services| services.main()), self.raft.get()),
            None => return Box::pin(std::future::ready(Err(format!("this node has no group {group}")))),
        };
        match kind {
            FrameKind::Probe if !raft::is_ping(&body) => {
                let response = raft::answer_probe(&self.own, &self.wal, &self.address_book.members());
                Box::pin(std::future::ready(Ok(response)))
            }
            FrameKind::Forward | FrameKind::Status | FrameKind::Ticket => match api {
                Some(api) => {
                    let api = api.clone();
                    Box::pin(async move {
                        match kind {
                            FrameKind::Forward => Ok(api.handle_forward(body).await),
                            FrameKind::Ticket => Ok(api.handle_ticket(&body)),
                            _ => Ok(api.handle_status()),
                        }
                    })
                }
                None => starting(),
            },
            _ => match raft {
                Some(raft) => raft.handle(kind, body),
                None => starting(),
            },
        }
    }
}
