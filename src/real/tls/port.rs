use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, RwLock};
use std::time::Duration;

use confman_core::config::TlsConfig;
use rustls::pki_types::CertificateDer;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use time::OffsetDateTime;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, client, server};

use super::check::{self, Finding};
use super::expiry::{ClientExpiries, first_expiry};
use super::explain::{explain, explain_pair};
use super::{TlsError, authorities, certificates, private_key, provider, read};
use crate::detached::{Repeated, STUCK_AFTER};

/// How often the files are read again.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// From this time before a certificate expires, the log has a warning every day.
pub(super) const EXPIRES_SOON: time::Duration = time::Duration::days(7);
const DAY: time::Duration = time::Duration::DAY;

/// How long a refused client may take to close its connection. Less than the timeout of a handshake between nodes.
const LINGER_TIMEOUT: Duration = Duration::from_millis(800);

/// The first byte of a TLS connection. HTTP begins with a letter, and the first frame between nodes with a zero,
/// because it is short.
const TLS_HANDSHAKE: u8 = 0x16;

/// Who connects to a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    Clients,
    Peers,
}

impl Port {
    fn setting(self) -> &'static str {
        match self {
            Port::Clients => "http.tls",
            Port::Peers => "peer.tls",
        }
    }
}

/// TLS of one port of a node. If its files change, new connections use the new certificate, and existing ones continue.
#[derive(Clone)]
pub struct PortTls(Arc<Shared>);

struct Shared {
    port: Port,
    config: TlsConfig,
    current: RwLock<Current>,
    clients: ClientExpiries,
    reads: Repeated<Result<Files, TlsError>>,
    /// How often an operator has asked for a read.
    requests: AtomicU64,
}

struct Current {
    /// What was read last, valid or not.
    files: Result<Files, TlsError>,
    /// Why these files cannot be used.
    error: Option<TlsError>,
    loaded: Loaded,
    warned_at: Option<OffsetDateTime>,
}

/// The contents of the files.
#[derive(Clone, PartialEq, Eq)]
struct Files {
    certificate: Vec<u8>,
    key: Vec<u8>,
    authority: Option<Vec<u8>>,
}

#[derive(Clone)]
struct Loaded {
    server: Arc<ServerConfig>,
    /// For connections to other nodes.
    client: Option<Arc<ClientConfig>>,
    chain: Arc<[CertificateDer<'static>]>,
    roots: Option<Arc<RootCertStore>>,
    /// The first expiry in the file of the certificate, and in that of the authorities.
    expires: Option<OffsetDateTime>,
    authority_expires: Option<OffsetDateTime>,
}

impl Files {
    fn read(config: &TlsConfig) -> Result<Files, TlsError> {
        let authority = config.authority.as_deref().map(read).transpose()?;
        Ok(Files { certificate: read(&config.certificate)?, key: read(&config.key)?, authority })
    }

