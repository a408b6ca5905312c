//! `sim search`: runs the corpus, and then the schedules of a search, each in its own process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::child::{Apart, with_file};
use super::goal::Sought;
use super::origin::{Forced, Origin};
use super::summary::{DID_NOT_END, HARNESS_FAILED, Summary};
use super::swarm::progress::{Progress, span};
use super::{exit_codes_with_goal, failed};
use crate::goal::Symptom;
use crate::schedule::Schedule;
use crate::search::{Pool, Reached, Search};

/// Later failures of a law are written, and not printed.
const PRINTED_EACH: u64 = 3;

/// Keep each schedule that reaches something new, and vary and join those.
///
/// The result depends only on the build, the corpus or the schedule, --with, the seed and the number of runs. With a
/// goal, the search ends at the first run that reaches it.
#[derive(clap::Args)]
#[command(after_help = exit_codes_with_goal())]
pub struct Arguments {
    /// The seed of the search.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The number of runs after those of the corpus. Default: as many as the time permits
    #[arg(long, value_name = "N", required_unless_present = "time_budget")]
    runs: Option<usize>,
    /// Start no more runs after this time: 90s, 10m, 8h
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
    time_budget: Option<Duration>,
    #[command(flatten)]
    forced: Forced,
    /// Begin with these schedules, one on each line.
    #[arg(long, value_name = "FILE")]
    corpus: Option<PathBuf>,
    /// Run only this schedule and its variations. They keep its nodes, groups, settings and features.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["corpus", "with"])]
    schedule: Option<PathBuf>,
    #[command(flatten)]
    sought: Sought,
    /// Write the schedule of each failure, and that which reaches the goal, to this folder.
    #[arg(long, value_name = "DIR", default_value = "target/sim-search")]
    failures: PathBuf,
    /// Stop at the first run that violates a law.
    #[arg(long)]
    until_violated: bool,
    /// The number of concurrent runs. Default: the number of cores
    #[arg(long)]
    jobs: Option<usize>,
    /// The limit of real time for each run, in seconds.
    #[arg(long, default_value_t = super::LIMIT_S)]
    limit_s: u64,
}

