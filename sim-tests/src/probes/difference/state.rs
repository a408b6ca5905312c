//! The rows that a store had at one revision, in words.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use confman_core::base::{GroupId, LogId};
use confman_core::host::Row;
use confman_core::model::{Entry, Policy, QuotaState, Resource};
use confman_server::inspect::name_row;
use confman_storage::keys::meta::{self, Summary};
use confman_storage::keys::{Space, audit, config, namespaces, quotas, resources, space_of};

use crate::host::store::Rows;
use crate::model::{Name, shorten};

pub(super) struct State {
    pub group: GroupId,
    pub at: LogId,
    pub summary: Summary,
    pub rows: Rows,
}

impl State {
    /// `None` if the rows are of another group, or are only a part of a snapshot.
    pub fn new(group: GroupId, rows: Rows) -> Option<State> {
        let summary = meta::decode_summary(rows.get(&meta::summary_key(group))?).ok()?;
        Some(State { group, at: summary.applied?, summary, rows })
    }

    pub fn all_rows(&self) -> Vec<Row> {
        self.rows.clone().into_iter().collect()
    }

    fn of(&self, space: Space) -> impl Iterator<Item = (&Bytes, &Bytes)> {
        let range = space.range(self.group);
        self.rows.range(range.start..range.end)
    }

    fn entry(&self, key: &[u8], value: &[u8]) -> Option<Entry> {
        let (namespace, key) = config::decode_key(self.group, key).ok()?;
        config::decode_state(namespace, key, value).ok()?.live()
    }

    pub fn entries(&self) -> BTreeMap<Name, Entry> {
        let entries = self.of(Space::Config).filter_map(|(key, value)| self.entry(key, value));
        entries.map(|entry| ((entry.namespace.to_string(), entry.key.to_string()), entry)).collect()
    }

    /// One line for each row that is different in `other`.
    pub fn differences(&self, other: &Rows) -> Vec<String> {
        let keys = BTreeSet::from_iter(self.rows.keys().chain(other.keys()));
        let line = |key: &Bytes| {
            let [own, other] = [&self.rows, other].map(|rows| rows.get(key));
            let is_different = own != other && space_of(self.group, key) != Some(Space::Meta);
            let show = |value: Option<&Bytes>| value.and_then(|it| self.show(key, it)).unwrap_or("none".to_owned());
            is_different.then(|| format!("{}: {} -> {}", name_row(self.group, key), show(own), show(other)))
        };
        keys.into_iter().filter_map(line).collect()
    }

    /// `None` for the row of something deleted.
    fn show(&self, key: &[u8], value: &[u8]) -> Option<String> {
        Some(match space_of(self.group, key)? {
            Space::Config => {
                self.entry(key, value).map(|it| format!("\"{:.30}\" of {}", it.content.value, it.revision))?
            }
            Space::Namespaces => {
                let state = namespaces::decode(namespaces::decode_key(self.group, key).ok()?, value).ok()?.live()?;
                let parents = Vec::from_iter(state.parents.iter().map(|parent| parent.as_str()));
                format!("{} entries, parents {parents:?}", state.entries)
            }
            Space::Quotas => {
                let QuotaState { limits, used, .. } = quotas::decode(value).ok()?;
                let of = |limit: Option<u64>| limit.map(|limit| format!(" of {limit}")).unwrap_or_default();
                format!("{}{} entries, {}{} bytes", used.entries, of(limits.entries), used.bytes, of(limits.bytes))
            }
            Space::Audit => {
                let event = audit::decode(audit::decode_key(self.group, key).ok()?, value).ok()?;
                format!("{} by {} at {}", event.action, event.actor, event.timestamp)
            }
            Space::Resources
                if let Ok(record) = resources::decode(value)
                    && record.id.kind == Policy::KIND.byte =>
            {
                let all = format!("{:?}", record.body::<Policy>());
                let set: Vec<&str> = all.split(", ").filter(|member| !member.contains(": None")).collect();
                shorten(set.join(", ").trim_start_matches("Policy { ").trim_end_matches(" }"))
            }
            _ => format!("{} bytes", value.len()),
        })
    }

    /// The format level, the floor of history, a split, and all parents, quotas and policies.
    pub fn rules(&self) -> Vec<String> {
        let Summary { level, floor, registry, .. } = &self.summary;
        let mut lines = vec![format!("format level {}", level.0)];
        lines.extend(floor.map(|floor| format!("the history before {floor} is removed")));
        lines.extend(registry.split.iter().map(|it| format!("the split of group {} is in {:?}", it.group, it.phase)));
        let policies = resources::range(self.group, Policy::KIND.byte);
        let policies = self.rows.range(policies.start..policies.end);
        for (key, value) in self.of(Space::Namespaces).chain(self.of(Space::Quotas)).chain(policies) {
            let shown = self.show(key, value).filter(|shown| !shown.ends_with("parents []"));
            lines.extend(shown.map(|shown| format!("{}: {shown}", name_row(self.group, key))));
        }
        lines
    }
}
