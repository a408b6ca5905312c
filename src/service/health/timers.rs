//! What a leader reports about the timers and rollouts that have failed, or that wait.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::AlarmName;
use confman_core::base::limits::limits;
use confman_core::metrics::LocalAlarm;
use confman_core::model::{Applied, Denial, Outcome};

use crate::replica::WriteError;

limits! {
    /// A timer or a rollout that waits for longer than this raises a warning.
    pub OVERDUE_AFTER: Duration = Duration::from_secs(5);
    IDS_NAMED_MAX: usize = 10;
}

/// Why a step that is due has not been made. Each of these can pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Obstacle {
    #[error("The node lacks the master key")]
    MasterKey,
    #[error("The disk of the node, or of too many voters, is full")]
    FullDisk,
    #[error("The upgrade of the cluster is not finished")]
    Upgrade,
    #[error("The values are too large to be stored as secrets")]
    OversizedSecret,
    #[error("The clocks of a majority, or the log time, have not reached that time")]
    Clocks,
    #[error("A majority of the voters does not respond in time")]
    NoMajority,
    #[error("The approvals cannot be checked, because a Raft group does not respond")]
    Approvals,
    #[error("The node is too busy, or the check of the values takes longer than a write may")]
    Busy,
    #[error("A backup was restored, which stops all timers: publish, reject, confirm or revert them yourself")]
    Restore,
}

impl Obstacle {
    /// The obstacle that a step of the leader has met. `None` if apply has decided about the step.
    pub fn of(result: &Result<Applied, WriteError>) -> Option<Obstacle> {
        match result.as_ref().map(|applied| &applied.outcome) {
            Ok(Outcome::Denied(denial)) => match **denial {
                Denial::Locked(_) => Some(Obstacle::MasterKey),
                Denial::SecretTooLarge(_) => Some(Obstacle::OversizedSecret),
                _ => None,
            },
            Ok(Outcome::None) => Some(Obstacle::Clocks),
            Ok(_) => None,
            Err(WriteError::StorageFull { .. }) => Some(Obstacle::FullDisk),
            Err(WriteError::UpgradeInProgress) => Some(Obstacle::Upgrade),
            Err(WriteError::Overloaded | WriteError::Stopping) => Some(Obstacle::Busy),
            Err(_) => Some(Obstacle::NoMajority),
        }
    }
}

/// The change requests that still wait after their time, by their ids.
pub type Overdue = BTreeMap<String, Obstacle>;

/// The change requests of a group whose timers need a person. It is empty unless the replica leads.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct TimerStatus {
    /// The ids of those whose timer has ended without its effect.
    pub failed: BTreeSet<String>,
    pub overdue: Overdue,
}

/// The warning that names the overdue change requests of a node, with their obstacles.
pub(super) fn overdue_alarm(overdue: &Overdue) -> Option<LocalAlarm> {
    let mut by_obstacle = BTreeMap::<Obstacle, BTreeSet<String>>::new();
    for (id, obstacle) in overdue {
        by_obstacle.entry(*obstacle).or_default().insert(id.clone());
    }
    let mut detail = "has changes that still wait after their time".to_owned();
    for (obstacle, ids) in &by_obstacle {
        detail += &format!(". {obstacle} ({})", named(ids)?);
    }
    (!overdue.is_empty()).then(|| LocalAlarm::new(AlarmName::ChangeOverdue, detail))
}

/// The first ids as text. `None` if there are none.
pub(super) fn named(ids: &BTreeSet<String>) -> Option<String> {
    let mut first: Vec<_> = ids.iter().take(IDS_NAMED_MAX.get()).map(String::as_str).collect();
    if first.len() < ids.len() {
        first.push("...");
    }
    (!ids.is_empty()).then(|| first.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_is_named_with_its_own_obstacle() {
        let full = Obstacle::of(&Err(WriteError::StorageFull { free_bytes: 0 })).unwrap();
        let overdue =
            [("a", full), ("b", Obstacle::MasterKey), ("c", full)].map(|(id, obstacle)| (id.to_owned(), obstacle));
        let detail = overdue_alarm(&overdue.into()).unwrap().detail;
        assert!(detail.contains("master key (b). ") && detail.ends_with("is full (a, c)"), "{detail}");
        assert_eq!(overdue_alarm(&BTreeMap::new()), None);
    }
}
