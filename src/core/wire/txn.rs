use serde::{Deserialize, Deserializer, Serialize};

use super::TxnOp;
use super::object::objects;
#[cfg(feature = "node")]
use crate::base::limits::TXN_OPS_MAX;
use crate::model;

/// Changes that are applied together, if all comparisons hold.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct TxnRequest {
    /// The conditions. Each entry at most once.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(max = TXN_OPS_MAX), extend("examples" = [])))]
    pub compare: Vec<Compare>,
    /// The changes, all at one revision. Each entry at most once.
    #[serde(deserialize_with = "objects")]
    #[cfg_attr(feature = "node", schemars(length(min = 1, max = TXN_OPS_MAX), extend("examples" = [[
        { "set": { "namespace": "payments", "key": "db/url", "value": "postgres://db.example.org/pay" } },
        { "delete": { "namespace": "payments", "key": "db/old-url" } }
    ]])))]
    pub ops: Vec<TxnOp>,
}

/// The revision that an entry must be at.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "node", schemars(extend("required" = ["namespace", "key", "revision"])))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Compare {
    pub namespace: String,
    pub key: String,
    /// Null if the entry must not exist.
    #[serde(deserialize_with = "given")]
    pub revision: Option<String>,
}

/// Why no node would take these as the names of an entry.
pub fn check_names(namespace: &str, key: &str) -> Result<(), model::InvalidName> {
    model::Namespace::parse(namespace)?;
    model::Key::parse(key).map(drop)
}

/// The result of an applied transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct TxnAnswer {
    /// The revision of all its changes.
    pub revision: String,
    /// One result for each operation, in the same order.
    pub results: Vec<TxnResult>,
}

/// The result of one operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct TxnResult {
    pub namespace: String,
    pub key: String,
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["set"])))]
    pub outcome: TxnOutcome,
    /// Absent if the entry was not set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
}

/// What an operation did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum TxnOutcome {
    /// The entry did not exist, and was created.
    Created,
    /// The entry existed, and was set.
    Set,
    /// The entry was deleted.
    Deleted,
    /// There was no entry to delete.
    Absent,
}

/// A comparison that does not hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct FailedCompare {
    pub namespace: String,
    pub key: String,
    /// The revision in the request.
    pub expected: Option<String>,
    /// The current revision. Null if the entry does not exist.
    pub current: Option<String>,
}

/// Null is a value here, and to leave it out is a mistake.
fn given<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    Option::deserialize(deserializer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comparison_says_what_it_expects() {
        let read = |revision: &str| {
            serde_json::from_str::<Compare>(&format!(r#"{{"namespace":"a","key":"k"{revision}}}"#))
                .map(|it| it.revision)
        };
        assert_eq!(read(r#","revision":null"#).expect("null is absent"), None);
        assert_eq!(read(r#","revision":"5:42""#).expect("a revision"), Some("5:42".to_owned()));
        assert!(read("").is_err());
    }
}
