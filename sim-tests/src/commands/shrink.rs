use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use super::child::{Apart, with_file};
use super::failed;
use super::goal::Sought;
use super::origin::Origin;
use super::schedule::commit;
use super::summary::Summary;
use super::swarm::progress::{Progress, span};
use crate::goal::Goal;
use crate::schedule::Schedule;
use crate::shrink::{Failure, Limits, Shrunk, Size, Trial, report, shrink};

const EXIT_CODES: &str = "\
Exit codes:
  0  the smallest schedule that was found is written
  2  the simulator itself failed
  3  there is nothing to shrink: all laws hold, or with --goal the run does not reach it";

/// Find the smallest schedule that violates the same law, or that reaches a goal.
///
/// Removes time, faults, clients, nodes and operations, and simplifies the rest, as long as the same law is violated.
/// Each candidate runs in its own process, with several scheduler seeds. Seeds with a failure of the simulator, and
/// seeds that do not end, can also be shrunk.
#[derive(clap::Args)]
#[command(after_help = EXIT_CODES)]
pub struct Arguments {
    #[command(flatten)]
    origin: Origin,
    #[command(flatten)]
    sought: Sought,
    /// Write the schedule to this file. Default: a file in target/sim-shrunk/
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Stop after this time, and write the best result so far: 90s, 10m
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = humantime::parse_duration)]
    time_budget: Duration,
    /// The number of concurrent runs. Default: the number of cores
    #[arg(long)]
    jobs: Option<usize>,
    /// The number of additional scheduler seeds for each candidate.
    #[arg(long, default_value_t = 2)]
    schedulers: u64,
    /// The limit of real time for each run, in seconds.
    #[arg(long, default_value_t = 60)]
    limit_s: u64,
}

impl Arguments {
    pub fn run(self) -> ExitCode {
        self.sought.warn_of_typo();
        match self.shrink() {
            Ok(code) => code,
            Err(why) => failed(&why),
        }
    }

    fn shrink(&self) -> Result<ExitCode, String> {
        let (from, began) = (self.origin.read()?, Instant::now());
        let limit = Duration::from_secs(self.limit_s);
        let goal = self.sought.goal.as_ref();
        let first = Apart { goal, ..Apart::new(&self.origin, limit) }.run();
        println!("{}: {}", self.origin.name(), outcome(&first, goal));
        let trials = Trials { goal, broken: first.broken(), limit };
        if !trials.accepts(&first) {
            println!("nothing to shrink");
            return Ok(ExitCode::from(3));
        }
        let out = self.out.clone().unwrap_or_else(|| default_out(&self.origin));
        if let Some(folder) = out.parent().filter(|folder| !folder.as_os_str().is_empty()) {
            std::fs::create_dir_all(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        }
        let failure = failure_of(&first);
        let shrunk = self.search(from.clone(), failure.as_ref(), &trials, began);

        let small = Schedule { commit: commit(), ..shrunk.schedule.clone() };
        std::fs::write(&out, small.print()).map_err(|error| format!("{}: {error}", out.display()))?;
        let result = Origin::of_file(&out);
        let last = trials.apart(&result).run();
        let why = if shrunk.minimal { "nothing more can be taken away" } else { "time was up" };
        println!("\n{} runs in {}; {why}", shrunk.trials, span(began.elapsed()));
        println!("  from  {}\n  to    {}", Size::of(&from), Size::of(&small));
        report(&from, &small).iter().for_each(|line| println!("  {line}"));
        println!("\n{}: {}\n  explain: {}", result.name(), outcome(&last, goal), result.make("sim-explain"));
        if !trials.accepts(&last) {
            return Err(
                "the written schedule does not fail again: the run is not a function of its schedule".to_owned()
            );
        }
        Ok(ExitCode::SUCCESS)
    }

    fn search(&self, from: Schedule, failure: Option<&Failure>, trials: &Trials<'_>, began: Instant) -> Shrunk {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let budget = self.time_budget;
        let time_up = || began.elapsed() >= budget;
        let limits = Limits { jobs: self.jobs.unwrap_or(cores), schedulers: self.schedulers, time_up: &time_up };
        let progress = Progress::new();
        let shrunk = shrink(from, failure, trials, &limits, &mut |step| {
            let left = span(budget.saturating_sub(began.elapsed()));
            let share = began.elapsed().as_secs_f64() / budget.as_secs_f64().max(1e-9);
            let (size, runs, pass) = (Size::of(step.best), step.trials, step.pass);
            progress.show(share.min(1.0), format_args!("{size}; {runs} runs, now: {pass}, at most {left} left"));
        });
        progress.clear();
        shrunk
    }
}

/// The conclusion of a run, and what became of its goal.
fn outcome(summary: &Summary, goal: Option<&Goal>) -> String {
    match (&summary.symptom, goal) {
        (Some(symptom), _) => format!("{}\n{symptom}", summary.conclusion),
        (None, Some(goal)) => format!("{}\n{}", summary.conclusion, goal.missed()),
        (None, None) => summary.conclusion.clone(),
    }
}

/// The symptom of a run, or else its first violation.
fn failure_of(summary: &Summary) -> Option<Failure> {
    let (at_s, causes) = match &summary.symptom {
        Some(symptom) => (symptom.at.as_secs_f64(), Vec::from_iter(symptom.operation.clone())),
        None => (*summary.laws.get(summary.law.as_ref()?)?, summary.causes.clone()),
    };
    Some(Failure { at_ms: ((at_s - summary.began_s) * 1_000.0) as u64, fired: summary.fired.clone(), causes })
}

fn default_out(origin: &Origin) -> PathBuf {
    let name = match (&origin.schedule, origin.seed) {
        (Some(path), _) => path.file_stem().unwrap_or_default().to_string_lossy().into_owned(),
        (None, seed) => format!("seed-{}", seed.unwrap_or_default()),
    };
    Path::new("target/sim-shrunk").join(format!("{name}-small.json"))
}

/// Runs each schedule in its own process.
struct Trials<'a> {
    goal: Option<&'a Goal>,
    /// What the first run has broken. It counts only without a goal.
    broken: Option<String>,
    limit: Duration,
}

