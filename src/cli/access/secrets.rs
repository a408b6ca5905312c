//! Generates API keys, master keys, cluster secrets and names.

use confman_service::secrets::MasterKey;

use crate::Failure;

/// An API key: `cm_` and 32 random bytes in hexadecimal. Secret scanners can find leaked keys by the prefix.
pub(crate) fn api_key() -> Result<String, Failure> {
    Ok(format!("cm_{}", random_hex::<32>()?))
}

/// The shared secret of the nodes of a cluster.
pub(crate) fn cluster_secret() -> Result<String, Failure> {
    random_hex::<32>()
}

/// A value that protects a sign-in, like the verifier of PKCE.
pub(super) fn unguessable() -> Result<String, Failure> {
    random_hex::<32>()
}

/// Enough random digits for a name that nobody uses, but not for a secret.
pub(crate) fn name() -> Result<String, Failure> {
    random_hex::<4>()
}

pub(crate) fn master_key() -> Result<MasterKey, Failure> {
    random().map(MasterKey::new)
}

fn random_hex<const BYTES: usize>() -> Result<String, Failure> {
    random::<BYTES>().map(hex::encode)
}

fn random<const BYTES: usize>() -> Result<[u8; BYTES], Failure> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes)
        .map_err(|error| Failure::failed(format!("cannot get random bytes from the system: {error}")))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_long_and_differ() {
        let (a, b) = (api_key().expect("random bytes"), api_key().expect("random bytes"));
        assert!(a.starts_with("cm_") && a.len() == 67 && a != b);
    }
}
