//! What other processes of this machine use while they are measured, from `/proc` (Linux).
//!
//! Like `load.rs`, this file is also compiled by `tests/bench`.

use std::fs::read_to_string;
use std::time::Duration;

use serde::Serialize;

use super::load::rounded;

/// Linux shows processor time to programs in units of 10 ms (`USER_HZ`).
const TICK_MICROS: u64 = 10_000;

/// The totals of some processes at one moment.
#[derive(Clone, Debug, Default)]
pub struct Usage {
    cpu_micros: u64,
    written_bytes: u64,
    memory_bytes: Vec<u64>,
}

/// What they used, per operation.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Used {
    pub cpu_micros_per_operation: f64,
    pub written_bytes_per_operation: f64,
    /// The resident memory of each process at the end.
    pub memory_bytes: Vec<u64>,
}

impl Usage {
    /// Fails if a process does not exist, or if this system has no `/proc`.
    pub fn of(processes: &[u32]) -> Result<Usage, String> {
        let mut total = Usage::default();
        for process in processes {
            let read = |file: &str| {
                let path = format!("/proc/{process}/{file}");
                read_to_string(&path).map_err(|error| format!("cannot read {path}: {error}"))
            };
            total.cpu_micros += cpu_ticks(&read("stat")?) * TICK_MICROS;
            total.written_bytes += field(&read("io")?, "write_bytes:");
            total.memory_bytes.push(field(&read("status")?, "VmRSS:") * 1024);
        }
        Ok(total)
    }

    /// The processor time since then, in cores.
    pub fn cpu_share_since(&self, earlier: &Usage, duration: Duration) -> f64 {
        (self.cpu_micros - earlier.cpu_micros) as f64 / duration.as_micros() as f64
    }

    pub fn since(&self, earlier: &Usage, operations: u64) -> Used {
        let per_operation = |now: u64, then: u64| rounded((now - then) as f64 / operations.max(1) as f64);
        Used {
            cpu_micros_per_operation: per_operation(self.cpu_micros, earlier.cpu_micros),
            written_bytes_per_operation: per_operation(self.written_bytes, earlier.written_bytes),
            memory_bytes: self.memory_bytes.clone(),
        }
    }
}

/// User and system time: fields 14 and 15 of `proc_pid_stat(5)`. The second field, the name, may contain spaces.
fn cpu_ticks(stat: &str) -> u64 {
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    after_name.split_whitespace().skip(11).take(2).filter_map(|ticks| ticks.parse::<u64>().ok()).sum()
}

fn field(text: &str, name: &str) -> u64 {
    let value = text.lines().find_map(|line| line.strip_prefix(name));
    value.and_then(|value| value.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_process_may_contain_anything() {
        assert_eq!(cpu_ticks("7 (a) b) S 1 2 3 4 5 6 7 8 9 10 11 12 13 14"), 23);
        assert_eq!(field("Name:\tx\nVmRSS:\t  12 kB\n", "VmRSS:"), 12);
    }
}
