use serde::{Deserialize, Serialize};

use super::Pagination;
use crate::model;

/// [`NamespaceSettings`] without parents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SetNamespaceRequest {
    pub description: String,
    #[cfg_attr(feature = "node", schemars(length(min = 1)))]
    pub owner: String,
}

/// What to set a namespace to. Without `parents`, description and owner are required.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema), schemars(rename = "SetNamespaceRequest"))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NamespaceSettings {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    #[cfg_attr(feature = "node", schemars(length(min = 1)))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// Up to 8 namespaces to inherit from. Earlier ones win. Absent: it keeps the parents that it has.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parents: Option<Vec<String>>,
}

/// What the file of a namespace says about it.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    pub description: String,
    pub parents: Vec<String>,
}

impl From<&Namespace> for Settings {
    fn from(namespace: &Namespace) -> Settings {
        Settings { description: namespace.description.clone(), parents: namespace.parents.clone() }
    }
}

/// One namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Namespace {
    pub path: String,
    pub description: String,
    /// At first the principal that created the namespace.
    pub owner: String,
    pub created_at: String,
    /// The write that last set description, owner or parents. Writes of entries do not change it.
    pub revision: String,
    /// The namespaces that it inherits from. Absent if there are none.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parents: Vec<String>,
}

impl From<model::NamespaceState> for Namespace {
    fn from(namespace: model::NamespaceState) -> Namespace {
        Namespace {
            path: namespace.path.to_string(),
            description: namespace.description,
            owner: namespace.owner,
            created_at: namespace.created_at.to_string(),
            revision: namespace.revision.to_string(),
            parents: namespace.parents.iter().map(model::Namespace::to_string).collect(),
        }
    }
}

/// A page of namespaces, in byte order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NamespaceList {
    pub items: Vec<Namespace>,
    /// The revision that all pages of one cursor show. Absent before the first write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    pub pagination: Pagination,
}
