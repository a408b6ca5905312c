//! What a process says about itself. These types are sent between nodes, so the order of their fields is fixed.

use std::time::Duration;

use confman_core::base::LogId;
use confman_core::base::limits::limits;
use confman_core::model::{InstanceId, Namespace};
use serde::{Deserialize, Serialize};

use super::course::Course;
use super::history::{History, Requests};
use super::offer::Followed;

limits! {
    /// An older report does not show that its instance runs.
    pub(super) FRESH_FOR: Duration = Duration::from_secs(30);
    /// The usual wait of a poll.
    WAIT: Duration = Duration::from_secs(5);
    /// A process is overdue if its next report is this late. It has vanished if it has also had the time to change its node.
    OVERDUE_AFTER: Duration = Duration::from_secs(3);
    VANISHED_AFTER: Duration = Duration::from_secs(10);
}

/// Identifies an instance in the cluster. It is also the cursor of a list.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct InstanceKey {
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
pub struct Report {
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
    /// `ReportsWithCourses` encodes this field and the next one.
    #[serde(skip)]
    pub details: Details,
    #[serde(skip)]
    pub history: History,
    /// `ReportsWithCourses` encodes this field and the next one.
    #[serde(skip)]
    pub course: Course,
    /// The keys whose values in `applied` the process does not run.
    #[serde(skip)]
    pub restart_keys: Vec<String>,
}

/// The counters and flags of a report.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Details {
    /// The requests since the start of the process.
    pub requests: Requests,
    /// Whether the overlay that it runs makes no difference to it.
    pub is_unaffected: bool,
    /// Whether it checks nothing but that it has written a file.
    pub is_unchecked: bool,
    /// How long its poll waits, rounded up.
    pub wait_seconds: u8,
}

/// The values that a process runs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Running {
    pub tag: String,
    pub revision: Option<LogId>,
    pub rollout: Option<LogId>,
    /// How long the process has run them.
    pub time: Duration,
}

/// The values that a process cannot use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Rejected {
    pub tag: String,
    pub rollout: Option<LogId>,
    pub key: Option<String>,
    pub error: String,
}

/// How a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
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

    /// The longest time between two reports of the process.
    pub(super) fn wait(&self) -> Duration {
        Duration::from_secs(self.details.wait_seconds.into()).max(WAIT.get())
    }

    /// Whether the process reports on time.
    pub(super) fn is_running(&self) -> bool {
        self.end.is_none() && !self.is_overdue()
    }

    pub(super) fn is_overdue(&self) -> bool {
        self.end.is_none() && self.age > self.wait() + OVERDUE_AFTER.get()
    }

    pub(super) fn has_vanished(&self) -> bool {
        self.end.is_none() && self.age > self.wait() + VANISHED_AFTER.get()
    }

    /// How long a silent process has counted as vanished.
    pub(super) fn vanished_ago(&self) -> Duration {
        self.age.saturating_sub(self.wait() + VANISHED_AFTER.get())
    }

    /// The process had run for at least this long when it made the report.
    pub(super) fn lifetime(&self) -> Duration {
        self.applied.as_ref().map_or(Duration::ZERO, |applied| applied.time).max(self.history.lifetime)
    }

    pub(super) fn started_ago(&self) -> Duration {
        self.age.saturating_add(self.lifetime())
    }

    /// The rollout whose overlay the process runs.
    pub(super) fn rollout(&self) -> Option<LogId> {
        self.applied.as_ref()?.rollout
    }

    pub(super) fn needs_restart(&self) -> bool {
        !self.restart_keys.is_empty()
    }

    /// Whether the process holds the overlay of a rollout, and does not run all its values.
    pub(super) fn awaits_restart(&self, rollout: LogId) -> bool {
        self.needs_restart() && self.rollout() == Some(rollout)
    }

    /// Whether the process has got no values yet.
    pub(super) fn is_first(&self) -> bool {
        self.seen.is_none() && self.applied.is_none()
    }

    /// Whether the process has asked a node to hold its first poll.
    pub fn awaits_place(&self) -> bool {
        self.is_first() && self.details.wait_seconds > 0
    }

    /// The last rollout whose overlay the process got, whether or not it has applied that.
    pub(super) fn overlay(&self) -> Option<LogId> {
        self.history.given.or(self.rollout())
    }

    /// How long ago the process began to run that overlay, or else made the report.
    pub(super) fn exposed_ago(&self) -> Duration {
        let applied = self.applied.as_ref().filter(|applied| applied.rollout == self.overlay());
        self.age.saturating_add(applied.map_or(Duration::ZERO, |applied| applied.time))
    }

    /// The rollout on whose overlay the process has crashed. A rejection says which values it has died of.
    pub(super) fn crashed_on(&self) -> Option<LogId> {
        match self.end {
            _ if self.details.is_unaffected => None,
            Some(End::Crash) if self.rejected.is_some() => self.rollout(),
            Some(End::Crash) => self.overlay(),
            _ => None,
        }
    }

    pub(super) fn is_crash_on_published(&self) -> bool {
        let has_rejected_overlay = self.rejected.as_ref().is_some_and(|rejected| rejected.rollout.is_some());
        self.end == Some(End::Crash) && self.crashed_on().is_none() && !has_rejected_overlay
    }

    /// Whether the process has crashed, and that still counts. Values that it has never run do not become good while it
    /// stays dead.
    pub(super) fn has_crashed(&self) -> bool {
        let never_ran = |rejected: &Rejected| self.applied.as_ref().is_none_or(|applied| applied.tag != rejected.tag);
        self.end == Some(End::Crash) && (self.is_fresh() || self.rejected.as_ref().is_some_and(never_ran))
    }
}
