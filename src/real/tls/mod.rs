//! TLS with rustls, and `ring` for its cryptography.
//!
//! | file | contents |
//! |---|---|
//! | here | what both sides share: files in PEM format |
//! | `client.rs` | HTTPS for clients of the REST API |
//! | `port.rs` | TLS of a port of a node, whose certificate is read again when its files change |
//! | `explain.rs` | errors in words |
//! | `check.rs` | finds what would make handshakes fail |
//! | `expiry.rs` | metrics of when certificates expire |
//! | `names.rs` | the names and the expiry of a certificate |

#[cfg(feature = "node")]
mod check;
mod client;
#[cfg(feature = "node")]
mod expiry;
mod explain;
#[cfg(feature = "node")]
mod names;
#[cfg(feature = "node")]
mod port;

use std::io;
use std::path::Path;
use std::sync::Arc;

#[cfg(feature = "node")]
pub use check::{Finding, check_system_authorities};
pub(super) use client::default_tls;
pub use client::{ClientTls, TlsOptions, UNKNOWN_AUTHORITY};
use confman_core::base::Encoding;
#[cfg(feature = "node")]
pub use expiry::first_to_expire;
#[cfg(feature = "node")]
pub use expiry::register_expiry_metrics;
pub(super) use explain::refused_certificate;
#[cfg(feature = "node")]
pub(super) use names::{end_of_chain, names_of};
#[cfg(feature = "node")]
pub(super) use port::begins_with_tls;
#[cfg(feature = "node")]
pub use port::{Port, PortTls};
use rustls::RootCertStore;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// A file for TLS that cannot be used. The message names it, and says why.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct TlsError(String);

impl From<TlsError> for io::Error {
    fn from(error: TlsError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidInput, error)
    }
}

// rustls prefers a provider with post-quantum cryptography, which takes minutes to build.
#[expect(deprecated)]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

fn read(file: &Path) -> Result<Vec<u8>, TlsError> {
    let bytes = std::fs::read(file).map_err(|error| TlsError(format!("cannot read {}: {error}", file.display())))?;
    let binary =
        "it is binary, like DER or PKCS #12: convert it with `openssl x509`, `openssl pkey` or `openssl pkcs12`";
    match Encoding::UTF_8.decode(&bytes) {
        Ok(text) => Ok(text.into()),
        // Comments around the sections may have any encoding.
        Err(_) if has(&bytes, "-----BEGIN") => Ok(bytes),
        Err(_) => Err(not_pem(file, binary)),
    }
}

fn has(text: &[u8], part: &str) -> bool {
    text.windows(part.len()).any(|window| window == part.as_bytes())
}

fn not_pem(file: &Path, why: &str) -> TlsError {
    TlsError(format!("{} is not a valid PEM file: {why}", file.display()))
}

fn broken_pem(file: &Path, error: &pem::Error) -> TlsError {
    let why = match error {
        pem::Error::MissingSectionEnd { .. } => "a line -----END is missing, so the file is incomplete",
        pem::Error::IllegalSectionStart { .. } => "a line -----BEGIN must end with -----, and a line break",
        _ => "the text between -----BEGIN and -----END is not base64. Copy the file again",
    };
    not_pem(file, why)
}

/// The certificates in the text of a file, at least one.
fn certificates(file: &Path, text: &[u8]) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let found: Result<Vec<_>, pem::Error> = CertificateDer::pem_slice_iter(text).collect();
    match found {
        Ok(found) if !found.is_empty() => Ok(found),
        Ok(_) if has(text, "CERTIFICATE REQUEST") => {
            Err(TlsError(format!("{} contains a request for a certificate: let an authority sign it", file.display())))
        }
        Ok(_) if has(text, "PRIVATE KEY") => {
            Err(TlsError(format!("{} contains no certificate, but a private key", file.display())))
        }
        Ok(_) => Err(TlsError(format!("{} contains no certificate in PEM format", file.display()))),
        Err(error) => Err(broken_pem(file, &error)),
    }
}

fn private_key(file: &Path, text: &[u8]) -> Result<PrivateKeyDer<'static>, TlsError> {
    PrivateKeyDer::from_pem_slice(text).map_err(|error| match error {
        _ if has(text, "ENCRYPTED") => TlsError(format!(
            "{0} contains an encrypted key: remove its passphrase with `openssl pkey -in {0} -out NEW_FILE`",
            file.display()
        )),
        pem::Error::NoItemsFound => TlsError(format!("{} contains no private key in PEM format", file.display())),
        error => broken_pem(file, &error),
    })
}

/// The authorities in the text of a file.
fn authorities(file: &Path, text: &[u8]) -> Result<Arc<RootCertStore>, TlsError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(file, text)? {
        roots.add(certificate).map_err(|_| TlsError(format!("{} contains a damaged certificate", file.display())))?;
    }
    Ok(Arc::new(roots))
}
