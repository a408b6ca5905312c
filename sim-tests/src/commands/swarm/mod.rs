//! `sim swarm`: runs many seeds, each in its own process.

mod excuses;
mod pairs;
pub mod progress;
pub mod seeds;
mod table;
mod tally;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use progress::{Progress, line, span};
use seeds::{Plan, first_of, today};
use serde::Serialize;
use tally::Tally;

use super::child::Apart;
use super::failed;
use super::origin::{Forced, Origin};
use super::schedule::commit;
use super::summary::{DID_NOT_END, HARNESS_FAILED, Summary};
use crate::coverage::sites;
use crate::schedule::{GROUP_SEEDS, LIVENESS_SEEDS, Schedule};

/// The maximum number of seeds to keep as files for each law or other failure.
const KEPT_EACH: u64 = 3;
/// The limits of the exemptions are for the usual mix, which takes this many seeds.
const PLAIN_SEEDS_MIN: u64 = 100;
/// The number of events to keep from the trace of a seed that does not end, before and after the point where it
/// stopped.
const LAST_EVENTS: u64 = 100_000;

const EXIT_CODES: &str = "\
Exit codes:
  0  all laws held in all seeds
  1  a law was violated, or an exemption excuses too many responses
  2  the simulator itself failed
  3  nothing can be concluded: a seed did not end, or not all seeds that were asked for were run in the time given, or no
     seed tried anything, or (with --cold-fails) a coverage point stayed cold";

/// Run many seeds on all cores, each in its own process.
#[derive(clap::Args)]
#[command(after_help = EXIT_CODES)]
pub struct Arguments {
    /// The number of seeds. Default: as many as the time permits
    #[arg(long, value_name = "N", required_unless_present = "time_budget")]
    seeds: Option<u64>,
    /// The first seed.
    #[arg(long, value_name = "N", default_value_t = 0, conflicts_with = "fresh")]
    from: u64,
    /// Use seeds that start with the current date (UTC), so that each day has new ones.
    #[arg(long)]
    fresh: bool,
    /// Use only seeds with splits and moves of Raft groups: add 10^15 to each seed
    #[arg(long)]
    groups: bool,
    /// Use only seeds in liveness mode, in which faults stay: add 5 * 10^15 to each seed
    #[arg(long, conflicts_with = "groups")]
    liveness: bool,
    #[command(flatten)]
    forced: Forced,
    /// Start no more seeds after this time: 90s, 10m, 8h
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
    time_budget: Option<Duration>,
    /// The number of concurrent runs. Default: the number of cores
    #[arg(long)]
    jobs: Option<usize>,
    /// The limit of real time for each seed, in seconds.
    #[arg(long, default_value_t = super::LIMIT_S)]
    limit_s: u64,
    /// Stop at the first seed that violates a law.
    #[arg(long)]
    until_violated: bool,
    /// Continue each run after a violation, and count every violated law.
    #[arg(long)]
    all_laws: bool,
    /// Fail if a coverage point was not reached. List all unreached coverage points, log statements and pairs.
    #[arg(long)]
    cold_fails: bool,
    /// Keep the schedules and results of failed seeds in this folder, for the first failures of each law.
    #[arg(long, value_name = "DIR")]
    failures: Option<PathBuf>,
    /// Also write the summary to this file, as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

/// The content of the `--json` file.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Written<'a> {
    from: u64,
    seeds: Option<u64>,
    took_s: f64,
    #[serde(flatten)]
    tally: &'a Tally,
}

impl Arguments {
    pub fn run(self) -> ExitCode {
        let from = if self.fresh {
            let first = first_of(today());
            println!("fresh seeds of {}: again with --from {first}", today());
            first
        } else {
            self.from
        };
        let only = self.groups.then_some(GROUP_SEEDS).or(self.liveness.then_some(LIVENESS_SEEDS));
        let from = only.filter(|only| !only.contains(&from)).map_or(from, |only| from.saturating_add(only.start));
        if let Err(why) = self.forced.check(from) {
            return failed(&why);
        }
        if let Some(folder) = &self.failures
            && let Err(error) = std::fs::create_dir_all(folder)
        {
            return failed(&format!("{}: {error}", folder.display()));
        }
        let plan = Plan { from, seeds: self.seeds, budget: self.time_budget };
        let began = Instant::now();
        let tally = self.run_all(&plan);
        let took = began.elapsed();
        print!("{}", table::table(&tally, took, self.cold_fails));
        let caught = self.until_violated && tally.count("violated") > 0;
        let missing = if caught { 0 } else { plan.missing(tally.done) };
        if missing > 0 {
            println!("  {missing} seeds were NOT RUN: time was up after {}", span(took));
        }
        if let Some(path) = &self.json {
            let written = Written { from, seeds: self.seeds, took_s: took.as_secs_f64(), tally: &tally };
            let text = serde_json::to_string_pretty(&written).expect("plain data has a JSON form") + "\n";
            if let Err(error) = std::fs::write(path, text) {
                return failed(&format!("{}: {error}", path.display()));
            }
        }
        if let Some(seed) = tally.laws.values().filter_map(|seeds| seeds.first()).min() {
            println!("{}", self.forced.seed(*seed).next_steps());
        }
        let is_plain = self.forced.argument().is_none() && from < GROUP_SEEDS.start && tally.done >= PLAIN_SEEDS_MIN;
        let overused = excuses::overused(&tally.responses);
        if is_plain && !overused.is_empty() {
            println!("VIOLATED: these exemptions excuse too many responses: {}", overused.join(", "));
            return ExitCode::from(1);
        }
        ExitCode::from(tally.code(missing > 0, self.cold_fails))
    }

