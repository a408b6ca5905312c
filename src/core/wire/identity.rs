//! How to sign in, and who has signed in.

use serde::{Deserialize, Serialize};

use super::Grant;

/// The sender of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Me {
    /// The author of what it writes.
    pub principal: String,
    /// The name of its API key. Missing for a token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    pub grants: Vec<Grant>,
    /// The namespaces whose secrets it may read, besides those where it is an admin. `*` is all.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["teams/payments"]])))]
    pub secrets: Vec<String>,
}

/// How a browser can sign in, besides with an API key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct SignIn {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity_provider: Option<IdentityProvider>,
    /// True if the authorization request needs the parameter `audience`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub send_audience: Option<bool>,
}

/// The parameters of the authorization code flow with PKCE.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct IdentityProvider {
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["https://login.example.com"])))]
    pub issuer: String,
    /// What tokens must have in their claim `aud`.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["confman"])))]
    pub audience: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["confman-console"])))]
    pub client_id: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["openid profile email"])))]
    pub scope: String,
}
