//! A change request as a row. It has the members that the API shows, except those that depend on other rows. It also
//! has `home`, the namespace with which it moves, `writers`, the principals that have written or edited it, and `terms`,
//! the namespaces and the API key of each approval. `rollouts.rs` and `makers.rs` add more.

use std::collections::BTreeSet;

use confman_core::base::{GroupId, LogId, WallTime};
use serde_json::{Value, json};

use super::policies::Policies;
use super::rollouts::{self, is_rolling};
use super::{items, makers};
use crate::model::access::Caller;
use crate::model::environments::is_secret;
use crate::model::erasure::has_erased;
use crate::model::logs::Logs;
use crate::model::parse::content;
use crate::model::pattern::any;
use crate::model::request::{Name, Ops};
use crate::model::routes::Routes;
use crate::model::state::{Cut, Id, State, revision, text};
use crate::model::writes::content_of;

pub fn name(of: &Value) -> Name {
    (text(&of["namespace"]).to_owned(), text(&of["key"]).to_owned())
}

pub fn is_in(change: &Value, states: &[&str]) -> bool {
    states.contains(&text(&change["state"]))
}

pub fn is_open(change: &Value) -> bool {
    is_in(change, &["draft", "scheduled", "unconfirmed"])
}

/// Whether it may have been removed with the history, which begins at this index.
pub fn may_be_removed(change: &Value, floor: u64) -> bool {
    !is_open(change) && revision(change).is_some_and(|closed| closed.index.0 <= floor)
}

/// The namespaces whose entries it changes.
pub fn changed(change: &Value) -> BTreeSet<&str> {
    items(&change["diff"]).iter().map(|it| text(&it["namespace"])).collect()
}

/// Also those whose entries it compares.
pub fn namespaces(change: &Value) -> BTreeSet<&str> {
    items(&change["compare"]).iter().map(|it| text(&it["namespace"])).chain(changed(change)).collect()
}

pub fn is_readable(change: &Value, caller: &Caller) -> bool {
    namespaces(change).into_iter().all(|namespace| caller.reads(namespace))
}

/// The time of its timer, if it has one.
pub fn due(change: &Value) -> Option<WallTime> {
    WallTime::parse(text(&change[if is_in(change, &["scheduled"]) { "publishAt" } else { "confirmBy" }]))
        .filter(|_| !is_rolling(change))
}

pub fn ops(change: &Value) -> Ops {
    let op = |it: &Value| (name(it), it["proposed"].is_object().then(|| content(&it["proposed"])));
    items(&change["diff"]).iter().map(op).collect()
}

/// The items of its diff, without deletes of absent entries.
fn effective(change: &Value) -> impl Iterator<Item = &Value> {
    items(&change["diff"]).iter().filter(|it| it["base"].is_object() || it["proposed"].is_object())
}

/// The operations that restore what it has replaced.
pub fn undoing(change: &Value) -> Ops {
    effective(change).map(|it| (name(it), it["base"].is_object().then(|| content_of(&it["base"])))).collect()
}

/// The entries that have changed since it was written, or if it is live since it was published.
pub fn moved(change: &Value, state: &State, cut: &Cut) -> Vec<Name> {
    let mut expected: Vec<(Name, Option<LogId>)> = Vec::new();
    if is_in(change, &["draft", "scheduled"]) {
        expected.extend(items(&change["diff"]).iter().map(|it| (name(it), revision(&it["base"]))));
        for compared in items(&change["compare"]) {
            if expected.iter().all(|(other, _)| *other != name(compared)) {
                expected.push((name(compared), revision(compared)));
            }
        }
    } else {
        let published = text(&change["publishedRevision"]).parse().ok();
        expected.extend(effective(change).map(|it| (name(it), published.filter(|_| it["proposed"].is_object()))));
    }
    expected.retain(|(name, at)| state.row(&Id::Entry(name.clone()), cut).and_then(revision) != *at);
    expected.into_iter().map(|(name, _)| name).collect()
}

/// Whether one of its entries has changed, or one of its values was erased.
pub fn is_stale(change: &Value, state: &State, cut: &Cut) -> bool {
    has_erased(ops(change).iter().flat_map(|(_, content)| content)) || !moved(change, state, cut).is_empty()
}

/// How many approvals each of its namespaces lacks.
pub fn missing(change: &Value, state: &State, cut: &Cut) -> Vec<Value> {
    let of = |namespace| {
        let policies = Policies::above(state, cut, [namespace]);
        let lacks = |(prefix, policy): (&String, &&Value)| {
            let has = makers::counted(change, &policies, (prefix, namespace)).len() as u64;
            policy["approvals"].as_u64().unwrap_or(0).saturating_sub(has)
        };
        let count = policies.0.iter().map(lacks).max().unwrap_or(0);
        (count > 0).then(|| json!({ "namespace": namespace, "count": count }))
    };
    changed(change).into_iter().filter_map(of).collect()
}

