//! The basic members of an entry, which transactions, plans, files and watches work with.
//!
//! A new member of an entry goes into `entry.rs`, and changes nothing here.

use serde::{Deserialize, Serialize};

#[cfg(feature = "node")]
use super::entry::limit_labels;
use super::{FullEntry, Labels, NewValue, ValueType};
use crate::model;

/// A [`NewValue`] that does not say whether it is a secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SetRequest {
    pub value: String,
    #[serde(rename = "type", default)]
    pub value_type: ValueType,
    /// Absent: the entry keeps the labels that it has. `{}` removes them.
    #[cfg_attr(feature = "node", schemars(transform = limit_labels))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
}

impl From<SetRequest> for NewValue {
    fn from(SetRequest { value, value_type, labels }: SetRequest) -> NewValue {
        NewValue { labels, ..NewValue::new(value, value_type) }
    }
}

impl From<NewValue> for SetRequest {
    fn from(NewValue { value, value_type, labels, .. }: NewValue) -> SetRequest {
        SetRequest { value, value_type, labels }
    }
}

/// The basic members of an entry. [`FullEntry`] has all of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "FullEntry", into = "FullEntry")]
pub struct Entry {
    pub namespace: String,
    pub key: String,
    /// Empty if the entry is `masked`.
    pub value: String,
    pub value_type: ValueType,
    pub version: u64,
    /// The write that made this state.
    pub revision: String,
    pub created_at: String,
    pub updated_at: String,
    /// The principal that wrote it.
    pub updated_by: String,
    /// Absent if there are none.
    pub labels: Option<Labels>,
    pub secret: bool,
    /// Whether it is a secret whose value is not shown.
    pub masked: bool,
    /// The namespace that it is inherited from.
    pub from: Option<String>,
}

#[cfg(feature = "node")]
impl schemars::JsonSchema for Entry {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Entry".into()
    }

    fn schema_id() -> std::borrow::Cow<'static, str> {
        FullEntry::schema_id()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        FullEntry::json_schema(generator)
    }
}

impl From<FullEntry> for Entry {
    fn from(entry: FullEntry) -> Entry {
        Entry {
            masked: entry.value.is_none(),
            value: entry.value.unwrap_or_default(),
            secret: entry.secret.unwrap_or_default(),
            namespace: entry.namespace,
            key: entry.key,
            value_type: entry.value_type,
            version: entry.version,
            revision: entry.revision,
            created_at: entry.created_at,
            updated_at: entry.updated_at,
            updated_by: entry.updated_by,
            labels: entry.labels,
            from: entry.from,
        }
    }
}

impl From<Entry> for FullEntry {
    fn from(entry: Entry) -> FullEntry {
        FullEntry {
            value: (!entry.masked).then_some(entry.value),
            secret: entry.secret.then_some(true),
            namespace: entry.namespace,
            key: entry.key,
            value_type: entry.value_type,
            version: entry.version,
            revision: entry.revision,
            created_at: entry.created_at,
            updated_at: entry.updated_at,
            updated_by: entry.updated_by,
            labels: entry.labels,
            from: entry.from,
        }
    }
}

/// A secret is masked.
impl From<model::Entry> for Entry {
    fn from(entry: model::Entry) -> Entry {
        FullEntry::from(entry).into()
    }
}

impl Entry {
    /// The names of the members of any entry, in their order.
    pub const MEMBERS: [&str; 10] =
        ["namespace", "key", "value", "type", "version", "revision", "createdAt", "updatedAt", "updatedBy", "labels"];
    /// Those that only a secret or an inherited entry has.
    pub const FURTHER_MEMBERS: [&str; 2] = ["secret", "from"];

    /// With the plain text of a secret, if there is one.
    pub fn revealed(self, plain: Option<String>) -> Entry {
        if let Some(value) = plain { Entry { value, masked: false, ..self } } else { self }
    }

    /// As an entry of `descendant`, which may be its own namespace.
    pub fn inherited_by(self, descendant: &str) -> Entry {
        if self.namespace == descendant {
            self
        } else {
            Entry { namespace: descendant.to_owned(), from: Some(self.namespace), ..self }
        }
    }

    /// Whether value, type, labels and secrecy are known to be equal.
    pub fn has_content_of(&self, other: &Entry) -> bool {
        let content = |it: &'_ Entry| (it.value_type, it.secret, it.masked);
        !self.masked && content(self) == content(other) && self.value == other.value && self.labels == other.labels
    }
}
