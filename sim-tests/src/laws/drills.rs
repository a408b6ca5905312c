//! The laws of the drills, the scenes that have a cluster of their own.

/// Source: "Alarms" in the guide on failures, and "Master keys" in the one on deployment.
pub const SETTINGS: &str = "alarms and secrets follow the settings of the nodes";
/// Source: "Changing the cluster" in the guide on operation, and the guide on groups.
pub const MEMBERS: &str = "a change of members or groups has exactly its effect";
/// Source: the limits in the guides.
pub const LIMITS: &str = "a limit admits its value, and no more";
/// Confman's own law. It detects a cache that is not used, work that is not shared, and a loop without a pause.
pub const COSTS: &str = "a load stays within its budget";
/// Source: "Alarms", "Full disk" and "Damaged data" in the guide on failures.
pub const REPAIRS: &str = "a node with a broken disk says so, and recovers";
/// Source: "Health checks" and "Move a node to another address" in the guide on operation.
pub const MEETINGS: &str = "nodes find each other";
/// Source: the guide on instances.
pub const SPREAD: &str = "instances spread over the nodes again";
pub const ERASURE: &str = "an erased value leaves all responses and files";
/// Source: "Full disk" in the guide on failures.
pub const SPACE: &str = "less history frees a full disk";
/// Source: the guide on environments, on erasure, and "Full disk" in the one on failures.
pub const LAGGARDS: &str = "a follower that lags keeps nothing on the other disks";

/// Source: "Tight disk" in the guide on failures.
pub const TIGHT_DISK: &str = "work that does not fit waits, and says how much space it needs";
/// Source: the guide on alarms.
pub const SETBACKS: &str = "whatever cannot advance has an alarm";
/// Source: "Repairs" in the guide on rollouts.
pub const WAY_BACK: &str = "without stages, an application gets only what has worked for it before";
