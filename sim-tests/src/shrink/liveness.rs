//! Steps that simplify a run in liveness mode.

use crate::schedule::{Backlog, Liveness, Schedule};

/// Each candidate lacks one part of the plan, or has less of it.
pub fn simpler(schedule: &Schedule) -> Vec<Schedule> {
    let Some(plan) = &schedule.liveness else { return Vec::new() };
    let halved = plan.backlog.map(|backlog| Backlog { entries: backlog.entries / 2, ..backlog });
    let mut plans = vec![
        Liveness { backlog: None, ..plan.clone() },
        Liveness { disks: None, ..plan.clone() },
        Liveness { restarts: None, ..plan.clone() },
        Liveness { round_trip_ms: 0, ..plan.clone() },
        Liveness { value_bytes: 0, ..plan.clone() },
        Liveness { backlog: halved, ..plan.clone() },
    ];
    for at in 0..plan.lasting.len() {
        plans.push(Liveness { lasting: [&plan.lasting[..at], &plan.lasting[at + 1..]].concat(), ..plan.clone() });
    }
    plans.retain(|simpler| simpler != plan);
    plans.into_iter().map(|plan| Schedule { liveness: Some(plan), ..schedule.clone() }).collect()
}
