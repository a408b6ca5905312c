use std::any::Any;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tracing::level_filters::LevelFilter;

use super::goal::Sought;
use super::origin::Origin;
use super::overview::overview;
use super::schedule::commit;
use super::summary::{DID_NOT_END, HARNESS_FAILED, Summary, cpu_time};
use super::{exit_codes_with_goal, failed};
use crate::laws::AfterViolation;
use crate::laws::hangs::SPINS;
use crate::logs::record_logs;
use crate::nodes::RealNodes;
use crate::run::{Report, Verdict, run};
use crate::runtime::progress;
use crate::schedule::Schedule;
use crate::trace::Trace;

/// The time that a run that did not end has to write its trace.
const LAST_WORDS: Duration = Duration::from_secs(5);
/// The processor time of one poll that counts as an endless loop. Usual polls take microseconds.
const POLL_CPU_MAX: Duration = Duration::from_secs(20);

/// Run one seed, or one schedule file.
///
/// Prints the faults, the work of the clients and the checked laws. After a violation, it prints what went wrong and
/// how to repeat the run instead. With a goal, the run continues after a violation, which often precedes the symptom.
#[derive(clap::Args)]
#[command(after_help = exit_codes_with_goal())]
pub struct Arguments {
    #[command(flatten)]
    origin: Origin,
    #[command(flatten)]
    sought: Sought,
    /// Write all events to this file, as JSON lines.
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Write only the events from number A up to, but not including, number B.
    #[arg(long, value_name = "A..B", requires = "trace", value_parser = events)]
    events: Option<Range<u64>>,
    /// Print only one line of JSON.
    #[arg(long)]
    json: bool,
    /// With --json, also print the hash of the trace at regular intervals.
    #[arg(long, hide = true, requires = "json")]
    checkpoints: bool,
    /// With --json, also print the branches and outcomes that were reached.
    #[arg(long, hide = true, requires = "json")]
    coverage: bool,
    /// Print the log lines of nodes and libraries from this level on: error, warn, info, debug or trace.
    #[arg(long, value_name = "LEVEL", num_args = 0..=1, default_missing_value = "info")]
    logs: Option<LevelFilter>,
    /// Continue after a violation, and report every violated law.
    #[arg(long)]
    all_laws: bool,
    /// Write the schedule to this file.
    #[arg(long, value_name = "FILE")]
    save_schedule: Option<PathBuf>,
    /// With --save-schedule, write the drawn operations and lost messages as lists.
    #[arg(long, requires = "save_schedule")]
    listed: bool,
    /// Stop after this much real time, in seconds.
    #[arg(long, default_value_t = super::LIMIT_S)]
    limit_s: u64,
}

/// Parses `A..B`.
fn events(text: &str) -> Result<Range<u64>, String> {
    let bounds = text.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    bounds.ok_or_else(|| format!("{text:?} is not a range of events, such as 4096..8192"))
}

impl Arguments {
    pub fn run(self) -> ExitCode {
        if !self.json {
            self.sought.warn_of_typo();
        }
        let schedule = match self.origin.read() {
            Ok(schedule) => schedule,
            Err(why) => return failed(&why),
        };
        if !self.listed
            && let Err(why) = self.save(&schedule)
        {
            return failed(&why);
        }
        let trace = match &self.trace {
            None => Trace::default(),
            Some(path) => match Trace::to_file(path, self.events.clone().unwrap_or(0..u64::MAX)) {
                Ok(trace) => trace,
                Err(error) => return failed(&format!("{}: {error}", path.display())),
            },
        };
        if let Some(goal) = &self.sought.goal {
            trace.look_for(goal.clone());
        }
        record_logs(self.logs);
        let (seed, repeat) = (schedule.seed, self.origin.make("sim"));
        let over = self.watch(seed, &trace);
        let goes_on = self.all_laws || self.sought.goal.is_some();
        let after = if goes_on { AfterViolation::GoOn } else { AfterViolation::Stop };
        let (kept, quiet) = (trace.clone(), self.logs.is_none());
        let ran = catch_unwind(AssertUnwindSafe(move || run(schedule, Arc::new(RealNodes), trace, after, quiet)));
        if over.swap(true, Ordering::SeqCst) {
            // The watchdog was first. It reports the result, and exits the process.
            std::thread::sleep(LAST_WORDS * 2);
        }
        if let Err(error) = kept.finish() {
            return failed(&format!("seed {seed}: writing the trace: {error}"));
        }
        match ran {
            Ok(mut report) => {
                if let Some(scene) = self.origin.forced.scene.filter(|scene| !report.scenes.contains(scene))
                    && report.verdict == Verdict::Holds
                {
                    report.verdict =
                        Verdict::Inconclusive(format!("this seed does not suit the scene {}", scene.name()));
                }
                if self.listed
                    && let Err(why) = self.save(&report.listed())
                {
                    return failed(&why);
                }
                self.tell(&report, &repeat)
            }
            Err(panic) => {
                let why = format!("seed {seed}: the simulator panicked: {}", words(&*panic));
                let summary = Summary::without_report(seed, HARNESS_FAILED, &why, &repeat);
                let summary = Summary { symptom: kept.symptom(), ..summary };
                if self.json {
                    println!("{}", summary.print());
                } else if let Some(symptom) = &summary.symptom {
                    println!("{symptom}");
                }
                let code = failed(&format!("{why}\n  repeat: {repeat}"));
                if summary.symptom.is_some() { ExitCode::SUCCESS } else { code }
            }
        }
    }

