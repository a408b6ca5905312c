use std::path::PathBuf;

use crate::schedule::{Schedule, generate};

/// The source of a schedule: either a seed or a file.
#[derive(Clone, Debug, PartialEq, clap::Args)]
#[group(required = true, multiple = false)]
pub struct Origin {
    /// The seed of the run.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Use this schedule file.
    #[arg(long, value_name = "FILE")]
    pub schedule: Option<PathBuf>,
}

impl Origin {
    pub fn of_seed(seed: u64) -> Origin {
        Origin { seed: Some(seed), schedule: None }
    }

    pub fn of_file(path: impl Into<PathBuf>) -> Origin {
        Origin { seed: None, schedule: Some(path.into()) }
    }

    /// Generates or reads the schedule.
    pub fn read(&self) -> Result<Schedule, String> {
        match (self.seed, &self.schedule) {
            (Some(seed), None) => Ok(generate(seed)),
            (None, Some(path)) => Schedule::read(path),
            _ => Err("either a seed or a schedule".to_owned()),
        }
    }

    /// The name in messages.
    pub fn name(&self) -> String {
        match (self.seed, &self.schedule) {
            (Some(seed), _) => format!("seed {seed}"),
            (None, Some(path)) => path.display().to_string(),
            (None, None) => "nothing".to_owned(),
        }
    }

    /// The command that runs it with a target of make, such as `make sim SEED=42`.
    pub fn make(&self, target: &str) -> String {
        match (self.seed, &self.schedule) {
            (Some(seed), _) => format!("make {target} SEED={seed}"),
            (None, Some(path)) => format!("make {target} SCHEDULE={}", path.display()),
            (None, None) => format!("make {target}"),
        }
    }

    /// The suggested commands after a violation, one per line.
    pub fn next_steps(&self) -> String {
        format!("  shrink: {}\n  explain: {}", self.make("sim-shrink"), self.make("sim-explain"))
    }
}
