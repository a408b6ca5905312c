//! Sends the whole state of a replica to another node.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::Groups;
use super::replica::GroupRequest;
use super::streams::{ByteStream, Piece};
use crate::api::ReadError;
use crate::base::limits::limits;
use crate::base::{GroupId, NodeId};
use crate::host::BoxFuture;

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

/// The response to [`GroupRequest::State`]. `None` if the node does not have the state.
pub(super) type FirstPiece = Option<Result<(Bytes, Piece), ReadError>>;

impl Groups {
    /// The state of a group on another node. `None` if that node does not have it, or does not respond.
    pub async fn fetch_state(&self, node: NodeId, group: GroupId) -> Option<Result<SentState, ReadError>> {
        let first = self.call::<FirstPiece>(node, group, GroupRequest::State, OPEN_TIMEOUT.get()).await.ok()??;
        Some(first.map(|(head, first)| SentState { head, snapshot: self.pull(node, group, first) }))
    }

    pub(super) async fn send_state(&self, group: GroupId) -> FirstPiece {
        let (replica, open) =
            self.rows().get(&group).and_then(|row| row.replica.clone().zip(row.open_state.clone()))?;
        if !replica.shared.backend.state.view().registry().has(group) {
            return None;
        }
        Some(match open().await {
            Ok(SentState { head, snapshot }) => {
                self.table().streams.begin(self.host(), snapshot).await.map(|first| (head, first))
            }
            Err(error) => Err(error),
        })
    }
}
