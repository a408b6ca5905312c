//! An entry in JSON: as requests set it, and as responses show it.
//!
//! These types do not share a type for the content of an entry, because `serde(flatten)` copies each value that it
//! reads, and accepts unknown members. A new member of the content is added to each of them. All conversions are here,
//! so the other files of `wire/`, `http/` and `client/` do not change.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::ValueType;
use crate::base::{JsonObject, JsonValue};
use crate::model;

/// Up to 16 short `name: value` pairs.
pub type Labels = BTreeMap<String, String>;

/// Adds the rules of [`model::Labels`] to the schema of a request.
#[cfg(feature = "node")]
pub(super) fn limit_labels(schema: &mut schemars::Schema) {
    schema.insert("maxProperties".to_owned(), model::LABELS_MAX.into());
    let name = serde_json::json!({ "pattern": "^[A-Za-z0-9][A-Za-z0-9._/-]{0,63}$" });
    schema.insert("propertyNames".to_owned(), name);
    let value = serde_json::json!({ "type": "string", "maxLength": 128, "pattern": r"^[^\x00-\x1f\x7f-\x9f]*$" });
    schema.insert("additionalProperties".to_owned(), value);
    schema.insert("examples".to_owned(), serde_json::json!([{ "env": "prod" }]));
}

/// What to set an entry to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "ValueForm", into = "ValueForm")]
pub struct NewValue {
    pub value: String,
    pub value_type: ValueType,
    /// Whether the value has no type: see [`NewValue::untyped`]. It counts only while `value_type` is a string.
    pub keeps_type: bool,
    /// `None` keeps the labels that the entry has.
    pub labels: Option<Labels>,
    /// `None` makes a secret if the entry is one, or if it is a new override of an inherited one.
    pub secret: Option<bool>,
}

/// What to set an entry to.
#[derive(Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct ValueForm {
    value: String,
    /// Absent or null: the value must fit the type that the entry has or inherits. Any other new entry is a string.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    value_type: Option<ValueType>,
    /// Absent: the entry keeps the labels that it has. `{}` removes them.
    #[cfg_attr(feature = "node", schemars(transform = limit_labels))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    labels: Option<Labels>,
    /// True makes the entry a secret. Absent: a secret remains one, and a new override of an inherited secret becomes
    /// one. False makes such an override plain, and is refused for a secret.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    secret: Option<bool>,
}

#[cfg(feature = "node")]
impl schemars::JsonSchema for NewValue {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "SetRequest".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        ValueForm::json_schema(generator)
    }
}

impl From<ValueForm> for NewValue {
    fn from(ValueForm { value, value_type, labels, secret }: ValueForm) -> NewValue {
        NewValue { value, value_type: value_type.unwrap_or_default(), keeps_type: value_type.is_none(), labels, secret }
    }
}

impl From<NewValue> for ValueForm {
    fn from(new: NewValue) -> ValueForm {
        let value_type = new.named_type();
        ValueForm { value: new.value, value_type, labels: new.labels, secret: new.secret }
    }
}

impl NewValue {
    /// A value that changes neither the labels of its entry nor whether that is a secret.
    pub fn new(value: impl Into<String>, value_type: ValueType) -> NewValue {
        NewValue { value: value.into(), value_type, ..NewValue::default() }
    }

    /// A value that must fit the type that its entry has or inherits. Any other new entry is a string.
    pub fn untyped(value: impl Into<String>) -> NewValue {
        NewValue { value: value.into(), keeps_type: true, ..NewValue::default() }
    }

    /// The type that a request with this value names.
    pub fn named_type(&self) -> Option<ValueType> {
        (!self.keeps_type || self.value_type != ValueType::String).then_some(self.value_type)
    }

    /// Does not check whether the value parses as its type, and does not seal a secret.
    #[doc(hidden)]
    pub fn into_content(self) -> Result<model::Content, model::InvalidLabels> {
        let NewValue { value, value_type, labels, keeps_type: _, secret: _ } = self;
        let labels = labels.map(model::Labels::try_from).transpose()?;
        Ok(model::Content { value, value_type: value_type.into(), labels, is_sealed: false, is_resolved: false })
    }
}

/// One entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Entry {
    pub namespace: String,
    pub key: String,
    /// Absent only from a secret that is shown without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    #[serde(rename = "type")]
    pub value_type: ValueType,
    pub version: u64,
    /// The write that made this state.
    pub revision: String,
    pub created_at: String,
    pub updated_at: String,
    /// The principal that wrote it.
    pub updated_by: String,
    /// Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
    /// Present only in a secret.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<bool>,
    /// The namespace that it is inherited from. Absent if it is an entry of the namespace itself.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [], "pattern" = "^[A-Za-z0-9][A-Za-z0-9._/-]*$")))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
}

impl Entry {
    /// The names of the members of any entry, in their order.
    pub const MEMBERS: &[&str] =
        &["namespace", "key", "value", "type", "version", "revision", "createdAt", "updatedAt", "updatedBy", "labels"];
    /// The names of the members that only some entries have.
    pub const FURTHER_MEMBERS: &[&str] = &["secret", "from"];
}

/// A secret is masked.
impl From<model::Entry> for Entry {
    fn from(entry: model::Entry) -> Entry {
        let secret = entry.content.is_sealed;
        Entry {
            namespace: entry.namespace.to_string(),
            key: entry.key.to_string(),
            value: (!secret).then_some(entry.content.value),
            value_type: entry.content.value_type.into(),
            version: entry.version,
            revision: entry.revision.to_string(),
            created_at: entry.created_at.to_string(),
            updated_at: entry.updated_at.to_string(),
            updated_by: entry.updated_by,
            labels: entry.content.labels.map(Labels::from),
            secret: secret.then_some(true),
            from: None,
        }
    }
}

