//! A certificate authority in a folder: `authority.pem`, `authority.key`, and the certificates that it has signed.

use std::path::{Path, PathBuf};
use std::{fs, io};

use confman_real::{Readers, replace_file};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use time::{Duration, OffsetDateTime};
use x509_parser::pem::parse_x509_pem;

use crate::Failure;

const AUTHORITY_DAYS: i64 = 3650;
const REPLACE: &str =
    "Create a new authority in another folder, and replace this one: see /docs/tls#renew-certificates on a node";

/// The authority of one folder.
pub(crate) struct Authority {
    folder: PathBuf,
    issuer: Issuer<'static, KeyPair>,
    expires_at: OffsetDateTime,
}

/// Who proves its identity with a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Holder<'a> {
    /// A node, with its host names and IP addresses.
    Node(&'a [String]),
    /// A client, with its name.
    Client(&'a str),
}

impl Authority {
    /// The file with the certificate of the authority in a folder.
    pub fn certificate_in(folder: &Path) -> PathBuf {
        folder.join("authority.pem")
    }

    /// Opens the authority in a folder, or creates one. Fails if it has expired.
    pub fn open(folder: &Path) -> Result<Authority, Failure> {
        let (certificate, key) = (Authority::certificate_in(folder), folder.join("authority.key"));
        let (issuer, expires_at) = if certificate.exists() {
            let read = |file: &Path| fs::read_to_string(file).map_err(|error| cannot("read", file, &error));
            let invalid = |file: &Path, error: rcgen::Error| cannot("use", file, &error);
            let pair = KeyPair::from_pem(&read(&key)?).map_err(|error| invalid(&key, error))?;
            let text = read(&certificate)?;
            let issuer = Issuer::from_ca_cert_pem(&text, pair).map_err(|error| invalid(&certificate, error))?;
            (issuer, expiry(&text).ok_or_else(|| cannot("use", &certificate, &"it has no valid certificate"))?)
        } else if key.exists() {
            let what =
                format!("{} is missing, and a new authority would replace {}", certificate.display(), key.display());
            return Err(Failure::invalid(what).advise("Copy it back from a node, or choose another folder"));
        } else {
            fs::create_dir_all(folder).map_err(|error| cannot("create", folder, &error))?;
            let pair = KeyPair::generate().map_err(|error| cannot("create a key for", folder, &error))?;
            let mut parameters = parameters(AUTHORITY_DAYS, "Confman authority");
            parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
            parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
            let signed = parameters.self_signed(&pair).map_err(|error| cannot("create", &certificate, &error))?;
            write(&key, &pair.serialize_pem(), Readers::Owner)?;
            write(&certificate, &signed.pem(), Readers::AsBefore)?;
            let expires_at = parameters.not_after;
            (Issuer::new(parameters, pair), expires_at)
        };
        if expires_at <= OffsetDateTime::now_utc() {
            let what = format!("the authority {} has expired on {}", certificate.display(), expires_at.date());
            return Err(Failure::failed(what).advise(REPLACE));
        }
        Ok(Authority { folder: folder.to_owned(), issuer, expires_at })
    }

    /// A warning if certificates for this number of days would stop working earlier, together with the authority.
    pub fn early_end(&self, days: i64) -> Option<String> {
        // An authority and a certificate for ten years are not created in the same second.
        if self.expires_at + Duration::DAY >= OffsetDateTime::now_utc() + Duration::days(days) {
            return None;
        }
        let (file, date) = (Authority::certificate_in(&self.folder), self.expires_at.date());
        Some(format!(
            "warning: the authority {} expires on {date}, and its certificates with it. {REPLACE}",
            file.display()
        ))
    }

    /// Signs a certificate, and writes it to `NAME.pem`. Its private key is in `NAME.key`, and is created if it does
    /// not exist. So renewing a certificate replaces one file, which a running node can read at any moment.
    pub fn issue(&self, name: &str, holder: Holder<'_>, days: i64) -> Result<(), Failure> {
        self.issue_to(&self.folder.join(name), name, holder, days)
    }

    /// The same with the files `STEM.pem` and `STEM.key`.
    pub fn issue_to(&self, stem: &Path, name: &str, holder: Holder<'_>, days: i64) -> Result<(), Failure> {
        let (certificate, key) = (stem.with_added_extension("pem"), stem.with_added_extension("key"));
        let pair = match fs::read_to_string(&key) {
            Ok(text) => KeyPair::from_pem(&text).map_err(|error| cannot("use", &key, &error))?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let pair = KeyPair::generate().map_err(|error| cannot("create", &key, &error))?;
                write(&key, &pair.serialize_pem(), Readers::Owner)?;
                pair
            }
            Err(error) => return Err(cannot("read", &key, &error)),
        };
        let mut parameters = parameters(days, name);
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        parameters.use_authority_key_identifier_extension = true;
        if let Holder::Node(hosts) = holder {
            // Nodes are clients of each other.
            parameters.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
            let names = CertificateParams::new(hosts);
            parameters.subject_alt_names =
                names.map_err(|error| cannot("create", &certificate, &error))?.subject_alt_names;
        }
        let signed = parameters.signed_by(&pair, &self.issuer).map_err(|error| cannot("sign", &certificate, &error))?;
        write(&certificate, &signed.pem(), Readers::AsBefore)
    }
}

