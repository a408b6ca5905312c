//! Sends the whole state of a replica to another node.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, NodeId};
use confman_core::host::BoxFuture;
use serde::{Deserialize, Serialize};

use super::locator::Locator;
use super::rpc::{NodeRpc, NodeRpcKind};
use super::streams::{ByteStream, Piece};
use super::transport::Transport;
use crate::replica::ReadError;

limits! {
    /// The time until the first bytes.
    OPEN_TIMEOUT: Duration = Duration::from_secs(3);
}

/// The state of a replica on its way.
pub struct SentState {
    /// Its description, in the encoding of `node/groups/fetch.rs`.
    pub head: Bytes,
    /// The bytes of a snapshot file.
    pub snapshot: ByteStream,
}

/// Begins to send the state of a replica.
pub type OpenState = Arc<dyn Fn() -> BoxFuture<'static, Result<SentState, ReadError>> + Send + Sync>;

/// How far a node is with its first replica of a group. It is sent between nodes, so the order of variants is fixed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Readied {
    #[default]
    No,
    /// It has copied the rows, and keeps up with group 0.
    Prepared,
    /// It has the state at the switch on disk.
    Made,
}

/// What this node can tell or send to others about its replica of a group.
#[derive(Default)]
struct StateOffer {
    readied: Readied,
    open_state: Option<OpenState>,
}

/// Sends and fetches the states of replicas.
pub struct Transfers {
    groups: Arc<Locator>,
    transport: Arc<Transport>,
    /// A replica offers its state, and the requests of peers look it up. The lock covers only that.
    offers: Mutex<BTreeMap<GroupId, StateOffer>>,
}

impl Transfers {
    pub(crate) fn new(groups: &Arc<Locator>, transport: &Arc<Transport>) -> Arc<Transfers> {
        Arc::new(Transfers { groups: groups.clone(), transport: transport.clone(), offers: Mutex::default() })
    }

    fn offers(&self) -> MutexGuard<'_, BTreeMap<GroupId, StateOffer>> {
        self.offers.lock().expect("no holder of this lock can panic")
    }

    /// Lets other nodes fetch the state of a group. `None` ends that.
    pub(crate) fn offer_state(&self, group: GroupId, open_state: Option<OpenState>) {
        self.offers().entry(group).or_default().open_state = open_state;
    }

    pub fn set_readied(&self, group: GroupId, readied: Readied) {
        self.offers().entry(group).or_default().readied = readied;
    }

    pub(crate) fn own_readied(&self, group: GroupId) -> Readied {
        self.offers().get(&group).map_or(Readied::No, |offer| offer.readied)
    }

    /// The state of a group on another node. `None` if that node does not have it, or does not respond.
    pub async fn fetch_state(&self, node: NodeId, group: GroupId) -> Option<Result<SentState, ReadError>> {
        let first = self.transport.call(node, group, GetState, OPEN_TIMEOUT.get()).await.ok()??;
        Some(
            first.map(|StateStart { head, first }| SentState {
                head,
                snapshot: self.transport.pull(node, group, first),
            }),
        )
    }

    pub(crate) async fn send_state(&self, group: GroupId) -> Option<Result<StateStart, ReadError>> {
        let replica = self.groups.replica(group)?;
        let open = self.offers().get(&group)?.open_state.clone()?;
        if !replica.shared.backend.state.view().registry().has(group) {
            return None;
        }
        Some(match open().await {
            Ok(SentState { head, snapshot }) => {
                self.transport.streams.begin(self.groups.host(), snapshot).await.map(|first| StateStart { head, first })
            }
            Err(error) => Err(error),
        })
    }
}

/// Requests the state of a replica. The response is `None` if the node does not have it.
#[derive(Serialize, Deserialize)]
pub(crate) struct GetState;

/// The beginning of a [`SentState`].
#[derive(Serialize, Deserialize)]
pub(crate) struct StateStart {
    head: Bytes,
    first: Piece,
}

impl NodeRpc for GetState {
    const KIND: NodeRpcKind = NodeRpcKind::State;
    type Response = Option<Result<StateStart, ReadError>>;
}
