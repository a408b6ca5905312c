//! What a node offers besides its REST API.

use super::section::Section;

/// The settings of `[auth.oidc]` for the console.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Interfaces {
    /// `None` if the console offers only API keys.
    pub sign_in: Option<SignInConfig>,
}

/// The console as a client of the identity provider.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SignInConfig {
    pub client_id: String,
    pub scope: String,
}

pub(super) fn read(top: &Section<'_, '_>) -> Interfaces {
    Interfaces { sign_in: super::oidc::read_sign_in(top) }
}
