use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::Arc;

use super::origin::Origin;
use crate::archive::{Archive, Likeness};
use crate::laws::AfterViolation;
use crate::nodes::RealNodes;
use crate::run::run;
use crate::schedule::Schedule;
use crate::trace::Trace;

const EXIT_CODES: &str = "\
Exit codes:
  0  the schedule is printed
  2  the file cannot be used";

/// Print a schedule that can be edited.
#[derive(clap::Args)]
#[command(mut_arg("seed", |seed| seed.required_unless_present("like")), after_help = EXIT_CODES)]
pub struct Arguments {
    #[command(flatten)]
    origin: Origin,
    /// Take the nodes, groups, settings and features from this archive of `confman debug`. The schedule has no faults.
    /// Standard error says what it lacks.
    #[arg(long, value_name = "ARCHIVE", conflicts_with_all = ["seed", "schedule"])]
    like: Option<PathBuf>,
    /// Run the schedule first, and print the operations of its clients as a list.
    #[arg(long)]
    listed: bool,
}

impl Arguments {
    pub fn run(self) -> ExitCode {
        let schedule = match &self.like {
            Some(archive) => self.like(archive),
            None => self.origin.read(),
        };
        match schedule {
            Ok(schedule) => {
                let schedule = if self.listed { list_operations(schedule) } else { schedule };
                print!("{}", Schedule { commit: commit(), ..schedule }.print());
                ExitCode::SUCCESS
            }
            Err(why) => {
                eprintln!("no schedule: {why}");
                ExitCode::from(2)
            }
        }
    }

    fn like(&self, path: &Path) -> Result<Schedule, String> {
        let archive = Archive::read(path).map_err(|why| format!("{}: {why}", path.display()))?;
        let likeness = Likeness::of(&archive, &self.origin.forced.with)?;
        eprint!("{likeness}");
        Ok(likeness.schedule)
    }
}

/// The same schedule with the operations of its clients as a list.
fn list_operations(drawn: Schedule) -> Schedule {
    let report = run(drawn.clone(), Arc::new(RealNodes), Trace::default(), AfterViolation::Stop, true);
    drawn.listed(report.operations)
}

/// The commit in the current folder.
pub fn commit() -> String {
    let said = Command::new("git").args(["rev-parse", "HEAD"]).output();
    let said = said.ok().filter(|said| said.status.success());
    said.map_or("unknown".to_owned(), |said| String::from_utf8_lossy(&said.stdout).trim().to_owned())
}