/// An entry as a node writes it: in the form of [`Entry`], directly from the state. With `members` it has only those.
#[derive(Clone, Copy, Debug)]
pub struct EntryView<'a> {
    pub entry: &'a model::Entry,
    pub members: Option<&'a [&'static str]>,
}

/// A secret is masked.
impl JsonValue for EntryView<'_> {
    fn write_json(&self, json: &mut Vec<u8>) {
        self.write_as(&self.entry.namespace, None, json);
    }
}

impl EntryView<'_> {
    /// Writes it as an entry of `descendant`, with the plain text if it is a secret.
    pub fn write_as(&self, descendant: &model::Namespace, plain: Option<&str>, json: &mut Vec<u8>) {
        let model::Entry { namespace, key, content, version, revision, created_at, updated_at, updated_by } =
            self.entry;
        let mut shown = JsonObject::begin(json, self.members);
        shown.add("namespace", descendant.as_str());
        shown.add("key", key.as_str());
        shown.add_some("value", if content.is_sealed { plain } else { Some(content.value.as_str()) });
        shown.add("type", content.value_type.as_str());
        shown.add("version", version);
        shown.add("revision", revision);
        shown.add("createdAt", created_at);
        shown.add("updatedAt", updated_at);
        shown.add("updatedBy", updated_by.as_str());
        shown.add_some("labels", content.labels.as_ref());
        shown.add_some("secret", content.is_sealed.then_some(&true));
        shown.add_some("from", (namespace != descendant).then_some(namespace.as_str()));
        shown.end();
    }
}

impl JsonValue for model::Labels {
    fn write_json(&self, json: &mut Vec<u8>) {
        serde_json::to_writer(json, self).expect("labels are strings with names");
    }
}

/// The schema of an item on a list: an entry without any member that is always there.
#[cfg(feature = "node")]
impl schemars::JsonSchema for EntryView<'_> {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "ListedEntry".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let mut schema = Entry::json_schema(generator);
        schema.remove("required");
        schema.insert("description".into(), "One entry. With `fields` only the members that were asked for.".into());
        schema
    }
}

/// One revision of an entry: as it was set, or its deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct HistoryItem {
    pub namespace: String,
    pub key: String,
    /// The write or deletion.
    pub revision: String,
    /// Whether this revision deleted the entry. Then `value`, `type`, `version` and `createdAt` are absent.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [false])))]
    pub deleted: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub value_type: Option<ValueType>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<String>,
    /// When the entry was set or deleted.
    pub updated_at: String,
    /// The principal that set or deleted it.
    pub updated_by: String,
    /// Present if it was a secret. Then `value` is absent, unless the key may read it.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<bool>,
    /// Present if the value was erased.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub erased: Option<bool>,
}

impl From<model::KeyState> for HistoryItem {
    fn from(state: model::KeyState) -> HistoryItem {
        match state {
            model::KeyState::Live(entry) => {
                // An erased value also has `secret`. Older clients take any other revision without a value for a delete.
                let is_erased = entry.content.is_erased();
                let entry = Entry::from(entry);
                HistoryItem {
                    namespace: entry.namespace,
                    key: entry.key,
                    revision: entry.revision,
                    deleted: false,
                    value: entry.value,
                    secret: entry.secret,
                    erased: is_erased.then_some(true),
                    value_type: Some(entry.value_type),
                    labels: entry.labels,
                    version: Some(entry.version),
                    created_at: Some(entry.created_at),
                    updated_at: entry.updated_at,
                    updated_by: entry.updated_by,
                }
            }
            model::KeyState::Deleted(gone) => HistoryItem {
                namespace: gone.namespace.to_string(),
                key: gone.key.to_string(),
                revision: gone.revision.to_string(),
                deleted: true,
                updated_at: gone.deleted_at.to_string(),
                updated_by: gone.deleted_by,
                ..HistoryItem::default()
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::{LogId, WallTime};
    use crate::model::{Content, Key, Namespace, ValueType};

    #[test]
    fn it_has_the_form_of_an_entry_and_only_the_requested_members() {
        let labels = model::Labels::try_from(BTreeMap::from([("env".to_owned(), "a \"b\"".to_owned())])).ok();
        let entry = model::Entry {
            namespace: Namespace::parse("a/b").expect("valid"),
            key: Key::parse("k").expect("valid"),
            content: Content {
                is_sealed: false,
                is_resolved: false,
                value: "x: \n1".to_owned(),
                value_type: ValueType::Yaml,
                labels,
            },
            version: 3,
            revision: LogId::new(5, 42),
            created_at: WallTime(1_700_000_000_123),
            updated_at: WallTime(1_700_000_000_999),
            updated_by: "\u{1}é".to_owned(),
        };
        let written = |members: Option<&[&'static str]>| {
            let mut json = Vec::new();
            EntryView { entry: &entry, members }.write_json(&mut json);
            serde_json::from_slice::<serde_json::Value>(&json).expect("valid JSON")
        };
        let whole = written(None);
        assert_eq!(whole, serde_json::to_value(Entry::from(entry.clone())).expect("plain data"));
        assert_eq!(whole.as_object().map(serde_json::Map::len), Some(Entry::MEMBERS.len()));
        for &name in Entry::MEMBERS {
            assert_eq!(written(Some(&[name])), serde_json::json!({ name: whole[name] }));
        }
    }
}
