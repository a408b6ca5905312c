//! One measurement: load, watchers, and what the nodes use meanwhile.
//!
//! Like `load.rs`, this file is also compiled by `tests/bench`.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join3;
use serde::Serialize;
use tokio::time::{Instant, sleep_until};

use super::fanout::{Audience, Watcher};
use super::load::{self, Latencies, Mix, Operation, Session, Summary, rounded};
use super::processes::{Usage, Used};

pub struct Plan {
    pub mix: Mix,
    /// The load before the measurement begins: connections are made, and caches are filled.
    pub warmup: Duration,
    pub duration: Duration,
    /// The processes whose usage is of interest.
    pub processes: Vec<u32>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    pub seconds: f64,
    pub operations: BTreeMap<Operation, Summary>,
    /// The times from a write until all watchers know it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watchers: Option<Summary>,
    /// Absent if one of the processes has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processes: Option<Used>,
    /// The processor time of the load itself, in percent of one core. Near 100, it limits the results.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_cpu_percent: Option<f64>,
}

/// Measures these sessions and watchers. `writer` writes the watched key, which is `mix.keys`.
pub async fn measure<S: Session + 'static, W: Watcher + 'static>(
    plan: Plan,
    sessions: Vec<S>,
    watchers: Vec<W>,
    mut writer: S,
) -> Result<Report, String> {
    let Plan { mix, warmup, duration, processes } = plan;
    // Reports a wrong process before the load instead of after it.
    Usage::of(&processes)?;
    let audience = match watchers.is_empty() {
        true => None,
        false => Some(Audience::gather(watchers, mix.timeout).await?),
    };
    let begin = Instant::now() + warmup;
    let end = begin + duration;
    let (watched, value) = (mix.keys, "w".repeat(mix.value_bytes));
    let watch = async {
        match audience {
            Some(audience) => Some(audience.measure(async || writer.put(watched, &value).await, begin, end).await),
            None => None,
        }
    };
    let usage = async {
        let now = || (Usage::of(&processes), Usage::of(&[std::process::id()]));
        sleep_until(begin).await;
        let before = now();
        sleep_until(end).await;
        (before, now())
    };
    let (operations, watched, (before, after)) = join3(load::run(sessions, mix, begin, end), watch, usage).await;

    let summary = |latencies: &Latencies| latencies.summary(duration);
    let operations: BTreeMap<_, _> =
        operations.iter().map(|(operation, measured)| (*operation, summary(measured))).collect();
    let watchers = watched.as_ref().map(summary);
    let count = operations.values().chain(&watchers).map(|summary| summary.count).sum();
    let processes = match (before.0, after.0) {
        (Ok(before), Ok(after)) if !processes.is_empty() => Some(after.since(&before, count)),
        _ => None,
    };
    let client_cpu_percent = match (before.1, after.1) {
        (Ok(before), Ok(after)) => Some(rounded(after.cpu_share_since(&before, duration) * 100.0)),
        _ => None,
    };
    Ok(Report { seconds: duration.as_secs_f64(), operations, watchers, processes, client_cpu_percent })
}
