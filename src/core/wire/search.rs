use serde::{Deserialize, Serialize};

use super::Pagination;

/// An entry that contains the text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct SearchItem {
    pub namespace: String,
    pub key: String,
    /// Where `match` is from: `value`, or `key` if only that contains the text.
    #[serde(rename = "in")]
    #[cfg_attr(feature = "node", schemars(extend("enum" = ["key", "value"], "examples" = ["value"])))]
    pub place: String,
    /// The key, or the text in the value with up to 40 characters of its line on each side.
    #[serde(rename = "match")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["postgres://db.example.org/pay"])))]
    pub matching: String,
    /// Present in a secret, which is found only by its key.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<bool>,
}

/// A page of a search, in the order of namespaces and keys. It can be empty although more follow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct SearchList {
    pub items: Vec<SearchItem>,
    /// The revision that this page was read from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    pub pagination: Pagination,
}
