use std::io::{self, IoSlice};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use confman_core::host::{BoxFuture, Link, LinkReceiver, LinkSender, PeerNet};
use futures_util::FutureExt;
use futures_util::future::{Either, select};
use http::uri::Authority;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;

use super::client::connect_to_any;
use super::listen::{ACCEPT_PAUSE, one_connection_failed};
use super::peer_names::PEER_NAMES;
use super::sockets::tune;
use super::tls::{PortTls, begins_with_tls};

/// Maximum number of incoming connections. A cluster of seven nodes needs about twenty. The rest is for connections
/// that never authenticate, until the handshake times out. They cannot use more files than this.
const INCOMING_MAX: usize = 256;
/// Connections that the kernel queues until they are accepted.
pub(super) const BACKLOG: u32 = 64;
/// After this time without data, TCP keep-alive checks whether the peer is still there.
const KEEPALIVE_AFTER: Duration = Duration::from_secs(6);
/// Timeout for the TLS handshake with a node that has connected. It takes one round trip.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// Minimum buffer space for a read.
const READ_BYTES: usize = 16 << 10;
/// Frames up to this total size are copied into one buffer. Larger ones are written without copying.
const COPY_BYTES_MAX: usize = 16 << 10;
/// The length of the prefix of each frame, which has the size of the frame, big-endian.
const PREFIX_BYTES: usize = 4;

/// TLS between nodes.
#[derive(Clone)]
pub struct PeerTls {
    pub port: PortTls,
    /// Whether this node connects to others with TLS.
    pub connects: bool,
}

/// [`PeerNet`] on TCP.
pub(super) struct TcpPeers(Arc<Shared>);

struct Shared {
    listener: TcpListener,
    incoming: Arc<Semaphore>,
    tls: Option<PeerTls>,
    /// The connections whose TLS handshake is not complete. A slow one must not delay the others.
    handshakes: Mutex<JoinSet<io::Result<Link>>>,
    has_refused_plain: AtomicBool,
}

impl TcpPeers {
    pub fn new(listener: TcpListener, tls: Option<PeerTls>) -> TcpPeers {
        let incoming = Arc::new(Semaphore::new(INCOMING_MAX));
        let (handshakes, has_refused_plain) = (Mutex::default(), AtomicBool::new(false));
        TcpPeers(Arc::new(Shared { listener, incoming, tls, handshakes, has_refused_plain }))
    }
}

impl PeerNet for TcpPeers {
    fn connect(&self, addr: &str) -> BoxFuture<'static, io::Result<Link>> {
        let (addr, shared) = (addr.to_owned(), self.0.clone());
        Box::pin(async move {
            let stream = connect_to_any(&PEER_NAMES.addresses(&addr).await?).await?;
            let Some(PeerTls { port, connects: true }) = &shared.tls else { return link(stream, addr, None) };
            let authority: Authority = addr.parse().map_err(io::Error::other)?;
            tune(&stream, KEEPALIVE_AFTER)?;
            Ok(link_over(tokio::io::split(port.connect(authority.host(), stream).await?), addr, None))
        })
    }

    fn accept(&self) -> BoxFuture<'static, io::Result<Link>> {
        let shared = self.0.clone();
        Box::pin(async move {
            let Some(tls) = &shared.tls else {
                loop {
                    let (stream, remote, slot) = shared.accept_tcp().await;
                    match link(stream, remote.clone(), slot) {
                        Ok(link) => return Ok(link),
                        // The peer has closed the connection already.
                        Err(error) => tracing::debug!(%remote, %error, "a new peer connection failed"),
                    }
                }
            };
            let mut handshakes = shared.handshakes.lock().await;
            loop {
                let next = match select(pin!(next_of(&mut handshakes)), pin!(shared.accept_tcp())).await {
                    Either::Left((completed, _)) => Either::Left(completed),
                    Either::Right((accepted, _)) => Either::Right(accepted),
                };
                match next {
                    Either::Left(Ok(link)) => return Ok(link),
                    Either::Left(Err(error)) => tracing::debug!(%error, "a new peer connection failed"),
                    Either::Right((stream, remote, slot)) => {
                        let (shared, tls) = (shared.clone(), tls.port.clone());
                        handshakes.spawn(async move {
                            let secured = shared.secure(&tls, stream, remote, slot);
                            tokio::time::timeout(HANDSHAKE_TIMEOUT, secured).await?
                        });
                    }
                }
            }
        })
    }
}

/// The result of the next handshake that completes.
async fn next_of(handshakes: &mut JoinSet<io::Result<Link>>) -> io::Result<Link> {
    match handshakes.join_next().await {
        Some(completed) => completed.map_err(io::Error::other)?,
        None => std::future::pending().await,
    }
}

