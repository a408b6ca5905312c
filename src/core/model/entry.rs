use serde::{Deserialize, Serialize};

use super::{Content, Key, Namespace};
use crate::base::{LogId, WallTime};

/// The current state of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub namespace: Namespace,
    pub key: Key,
    pub content: Content,
    /// The number of writes to this key since it was last absent, starting at 1.
    pub version: u64,
    /// The write that created this state.
    pub revision: LogId,
    pub created_at: WallTime,
    pub updated_at: WallTime,
    /// The principal that wrote it.
    pub updated_by: String,
}

/// The record of a deleted key: when it was deleted, and by whom.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    pub namespace: Namespace,
    pub key: Key,
    /// The delete that created this state.
    pub revision: LogId,
    pub deleted_at: WallTime,
    /// The principal that deleted it.
    pub deleted_by: String,
}

/// A key's state at one revision. A key that was never set has none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyState {
    Live(Entry),
    Deleted(Tombstone),
}

impl Entry {
    /// What a write makes of the entry before it.
    pub fn written(
        (namespace, key): (&Namespace, &Key),
        content: &Content,
        before: Option<&Entry>,
        (revision, now, actor): (LogId, WallTime, &str),
    ) -> Entry {
        Entry {
            namespace: namespace.clone(),
            key: key.clone(),
            content: content.stored(before.and_then(|entry| entry.content.labels.as_ref())),
            version: before.map_or(1, |entry| entry.version + 1),
            revision,
            created_at: before.map_or(now, |entry| entry.created_at),
            updated_at: now,
            updated_by: actor.to_owned(),
        }
    }
}

impl KeyState {
    /// The write or delete that created this state.
    pub fn revision(&self) -> LogId {
        match self {
            KeyState::Live(entry) => entry.revision,
            KeyState::Deleted(tombstone) => tombstone.revision,
        }
    }

    /// The entry. `None` if it was deleted.
    pub fn live(self) -> Option<Entry> {
        match self {
            KeyState::Live(entry) => Some(entry),
            KeyState::Deleted(_) => None,
        }
    }
}

/// The declared type of a value. It is checked when a request comes in. The state contains the text unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ValueType {
    #[default]
    String,
    Number,
    Boolean,
    Json,
    Yaml,
}

impl ValueType {
    pub const ALL: [ValueType; 5] =
        [ValueType::String, ValueType::Number, ValueType::Boolean, ValueType::Json, ValueType::Yaml];

    /// The name in the public API.
    pub fn as_str(self) -> &'static str {
        match self {
            ValueType::String => "string",
            ValueType::Number => "number",
            ValueType::Boolean => "boolean",
            ValueType::Json => "json",
            ValueType::Yaml => "yaml",
        }
    }
}
