//! Finds out before the first handshake whether others will refuse the certificate of a node.

use std::sync::Arc;

use rustls::RootCertStore;
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use x509_parser::oid_registry::{OID_PKCS1_SHA1WITHRSA, OID_SIG_ECDSA_WITH_SHA512};
use x509_parser::prelude::{ASN1Time, FromDer, X509Certificate};

use super::client::{authorities_of_system, server_name};
use super::explain::{HAS_NO_NAMES, HAS_OTHER_SIGNATURE, IS_AUTHORITY, explain_cause};
use super::provider;

/// Something that makes handshakes fail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub what: String,
    /// Otherwise some clients, like curl, accept it.
    pub is_certain: bool,
}

/// `roots` are the authorities of the other nodes, if the certificate is for them.
pub(super) fn certificate(
    chain: &[CertificateDer<'_>],
    host: Option<&str>,
    roots: Option<Arc<RootCertStore>>,
) -> Vec<Finding> {
    let Some((own, authorities)) = chain.split_first() else { return Vec::new() };
    let (Ok((_, fields)), Ok(parsed)) = (X509Certificate::from_der(own), ParsedCertificate::try_from(own)) else {
        return Vec::new();
    };
    let certain = |what: String| Finding { what, is_certain: true };
    let mut findings = Vec::new();
    let has_names = fields.subject_alternative_name().is_ok_and(|names| names.is_some());
    let doubts = [
        (fields.is_ca(), IS_AUTHORITY),
        (!has_names, HAS_NO_NAMES),
        (
            [OID_PKCS1_SHA1WITHRSA, OID_SIG_ECDSA_WITH_SHA512].contains(&fields.signature_algorithm.algorithm),
            HAS_OTHER_SIGNATURE,
        ),
    ];
    for (_, why) in doubts.into_iter().filter(|(applies, _)| *applies) {
        findings.push(Finding {
            what: format!("`confman` refuses the certificate, because it {why}"),
            is_certain: roots.is_some(),
        });
    }
    let (validity, now) = (fields.validity(), ASN1Time::now());
    if validity.not_after < now {
        findings.push(certain(format!("the certificate expired on {}", validity.not_after)));
    } else if now < validity.not_before {
        findings
            .push(certain(format!("the certificate is not valid before {}: check the clocks", validity.not_before)));
    }
    if fields.extended_key_usage().ok().flatten().is_some_and(|usage| !usage.value.server_auth && !usage.value.any) {
        findings.push(certain(
            "the certificate is not meant for servers: its extended key usage needs serverAuth".to_owned(),
        ));
    }
    if let Some(host) = host.filter(|_| has_names)
        && let Ok(name) = server_name(host)
        && let Err(error) = verify_server_name(&parsed, &name)
    {
        findings.push(certain(explain_cause(&error, host)));
    }
    if let Some(roots) = roots.filter(|_| findings.is_empty()) {
        // A node is a server and a client of the others.
        let (algorithms, now) = (provider().signature_verification_algorithms.all, UnixTime::now());
        let as_server = verify_server_cert_signed_by_trust_anchor(&parsed, &roots, authorities, now, algorithms);
        let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider()).build().ok();
        let as_client = verifier.and_then(|verifier| verifier.verify_client_cert(own, authorities, now).err());
        findings.extend(as_server.err().or(as_client).map(|error| certain(explain_cause(&error, "this node"))));
    }
    findings
}

/// Whether this system trusts no authority, like a container without the package ca-certificates.
pub fn check_system_authorities() -> Option<Finding> {
    let what =
        "auth.oidc: this system trusts no certificate authority: install ca-certificates, or set auth.oidc.authority";
    authorities_of_system()
        .is_ok_and(|roots| roots.is_empty())
        .then(|| Finding { what: what.to_owned(), is_certain: false })
}