impl Shared {
    /// The next connection, with its address and its slot.
    async fn accept_tcp(&self) -> (TcpStream, String, Slot) {
        let slot = Arc::new(self.incoming.clone().acquire_owned().await.expect("never closed"));
        let mut is_reported = false;
        loop {
            match self.listener.accept().await {
                Ok((stream, remote)) => return (stream, remote.to_string(), Some(slot)),
                Err(error) if one_connection_failed(&error) => {}
                Err(error) => {
                    if !std::mem::replace(&mut is_reported, true) {
                        tracing::warn!(%error, "cannot accept connections from peers; retrying");
                    }
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    /// Performs the TLS handshake with a node that has connected, if it uses TLS.
    async fn secure(&self, tls: &PortTls, stream: TcpStream, remote: String, slot: Slot) -> io::Result<Link> {
        if begins_with_tls(&stream).await? {
            tune(&stream, KEEPALIVE_AFTER)?;
            return Ok(link_over(tokio::io::split(tls.accept(stream).await?), remote, slot));
        }
        if !tls.is_required() {
            return link(stream, remote, slot);
        }
        if !self.has_refused_plain.swap(true, Ordering::Relaxed) {
            tracing::warn!(%remote, "refusing connections from nodes without TLS: set their peer.tls.connect to \"tls\"");
        }
        Err(io::Error::new(io::ErrorKind::PermissionDenied, "the other node does not use TLS"))
    }
}

type Slot = Option<Arc<OwnedSemaphorePermit>>;

fn link(stream: TcpStream, remote: String, slot: Slot) -> io::Result<Link> {
    tune(&stream, KEEPALIVE_AFTER)?;
    Ok(link_over(stream.into_split(), remote, slot))
}

fn link_over<R, W>((read, write): (R, W), remote: String, slot: Slot) -> Link
where
    R: AsyncRead + Send + Unpin + 'static,
    W: AsyncWrite + Send + Unpin + 'static,
{
    Link {
        sender: Box::new(TcpSender { stream: write, torn: false, copy: BytesMut::new(), _slot: slot.clone() }),
        receiver: Box::new(TcpReceiver { stream: read, buffer: BytesMut::new(), on_partial: None, _slot: slot }),
        remote,
    }
}

struct TcpSender<W: AsyncWrite + Unpin> {
    stream: W,
    /// A send failed or was cancelled in the middle. The peer would read further data as the rest of that frame.
    torn: bool,
    copy: BytesMut,
    _slot: Slot,
}

impl<W: AsyncWrite + Unpin> TcpSender<W> {
    async fn write(&mut self, frames: Vec<Bytes>) -> io::Result<()> {
        let mut prefixes = Vec::with_capacity(frames.len());
        for frame in &frames {
            let len = u32::try_from(frame.len())
                .map_err(|_| io::Error::new(io::ErrorKind::InvalidInput, "a frame must be smaller than 4 GiB"))?;
            prefixes.push(len.to_be_bytes());
        }
        if std::mem::replace(&mut self.torn, true) {
            return Err(io::Error::new(io::ErrorKind::BrokenPipe, "an earlier send ended in the middle of a frame"));
        }
        let bytes = frames.iter().map(|frame| PREFIX_BYTES + frame.len()).sum::<usize>();
        if bytes <= COPY_BYTES_MAX {
            self.copy.clear();
            for (prefix, frame) in prefixes.iter().zip(&frames) {
                self.copy.extend_from_slice(prefix);
                self.copy.extend_from_slice(frame);
            }
            self.stream.write_all(&self.copy).await?;
        } else {
            let parts = prefixes.iter().zip(&frames).flat_map(|(prefix, frame)| [&prefix[..], &frame[..]]);
            let mut slices: Vec<IoSlice<'_>> = parts.filter(|part| !part.is_empty()).map(IoSlice::new).collect();
            let mut rest = &mut slices[..];
            while !rest.is_empty() {
                let written = self.stream.write_vectored(rest).await?;
                if written == 0 {
                    return Err(io::ErrorKind::WriteZero.into());
                }
                IoSlice::advance_slices(&mut rest, written);
            }
        }
        // TLS can keep a part back.
        self.stream.flush().await?;
        self.torn = false;
        Ok(())
    }
}

impl<W: AsyncWrite + Unpin> Drop for TcpSender<W> {
    /// Ends this direction. With TLS, that is a message to the other side.
    fn drop(&mut self) {
        let _ = self.stream.shutdown().now_or_never();
    }
}

impl<W: AsyncWrite + Send + Unpin> LinkSender for TcpSender<W> {
    fn send(&mut self, frames: Vec<Bytes>) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(self.write(frames))
    }
}

struct TcpReceiver<R> {
    stream: R,
    /// Received data that was not returned yet. It survives a cancelled `recv`.
    buffer: BytesMut,
    on_partial: Option<Box<dyn Fn() + Send + Sync>>,
    _slot: Slot,
}

impl<R: AsyncRead + Unpin> TcpReceiver<R> {
    async fn read(&mut self, bytes_max: usize) -> io::Result<Option<Bytes>> {
        loop {
            let missing = match self.buffer.first_chunk::<PREFIX_BYTES>() {
                None => PREFIX_BYTES - self.buffer.len(),
                Some(prefix) => {
                    let len = u32::from_be_bytes(*prefix) as usize;
                    // Checked before memory is allocated, because the length may come from an unauthenticated peer.
                    if len > bytes_max {
                        let why = format!("a frame has {len} bytes; the limit is {bytes_max}");
                        return Err(io::Error::new(io::ErrorKind::InvalidData, why));
                    }
                    if self.buffer.len() - PREFIX_BYTES >= len {
                        self.buffer.advance(PREFIX_BYTES);
                        return Ok(Some(self.buffer.split_to(len).freeze()));
                    }
                    if let Some(notify) = &self.on_partial {
                        notify();
                    }
                    PREFIX_BYTES + len - self.buffer.len()
                }
            };
            self.buffer.reserve(missing.max(READ_BYTES));
            if self.stream.read_buf(&mut self.buffer).await? == 0 {
                return if self.buffer.is_empty() { Ok(None) } else { Err(io::ErrorKind::UnexpectedEof.into()) };
            }
        }
    }
}

impl<R: AsyncRead + Send + Unpin> LinkReceiver for TcpReceiver<R> {
    fn recv(&mut self, bytes_max: usize) -> BoxFuture<'_, io::Result<Option<Bytes>>> {
        Box::pin(self.read(bytes_max))
    }

    fn on_partial_frame(&mut self, notify: Box<dyn Fn() + Send + Sync>) {
        self.on_partial = Some(notify);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::listen::listen;
    use super::*;

    async fn pair() -> (Link, Link, TcpPeers) {
        let listener = listen("peer.listen", "127.0.0.1:0", BACKLOG).await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let peers = TcpPeers::new(listener, None);
        let (out, back) = tokio::join!(peers.connect(&address), peers.accept());
        (out.unwrap(), back.unwrap(), peers)
    }

    #[tokio::test]
    async fn frames_of_all_sizes_arrive_complete_and_in_order() {
        let (mut out, mut back, _peers) = pair().await;
        let sizes = [0, 1, 5, COPY_BYTES_MAX, 0, 1 << 20, 3, READ_BYTES - 4, 70_000, 0];
        let frames: Vec<Bytes> = sizes.iter().enumerate().map(|(at, len)| vec![at as u8; *len].into()).collect();
        let sent = frames.clone();
        let sending = tokio::spawn(async move {
            out.sender.send(sent.clone()).await.unwrap();
            for frame in sent {
                out.sender.send(vec![frame]).await.unwrap();
            }
            out.sender.send(Vec::new()).await.unwrap();
        });
        for frame in frames.iter().chain(&frames) {
            assert_eq!(back.receiver.recv(1 << 20).await.unwrap().as_ref(), Some(frame));
        }
        sending.await.unwrap();
        assert_eq!(back.receiver.recv(1 << 20).await.unwrap(), None);
    }

    #[tokio::test]
    async fn a_frame_that_is_too_long_is_refused_before_memory_is_allocated() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (out, back) = tokio::join!(TcpStream::connect(address), listener.accept());
        let (mut out, (read, _write)) = (out.unwrap(), back.unwrap().0.into_split());
        let mut receiver = TcpReceiver { stream: read, buffer: BytesMut::new(), on_partial: None, _slot: None };
        out.write_all(&[0xFF; PREFIX_BYTES]).await.unwrap();
        let error = receiver.read(1 << 20).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::InvalidData);
        assert!(receiver.buffer.capacity() <= 2 * READ_BYTES, "{}", receiver.buffer.capacity());
    }

    #[tokio::test]
    async fn a_link_that_closes_within_a_frame_is_an_error() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (out, back) = tokio::join!(TcpStream::connect(address), listener.accept());
        let mut back = link(back.unwrap().0, String::new(), None).unwrap();
        let mut out = out.unwrap();
        out.write_all(&[0, 0, 0, 9, 1, 2]).await.unwrap();
        drop(out);
        let (notify, parts) = std::sync::mpsc::channel();
        back.receiver.on_partial_frame(Box::new(move || notify.send(()).unwrap()));
        assert_eq!(back.receiver.recv(100).await.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
        assert!(parts.try_recv().is_ok(), "the part was not reported");
    }

    #[tokio::test]
    async fn a_cancelled_send_ends_the_link() {
        let (mut out, _back, _peers) = pair().await;
        let big = out.sender.send(vec![vec![0; 64 << 20].into()]);
        assert!(tokio::time::timeout(Duration::from_millis(50), big).await.is_err(), "nobody reads it");
        let error = out.sender.send(vec![Bytes::from_static(b"next")]).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::BrokenPipe);
    }
}
