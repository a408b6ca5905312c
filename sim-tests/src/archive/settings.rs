//! From the settings in an archive to the knobs of a schedule.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::config::{parse_bytes, parse_duration};
use serde_json::Value;

use super::Archive;
use crate::schedule::{History, Knobs};

/// The beginnings of the names of settings that say who and where a node is. The simulator has its own.
const OF_THE_MACHINE: &[&str] = &[
    "cluster",
    "node",
    "dataDir",
    "log",
    "members",
    "http.listen",
    "http.url",
    "peer.listen",
    "peer.address",
    "peer.secret",
    "auth.apiKeys",
    "secrets.keyFile",
];
/// About the most that the clients of a dense run write to the log.
const WRITTEN_BYTES: u64 = 256 << 10;

/// The settings of one node, as texts. Reading one removes it.
struct Settings(BTreeMap<String, String>);

/// The knobs for the settings of the first node with a report, or else for the defaults, and what they lack.
pub(super) fn carry_over(archive: &Archive) -> Result<(Knobs, Vec<String>), String> {
    let defaults = Settings::defaults();
    let mut lacks = Vec::new();
    let mut reports = archive.reports();
    let mut settings = match reports.next() {
        Some((first, report)) => {
            let settings = Settings::of(&report.settings);
            for (other, report) in reports {
                let names = settings.differences(&Settings::of(&report.settings));
                if !names.is_empty() {
                    lacks.push(format!(
                        "{other} differs in {}: all nodes have the settings of {first}",
                        names.join(", ")
                    ));
                }
            }
            settings
        }
        None => {
            lacks.push("the settings, because no node has a report: the schedule has the defaults".to_owned());
            Settings::defaults()
        }
    };

    let knobs = Knobs {
        heartbeat_ms: settings.take("raft.heartbeat", milliseconds)?,
        election_timeout_ms: (
            settings.take("raft.electionTimeoutMin", milliseconds)?,
            settings.take("raft.electionTimeoutMax", milliseconds)?,
        ),
        append_entries_max: settings.take("raft.appendEntriesMax", |text| text.parse().ok())?,
        log_entries_kept: settings.take("raft.logEntriesKept", |text| text.parse().ok())?,
        segment_bytes: settings.take("storage.segmentBytes", parse_bytes)?,
        snapshot_log_bytes: settings.take("storage.snapshotLogBytes", parse_bytes)?,
        memory_bytes: Some(settings.take("storage.memoryBytes", parse_bytes)?),
        history: History {
            retention_ms: settings.take("history.retention", milliseconds)?,
            bytes: settings.take("history.maxBytes", parse_bytes)?,
        },
        follower_writes: settings.take("requests.followerWrites", |text| serde_json::from_value(text.into()).ok())?,
        write_timeout_ms: settings.take_if_shorter("requests.writeTimeout", &defaults),
        ..Knobs::default()
    };

    // A list without items has the number 0.
    let is_set = |name: &String, value: &String| defaults.0.get(name).map_or(value != "0", |default| default != value);
    let others = settings.0.iter().filter(|(name, value)| is_set(name, value));
    lacks.extend(others.map(|(name, value)| format!("the setting {name} = {value}")));
    if knobs.snapshot_log_bytes > WRITTEN_BYTES {
        lacks.push(
            "the age of the cluster: a run is too short for a snapshot. If the symptom may need one, lower \
             snapshotLogBytes, segmentBytes and logEntriesKept in the schedule"
                .to_owned(),
        );
    }
    Ok((knobs, lacks))
}

fn milliseconds(text: &str) -> Option<u64> {
    parse_duration(text)?.as_millis().try_into().ok()
}

impl Settings {
    fn of(all: &BTreeMap<String, Value>) -> Settings {
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let shared = all.iter().filter(|(name, _)| !OF_THE_MACHINE.iter().any(|start| name.starts_with(start)));
        Settings(shared.map(|(name, value)| (name.clone(), text(value))).collect())
    }

    fn defaults() -> Settings {
        let mut all = BTreeMap::new();
        for setting in Knobs::default().loaded("").effective {
            all.insert(setting.name, serde_json::from_str(&setting.value).unwrap_or(Value::String(setting.value)));
        }
        Settings::of(&all)
    }

    fn differences(&self, other: &Settings) -> Vec<String> {
        let names = BTreeSet::from_iter(self.0.keys().chain(other.0.keys()));
        names.into_iter().filter(|name| self.0.get(*name) != other.0.get(*name)).cloned().collect()
    }

    /// The laws expect that no timeout is longer than its default.
    fn take_if_shorter(&mut self, name: &str, defaults: &Settings) -> Option<u64> {
        let own_ms = milliseconds(self.0.get(name)?)?;
        if own_ms >= milliseconds(&defaults.0[name])? {
            return None;
        }
        self.0.remove(name);
        Some(own_ms)
    }

    fn take<T>(&mut self, name: &str, parse: impl Fn(&str) -> Option<T>) -> Result<T, String> {
        let text = self.0.remove(name).ok_or(format!("the report in the archive lacks the setting {name}"))?;
        parse(&text).ok_or(format!("the report in the archive has an invalid {name}: {text:?}"))
    }
}
