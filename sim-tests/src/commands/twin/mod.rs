//! `sim twin`: runs a seed twice, in two new processes. The runs must be identical.

mod compare;

use std::ops::Range;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use compare::{Parting, first_difference, part};

use super::child::Apart;
use super::failed;
use super::origin::Origin;
use super::summary::Summary;

/// The maximum number of pairs to run until the traces show a difference.
const ATTEMPTS: u32 = 5;
/// The number of events to write before a window, as context.
const BEFORE: u64 = 200;

const EXIT_CODES: &str = "\
Exit codes:
  0  the two runs of each seed are the same
  1  the two runs of a seed differ: something in it is not drawn from the seed
  2  a run gave nothing to compare";

/// Run seeds twice, each in two fresh processes, and compare the runs.
///
/// Compares the hashes, and for the first seed also the complete traces. If two runs differ, it prints the first
/// different event. The hashes at every 4,096 events limit the search to a window, for which both traces are written.
#[derive(clap::Args)]
#[command(after_help = EXIT_CODES)]
pub struct Arguments {
    #[command(flatten)]
    origin: Origin,
    /// The number of seeds, starting with the given one.
    #[arg(long, default_value_t = 1, conflicts_with = "schedule", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// The limit of real time for each run, in seconds.
    #[arg(long, default_value_t = super::LIMIT_S)]
    limit_s: u64,
}

impl Arguments {
    pub fn run(self) -> ExitCode {
        let folder = std::env::temp_dir().join(format!("sim-twin-{}", std::process::id()));
        if let Err(error) = std::fs::create_dir_all(&folder) {
            return failed(&format!("{}: {error}", folder.display()));
        }
        let origins: Vec<Origin> = match self.origin.seed {
            Some(seed) => (seed..seed.saturating_add(self.seeds)).map(|seed| self.origin.forced.seed(seed)).collect(),
            None => vec![self.origin],
        };
        let mut code = 0;
        for (number, origin) in origins.iter().enumerate() {
            let name = origin.name();
            let twins = Twins { origin, name: &name, limit: Duration::from_secs(self.limit_s), folder: &folder };
            code = code.max(twins.compare(number == 0));
        }
        // A failure only leaves temporary files.
        let _ = std::fs::remove_dir_all(&folder);
        ExitCode::from(code)
    }
}

struct Twins<'a> {
    origin: &'a Origin,
    name: &'a str,
    limit: Duration,
    folder: &'a Path,
}

impl Twins<'_> {
    /// Runs the seed twice, and prints the result. Returns the exit code.
    fn compare(&self, byte_for_byte: bool) -> u8 {
        let name = self.name;
        let all = byte_for_byte.then_some(0..u64::MAX);
        let [a, b] = self.pair(all.clone());
        if a.hash.is_empty() || b.hash.is_empty() {
            println!("{name}: nothing to compare\n  first: {}\n  second: {}", a.conclusion, b.conclusion);
            return 2;
        }
        match part(&a, &b) {
            Parting::Nowhere if all.is_none() => self.equal(&a, ""),
            Parting::Nowhere => match self.difference() {
                Ok(None) => self.equal(&a, ", traces equal byte for byte"),
                Ok(Some(difference)) => {
                    println!("{name}: NOT EQUAL, and their hashes are\n{difference}");
                    1
                }
                Err(why) => {
                    println!("{name}: {why}");
                    2
                }
            },
            Parting::Within(window) => {
                println!("{name}: NOT EQUAL, {} and {} events", a.events, b.events);
                println!("{}", self.name_first(window, all.is_some()));
                1
            }
        }
    }

    fn equal(&self, a: &Summary, more: &str) -> u8 {
        println!("{}: equal, {} events, hash {} ({}){more}", self.name, a.events, &a.hash[..16], a.verdict);
        0
    }

    /// Runs two new processes at the same time.
    fn pair(&self, events: Option<Range<u64>>) -> [Summary; 2] {
        let run = |name: &str| {
            let path = self.folder.join(name);
            let trace = events.clone().map(|events| (path.as_path(), events));
            Apart { trace, checkpoints: true, ..Apart::new(self.origin, self.limit) }.run()
        };
        std::thread::scope(|scope| {
            let first = scope.spawn(|| run("a"));
            let second = run("b");
            [first.join().expect("it reads what a process says, and does not panic"), second]
        })
    }

    /// The first difference between the last two traces.
    fn difference(&self) -> Result<Option<String>, String> {
        first_difference(&self.folder.join("a"), &self.folder.join("b")).map_err(|error| format!("the traces: {error}"))
    }

    /// Runs pairs until the traces of a window show the first difference.
    fn name_first(&self, mut window: Range<u64>, mut written: bool) -> String {
        for _ in 0..ATTEMPTS {
            if !written {
                let [a, b] = self.pair(Some(window.start.saturating_sub(BEFORE)..window.end));
                if let Parting::Within(other) = part(&a, &b)
                    && other != window
                {
                    // This pair differs in another window, so look there next.
                    window = other;
                    continue;
                }
            }
            written = false;
            match self.difference() {
                Ok(Some(difference)) => return difference,
                Ok(None) => {}
                Err(why) => return why,
            }
        }
        format!(
            "  they part between the events {} and {}; {ATTEMPTS} more pairs did not show it again",
            window.start, window.end
        )
    }
}
