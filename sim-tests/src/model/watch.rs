//! The responses to watches.
//!
//! A response has exactly the matching changes between its start and its end. From this follow the checks of etcd's
//! robustness tests for any sequence of responses: ordered, unique, atomic, reliable, resumable, and with the right
//! previous values.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{GroupId, LogId};
use serde_json::{Value, json};

use super::pattern::brief;
use super::reads::Reading;
use super::request::{Name, Read};
use super::state::{Change, Id, revision, text};
use crate::model::{Answered, versions};

fn events(told: &Answered) -> &[Value] {
    told.body["events"].as_array().map_or(&[], Vec::as_slice)
}

/// The revisions of the events in a response.
pub fn changed(told: &Answered) -> impl Iterator<Item = LogId> {
    events(told).iter().filter_map(revision)
}

/// A change as one namespace has it.
pub(super) struct Watched<'a> {
    pub at: LogId,
    name: Name,
    before: Option<&'a Value>,
    after: Option<&'a Value>,
}

impl<'a> Reading<'a> {
    /// The index of a position in the lineage of a group. `None` if the position says nothing about it.
    pub(super) fn index_of_position(&self, position: &[LogId], group: GroupId) -> Option<u64> {
        position.iter().filter_map(|version| self.logs.index_in(group, *version)).max()
    }

    pub(super) fn check_watch(&mut self, namespace: Option<&str>, prefix: &str, from: &[LogId]) -> Result<(), String> {
        let (logs, caller, told) = (self.logs, self.caller, self.told);
        self.check_status(200)?;
        if let Some(invalid) = told.body["invalid"].as_str() {
            return Err(invalid.to_owned());
        }
        let [start, next] = ["start", "next"].map(|member| versions(text(&told.body[member])));
        if self.request.is_head {
            return Ok(());
        } else if next.is_empty() || !next.iter().all(|version| logs.has(*version)) {
            return Err("its position must consist of committed entries".to_owned());
        }
        let read =
            Read::Watch { namespace: namespace.map(str::to_owned), prefix: prefix.to_owned(), from: from.to_vec() };
        if !told.body["reset"].is_null() && !self.is_refused_for_erasure(&read, &told.body["reset"])? {
            self.check_compacted(&told.body["reset"], &next)?;
        }
        if !logs.has_groups() && self.exchange.node.is_some() {
            let applied = self.fresh_index(GroupId::MAIN, told.version.ok_or("it must have a version")?)?;
            if start.is_empty() && applied < next[0].index.0 {
                return Err("its version must include its position".to_owned());
            }
        }
        let mut newest = BTreeMap::new();
        if let Some(late) = changed(told).find(|at| newest.insert(at.group(), *at) > Some(*at)) {
            return Err(format!("{late} must come before the later revisions of its group"));
        }
        let named = BTreeSet::from_iter(told.body["withheld"].as_array().into_iter().flatten().map(text));
        let (mut withheld, mut knows_begin) = (BTreeSet::new(), true);
        for group in logs.groups() {
            let mut found =
                events(told).iter().filter(|event| logs.owner(text(&event["namespace"])) == group).peekable();
            if namespace.is_some_and(|namespace| logs.owner(namespace) != group) && found.peek().is_none() {
                continue;
            }
            let end = self.index_of_position(&next, group).unwrap_or(logs.birth(group));
            // A watch without a position in this group begins at any revision before its first event.
            let first = found.peek().and_then(|event| Some(revision(event)?.index.0.saturating_sub(1)));
            let begin = self.index_of_position(from, group).or(self.index_of_position(&start, group));
            knows_begin &= begin.is_some();
            let begin = begin.or(first).unwrap_or(end);
            // A client may resume from the first position of a stream.
            let skipped = (begin, self.index_of_position(&start, group).unwrap_or(0));
            if let Some(change) = self.watched(namespace, prefix, group, skipped).first() {
                return Err(format!("its first position must be before {}", change.at));
            }
            let is_named = self.index_of_position(&next, group).is_some();
            if !is_named && (namespace.is_some() || caller.reads("")) {
                return Err(format!("its position is after the split of group {group}, and must name that group"));
            } else if end < begin && is_named {
                return Err(format!("its position goes back in group {group}"));
            }
            for Watched { at, name: (of, key), before, after } in self.watched(namespace, prefix, group, (begin, end)) {
                let own = found
                    .peek()
                    .copied()
                    .filter(|it| revision(it) == Some(at) && it["namespace"] == of && it["key"] == key);
                let lacks_previous = || own.is_none_or(|event| event["previous"].is_null());
                let before = before.filter(|entry| !self.is_erased(entry, lacks_previous));
                let [previous, entry] = [(before, "previous"), (after, "entry")].map(|(entry, member)| {
                    let is_hidden =
                        || own.is_none_or(|event| event[member].is_null() || event[member]["secret"] == true);
                    let entry = self.unless_erased(self.concealed_since(entry?, Some(at), is_hidden));
                    self.seen(&entry, &of).map(Cow::into_owned)
                });
                if after.is_some() && entry.is_none() {
                    withheld.insert(if namespace.is_some() { key } else { format!("{of}/-/{key}") });
                    continue;
                }
                let expected = json!({
                    "action": if after.is_some() { "set" } else { "delete" }, "namespace": of, "key": key,
                    "revision": at.to_string(), "entry": entry, "previous": previous,
                });
                let event = found.next().ok_or_else(|| format!("it lacks the event of {of}/-/{key} at {at}"))?;
                if own.is_none() {
                    let other = format!(
                        "{}/-/{} at {}",
                        text(&event["namespace"]),
                        text(&event["key"]),
                        text(&event["revision"])
                    );
                    return Err(format!("it has an event of {other}, where that of {of}/-/{key} at {at} is next"));
                }
                self.learned.variables.check(format_args!("the event of {of}/-/{key} at {at}"), &expected, event)?;
            }
            if let Some(event) = found.next() {
                return Err(format!("it must not have {}", brief(event)));
            }
        }
        if !withheld.iter().all(|key| named.contains(key.as_str())) || (knows_begin && named.len() != withheld.len()) {
            return Err(format!("it must withhold {withheld:?}"));
        }
        Ok(())
    }

