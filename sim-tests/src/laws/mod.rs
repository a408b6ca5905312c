//! The laws: properties that must hold in every run. Each file has one law and its source.

pub mod addresses;
pub mod applications;
pub mod audit;
pub mod clients;
pub mod clocks;
pub mod culprit;
pub mod cut_off;
pub mod damage;
pub mod deaths;
pub mod disks;
pub mod drills;
pub mod durable;
pub mod emptied;
pub mod erasure;
mod expected;
pub mod expiry;
pub mod failover;
pub mod fleets;
pub mod groups;
pub mod handover;
pub mod hangs;
mod history;
pub mod hooks;
pub mod leaders;
pub mod leftovers;
pub mod linearizable;
pub mod links;
pub mod liveness;
pub mod members;
pub mod metrics;
pub mod mistakes;
pub mod old_data;
pub mod plain_text;
pub mod progress;
pub mod prompt;
pub mod quorum;
pub mod read_index;
pub mod ready;
mod record;
pub mod recovered;
pub mod recovery;
pub mod renames;
pub mod reports;
pub mod responses;
pub mod rest;
pub mod restored;
pub mod resumed;
pub mod retention;
pub mod rollouts;
pub mod rows;
pub mod secrets;
pub mod served;
pub mod sessions;
pub mod sizes;
pub mod state;
pub mod stopped;
pub mod storage;
mod story;
pub mod strangers;
pub mod tickets;
pub mod timers;
pub mod tokens;
pub mod traces;
pub mod unavailable;
pub mod undisturbed;
pub mod upgrade;
pub mod votes;
pub mod waiting;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::{GroupId, Level, LogId};
pub use history::Ending;
pub use record::History;
use tokio::sync::oneshot;

use crate::observation::Observation;
use crate::runtime::cause;
use crate::trace::{Member, Trace, moment};
use crate::world::Incarnation;

/// Laws that detect the consequence of a fault, and cannot name the request or message that caused it.
const CONSEQUENCES: [&str; 5] = [hangs::ENDS, served::NAME, deaths::NAME, state::NAME, progress::NAME];

/// The result of a check of several laws: the one that is violated, and how.
type Judged = Result<(), (&'static str, String)>;

/// A violation of a law.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub law: &'static str,
    pub at: Duration,
    /// The observed behavior, with the nodes and operations.
    pub what: String,
    /// The operations on which a wrong response depends, and then its own.
    pub causes: Vec<String>,
}

impl fmt::Display for Violation {
    /// The title is the first line of what went wrong.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (title, details) = self.what.split_at(self.what.find('\n').unwrap_or(self.what.len()));
        write!(f, "VIOLATED: {title}\n  law: {}, at {}{details}", self.law, moment(self.at))
    }
}

/// The laws that are checked during a run.
#[derive(Clone, Default)]
pub struct Laws(Arc<Mutex<Inner>>);

/// Whether a run continues after a violation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AfterViolation {
    /// Stop at the first violation.
    #[default]
    Stop,
    /// Continue, to learn which other laws detect the same bug.
    GoOn,
}

#[derive(Default)]
struct Inner {
    leaders: leaders::OneLeaderPerTerm,
    members: members::AskedFor,
    progress: progress::NothingGoesBack,
    state: state::EqualState,
    upgrade: upgrade::NotTooEarly,
    votes: votes::OneVotePerTerm,
    durable: durable::Durable,
    first_level: Level,
    replicas: groups::Replicas,
    group_votes: BTreeMap<GroupId, votes::OneVotePerTerm>,
    questions: waiting::Questions,
    acknowledgments: responses::age::Acknowledgments,
    credentials: responses::times::Credentials,
    circumstances: unavailable::Circumstances,
    refusals: metrics::Refusals,
    scrapes: metrics::Scrapes,
    /// How often each law was checked.
    checks: BTreeMap<&'static str, u64>,
    /// The first violation of each law, in the order of detection.
    violations: Vec<Violation>,
    /// For the report of a violation.
    model: Option<crate::model::Model>,
    after: AfterViolation,
    trace: Trace,
}

