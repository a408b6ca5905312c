//! TLS on the ports of a node. All guards of the server also work with TLS.

use std::fs;
use std::net::{Shutdown, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::body::Body;
use axum::routing::get;
use axum::{Extension, Router};
use bytes::Bytes;
use confman_core::config::{HttpConfig, TlsConfig};
use confman_core::host::{AnyVisitor, Host, contract};
use confman_real::{PeerTls, Port, PortTls, ProcessLifeline, RealHost};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::certificates::Certificates;
use super::http::{GET, Server, assert_whole_problem};
use super::{LONG, open};

fn certificates(folder: &Path) -> Certificates {
    let certificates = Certificates::new(PathBuf::from(env!("CARGO_BIN_EXE_confman")), folder);
    certificates.issue(&["--host", "127.0.0.1"]);
    certificates
}

fn config(of: &Certificates, required: bool, authority: Option<&str>) -> TlsConfig {
    let (certificate, key) = (of.file("127.0.0.1.pem"), of.file("127.0.0.1.key"));
    TlsConfig { required, certificate, key, authority: authority.map(|name| of.file(name)) }
}

/// A server with TLS, and the certificates for its clients.
struct Secure {
    server: Server,
    certificates: Certificates,
    tls: PortTls,
    _folder: tempfile::TempDir,
}

impl Secure {
    async fn start(required: bool, change: impl FnOnce(&mut HttpConfig)) -> Secure {
        let folder = tempfile::tempdir().unwrap();
        let certificates = certificates(folder.path());
        let tls = PortTls::open(Port::Clients, &config(&certificates, required, Some("authority.pem"))).unwrap();
        let server = Server::start_with(Some(tls.clone()), change).await;
        Secure { server, certificates, tls, _folder: folder }
    }

    async fn connect(&self) -> TlsStream<TcpStream> {
        self.connect_as(None).await.expect("a handshake")
    }

    async fn connect_as(&self, client: Option<&str>) -> std::io::Result<TlsStream<TcpStream>> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(self.certificates.file("authority.pem")).unwrap()).unwrap();
        #[expect(deprecated)]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
        let builder = builder.with_root_certificates(roots);
        let config = match client {
            None => builder.with_no_client_auth(),
            Some(name) => {
                let chain =
                    vec![CertificateDer::from_pem_file(self.certificates.file(&format!("{name}.pem"))).unwrap()];
                let key = PrivateKeyDer::from_pem_file(self.certificates.file(&format!("{name}.key"))).unwrap();
                builder.with_client_auth_cert(chain, key).unwrap()
            }
        };
        let name = ServerName::try_from("127.0.0.1").unwrap();
        TlsConnector::from(Arc::new(config)).connect(name, self.server.connect().await).await
    }
}

/// Everything that the server sends until it closes the connection.
async fn rest(stream: impl AsyncRead + Unpin) -> String {
    let (mut stream, mut bytes) = (stream, Vec::new());
    let _ = timeout(LONG, stream.read_to_end(&mut bytes)).await.expect("the server closes the connection");
    String::from_utf8(bytes).unwrap()
}

async fn ask(mut stream: impl AsyncRead + AsyncWrite + Unpin, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    rest(stream).await
}

#[tokio::test(start_paused = true)]
async fn requests_pass_through_tls_and_plain_ones_are_told_about_it() {
    let secure = Secure::start(true, |_| {}).await;
    assert!(ask(secure.connect().await, "/").await.ends_with("hello"));
    let said = ask(secure.server.connect().await, "/").await;
    assert_whole_problem(&said, 400, "invalid-request");
    assert!(said.contains("https://"), "{said}");

    let both = Secure::start(false, |_| {}).await;
    assert!(ask(both.connect().await, "/").await.ends_with("hello"));
    assert!(ask(both.server.connect().await, "/").await.ends_with("hello"));
}

#[tokio::test(start_paused = true)]
async fn a_handshake_that_takes_too_long_ends() {
    let secure = Secure::start(false, |config| config.header_timeout = Duration::from_millis(200)).await;
    let start = Instant::now();
    let silent = secure.server.connect().await;
    let mut begun = secure.server.connect().await;
    begun.write_all(&[0x16, 3, 1, 2, 0]).await.unwrap();
    assert_eq!((rest(silent).await, rest(begun).await), (String::new(), String::new()));
    assert!(start.elapsed() >= Duration::from_millis(200) && start.elapsed() < LONG);
    // After the handshake, the headers have their own timeout, and the client receives a response.
    let said = rest(secure.connect().await).await;
    assert_whole_problem(&said, 408, "invalid-request");
}

