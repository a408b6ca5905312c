//! What stays when an API key is revoked.

use serde::{Deserialize, Serialize};

use super::ApiKey;

/// What the principal of an API key has set up, and what stays in effect without the key. Empty lists are absent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct KeyLeftovers {
    /// The keys that it has created since the key exists, and those that they have created.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["payments-ci"]])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub created_keys: Vec<String>,
    /// The grants of the cluster that it or one of those keys has set last.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["payments"]])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<String>,
    /// The hooks that it has set last.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["chat"]])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hooks: Vec<String>,
    /// The ids of the changes that wait for their time, and that it has written, edited or published.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["19b7d5c1a2e4f09c"]])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scheduled_changes: Vec<String>,
    /// The same for the changes that are rolling out.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["19b7d5c1a2e4f09d"]])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rollouts: Vec<String>,
}

impl KeyLeftovers {
    /// A message for each list that is not empty. `key` is the name of the revoked key.
    pub fn warnings(&self, key: &str) -> Vec<String> {
        let mut warnings = Vec::new();
        let mut add = |names: &[String], what: &str, deed: &str, remedy: &str| {
            if !names.is_empty() {
                let names = names.join(", ");
                warnings.push(format!("these {what}, and {key} {deed} them: {names}. Check them, or {remedy} them"));
            }
        };
        add(&self.created_keys, "keys stay valid", "or one of them has created", "revoke");
        add(&self.grants, "grants stay", "or its keys have set", "delete");
        add(&self.hooks, "hooks stay", "has set", "delete");
        add(&self.scheduled_changes, "changes stay scheduled", "has written or published", "reject");
        add(&self.rollouts, "rollouts continue", "has written or published", "abort");
        warnings
    }
}

impl ApiKey {
    /// The names for [`KeyLeftovers::created_keys`], each after that of its creator.
    pub fn descendants(&self, all: &[ApiKey]) -> Vec<String> {
        let mut others = Vec::from_iter(all.iter().filter(|key| key.name != self.name));
        let mut found = vec![self];
        let mut next = 0;
        while let Some(creator) = found.get(next).copied() {
            let is_child = |key: &ApiKey| key.created_by == creator.principal && key.created_at >= creator.created_at;
            found.extend(others.extract_if(.., |key| is_child(key)));
            next += 1;
        }
        found.into_iter().skip(1).map(|key| key.name.clone()).collect()
    }
}
