use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

use super::connection_state::{ConnectionState, Stage};

/// Up to this size, parts are copied into one: the kernel sends that faster than a list.
const JOINED_BYTES_MAX: usize = 2 << 10;

/// A connection to a client, with or without TLS.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// A TCP connection that records in [`ConnectionState`] how fast the client reads. TLS is above it, and buffers too
/// little to hide that.
pub(super) struct MeasuredStream {
    pub stream: TcpStream,
    pub state: Arc<ConnectionState>,
}

impl AsyncRead for MeasuredStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for MeasuredStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let outcome = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.state.wrote(&outcome);
        outcome
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if slices.iter().map(|slice| slice.len()).sum::<usize>() <= JOINED_BYTES_MAX {
            let mut joined = [MaybeUninit::uninit(); JOINED_BYTES_MAX];
            let mut joined = ReadBuf::uninit(&mut joined);
            slices.iter().for_each(|slice| joined.put_slice(slice));
            return self.poll_write(cx, joined.filled());
        }
        let outcome = Pin::new(&mut self.stream).poll_write_vectored(cx, slices);
        self.state.wrote(&outcome);
        outcome
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// Called after everything was written.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.state.wrote_all();
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match ready!(Pin::new(&mut self.stream).poll_shutdown(cx)) {
            Err(error) if error.kind() != io::ErrorKind::NotConnected => Poll::Ready(Err(error)),
            _ => Poll::Ready(Ok(())),
        }
    }
}

/// What hyper reads from and writes to.
///
/// If hyper cannot parse a request, it responds with a bare status. That response is suppressed. The connection then
/// ends with a parse error, and the caller sends a better response.
pub(super) struct Socket {
    shared: SharedStream,
    state: Arc<ConnectionState>,
    /// The response of hyper was suppressed. All further output of hyper is ignored.
    is_suppressed: bool,
    /// hyper does not use it any more.
    is_released: bool,
}

/// The stream of a [`Socket`], through which the server notices that the client has disconnected. Only the task that
/// serves the connection uses it, so nobody ever waits for the lock.
#[derive(Clone)]
pub(super) struct SharedStream(Arc<Mutex<Buffered>>);

struct Buffered {
    stream: Box<dyn Stream>,
    /// Data that was read to notice a disconnected client, and that hyper has not read yet.
    ahead: Option<u8>,
}

/// The headers of hyper's own responses, after the status. No other response begins with these headers, and JSON
/// contains no unescaped line break.
const HYPER_RESPONSE_HEADERS: &[u8] = b"\r\nconnection: close\r\ncontent-length: 0\r\n";

impl SharedStream {
    fn lock(&self) -> MutexGuard<'_, Buffered> {
        self.0.lock().expect("no code that holds this lock can panic")
    }

    /// Whether the client has closed the connection. Must only be called while hyper reads nothing.
    pub fn has_disconnected(&self, cx: &mut Context<'_>) -> bool {
        let mut buffered = self.lock();
        if buffered.ahead.is_some() {
            return false;
        }
        let mut byte = [0];
        let mut buf = ReadBuf::new(&mut byte);
        match Pin::new(&mut buffered.stream).poll_read(cx, &mut buf) {
            Poll::Pending => false,
            Poll::Ready(Ok(())) => {
                buffered.ahead = buf.filled().first().copied();
                buffered.ahead.is_none()
            }
            Poll::Ready(Err(_)) => true,
        }
    }
}

impl Socket {
    pub fn new(stream: Box<dyn Stream>, state: Arc<ConnectionState>) -> Socket {
        let shared = SharedStream(Arc::new(Mutex::new(Buffered { stream, ahead: None })));
        Socket { shared, state, is_suppressed: false, is_released: false }
    }

    pub fn shared(&self) -> SharedStream {
        self.shared.clone()
    }

    /// To be called when hyper has ended: from now on, everything is sent, and the state does not change.
    pub fn release(self) -> Socket {
        Socket { is_suppressed: false, is_released: true, ..self }
    }

    fn suppresses(&mut self, bytes: &[u8]) -> bool {
        let is_response_of_hyper = || {
            let end = bytes.iter().position(|byte| *byte == b'\r');
            bytes.starts_with(b"HTTP/1.") && end.is_some_and(|end| bytes[end..].starts_with(HYPER_RESPONSE_HEADERS))
        };
        let may_suppress = !self.is_released && self.state.stage() != Stage::Request;
        self.is_suppressed = self.is_suppressed || (may_suppress && is_response_of_hyper());
        self.is_suppressed
    }
}

impl AsyncRead for Socket {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let mut buffered = self.shared.lock();
        match buffered.ahead.take() {
            Some(byte) => buf.put_slice(&[byte]),
            None => ready!(Pin::new(&mut buffered.stream).poll_read(cx, buf))?,
        }
        if buf.filled().len() > before && !self.is_released && self.state.stage() == Stage::Idle {
            self.state.enter(Stage::Header);
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.suppresses(bytes) {
            return Poll::Ready(Ok(bytes.len()));
        }
        Pin::new(&mut self.shared.lock().stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if slices.first().is_some_and(|first| self.suppresses(first)) {
            return Poll::Ready(Ok(slices.iter().map(|slice| slice.len()).sum()));
        }
        Pin::new(&mut self.shared.lock().stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// hyper calls this after it has written everything.
    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.shared.lock().stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_suppressed {
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.shared.lock().stream).poll_shutdown(cx)
    }
}