#[tokio::test(start_paused = true)]
async fn a_handshake_counts_as_a_connection_and_can_be_evicted() {
    let secure = Secure::start(true, |config| config.connections_max = 1).await;
    let silent = secure.server.connect().await;
    sleep(Duration::from_millis(50)).await;
    assert!(ask(secure.connect().await, "/").await.ends_with("hello"));
    assert_eq!(rest(silent).await, "");
}

#[tokio::test(start_paused = true)]
async fn what_the_server_refuses_itself_is_told_through_tls() {
    let secure = Secure::start(true, |config| config.connections_max = 1).await;
    let mut malformed = secure.connect().await;
    malformed.write_all(b"rubbish\r\n\r\n").await.unwrap();
    assert_whole_problem(&rest(malformed).await, 400, "invalid-request");
    // This client has sent no request, so it is evicted when a new client connects.
    let silent = secure.connect().await;
    sleep(Duration::from_millis(50)).await;
    let mut busy = secure.connect().await;
    assert_whole_problem(&rest(silent).await, 503, "overloaded");
    busy.write_all(b"GET /slow HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await.unwrap();
    sleep(Duration::from_millis(100)).await;
    assert_whole_problem(&ask(secure.connect().await, "/").await, 503, "overloaded");
    assert!(rest(busy).await.ends_with("slow"));
}

#[tokio::test(start_paused = true)]
async fn a_client_that_does_not_read_is_given_up() {
    let secure = Secure::start(true, |config| {
        config.body_timeout = Duration::from_millis(300);
        config.connections_max = 1;
    })
    .await;
    let mut deaf = secure.connect().await;
    deaf.write_all(b"GET /large HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    let start = Instant::now();
    loop {
        assert!(start.elapsed() < LONG);
        // While there is no room, the handshake can also fail.
        if let Ok(client) = secure.connect_as(None).await
            && ask(client, "/").await.starts_with("HTTP/1.1 200 ")
        {
            break;
        }
        sleep(Duration::from_millis(50)).await;
    }
    drop(deaf);
}

/// Counts the endless responses that are still running.
struct Running(Arc<AtomicUsize>);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

#[tokio::test(start_paused = true)]
async fn a_response_without_an_end_ends_with_its_client() {
    let running = Arc::new(AtomicUsize::new(0));
    let count = running.clone();
    let stay = get(move |Extension(AnyVisitor(visitor)): Extension<AnyVisitor>| async move {
        assert!(visitor.stay());
        count.fetch_add(1, Ordering::SeqCst);
        let running = Running(count);
        Body::from_stream(futures_util::stream::poll_fn(move |_| {
            let _ = &running;
            std::task::Poll::<Option<Result<Bytes, std::io::Error>>>::Pending
        }))
    });
    let folder = tempfile::tempdir().unwrap();
    let certificates = certificates(folder.path());
    let tls = PortTls::open(Port::Clients, &config(&certificates, false, None)).unwrap();
    let server = Server::serve(Some(tls.clone()), |_| {}, Router::new().route("/stay", stay)).await;
    let secure = Secure { server, certificates, tls, _folder: folder };
    let request = b"GET /stay HTTP/1.1\r\nhost: x\r\n\r\n";
    let wait_for = async |wanted: usize| {
        let start = Instant::now();
        while running.load(Ordering::SeqCst) != wanted {
            assert!(start.elapsed() < LONG, "{wanted} responses should be running");
            sleep(Duration::from_millis(10)).await;
        }
    };
    let (mut polite, mut rude, mut plain) =
        (secure.connect().await, secure.connect().await, secure.server.connect().await);
    polite.write_all(request).await.unwrap();
    rude.write_all(request).await.unwrap();
    plain.write_all(request).await.unwrap();
    wait_for(3).await;
    // Ends the TLS session. The TCP connection stays open for now.
    polite.shutdown().await.unwrap();
    wait_for(2).await;
    socket2::SockRef::from(rude.get_ref().0).shutdown(Shutdown::Both).unwrap();
    wait_for(1).await;
    drop(plain);
    wait_for(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_changed_certificate_is_used_and_a_broken_one_is_not() {
    let secure = Secure::start(true, |_| {}).await;
    let mut old = secure.connect().await;
    let shown = |stream: &TlsStream<TcpStream>| stream.get_ref().1.peer_certificates().unwrap()[0].to_vec();
    let first = shown(&old);
    secure.certificates.issue(&["--host", "127.0.0.1"]);
    secure.tls.reload(false);
    let second = shown(&secure.connect().await);
    assert_ne!(first, second);
    fs::write(secure.certificates.file("127.0.0.1.pem"), "not a certificate").unwrap();
    secure.tls.reload(true);
    assert_eq!(shown(&secure.connect().await), second, "the last good one stays in use");
    fs::remove_file(secure.certificates.file("127.0.0.1.key")).unwrap();
    secure.tls.reload(true);
    assert_eq!(shown(&secure.connect().await), second);
    secure.certificates.issue(&["--host", "127.0.0.1"]);
    secure.tls.reload(false);
    assert_ne!(shown(&secure.connect().await), second);
    old.write_all(b"GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await.unwrap();
    assert!(rest(old).await.ends_with("hello"), "existing connections continue");
}

#[tokio::test(start_paused = true)]
async fn the_names_of_a_client_reach_the_handler() {
    let secure = Secure::start(true, |_| {}).await;
    secure.certificates.issue(&["--client", "ci"]);
    assert!(ask(secure.connect_as(Some("ci")).await.unwrap(), "/who").await.ends_with("[\"ci\"]"));
    assert!(ask(secure.connect().await, "/who").await.ends_with("nobody"));
    // A node's certificate contains its host names.
    assert!(ask(secure.connect_as(Some("127.0.0.1")).await.unwrap(), "/who").await.ends_with("[\"127.0.0.1\"]"));
    // Another authority's certificate ends the connection.
    let other = tempfile::tempdir().unwrap();
    let stranger = Certificates::new(PathBuf::from(env!("CARGO_BIN_EXE_confman")), other.path());
    stranger.issue(&["--client", "ci"]);
    for file in ["ci.pem", "ci.key"] {
        fs::copy(stranger.file(file), secure.certificates.file(file)).unwrap();
    }
    if let Ok(mut refused) = secure.connect_as(Some("ci")).await {
        let _ = refused.write_all(GET).await;
        assert_eq!(rest(refused).await, "");
    }
}

async fn open_with_tls(dir: &Path, of: &Certificates, required: bool, connects: bool) -> (Host, SocketAddr) {
    let port = PortTls::open(Port::Peers, &config(of, required, Some("authority.pem"))).unwrap();
    let lifeline = ProcessLifeline::with_hook(|reason| panic!("fatal: {reason}"));
    RealHost::open_with(dir, "127.0.0.1:0", Some(PeerTls { port, connects }), Arc::new(lifeline)).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_with_tls_keep_the_contract() {
    let (one, other, folder) =
        (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let certificates = certificates(folder.path());
    let (near, _) = open_with_tls(one.path(), &certificates, true, true).await;
    let (far, address) = open_with_tls(other.path(), &certificates, true, true).await;
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    contract::links(&near, &far, &address.to_string(), &free.to_string()).await;
}

/// Whether a frame from `near` reaches `far`.
async fn reaches(near: &Host, far: &Host, address: SocketAddr) -> Result<(), String> {
    let accepting = far.peers.accept();
    let sending = async {
        let mut link = near.peers.connect(&address.to_string()).await.map_err(|error| error.to_string())?;
        link.sender.send(vec![Bytes::from_static(b"hello")]).await.map_err(|error| error.to_string())?;
        Ok::<_, String>(link)
    };
    let both = async {
        let (accepted, sent) = tokio::join!(accepting, sending);
        let (mut accepted, _sent) = (accepted.unwrap(), sent?);
        let frame = accepted.receiver.recv(10).await.map_err(|error| error.to_string())?;
        if frame.as_deref() == Some(b"hello") { Ok(()) } else { Err(format!("{frame:?}")) }
    };
    timeout(Duration::from_secs(2), both).await.unwrap_or_else(|_| Err("refused".to_owned()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_step_of_a_migration_reaches_the_steps_next_to_it() {
    let folders: Vec<_> = (0..6).map(|_| tempfile::tempdir().unwrap()).collect();
    let certificates = certificates(folders[0].path());
    let off = open(folders[1].path()).await;
    let accepts = open_with_tls(folders[2].path(), &certificates, false, false).await;
    let connects = open_with_tls(folders[3].path(), &certificates, false, true).await;
    let required = open_with_tls(folders[4].path(), &certificates, true, true).await;
    let steps = [off, accepts, connects, required];
    for (from, near) in steps.iter().enumerate() {
        for (to, far) in steps.iter().enumerate() {
            // A node that connects with TLS never falls back to plain TCP. A node that requires TLS accepts nothing
            // else.
            let works = if from < 2 { to < 3 } else { to > 0 };
            assert_eq!(reaches(&near.0, &far.0, far.1).await.is_ok(), works, "from step {from} to step {to}");
        }
    }
    // This node's certificate is from another authority.
    let stranger = tempfile::tempdir().unwrap();
    let own = self::certificates(stranger.path());
    let (host, _) = open_with_tls(folders[5].path(), &own, true, true).await;
    let refused = reaches(&host, &steps[3].0, steps[3].1).await.unwrap_err();
    assert!(refused.contains("refused") || refused.contains("not signed by a trusted authority"), "{refused}");
}
