use serde::{Deserialize, Serialize};

/// A role on a namespace prefix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Grant {
    pub role: Role,
    /// The namespace. The grant also covers all namespaces below it. Without a prefix, it covers everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["teams/payments"])))]
    pub prefix: Option<String>,
}

/// What a key may do. Each role includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Reads.
    Reader,
    /// Also sets and deletes entries and namespaces.
    Writer,
    /// Also approves reviewed changes.
    Publisher,
    /// Also manages API keys within the prefix, and without a prefix also the cluster.
    Admin,
}

/// The API key to create.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema), schemars(rename = "CreateApiKeyRequest"))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewApiKey {
    pub name: String,
    /// The author of what is written with the key. By default its name. Another one requires the role admin on
    /// everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^[!-~]{1,128}$")))]
    pub principal: Option<String>,
    /// 1 to 32 grants. They add up.
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 32)))]
    pub grants: Vec<Grant>,
    /// When the key expires. By default it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub expires_at: Option<String>,
    /// The namespaces whose secrets it may read, each with all below it. `*` is all. An admin needs no entry here.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
}

/// A [`NewApiKey`] without `secrets`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct CreateApiKeyRequest {
    pub name: String,
    /// The author of what is written with the key. By default its name. Another one requires the role admin on
    /// everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^[!-~]{1,128}$")))]
    pub principal: Option<String>,
    /// 1 to 32 grants. They add up.
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = 32)))]
    pub grants: Vec<Grant>,
    /// When the key expires. By default it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub expires_at: Option<String>,
}

/// How to rotate an API key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RotateApiKeyRequest {
    /// How long the old secret stays valid, like `24h`. By default it becomes invalid at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["24h"], "pattern" = "^[0-9]+(ms|s|m|h|d)$")))]
    pub keep_old: Option<String>,
}

/// An API key, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ApiKey {
    pub name: String,
    pub principal: String,
    /// A key for backups has none.
    pub grants: Vec<Grant>,
    pub created_at: String,
    pub created_by: String,
    /// Absent if the key does not expire.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
    /// The write that created the key or last rotated it.
    pub revision: String,
    /// The namespaces whose secrets it may read, each with all below it. `*` is all. An admin needs no entry here.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
}

/// A new API key, or one with a new secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ApiKeySecret {
    pub api_key: ApiKey,
    /// What clients send as `X-API-Key`. It cannot be shown again: the cluster stores only its hash.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [
        "cfm_2e1f0d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0"
    ])))]
    pub secret: String,
}

/// The API keys that the request may manage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ApiKeyList {
    /// Sorted by name.
    pub items: Vec<ApiKey>,
    /// What this node had applied. Absent before the first write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
}