impl Laws {
    /// The laws of a run that is recorded in `trace`.
    pub fn new(trace: Trace, after: AfterViolation) -> Laws {
        Laws(Arc::new(Mutex::new(Inner { trace, after, ..Inner::default() })))
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// A node has sent a question to a replica on another node.
    pub fn question(&self, at: Duration, node: u64, group: GroupId) {
        self.lock().questions.sent(node, group, at);
    }

    pub fn take_questions(&self) -> waiting::Questions {
        std::mem::take(&mut self.lock().questions)
    }

    /// Records the state of all nodes.
    pub fn sample(&self, at: Duration, sample: unavailable::Sample) {
        self.lock().circumstances.samples.add(at, sample);
    }

    /// Checks the state that a node reports. `gained` is the most time that a fast clock has gained.
    pub fn observe(&self, at: Duration, gained: Duration, process: &Incarnation, seen: &Observation) {
        let mut inner = self.lock();
        let inner = &mut *inner;
        let running = at.saturating_sub(process.booted);
        // Check all of them, also after a violation: a run may continue to learn which laws detect a bug.
        let checked = [
            (leaders::NAME, inner.leaders.observe(process.node, seen)),
            (progress::NAME, inner.progress.observe(process.node, process.number, seen)),
            (votes::NAME, inner.votes.observe(process.node, process.number, seen)),
            (members::NAME, inner.members.observe(process.node, seen)),
            (state::NAME, inner.state.observe(process.node, seen)),
            (upgrade::EARLY, inner.upgrade.observe(process.node, running, gained, seen)),
            (old_data::UNSERVED, old_data::check_ready(process.node, seen)),
            (ready::NAME, ready::check(process.node, seen, inner.first_level)),
        ];
        let last_event = inner.trace.last_of(process.node);
        for (law, checked) in checked {
            // No event of a node shows who leads, or who the members are.
            let about = last_event.filter(|_| law != leaders::NAME && law != members::NAME);
            inner.check(at, law, checked, about.as_slice());
        }
        let judged = inner.durable.of(GroupId::MAIN).observe(process.node, seen);
        inner.check_all(at, &durable::OF_STATES, judged, last_event.as_slice());
    }

    /// A node voted for a candidate in a term.
    pub fn vote(&self, at: Duration, voter: u64, term: u64, candidate: u64) {
        let mut inner = self.lock();
        let of_group = match LogId::new(term, 0).group() {
            GroupId::MAIN => &mut inner.votes,
            group => inner.group_votes.entry(group).or_default(),
        };
        let checked = of_group.vote(voter, term, candidate);
        // The message with the vote.
        let about = cause::current();
        inner.check(at, votes::NAME, checked, about.as_slice());
    }

    /// Completes with the voter when the next vote reaches its candidate.
    pub fn next_vote(&self) -> oneshot::Receiver<u64> {
        self.lock().votes.next_vote()
    }

    /// Records the result of a law that was checked elsewhere.
    pub fn judge(&self, at: Duration, law: &'static str, judged: Result<(), String>) {
        self.lock().check(at, law, judged, &[]);
    }

    /// How often each law has been checked.
    pub fn checks(&self) -> BTreeMap<&'static str, u64> {
        self.lock().checks.clone()
    }

    /// The first violation of each law so far, in the order of detection.
    pub fn violations(&self) -> Vec<Violation> {
        self.lock().violations.clone()
    }

    /// Whether the run should stop because of a violation.
    pub fn stop_the_run(&self) -> bool {
        let inner = self.lock();
        inner.after == AfterViolation::Stop && !inner.violations.is_empty()
    }
}

impl Inner {
    /// Records the result of a check. The events `about` of the trace show a violation.
    fn check(&mut self, at: Duration, law: &'static str, checked: Result<(), String>, about: &[u64]) {
        self.check_all(at, &[law], checked.map_err(|what| (law, what)), about);
    }

    /// The same for one check of several laws. Its error names the violated one.
    fn check_all(&mut self, at: Duration, laws: &[&'static str], checked: Judged, about: &[u64]) {
        for law in laws {
            *self.checks.entry(law).or_default() += 1;
        }
        let Err((law, what)) = checked else { return };
        self.record(Violation { law, at, what, causes: Vec::new() }, about);
    }

    fn record(&mut self, violation: Violation, about: &[u64]) {
        let Violation { law, at, ref what, .. } = violation;
        if self.violations.iter().any(|violation| violation.law == law) {
            return;
        }
        let members = [
            ("law", Member::Text(law)),
            ("about", Member::Events(about)),
            ("expected", Member::Text(expected::expected(law))),
            ("seen", Member::Text(what)),
            ("atUs", Member::Number(at.as_micros() as u64)),
            ("consequence", Member::Flag(true)),
        ];
        let told = if CONSEQUENCES.contains(&law) { &members[..] } else { &members[..5] };
        self.trace.of_run("violation", told, format_args!(""));
        self.violations.push(violation);
    }
}
