//! Errors of rustls in words, for the person who has to repair them.

use std::io;

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use rustls::{AlertDescription, CertificateError, InvalidMessage};

use super::{UNKNOWN_AUTHORITY, provider};

/// The name in a text like `DnsName("a")` or `IpAddress(10.0.0.1)`, as rustls presents it.
fn bare_name(presented: &str) -> &str {
    let inner = presented.split_once('(').map_or(presented, |(_, rest)| rest.trim_end_matches(')'));
    inner.trim_matches('"')
}

/// Why a handshake or a connection failed, for the person who has to repair it. `host` is the name or the address of
/// the other side.
pub(super) fn explain(error: &io::Error, host: &str) -> String {
    let Some(cause) = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) else {
        return match error.kind() {
            io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => {
                format!("{host} closed the connection during the TLS handshake: it may not use TLS on this port")
            }
            _ => error.to_string(),
        };
    };
    explain_cause(cause, host)
}

/// If the error or one of its causes says that the other side has refused our certificate, why. With TLS 1.3, a client
/// learns that only after it has sent its first request, which the server has not read.
pub(crate) fn refused_certificate(error: &(dyn std::error::Error + 'static), host: &str) -> Option<String> {
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.filter_map(|error| error.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref()).find_map(
        |cause| match cause {
            rustls::Error::AlertReceived(alert) => explain_refusal(*alert, host),
            _ => None,
        },
    )
}

fn explain_refusal(alert: AlertDescription, host: &str) -> Option<String> {
    let why = match alert {
        AlertDescription::CertificateRequired => return Some(format!("{host} requires a client certificate")),
        AlertDescription::CertificateExpired => "it has expired",
        AlertDescription::UnknownCA => "it does not know the authority",
        AlertDescription::UnsupportedCertificate => {
            "it is not meant for clients: its extended key usage needs clientAuth"
        }
        AlertDescription::DecryptError => {
            "its signature is wrong or unsupported. Two authorities may have the same name"
        }
        AlertDescription::BadCertificate
        | AlertDescription::CertificateUnknown
        | AlertDescription::CertificateRevoked => {
            "it must be of X.509 version 3, and not be the certificate of an authority"
        }
        _ => return None,
    };
    Some(format!("{host} refused our certificate: {why}"))
}

pub(super) fn explain_cause(cause: &rustls::Error, host: &str) -> String {
    match cause {
        rustls::Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. })
            if !presented.is_empty() =>
        {
            let names: Vec<&str> = presented.iter().map(|name| bare_name(name)).collect();
            format!("the certificate is not valid for {host}, only for {}", names.join(", "))
        }
        rustls::Error::InvalidCertificate(CertificateError::NotValidForName) => {
            format!("the certificate is not valid for {host}")
        }
        rustls::Error::InvalidCertificate(problem) => {
            format!("the certificate of {host} {}", explain_certificate(problem))
        }
        rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            format!("{host} does not use TLS on this port")
        }
        rustls::Error::NoCertificatesPresented => format!("{host} has sent no certificate"),
        rustls::Error::PeerIncompatible(_)
        | rustls::Error::AlertReceived(AlertDescription::ProtocolVersion | AlertDescription::HandshakeFailure) => {
            format!("{host} has no version of TLS or no cipher in common with us: TLS 1.2 or 1.3 is needed")
        }
        rustls::Error::AlertReceived(alert) => {
            explain_refusal(*alert, host).unwrap_or_else(|| format!("{host} ended the TLS handshake: {alert:?}"))
        }
        cause => format!("TLS error with {host}: {cause}"),
    }
}

pub(super) const IS_AUTHORITY: &str = "is that of an authority (CA:TRUE), as `openssl req -x509` makes it by default: add \
                            `-addext basicConstraints=CA:FALSE`, or use `confman tls new`";
pub(super) const HAS_NO_NAMES: &str =
    "has no subject alternative name (subjectAltName), and its common name does not count";
pub(super) const HAS_OTHER_SIGNATURE: &str =
    "is signed in an unsupported way, like ECDSA with SHA-512, or SHA-1: sign it with SHA-256";

/// Continues a sentence about a certificate.
pub(super) fn explain_certificate(problem: &CertificateError) -> String {
    use CertificateError::*;
    // rustls passes on these errors of webpki, whose type it does not export.
    let is = |name: &str| matches!(problem, Other(other) if format!("{other:?}").contains(name));
    let words = match problem {
        Expired | ExpiredContext { .. } => "has expired",
        NotValidYet | NotValidYetContext { .. } => "is not valid yet: check the clocks",
        UnknownIssuer => UNKNOWN_AUTHORITY,
        BadEncoding => "is damaged",
        BadSignature => "is signed by another authority than the trusted one of the same name",
        NotValidForNameContext { .. } => HAS_NO_NAMES,
        UnsupportedSignatureAlgorithmContext { .. } | UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            HAS_OTHER_SIGNATURE
        }
        InvalidPurpose | InvalidPurposeContext { .. } => {
            "is meant for another purpose: its extended key usage needs serverAuth for a server, clientAuth for a client, and both for peer.tls"
        }
        _ if is("CaUsedAsEndEntity") => IS_AUTHORITY,
        _ if is("EndEntityUsedAsCa") => "is signed by a certificate that is not an authority (CA:TRUE)",
        _ if is("UnsupportedCertVersion") => {
            "has no extensions (X.509 version 1): sign it again with a subjectAltName, for example with `-extfile`"
        }
        _ if is("UnsupportedCriticalExtension") => "has a critical extension that is not supported",
        _ if is("NameConstraintViolation") => "has a name that its authority may not sign",
        _ if is("PathLenConstraintViolated") => "has a longer chain than its authority allows",
        problem => return format!("is invalid: {problem}"),
    };
    words.to_owned()
}

/// Why a certificate cannot be used with a key.
pub(super) fn explain_pair(
    error: &rustls::Error,
    chain: &[CertificateDer<'static>],
    key: &PrivateKeyDer<'static>,
) -> String {
    let fits = |certificate: &CertificateDer<'static>| {
        CertifiedKey::from_der([certificate.clone()].into(), key.clone_key(), &provider()).is_ok()
    };
    match error {
        rustls::Error::InconsistentKeys(_) if chain.iter().any(fits) => {
            "the chain is in the wrong order: the certificate of the key must come first, then its authorities".to_owned()
        }
        rustls::Error::InconsistentKeys(_) => "the key belongs to another certificate".to_owned(),
        rustls::Error::InvalidCertificate(problem) => format!("the certificate {}", explain_certificate(problem)),
        _ => "the key is damaged or of an unsupported kind: use RSA with 2048 to 4096 bits, ECDSA with P-256 or P-384, or Ed25519".to_owned(),
    }
}
