//! Whenever a node has all that it needs to answer a waiting request, it answers within a bounded time. This also holds
//! during faults, except those of the node's own process or disk. The time of reads of its store does not count.
//!
//! Confman's own law. It detects a waiter that is not woken, even if a later write or a timeout ends its wait.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use axum::http::{Request, StatusCode};
use confman::base::{GroupId, LogId};

pub const NAME: &str = "a node that can answer does so at once";

/// Enough for the slowest disk without faults to write a table.
pub const WITHIN: Duration = Duration::from_millis(250);
/// A replica that has not reported for this time has ended.
const REPORTS_WITHIN: Duration = Duration::from_millis(25);

/// What a node needs for a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// It has applied this entry.
    Applied(LogId),
    /// It has applied this entry, which it has proposed for the request.
    Proposed(LogId),
}

impl Needs {
    pub fn entry(self) -> LogId {
        let (Needs::Applied(entry) | Needs::Proposed(entry)) = self;
        entry
    }

    /// For a request that is answered from one group. `None` if the response also depends on other nodes or on a clock.
    /// `version` is that of the response.
    pub fn of<B>(request: &Request<B>, status: StatusCode, version: Option<LogId>) -> Option<Needs> {
        let (path, query) = (request.uri().path(), request.uri().query().unwrap_or_default());
        if !request.method().is_safe() {
            let is_of_entries = path.starts_with("/api/v1/config/") || path == "/api/v1/txn";
            // A repeated write has the version of its first attempt, and needs a later entry.
            let may_be_repeated = request.headers().contains_key("idempotency-key");
            // A dry run needs a read index.
            let is_dry_run = query.contains("dryRun=");
            return version
                .filter(|_| is_of_entries && !may_be_repeated && !is_dry_run && !status.is_server_error())
                .map(Needs::Proposed);
        }
        let header = |name| request.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let is_linearizable = query.contains("linearizable") || header("x-confman-consistency") == "linearizable";
        // A comparison can need two groups.
        let waits_for_more = query.contains("cursor=")
            || query.contains("against=")
            || query.contains(['Z', ','])
            || query.contains("%3A");
        let is_of_entries = path.starts_with("/api/v1/config/") || path.starts_with("/api/v1/diff/");
        if !is_of_entries || is_linearizable || waits_for_more || !header("x-confman-session").is_empty() {
            return None;
        }
        let values = query.split(['&', '=']).chain([header("x-confman-min-version")]);
        let named = Vec::from_iter(values.filter_map(|value| value.parse::<LogId>().ok()));
        // A read that names another group is linearizable.
        let group = version.or(named.first().copied())?.group();
        let is_of_one_group = named.iter().all(|revision| revision.group() == group);
        let index = named.iter().map(|revision| revision.index).max().unwrap_or_default();
        let term = named.iter().map(|revision| revision.term).max().unwrap_or(group.base_term());
        is_of_one_group.then_some(Needs::Applied(LogId { term, index }))
    }
}

/// What the replicas have applied, and when.
#[derive(Default)]
pub struct Waits(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    replicas: BTreeMap<(u64, GroupId), Replica>,
    late: Option<String>,
}

/// A replica since the last time that it could not work.
struct Replica {
    reported: Duration,
    /// The term in which it leads.
    leads: Option<u64>,
    /// The time that its node has spent on reads of stores.
    read_for: Duration,
    /// The time at which it had applied each entry, with `read_for` at that time. Oldest first.
    applied: Vec<(Duration, LogId, Duration)>,
}

impl Waits {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// A replica that can work has applied this entry.
    pub fn observe(&self, at: Duration, node: u64, applied: LogId, leads: Option<u64>, read_for: Duration) {
        let replicas = &mut self.lock().replicas;
        let replica = replicas.entry((node, applied.group())).or_insert(Replica {
            reported: at,
            leads,
            read_for,
            applied: Vec::new(),
        });
        if at > replica.reported + REPORTS_WITHIN {
            replica.applied.clear();
        }
        if replica.applied.last().is_none_or(|(_, last, _)| *last != applied) {
            replica.applied.push((at, applied, read_for));
        }
        (replica.reported, replica.leads, replica.read_for) = (at, leads, read_for);
    }