    fn save(&self, schedule: &Schedule) -> Result<(), String> {
        let Some(path) = &self.save_schedule else { return Ok(()) };
        let schedule = Schedule { commit: commit(), ..schedule.clone() };
        std::fs::write(path, schedule.print()).map_err(|error| format!("{}: {error}", path.display()))
    }

    fn tell(&self, report: &Report, repeat: &str) -> ExitCode {
        let symptom = report.trace.symptom();
        if self.json {
            let coverage = if self.coverage { report.coverage() } else { Vec::new() };
            let mut summary = Summary { coverage, ..Summary::of(report, repeat) };
            if self.checkpoints {
                summary.checkpoints = report.trace.checkpoints().into_iter().map(Into::into).collect();
            }
            println!("{}", summary.print());
        } else {
            let conclusion = report.conclusion(repeat);
            match report.verdict {
                Verdict::Holds => {
                    println!("{report}\n{}\n{conclusion}\n{}", overview(report), self.origin.further_views())
                }
                Verdict::Violated(_) => println!("{report}\n{conclusion}\n{}", self.origin.next_steps()),
                _ => println!("{report}\n{conclusion}"),
            }
            for violation in report.violations.iter().skip(1) {
                let text = violation.to_string();
                println!("also {}", if self.all_laws { &text } else { text.lines().next().unwrap_or_default() });
            }
            if let Some(symptom) = &symptom {
                println!("{symptom}\n  shrink: {}", self.sought.add_to(self.origin.make("sim-shrink")));
            } else if let Some(goal) = &self.sought.goal {
                println!("{}", goal.missed());
            }
        }
        self.sought.exit_code(symptom.is_some(), report.verdict.code()).into()
    }

    /// Starts a watchdog on real time, for runs that make no progress in virtual time. The first thread that sets the
    /// returned flag reports the result.
    fn watch(&self, seed: u64, trace: &Trace) -> Arc<AtomicBool> {
        let over = Arc::new(AtomicBool::new(false));
        let (watched, limit_s, json, repeat) = (over.clone(), self.limit_s, self.json, self.origin.make("sim"));
        let (trace, file) = (trace.clone(), self.trace.clone());
        std::thread::spawn(move || {
            let looping = wait_for_loop(limit_s);
            if watched.swap(true, Ordering::SeqCst) {
                return;
            }
            std::thread::spawn(|| {
                // Exit anyway, because the run may hold the lock of its trace.
                std::thread::sleep(LAST_WORDS);
                std::process::exit(3);
            });
            let events = trace.next_number();
            let mut why = format!("seed {seed} was not over after {limit_s} s of real time and {events} events");
            if let (Some(path), Ok(())) = (file, trace.finish()) {
                why += &format!("; its trace: {}", path.display());
            }
            let mut summary = Summary::without_report(seed, DID_NOT_END, &why, &repeat);
            if let Some(task) = looping {
                let event = trace.last_line();
                let what = format!("task `{task}` does not return from its poll, after the event {}", event.trim_end());
                summary.verdict = "violated".to_owned();
                summary.law = Some(SPINS.to_owned());
                summary.laws.insert(SPINS.to_owned(), 0.0);
                summary.conclusion = format!("VIOLATED: {what}\n  law: {SPINS}\n  repeat: {repeat}");
            }
            let summary = Summary { events, symptom: trace.symptom(), ..summary };
            if json {
                println!("{}", summary.print());
            } else {
                eprintln!("{}{}", if looping.is_some() { "" } else { "inconclusive, " }, summary.conclusion);
                summary.symptom.iter().for_each(|symptom| println!("{symptom}"));
            }
            let code = if looping.is_some() { 1 } else { 3 };
            std::process::exit(if summary.symptom.is_some() { 0 } else { code });
        });
        over
    }
}

/// Waits for this many seconds. Returns earlier with the name of a task that stays in one poll.
fn wait_for_loop(limit_s: u64) -> Option<&'static str> {
    let mut last = None;
    let mut since = cpu_time();
    for _ in 0..limit_s {
        std::thread::sleep(Duration::from_secs(1));
        let poll = progress::current_poll();
        if poll.is_none() || poll != last {
            last = poll;
            since = cpu_time();
        } else if cpu_time() > since + POLL_CPU_MAX {
            return poll.map(|(_, task)| task);
        }
    }
    None
}

fn words(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a word")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_of_events_is_two_numbers() {
        assert_eq!(events("4096..8192"), Ok(4_096..8_192));
        assert_eq!(events("0..18446744073709551615"), Ok(0..u64::MAX));
        for wrong in ["", "1", "1..", "..2", "a..b", "1...2"] {
            assert!(events(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_panic_is_told_by_its_words() {
        let panic = catch_unwind(|| panic!("{} is broken", "a truth")).unwrap_err();
        assert_eq!(words(&*panic), "a truth is broken");
        assert_eq!(words(&*catch_unwind(|| panic!("plain")).unwrap_err()), "plain");
    }
}