    fn load(&self, port: Port, config: &TlsConfig) -> Result<Loaded, TlsError> {
        let chain = certificates(&config.certificate, &self.certificate)?;
        let key = private_key(&config.key, &self.key)?;
        let roots = match (&config.authority, &self.authority) {
            (Some(file), Some(text)) => Some(authorities(file, text)?),
            _ => None,
        };
        let unusable = |why: &dyn std::fmt::Display| {
            let (certificate, key) = (config.certificate.display(), config.key.display());
            TlsError(format!("cannot use the certificate {certificate} with the key {key}: {why}"))
        };
        let versions = match port {
            Port::Clients => rustls::DEFAULT_VERSIONS,
            // Both sides are nodes. In older versions, a connection cannot be closed in one direction only.
            Port::Peers => &[&rustls::version::TLS13],
        };
        let builder = ServerConfig::builder_with_provider(provider()).with_protocol_versions(versions);
        let builder = builder.map_err(|error| unusable(&error))?;
        let builder = match &roots {
            None => builder.with_no_client_auth(),
            Some(roots) => {
                let verifier = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider());
                // A client can also have an API key.
                let verifier = if port == Port::Clients { verifier.allow_unauthenticated() } else { verifier };
                builder.with_client_cert_verifier(verifier.build().map_err(|error| unusable(&error))?)
            }
        };
        let server = builder.with_single_cert(chain.clone(), key.clone_key());
        let mut server = server.map_err(|error| unusable(&explain_pair(&error, &chain, &key)))?;
        if roots.is_some() {
            // The certificate of a resumed session would not be verified again.
            server.session_storage = Arc::new(NoServerSessionStorage {});
            server.send_tls13_tickets = 0;
        }
        if port == Port::Clients {
            server.alpn_protocols = vec![b"http/1.1".to_vec()];
        }
        let client = match roots.clone().filter(|_| port == Port::Peers) {
            None => None,
            Some(roots) => {
                let builder = ClientConfig::builder_with_provider(provider()).with_protocol_versions(versions);
                let builder = builder.map_err(|error| unusable(&error))?.with_root_certificates(roots);
                Some(Arc::new(builder.with_client_auth_cert(chain.clone(), key).map_err(|error| unusable(&error))?))
            }
        };
        let (expires, authority_expires) =
            (first_expiry(&self.certificate), self.authority.as_deref().and_then(first_expiry));
        Ok(Loaded { server: Arc::new(server), client, chain: chain.into(), roots, expires, authority_expires })
    }
}

impl PortTls {
    /// Reads the files.
    pub fn open(port: Port, config: &TlsConfig) -> Result<PortTls, TlsError> {
        let named = |error: TlsError| TlsError(format!("{}: {error}", port.setting()));
        let files = Files::read(config).map_err(named)?;
        let loaded = files.load(port, config).map_err(named)?;
        let current = Current { files: Ok(files), error: None, loaded, warned_at: None };
        Ok(PortTls(Arc::new(Shared {
            port,
            config: config.clone(),
            current: RwLock::new(current),
            clients: ClientExpiries::default(),
            reads: Repeated::default(),
            requests: AtomicU64::new(0),
        })))
    }

    /// Reads the files again. If they are invalid, the old certificate stays in use, and the log says why: once, or at
    /// each call if `repeats_errors`.
    pub fn reload(&self, repeats_errors: bool) {
        self.install(Files::read(&self.0.config), repeats_errors);
    }

    fn install(&self, files: Result<Files, TlsError>, repeats_errors: bool) {
        let Shared { port, config, current, .. } = &*self.0;
        let setting = port.setting();
        let mut current = current.write().expect("no code that holds this lock can panic");
        if current.files == files && (current.error.is_none() || !repeats_errors) {
            return;
        }
        let loaded = files.as_ref().map_err(Clone::clone).and_then(|files| files.load(*port, config));
        current.files = files;
        current.error = loaded.as_ref().err().cloned();
        match loaded {
            Ok(loaded) => {
                let expires = loaded.expires.map(|at| at.to_string()).unwrap_or_default();
                tracing::info!(expires, "{setting}: new connections use the new certificate");
                (current.loaded, current.warned_at) = (loaded, None);
            }
            Err(error) => tracing::error!("{setting}: {error}. The old certificate stays in use"),
        }
    }

