//! Which drill a run ends with.

use serde::{Deserialize, Serialize};

use super::Schedule;

/// A check on a new cluster without random faults. Those from `Writes` on measure costs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DrillKind {
    Settings,
    Members,
    Limits,
    Promises,
    Repairs,
    Meetings,
    Writes,
    Reads,
    Watches,
    Failures,
    Groups,
}

/// Limits hold for the whole process, and most drills need the usual ones.
fn possible(schedule: &Schedule) -> &'static [DrillKind] {
    use DrillKind::*;
    match schedule.knobs.limits.is_empty() {
        true if schedule.workload.watchers == 0 => &[Repairs, Meetings, Repairs, Meetings, Repairs, Meetings, Repairs],
        true => &[Limits, Writes, Reads, Watches, Failures, Groups, Promises],
        false => &[Settings, Members, Members],
    }
}

/// Runs without watchers have none of the other long checks, so they have time for `Repairs` or `Meetings`.
pub(super) fn draw(schedule: &Schedule) -> Option<DrillKind> {
    let is_due = schedule.workload.watchers > 0 || schedule.knobs.limits.is_empty();
    possible(schedule).get((schedule.seed % 7) as usize).copied().filter(|_| is_due)
}

pub(super) fn check(schedule: &Schedule) -> Result<(), String> {
    match schedule.drill.filter(|kind| !schedule.knobs.limits.is_empty() && !possible(schedule).contains(kind)) {
        Some(kind) => Err(format!("the drill {kind:?} needs the usual limits: remove it, or knobs.limits")),
        None => Ok(()),
    }
}
