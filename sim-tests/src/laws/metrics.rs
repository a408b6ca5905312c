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

/// The requests that each process has got.
#[derive(Default)]
pub struct Refusals(BTreeMap<Process, Refused>);

#[derive(Default)]
struct Refused {
    by_slug: BTreeMap<String, u64>,
    /// The requests without a complete response, or whose error names no problem. The node may have counted each.
    unknown: u64,
}

impl Refusals {
    /// Records a response. `slug` is empty unless its body is a problem.
    pub fn add(&mut self, process: &Incarnation, status: u16, slug: &str) {
        let refused = self.0.entry((process.node, process.number)).or_default();
        if !slug.is_empty() {
            *refused.by_slug.entry(slug.to_owned()).or_default() += 1;
        }
        if status < 300 || !slug.is_empty() {
            refused.unknown = refused.unknown.saturating_sub(1);
        }
    }
}

/// The last samples of each process.
#[derive(Default)]
pub struct Scrapes(BTreeMap<Process, Value>);

impl Laws {
    pub fn request_arrives(&self, process: &Incarnation) {
        self.lock().refusals.0.entry((process.node, process.number)).or_default().unknown += 1;
    }

    /// Checks the metrics that a node has in this state of group 0.
    pub fn scrape(&self, process: &Incarnation, seen: &Observation, has_groups: bool, text: &str) {
        let key = (process.node, process.number);
        let now = samples(text);
        let mut inner = self.lock();
        let before = inner.scrapes.0.insert(key, now.clone()).unwrap_or_default();
        let checked = check_gauges(seen, has_groups, &now)
            .and(check_counters(&before, &now))
            .and(inner.refusals.0.get(&key).map_or(Ok(()), |refused| check_refusals(refused, &now)))
            .and(confidential::check_report(process.node, "its metrics", text.as_bytes()));
        let about = inner.trace.last_of(process.node);
        let checked = checked.map_err(|what| format!("node {}: {what}", process.node));
        inner.check(elapsed(), NAME, checked, about.as_slice());
    }
}

fn check_gauges(seen: &Observation, has_groups: bool, samples: &Value) -> Result<(), String> {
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
    if has_groups && seen.ready {
        Ok(())
    } else {
        check_has(&json!({ "confman_ready": u64::from(seen.ready) }), samples)
    }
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

fn check_refusals(Refused { by_slug, unknown }: &Refused, samples: &Value) -> Result<(), String> {
    let all = samples.as_object().into_iter().flatten();
    let counted: u64 = all
        .filter(|(name, _)| name.starts_with("confman_requests_refused_total"))
        .filter_map(|(_, n)| n.as_u64())
        .sum();
    let most = unknown + by_slug.values().sum::<u64>();
    if counted > most {
        return Err(format!("it has refused at most {most} requests, and has counted {counted}"));
    }
    for (slug, count) in by_slug {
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
        let refused = Refused { by_slug: [("not-found".to_owned(), 2)].into(), unknown: 1 };
        check_refusals(&refused, &counted(2)).unwrap();
        assert!(check_refusals(&refused, &counted(1)).is_err());
        assert!(check_refusals(&refused, &counted(4)).is_err());
    }
}
