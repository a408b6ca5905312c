//! One operation of a transaction.

use serde::{Deserialize, Serialize};

#[cfg(feature = "node")]
use super::entry::limit_labels;
use super::{Labels, NewValue, SetRequest, ValueType};

/// One operation of a transaction. All variants that set an entry are `set` in JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "OpForm", rename_all = "camelCase")]
pub enum TxnOp {
    /// Sets an entry, which keeps its labels.
    Set {
        namespace: String,
        key: String,
        value: String,
        #[serde(rename = "type")]
        value_type: ValueType,
    },
    /// Sets an entry.
    #[serde(rename = "set")]
    SetLabelled {
        namespace: String,
        key: String,
        value: String,
        #[serde(rename = "type")]
        value_type: ValueType,
        #[serde(skip_serializing_if = "Option::is_none")]
        labels: Option<Labels>,
    },
    /// Deletes an entry.
    Delete { namespace: String, key: String },
    /// Sets an entry, and says whether it is a secret.
    #[serde(rename = "set")]
    SetSecret {
        namespace: String,
        key: String,
        value: String,
        #[serde(rename = "type")]
        value_type: ValueType,
        #[serde(skip_serializing_if = "Option::is_none")]
        labels: Option<Labels>,
        secret: bool,
    },
    /// Sets an entry, which keeps its type: see [`NewValue::untyped`].
    #[serde(rename = "set")]
    SetUntyped {
        namespace: String,
        key: String,
        value: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        labels: Option<Labels>,
        #[serde(skip_serializing_if = "Option::is_none")]
        secret: Option<bool>,
    },
}

/// One operation of a transaction.
#[derive(Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
enum OpForm {
    /// Sets an entry.
    Set {
        namespace: String,
        key: String,
        value: String,
        /// Absent or null: the value must fit the type that the entry has or inherits. Any other new entry is a string.
        #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
        value_type: Option<ValueType>,
        /// Absent: the entry keeps the labels that it has. `{}` removes them.
        #[cfg_attr(feature = "node", schemars(transform = limit_labels))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        labels: Option<Labels>,
        /// True makes the entry a secret. Absent: a secret remains one, and a new override of an inherited secret
        /// becomes one. False makes such an override plain, and is refused for a secret.
        #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        secret: Option<bool>,
    },
    /// Deletes an entry.
    Delete { namespace: String, key: String },
}

#[cfg(feature = "node")]
impl schemars::JsonSchema for TxnOp {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "TxnOp".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        OpForm::json_schema(generator)
    }
}

impl From<OpForm> for TxnOp {
    fn from(form: OpForm) -> TxnOp {
        match form {
            OpForm::Set { namespace, key, value, value_type, labels, secret } => {
                let keeps_type = value_type.is_none();
                let value_type = value_type.unwrap_or_default();
                TxnOp::set(namespace, key, NewValue { value, value_type, keeps_type, labels, secret })
            }
            OpForm::Delete { namespace, key } => TxnOp::Delete { namespace, key },
        }
    }
}

impl TxnOp {
    pub fn set(namespace: String, key: String, new: NewValue) -> TxnOp {
        let named_type = new.named_type();
        let NewValue { value, labels, secret, .. } = new;
        match (named_type, secret) {
            (None, _) => TxnOp::SetUntyped { namespace, key, value, labels, secret },
            (Some(value_type), Some(secret)) => TxnOp::SetSecret { namespace, key, value, value_type, labels, secret },
            (Some(value_type), None) => TxnOp::SetLabelled { namespace, key, value, value_type, labels },
        }
    }

    /// Whether it says `"secret":true`.
    pub fn makes_secret(&self) -> bool {
        matches!(self, TxnOp::SetSecret { secret: true, .. } | TxnOp::SetUntyped { secret: Some(true), .. })
    }

    /// The namespace and the key.
    pub fn name(&self) -> (&str, &str) {
        match self {
            TxnOp::Set { namespace, key, .. }
            | TxnOp::SetLabelled { namespace, key, .. }
            | TxnOp::SetSecret { namespace, key, .. }
            | TxnOp::SetUntyped { namespace, key, .. }
            | TxnOp::Delete { namespace, key } => (namespace, key),
        }
    }

    /// The value that it sets, and its type. An untyped value counts as a string.
    pub fn value(&self) -> Option<(&str, ValueType)> {
        match self {
            TxnOp::Set { value, value_type, .. }
            | TxnOp::SetLabelled { value, value_type, .. }
            | TxnOp::SetSecret { value, value_type, .. } => Some((value, *value_type)),
            TxnOp::SetUntyped { value, .. } => Some((value, ValueType::String)),
            TxnOp::Delete { .. } => None,
        }
    }

    /// The namespace, the key, and what to set the entry to. `None` deletes it.
    pub fn into_new_value(self) -> (String, String, Option<NewValue>) {
        match self {
            TxnOp::Set { namespace, key, value, value_type } => {
                (namespace, key, Some(NewValue { value, value_type, ..NewValue::default() }))
            }
            TxnOp::SetLabelled { namespace, key, value, value_type, labels } => {
                (namespace, key, Some(NewValue { labels, ..NewValue::new(value, value_type) }))
            }
            TxnOp::SetSecret { namespace, key, value, value_type, labels, secret } => {
                (namespace, key, Some(NewValue { labels, secret: Some(secret), ..NewValue::new(value, value_type) }))
            }
            TxnOp::SetUntyped { namespace, key, value, labels, secret } => {
                (namespace, key, Some(NewValue { labels, secret, ..NewValue::untyped(value) }))
            }
            TxnOp::Delete { namespace, key } => (namespace, key, None),
        }
    }

    /// Like [`TxnOp::into_new_value`], without whether it is a secret. An untyped value counts as a string.
    pub fn into_parts(self) -> (String, String, Option<SetRequest>) {
        let (namespace, key, new) = self.into_new_value();
        (namespace, key, new.map(SetRequest::from))
    }
}
