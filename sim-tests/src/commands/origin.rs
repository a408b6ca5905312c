use std::ffi::OsString;
use std::path::PathBuf;

use crate::schedule::{Feature, Scene, Schedule, generate_scene, generate_with};

/// The source of a schedule: either a seed or a file.
#[derive(Clone, Debug, PartialEq, clap::Args)]
pub struct Origin {
    /// The seed of the run.
    #[arg(long, required_unless_present = "schedule")]
    pub seed: Option<u64>,
    /// Use this schedule file.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seed", "with", "scene"])]
    pub schedule: Option<PathBuf>,
    #[command(flatten)]
    pub forced: Forced,
}

/// The features that each seed gets.
#[derive(Clone, Debug, Default, PartialEq, clap::Args)]
pub struct Forced {
    /// Add this feature to those that a seed draws. Can be repeated
    #[arg(long, value_name = "FEATURE", value_delimiter = ',')]
    pub with: Vec<Feature>,
    /// Play only this scene, on three nodes without faults. `sim scenes` lists them
    #[arg(long, value_name = "NAME", conflicts_with = "with", hide_possible_values = true)]
    pub scene: Option<Scene>,
}

impl Forced {
    /// Checks that they suit each other, and the leading digit of a seed.
    pub fn check(&self, seed: u64) -> Result<(), String> {
        let mut pairs = self
            .with
            .iter()
            .chain(Feature::of_digit(seed).0)
            .flat_map(|one| self.with.iter().map(move |other| (one, other)));
        match pairs.find(|(one, other)| one.excludes(**other)) {
            Some((one, other)) => Err(format!("no run has both {} and {}", one.name(), other.name())),
            None => Ok(()),
        }
    }

    pub fn seed(&self, seed: u64) -> Origin {
        Origin { seed: Some(seed), schedule: None, forced: self.clone() }
    }

    pub fn argument(&self) -> Option<String> {
        if let Some(scene) = self.scene {
            return Some(format!("--scene={}", scene.name()));
        }
        let names = Vec::from_iter(self.with.iter().map(|feature| feature.name()));
        (!names.is_empty()).then(|| format!("--with={}", names.join(",")))
    }
}

impl Origin {
    pub fn of_file(path: impl Into<PathBuf>) -> Origin {
        Origin { seed: None, schedule: Some(path.into()), forced: Forced::default() }
    }

    /// Generates or reads the schedule.
    pub fn read(&self) -> Result<Schedule, String> {
        match (self.seed, &self.schedule) {
            (Some(seed), None) if let Some(scene) = self.forced.scene => Ok(generate_scene(seed, scene)),
            (Some(seed), None) => self.forced.check(seed).map(|()| generate_with(seed, &self.forced.with)),
            (None, Some(path)) => Schedule::read(path),
            _ => Err("either a seed or a schedule".to_owned()),
        }
    }

    /// For another process.
    pub fn arguments(&self) -> Vec<OsString> {
        let of_seed = self.seed.map(|seed| format!("--seed={seed}")).into_iter().chain(self.forced.argument());
        of_seed
            .map(Into::into)
            .chain(self.schedule.iter().flat_map(|path| ["--schedule".into(), path.into()]))
            .collect()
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
            (Some(seed), _) if let Some(with) = self.forced.argument() => {
                format!("make {target} SEED={seed} ARGS={with}")
            }
            (Some(seed), _) => format!("make {target} SEED={seed}"),
            (None, Some(path)) => format!("make {target} SCHEDULE={}", path.display()),
            (None, None) => format!("make {target}"),
        }
    }

    /// The commands that show more of a run, one per line.
    pub fn further_views(&self) -> String {
        let words: Vec<_> = self.arguments().iter().map(|word| word.to_string_lossy().into_owned()).collect();
        let run = format!("target/debug/examples/sim run {}", words.join(" "));
        format!("  as a page: {}\n  all events: {run} --trace FILE\n  the logs: {run} --logs", self.make("sim-explain"))
    }

    /// The suggested commands after a violation, one per line.
    pub fn next_steps(&self) -> String {
        format!("  shrink: {}\n  explain: {}", self.make("sim-shrink"), self.make("sim-explain"))
    }
}
