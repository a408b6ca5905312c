//! The metrics of a node show its state at that moment, count its refusals, and no counter goes back.
//!
//! Source: "Metrics" in the guide on monitoring.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Laws;
use super::reports::{check_has, samples};
use crate::confidential;
use crate::observation::Observation;
use crate::runtime::elapsed;
use crate::world::Incarnation;

pub const NAME: &str = "the metrics of a node are true";

/// A node and its incarnation.
type Process = (u64, u32);

/// The problems that the clients have got from each process.
#[derive(Default)]
pub struct Refusals(BTreeMap<Process, BTreeMap<String, u64>>);

impl Refusals {
    /// `slug` is empty for a success.
    pub fn add(&mut self, process: &Incarnation, slug: &str) {
        if !slug.is_empty() {
            *self.0.entry((process.node, process.number)).or_default().entry(slug.to_owned()).or_default() += 1;
        }
    }
}

/// The last samples of each process.
#[derive(Default)]
pub struct Scrapes(BTreeMap<Process, Value>);

impl Laws {
    /// Checks the metrics that a node has in this state.
    pub fn scrape(&self, process: &Incarnation, seen: &Observation, text: &str) {
        let key = (process.node, process.number);
        let now = samples(text);
        let mut inner = self.lock();
        let before = inner.scrapes.0.insert(key, now.clone()).unwrap_or_default();
        let checked = check_gauges(seen, &now)
            .and(check_counters(&before, &now))
            .and(inner.refusals.0.get(&key).map_or(Ok(()), |refused| check_refusals(refused, &now)))
            .and(confidential::check_report(process.node, "its metrics", text.as_bytes()));
        let about = inner.trace.last_of(process.node);
        let checked = checked.map_err(|what| format!("node {}: {what}", process.node));
        inner.check(elapsed(), NAME, checked, about.as_slice());
    }
}

fn check_gauges(seen: &Observation, samples: &Value) -> Result<(), String> {
    let [committed, applied] = [seen.committed, seen.applied].map(|id| id.map_or(0, |id| id.index.0 + 1));
    let expected = json!({
        "confman_starting": 0,
        // A leader that is cut off keeps its role, and knows no leader that responds.
        "confman_raft_is_leader": u64::from(seen.leads && seen.leader.is_some()),
        "confman_raft_has_leader": u64::from(seen.leader.is_some()),
        "confman_raft_applied_entries": applied,
        "confman_raft_committed_entries": committed,
        "confman_raft_apply_lag_entries": committed.saturating_sub(applied),
    });
    check_has(&expected, samples)?;
    // Other groups can keep a node unready too.
    if samples["confman_ready"] == 1 && !seen.ready {
        return Err("confman_ready is 1, and the node is not ready".to_owned());
    }
    Ok(())
}

fn check_counters(before: &Value, now: &Value) -> Result<(), String> {
    let is_counter = |name: &str| {
        let name = name.split('{').next().unwrap_or_default();
        ["_total", "_count", "_bucket"].iter().any(|end| name.ends_with(end))
    };
    for (name, earlier) in before.as_object().into_iter().flatten().filter(|(name, _)| is_counter(name)) {
        if now[name].as_u64().is_some_and(|count| Some(count) < earlier.as_u64()) {
            return Err(format!("{name} has gone back from {earlier} to {}", now[name]));
        }
    }
    Ok(())
}

/// A node also counts the problems of requests whose clients have left.
fn check_refusals(refused: &BTreeMap<String, u64>, samples: &Value) -> Result<(), String> {
    for (slug, count) in refused {
        // This problem is newer than the labels, and counts as the one that older clients see.
        let label = if slug == "rollout-required" { "change-required" } else { slug };
        let counted = &samples[format!("confman_requests_refused_total{{problem=\"{label}\"}}")];
        if counted.as_u64() < Some(*count) {
            return Err(format!("it has refused {count} requests with {slug}, and has counted {counted}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_that_goes_back_or_misses_a_refusal_is_seen() {
        let name = r#"confman_requests_refused_total{problem="not-found"}"#;
        let counted = |count: u64| json!({ name: count, "confman_watchers": 5 - count });
        check_counters(&counted(1), &counted(2)).unwrap();
        assert!(check_counters(&counted(2), &counted(1)).is_err());
        let refused = BTreeMap::from([("not-found".to_owned(), 2)]);
        check_refusals(&refused, &counted(2)).unwrap();
        assert!(check_refusals(&refused, &counted(1)).is_err());
    }
}
