//! What an instance gets.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::reads::rows_of;
use super::rollouts::{fate, is_rolling};
use super::{changes, items};
use crate::model::Expected;
use crate::model::pattern::some_text;
use crate::model::reads::Reading;
use crate::model::references::{self, Resolved, Resolver};
use crate::model::request::{Op, Read, Request};
use crate::model::state::{Cut, Id, State, text};
use crate::model::writes::written;

/// By their keys.
type Entries = BTreeMap<String, Value>;

/// The entries of a poll, as its caller sees them.
#[derive(Default)]
struct Delivered {
    shown: Entries,
    withheld: Vec<String>,
}

/// The entries that a process follows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Selection<'a> {
    pub namespace: &'a str,
    pub prefix: &'a str,
    is_effective: bool,
    resolves: bool,
}

impl<'a> Selection<'a> {
    pub fn of(poll: &'a Request) -> Selection<'a> {
        let Op::Read(Read::Poll { namespace, prefix, .. }) = &poll.op else { unreachable!("{poll:?}") };
        Selection { namespace, prefix, is_effective: poll.is_effective, resolves: poll.resolves }
    }

    pub fn sources(&self, state: &State, cut: &Cut) -> Vec<String> {
        if self.is_effective { state.sources(self.namespace, cut) } else { vec![self.namespace.to_owned()] }
    }
}

fn borrowed(entries: &Entries) -> references::Entries<'_> {
    entries.iter().map(|(key, entry)| (key.as_str(), entry)).collect()
}

/// Whether the references of plain values lead to an entry that an overlay changes.
fn refers_to_a_difference(selected: &Entries, published: &Entries, overlaid: &Entries) -> bool {
    let mut resolver = Resolver::new(borrowed(published), None);
    for entry in selected.values() {
        resolver.resolve(entry);
    }
    resolver.named.iter().any(|key| published.get(key) != overlaid.get(key))
}

impl State {
    fn selected(&self, sources: &[String], prefix: &str, cut: &Cut) -> Entries {
        let winners = self.winners(sources, cut).into_iter().filter(|(key, _)| key.starts_with(prefix));
        winners.filter_map(|(key, entry)| Some((key.to_owned(), entry?.clone()))).collect()
    }

    /// The rollout of a canary, and its entries with all of that change. `None` if it gets the published ones.
    pub fn overlay(&self, canary: &Value, sources: &[String], prefix: &str, cut: &Cut) -> Option<(Value, Entries)> {
        let change = self.rolling_to(canary, cut)?;
        let entries = self.overlaid(change, sources, prefix, cut);
        let differs = entries != self.selected(sources, prefix, cut);
        differs.then(|| (change["attempt"]["progress"]["rollout"].clone(), entries))
    }

    /// The change request whose overlay a canary gets, if that affects it.
    pub(super) fn rolling_to<'a>(&'a self, canary: &Value, cut: &'a Cut) -> Option<&'a Value> {
        static FIRST: Id = Id::Change(String::new());
        let (_, change) = rows_of(self, &FIRST, cut)
            .find(|(_, it)| is_rolling(it) && items(&it["attempt"]["canaries"]).contains(canary))?;
        (fate(&change["attempt"], canary).is_none() && !changes::is_stale(change, self, cut)).then_some(change)
    }

    pub(in crate::model) fn has_rollout_to(&self, namespace: &str, cut: &Cut) -> bool {
        rows_of(self, &Id::Change(String::new()), cut).any(|(_, it)| is_rolling(it) && self.reaches(it, namespace, cut))
    }

    /// Whether a change request writes to a namespace, or to one of its ancestors.
    pub(super) fn reaches(&self, change: &Value, namespace: &str, cut: &Cut) -> bool {
        self.sources(namespace, cut).iter().any(|source| changes::changed(change).contains(source.as_str()))
    }

    /// Whether a change request would give a process other entries.
    pub(super) fn affects(&self, change: &Value, selection: Selection<'_>, cut: &Cut) -> bool {
        let sources = selection.sources(self, cut);
        let selected = self.selected(&sources, selection.prefix, cut);
        let refers = || {
            let all = self.sources(selection.namespace, cut);
            refers_to_a_difference(&selected, &self.selected(&all, "", cut), &self.overlaid(change, &all, "", cut))
        };
        selected != self.overlaid(change, &sources, selection.prefix, cut) || (selection.resolves && refers())
    }

    fn overlaid(&self, change: &Value, sources: &[String], prefix: &str, cut: &Cut) -> Entries {
        let (rollout, time) = (&change["attempt"]["progress"]["rollout"], &change["attempt"]["startedAt"]);
        let ops = self.published(change, changes::ops(change), cut);
        let mut entries = Entries::new();
        for source in sources.iter().rev() {
            let mut own = self.selected(std::slice::from_ref(source), prefix, cut);
            for (name, content) in ops.iter().filter(|(it, _)| it.0 == *source && it.1.starts_with(prefix)) {
                let before = own.remove(&name.1).unwrap_or_else(|| json!({ "createdAt": time }));
                let Some(content) = content else { continue };
                let mut entry = written(name, content, &before, time.clone(), text(&change["author"]));
                (entry["revision"], entry["createdAt"]) = (rollout.clone(), before["createdAt"].clone());
                own.insert(name.1.clone(), entry);
            }
            entries.extend(own);
        }
        entries
    }
}

