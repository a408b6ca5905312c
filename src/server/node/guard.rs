//! Decides which nodes may connect.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use confman_consensus::peer::{Addresses, PeerClaim, PeerGuard, PeerHandle, Refusal, RefusalCode, Versions};
use confman_consensus::raft::{Member, RaftStatus, Standing};
use confman_core::base::limits::limits;
use confman_core::base::{Level, LogId, Monotonic, NodeId};
use confman_core::config::MemberConfig;
use confman_core::host::{Clock, Host};
use confman_storage::apply::ApplyHandle;
use confman_storage::log::Wal;
use tokio::sync::watch;

use super::addresses::AddressBook;
use super::replica::Replica;
use super::service::StartedActors;

limits! {
    /// How long the links of a removed node stay open, so that it still gets the responses to its requests.
    LINK_GRACE: Duration = Duration::from_secs(1);
    /// How often the log repeats that this node is not a member yet.
    LOG_AGAIN: Duration = Duration::from_secs(60);
}

/// The protocol versions that a node currently supports. They depend on the format level of its cluster.
pub(super) type SpokenVersions = Box<dyn Fn() -> Versions + Send + Sync>;

/// `main` is the state of group 0, and `newest` the newest level that this node reads.
pub(super) fn spoken_versions(main: &ApplyHandle, newest: Level) -> SpokenVersions {
    let view = main.views();
    // The handshake refuses the versions before the previous release, at any level of the cluster.
    let oldest = Level::OLDEST_SERVED.min(newest);
    Box::new(move || Versions::new(view().level().max(oldest), newest))
}

/// Decides which nodes may connect to this one, before any request is accepted: the members of the cluster, each with
/// the data directory that is recorded in the membership. A node whose data was deleted could vote twice in one term.
///
/// A node that is unknown here may have been added while this node was down. It is therefore admitted if its membership
/// is newer than everything that this node knows to be committed, and is checked again when this node has a newer
/// membership. Other unknown nodes are refused, together with the log id up to which they are not members. A removed
/// node learns from this that it was removed. So does a node that was added by a leader whose change was never
/// committed.
pub(super) struct Guard {
    node: NodeId,
    wal: Wal,
    clock: Arc<dyn Clock>,
    /// The members in the configuration. They may connect while this node's log is empty.
    configured: Vec<MemberConfig>,
    address_book: Arc<AddressBook>,
    versions: SpokenVersions,
    actors: StartedActors,
    /// All connections share it. The lock covers only the comparison.
    last_logged: Mutex<Option<Monotonic>>,
}

impl Guard {
    pub(super) fn new(
        host: &Host,
        node: NodeId,
        wal: Wal,
        configured: Vec<MemberConfig>,
        address_book: Arc<AddressBook>,
        versions: SpokenVersions,
        actors: StartedActors,
    ) -> Guard {
        let clock = host.clock.clone();
        Guard { node, wal, clock, configured, address_book, versions, actors, last_logged: Mutex::new(None) }
    }

    /// The replica of group 0. Once it has started, its membership decides.
    fn main(&self) -> Option<Arc<Replica>> {
        Some(self.actors.borrow().upgrade()?.main.clone())
    }

    fn status(&self) -> Option<watch::Receiver<RaftStatus>> {
        Some(self.main()?.raft.subscribe())
    }

    fn should_log(&self) -> bool {
        let now = self.clock.now();
        let mut last_logged = self.last_logged.lock().unwrap_or_else(PoisonError::into_inner);
        let due = last_logged.is_none_or(|last_logged| now.since(last_logged) >= LOG_AGAIN.get());
        if due {
            *last_logged = Some(now);
        }
        due
    }
}

/// Closes the links of removed nodes whenever the membership changes.
pub(super) async fn end_links_of_removed(host: Host, peers: PeerHandle, mut status: watch::Receiver<RaftStatus>) {
    let mut handled = None;
    loop {
        if status.wait_for(|status| status.members_at != handled).await.is_err() {
            return;
        }
        let changed_at = status.borrow().members_at;
        host.sleep(LINK_GRACE.get()).await;
        let (at, members): (_, BTreeSet<NodeId>) = {
            let status = status.borrow();
            (status.members_at, status.members.keys().copied().collect())
        };
        // Otherwise a newer change may have removed a node just now, and that node needs its whole time too.
        if at == changed_at {
            peers.members_changed(&members);
            handled = at;
        }
    }
}

/// The refusal for a known node with another data directory.
fn another_directory(node: NodeId, peer: &PeerClaim<'_>, member: &Member, status: &RaftStatus) -> Refusal {
    let unused = status.members.keys().map(|id| id.0).max().unwrap_or(0) + 1;
    let message = format!(
        "node {node} has data directory {}, but the membership contains {}: its data was deleted or replaced, and it \
         could vote twice in one term. Restore the old directory, or start the node with an empty directory and a new \
         id, and run `confman cluster replace {node} {unused} --peer {} --url {}`",
        peer.storage, member.storage, member.peer, member.url
    );
    Refusal::new(RefusalCode::OtherDirectory, message)
}

