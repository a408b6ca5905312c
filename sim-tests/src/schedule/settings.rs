//! Draws settings from the table of the product. A new setting is drawn without a change here.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use confman_core::config::{
    self, Fallback, Form, Loaded, SETTINGS, Setting, Sources, format_duration, parse_bytes, parse_duration,
};
use rand::RngExt;
use rand::rngs::StdRng;

use super::generate::pick;
use super::{Application, Knobs, Schedule};

/// The settings that the other members of [`Knobs`] and of the schedule decide, mostly below what a file allows.
const OF_THE_SCHEDULE: &str = "raft.heartbeat raft.electionTimeoutMin raft.electionTimeoutMax raft.appendEntriesMax \
    raft.logEntriesKept storage.segmentBytes storage.snapshotLogBytes storage.reserveBytes storage.memoryBytes \
    history.retention history.maxBytes upgrade.finishAfter requests.writeTimeout requests.followerWrites \
    requests.inFlightMax tracing.endpoint tracing.samplePercent auth";
/// The settings and sections that say who and where a node is, or that only the real host reads.
const OF_THE_MACHINE: &str = "cluster node dataDir log http peer members hooks.allow secrets.keyFile";

/// The values of the settings for which those of the table do not suit a run of a few seconds.
const VALUES: &[(&str, &[&str])] = &[
    ("requests.readTimeout", &["2s", "3s"]),
    ("requests.perSecondMax", &["20000"]),
    ("rollouts.leaderWait", &["0s", "1500ms"]),
    ("rollouts.nodeWait", &["0s", "1500ms"]),
    ("hooks.consoleUrl", &["https://example.org/confman", "https://example.org/confman/ui"]),
];

/// All that a file must have. No node uses these values.
const REQUIRED: &str = r#"
cluster = "unused"
node = 1
dataDir = "data"
members = [{ id = 1, peer = "127.0.0.1:7500", url = "http://127.0.0.1:7400" }]
[[auth.apiKeys]]
name = "unused"
role = "admin"
key = "0123456789abcdef"
"#;

fn drawn() -> impl Iterator<Item = &'static Setting> {
    SETTINGS.iter().filter(|setting| {
        let mut others = OF_THE_SCHEDULE.split(' ').chain(OF_THE_MACHINE.split(' '));
        !others.any(|name| setting.name == name || setting.name.starts_with(&format!("{name}.")))
    })
}

/// The other words of a setting, or its minimum and half of its default.
fn values(setting: &Setting) -> Option<Vec<String>> {
    if let Some((_, own)) = VALUES.iter().find(|(name, _)| *name == setting.name) {
        return Some(own.iter().map(ToString::to_string).collect());
    }
    let Fallback::Value(default) = setting.fallback else { return None };
    Some(match setting.form {
        Form::OneOf(words) => words.iter().filter(|word| **word != default).map(ToString::to_string).collect(),
        Form::Duration { min, .. } => [min, min.max(parse_duration(default)? / 2)].map(format_duration).into(),
        Form::Number { min, .. } | Form::Size { min, .. } => {
            vec![min.to_string(), min.max(parse_bytes(default)? / 2).to_string()]
        }
        _ => return None,
    })
}

pub(super) fn draw(rng: &mut StdRng) -> BTreeMap<String, String> {
    let mut settings = BTreeMap::new();
    for setting in drawn() {
        let values = values(setting).unwrap_or_else(|| panic!("add the setting {} to VALUES", setting.name));
        let value = pick(rng, &values);
        // A run learns little about a feature that is off.
        if rng.random_ratio(1, if value == "off" { 12 } else { 3 }) {
            settings.insert(setting.name.to_owned(), value.clone());
        }
    }
    settings
}

/// Removes the applications that could never become current.
pub(super) fn fit(schedule: &mut Schedule) {
    if schedule.knobs.setting("protocols.consul") == Some("off") {
        schedule.workload.applications.retain(|kind| *kind != Application::Consul);
    }
}

pub(super) fn check(knobs: &Knobs) -> Result<(), String> {
    knobs.load("").map(drop)
}

impl Knobs {
    /// `None` if it has its default.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.settings.get(name).map(String::as_str)
    }

    pub fn duration(&self, name: &str) -> Option<Duration> {
        humantime::parse_duration(self.setting(name)?).ok()
    }

    /// What the product makes of [`Knobs::settings`], and of a file with these sections.
    pub fn loaded(&self, sections: &str) -> Loaded {
        self.load(sections).expect("the schedule was checked")
    }

    fn load(&self, sections: &str) -> Result<Loaded, String> {
        let mut environment = Vec::new();
        for (name, value) in &self.settings {
            let Some(variable) = drawn().find(|setting| setting.name == name).and_then(Setting::variable) else {
                let known = Vec::from_iter(drawn().map(|setting| setting.name));
                return Err(format!("knobs.settings cannot have {name}, only {}", known.join(", ")));
            };
            environment.push((variable, value.clone()));
        }
        let text = &format!("{REQUIRED}{sections}");
        let read = &|_: &Path| Ok(String::new());
        let sources = Sources { file: Path::new("node.toml"), text, environment: &environment, flags: &[], read };
        config::load(&sources).map_err(|error| format!("knobs.settings: {error}"))
    }
}