    /// The changes that a watch reports of a group, after the first index and up to the second.
    pub(super) fn watched(
        &self,
        only: Option<&str>,
        prefix: &str,
        group: GroupId,
        (begin, end): (u64, u64),
    ) -> Vec<Watched<'a>> {
        let (state, logs, mut all) = (self.state, self.logs, Vec::new());
        let parts = state.lineage(logs, group, begin, end).into_iter();
        for changes in parts.flat_map(|part| part.chunk_by(|one, other| one.stamp.at == other.stamp.at)) {
            let at = changes[0].stamp.at;
            if let Some(descendant) = only.filter(|_| self.request.is_effective) {
                let cuts = [at.index.0 - 1, at.index.0].map(|index| logs.cut(group, index));
                let sources = cuts.each_ref().map(|cut| state.sources(descendant, cut));
                if sources.iter().any(|sources| sources.len() > 1) {
                    let every = sources.concat();
                    for key in state.winners(&every, &cuts[1]).into_keys().filter(|key| key.starts_with(prefix)) {
                        let [before, after] = [0, 1].map(|n| state.winner(&sources[n], key, &cuts[n]));
                        let name = (descendant.to_owned(), key.to_owned());
                        all.extend((before != after).then_some(Watched { at, name, before, after }));
                    }
                    continue;
                }
            }
            for Change { id, before, after, .. } in changes {
                let Id::Entry(name @ (of, key)) = id else { continue };
                let matches = only.is_none_or(|only| only == of) && key.starts_with(prefix);
                if matches && self.caller.reads(of) && logs.owner(of) == group {
                    all.push(Watched { at, name: name.clone(), before: before.as_deref(), after: after.as_deref() });
                }
            }
        }
        all
    }
}
