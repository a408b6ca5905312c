//! The part of the configuration that can grow.

use std::time::Duration;

use super::section::Section;
use super::{ApiKey, IssuerConfig};

/// The settings of `[protocols]` and `[rollouts]`, of the identity providers, and of the sign-in.
///
/// Each new setting of a node becomes a field here. A program passes them to `Startup::with_interfaces`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Interfaces {
    pub consul: bool,
    pub spring: bool,
    /// Whether Spring gets no source that needs fewer approvals than its profile.
    #[doc(hidden)]
    pub spring_needs_reviews: bool,
    /// `None` if the console offers only API keys.
    pub sign_in: Option<SignInConfig>,
    /// All identity providers, including that of `[auth.oidc]`.
    #[doc(hidden)]
    pub issuers: Vec<IssuerConfig>,
    /// The API keys and client certificates with the role `backups`. Their field `role` has no meaning.
    #[doc(hidden)]
    pub backup_keys: Vec<ApiKey>,
    pub rollouts: RolloutWaits,
    /// The setting `hooks.consoleUrl`.
    pub(crate) console_url: Option<String>,
}

/// How long rollouts wait for instances to reconnect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RolloutWaits {
    /// After an election.
    pub leader: Duration,
    /// After a node has failed or started.
    pub node: Duration,
}

impl Default for RolloutWaits {
    fn default() -> RolloutWaits {
        RolloutWaits { leader: Duration::from_secs(30), node: Duration::from_secs(30) }
    }
}

/// The console as a client of the identity provider.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SignInConfig {
    pub client_id: String,
    pub scope: String,
    /// Whether the authorization request has the parameter `audience`.
    #[doc(hidden)]
    pub sends_audience: bool,
}

impl Default for Interfaces {
    fn default() -> Interfaces {
        Interfaces {
            consul: true,
            spring: true,
            spring_needs_reviews: false,
            sign_in: None,
            issuers: Vec::new(),
            backup_keys: Vec::new(),
            rollouts: RolloutWaits::default(),
            console_url: None,
        }
    }
}

impl Interfaces {
    /// The URL of the console's page, for links. `node_url` is the setting `http.url`.
    #[doc(hidden)]
    pub fn console_page(&self, node_url: &str) -> String {
        let url = self.console_url.as_deref().unwrap_or(node_url).trim_end_matches('/');
        // A host may have the name `ui`.
        let is_page = url.ends_with("/ui") && !super::is_base_url(url);
        if is_page { url.to_owned() } else { format!("{url}/ui") }
    }
}

/// The settings of `[auth]` for which `NodeConfig` has no field.
#[derive(Default)]
pub(super) struct Access {
    pub issuers: Vec<IssuerConfig>,
    pub backup_keys: Vec<ApiKey>,
}

pub(super) fn read(top: &Section<'_, '_>, Access { issuers, backup_keys }: Access) -> Interfaces {
    let (protocols, rollouts) = (top.section("protocols"), top.section("rollouts"));
    let is_on = |key| protocols.choice(key, &[("on", true), ("off", false)]).unwrap_or(true);
    Interfaces {
        consul: is_on("consul"),
        spring: is_on("spring"),
        spring_needs_reviews: protocols.choice("springSources", &[("all", false), ("reviewed", true)]).unwrap_or(false),
        sign_in: super::oidc::read_sign_in(top),
        issuers,
        backup_keys,
        rollouts: RolloutWaits { leader: rollouts.duration("leaderWait"), node: rollouts.duration("nodeWait") },
        console_url: super::hooks::read_console_url(top),
    }
}
