use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::mem::discriminant;
use std::time::Duration;

use super::Played;
use crate::coverage::{Sort, branches, number_of, sites};
use crate::host::net::Lost;
use crate::laws::Violation;
use crate::schedule::{Operation, Scene, Schedule, What, When};
use crate::sometimes::Point;
use crate::strikes;
use crate::trace::{Trace, moment, short};

/// A search keeps so many runs of each topic, because one takes only some choices of its routines. On a single node, one
/// run has enough steps.
const RUNS_OF_A_TOPIC: u64 = 3;
/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Holds,
    Violated(Violation),
    /// The simulator failed, so there is no result.
    HarnessFailed(String),
    /// Nothing was tested.
    Inconclusive(String),
}

/// The name of the verdict if the simulator failed.
pub const HARNESS_FAILED: &str = "harness failed";

impl Verdict {
    /// A short name.
    pub fn name(&self) -> &'static str {
        match self {
            Verdict::Holds => "holds",
            Verdict::Violated(_) => "violated",
            Verdict::HarnessFailed(_) => HARNESS_FAILED,
            Verdict::Inconclusive(_) => "inconclusive",
        }
    }

    /// The exit code of the process.
    pub fn code(&self) -> u8 {
        match self {
            Verdict::Holds => 0,
            Verdict::Violated(_) => 1,
            Verdict::HarnessFailed(_) => 2,
            Verdict::Inconclusive(_) => 3,
        }
    }
}

/// A completed run.
#[derive(Clone)]
pub struct Report {
    pub schedule: Schedule,
    pub played: Played,
    /// The scenes of the schedule for which the cluster was fit.
    pub scenes: BTreeSet<Scene>,
    pub verdict: Verdict,
    /// The first violation of each law, in the order of detection.
    pub violations: Vec<Violation>,
    /// How often each law was checked.
    pub checks: BTreeMap<&'static str, u64>,
    /// The operations of the clients.
    pub operations: Vec<Operation>,
    /// The messages that were lost because of faults.
    pub lost: Vec<Lost>,
    /// Virtual time.
    pub simulated: Duration,
    /// Real time. Not part of the trace.
    pub took: Duration,
    /// The recorded events, whether or not they were written to a file.
    pub trace: Trace,
}

impl Report {
    /// Simulated seconds per real second.
    pub fn pace(&self) -> f64 {
        self.simulated.as_secs_f64() / self.took.as_secs_f64().max(1e-9)
    }

    /// The schedule of this run, with explicit lists of the operations and lost messages that were drawn.
    pub fn listed(&self) -> Schedule {
        let loses = self.schedule.faults.iter().any(|fault| matches!(fault.what, What::Loss { .. }));
        Schedule { lost: loses.then(|| self.lost.clone()), ..self.schedule.listed(self.operations.clone()) }
    }

    /// The numbers of all that the run has reached. Call it in the process of the run.
    pub fn coverage(&self) -> Vec<u64> {
        let fired = self.schedule.faults.iter().filter(|fault| self.played.faults.contains(&fault.id));
        let aims = fired
            .map(|it| number_of((it.what.name(), if let When::At(at) = &it.when { Some(at.point) } else { None })));
        let names =
            self.trace.warm().into_keys().map(Point::name).chain(self.trace.counts().into_keys()).map(number_of);
        let others = self.trace.outcomes().into_iter().chain(sites::reached().into_iter().map(number_of));
        branches::reached()
            .chain(BTreeSet::from_iter(aims.chain(names).chain(others).chain(self.situations())))
            .collect()
    }

    /// The scenes, the topic, and the other situations with laws of their own. Each scene draws its own course, so it
    /// counts for two kinds of seeds.
    fn situations(&self) -> impl Iterator<Item = u64> {
        let Schedule { seed, theme, liveness, workload, fleets, .. } = &self.schedule;
        let mut all = vec![format!("{theme:?}")];
        all.extend(self.scenes.iter().map(|scene| scene.name()));
        let lasting = liveness.iter().flat_map(|plan| &plan.lasting);
        let of_liveness = lasting.map(|it| Sort::Check.number((discriminant(&it.what), it.seat == 1)));
        let variant = if self.schedule.nodes == 1 { 0 } else { seed % RUNS_OF_A_TOPIC };
        let of_topic = workload.topic.iter().map(move |name| Sort::Check.number((name, variant)));
        let fleets = fleets.iter().flat_map(|fleets| &fleets.all);
        let harms = fleets.clone().filter_map(|it| Some(Sort::Check.number(("harm", discriminant(&it.effect?.harm)))));
        let incidents = fleets.flat_map(|it| &it.incidents).map(|(_, it)| Sort::Check.number(discriminant(it)));
        let named = all.into_iter().map(move |name| Sort::Check.number((name, seed % 2)));
        named.chain(of_liveness).chain(of_topic).chain(harms).chain(incidents)
    }

    /// The verdict, with the command that repeats the run.
    pub fn conclusion(&self, repeat: &str) -> String {
        match &self.verdict {
            Verdict::Holds => "holds".to_owned(),
            Verdict::Violated(violation) => {
                let mut text = violation.to_string();
                for strike in strikes::last_before(self.trace.strikes(), violation.at) {
                    let fault = format!("{} {}", strike.name, strike.members);
                    text += &format!("\n  after {}: {}, at {}", fault.trim_end(), strike.extent(), moment(strike.at));
                }
                for line in self.schedule.unusual() {
                    text += &format!("\n  with {line}");
                }
                format!("{text}\n  repeat: {repeat}")
            }
            Verdict::HarnessFailed(why) => format!("the harness failed: {why}\n  repeat: {repeat}"),
            Verdict::Inconclusive(why) => format!("inconclusive: {why}\n  repeat: {repeat}"),
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Report { schedule, simulated, took, .. } = self;
        let (hash, events) = self.trace.identity();
        let counted = |count: u64, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
        let clients = format!(", {}", counted(schedule.workload.clients, "client"));
        write!(
            f,
            "seed {}: {}{}, {} simulated in {:.2} s ({:.0} times real time), {events} events, hash {}",
            schedule.seed,
            counted(schedule.nodes, "node"),
            if self.operations.is_empty() { String::new() } else { clients },
            moment(*simulated),
            took.as_secs_f64(),
            self.pace(),
            short(hash)
        )
    }
}
