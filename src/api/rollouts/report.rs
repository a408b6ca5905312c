//! What a process says about itself. These types are sent between nodes, so the order of their fields is fixed.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::offer::Followed;
use crate::base::LogId;
use crate::base::limits::limits;
use crate::model::{InstanceId, Namespace};

limits! {
    /// An older report does not show that its instance runs.
    pub(super) FRESH_FOR: Duration = Duration::from_secs(30);
}

/// Identifies an instance in the cluster. It is also the cursor of a list.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct InstanceKey {
    pub namespace: Namespace,
    pub id: InstanceId,
}

/// Identifies one process of an instance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ProcessKey {
    pub instance: InstanceKey,
    pub process: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    pub followed: Followed,
    /// A later report of the same process has a higher number.
    pub sequence: u64,
    pub labels: Vec<(String, String)>,
    /// The tag of the last response that the process got.
    pub seen: Option<String>,
    pub applied: Option<Running>,
    pub rejected: Option<Rejected>,
    pub end: Option<End>,
    /// The time from the arrival of the report to its collection.
    pub age: Duration,
}

/// The values that a process runs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Running {
    pub tag: String,
    pub revision: Option<LogId>,
    pub rollout: Option<LogId>,
    /// How long the process has run them.
    pub time: Duration,
}

/// The values that a process cannot use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Rejected {
    pub tag: String,
    pub rollout: Option<LogId>,
    pub key: Option<String>,
    pub error: String,
}

/// How a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum End {
    Goodbye,
    Crash,
}

impl Report {
    pub(super) fn is_fresh(&self) -> bool {
        self.age <= FRESH_FOR.get()
    }

    pub(super) fn is_goodbye(&self) -> bool {
        self.end == Some(End::Goodbye)
    }

    /// Whether the process probably still runs.
    pub(super) fn is_alive(&self) -> bool {
        self.is_fresh() && self.end.is_none()
    }

    /// Whether the process has crashed, and that still counts. Values that it has never run do not become good while it
    /// stays dead.
    pub(super) fn has_crashed(&self) -> bool {
        let never_ran = |rejected: &Rejected| self.applied.as_ref().is_none_or(|applied| applied.tag != rejected.tag);
        self.end == Some(End::Crash) && (self.is_fresh() || self.rejected.as_ref().is_some_and(never_ran))
    }
}
