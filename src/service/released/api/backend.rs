//! What an embedding program hands to an API actor.

use std::sync::Arc;

use futures_util::TryFutureExt;
use tokio::sync::watch;

use super::ReadError;
use super::writes::AsLatest;
use crate::api::{self as latest, OpenedBackup, Peers, RaftStatus, SentState, State};
use crate::audit::AuditHandle;
use crate::base::WallTime;
use crate::host::BoxFuture;
use crate::released::api::Consensus;
use crate::released::convert::Convert;

/// The layers below the API, for one group.
#[derive(Clone)]
pub struct Backend {
    pub consensus: Arc<dyn Consensus>,
    /// This node's view of its Raft group.
    pub status: watch::Receiver<RaftStatus>,
    pub state: Arc<dyn State>,
    pub audit: AuditHandle,
    pub open_backup: OpenBackup,
    pub peers: Arc<dyn Peers>,
}

/// Begins a backup of the current state.
pub type OpenBackup = Arc<dyn Fn() -> BoxFuture<'static, Result<OpenedBackup, ReadError>> + Send + Sync>;

/// Begins a backup of the state at a log time, once log time has passed it. Fails with [`ReadError::Compacted`] if a
/// later change is applied already.
pub type OpenBackupAt = Box<dyn Fn(WallTime) -> BoxFuture<'static, Result<OpenedBackup, ReadError>> + Send + Sync>;

/// Begins to send the state of a replica.
pub type OpenState = Arc<dyn Fn() -> BoxFuture<'static, Result<SentState, ReadError>> + Send + Sync>;

impl Convert for Backend {
    type Twin = latest::Backend;

    fn convert(self) -> latest::Backend {
        let Backend { consensus, status, state, audit, open_backup, peers } = self;
        let open_backup: latest::OpenBackup = Arc::new(move || Box::pin(open_backup().map_err(Convert::convert)));
        latest::Backend { consensus: Arc::new(AsLatest(consensus)), status, state, audit, open_backup, peers }
    }
}