    /// A node responds at `at` to a request that has waited since `since`.
    pub fn answered(&self, node: u64, (since, at): (Duration, Duration), needs: Needs, request: &str) {
        let (inner, needed) = (&mut *self.lock(), needs.entry());
        let replica = inner.replicas.get(&(node, needed.group())).filter(|it| at <= it.reported + REPORTS_WITHIN);
        let Some(Replica { leads, applied, read_for, .. }) = replica else { return };
        let has_it = |(_, applied, _): &&(_, LogId, _)| applied.index >= needed.index && applied.term >= needed.term;
        let Some(&(applied_at, _, read_then)) = applied.iter().find(has_it) else { return };
        // A request that came before the replica has gone to another node.
        if needed.group() != GroupId::MAIN && applied[0].0 > since {
            return;
        }
        // A follower also needs the response of the leader.
        if matches!(needs, Needs::Proposed(_)) && *leads != Some(needed.term.0) {
            return;
        }
        let waited = at.saturating_sub(since.max(applied_at));
        let read_before =
            applied.iter().rfind(|(at, ..)| *at <= since).map_or(read_then, |(.., read)| read_then.max(*read));
        if waited > WITHIN + read_for.saturating_sub(read_before) {
            inner.late.get_or_insert(format!(
                "node {node} could answer {request} with {needed}, and did so {waited:?} later"
            ));
        }
    }

    /// Fails if a response was late.
    pub fn check(&self) -> Result<(), String> {
        self.lock().late.take().map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    /// Node 1 leads term 1, and applies entry 5 after a second. It cannot work during `pause`.
    fn judge(needs: Needs, (since, at): (u64, u64), pause: std::ops::Range<u64>) -> Result<(), String> {
        let waits = Waits::default();
        for now in (0..=at).step_by(10).filter(|now| !pause.contains(now)) {
            waits.observe(ms(now), 1, LogId::new(1, if now < 1_000 { 4 } else { 5 }), Some(1), Duration::ZERO);
        }
        waits.answered(1, (ms(since), ms(at)), needs, "the request");
        waits.check()
    }

    #[test]
    fn a_response_is_late_only_after_the_node_had_its_entry_and_could_work() {
        for needs in [Needs::Applied(LogId::new(1, 5)), Needs::Proposed(LogId::new(1, 5))] {
            assert_eq!(judge(needs, (0, 1_200), 0..0), Ok(()));
            assert!(judge(needs, (0, 1_300), 0..0).unwrap_err().contains("300ms later"));
            assert_eq!(judge(needs, (0, 2_000), 1_100..1_900), Ok(()));
        }
        assert_eq!(judge(Needs::Applied(LogId::new(1, 6)), (0, 5_000), 0..0), Ok(()));
        assert_eq!(judge(Needs::Proposed(LogId::new(0, 3)), (0, 5_000), 0..0), Ok(()));
    }

    #[test]
    fn a_read_needs_the_newest_revision_that_it_names() {
        let needs = |query: &str| {
            let request = Request::get(format!("/api/v1/config/a?{query}")).header("x-confman-min-version", "2:7");
            Needs::of(&request.body(()).unwrap(), StatusCode::OK, Some(LogId::new(2, 20)))
        };
        assert_eq!(needs("at=1:3"), Some(Needs::Applied(LogId::new(2, 7))));
        assert_eq!(needs("at=2:9"), Some(Needs::Applied(LogId::new(2, 9))));
        for query in ["consistency=linearizable", "at=2026-01-01T00:00:00Z", "at=1099511627778:61"] {
            assert_eq!(needs(query), None, "{query}");
        }
    }
}
