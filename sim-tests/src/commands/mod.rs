//! The commands of the program `sim`. They are in the library, because cargo builds an example either as a program or with
//! its unit tests, and the integration tests need the program.

mod child;
mod columns;
mod explain;
mod goal;
mod origin;
mod overview;
mod run;
mod scenes;
mod schedule;
mod search;
mod shrink;
mod summary;
mod swarm;
mod twin;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use self::explain::Explain;

/// The default limit of real time for one run, in seconds. It is for slow machines: a run that spins is a violation.
const LIMIT_S: u64 = 600;

/// The exit codes of all commands.
const EXIT_CODES: &str = "\
Exit codes:
  0  all laws held
  1  a law was violated
  2  a schedule is invalid, or the simulator itself failed
  3  nothing can be concluded: nothing was tried that could have failed, or a run did not end";

/// The same for the commands that take `--goal`.
fn exit_codes_with_goal() -> String {
    format!(
        "{EXIT_CODES}\nWith --goal, it is 0 if the goal was reached, whatever else happened. Otherwise 3 replaces 0."
    )
}

/// Run simulated clusters with faults, reproducibly from seeds.
#[derive(Parser)]
#[command(name = "sim", after_help = EXIT_CODES)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    Run(run::Arguments),
    Swarm(swarm::Arguments),
    Search(search::Arguments),
    Twin(twin::Arguments),
    Shrink(shrink::Arguments),
    /// Write a page that shows a run in the browser.
    Explain(Explain),
    Schedule(schedule::Arguments),
    /// List the scripted scenes: the name of each, when a run plays it, and its law.
    Scenes,
}

/// Runs the command of the command line.
pub fn main() -> ExitCode {
    // Ends without a panic if the output goes to `head`.
    // SAFETY: the default action runs no code of this process.
    unsafe { libc::signal(libc::SIGPIPE, libc::SIG_DFL) };
    match Arguments::parse().command {
        Command::Run(arguments) => arguments.run(),
        Command::Swarm(arguments) => arguments.run(),
        Command::Search(arguments) => arguments.run(),
        Command::Twin(arguments) => arguments.run(),
        Command::Shrink(arguments) => arguments.run(),
        Command::Explain(explain) => explain.write(),
        Command::Schedule(arguments) => arguments.run(),
        Command::Scenes => scenes::list(),
    }
}

/// Reports an invalid input, or a failure of the simulator.
fn failed(why: &str) -> ExitCode {
    eprintln!("error: {why}");
    ExitCode::from(2)
}
