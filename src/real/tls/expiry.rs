//! When certificates expire: metrics and warnings.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

use confman_core::base::AlarmName;
use confman_core::metrics::{LocalAlarm, Metrics};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use time::OffsetDateTime;

use super::names::expiry_of;
use super::port::EXPIRES_SOON;
use super::{PortTls, read};

/// More than a configuration file names.
const CLIENTS_MAX: usize = 1024;
/// A new authority has to reach all nodes and clients, which takes longer than a renewal.
const AUTHORITY_EXPIRES_SOON: time::Duration = time::Duration::days(30);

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
pub fn first_to_expire<'a>(files: impl Iterator<Item = &'a Path>) -> Option<&'a Path> {
    files.filter_map(|file| Some((first_expiry(&read(file).ok()?)?, file))).min().map(|(_, file)| file)
}

/// Adds the expiry of all certificates of these ports, and of the authority of the identity provider.
pub fn register_expiry_metrics(metrics: &Metrics, ports: Vec<PortTls>, provider_authority: Option<&Path>) {
    let of_provider = provider_authority.and_then(|file| first_expiry(&read(file).ok()?));
    if ports.is_empty() && of_provider.is_none() {
        return;
    }
    let all = move || {
        Vec::from_iter(ports.iter().flat_map(PortTls::expiries).chain(of_provider.map(|at| ("oidc-authority", at))))
    };
    let checked = all.clone();
    metrics.register_check(move || alarm(&checked(), OffsetDateTime::now_utc()));
    metrics.register(move |report| {
        report.gauges(
            "confman_certificate_expiry_timestamp_seconds",
            "When the first certificate of this kind expires, as Unix time.",
            all().into_iter().map(|(kind, at)| ([("kind", kind)], at.unix_timestamp() as f64)),
        )
    });
}

fn alarm(expiries: &[(&str, OffsetDateTime)], now: OffsetDateTime) -> Option<LocalAlarm> {
    let mut ending = Vec::new();
    // The node raises no alarm for the certificate of a client.
    for (kind, at) in expiries.iter().filter(|(kind, _)| *kind != "client") {
        let (what, notice) = match kind.strip_suffix("-authority") {
            Some(kind) => (format!("{kind} certificate authority"), AUTHORITY_EXPIRES_SOON),
            None => (format!("{kind} certificate"), EXPIRES_SOON),
        };
        if *at < now + notice {
            let verb = if *at < now { "has expired" } else { "expires" };
            ending.push(format!("its {what} {verb} on {}", at.date()));
        }
    }
    let detail =
        || format!("needs new certificates: {}. Renew them, or new connections fail: see /docs/tls", ending.join(", "));
    (!ending.is_empty()).then(|| LocalAlarm::new(AlarmName::CertificateExpires, detail()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_authority_is_named_earlier_than_a_certificate() {
        let now = OffsetDateTime::UNIX_EPOCH;
        let after = |kind, days| alarm(&[(kind, now + time::Duration::days(days))], now).map(|it| it.detail);
        assert_eq!([after("peer-authority", 31), after("peer", 20), after("client", 1)], [None, None, None]);
        assert!(after("peer-authority", 20).unwrap().contains("peer certificate authority expires on 1970-01-21"));
        assert!(after("http", -1).unwrap().contains("http certificate has expired"));
    }
}
