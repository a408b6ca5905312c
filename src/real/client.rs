use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::HttpUrl;
use confman_core::host::{BoxFuture, ClientHost, Connection, InstanceName, SendError, Transport};
use futures_util::stream::{FuturesUnordered, StreamExt};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{HOST, HeaderValue, USER_AGENT};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::clock::SystemClock;
use super::counted::Counted;
use super::entropy::SystemEntropy;
use super::resolver::resolve;
use super::sockets::tune;
#[cfg(feature = "tls")]
use super::tls::{ClientTls, TlsOptions, default_tls, refused_certificate};

/// Maximum size of a response. A page has up to 4 MiB of values, or one value of 1 MiB, and escaping in JSON can make
/// them six times larger.
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// After this time without data, TCP keep-alive checks whether the node is still there.
const KEEPALIVE_AFTER: Duration = Duration::from_secs(10);
/// How long to wait for an address of a host before the next one is tried, too.
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(500);
/// The system buffers only this much of a request before sending it, so that written bytes show the progress of the link.
#[cfg(target_os = "linux")]
const UNSENT_BYTES_MAX: u32 = 32 << 10;

/// How long to wait for the error of a connection that is closing.
#[cfg(feature = "tls")]
const CLOSE_WAIT: Duration = Duration::from_millis(100);

/// Firewalls refuse requests without one.
pub(super) const AGENT: &str = concat!("confman/", env!("CARGO_PKG_VERSION"));

/// The host for a client on this machine. Its operations must run on a tokio runtime with net and time.
///
/// `https://` addresses need the feature `tls`. Their certificates are verified with the authorities of the system.
pub fn client_host() -> io::Result<ClientHost> {
    host_with(Arc::new(HttpTransport))
}

/// Like [`client_host`], with other authorities, or with a client certificate. Fails if a file cannot be used.
#[cfg(feature = "tls")]
pub fn client_host_with_tls(options: &TlsOptions) -> io::Result<ClientHost> {
    host_with(Arc::new(HttpsTransport(ClientTls::new(options)?)))
}

fn host_with(transport: Arc<dyn Transport>) -> io::Result<ClientHost> {
    let (clock, entropy) = (Arc::new(SystemClock::start()), Arc::new(SystemEntropy::draw()?));
    Ok(ClientHost { transport, clock, entropy })
}

/// HTTP/1.1 over TCP, with hyper.
pub struct HttpTransport;

impl Transport for HttpTransport {
    fn instance(&self) -> Result<InstanceName, String> {
        super::instance::of_environment()
    }

    fn is_panicking(&self) -> bool {
        std::thread::panicking()
    }

    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        let base = base.to_owned();
        Box::pin(async move { Ok(Box::new(HttpConnection::open(&base, None).await?) as Box<dyn Connection>) })
    }
}

/// [`HttpTransport`] with its own TLS settings.
#[cfg(feature = "tls")]
struct HttpsTransport(ClientTls);

#[cfg(feature = "tls")]
impl Transport for HttpsTransport {
    fn instance(&self) -> Result<InstanceName, String> {
        super::instance::of_environment()
    }

    fn is_panicking(&self) -> bool {
        std::thread::panicking()
    }

    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        let base = base.to_owned();
        Box::pin(async move { Ok(Box::new(HttpConnection::open(&base, Some(&self.0)).await?) as Box<dyn Connection>) })
    }
}

/// Sends a request to the node at `base`, and returns the response before its body has arrived: for bodies that are too
/// large for [`Connection::send`]. The caller needs a timeout.
#[cfg(feature = "tls")]
pub async fn begin_response(
    base: &str,
    tls: Option<&ClientTls>,
    request: Request<Bytes>,
) -> Result<Response<Incoming>, String> {
    HttpConnection::open(base, tls).await?.begin(request).await.map_err(|error| match error {
        SendError::NotSent(why) | SendError::Broken(why) => why,
    })
}

/// Nothing has a value of this type: without the feature `tls`, there are no TLS settings.
#[cfg(not(feature = "tls"))]
pub(super) enum ClientTls {}

pub(super) async fn connect_tcp(url: &HttpUrl) -> Result<TcpStream, String> {
    let address = format!("{}:{}", url.authority().host(), url.port());
    let addresses = resolve(&address).await.map_err(|error| error.to_string())?;
    let stream = connect_to_any(&addresses).await.map_err(|error| error.to_string())?;
    tune(&stream, KEEPALIVE_AFTER).map_err(|error| error.to_string())?;
    // Some sandboxes lack the option. Without it, a large request on a thin link needs a longer timeout.
    #[cfg(target_os = "linux")]
    let _ = socket2::SockRef::from(&stream).set_tcp_notsent_lowat(UNSENT_BYTES_MAX);
    Ok(stream)
}

/// Tries the addresses in order. One that does not respond does not keep the client from the next one.
pub(super) async fn connect_to_any(addresses: &[SocketAddr]) -> io::Result<TcpStream> {
    let (mut untried, mut attempts) = (addresses.iter().copied(), FuturesUnordered::new());
    let mut last_error = io::Error::other("the host has no address");
    loop {
        attempts.extend(untried.next().map(TcpStream::connect));
        match timeout(NEXT_ADDRESS_AFTER, attempts.next()).await {
            Ok(Some(Ok(stream))) => return Ok(stream),
            Ok(Some(Err(error))) => last_error = error,
            Ok(None) => return Err(last_error),
            // The attempt continues: the link may be slow.
            Err(_) => {}
        }
    }
}

