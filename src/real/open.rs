//! Opens files, ports and threads for a node.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use confman_core::host::{BoxFuture, Files, Host, Lifeline, Link, PeerNet};

use super::listen::listen;
use super::net::PeerTls;
use super::pool::Pool;
use super::priority::Priority;
use super::{ProcessLifeline, clock, data_dir, entropy, files, net, spawn, stores, workers};

/// Threads for files. The log must never wait for one. Each of these can occupy a thread while the disk is slow: the
/// current segment of the log, the next one (which is written and synced in advance), an older one that a follower
/// needs, the names of files, a snapshot that is built, received or installed, one that is sent, and two backups. The
/// others are in reserve. An idle thread costs some KiB of memory.
const FILE_THREADS: usize = 12;

/// Creates the [`Host`] of a real node.
pub struct RealHost;

impl RealHost {
    /// Locks `data_dir`, which is created if it does not exist, and listens for other nodes on `peer_listen`, like
    /// `127.0.0.1:7500`. Returns the host and the address on which it listens, which has the actual port if
    /// `peer_listen` has port 0.
    ///
    /// `tls` is the TLS of the connections between nodes, if they use any.
    ///
    /// Must be called on a tokio runtime with net and time, which also runs the tasks of the host. The directory is
    /// unlocked once all clones of the host, and everything that was created with it, are dropped.
    pub async fn open(
        data_dir: &Path,
        peer_listen: &str,
        tls: Option<PeerTls>,
    ) -> Result<(Host, SocketAddr), OpenError> {
        RealHost::open_with(data_dir, peer_listen, tls, Arc::new(ProcessLifeline::exiting())).await
    }

    /// Like [`RealHost::open`], with another reaction to fatal errors.
    pub async fn open_with(
        data_dir: &Path,
        peer_listen: &str,
        tls: Option<PeerTls>,
        lifeline: Arc<dyn Lifeline>,
    ) -> Result<(Host, SocketAddr), OpenError> {
        let dir = Arc::new(data_dir::DataDir::open(data_dir)?);
        let listener = listen("peer.listen", peer_listen, net::BACKLOG).await?;
        let bound = listener.local_addr().map_err(OpenError::System)?;
        Ok((host(dir, Arc::new(net::TcpPeers::new(listener, tls)), lifeline).map_err(OpenError::System)?, bound))
    }
}

fn host(dir: Arc<data_dir::DataDir>, peers: Arc<dyn PeerNet>, lifeline: Arc<dyn Lifeline>) -> io::Result<Host> {
    let pool = Pool::start("file", FILE_THREADS, Priority::Normal, lifeline.clone())?;
    // Separate threads, because closing a store waits for the threads of the storage engine. Those have the same
    // priority, because these start them.
    let closing = Pool::start("store", stores::LANES, Priority::Low, lifeline.clone())?;
    Ok(Host {
        clock: Arc::new(clock::SystemClock::start()),
        spawn: Arc::new(spawn::TokioSpawn::new(tokio::runtime::Handle::current(), lifeline.clone())),
        workers: Arc::new(workers::Threads::start(&lifeline)?),
        entropy: Arc::new(entropy::SystemEntropy::draw()?),
        files: Arc::new(files::DiskFiles::new(dir.clone(), pool)),
        stores: Arc::new(stores::FjallStores::new(dir, &closing)),
        peers,
        lifeline,
    })
}

/// Like [`RealHost::open`], without a network.
pub fn offline_host(data_dir: &Path) -> Result<Host, OpenError> {
    let dir = Arc::new(data_dir::DataDir::open(data_dir)?);
    host(dir, Arc::new(NoPeers), Arc::new(ProcessLifeline::exiting())).map_err(OpenError::System)
}

struct NoPeers;

impl PeerNet for NoPeers {
    fn connect(&self, _: &str) -> BoxFuture<'static, io::Result<Link>> {
        Box::pin(std::future::ready(Err(io::ErrorKind::NetworkUnreachable.into())))
    }

    fn accept(&self) -> BoxFuture<'static, io::Result<Link>> {
        Box::pin(std::future::pending())
    }
}

/// Locks a data directory, which is created if it does not exist, and gives access to its files. For commands that work
/// on it without a running node.
pub fn files_of(data_dir: &Path) -> Result<Arc<dyn Files>, OpenError> {
    let dir = Arc::new(data_dir::DataDir::open(data_dir)?);
    let pool =
        Pool::start("file", 1, Priority::Normal, Arc::new(ProcessLifeline::exiting())).map_err(OpenError::System)?;
    Ok(Arc::new(files::DiskFiles::new(dir, pool)))
}

/// Why a node cannot start on this machine. The message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error(
        "the data directory {} is in use by another confman process{}: stop that process, or set another `dataDir` for \
         this node",
        dir.display(), owner.map_or_else(String::new, |owner| format!(" (PID {owner})"))
    )]
    DataDirLocked { dir: PathBuf, owner: Option<u32> },
    #[error("the disk of the data directory {} is full: free some space, and start the node again", dir.display())]
    DiskFull { dir: PathBuf },
    #[error(
        "cannot use the data directory {}: {source}. `dataDir` must be a folder that this user can create, read and \
         write",
        dir.display()
    )]
    DataDir { dir: PathBuf, source: io::Error },
    #[error("{address} is in use by another process: stop that process, or set `{setting}` to another port. To find \
         the process, run: ss -ltnp 'sport = :{}'",
        address.rsplit(':').next().unwrap_or_default())]
    PortTaken { setting: &'static str, address: String },
    #[error("cannot listen on {address}: {source}. `{setting}` must be an address of this machine, with a port")]
    Listen { setting: &'static str, address: String, source: io::Error },
    #[error("operating system error during startup: {0}")]
    System(io::Error),
}
