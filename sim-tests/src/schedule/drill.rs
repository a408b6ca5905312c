//! Which drill a run ends with.

use serde::{Deserialize, Serialize};

use super::Schedule;
use super::generate::pick;
use crate::seed::stream;

/// A check on a new cluster without random faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DrillKind {
    Settings,
    Members,
    Limits,
    Repairs,
    Meetings,
    Budgets,
    Erasure,
    Spread,
    Space,
    Laggards,
}

pub(super) fn add(schedule: &mut Schedule) {
    use DrillKind::*;
    let all = [Settings, Members, Limits, Repairs, Repairs, Meetings, Budgets, Erasure, Spread, Space, Laggards];
    schedule.drill = Some(*pick(&mut stream(schedule.seed, "schedule/drill"), &all));
    schedule.knobs.limits.clear();
}

/// Limits hold for the whole process, and most drills need the usual ones.
pub(super) fn check(schedule: &Schedule) -> Result<(), String> {
    match schedule.drill.filter(|_| !schedule.knobs.limits.is_empty()) {
        None | Some(DrillKind::Settings | DrillKind::Members) => Ok(()),
        Some(kind) => Err(format!("the drill {kind:?} needs the usual limits: remove it, or knobs.limits")),
    }
}
