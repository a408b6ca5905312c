//! What the leader records about the canaries of a rollout, so that its successor judges them in the same way.
//!
//! These types are stored from format level 5 on, so the order of their fields and variants is fixed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{InstanceId, Namespace};
use crate::base::WallTime;

/// A canary without a record has the default one.
pub type CanaryRecords = BTreeMap<Namespace, BTreeMap<InstanceId, CanaryRecord>>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryRecord {
    /// The stage that has added the canary after its first choice.
    pub added_in: Option<u32>,
    /// When it was added, or had its last setback. Its time begins no earlier.
    pub since: Option<WallTime>,
    /// When it began to run the overlay, if the processes of that time have ended.
    pub running_since: Option<WallTime>,
    /// How often its time has begun again.
    pub setbacks: Endings,
    /// The endings per day that are usual on published values.
    pub baseline: Endings,
    pub past: Option<PastFailures>,
    /// From this on, it gets the published values.
    pub retirement: Option<Retirement>,
}

/// A number for each of the ways in which processes end without naming a cause.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endings {
    /// A process stops reporting, and another one starts.
    pub vanished: u32,
    /// All processes say goodbye, and another one starts.
    pub restarted: u32,
}

/// The failed requests in 10,000 before a canary got the overlay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastFailures {
    pub own: u16,
    pub of_others: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retirement {
    pub fate: Fate,
    pub stage: u32,
    pub at: WallTime,
}

/// Why a canary no longer takes part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Fate {
    Rejected,
    Crashed,
    Vanished,
    Restarted,
    FailedRequests,
    Left,
    /// The change makes no difference to it.
    Unaffected,
    /// It needed a restart, and a new instance has taken its place. From format level 6 on.
    Replaced,
}

impl Fate {
    /// The name in the public API. Released clients would take a new name for a failure.
    pub fn as_str(self) -> &'static str {
        match self {
            Fate::Rejected => "rejected",
            Fate::Crashed => "crashed",
            Fate::Vanished => "vanished",
            Fate::Restarted => "restarted",
            Fate::FailedRequests => "failed-requests",
            Fate::Left | Fate::Replaced => "left",
            Fate::Unaffected => "unaffected",
        }
    }

    /// Whether it counts against the change. Such a canary is never replaced.
    pub fn is_failure(self) -> bool {
        !self.is_departure() && self != Fate::Unaffected
    }

    /// Whether the instance may become a canary again when it returns.
    pub fn is_departure(self) -> bool {
        matches!(self, Fate::Left | Fate::Replaced)
    }
}

impl CanaryRecord {
    pub fn fate(&self) -> Option<Fate> {
        self.retirement.map(|retirement| retirement.fate)
    }
}
