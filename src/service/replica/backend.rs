//! The layers below the API actor, as it uses them. Layers that tests replace are traits.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, Lane, PeerError, PeerHandle, PeerTarget};
use confman_consensus::raft::{
    Age, ChangeError, Changed, MembershipRequest, ProposeError, RaftHandle, RaftStatus, ReadIndexError, Replication,
    Steps,
};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, HeardTime, LogId, LogIndex, Monotonic, NodeId, WallTime};
use confman_core::config::RaftConfig;
use confman_core::host::BoxFuture;
use confman_core::model::{Applied, Command, Requester};
use confman_storage::apply::{ApplyHandle, ApplyStatus};
use confman_storage::audit::AuditHandle;
use confman_storage::keys::StateView;
use futures_util::stream::BoxStream;
use tokio::sync::watch;

use super::read::ReadError;

limits! {
    /// A longer request needs several packets. It must not delay heartbeats on a link that is thin, or drops full packets.
    URGENT_BYTES_MAX: usize = 1 << 10;
}
use super::backup::OpenBackupAt;
use super::vault::Vault;

/// The layers below the API, for one group.
#[derive(Clone)]
pub struct Backend {
    pub consensus: Arc<dyn Consensus>,
    /// This node's view of its Raft group.
    pub status: watch::Receiver<RaftStatus>,
    pub state: Arc<dyn State>,
    pub audit: AuditHandle,
    pub open_backup: OpenBackup,
    pub open_backup_at: OpenBackupAt,
    pub peers: Arc<dyn Peers>,
    /// All replicas of a node share it.
    pub vault: Arc<Vault>,
    /// The state of group 0, if this is another group.
    pub parent: Option<Arc<dyn State>>,
}

/// Begins a backup of the current state.
pub type OpenBackup = Arc<dyn Fn() -> BoxFuture<'static, Result<OpenedBackup, ReadError>> + Send + Sync>;

/// The revision of a backup, and the bytes of its file. The file is incomplete after an error.
pub type OpenedBackup = (LogId, BoxStream<'static, Result<Bytes, String>>);

/// The Raft actor. The methods are those of [`RaftHandle`].
pub trait Consensus: Send + Sync {
    fn propose(&self, command: Command, deadline: Monotonic) -> BoxFuture<'static, Result<Applied, ProposeError>>;
    fn change_members(
        &self,
        requester: Requester,
        request: MembershipRequest,
        deadline: Monotonic,
    ) -> BoxFuture<'static, Result<Changed, ChangeError>>;
    fn read_index(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>>;
    fn committed(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>>;
    fn steps(&self, _index: LogIndex) -> Option<Steps> {
        None
    }
    fn replications(&self, _index: LogIndex) -> Vec<Replication> {
        Vec::new()
    }
    fn follow_replication(&self) {}
    fn age(&self) -> Age {
        Age::default()
    }
    /// Whether the state has all that this replica has served before its start, and the replica is not closed.
    fn may_serve(&self, is_caught_up: bool) -> bool {
        is_caught_up
    }
    fn store_hangs(&self) -> bool {
        false
    }
    /// Its settings, if it has timeouts.
    fn config(&self) -> Option<&RaftConfig> {
        None
    }
}

impl Consensus for RaftHandle {
    fn propose(&self, command: Command, deadline: Monotonic) -> BoxFuture<'static, Result<Applied, ProposeError>> {
        Box::pin(self.propose_command(command, deadline))
    }

    fn change_members(
        &self,
        requester: Requester,
        request: MembershipRequest,
        deadline: Monotonic,
    ) -> BoxFuture<'static, Result<Changed, ChangeError>> {
        let raft = self.clone();
        Box::pin(async move { raft.change_membership_for(requester, request, deadline).await })
    }

    fn read_index(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>> {
        Box::pin(self.read_index(deadline))
    }

    fn committed(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>> {
        let raft = self.clone();
        Box::pin(async move { raft.committed(deadline).await })
    }

    fn steps(&self, index: LogIndex) -> Option<Steps> {
        self.steps(index)
    }

    fn replications(&self, index: LogIndex) -> Vec<Replication> {
        self.replications(index)
    }

    fn follow_replication(&self) {
        self.follow_replication();
    }

    fn age(&self) -> Age {
        self.age()
    }

    fn store_hangs(&self) -> bool {
        self.store_hangs()
    }

    fn may_serve(&self, is_caught_up: bool) -> bool {
        self.may_serve(is_caught_up)
    }

    fn config(&self) -> Option<&RaftConfig> {
        Some(self.config())
    }
}

/// The applied state.
pub trait State: Send + Sync {
    /// The last published applied id, and the hash of the state at that id.
    fn status(&self) -> ApplyStatus;
    /// The newest consistent view. Never blocks.
    fn view(&self) -> StateView;
    /// Completes with true once this node has applied `index`, or with false if it stops first. The caller sets a
    /// timeout.
    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool>;
    /// Completes once log time has reached `time`, like [`State::wait_applied`].
    fn wait_log_time(&self, time: WallTime) -> BoxFuture<'static, bool>;
}

impl State for ApplyHandle {
    fn status(&self) -> ApplyStatus {
        self.status()
    }

    fn view(&self) -> StateView {
        self.view()
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        let apply = self.clone();
        Box::pin(async move { apply.wait_applied(index).await.is_ok() })
    }

    fn wait_log_time(&self, time: WallTime) -> BoxFuture<'static, bool> {
        let apply = self.clone();
        Box::pin(async move { apply.wait_log_time(time).await.is_ok() })
    }
}

/// The API actors of the other nodes.
pub trait Peers: Send + Sync {
    /// See [`PeerHandle::call`].
    fn call(
        &self,
        to: PeerTarget,
        group: GroupId,
        kind: FrameKind,
        body: Bytes,
        deadline: Monotonic,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>>;

    /// See [`PeerHandle::heard`].
    fn heard(&self) -> HeardTime {
        HeardTime::default()
    }

    /// The steady round trips to the nodes that respond.
    fn round_trips(&self) -> BTreeMap<NodeId, Duration> {
        BTreeMap::new()
    }

    /// When a long transfer to or from a node last advanced.
    fn last_transfer(&self, _node: NodeId) -> Option<Monotonic> {
        None
    }
}

impl Peers for PeerHandle {
    fn call(
        &self,
        to: PeerTarget,
        group: GroupId,
        kind: FrameKind,
        body: Bytes,
        deadline: Monotonic,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let peers = self.clone();
        // The responses of a replica can be large, and must not delay votes.
        let lane =
            if kind == FrameKind::Group || body.len() > URGENT_BYTES_MAX.get() { Lane::Bulk } else { Lane::Control };
        Box::pin(async move { peers.call(&to, lane, group, kind, body, deadline).await })
    }

    fn heard(&self) -> HeardTime {
        self.heard().clone()
    }

    fn round_trips(&self) -> BTreeMap<NodeId, Duration> {
        self.round_trips()
    }

    fn last_transfer(&self, node: NodeId) -> Option<Monotonic> {
        let transfers = self.transfers(node);
        transfers.to_peer.max(transfers.from_peer)
    }
}