impl Reading<'_> {
    pub(in crate::model) fn check_poll(&mut self, read: &Read, cut: &Cut) -> Result<(), String> {
        let Read::Poll { namespace, prefix, is_required, takes_delta, report, .. } = read else {
            unreachable!("{read:?}")
        };
        let (state, told, sources) = (self.state, self.told, self.sources(namespace, cut));
        let selected = state.selected(&sources, prefix, cut);
        let effective = state.sources(namespace, cut);
        let referable = if self.request.resolves { state.selected(&effective, "", cut) } else { Entries::new() };
        let published = self.delivered(namespace, &selected, &referable);
        let has_namespace = state.row(&Id::Namespace(namespace.clone()), cut).is_some();
        let exists = !is_required || has_namespace;
        // A node without a leader serves a first request without the overlay.
        let must_have_it =
            self.request.is_linearizable || report["seen"].is_string() || told.body["rollout"].is_string();
        let canary = json!([namespace, report["name"], self.caller.principal]);
        // A node that has heard of a crash takes the overlay away before the leader does.
        let name = |tag: &Value, required: bool| format!("{} required={required}", text(tag));
        let tagged = self.learned.tagged.get(&name(&report["seen"], *is_required)).filter(|_| told.status == 204);
        let is_spared = tagged.unwrap_or(&told.body)["rollout"].is_null()
            && self.learned.crashes.contains(&(told.node, namespace.clone(), report["name"].to_string()));
        let mut overlay = state.overlay(&canary, &sources, prefix, cut);
        let mut overlaid = Entries::new();
        if self.request.resolves
            && let Some((rollout, all)) = state.overlay(&canary, &effective, "", cut)
        {
            if overlay.is_none() && refers_to_a_difference(&selected, &referable, &all) {
                overlay = Some((rollout, selected.clone()));
            }
            overlaid = all;
        }
        let mut expected = match (overlay.filter(|_| must_have_it && !is_spared), published) {
            (None, _) if !exists => Expected::absent(),
            (None, Err(broken)) => Expected::problem(422, "invalid-value").with("keys", json!([broken])),
            (None, Ok(Delivered { shown, withheld })) => {
                Expected::ok(json!({ "items": Vec::from_iter(shown.values()), "withheld": withheld }))
            }
            (Some((rollout, entries)), published) => {
                let is_complete = exists && published.as_ref().is_ok_and(|it| it.withheld.is_empty());
                let published = published.unwrap_or_default().shown;
                let delivered = self.delivered(namespace, &entries, &overlaid);
                let error = delivered.is_err().then(some_text);
                let Delivered { shown, withheld } =
                    delivered.unwrap_or_else(|broken| Delivered { shown: Entries::new(), withheld: vec![broken] });
                Expected::ok(json!({
                    "rollout": rollout, "items": Vec::from_iter(shown.values()), "withheld": withheld,
                    "added": Vec::from_iter(shown.keys().filter(|key| !published.contains_key(*key))),
                    "published": Vec::from_iter(published.values().filter(|it| shown.get(text(&it["key"])) != Some(it))),
                    "publishedTag": is_complete.then(some_text), "error": error,
                }))
            }
        };
        let delivered = Vec::from_iter(items(&expected.body["items"]).iter().chain(items(&expected.body["published"])));
        let ancestors = Vec::from_iter(sources.iter().filter(|it| delivered.iter().any(|entry| entry["from"] == **it)));
        if ancestors.len() > 1 {
            expected = expected.with("ancestors", json!(ancestors));
        }
        let tag = if told.status == 204 { &report["seen"] } else { &told.body["tag"] };
        // A tag stands for a state. Only for a missing namespace does `required` change the response to it.
        for required in [false, true].into_iter().filter(|required| has_namespace || required == is_required) {
            let first = self.learned.tagged.entry(name(tag, required)).or_insert_with(|| expected.body.clone());
            if *first != expected.body || !tag.is_string() || (told.status != 204 && *tag == report["seen"]) {
                return Err(format!("the tag {tag} was seen, or has stood for other entries than {}", expected.body));
            }
        }
        let base = [false, true].into_iter().find_map(|it| self.learned.tagged.get(&name(&report["seen"], it)));
        let base = base.map(|base| items(&base["items"]));
        if let Some(base) = base.filter(|_| *takes_delta && told.body["removed"].is_array()) {
            let all = items(&expected.body["items"]).to_vec();
            let removed = base.iter().map(|it| it["key"].clone()).filter(|key| all.iter().all(|it| it["key"] != *key));
            expected = expected.with("removed", removed.collect());
            expected = expected.with("items", all.into_iter().filter(|it| !base.contains(it)).collect());
        }
        match (told.status.as_u16(), expected.status) {
            (204, _) => Ok(()),
            (_, 200) => self.check_all(
                &expected.with("tag", some_text()).with("revision", json!(told.version.map(|it| it.to_string()))),
            ),
            _ => self.check_all(&expected),
        }
    }

    /// What the caller gets of the selected entries. Fails with the first key that cannot be resolved.
    fn delivered(&self, namespace: &str, selected: &Entries, referable: &Entries) -> Result<Delivered, String> {
        let mut resolver = Resolver::new(borrowed(referable), Some(self.caller));
        let mut delivered = Delivered::default();
        let mut unresolved = Vec::new();
        for (key, stored) in selected {
            let resolved = if self.request.resolves { resolver.resolved(stored) } else { Resolved::stored(stored) };
            match self.seen(&resolved.entry, namespace).map(|entry| resolved.with_secrecy(entry, false)) {
                _ if resolved.may_be_broken => return Err(key.clone()),
                _ if resolved.may_be_withheld => unresolved.push(key.clone()),
                Some(entry) => drop(delivered.shown.insert(key.clone(), entry.into_owned())),
                None => delivered.withheld.push(key.clone()),
            }
        }
        delivered.withheld.extend(unresolved);
        Ok(delivered)
    }
}