/// The value of an ancestor that an item of its diff replaces or uncovers.
fn inherited(change: &Value, item: &Value, state: &State, logs: &Logs, cut: &Cut) -> Option<Value> {
    let ((namespace, key), is_delete) = (name(item), item["proposed"].is_null());
    state.sources(&namespace, cut).into_iter().skip(1).filter(|_| is_delete || item["base"].is_null()).find_map(|from| {
        let entry = (from.clone(), key.clone());
        let (own, row) = (items(&change["diff"]).iter().find(|it| is_delete && name(it) == entry), state.row(&Id::Entry(entry), cut));
        let it = own.map_or(row, |own| Some(&own["proposed"]).filter(|it| it.is_object()))?;
        let is_concealed = own.is_some_and(|own| state.conceals_proposal(logs, change, own, cut));
        let secret = (is_secret(it) || row.is_some_and(is_secret) || is_concealed).then_some(true);
        Some(json!({ "from": from, "value": it["value"], "type": it["type"], "labels": it["labels"], "secret": secret }))
    })
}

/// The namespaces that inherit one of its entries, once all its operations are performed.
fn reached<'a>(change: &Value, (source, key): &Name, state: &'a State, cut: &Cut) -> Vec<&'a str> {
    let mut descendants = state.descendants(source, cut);
    descendants.retain(|descendant| {
        let mut nearer =
            state.sources(descendant, cut).into_iter().take_while(|it| it != source).map(|it| (it, key.clone()));
        nearer.all(|nearer| match items(&change["diff"]).iter().find(|it| name(it) == nearer) {
            Some(item) => item["proposed"].is_null(),
            None => state.row(&Id::Entry(nearer), cut).is_none(),
        })
    });
    descendants
}

/// A caller gets the names of the namespaces that it may read, and the number of the others.
fn show_reach(item: &mut Value, all: Vec<&str>, caller: &Caller) {
    let (named, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| caller.reads(it));
    item["reaches"] = json!(Some(named).filter(|named| !named.is_empty()));
    item["reachesOthers"] = json!(Some(others.len()).filter(|count| *count > 0));
}

/// Changes a response for a caller who repeats its request with another API key of the same principal.
pub fn show_again(body: &mut Value, caller: &Caller) {
    for item in body.get_mut("diff").and_then(Value::as_array_mut).into_iter().flatten() {
        if item["reachesOthers"].is_null() {
            let all = item["reaches"].take();
            show_reach(item, items(&all).iter().map(text).collect(), caller);
        } else {
            (item["reaches"], item["reachesOthers"]) = (any(), any());
        }
    }
}

/// What the API shows of it to a caller in a state.
pub fn shown(change: &Value, caller: &Caller, state: &State, logs: &Logs, cut: &Cut) -> Value {
    let is_pending = is_in(change, &["draft", "scheduled"]);
    let moved = if is_pending { moved(change, state, cut) } else { Vec::new() };
    let mut shown = change.clone();
    for item in shown["diff"].as_array_mut().into_iter().flatten() {
        let is_stale = moved.contains(&name(item));
        item["live"] = state.row(&Id::Entry(name(item)), cut).filter(|_| is_stale).cloned().into();
        item["stale"] = is_stale.into();
        item["inherited"] = inherited(change, item, state, logs, cut).filter(|_| is_pending).into();
        let is_concealed = state.row(&Id::Entry(name(item)), cut).is_some_and(is_secret);
        let is_base_concealed = item["base"].is_object() && state.is_concealed_in(logs, &item["base"], cut);
        let is_proposal_concealed = state.conceals_proposal(logs, change, item, cut);
        for member in ["base", "live", "proposed", "inherited"] {
            match item[member].is_object() && member != "inherited" {
                true if is_concealed => item[member]["secret"] = true.into(),
                true if member == "base" && is_base_concealed => item[member]["secret"] = true.into(),
                true if member == "proposed" && is_proposal_concealed => item[member]["secret"] = true.into(),
                _ => {}
            }
            if is_secret(&item[member]) {
                item[member]["value"] = Value::Null;
            }
        }
        if is_open(change) {
            let all = reached(change, &name(item), state, cut);
            show_reach(item, all, caller);
        }
    }
    shown["approvalsNeeded"] = Policies::above(state, cut, changed(change)).approvals().into();
    shown["approvalsMissing"] = Some(missing(change, state, cut)).filter(|all| is_pending && !all.is_empty()).into();
    rollouts::show(&mut shown, state, cut);
    shown["digest"] = state.digest_for(logs, change, caller, cut, &[]);
    let editors = BTreeSet::from_iter(items(&change["writers"]).iter().filter(|it| **it != change["author"]).map(text));
    shown["editors"] = json!(Some(editors).filter(|all| !all.is_empty()));
    shown["parties"] = Value::Null;
    shown["plain"] = Value::Null;
    (shown["terms"], shown["reviewed"]) = (Value::Null, Value::Null);
    shown["edited"] = is_pending.then(|| change["edited"].clone()).into();
    for item in shown["edited"].get_mut("entries").and_then(Value::as_array_mut).into_iter().flatten() {
        let own = items(&change["diff"]).iter().find(|own| name(own) == name(item));
        let is_concealed = own.is_some_and(|own| state.conceals_proposal(logs, change, own, cut));
        if is_concealed || state.row(&Id::Entry(name(item)), cut).is_some_and(is_secret) {
            item["proposed"] = Value::Null;
        }
    }
    (shown["stale"], shown["home"], shown["writers"]) = (json!(!moved.is_empty()), Value::Null, Value::Null);
    shown
}

