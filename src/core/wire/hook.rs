use serde::{Deserialize, Serialize};

/// Where to send which events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SetHookRequest {
    /// The receiver. The setting `hooks.allow` must name it.
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^https?://[!-~]{1,2000}$", "examples" = ["https://ci.example.org/confman"])))]
    pub url: String,
    /// Only events of this namespace and of those below it. By default all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Only these actions, like `change.publish` or `change.*`. By default all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(length(max = 64), extend("examples" = [["change.*"]])))]
    pub actions: Vec<String>,
    #[serde(default)]
    pub format: HookFormat,
    /// Whether messages contain the values of entries.
    #[serde(default)]
    pub values: bool,
    /// Whether it also gets the events of what its namespaces inherit. A request without it keeps what the hook has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub effective: Option<bool>,
}

/// The form of the messages of a hook.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum HookFormat {
    /// The events of one revision.
    #[default]
    Json,
    /// A `text` for people, as the incoming webhooks of Slack take it.
    Slack,
}

/// A receiver of audit events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Hook {
    pub name: String,
    #[cfg_attr(feature = "node", schemars(extend("pattern" = "^https?://", "examples" = ["https://ci.example.org/confman"])))]
    pub url: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["change.*"]])))]
    pub actions: Vec<String>,
    pub format: HookFormat,
    pub values: bool,
    /// The key for signatures. Only the responses that create the hook or rotate its secret have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub secret: Option<String>,
    /// Whether it sends nothing until it is set again, because a backup was restored.
    pub paused: bool,
    /// Everything up to this revision was delivered. With several Raft groups, one of each.
    pub position: String,
    /// The number of revisions that wait for delivery, within the next 10,000 events of each group. Only a request for
    /// one hook has it, and only if all groups respond.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<u64>,
    /// The last attempts, newest first.
    pub responses: Vec<HookResponse>,
    pub updated_at: String,
    pub updated_by: String,
    pub revision: String,
    /// Whether it also gets the events of what its namespaces inherit. A request without it keeps what the hook has.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub effective: Option<bool>,
}

/// The result of one message to a receiver.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct HookResponse {
    pub timestamp: String,
    /// The revision of the message.
    pub revision: String,
    /// Whether the status was 2xx.
    pub delivered: bool,
    /// Absent if there was no response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// Why there was no response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub error: Option<String>,
}

/// A new signing secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RotateHookRequest {
    /// How long messages also have the signature of the old secret. By default `24h`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["24h"], "pattern" = "^[0-9]{1,9}(ms|s|m|h|d)$")))]
    pub keep_old: Option<String>,
}

/// A message to give up.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SkipMessageRequest {
    /// That of a response that has failed. By default the last one.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::object::some")]
    pub revision: Option<String>,
}
