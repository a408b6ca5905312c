//! The checks of current values against schemas: on request, and before new schemas and new parents.
//!
//! A node reads these values in states that its response does not name. So it may report each violation that existed at
//! some time during the request, and must report those that existed all the time.

use std::collections::BTreeSet;

use confman_core::base::LogId;
use serde_json::Value;

use super::policies::refusals;
use super::{changes, items};
use crate::model::access::Caller;
use crate::model::pattern::brief;
use crate::model::reads::Reading;
use crate::model::request::{Name, Write, is_within};
use crate::model::state::{Cut, Id, Stamp, State, text};
use crate::model::writes::{Writing, content_of};
use crate::model::{Answered, Exchange, Model};

/// A check ends with this many.
const VIOLATIONS_MAX: usize = 1_000;

/// The entries of these namespaces that a policy refuses.
fn refused(state: &State, cut: &Cut, namespaces: &BTreeSet<String>, policy: &Value) -> BTreeSet<Name> {
    let entries = namespaces.iter().flat_map(|of| state.entries(of, cut).filter(move |(name, _)| name.0 == *of));
    entries
        .filter(|(name, entry)| refusals(policy, &name.1, &content_of(entry)) > 0)
        .map(|(name, _)| name.clone())
        .collect()
}

/// What a policy refuses below its prefix, and of what is inherited there. It skips inherited secrets without the right.
fn of_policy(state: &State, cut: &Cut, caller: &Caller, prefix: &str, policy: &Value) -> BTreeSet<Name> {
    let sources = state.namespaces().filter(|it| is_within(it, prefix)).flat_map(|it| state.sources(it, cut));
    let mut all = refused(state, cut, &sources.collect(), policy);
    all.retain(|name| is_within(&name.0, prefix) || may_see(state, cut, caller, name));
    all
}

fn may_see(state: &State, cut: &Cut, caller: &Caller, name: &Name) -> bool {
    state.row(&Id::Entry(name.clone()), cut).is_some_and(|entry| caller.may_see(entry))
}

impl Writing<'_> {
    /// Whether a current entry forbids a new policy or new parents. `None` for a write without that check.
    pub(in crate::model) fn violated_by(&self, write: &Write) -> Option<bool> {
        let (state, cut, caller) = (&*self.state, &self.now(), self.caller);
        let refused: BTreeSet<Name> = match write {
            Write::SetPolicy { path, policy, is_forced: false } => {
                let mut violations = self.replaced_policies(path).into_iter().map(|before| {
                    let mut new = policy.clone();
                    if let Some(schemas) = new["schemas"].as_object_mut() {
                        schemas.retain(|pattern, schema| before["schemas"][pattern] != *schema);
                    }
                    of_policy(state, cut, caller, path, &new)
                });
                return Some(violations.all(|names| !names.is_empty()));
            }
            Write::SetNamespace { path, parents: Some(parents), .. } => {
                let known = state.sources(path, cut);
                let new = parents.iter().flat_map(|it| state.sources(it, cut)).filter(|it| !known.contains(it));
                let all = self.binding_policies(path).into_iter().flat_map(|(prefix, policy)| {
                    refused(state, cut, &new.clone().filter(|it| !is_within(it, &prefix)).collect(), &policy)
                });
                all.filter(|name| may_see(state, cut, caller, name)).collect()
            }
            _ => return None,
        };
        Some(!refused.is_empty())
    }

    /// The policies whose schemas a new one need not check again. That includes one which is deleted during the request.
    fn replaced_policies(&self, path: &str) -> Vec<&Value> {
        let id = Id::Policy(path.to_owned());
        if let Some(current) = self.state.row(&id, &self.now()) {
            return vec![current];
        }
        let is_concurrent = |stamp: &Stamp| stamp.answered.is_none_or(|at| at >= self.stamp.asked);
        let changes = self.state.changes(&id).filter(|it| self.took_effect && is_concurrent(&it.stamp));
        changes.filter_map(|it| it.before.as_deref()).chain([&Value::Null]).collect()
    }
}

