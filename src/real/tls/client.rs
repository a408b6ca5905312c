use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::explain::{explain, explain_pair};
use super::{TlsError, authorities, certificates, private_key, provider, read};

/// The end of the message about a certificate that no trusted authority has signed.
pub const UNKNOWN_AUTHORITY: &str = "is not signed by a trusted authority";

/// Files for HTTPS, in PEM format.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsOptions {
    /// The authorities to trust, instead of those of the system.
    pub authority: Option<PathBuf>,
    /// The certificate of the client.
    pub certificate: Option<PathBuf>,
    /// Its private key. By default, it is in the file of the certificate.
    pub key: Option<PathBuf>,
}

/// How a client connects to nodes with HTTPS.
#[derive(Clone)]
pub struct ClientTls(Arc<ClientConfig>);

/// HTTPS with the authorities of the system, and without a client certificate.
pub(crate) fn default_tls() -> Result<ClientTls, TlsError> {
    // Reading all authorities of the system takes some milliseconds, so it is done once, and only if needed.
    static DEFAULT: OnceLock<ClientTls> = OnceLock::new();
    if let Some(tls) = DEFAULT.get() {
        return Ok(tls.clone());
    }
    // An error is not kept: the process may have lacked a file descriptor.
    let tls = ClientTls::new(&TlsOptions::default())?;
    Ok(DEFAULT.get_or_init(|| tls).clone())
}

impl ClientTls {
    /// HTTPS with the authorities of the system, and without a client certificate.
    pub fn of_system() -> Result<ClientTls, TlsError> {
        default_tls()
    }

    pub fn new(options: &TlsOptions) -> Result<ClientTls, TlsError> {
        let roots = match &options.authority {
            Some(file) => authorities(file, &read(file)?)?,
            None => authorities_of_system()?,
        };
        ClientTls::trusting(roots, options)
    }

    /// HTTPS with the authorities of the system and those in `file`, and without a client certificate.
    #[cfg(feature = "program")]
    pub(crate) fn of_system_and(file: &std::path::Path) -> Result<ClientTls, TlsError> {
        let mut roots = Arc::unwrap_or_clone(authorities(file, &read(file)?)?);
        // The file is enough on a system without authorities.
        if let Ok(system) = authorities_of_system() {
            roots.roots.extend_from_slice(&system.roots);
        }
        ClientTls::trusting(Arc::new(roots), &TlsOptions::default())
    }

    fn trusting(roots: Arc<RootCertStore>, options: &TlsOptions) -> Result<ClientTls, TlsError> {
        let builder = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .expect("the provider supports all versions of TLS")
            .with_root_certificates(roots);
        let mut config = match (&options.certificate, &options.key) {
            (Some(certificate), key) => {
                let chain = certificates(certificate, &read(certificate)?)?;
                let file = key.as_ref().unwrap_or(certificate);
                let key = private_key(file, &read(file)?)?;
                builder.with_client_auth_cert(chain.clone(), key.clone_key()).map_err(|error| {
                    let why = explain_pair(&error, &chain, &key);
                    TlsError(format!("cannot use the client certificate {}: {why}", certificate.display()))
                })?
            }
            (None, Some(_)) => return Err(TlsError("a client key needs a client certificate".to_owned())),
            (None, None) => builder.with_no_client_auth(),
        };
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(ClientTls(Arc::new(config)))
    }

    /// Performs the handshake, and verifies that the certificate of the other side is valid for `host`.
    pub async fn connect(&self, host: &str, stream: TcpStream) -> Result<TlsStream<TcpStream>, String> {
        connect(&self.0, host, stream).await.map_err(|error| error.to_string())
    }
}

/// See [`ClientTls::connect`]. The error explains what to repair.
pub(super) async fn connect(
    config: &Arc<ClientConfig>,
    host: &str,
    stream: TcpStream,
) -> io::Result<TlsStream<TcpStream>> {
    let name = server_name(host)?;
    let connected = TlsConnector::from(config.clone()).connect(name, stream).await;
    connected.map_err(|error| io::Error::new(error.kind(), explain(&error, host)))
}

pub(super) fn server_name(host: &str) -> io::Result<ServerName<'static>> {
    // The brackets of an IPv6 address belong to the URL.
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    ServerName::try_from(bare.to_owned())
        .map_err(|_| io::Error::new(io::ErrorKind::InvalidInput, format!("{host} is not a valid host name for TLS")))
}

pub(super) fn authorities_of_system() -> Result<Arc<RootCertStore>, TlsError> {
    let found = rustls_native_certs::load_native_certs();
    let mut roots = RootCertStore::empty();
    // Some systems have certificates among them that are too old to be parsed.
    roots.add_parsable_certificates(found.certs);
    match found.errors.first() {
        Some(error) if roots.is_empty() => {
            Err(TlsError(format!("cannot read the authorities that this system trusts: {error}")))
        }
        // Without any, every certificate is refused, and the error says why.
        _ => Ok(Arc::new(roots)),
    }
}
