use serde::{Deserialize, Serialize};

use super::diagnosis::CallFailure;
use crate::base::AlarmName;

/// The cluster as one node sees it now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Cluster {
    /// The name of the cluster.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["main"])))]
    pub cluster: String,
    /// The node that answers.
    pub node: u64,
    /// All members, sorted by id.
    pub nodes: Vec<ClusterNode>,
    /// The formats that the cluster uses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub formats: Option<Formats>,
    /// The Raft groups. Absent if there is only one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub groups: Vec<super::Group>,
    /// What needs an operator. Empty if all is well.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [[]])))]
    pub alarms: Vec<Alarm>,
    /// Further conditions that need an operator. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub warnings: Vec<Warning>,
}

/// Like an alarm, but later versions may add kinds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Warning {
    /// `no-majority`: a Raft group has no leader, and too few of its voters respond to elect one.
    /// `no-progress`: a member is stale and does not catch up. `slow-link`: a round trip is too long for the timeouts.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["no-majority"])))]
    pub kind: String,
    /// The members concerned.
    pub nodes: Vec<u64>,
    /// What was seen, and what to do.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["writes are impossible"])))]
    pub detail: String,
}

/// How new the formats are that the cluster uses, and what an upgrade to newer ones waits for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Formats {
    /// The format level of the cluster. Version 0.1.0 has level 1.
    pub level: u16,
    /// The level that the upgrade leads to. Absent if none is in progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u16>,
    /// Members that do not run the new version, and why each one is named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waits_for: Vec<String>,
    /// The ids of the members that respond and run an older version.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outdated: Vec<u64>,
    /// All members run the new version: the upgrade finishes by itself after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finishes_in_ms: Option<u64>,
}

/// One member, as it reports itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ClusterNode {
    pub node: u64,
    pub address: String,
    pub url: String,
    pub storage: String,
    /// Whether it is a voter or a learner.
    pub voter: bool,
    /// Whether it answered in time. If not, `version` is absent and `groups` is empty.
    pub reachable: bool,
    /// Why it did not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    pub error: Option<String>,
    /// The cause of `error`: `secret`, `other-directory`, `versions`, `starting`, `identity`, `tls`, `host-name`,
    /// `no-descriptors`, `not-listening` or `other`. Later versions may add causes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(with = "Option<String>", extend("examples" = [])))]
    pub error_kind: Option<CallFailure>,
    /// Its release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["0.1.0"])))]
    pub version: Option<String>,
    /// The ports on which it accepts connections from other machines without TLS.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "node", schemars(extend("examples" = [["http", "peer"]])))]
    pub unencrypted: Vec<String>,
    pub groups: Vec<ClusterGroup>,
}

/// One Raft group on one member, as that member reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ClusterGroup {
    /// The id of the group.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [0])))]
    pub group: u32,
    #[cfg_attr(feature = "node", schemars(extend("enum" = ["leader", "follower", "candidate", "learner"])))]
    pub role: String,
    /// The leader as this member knows it.
    pub leader: Option<u64>,
    /// The Raft term.
    pub term: u64,
    /// The last entry of its log.
    pub last_log_index: Option<u64>,
    /// The last log entry that it knows to be committed.
    pub committed: Option<String>,
    /// The last log entry that it has applied.
    pub applied: Option<String>,
    /// The last log entry in its newest snapshot.
    pub snapshot: Option<String>,
    /// The last log entry that it has purged.
    pub purged: Option<String>,
    /// A hash of the state, in hexadecimal. The same on all members at equal `applied`. Empty without the right to all
    /// secrets.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["00c9ff3d5f8f1d20a5f4d6ab2c1e9b73"])))]
    pub state_hash: String,
    /// How many log entries it has yet to apply, counted to the highest committed one that any member reported.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [0])))]
    pub lag: u64,
    /// Whether it has recovered and serves reads.
    pub caught_up: bool,
}

/// A condition that needs an operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Alarm {
    pub kind: AlarmKind,
    /// The members concerned.
    pub nodes: Vec<u64>,
    /// What was seen, and what to do.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["nodes 1 and 2 have different API keys"])))]
    pub detail: String,
}

/// The kind of an alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum AlarmKind {
    /// Two members have different states at the same applied id. It stays until the node restarts.
    StateHashMismatch,
    /// A member found its own state damaged, and does not serve it.
    StateDamaged,
    /// Two members have different API keys.
    ApiKeysDiffer,
    /// Two members have different settings of `[history]`.
    HistoryDiffers,
    /// The clock of a member is far from those of the others.
    ClocksDiffer,
    /// The node that answers was removed from the cluster, or is not added yet.
    NotAMember,
}

#[doc(hidden)]
impl AlarmKind {
    pub const ALL: [AlarmKind; 6] = [
        AlarmKind::StateHashMismatch,
        AlarmKind::StateDamaged,
        AlarmKind::ApiKeysDiffer,
        AlarmKind::HistoryDiffers,
        AlarmKind::ClocksDiffer,
        AlarmKind::NotAMember,
    ];

    pub fn name(self) -> AlarmName {
        match self {
            AlarmKind::StateHashMismatch => AlarmName::StateHashMismatch,
            AlarmKind::StateDamaged => AlarmName::StateDamaged,
            AlarmKind::ApiKeysDiffer => AlarmName::ApiKeysDiffer,
            AlarmKind::HistoryDiffers => AlarmName::HistoryDiffers,
            AlarmKind::ClocksDiffer => AlarmName::ClocksDiffer,
            AlarmKind::NotAMember => AlarmName::NotAMember,
        }
    }
}

/// The process can serve.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Health {
    #[cfg_attr(feature = "node", schemars(extend("const" = "healthy")))]
    pub status: String,
}

/// The node can be sent requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Ready {
    #[cfg_attr(feature = "node", schemars(extend("const" = "ready")))]
    pub status: String,
    /// The leader's advertised base URL.
    pub leader: String,
}