/// Whether the entry of a violation has a value that a policy refuses, in one of these states.
fn is_true(state: &State, states: &[Cut], policy: &Value, violation: &Value) -> bool {
    let name = changes::name(violation);
    let is_parent = |row: &Value| items(&row["parents"]).iter().any(|parent| *parent == name.0);
    let is_covered = is_within(&name.0, text(&violation["policy"]))
        || state.changes.iter().flat_map(|it| it.after.as_deref()).any(is_parent);
    is_covered && has_refused(state, states, policy, &name)
}

fn has_refused(state: &State, states: &[Cut], policy: &Value, name: &Name) -> bool {
    let id = Id::Entry(name.clone());
    let mut rows = states.iter().filter_map(|cut| state.row(&id, cut));
    rows.any(|entry| refusals(policy, &name.1, &content_of(entry)) > 0)
}

/// The names that all states have.
fn in_all(states: &[Cut], names: impl Fn(&Cut) -> BTreeSet<Name>) -> BTreeSet<Name> {
    let first = names(&states[0]);
    states[1..].iter().fold(first, |all, cut| if all.is_empty() { all } else { &all & &names(cut) })
}

impl Reading<'_> {
    pub(in crate::model) fn check_violations(&mut self, prefix: &str, version: LogId) -> Result<(), String> {
        let (state, id) = (self.state, Id::Policy(prefix.to_owned()));
        let Some(cut) = self.check_found(&id, version)? else { return Ok(()) };
        self.check_status(200)?;
        let (policy, found) = (state.row(&id, &cut).expect("it was found"), items(&self.told.body["violations"]));
        let states = self.shown.during(state, self.logs, prefix, self.exchange);
        let lacks = |of: &str, key: &Value, cut: &Cut| state.winner(&state.sources(of, cut), text(key), cut).is_none();
        let is_missing = |it: &Value| {
            items(&policy["required"]).contains(&it["key"])
                && states.iter().any(|cut| lacks(text(&it["namespace"]), &it["key"], cut))
        };
        if let Some(wrong) =
            found.iter().find(|it| it["policy"] != prefix || !(is_true(state, &states, policy, it) || is_missing(it)))
        {
            return Err(format!("it must not have {}", brief(wrong)));
        }
        let required = in_all(&states, |cut| {
            let mut all = of_policy(state, cut, self.caller, prefix, policy);
            let exists = |path: &&str| state.row(&Id::Namespace((*path).to_owned()), cut).is_some();
            for namespace in state.namespaces().filter(|path| is_within(path, prefix)).filter(exists) {
                let missing = items(&policy["required"]).iter().filter(|key| lacks(namespace, key, cut));
                all.extend(missing.map(|key| (namespace.to_owned(), text(key).to_owned())));
            }
            all
        });
        match required.difference(&found.iter().map(changes::name).collect()).next() {
            Some(name) if self.told.body["hasMore"] == false => Err(format!("it lacks {name:?}")),
            _ if self.told.body["hasMore"] == true && found.len() < VIOLATIONS_MAX => {
                Err("it must have all violations".to_owned())
            }
            _ => Ok(()),
        }
    }
}

impl Model {
    /// Whether the violations that a write is refused for have existed during the request.
    pub(super) fn may_violate(&self, exchange: &Exchange, write: &Write, told: &Answered) -> bool {
        let state = &self.state;
        let has_existed = |violation: &Value| {
            let name = changes::name(violation);
            let states = self.shown.during(state, &self.logs, &name.0, exchange);
            if let Write::SetPolicy { path, policy, .. } = write {
                return violation["policy"] == *path && is_true(state, &states, policy, violation);
            }
            let prefix = text(&violation["policy"]);
            let of_policy = self.shown.during(state, &self.logs, prefix, exchange);
            let mut policies = of_policy.iter().filter_map(|cut| state.row(&Id::Policy(prefix.to_owned()), cut));
            policies.any(|policy| has_refused(state, &states, policy, &name))
        };
        let found = items(&told.body["violations"]);
        !found.is_empty() && found.iter().all(has_existed)
    }
}
