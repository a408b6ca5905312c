//! What a node remembers for a bug report. Whoever adds something has removed values and credentials from it.
//!
//! It keeps the message of each warning, and only those other texts that `cli/nodes/journal/warnings.rs` allows.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::env::consts::{ARCH, OS};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use confman_core::base::WallTime;
use confman_core::base::limits::limits;
use confman_core::host::Direction;
use confman_core::model::{CanaryMark, ChangeRequest, Erasure, Hook, Inheritance, Keyring, Policy, Resource};
use confman_core::wire::debug::{DebugEvent, DebugReplica, DebugReport, DebugWarning};
use confman_storage::keys::{Space, StateView, resources};
use futures_util::future::join_all;
use serde_json::{Value, json};

use crate::replica::{ApiHandle, ReadError};
use crate::routing::Locator;

limits! {
    /// For each kind and group, so that a storm of elections does not displace the restarts.
    EVENTS_KEPT: usize = 100;
    /// For each line of the code that warns.
    WARNINGS_KEPT: usize = 16;
    /// How long a report waits for a store.
    FEATURES_WAIT: Duration = Duration::from_millis(500);
}

/// The kinds of resources that show a feature in use.
const FEATURES: [(&str, u8); 7] = [
    ("changes", ChangeRequest::KIND.byte),
    ("erasure", Erasure::KIND.byte),
    ("hooks", Hook::KIND.byte),
    ("inheritance", Inheritance::KIND.byte),
    ("policies", Policy::KIND.byte),
    ("rollouts", CanaryMark::KIND.byte),
    ("secrets", Keyring::KIND.byte),
];

/// The settings, the events and the warnings of one node. Cheap to clone.
#[derive(Clone, Default)]
pub struct Journal {
    /// Any thread can log, and cannot wait for an actor.
    memory: Arc<Mutex<Memory>>,
    save: Option<fn(&DebugEvent)>,
}

#[derive(Default)]
struct Memory {
    settings: BTreeMap<String, Value>,
    events: VecDeque<DebugEvent>,
    /// By their source.
    warnings: BTreeMap<String, VecDeque<DebugWarning>>,
}

impl Memory {
    fn add_event(&mut self, event: DebugEvent) {
        let group = event.fields.get("group");
        let is_alike = |other: &DebugEvent| other.kind == event.kind && other.fields.get("group") == group;
        let mut of_kind = (0..self.events.len()).rev().filter(|n| is_alike(&self.events[*n]));
        if let Some(oldest) = of_kind.nth(EVENTS_KEPT.get().saturating_sub(1)) {
            self.events.remove(oldest);
        }
        self.events.push_back(event);
    }
}

impl Journal {
    /// `save` gets each new event, to keep it for the next process. It must not wait.
    pub fn saving_with(save: fn(&DebugEvent)) -> Journal {
        Journal { memory: Arc::default(), save: Some(save) }
    }

    /// Adds settings, or replaces those with the same names.
    pub fn set_settings(&self, settings: BTreeMap<String, Value>) {
        self.lock().settings.extend(settings);
    }

    /// `fields` is a JSON object.
    pub fn add_event(&self, time: WallTime, kind: &str, fields: Value) {
        let fields = serde_json::from_value(fields).unwrap_or_default();
        let event = DebugEvent { time: time.to_string(), kind: kind.to_owned(), fields };
        if let Some(save) = self.save {
            save(&event);
        }
        self.lock().add_event(event);
    }

    /// Puts the saved events of earlier processes before those of this one.
    pub fn add_earlier_events(&self, earlier: Vec<DebugEvent>) {
        let mut all = Memory::default();
        earlier.into_iter().for_each(|event| all.add_event(event));
        let mut memory = self.lock();
        memory.events.drain(..).for_each(|event| all.add_event(event));
        memory.events = all.events;
    }

