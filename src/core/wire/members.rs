use serde::{Deserialize, Serialize};

use super::whole::whole;

/// The members of the cluster, as the node that answers knows them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct MemberList {
    /// Sorted by id.
    pub items: Vec<Member>,
    /// The log entry of the last change of members.
    pub revision: Option<String>,
    /// Whether a change of voters is in progress: the old and the new voters then decide together.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [false])))]
    pub changing: bool,
}

/// One member of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Member {
    pub id: u64,
    pub peer: String,
    pub url: String,
    pub storage: String,
    /// Whether it is a voter. Otherwise it is a learner, which only receives the log.
    pub voter: bool,
    /// Whether it is the leader, as the node that answers knows it.
    pub leader: bool,
}

/// The node to add.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AddMemberRequest {
    /// An id that was never used in this cluster.
    #[serde(deserialize_with = "whole")]
    pub id: u64,
    pub peer: String,
    pub url: String,
    /// Whether the node becomes a voter once it has caught up.
    #[serde(default = "yes")]
    pub promote: bool,
}

fn yes() -> bool {
    true
}

/// The node that takes the place of another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReplaceMemberRequest {
    /// An id that was never used in this cluster.
    #[serde(deserialize_with = "whole")]
    pub id: u64,
    pub peer: String,
    pub url: String,
}

/// What a learner becomes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PromoteMemberRequest {
    /// A voter cannot become a learner again.
    #[cfg_attr(feature = "node", schemars(extend("const" = true)))]
    pub voter: bool,
}

/// The result of a change that adds or promotes a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct MemberChanged {
    pub id: u64,
    /// Whether the node is still a learner. The leader promotes it once it has caught up.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [false])))]
    pub pending: bool,
    /// The log entry of the change, committed.
    pub revision: Option<String>,
}

/// The next leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TransferRequest {
    /// The id of a voter.
    #[serde(deserialize_with = "whole")]
    pub node: u64,
}

/// The current leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Leader {
    pub node: u64,
}