    /// Reloads the files when they change, for as long as the node runs, and warns before the certificate expires.
    pub async fn follow_files(self) {
        loop {
            self.read_again(false).await;
            self.warn_if_expiring(OffsetDateTime::now_utc());
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Like [`PortTls::reload`], without blocking. A read that an operator has asked for never joins an earlier one.
    pub async fn read_again(&self, is_requested: bool) {
        let Shared { config, reads, requests, .. } = &*self.0;
        if is_requested {
            requests.fetch_add(1, Ordering::Relaxed);
            reads.abandon();
        }
        let request = requests.load(Ordering::Relaxed);
        let paths = config.clone();
        let read = reads.join_or_start(move || Files::read(&paths));
        let files = match tokio::time::timeout(STUCK_AFTER, read.result()).await {
            Ok(Ok(files)) => files,
            Ok(Err(error)) => Err(TlsError(error.to_string())),
            Err(_) => {
                Err(TlsError(format!("reading {}, its key or its authority hangs", config.certificate.display())))
            }
        };
        // A later request has newer files.
        if request == requests.load(Ordering::Relaxed) {
            self.install(files, is_requested);
        }
    }

    /// Why the files that were read last are not in use.
    pub fn file_error(&self) -> Option<String> {
        let current = self.0.current.read().expect("no code that holds this lock can panic");
        current.error.as_ref().map(|error| format!("{}: {error}", self.0.port.setting()))
    }

    fn warn_if_expiring(&self, now: OffsetDateTime) {
        let mut current = self.0.current.write().expect("no code that holds this lock can panic");
        let Some(expires) = current.loaded.expires.filter(|expires| *expires - now < EXPIRES_SOON) else { return };
        if current.warned_at.is_none_or(|warned_at| now - warned_at >= DAY) {
            current.warned_at = Some(now);
            let (setting, what) = (self.0.port.setting(), if expires < now { "expired" } else { "expires" });
            tracing::warn!("{setting}: the certificate {} {what} at {expires}", self.0.config.certificate.display());
        }
    }

    /// What would make handshakes with this node fail. `host` is the name or the address at which others reach it with
    /// TLS, if they do.
    pub fn check(&self, host: Option<&str>) -> Vec<Finding> {
        let (Shared { port, config, .. }, Loaded { chain, roots, .. }) = (&*self.0, self.loaded());
        let mut findings = check::certificate(&chain, host, roots.filter(|_| *port == Port::Peers));
        for finding in &mut findings {
            finding.what = format!("{}: {}: {}", port.setting(), config.certificate.display(), finding.what);
        }
        findings
    }

    /// When the certificates of this port expire, each with a name for it.
    pub(super) fn expiries(&self) -> impl Iterator<Item = (&'static str, OffsetDateTime)> {
        let Loaded { expires, authority_expires, .. } = self.loaded();
        let all = match self.0.port {
            Port::Clients => {
                [("http", expires), ("client-authority", authority_expires), ("client", self.0.clients.first())]
            }
            Port::Peers => [("peer", expires), ("peer-authority", authority_expires), ("", None)],
        };
        all.into_iter().filter_map(|(name, expiry)| Some((name, expiry?)))
    }

    /// Records the certificate that a client has connected with.
    pub(crate) fn saw_client(&self, names: Arc<[String]>, expires: OffsetDateTime) {
        self.0.clients.record(names, expires);
    }

    fn loaded(&self) -> Loaded {
        self.0.current.read().expect("no code that holds this lock can panic").loaded.clone()
    }

    /// Whether connections without TLS are refused.
    pub(crate) fn is_required(&self) -> bool {
        self.0.config.required
    }

    /// Performs the handshake with a client or a node that has connected. The caller needs a timeout.
    pub(crate) async fn accept<S>(&self, stream: S) -> io::Result<server::TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        match TlsAcceptor::from(self.loaded().server).accept(stream).into_fallible().await {
            Ok(stream) => Ok(stream),
            Err((error, mut stream)) => {
                // A client has sent its request by now. Closing with unread data would reset the connection, and the
                // client might not receive the reason.
                let unread = async { tokio::io::copy(&mut stream, &mut tokio::io::sink()).await };
                let _ = tokio::time::timeout(LINGER_TIMEOUT, unread).await;
                Err(io::Error::new(error.kind(), explain(&error, "the other side")))
            }
        }
    }

    /// Performs the handshake with another node at `host`. The caller needs a timeout.
    pub(crate) async fn connect(&self, host: &str, stream: TcpStream) -> io::Result<client::TlsStream<TcpStream>> {
        let config = self.loaded().client.expect("the configuration of a port for nodes has an authority");
        super::client::connect(&config, host, stream).await
    }
}

/// Whether a new connection begins with a TLS handshake. Waits for its first byte, and does not consume it.
pub(crate) async fn begins_with_tls(stream: &TcpStream) -> io::Result<bool> {
    let mut first = [0];
    match stream.peek(&mut first).await? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        _ => Ok(first[0] == TLS_HANDSHAKE),
    }
}
