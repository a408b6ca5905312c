use std::process::{Command, ExitCode};
use std::sync::Arc;

use super::failed;
use super::origin::Origin;
use crate::laws::AfterViolation;
use crate::nodes::RealNodes;
use crate::run::run;
use crate::schedule::Schedule;
use crate::trace::Trace;

/// Print a schedule that can be edited.
#[derive(clap::Args)]
pub struct Arguments {
    #[command(flatten)]
    origin: Origin,
    /// Run the schedule first, and print the operations of its clients as a list.
    #[arg(long)]
    listed: bool,
}

impl Arguments {
    pub fn run(self) -> ExitCode {
        match self.origin.read() {
            Ok(schedule) => {
                let schedule = if self.listed { list_operations(schedule) } else { schedule };
                print!("{}", Schedule { commit: commit(), ..schedule }.print());
                ExitCode::SUCCESS
            }
            Err(why) => failed(&why),
        }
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
