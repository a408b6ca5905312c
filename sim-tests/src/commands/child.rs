use std::io::{self, Read};
use std::ops::Range;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use super::origin::Origin;
use super::summary::{DID_NOT_END, HARNESS_FAILED, Summary};
use crate::goal::Goal;
use crate::schedule::Schedule;

/// The additional time that a process has to stop after its limit, before it is killed.
const GRACE: Duration = Duration::from_secs(15);

/// A run in a new process, with its options.
pub struct Apart<'a> {
    pub origin: &'a Origin,
    /// Write these events of the trace to this file.
    pub trace: Option<(&'a Path, Range<u64>)>,
    /// Write the schedule with the drawn operations as a list to this file.
    pub listed: Option<&'a Path>,
    /// The limit of real time, after which the watchdog of the process stops it.
    pub limit: Duration,
    pub all_laws: bool,
    pub checkpoints: bool,
    pub coverage: bool,
    pub goal: Option<&'a Goal>,
}

impl<'a> Apart<'a> {
    pub fn new(origin: &'a Origin, limit: Duration) -> Apart<'a> {
        Apart {
            origin,
            trace: None,
            listed: None,
            limit,
            all_laws: false,
            checkpoints: false,
            coverage: false,
            goal: None,
        }
    }

    /// Runs the process, and returns its result. Kills it if neither the run nor its watchdog stops it.
    pub fn run(&self) -> Summary {
        let repeat = self.origin.make("sim");
        // For a schedule file, the process reports the seed, unless it cannot read the file.
        let seed = self.origin.seed.unwrap_or(0);
        match self.command().and_then(|command| run_within(command, self.limit + GRACE)) {
            Err(error) => Summary::without_report(seed, HARNESS_FAILED, &error.to_string(), &repeat),
            Ok(Said { out, err, status }) => serde_json::from_slice(&out).unwrap_or_else(|_| {
                let (verdict, why) = match status {
                    None => (DID_NOT_END, "it had to be killed".to_owned()),
                    Some(status) if status.code() == Some(3) => (DID_NOT_END, lossy(&err)),
                    Some(status) => (HARNESS_FAILED, format!("{status}\n{}", lossy(&err))),
                };
                Summary::without_report(seed, verdict, &why, &repeat)
            }),
        }
    }

    fn command(&self) -> io::Result<Command> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["run", "--json", "--limit-s", &self.limit.as_secs().max(1).to_string()]);
        command.args(self.origin.arguments()).args(self.coverage.then_some("--coverage"));
        if let Some((path, events)) = &self.trace {
            command.arg("--trace").arg(path).args(["--events", &format!("{}..{}", events.start, events.end)]);
        }
        if let Some(path) = self.listed {
            command.arg("--listed").arg("--save-schedule").arg(path);
        }
        if let Some(goal) = self.goal {
            command.arg(format!("--goal={}", goal.text()));
        }
        if self.all_laws {
            command.arg("--all-laws");
        }
        if self.checkpoints {
            command.arg("--checkpoints");
        }
        Ok(command)
    }
}

/// Calls `run` with a temporary file for the schedule.
pub fn with_file<T>(schedule: &Schedule, run: impl FnOnce(&Origin) -> T) -> io::Result<T> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, schedule.print())?;
    Ok(run(&Origin::of_file(file.path())))
}

struct Said {
    out: Vec<u8>,
    err: Vec<u8>,
    /// `None` if it was killed.
    status: Option<ExitStatus>,
}

fn run_within(mut command: Command, limit: Duration) -> io::Result<Said> {
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let (mut out, mut err) = (child.stdout.take(), child.stderr.take());
    let (tell, told) = mpsc::channel();
    // Read both pipes at the same time, because a full pipe would block the process.
    let errors = thread::spawn(move || read_all(&mut err));
    thread::spawn(move || {
        // The receiver is gone if the process took too long.
        let _ = tell.send(read_all(&mut out));
    });
    let out = told.recv_timeout(limit);
    if out.is_err() {
        child.kill()?;
    }
    let status = child.wait()?;
    let err = errors.join().unwrap_or_default();
    Ok(Said { status: out.is_ok().then_some(status), out: out.unwrap_or_default(), err })
}

fn read_all(from: &mut Option<impl Read>) -> Vec<u8> {
    let mut all = Vec::new();
    if let Some(from) = from {
        // Use the output before an error.
        let _ = from.read_to_end(&mut all);
    }
    all
}

fn lossy(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
