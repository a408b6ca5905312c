//! The outline of a plan that a client has made, from which a node finds the warnings that only it can know.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::object::some;

/// What a plan does to one namespace. It has no value of a secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct PlanOutline {
    pub namespace: String,
    /// Its parents afterwards. Absent: it keeps them.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub parents: Option<Vec<String>>,
    /// The keys that get a secret.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secret_keys: Vec<String>,
    /// The keys that get a plain value which is blank or has references, with that value.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub texts: BTreeMap<String, String>,
    /// The keys that get another plain value.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub plain_keys: Vec<String>,
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deleted_keys: Vec<String>,
    /// The keys that are written, and stay a secret or keep their value.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rewritten_keys: Vec<String>,
}

impl PlanOutline {
    /// The keys that it sets or deletes, without the rewritten ones.
    pub fn keys(&self) -> impl Iterator<Item = &String> {
        self.secret_keys.iter().chain(self.texts.keys()).chain(&self.plain_keys).chain(&self.deleted_keys)
    }

    /// Whether an application may need a secret afterwards that it has not needed before.
    pub fn may_expose_secrets(&self) -> bool {
        self.parents.is_some() || self.keys().count() > self.plain_keys.len()
    }
}
