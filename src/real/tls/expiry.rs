//! Metrics of when certificates expire.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use time::OffsetDateTime;

use super::names::expiry_of;
use super::{PortTls, read};
use crate::metrics::Metrics;

/// More than a configuration file names.
const CLIENTS_MAX: usize = 1024;

/// The first expiry of the certificates in the text of a file. Those after the first one count only while they are
/// valid: files often keep old authorities.
pub(super) fn first_expiry(text: &[u8]) -> Option<OffsetDateTime> {
    let ends = Vec::from_iter(CertificateDer::pem_slice_iter(text).flatten().filter_map(|it| expiry_of(&it)));
    let now = OffsetDateTime::now_utc();
    let (first, others) = ends.split_first()?;
    others.iter().filter(|end| **end > now).chain([first]).min().copied()
}

/// The expiry of the certificate that each client has used last, by its names.
#[derive(Default)]
pub(super) struct ClientExpiries(Mutex<BTreeMap<Arc<[String]>, OffsetDateTime>>);

impl ClientExpiries {
    pub fn record(&self, names: Arc<[String]>, expires: OffsetDateTime) {
        let mut clients = self.lock();
        if clients.len() < CLIENTS_MAX || clients.contains_key(&names) {
            clients.insert(names, expires);
        }
    }

    /// The next expiry. A client whose certificate has expired is forgotten: it may be gone.
    pub fn first(&self) -> Option<OffsetDateTime> {
        let (mut clients, now) = (self.lock(), OffsetDateTime::now_utc());
        clients.retain(|_, expires| *expires > now);
        clients.values().min().copied()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Arc<[String]>, OffsetDateTime>> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

/// The file with the certificate that expires first.
pub(crate) fn first_to_expire<'a>(files: impl Iterator<Item = &'a Path>) -> Option<&'a Path> {
    files.filter_map(|file| Some((first_expiry(&read(file).ok()?)?, file))).min().map(|(_, file)| file)
}

/// Adds the expiry of all certificates of these ports, and of the authority of the identity provider.
pub fn register_expiry_metrics(metrics: &Metrics, ports: Vec<PortTls>, provider_authority: Option<&Path>) {
    let of_provider = provider_authority.and_then(|file| first_expiry(&read(file).ok()?));
    if ports.is_empty() && of_provider.is_none() {
        return;
    }
    metrics.register(move |report| {
        let all = ports.iter().flat_map(PortTls::expiries).chain(of_provider.map(|at| ("oidc-authority", at)));
        report.gauges(
            "confman_certificate_expiry_timestamp_seconds",
            "When the first certificate of this kind expires, as Unix time.",
            all.map(|(kind, at)| ([("kind", kind)], at.unix_timestamp() as f64)),
        )
    });
}