impl Trials<'_> {
    fn apart<'a>(&'a self, origin: &'a Origin) -> Apart<'a> {
        Apart { goal: self.goal, ..Apart::new(origin, self.limit) }
    }

    /// Whether a run still shows what is being shrunk.
    fn accepts(&self, summary: &Summary) -> bool {
        match self.goal {
            Some(_) => summary.symptom.is_some(),
            None => self.broken.is_some() && summary.broken() == self.broken,
        }
    }
}

impl Trial for Trials<'_> {
    fn breaks(&self, schedule: &Schedule) -> bool {
        let summary = with_file(schedule, |origin| self.apart(origin).run());
        summary.is_ok_and(|summary| self.accepts(&summary))
    }

    fn listed(&self, schedule: &Schedule) -> Option<Schedule> {
        let path = tempfile::NamedTempFile::new().ok()?.into_temp_path();
        with_file(schedule, |origin| Apart { listed: Some(&path), ..self.apart(origin) }.run()).ok()?;
        let listed = Schedule::read(&path).ok()?;
        // Keep the commit, so that schedules with the same content are equal.
        Some(Schedule { commit: schedule.commit.clone(), ..listed })
    }
}

#[cfg(test)]
mod tests {
    use super::super::origin::Forced;
    use super::*;

    #[test]
    fn what_is_broken_is_the_law_or_else_the_simulator() {
        let with = |verdict: &str, law: Option<&str>| {
            Summary { verdict: verdict.to_owned(), law: law.map(str::to_owned), ..Summary::default() }.broken()
        };
        assert_eq!(with("holds", None), None);
        assert_eq!(with("inconclusive", None), None);
        assert_eq!(with("violated", Some("a law")).as_deref(), Some("a law"));
        assert_eq!(with("harness failed", None).as_deref(), Some("harness failed"));
        assert_eq!(with("did not end", None).as_deref(), Some("did not end"));
    }

    #[test]
    fn what_is_found_has_the_name_of_where_it_comes_from() {
        let out = |origin| default_out(&origin).display().to_string();
        assert_eq!(out(Forced::default().seed(42)), "target/sim-shrunk/seed-42-small.json");
        assert_eq!(out(Origin::of_file("some/where/name.json")), "target/sim-shrunk/name-small.json");
    }
}
