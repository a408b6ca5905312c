use serde::{Deserialize, Serialize};

/// The keys that encrypt secrets. A master key is named by its id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Keyring {
    /// The key that each node needs. Absent before the first secret.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["5f0c2b7e9a41d863"])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub master_key: Option<String>,
    /// Each rotation adds one.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [1])))]
    pub data_keys: u64,
    pub nodes: Vec<NodeKeys>,
}

/// The master keys in the file of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeKeys {
    pub node: u64,
    /// Oldest first. Absent if the node does not respond.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["5f0c2b7e9a41d863"]])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub master_keys: Option<Vec<String>>,
}
