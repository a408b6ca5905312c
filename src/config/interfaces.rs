//! What a node offers besides its REST API.

use super::IssuerConfig;
use super::section::Section;

/// The settings of `[protocols]`, of the identity providers, and of the sign-in.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Interfaces {
    pub consul: bool,
    pub spring: bool,
    /// Whether Spring gets no source that needs fewer approvals than its profile.
    pub(crate) spring_needs_reviews: bool,
    /// `None` if the console offers only API keys.
    pub sign_in: Option<SignInConfig>,
    /// All identity providers, including that of `[auth.oidc]`.
    pub(crate) issuers: Vec<IssuerConfig>,
}

/// The console as a client of the identity provider.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SignInConfig {
    pub client_id: String,
    pub scope: String,
    /// Whether the authorization request has the parameter `audience`.
    pub(crate) sends_audience: bool,
}

impl Default for Interfaces {
    fn default() -> Interfaces {
        Interfaces { consul: true, spring: true, spring_needs_reviews: false, sign_in: None, issuers: Vec::new() }
    }
}

pub(super) fn read(top: &Section<'_, '_>, issuers: Vec<IssuerConfig>) -> Interfaces {
    let protocols = top.section("protocols");
    let is_on = |key| protocols.choice(key, &[("on", true), ("off", false)]).unwrap_or(true);
    Interfaces {
        consul: is_on("consul"),
        spring: is_on("spring"),
        spring_needs_reviews: protocols.choice("springSources", &[("all", false), ("reviewed", true)]).unwrap_or(false),
        sign_in: super::oidc::read_sign_in(top),
        issuers,
    }
}
