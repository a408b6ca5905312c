//! When a list must show a canary as healthy. Source: "Stages" in the guide on rollouts.

use std::time::Duration;

use serde_json::Value;

use super::Reports;
use super::collection::{Collection, OVERDUE_AFTER, Processes};
use crate::model::reviews::endings::LOG_TIME_AHEAD;
use crate::model::reviews::rollouts::{bake, fate};
use crate::model::state::revision;

/// The current stage of a rollout.
struct Stage<'a> {
    rollout: &'a Value,
    bake: Duration,
    /// By any clock, the time of each canary has begun at least this long ago.
    age_min: Duration,
}

impl Stage<'_> {
    /// Whether a recent report from after the time of the stage says that its process has run the overlay for that long.
    fn is_proven_by(&self, report: &Value, age_max: Duration) -> bool {
        let applied = &report["applied"];
        applied["rollout"] == *self.rollout
            && applied["forMs"].as_u64().is_some_and(|ms| Duration::from_millis(ms) >= self.bake)
            && report["rejected"].is_null()
            && report["needsRestart"].is_null()
            && report["unaffected"] != true
            && age_max <= OVERDUE_AFTER
            && age_max + self.bake <= self.age_min
    }
}

impl Reports<'_> {
    /// False for a canary that has lost a process, because its time then depends on baselines.
    pub(super) fn must_be_healthy(
        &self,
        canary: &Value,
        change: &Value,
        processes: &Processes<'_>,
        collection: &Collection,
    ) -> bool {
        let attempt = &change["attempt"];
        let rollout = &attempt["progress"]["rollout"];
        // Any step of the leader can restart the time of a canary.
        let Some((bake, last_step)) = bake(attempt).zip(self.logged_at(revision(change))) else { return false };
        let age_min = collection.began.saturating_sub(last_step + 2 * self.machines.clock_error + LOG_TIME_AHEAD);
        let stage = Stage { rollout, bake, age_min };
        let polls = self.polls.of(canary, collection.ended);
        let has_ended = polls.iter().any(|it| it.report["leaving"] == true || it.report["crashed"] == true);
        let mut since_overlay = polls.iter().skip_while(|it| it.given != *rollout);
        !has_ended
            && fate(attempt, canary).is_none()
            && attempt["progress"]["bakingSince"].is_string()
            && since_overlay.all(|it| it.given.is_null() || it.given == *rollout)
            && processes.values().any(|it| it.known.is_some())
            && processes.values().flat_map(|it| &it.last).all(|it| stage.is_proven_by(it.poll.report, *it.age.end()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_report_after_the_time_of_the_stage_proves_health() {
        let rollout = json!("1:9");
        let stage = Stage { rollout: &rollout, bake: Duration::from_secs(10), age_min: Duration::from_secs(13) };
        let proves = |rollout: &str, for_ms: u64, age_seconds| {
            let report = json!({ "applied": { "rollout": rollout, "forMs": for_ms } });
            stage.is_proven_by(&report, Duration::from_secs(age_seconds))
        };
        assert!(proves("1:9", 10_000, 3));
        assert!(!proves("1:9", 10_000, 4));
        assert!(!proves("1:9", 9_999, 3));
        assert!(!proves("1:5", 10_000, 3));
    }
}
