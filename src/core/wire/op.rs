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
        #[serde(rename = "type", default)]
        value_type: ValueType,
        /// Absent: the entry keeps the labels that it has. `{}` removes them.
        #[cfg_attr(feature = "node", schemars(transform = limit_labels))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        labels: Option<Labels>,
        /// True makes the entry a secret. Absent: a secret remains one. False is refused for a secret.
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
                TxnOp::set(namespace, key, NewValue { value, value_type, labels, secret })
            }
            OpForm::Delete { namespace, key } => TxnOp::Delete { namespace, key },
        }
    }
}

impl TxnOp {
    pub fn set(namespace: String, key: String, NewValue { value, value_type, labels, secret }: NewValue) -> TxnOp {
        match secret {
            Some(secret) => TxnOp::SetSecret { namespace, key, value, value_type, labels, secret },
            None => TxnOp::SetLabelled { namespace, key, value, value_type, labels },
        }
    }

    /// The namespace and the key.
    pub fn name(&self) -> (&str, &str) {
        match self {
            TxnOp::Set { namespace, key, .. }
            | TxnOp::SetLabelled { namespace, key, .. }
            | TxnOp::SetSecret { namespace, key, .. }
            | TxnOp::Delete { namespace, key } => (namespace, key),
        }
    }

    /// The value that it sets, and its type.
    pub fn value(&self) -> Option<(&str, ValueType)> {
        match self {
            TxnOp::Set { value, value_type, .. }
            | TxnOp::SetLabelled { value, value_type, .. }
            | TxnOp::SetSecret { value, value_type, .. } => Some((value, *value_type)),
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
                (namespace, key, Some(NewValue { value, value_type, labels, secret: None }))
            }
            TxnOp::SetSecret { namespace, key, value, value_type, labels, secret } => {
                (namespace, key, Some(NewValue { value, value_type, labels, secret: Some(secret) }))
            }
            TxnOp::Delete { namespace, key } => (namespace, key, None),
        }
    }

    /// Like [`TxnOp::into_new_value`], without whether it is a secret.
    pub fn into_parts(self) -> (String, String, Option<SetRequest>) {
        let (namespace, key, new) = self.into_new_value();
        (namespace, key, new.map(SetRequest::from))
    }
}