fn in_file(path: &Path) -> impl Fn(std::io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

fn sizes(pool: &Pool) -> String {
    let [kept, branches, outcomes] = pool.size();
    format!("{} runs, {kept} kept, {branches} branches, {outcomes} outcomes", pool.runs())
}

impl Arguments {
    pub fn run(self) -> ExitCode {
        self.sought.warn_of_typo();
        self.search().map_or_else(|why| failed(&why), ExitCode::from)
    }

    fn search(&self) -> Result<u8, String> {
        self.forced.check(0)?;
        if self.forced.scene.is_some() {
            return Err("a search does not play one scene alone: give --scene to run or swarm".to_owned());
        }
        std::fs::create_dir_all(&self.failures).map_err(in_file(&self.failures))?;
        let (corpus, began, is_over) = (&self.read_corpus()?, Instant::now(), AtomicBool::new(false));
        let runs = self.runs.map_or(usize::MAX, |runs| runs.saturating_add(corpus.len()));
        let jobs = self.jobs.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from));
        let used = || self.time_budget.map_or(0.0, |budget| began.elapsed().div_duration_f64(budget));
        let run = |schedule: &Schedule| {
            let summary = (used() < 1.0 && !is_over.load(Ordering::Relaxed)).then(|| self.run_one(schedule))?;
            let is_last = summary.symptom.is_some() || self.until_violated && summary.law.is_some();
            is_over.fetch_or(is_last, Ordering::Relaxed);
            Some(summary)
        };
        let (progress, mut failures, mut cpu_s) = (Progress::new(), BTreeMap::<String, u64>::new(), 0.0);
        let original = self.schedule.as_ref().and(corpus.first());
        let search = Search { seed: self.seed, forced: &self.forced.with, corpus, original, runs, jobs };
        let mut found = None;
        let pool = search.run(run, |schedule, mut summary, pool| {
            cpu_s += summary.cpu_s;
            if let Some(symptom) = &summary.symptom {
                found.get_or_insert_with(|| self.keep_symptom(pool.runs(), schedule, &summary, symptom));
            } else if let Some(broken) = summary.broken() {
                let (count, told) = (failures.entry(broken).or_default(), self.keep(pool.runs(), schedule, &summary));
                *count += 1;
                if *count <= PRINTED_EACH || told.is_err() {
                    progress.say(format_args!("{}", told.unwrap_or_else(|why| format!("not kept: {why}"))));
                }
                // A symptom is often a few steps beyond a violation.
                if self.sought.goal.is_none() {
                    summary.coverage.clear();
                }
            }
            let share = used().max(pool.runs() as f64 / runs as f64).min(1.0);
            progress.show(share, format_args!("{}, {} failed", sizes(pool), failures.values().sum::<u64>()));
            Reached { coverage: summary.coverage, work: summary.work }
        });
        progress.clear();
        let (done, has_no_branches) = (pool.runs(), matches!(pool.size(), [(1..), 0, _]));
        println!("{}, in {} and {cpu_s:.1} s of processor time", sizes(&pool), span(began.elapsed()));
        let again = format!("--seed {} --runs {}", self.seed, done.saturating_sub(corpus.len()));
        let mut options = vec![again];
        options.extend(self.forced.argument());
        options.extend(self.corpus.iter().map(|path| format!("--corpus {}", path.display())));
        options.extend(self.schedule.iter().map(|path| format!("--schedule {}", path.display())));
        options.extend(self.sought.argument());
        println!("  again with {}", options.join(" "));
        if has_no_branches {
            println!("  this build counts no branches: see scripts/branches");
        }
        failures
            .iter()
            .for_each(|(law, count)| println!("  FAILED in {count} runs: {law} ({})", self.failures.display()));
        let code = |broken: &String| {
            [HARNESS_FAILED, DID_NOT_END].iter().position(|it| it == broken).map_or(1, |n| n as u8 + 2)
        };
        let is_incomplete = done == 0 || self.runs.is_some() && done < runs;
        let found = found.transpose()?;
        if let Some(report) = &found {
            println!("{report}");
        } else if let Some(goal) = &self.sought.goal {
            println!("{}", goal.missed());
        } else if is_incomplete && failures.is_empty() {
            println!("  inconclusive: there was no run, or the time was up before the last one");
        }
        let code = failures.keys().map(code).min().unwrap_or(if is_incomplete { 3 } else { 0 });
        Ok(self.sought.exit_code(found.is_some(), code))
    }

    fn read_corpus(&self) -> Result<Vec<Schedule>, String> {
        if let Some(path) = &self.schedule {
            return Ok(vec![Schedule::read(path)?]);
        }
        let Some(path) = &self.corpus else { return Ok(Vec::new()) };
        let (text, mut corpus) = (std::fs::read_to_string(path).map_err(in_file(path))?, Vec::new());
        for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
            corpus.push(Schedule::parse(line).map_err(|why| {
                format!("{}:{number}: {why}. A corpus has one schedule on each line", path.display())
            })?);
        }
        corpus.retain(|schedule| self.forced.with.iter().all(|feature| feature.is_in(schedule)));
        Ok(corpus)
    }

    fn run_one(&self, schedule: &Schedule) -> Summary {
        let goal = self.sought.goal.as_ref();
        let limit = Duration::from_secs(self.limit_s);
        let run = |origin: &Origin| Apart { coverage: true, goal, ..Apart::new(origin, limit) }.run();
        with_file(schedule, run)
            .unwrap_or_else(|error| Summary::without_report(0, HARNESS_FAILED, &error.to_string(), ""))
    }

    /// Writes the schedule and the report of a failure. Returns the report.
    fn keep(&self, number: usize, schedule: &Schedule, summary: &Summary) -> Result<String, String> {
        let path = self.failures.join(format!("search-{}-{number}.json", self.seed));
        let origin = Origin::of_file(&path);
        let told = summary.finding();
        let report = format!("run {number}: {told}\n  repeat: {}\n{}", origin.make("sim"), origin.next_steps());
        write(&path, schedule, report)
    }

    /// The same for the run that has reached the goal.
    fn keep_symptom(
        &self,
        number: usize,
        schedule: &Schedule,
        summary: &Summary,
        symptom: &Symptom,
    ) -> Result<String, String> {
        let path = self.failures.join(format!("goal-{}-{number}.json", self.seed));
        let make = |target| self.sought.add_to(Origin::of_file(&path).make(target));
        let told = summary.finding();
        let report =
            format!("run {number}: {told}\n{symptom}\n  repeat: {}\n  shrink: {}", make("sim"), make("sim-shrink"));
        write(&path, schedule, report)
    }
}

/// Writes a schedule, and its report beside it. Returns the report.
fn write(path: &Path, schedule: &Schedule, report: String) -> Result<String, String> {
    std::fs::write(path, schedule.print()).map_err(in_file(path))?;
    std::fs::write(path.with_extension("txt"), format!("{report}\n")).map_err(in_file(path))?;
    Ok(report)
}