    fn run_all(&self, plan: &Plan) -> Tally {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let shared = Mutex::new((0, Tally::of_source(sites::all(&source))));
        let lock = || shared.lock().expect("no panic under this lock");
        let (began, progress) = (Instant::now(), Progress::new());
        let next = || {
            let (begun, tally) = &mut *lock();
            let enough = self.until_violated && tally.count("violated") > 0;
            let seed = plan.next(*begun, began.elapsed()).filter(|_| !enough);
            *begun += u64::from(seed.is_some());
            seed
        };
        let work = || {
            while let Some(seed) = next() {
                let mut summary = self.apart(&self.forced.seed(seed)).run();
                if summary.verdict == DID_NOT_END {
                    self.trace_of_unending(seed, &mut summary);
                }
                if summary.verdict != "holds" {
                    progress.say(format_args!("seed {seed}: {}", summary.conclusion));
                }
                let (_, tally) = &mut *lock();
                if let Err(why) = self.keep(&summary, tally) {
                    progress.say(format_args!("seed {seed}: not kept: {why}"));
                }
                tally.add(&summary);
                let (done, elapsed) = (tally.done, began.elapsed());
                let violated = match tally.count("violated") {
                    0 => String::new(),
                    count => format!(", {count} VIOLATED"),
                };
                let said = line(done, plan.seeds, elapsed, plan.left(done, elapsed));
                progress.show(plan.progress(done, elapsed), format_args!("{said}{violated}"));
            }
        };
        std::thread::scope(|scope| {
            for _ in 0..self.jobs.unwrap_or(cores).max(1) {
                scope.spawn(work);
            }
        });
        progress.clear();
        shared.into_inner().expect("no panic under this lock").1
    }

    fn apart<'a>(&self, origin: &'a Origin) -> Apart<'a> {
        let limit = Duration::from_secs(self.limit_s);
        Apart { all_laws: self.all_laws, ..Apart::new(origin, limit) }
    }

    /// Runs a seed that did not end again, and writes the last events of its trace.
    fn trace_of_unending(&self, seed: u64, summary: &mut Summary) {
        let folder = self.failures.clone().unwrap_or_else(std::env::temp_dir);
        let path = folder.join(format!("seed-{seed}.jsonl"));
        let events = summary.events.saturating_sub(LAST_EVENTS)..summary.events.saturating_add(LAST_EVENTS);
        let origin = self.forced.seed(seed);
        let again = Apart { trace: Some((&path, events)), ..self.apart(&origin) }.run();
        let said = match again.verdict.as_str() {
            DID_NOT_END => format!("\n  trace of its last {LAST_EVENTS} events: {}", path.display()),
            other => format!("\n  run once more it came to: {other}; trace: {}", path.display()),
        };
        summary.conclusion += &said;
    }

    /// Writes the schedule and the result of a failed seed to files.
    fn keep(&self, summary: &Summary, before: &Tally) -> Result<(), String> {
        let (Some(folder), seed) = (&self.failures, summary.seed) else { return Ok(()) };
        let kept = match (summary.verdict.as_str(), &summary.law) {
            ("violated", Some(law)) => before.laws.get(law).map_or(0, |seeds| seeds.len() as u64),
            (DID_NOT_END | HARNESS_FAILED, _) => before.count(&summary.verdict),
            _ => return Ok(()),
        };
        if kept >= KEPT_EACH {
            return Ok(());
        }
        let write = |path: &Path, text: &str| {
            std::fs::write(path, text).map_err(|error| format!("{}: {error}", path.display()))
        };
        write(
            &folder.join(format!("seed-{seed}.json")),
            &Schedule { commit: commit(), ..self.forced.seed(seed).read()? }.print(),
        )?;
        write(&folder.join(format!("seed-{seed}.txt")), &format!("seed {seed}: {}\n", summary.conclusion))
    }
}
