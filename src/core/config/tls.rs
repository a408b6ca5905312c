//! TLS of the port for clients, `[http.tls]`, and of the port for other nodes, `[peer.tls]`.

use std::path::{Path, PathBuf};

use super::parse::resolve_path;
use super::section::Section;
use super::sources::Origin;

/// TLS on one port. The files are in PEM format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsConfig {
    /// Whether connections without TLS are refused.
    pub required: bool,
    /// The certificate of this node, followed by those of intermediate authorities.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// The authorities that sign the certificates of the other side. Without them, clients are not asked for one.
    pub authority: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Off,
    Optional,
    Required,
}

const MODES: &[(&str, Mode)] = &[("off", Mode::Off), ("optional", Mode::Optional), ("required", Mode::Required)];

/// Reads `[http.tls]`. `None` if the mode is `off`.
pub(super) fn read_http(http: &Section<'_, '_>, folder: &Path) -> Option<TlsConfig> {
    read(&http.section("tls"), folder, "clientAuthority").1
}

/// Reads `[peer.tls]`, and whether this node connects to others with TLS.
pub(super) fn read_peer(peer: &Section<'_, '_>, folder: &Path) -> (Option<TlsConfig>, bool) {
    let section = peer.section("tls");
    let (mode, tls) = read(&section, folder, "authority");
    let connect = section.choice("connect", &[("plain", false), ("tls", true)]);
    if mode != Mode::Off && !section.has("authority") {
        let why = "is missing: set it to the file with the authority that signs the nodes' certificates";
        section.reject("authority", why);
    }
    match (mode, connect) {
        (Mode::Required, Some(false)) => {
            section.reject("connect", "is \"plain\", but `peer.tls.mode` is \"required\": remove it");
        }
        (Mode::Off, Some(true)) => {
            section.reject("connect", "is \"tls\", but `peer.tls.mode` is \"off\": set the mode to \"optional\" first");
        }
        _ => {}
    }
    let connects = connect.unwrap_or(mode == Mode::Required);
    if connect.is_none() {
        let value = if connects { "tls" } else { "plain" };
        section.record_with_origin("connect", format!("{value:?}"), Origin::Derived("peer.tls.mode"));
    }
    (tls, connects)
}

fn read(section: &Section<'_, '_>, folder: &Path, authority: &str) -> (Mode, Option<TlsConfig>) {
    let mode = section.choice("mode", MODES).unwrap_or(Mode::Off);
    let file = |key: &str| {
        let path = section.checked_string(key, "it must be a file in PEM format", |text| !text.is_empty())?;
        Some(resolve_path(folder, section, key, &path))
    };
    let (certificate, key, authority) = (file("certificate"), file("key"), file(authority));
    if mode == Mode::Off {
        return (mode, None);
    }
    for (name, what) in [("certificate", "certificate"), ("key", "private key of the certificate")] {
        if !section.has(name) {
            let why = format!("is missing: set it to the file with the {what}. `confman tls new` creates one");
            section.reject(name, why);
        }
    }
    let files = certificate.zip(key);
    let tls =
        files.map(|(certificate, key)| TlsConfig { required: mode == Mode::Required, certificate, key, authority });
    (mode, tls)
}