pub(super) struct HttpConnection {
    sender: SendRequest<Full<Bytes>>,
    host: HeaderValue,
    bytes: Arc<AtomicU64>,
    /// Until the first response: the task of the connection, which has the error if it ends between two requests.
    task: Option<JoinHandle<hyper::Result<()>>>,
}

impl HttpConnection {
    /// Connects to the node at `base`. Without `tls`, HTTPS uses the authorities of the system.
    pub(super) async fn open(base: &str, tls: Option<&ClientTls>) -> Result<HttpConnection, String> {
        let url = HttpUrl::parse(base).ok_or("invalid URL")?;
        if url.is_https() {
            HttpConnection::open_with_tls(&url, tls).await
        } else {
            HttpConnection::over(connect_tcp(&url).await?, url.authority().as_str()).await
        }
    }

    #[cfg(feature = "tls")]
    async fn open_with_tls(url: &HttpUrl, tls: Option<&ClientTls>) -> Result<HttpConnection, String> {
        let tls = tls.cloned().map_or_else(default_tls, Ok).map_err(|error| error.to_string())?;
        HttpConnection::secure(connect_tcp(url).await?, url, &tls).await
    }

    #[cfg(feature = "tls")]
    pub(super) async fn secure(stream: TcpStream, url: &HttpUrl, tls: &ClientTls) -> Result<HttpConnection, String> {
        let authority = url.authority();
        HttpConnection::over(tls.connect(authority.host(), stream).await?, authority.as_str()).await
    }

    #[cfg(not(feature = "tls"))]
    async fn open_with_tls(_: &HttpUrl, _: Option<&ClientTls>) -> Result<HttpConnection, String> {
        Err("HTTPS needs the feature `tls` of the crate confman".to_owned())
    }

    pub(super) async fn over<S>(stream: S, authority: &str) -> Result<HttpConnection, String>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let host = HeaderValue::from_str(authority).map_err(|error| error.to_string())?;
        let bytes = Arc::<AtomicU64>::default();
        let stream = Counted { stream, bytes: bytes.clone() };
        let (sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
        // Ends with the connection, or when the sender is dropped.
        Ok(HttpConnection { sender, host, bytes, task: Some(tokio::spawn(connection)) })
    }

    /// Sends a request, and reads the headers of the response.
    pub(super) async fn begin(&mut self, request: Request<Bytes>) -> Result<Response<Incoming>, SendError> {
        let mut request = request.map(Full::new);
        request.headers_mut().insert(HOST, self.host.clone());
        request.headers_mut().entry(USER_AGENT).or_insert(HeaderValue::from_static(AGENT));
        let task = self.task.take();
        let (error, was_sent) = match self.sender.ready().await {
            Err(error) => (error, false),
            Ok(()) => match self.sender.try_send_request(request).await {
                Ok(response) => return Ok(response),
                // hyper returns the request only if none of it was written.
                Err(error) => {
                    let was_sent = error.message().is_none();
                    (error.into_error(), was_sent)
                }
            },
        };
        if let Some(why) = refused_handshake(&error, task).await {
            return Err(SendError::NotSent(why));
        }
        Err(if was_sent { SendError::Broken(with_causes(&error)) } else { SendError::NotSent(with_causes(&error)) })
    }
}

impl Connection for HttpConnection {
    fn is_open(&self) -> bool {
        !self.sender.is_closed()
    }

    fn byte_counter(&self) -> Option<Arc<AtomicU64>> {
        Some(self.bytes.clone())
    }

    fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        Box::pin(async move {
            let response = self.begin(request).await?;
            let (parts, body) = response.into_parts();
            let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
            let body = body.map_err(|error| SendError::Broken(format!("the response was interrupted: {error}")))?;
            Ok(Response::from_parts(parts, body.to_bytes()))
        })
    }
}

/// Why the node has refused the certificate of this client, if that is the cause of a failed request.
#[cfg(feature = "tls")]
async fn refused_handshake(error: &hyper::Error, task: Option<JoinHandle<hyper::Result<()>>>) -> Option<String> {
    let ended = task?;
    if let Some(why) = refused_certificate(error, "the node") {
        return Some(why);
    }
    refused_certificate(&timeout(CLOSE_WAIT, ended).await.ok()?.ok()?.err()?, "the node")
}

#[cfg(not(feature = "tls"))]
async fn refused_handshake(_: &hyper::Error, _: Option<JoinHandle<hyper::Result<()>>>) -> Option<String> {
    None
}

/// The error with its causes: hyper reports what happened, and the sources say why.
fn with_causes(error: &hyper::Error) -> String {
    let mut text = error.to_string();
    let mut source = std::error::Error::source(error);
    while let Some(error) = source {
        text = format!("{text}: {error}");
        source = error.source();
    }
    text
}

// Only Linux ignores connections to a listener whose queue is full.
#[cfg(all(test, target_os = "linux"))]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};

    use super::*;

    #[tokio::test]
    async fn a_silent_address_does_not_keep_the_client_from_the_next_one() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let silent = socket.listen(1).unwrap();
        let silent_address = silent.local_addr().unwrap();
        let mut queue = Vec::new();
        while let Ok(stream) = timeout(Duration::from_millis(200), TcpStream::connect(silent_address)).await {
            queue.push(stream.unwrap());
            assert!(queue.len() < 100, "the queue is never full");
        }
        let good = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let good_address = good.local_addr().unwrap();
        let addresses = [silent_address, good_address];
        let connecting = connect_to_any(&addresses);
        let stream = timeout(Duration::from_secs(10), connecting).await.expect("the next address is tried").unwrap();
        assert_eq!(stream.peer_addr().unwrap(), good_address);
    }
}
