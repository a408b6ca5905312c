use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::coverage::sites::{self, Site};
use crate::exemptions::Counts;
use crate::goal::Symptom;
use crate::host::meter::Cost;
pub use crate::run::HARNESS_FAILED;
use crate::run::Report;
use crate::schedule::Feature;
use crate::trace::Checkpoint;

/// The verdict for a run that its watchdog stopped, because it reached its limit of real time.
pub const DID_NOT_END: &str = "did not end";

/// The result of a run in its own process, printed as one line of JSON.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    pub seed: u64,
    /// The name of the verdict.
    pub verdict: String,
    /// The first violated law, if any.
    pub law: Option<String>,
    /// The time of the first violation of each law, in seconds of virtual time.
    pub laws: BTreeMap<String, f64>,
    /// The start of the faults in seconds of virtual time, and those that have started.
    pub began_s: f64,
    pub fired: BTreeSet<u64>,
    /// See [`Violation::causes`](crate::laws::Violation::causes).
    pub causes: Vec<String>,
    /// Only with `--goal`, if it was reached.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub symptom: Option<Symptom>,
    /// The names of its features, and of its splits and moves.
    pub features: BTreeSet<String>,
    /// A measure of its processor time that is the same in each process.
    pub work: u64,
    /// Only with `--coverage`: the numbers of the branches and outcomes that it has reached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub coverage: Vec<u64>,
    /// The operations that the clients of the workload have begun during the faults.
    pub disturbed_operations: usize,
    pub conclusion: String,
    pub nodes: u64,
    pub simulated_s: f64,
    pub took_s: f64,
    /// Processor time. Unlike `took_s`, it does not depend on other load of the machine.
    pub cpu_s: f64,
    pub hash: String,
    pub events: u64,
    /// The number of faults by kind.
    pub faults: BTreeMap<String, u64>,
    /// The other counts.
    pub counts: BTreeMap<String, u64>,
    /// The responses by kind, with their excuses.
    pub responses: Counts,
    /// The number of times each coverage point was reached.
    pub warm: BTreeMap<String, u64>,
    /// The log statements that were reached.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reached: BTreeSet<Site>,
    /// Only with `--checkpoints`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checkpoints: Vec<Mark>,
}

/// A [`Checkpoint`] for JSON, which has no 128-bit numbers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    pub events: u64,
    pub hash: String,
}

impl From<Checkpoint> for Mark {
    fn from(Checkpoint { events, hash }: Checkpoint) -> Mark {
        Mark { events, hash: format!("{hash:032x}") }
    }
}

impl Summary {
    /// The result of a completed run. `repeat` is the command that repeats it.
    pub fn of(report: &Report, repeat: &str) -> Summary {
        let (hash, events) = report.trace.identity();
        let scheduled: BTreeSet<&str> = report.schedule.faults.iter().map(|fault| fault.what.name()).collect();
        let counted = report.trace.counts().into_iter().map(|(name, count)| (name.to_owned(), count));
        let (faults, counts) = counted.partition(|(name, _)| scheduled.contains(name.as_str()));
        let warm = report.trace.warm().into_iter().map(|(point, count)| (point.name().to_owned(), count));
        let features = Feature::value_variants().iter().filter(|feature| feature.is_in(&report.schedule));
        let steps = report.schedule.groups.iter().flat_map(|plan| &plan.steps);
        Summary {
            seed: report.schedule.seed,
            verdict: report.verdict.name().to_owned(),
            law: report.violations.first().map(|violation| violation.law.to_owned()),
            laws: report.violations.iter().map(|v| (v.law.to_owned(), v.at.as_secs_f64())).collect(),
            began_s: report.played.began.as_secs_f64(),
            fired: report.played.faults.clone(),
            causes: report.violations.first().map(|violation| violation.causes.clone()).unwrap_or_default(),
            symptom: report.trace.symptom(),
            features: features
                .map(|feature| feature.name())
                .chain(steps.map(|step| step.change.name().to_owned()))
                .collect(),
            work: Cost::work(),
            coverage: Vec::new(),
            disturbed_operations: report.operations.iter().filter(|it| it.at_ms.is_some()).count(),
            conclusion: report.conclusion(repeat),
            nodes: report.schedule.nodes,
            simulated_s: report.simulated.as_secs_f64(),
            took_s: report.took.as_secs_f64(),
            cpu_s: cpu_time().as_secs_f64(),
            hash: format!("{hash:032x}"),
            events,
            faults,
            counts,
            responses: report.trace.responses(),
            warm: warm.collect(),
            reached: sites::reached(),
            checkpoints: Vec::new(),
        }
    }

    /// The result of a run without a report.
    pub fn without_report(seed: u64, verdict: &str, why: &str, repeat: &str) -> Summary {
        Summary {
            seed,
            verdict: verdict.to_owned(),
            conclusion: format!("{verdict}: {}\n  repeat: {repeat}", why.trim()),
            ..Summary::default()
        }
    }

    /// The name of the violated law, or the verdict if the simulator failed.
    pub fn broken(&self) -> Option<String> {
        match self.verdict.as_str() {
            "holds" | "inconclusive" => None,
            verdict => Some(self.law.clone().unwrap_or_else(|| verdict.to_owned())),
        }
    }

    /// The conclusion without the command that repeats the run.
    pub fn finding(&self) -> &str {
        self.conclusion.split("\n  repeat: ").next().unwrap_or_default()
    }

    pub fn print(&self) -> String {
        serde_json::to_string(self).expect("plain data has a JSON form")
    }
}

/// The processor time that this process has used.
pub(super) fn cpu_time() -> Duration {
    // madsim replaces `clock_gettime`.
    // SAFETY: zeros are a valid `rusage`, and getrusage(2) only writes to it.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_SELF, &raw mut usage);
        usage
    };
    let time = |it: libc::timeval| Duration::from_secs(it.tv_sec as u64) + Duration::from_micros(it.tv_usec as u64);
    time(usage.ru_utime) + time(usage.ru_stime)
}
