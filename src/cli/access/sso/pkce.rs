//! Proof Key for Code Exchange (RFC 7636): only the command that has begun a flow can get its tokens.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use sha2::{Digest, Sha256};

use crate::Failure;
use crate::access::secrets;

pub(super) struct Pkce {
    verifier: String,
    challenge: String,
}

impl Pkce {
    pub fn random() -> Result<Pkce, Failure> {
        secrets::unguessable().map(Pkce::of)
    }

    fn of(verifier: String) -> Pkce {
        Pkce { challenge: URL_SAFE_NO_PAD.encode(Sha256::digest(&verifier)), verifier }
    }

    /// The parameters of the request that begins a flow.
    pub fn challenge(&self) -> [(&'static str, &str); 2] {
        [("code_challenge", &self.challenge), ("code_challenge_method", "S256")]
    }

    /// The parameter of the request for the tokens.
    pub fn verifier(&self) -> (&'static str, &str) {
        ("code_verifier", &self.verifier)
    }
}