    /// Adds a warning, and sets its count.
    pub fn add_warning(&self, warning: DebugWarning) {
        let mut memory = self.lock();
        let of_source = memory.warnings.entry(warning.source.clone()).or_default();
        let count = of_source.back().map_or(0, |last| last.count) + 1;
        if of_source.len() >= WARNINGS_KEPT.get() {
            of_source.pop_front();
        }
        of_source.push_back(DebugWarning { count, ..warning });
    }

    /// Records the elections and the members that a replica sees, for as long as it runs.
    pub async fn follow(self, replica: ApiHandle) {
        let mut changes = replica.shared.backend.status.clone();
        let group = replica.identity().group;
        let mut last_leader = None;
        let mut last_members = None;
        loop {
            let status = changes.borrow_and_update().clone();
            let now = replica.shared.host.clock.uncorrected_wall();
            let leader = (status.term, status.leader);
            if last_leader.replace(leader) != Some(leader) {
                self.add_event(
                    now,
                    "election",
                    json!({ "group": group, "term": status.term, "leader": status.leader }),
                );
            }
            if let Some(members) = status.settled_members()
                && last_members.replace(members.at) != Some(members.at)
            {
                let learners = &members.nodes - &members.voters;
                let at = members.at.to_string();
                let fields = json!({ "group": group, "revision": at, "voters": members.voters, "learners": learners });
                self.add_event(now, "members", fields);
            }
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// The report of this node. It needs no leader, and no other node.
    pub async fn debug_report(&self, groups: &Locator) -> DebugReport {
        let main = groups.main();
        let replicas = join_all(groups.all_replicas().into_iter().map(describe)).await;
        let memory = self.lock();
        let mut warnings: Vec<_> = memory.warnings.values().flatten().cloned().collect();
        warnings.sort_by(|one, other| one.time.cmp(&other.time));
        DebugReport {
            node: main.identity().node.0,
            version: main.identity().version.clone(),
            platform: format!("{OS}-{ARCH}"),
            time: main.shared.host.clock.uncorrected_wall().to_string(),
            settings: memory.settings.clone(),
            replicas,
            events: memory.events.iter().cloned().collect(),
            warnings,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Memory> {
        // A panic is recorded here too.
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn describe(replica: ApiHandle) -> DebugReplica {
    let host = &replica.shared.host;
    let view = replica.shared.backend.state.view();
    let features = host.until(host.clock.now().after(FEATURES_WAIT.get()), replica.look(&view, features)).await;
    DebugReplica {
        group: view.group().0,
        level: view.level().0,
        log_time: view.log_time().to_string(),
        audit_events: view.audit_events(),
        history_bytes: view.history_bytes(),
        features: features.and_then(Result::ok),
    }
}

fn features(view: &StateView) -> Result<BTreeSet<String>, ReadError> {
    let group = view.group();
    let ranges = FEATURES.map(|(name, kind)| (name, resources::range(group, kind)));
    let mut found = BTreeSet::new();
    for (name, range) in ranges.into_iter().chain([("quotas", Space::Quotas.range(group))]) {
        if !view.raw().scan(&range, 1, Direction::Forward)?.is_empty() {
            found.insert(name.to_owned());
        }
    }
    if view.api_keys().iter().next().is_some() {
        found.insert("keys".to_owned());
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_displaces_only_its_own_kind() {
        let journal = Journal::default();
        let warn = |source: &str| journal.add_warning(DebugWarning { source: source.into(), ..Default::default() });
        warn("rare");
        journal.add_event(WallTime(0), "start", json!({}));
        for term in 0..1_000 {
            warn("frequent");
            journal.add_event(WallTime(0), "election", json!({ "term": term }));
        }
        journal.add_earlier_events(vec![DebugEvent { kind: "stop".into(), ..Default::default() }]);
        let Memory { events, warnings, .. } = &*journal.lock();
        assert_eq!([&events[0].kind, &events[1].kind], ["stop", "start"]);
        assert_eq!(events[2].fields["term"], 1_000 - EVENTS_KEPT.get());
        assert_eq!([warnings["rare"].len(), warnings["frequent"].len()], [1, WARNINGS_KEPT.get()]);
        assert_eq!(warnings["frequent"].back().unwrap().count, 1_000);
    }
}
