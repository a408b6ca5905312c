use std::io;

use bytes::Bytes;

use super::BoxFuture;

/// The network between nodes: links that carry whole frames.
///
/// A frame arrives completely or not at all. The real network (TCP) also keeps the order until the link breaks. The
/// simulated one may lose, delay, repeat and reorder frames, and the code that uses a link (`peer/`) must tolerate
/// this.
pub trait PeerNet: Send + Sync {
    /// Opens a link to an address like `127.0.0.1:7500`. This may take as long as the network allows, so the caller
    /// needs a timeout.
    fn connect(&self, addr: &str) -> BoxFuture<'static, io::Result<Link>>;
    /// The next link that another node opened to this one.
    fn accept(&self) -> BoxFuture<'static, io::Result<Link>>;
}

/// Two ends of one link.
pub struct Link {
    pub sender: Box<dyn LinkSender>,
    pub receiver: Box<dyn LinkReceiver>,
    /// The address of the other side. Only for logs.
    pub remote: String,
}

/// The sending half.
pub trait LinkSender: Send {
    /// Passes frames to the network together, in this order. Returns when the network has taken them, not when they
    /// arrive.
    fn send(&mut self, frames: Vec<Bytes>) -> BoxFuture<'_, io::Result<()>>;
}

/// The receiving half.
pub trait LinkReceiver: Send {
    /// The next frame, or `None` when the other side has closed the link. A frame longer than `bytes_max` is an
    /// `InvalidData` error, and no memory is allocated for it.
    fn recv(&mut self, bytes_max: usize) -> BoxFuture<'_, io::Result<Option<Bytes>>>;

    /// Sets a function that `recv` calls whenever bytes have arrived that do not complete a frame. It lets a node tell
    /// a thin link from a dead one.
    fn on_partial_frame(&mut self, _notify: Box<dyn Fn() + Send + Sync>) {}
}