/// The end of the first certificate in a PEM file.
fn expiry(text: &str) -> Option<OffsetDateTime> {
    let (_, pem) = parse_x509_pem(text.as_bytes()).ok()?;
    Some(pem.parse_x509().ok()?.validity().not_after.to_datetime())
}

/// Whether a file has the certificate of a node.
pub(crate) fn is_of_node(file: &Path) -> bool {
    let text = fs::read(file).unwrap_or_default();
    let Ok((_, pem)) = parse_x509_pem(&text) else { return false };
    let Ok(certificate) = pem.parse_x509() else { return false };
    matches!(certificate.extended_key_usage(), Ok(Some(usage)) if usage.value.server_auth)
}

fn parameters(days: i64, common_name: &str) -> CertificateParams {
    let now = OffsetDateTime::now_utc();
    let mut parameters = CertificateParams::default();
    // The clocks of other machines may be slow.
    (parameters.not_before, parameters.not_after) = (now - Duration::DAY, now + Duration::days(days));
    parameters.distinguished_name = DistinguishedName::new();
    parameters.distinguished_name.push(DnType::CommonName, common_name);
    parameters
}

fn write(path: &Path, text: &str, readers: Readers) -> Result<(), Failure> {
    replace_file(path, text.as_bytes(), readers).map_err(|error| cannot("write", path, &error))
}

fn cannot(what: &str, path: &Path, error: &dyn std::fmt::Display) -> Failure {
    Failure::failed(format!("cannot {what} {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open_with_days_left(days: i64) -> Result<Authority, Failure> {
        let (folder, pair) = (tempfile::tempdir().expect("a folder"), KeyPair::generate().expect("a key"));
        let mut parameters = parameters(days, "old");
        parameters.not_before -= Duration::days(AUTHORITY_DAYS);
        parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        let certificate = parameters.self_signed(&pair).expect("a certificate");
        fs::write(Authority::certificate_in(folder.path()), certificate.pem()).expect("a file");
        fs::write(folder.path().join("authority.key"), pair.serialize_pem()).expect("a file");
        Authority::open(folder.path())
    }

    #[test]
    fn an_authority_does_not_sign_silently_beyond_its_end() {
        assert!(open_with_days_left(-1).is_err_and(|failure| failure.what.contains("has expired on")));
        let authority = open_with_days_left(30).expect("it is valid");
        assert!(authority.early_end(365).is_some_and(|warning| warning.contains("expires on")));
        assert_eq!(authority.early_end(30), None);
    }
}