fn not_a_member(node: NodeId, status: &RaftStatus) -> Refusal {
    let at = status.committed.map_or(String::new(), |at| format!(" as of {at}"));
    let message = format!(
        "node {node} is not a member of this cluster{at}. To add a new node, run `confman cluster add {node} --peer \
         HOST:PORT --url URL`. If this node was removed, stop it. It can return with an empty data directory and a new \
         id"
    );
    // An uncommitted membership may never be committed. On a node that is being removed, it may also remain uncommitted
    // forever.
    let known = &status.committed_members;
    let as_of = status.committed.filter(|_| !known.is_empty() && !known.contains(&node));
    Refusal { as_of, ..Refusal::new(RefusalCode::NotMember, message) }
}

impl PeerGuard for Guard {
    fn versions(&self) -> Versions {
        (self.versions)()
    }

    fn members_at(&self) -> Option<LogId> {
        self.status()?.borrow().members_at
    }

    fn addresses(&self) -> Option<Addresses> {
        Some(self.address_book.own.clone())
    }

    fn moved_to(&self, node: NodeId) -> Option<String> {
        self.address_book.moved_to(node)
    }

    fn address_of(&self, node: NodeId) -> Option<String> {
        self.status()?.borrow().members.get(&node).map(|member| member.peer.clone())
    }

    fn admit(&self, peer: &PeerClaim<'_>) -> Result<(), Refusal> {
        let refuse = |what: String| Err(Refusal::new(RefusalCode::NotAdmitted, what));
        let status = self.status();
        let status = status.as_ref().map(watch::Receiver::borrow);
        let Some(status) = status.filter(|status| !status.members.is_empty()) else {
            // A new node may be asked before consensus has started, for example whether it can be added.
            return if self.wal.last().is_some() {
                refuse("this node is starting: try again".to_owned())
            } else if peer.members_at.is_some() || self.configured.iter().any(|member| member.id == peer.node) {
                Ok(())
            } else {
                refuse(format!("node {} is not in the [[members]] of this new node's configuration", peer.node))
            };
        };
        if status.standing == Standing::Copied {
            return refuse("this node runs on a copy of the data directory of another node".to_owned());
        }
        let node = peer.node;
        match status.members.get(&node) {
            Some(member) if member.storage == peer.storage => match peer.addresses {
                Some(addresses) => self.address_book.admit(node, member, addresses, status.committed),
                None => Ok(()),
            },
            Some(member) => Err(another_directory(node, peer, member, &status)),
            // This node called it to check whether it can be added.
            None if peer.was_called => Ok(()),
            None if peer.members_at > status.committed => Ok(()),
            None => Err(not_a_member(node, &status)),
        }
    }

    fn refused(&self, by: NodeId, refusal: &Refusal) {
        let Some(main) = self.main() else { return };
        let raft = &main.raft;
        match refusal.code {
            RefusalCode::NotMember => {}
            // The refusal is already in the log, with the command to run.
            RefusalCode::OtherDirectory if self.wal.last().is_none() => return raft.set_standing(Standing::NotAdded),
            // Only if it is proven.
            RefusalCode::DuplicateNode if refusal.as_of.is_some() => return raft.set_standing(Standing::Copied),
            _ => return,
        }
        let (own_at, standing, is_of_this_cluster) = {
            let status = raft.status();
            let known = status.members.get(&by).map(|member| member.storage);
            (status.members_at, status.standing, known == refusal.storage)
        };
        if own_at.is_none() && self.wal.last().is_none() {
            raft.set_standing(Standing::NotAdded);
            if self.should_log()
                && let Some(own) = self.configured.iter().find(|member| member.id == self.node)
            {
                tracing::warn!(
                    by = by.0,
                    "this node is empty, but the cluster already exists. To add it, run `confman cluster add {} --peer \
                     {} --url {}` with an admin key. To replace a lost node with it, run `confman cluster replace OLD \
                     {} --peer {} --url {}`",
                    own.id,
                    own.peer,
                    own.url,
                    own.id,
                    own.peer,
                    own.url
                );
            }
            return;
        }
        // A node of a cluster that was restored from a backup of this one does not know the members of this cluster. A
        // node that has committed less than the membership of this node may only be late. Otherwise the committed log
        // of the other node contains the membership that this node has, or that membership was never committed because
        // its leader was lost.
        let Some(at) = refusal.as_of.filter(|at| is_of_this_cluster && Some(*at) >= own_at) else { return };
        if !matches!(standing, Standing::Removed { .. }) {
            tracing::error!(
                by = by.0, %at,
                "this node was removed from the cluster, or was never a member: it no longer serves requests. Stop it, \
                 and keep its data directory only as long as you need it. To use the machine again, start a node with \
                 an empty data directory and a new id, and add it"
            );
        }
        raft.set_standing(Standing::Removed { at });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node that is being removed, but does not know whether that is committed, can still tell other removed nodes
    /// that they were removed.
    #[test]
    fn a_node_that_is_being_removed_can_tell_others_that_they_were() {
        let nodes = |ids: &[u64]| Arc::new(ids.iter().map(|id| NodeId(*id)).collect());
        let mut status = RaftStatus { committed: Some(LogId::new(3, 107)), ..RaftStatus::default() };
        assert_eq!(not_a_member(NodeId(1), &status).as_of, None, "no committed membership is known");
        status.committed_members = nodes(&[2, 3, 4]);
        assert_eq!(not_a_member(NodeId(1), &status).as_of, status.committed);
        assert_eq!(not_a_member(NodeId(2), &status).as_of, None, "the removal of node 2 may never be committed");
    }
}
