//! The grants of the cluster, and who has access to a namespace.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Grant, Role};

/// The pattern of a text without control characters.
#[cfg(feature = "node")]
const ONE_LINE: &str = r"^[^\x00-\x1f\x7f-\x9f]*$";

/// Gives grants to all tokens of an issuer that have a value in a claim.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SetGrantRequest {
    /// The `name` of one of `[[auth.issuers]]`. By default `oidc`, which is `[auth.oidc]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["oidc"], "pattern" = "^[a-z0-9-]{1,32}$")))]
    pub issuer: Option<String>,
    /// The grant has an effect only if the setting `grantClaims` of the issuer lists this claim.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["groups"], "pattern" = ONE_LINE)))]
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 256)))]
    pub claim: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["payments"], "pattern" = ONE_LINE)))]
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 256)))]
    pub value: String,
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 32)))]
    pub grants: Vec<Grant>,
    /// The namespaces whose secrets they may read, each with all below it. `*` is all.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
    /// When the grant expires. By default it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub expires_at: Option<String>,
}

/// A grant of the cluster. [`SetGrantRequest`] describes its members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema), schemars(description = "A grant of the cluster."))]
#[serde(rename_all = "camelCase")]
pub struct ClusterGrant {
    pub name: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["oidc"])))]
    pub issuer: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["groups"])))]
    pub claim: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["payments"])))]
    pub value: String,
    pub grants: Vec<Grant>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
    /// Why it gives nothing on this node. Absent if it is in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["it has expired"])))]
    pub inactive: Option<String>,
    pub revision: String,
    pub updated_at: String,
    pub updated_by: String,
}

/// Where grants come from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct GrantSource {
    /// `grant` and `key` are in the cluster. `file-grant` and `file-key` are in the configuration file of this node.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["grant"])))]
    pub kind: String,
    /// A grant in a file has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The principal of a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// The issuer of the tokens of a grant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["oidc"])))]
    pub issuer: Option<String>,
    /// What those tokens must have, each as `CLAIM=VALUE`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["groups=payments"]])))]
    pub claims: Vec<String>,
    /// A key for backups has none.
    pub grants: Vec<Grant>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
}

/// What one key or grant allows in a namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NamespaceAccess {
    pub source: GrantSource,
    /// Its highest role there. Absent for a key for backups, and if it has only the right to secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    pub reads_secrets: bool,
}

/// Who can read or change a namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AccessList {
    pub namespace: String,
    /// The keys and grants that are in effect.
    pub items: Vec<NamespaceAccess>,
    /// False unless the request has the role admin on everything. Others see only what they may manage.
    pub complete: bool,
}

/// The sender of a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema), schemars(rename = "Me"))]
#[serde(rename_all = "camelCase")]
pub struct Identity {
    /// The author of what it writes.
    pub principal: String,
    /// The readable name in its token. Its holder may have chosen it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["alice"])))]
    pub name: Option<String>,
    /// The name of its API key. Missing for a token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// A key for backups has none.
    pub grants: Vec<Grant>,
    /// The namespaces whose secrets it may read, besides those where it is an admin. `*` is all.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["teams/payments"]])))]
    pub secrets: Vec<String>,
    /// Where the grants of a token come from.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<GrantSource>,
    /// The newest grants of the cluster that match the token, if it would have too many with them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub ignored_grants: Vec<String>,
}

/// The API key for backups to create.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewBackupKey {
    pub name: String,
    /// The author of its downloads in the audit log. By default its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^[!-~]{1,128}$")))]
    pub principal: Option<String>,
    /// When the key expires. By default it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub expires_at: Option<String>,
}

/// The principals whose names are wanted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NamesRequest {
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["oidc:6620a351"]]), length(max = 1000)))]
    pub principals: Vec<String>,
}

/// The readable names of people. Their holders may have chosen them, so show each with its principal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
pub struct Names {
    /// The keys are principals. One without a name is absent.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [{"oidc:6620a351": "alice"}])))]
    pub names: BTreeMap<String, String>,
}

impl Names {
    /// The name with the principal after it, like `alice (oidc:6620a351)`, or else the principal alone.
    pub fn show(&self, principal: &str) -> String {
        match self.names.get(principal) {
            Some(name) => format!("{name} ({principal})"),
            None => principal.to_owned(),
        }
    }
}
