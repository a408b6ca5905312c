//! What the edits of a change have replaced.

use serde::{Deserialize, Serialize};

use super::Proposed;

/// The difference to the last version that somebody else than its editor has commented on or approved, or else to the
/// first version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Edited {
    /// Who has edited it last.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["deploy"])))]
    pub by: String,
    pub timestamp: String,
    /// Without those of namespaces that the change no longer has.
    pub entries: Vec<EditedEntry>,
}

/// An entry on which the earlier version had another operation. The diff has the current one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct EditedEntry {
    pub namespace: String,
    pub key: String,
    pub was: EarlierAction,
    /// Only if both versions set a plain value. Absent after 256 KiB of such values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposed: Option<Proposed>,
}

/// What the earlier version did to an entry. With `absent`, it had no operation on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum EarlierAction {
    Absent,
    Delete,
    Set,
}
