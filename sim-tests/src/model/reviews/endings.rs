//! Checks when the leader ends a stage: an abort has a cause, and a pass has had its time and its outcomes.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::WallTime;
use serde_json::Value;

use super::canaries::placed;
use super::rollouts::{Decision, bake, fate};
use super::{Machines, Polls, Reports, changes, items};
use crate::model::Model;
use crate::model::state::text;

/// The log time can be ahead of all clocks, because each change is later than the one before.
pub(super) const LOG_TIME_AHEAD: Duration = Duration::from_millis(50);

impl Model {
    /// Checks each abort and each pass that a leader has decided.
    pub fn judge_endings(&self, reports: &Reports<'_>) -> Result<(), String> {
        let Reports { polls, machines, .. } = reports;
        for (at, decision) in self.executions.decisions.iter().filter(|(_, it)| it.has_passed || it.failure.is_some()) {
            let Decision { id, before, after, .. } = decision;
            let now = self.latest_time(decision, *at, machines);
            let time = |member: &str| WallTime::parse(text(&before["progress"][member]));
            if let Some(why) = &decision.failure {
                let is_late = time("deadline").is_some_and(|deadline| deadline < now);
                let has_cause = is_late
                    || blames_canaries(after, polls, *at)
                    || self.has_been_stale(decision, *at)
                    || reports.may_object(decision, *at);
                if !has_cause {
                    return Err(format!("{id} is aborted without a cause at {at:.3?}, before {now} ({why}): {after}"));
                }
            } else if time("bakingSince").zip(bake(before)).is_none_or(|(since, bake)| now < since.after(bake)) {
                return Err(format!("a stage of {id} passes too early at {at:.3?}, before {now}: {before}"));
            } else if Some(outcomes(before, polls, *at)) < before["plan"]["minOutcomes"].as_u64() {
                return Err(format!("a stage of {id} passes without its outcomes at {at:.3?}: {before}"));
            }
        }
        Ok(())
    }

    /// The latest time by which the leader can have gone: that of a clock, or the log time of a step plus the time since.
    fn latest_time(&self, decision: &Decision, at: Duration, machines: &Machines) -> WallTime {
        let since_steps = self.state.changes(&decision.id).filter_map(|change| {
            let since = at.checked_sub(self.logs.entry(change.stamp.at)?.seen)?;
            Some(change.stamp.time.after(since))
        });
        since_steps.fold(machines.latest_start.after(at), WallTime::max).after(machines.drift + LOG_TIME_AHEAD)
    }

    /// An entry that is created and deleted again makes a change stale for a while.
    fn has_been_stale(&self, decision: &Decision, at: Duration) -> bool {
        let started = text(&decision.before["progress"]["rollout"]).parse().unwrap_or_default();
        let home = self.state.latest(&decision.id).map_or("", |change| text(&change["home"]));
        self.states_since(home, started, at).iter().any(|cut| {
            self.state.row(&decision.id, cut).is_some_and(|change| changes::is_stale(change, &self.state, cut))
        })
    }
}

/// Whether a canary has rejected the change, too many have failed, two have left, or all are unaffected.
fn blames_canaries(attempt: &Value, polls: &Polls<'_>, at: Duration) -> bool {
    let all = items(&attempt["canaries"]);
    let count = |wanted| all.iter().filter(|canary| fate(attempt, canary) == Some(wanted)).count();
    let mut reports = all.iter().flat_map(|canary| polls.of(canary, at)).map(|poll| poll.report);
    // Below format level 5, the log has no fates. Each failure then begins with the end of a process.
    let has_lost_process = |canary: &Value| {
        let polls = polls.of(canary, at);
        polls.iter().any(|it| it.report["crashed"] == true || it.report["process"] != polls[0].report["process"])
    };
    let has_failed =
        |canary: &Value| fate(attempt, canary).is_some() || (attempt["fates"].is_null() && has_lost_process(canary));
    let placed = placed(attempt);
    let failed = placed.iter().filter(|canary| has_failed(canary)).count();
    // The canaries that wait for a restart excuse no failure. That restart can also end those of earlier stages.
    let has_waited = |canary: &Value| polls.of(canary, at).iter().any(|it| it.report["needsRestart"].is_array());
    let ends_earlier = attempt["progress"]["stage"].as_u64() > Some(1) && all.iter().any(has_waited);
    let waiting = placed.iter().filter(|it| !has_failed(it) && (has_waited(it) || ends_earlier)).count();
    100 * failed > (placed.len() - waiting) * attempt["plan"]["toleratePercent"].as_u64().unwrap_or(0) as usize
        || count("left") > 1
        || (!all.is_empty() && count("unaffected") == all.len())
        || reports.any(|report| report["rejected"]["rollout"] == attempt["progress"]["rollout"])
}

/// All requests that the processes of the canaries have reported.
fn outcomes(attempt: &Value, polls: &Polls<'_>, at: Duration) -> u64 {
    let mut of_process = BTreeMap::<_, u64>::new();
    for (number, canary) in items(&attempt["canaries"]).iter().enumerate() {
        for poll in polls.of(canary, at) {
            let total = ["ok", "failed"].iter().filter_map(|it| poll.report["outcomes"][it].as_u64()).sum();
            let most = of_process.entry((number, text(&poll.report["process"]))).or_default();
            *most = u64::max(*most, total);
        }
    }
    of_process.values().sum()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_more_failures_than_are_tolerated_explain_an_abort() {
        let blames = |fates: [Option<&str>; 2]| {
            let canaries = ["a", "b"].map(|name| json!(["n", name, "shop"]));
            let fates = BTreeMap::from_iter(canaries.iter().map(Value::to_string).zip(fates));
            let attempt = json!({ "canaries": canaries, "fates": fates, "plan": { "toleratePercent": 50 } });
            blames_canaries(&attempt, &Polls::new(&[]), Duration::ZERO)
        };
        assert!(!blames([Some("crashed"), None]));
        assert!(!blames([Some("unaffected"), None]));
        assert!(blames([Some("crashed"), Some("vanished")]));
        assert!(blames([Some("unaffected"); 2]));
    }
}
