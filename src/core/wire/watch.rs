use serde::{Deserialize, Serialize};

use super::Entry;

/// What a change did to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum WatchAction {
    Set,
    Delete,
}

/// One change of one entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct WatchEvent {
    pub action: WatchAction,
    pub namespace: String,
    pub key: String,
    /// The write or deletion. All changes of a transaction have the same revision.
    pub revision: String,
    /// The entry after the change. Absent if it was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub entry: Option<Entry>,
    /// The entry before the change. Absent if there was none, or if one transaction replaced so much that this entry is
    /// larger than its share of 16 MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub previous: Option<Entry>,
}

/// The `data` of one message of a stream: the changes of one revision that match the watch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct WatchMessage {
    /// Also the `id` of the message.
    pub revision: String,
    pub events: Vec<WatchEvent>,
    /// The keys of the secrets that are left out, because the key may not read them. Absent if there are none.
    /// In a watch of all namespaces, each is `namespace/-/key`.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld: Vec<String>,
}

/// The answer to a long poll.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct WatchPage {
    /// In order, and for each revision all or nothing. Empty if nothing changed in time.
    pub events: Vec<WatchEvent>,
    /// The `from` of the next poll.
    pub next: String,
    /// The keys of the secrets that are left out, because the key may not read them. Absent if there are none.
    /// In a watch of all namespaces, each is `namespace/-/key`.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld: Vec<String>,
}

/// A ticket for one watch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct WatchTicket {
    /// For `ticket` in the query of one watch that begins within 30 seconds.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["Yw1d3nUa0cFjQ7h2Zz0m4nB8b2yQ6bq0W3pT5kR9sXc"])))]
    pub ticket: String,
}