/// What a read shows of it. That is more than the response to a step has.
pub fn read(change: &Value, caller: &Caller, state: &State, logs: &Logs, cut: &Cut) -> Value {
    let mut shown = shown(change, caller, state, logs, cut);
    let mut apart: Vec<&str> = changed(change).into_iter().collect();
    apart.retain(|namespace| logs.separates(namespace, text(&change["home"]), cut));
    if !apart.is_empty() {
        hide_namespaces(&mut shown, &apart);
        shown["digest"] = state.digest_for(logs, change, caller, cut, &apart);
    }
    let mut lenient = changed(change);
    lenient.retain(|it| Policies::above(state, cut, [*it]).allow_self_approval());
    if is_in(change, &["draft"]) && !lenient.is_empty() {
        shown["selfApprovalIn"] = json!(lenient);
    }
    let Ok(published) = text(&change["publishedRevision"]).parse::<LogId>() else { return shown };

    let home = text(&change["home"]);
    let group = logs.owner(home);
    // The cut lacks a group that is not split off yet.
    let index = cut.0.get(&group).copied().unwrap_or(cut.index(GroupId::MAIN));
    if logs.floor(group, index) >= published.index.0 {
        return shown;
    }
    for item in shown["diff"].as_array_mut().into_iter().flatten() {
        let is_set = item["proposed"].is_object();
        if is_set && item["base"].is_object() {
            continue;
        }
        let (namespace, key) = name(item);
        let then = logs.cut(published.group(), published.index.0 - u64::from(is_set));
        let sources = state.sources(&namespace, &then);
        let mut entries =
            sources.iter().skip(1).filter_map(|it| state.row(&Id::Entry((it.clone(), key.clone())), &then));
        let Some(entry) = entries.next() else { continue };
        if !sources.iter().any(|it| logs.separates(it, home, cut)) {
            show_once_inherited(item, entry, state, logs, cut);
        }
    }
    shown
}

/// Hides the values of a closed change in the namespaces that a split has taken away, with their policies and erasures.
fn hide_namespaces(shown: &mut Value, apart: &[&str]) {
    shown["approvalsNeeded"] = any();
    for item in shown["diff"].as_array_mut().into_iter().flatten().filter(|it| apart.contains(&text(&it["namespace"])))
    {
        item["erased"] = any();
        for member in ["base", "proposed"] {
            if item[member].is_object() {
                (item[member]["secret"], item[member]["value"]) = (true.into(), Value::Null);
            }
        }
    }
}

/// Adds an earlier entry of an ancestor to an item. Its value may have become a secret, or may be erased.
fn show_once_inherited(item: &mut Value, entry: &Value, state: &State, logs: &Logs, cut: &Cut) {
    let is_erased = state.erasure_of(entry).is_some_and(|erasure| cut.has(erasure.at));
    let is_secret_now = state.row(&Id::Entry(name(entry)), cut).is_some_and(is_secret);
    item["inherited"] = json!({ "from": entry["namespace"], "type": entry["type"], "labels": entry["labels"] });
    if is_erased || is_secret_now || is_secret(entry) || state.is_concealed_in(logs, entry, cut) {
        item["inherited"]["secret"] = true.into();
    } else {
        item["inherited"]["value"] = entry["value"].clone();
    }
    if is_erased {
        super::steps::push(&mut item["erased"], "inherited".into());
    }
}

/// A quota, a policy, an open change request or a descendant that these routes would cut through, at an entry of group 0.
pub fn obstacle_to_split(state: &State, routes: &Routes, at: LogId) -> Option<Id> {
    let cut = Cut::from_iter([at]);
    let is_cut = |id: &Id, row: &Value| match id {
        Id::Namespace(path) => routes.separate(items(&row["parents"]).iter().map(text).chain([path.as_str()])),
        Id::Quota(prefix) | Id::Policy(prefix) => routes.groups_under(prefix).len() > 1,
        Id::Change(_) => is_open(row) && routes.separate(namespaces(row).into_iter().chain([text(&row["home"])])),
        _ => false,
    };
    let mut rows = state.rows(Id::Namespace(String::new()), &cut);
    rows.find(|(id, row)| row.is_some_and(|row| is_cut(id, row))).map(|(id, _)| id.clone())
}
