use std::fs::File;
use std::io::{BufReader, BufWriter};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use clap::Args;

use super::origin::{Forced, Origin};
use crate::explain::{explain, tells_only_consequences};

/// The input of the page, and its output file.
#[derive(Args)]
pub struct Explain {
    /// Use the trace that a run has written.
    #[arg(long, required_unless_present_any = ["seed", "schedule"], conflicts_with_all = ["seed", "schedule"])]
    trace: Option<PathBuf>,
    /// Run this seed first.
    #[arg(long, conflicts_with = "schedule")]
    seed: Option<u64>,
    /// Run this schedule first.
    #[arg(long)]
    schedule: Option<PathBuf>,
    #[command(flatten)]
    forced: Forced,
    /// The file of the page.
    #[arg(long, default_value = "explain.html")]
    out: PathBuf,
    /// Stop the run after this much real time, in seconds.
    #[arg(long, default_value_t = super::LIMIT_S)]
    limit_s: u64,
}

impl Explain {
    /// Writes the page. Exits with 0 if it was written, whatever the result of the run, and otherwise with 2.
    pub fn write(self) -> ExitCode {
        let made = match &self.trace {
            Some(trace) => self.page_of(trace),
            None => self.run(false).and_then(|trace| {
                // If the trace cannot be read, `page_of` fails below, and the trace is removed.
                let trace = if only_consequences(&trace).unwrap_or(false) { self.run(true)? } else { trace };
                let made = self.page_of(&trace);
                // This fails only if the file does not exist.
                let _ = std::fs::remove_file(&trace);
                made
            }),
        };
        match made {
            Ok(()) => {
                println!("{}", self.out.display());
                ExitCode::SUCCESS
            }
            Err(why) => {
                eprintln!("no page: {why}");
                ExitCode::from(2)
            }
        }
    }

    /// Runs the schedule in a new process, which prints its result. Returns the path of the trace. With `all_laws`,
    /// the run continues after a violation.
    fn run(&self, all_laws: bool) -> Result<PathBuf, String> {
        let trace = std::env::temp_dir().join(format!("confman-sim-{}-explain.jsonl", std::process::id()));
        let program = std::env::current_exe().map_err(|error| format!("this program is not to be found: {error}"))?;
        let mut command = Command::new(program);
        command.arg("run").arg("--trace").arg(&trace).args(["--limit-s", &self.limit_s.to_string()]);
        if all_laws {
            command.arg("--all-laws").stdout(Stdio::null());
        }
        command
            .args(Origin { seed: self.seed, schedule: self.schedule.clone(), forced: self.forced.clone() }.arguments());
        let status = command.status().map_err(|error| format!("the run: {error}"))?;
        // The page is mainly for violations. A run that failed or was stopped may also have written a trace.
        if trace.exists() { Ok(trace) } else { Err(format!("the run left no trace ({status})")) }
    }

    fn page_of(&self, trace: &Path) -> Result<(), String> {
        let told = |path: &Path, error: std::io::Error| format!("{}: {error}", path.display());
        let from = File::open(trace).map_err(|error| told(trace, error))?;
        let to = File::create(&self.out).map_err(|error| told(&self.out, error))?;
        explain(BufReader::new(from), BufWriter::new(to)).map_err(|error| error.to_string())
    }
}

fn only_consequences(trace: &Path) -> Result<bool, String> {
    let file = File::open(trace).map_err(|error| format!("{}: {error}", trace.display()))?;
    tells_only_consequences(BufReader::new(file)).map_err(|error| error.to_string())
}
