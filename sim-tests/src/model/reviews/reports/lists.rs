//! The pages of instances and of canaries.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::collection::{Collection, Processes};
use super::item::{self, Canary, Choice};
use super::{Key, PageEnds, Reports, key_of_canary, key_of_item};
use crate::model::access::Caller;
use crate::model::request::Read;
use crate::model::reviews::changes::{is_in, may_be_removed};
use crate::model::reviews::items;
use crate::model::reviews::rollouts::{bake, fate, is_rolling};
use crate::model::state::{Cut, Id, text};
use crate::model::{Answered, Exchange};

struct Page<'a> {
    reports: &'a Reports<'a>,
    caller: &'a Caller,
    told: &'a Answered,
    /// The last key of the page before.
    after: Option<Key<'a>>,
    collection: Collection,
}

impl Reports<'_> {
    pub(super) fn check_list(
        &self,
        exchange: &Exchange,
        read: &Read,
        told: &Answered,
        ends: &mut PageEnds,
    ) -> Result<(), String> {
        let request = &exchange.request;
        if request.is_head {
            return Ok(());
        }
        if let Some((cursor, last)) = told.next_cursor().zip(told.items().last()) {
            ends.0.insert(cursor.to_owned(), last.clone());
        }
        check_size(told, request.limit)?;
        let after = request.cursor.as_ref().map(|cursor| ends.0.get(cursor).ok_or("its cursor must be refused"));
        let page = Page {
            reports: self,
            caller: self.model.secrets.caller(&request.credential).ok_or("it must be refused")?,
            told,
            after: after.transpose()?.map(key_of_item),
            collection: self.collection_of(exchange, told)?,
        };
        match read {
            Read::Instances(namespace) => page.check_instances(namespace),
            Read::Canaries(id) => page.check_canaries(&Id::Change(id.clone())),
            _ => unreachable!("{read:?}"),
        }
    }

    fn collection_of(&self, exchange: &Exchange, told: &Answered) -> Result<Collection, String> {
        let unreachable = Vec::from_iter(items(&told.body["unreachable"]).iter().filter_map(Value::as_u64));
        if let Some(node) = unreachable.iter().find(|node| self.must_reach(exchange, **node)) {
            return Err(format!("node {node} was reachable"));
        }
        let mut reached = self.members(exchange);
        reached.retain(|node| !unreachable.contains(node));
        Ok(Collection { began: exchange.began, ended: exchange.ended(), reached, unreachable })
    }
}

fn check_size(told: &Answered, limit: usize) -> Result<(), String> {
    let has_more = told.next_cursor().is_some();
    let pagination = &told.body["pagination"];
    let fits = if has_more { told.items().len() == limit } else { told.items().len() <= limit };
    if !fits || pagination["limit"] != limit || pagination["hasMore"] != has_more {
        return Err(format!("a page must have {limit} items, or be the last one, and say so"));
    }
    Ok(())
}

impl Page<'_> {
    fn states(&self, namespace: &str) -> Vec<Cut> {
        self.reports.model.states_since(namespace, self.told.version.unwrap_or_default(), self.collection.ended)
    }

    /// `all` has the sorted keys of all pages, each with whether it must be listed.
    fn check_keys<'k>(&self, all: impl Iterator<Item = (Key<'k>, bool)>) -> Result<(), String> {
        let mut listed = self.told.items().iter().map(key_of_item).peekable();
        let has_more = self.told.next_cursor().is_some();
        for (key, is_required) in all.filter(|(key, _)| Some(*key) > self.after) {
            if has_more && listed.peek().is_none() {
                return Ok(());
            }
            if listed.next_if(|next| *next == key).is_none() && is_required {
                return Err(format!("it must list {key:?}"));
            }
        }
        match listed.next() {
            Some(key) => Err(format!("it must not list {key:?} here")),
            None if has_more => Err("it must be the last page".to_owned()),
            None => Ok(()),
        }
    }

    fn check_item(&self, item: &Value, processes: &Processes<'_>, canary: Option<Canary<'_>>) -> Result<(), String> {
        let key = key_of_item(item);
        let states = self.states(text(&item["namespace"]));
        let mut all = Vec::new();
        for process in processes.values() {
            let mut choices = Vec::from_iter(process.known.is_none().then_some(None));
            for last in &process.last {
                for status in self.reports.statuses(key, last.poll, &states) {
                    choices.push(Some(Choice { report: last.poll.report, age: last.age.clone(), status }));
                }
            }
            all.push(choices);
        }
        item::check(item, &all, canary).map_err(|what| {
            let polls = Vec::from_iter(processes.values().flat_map(|it| &it.last).map(|it| &it.poll.exchange.id));
            format!("{what} in {item}, after the polls {polls:?}")
        })
    }

    fn check_instances(&self, namespace: &str) -> Result<(), String> {
        if self.after.is_some_and(|[of, ..]| of != namespace) {
            return Err("its cursor must be refused".to_owned());
        }
        let instances = self.reports.collect(namespace, &self.collection);
        self.check_keys(instances.iter().map(|(key, all)| (*key, all.values().any(|it| it.known.is_some()))))?;
        let mut of_canaries = self.told.items().iter().flat_map(|item| [&item["fate"], &item["healthy"]]);
        if !of_canaries.all(Value::is_null) || !self.told.body["reporting"].is_null() {
            return Err("only a list of canaries has fate, healthy and reporting".to_owned());
        }
        self.told.items().iter().try_for_each(|item| self.check_item(item, &instances[&key_of_item(item)], None))
    }

    /// The page shows the change request at its version, or later.
    fn check_canaries(&self, id: &Id) -> Result<(), String> {
        let model = self.reports.model;
        let home = text(&model.state.latest(id).ok_or("the status must be 404")?["home"]);
        let states = self.states(home);
        let mut rows = Vec::from_iter(states.iter().filter_map(|cut| model.state.row(id, cut)));
        rows.dedup_by(|one, other| std::ptr::eq(*one, *other));
        let floor = model.logs.floor_by(model.logs.owner(home), self.collection.ended);
        if rows.last().is_some_and(|change| may_be_removed(change, floor)) {
            rows.push(&Value::Null);
        }
        let mut differences = Vec::new();
        for change in rows {
            let Err(what) = self.check_change(change) else { return self.check_reporting(id, &states) };
            differences.push(what);
        }
        differences.dedup();
        Err(differences.join("; or in a later state, "))
    }

    fn check_change(&self, change: &Value) -> Result<(), String> {
        if self.told.body["reporting"].is_object() != is_in(change, &["draft", "scheduled"]) {
            return Err("it must have reporting exactly if the change waits for its publication".to_owned());
        }
        let canaries = BTreeSet::from_iter(items(&change["attempt"]["canaries"]).iter().map(key_of_canary));
        let readable = canaries.into_iter().filter(|[namespace, ..]| self.caller.reads(namespace));
        self.check_keys(readable.map(|key| (key, true)))?;
        self.told.items().iter().try_for_each(|item| self.check_canary(item, change))
    }

    fn check_canary(&self, item: &Value, change: &Value) -> Result<(), String> {
        let key @ [namespace, ..] = key_of_item(item);
        let canary = json!(key);
        let attempt = &change["attempt"];
        let rollout = &attempt["progress"]["rollout"];
        let fate = fate(attempt, &canary);
        if item["fate"].as_str() != fate || item["healthy"].is_boolean() != is_rolling(change) {
            return Err(format!("{canary} must have the fate {fate:?}, and healthy exactly while its change rolls"));
        }
        let processes = self.reports.collect(namespace, &self.collection).remove(&key).unwrap_or_default();
        let polls = self.reports.polls.of(&canary, self.collection.ended);
        if item["healthy"] == true {
            let time = bake(attempt).unwrap_or_default().saturating_sub(self.reports.machines.drift);
            let mut reports = processes.values().flat_map(|it| &it.last).filter(|it| it.may_be_fresh());
            let has_run = reports.any(|it| it.poll.report["applied"]["rollout"] == *rollout)
                && polls.iter().any(|it| it.given == *rollout && it.exchange.ended() + time <= self.collection.ended);
            let is_active = fate.is_none() && item["rejected"]["rollout"] != *rollout;
            if !has_run || !is_active || attempt["progress"]["bakingSince"].is_null() {
                return Err(format!("{canary} must not be healthy"));
            }
        }
        if item["healthy"] == false && self.reports.must_be_healthy(&canary, change, &processes, &self.collection) {
            return Err(format!("{canary} must be healthy"));
        }
        let may_have_left =
            fate == Some("left") || (fate.is_none() && polls.iter().any(|it| it.report["leaving"] == true));
        self.check_item(item, &processes, Some(Canary { rollout, fate, may_have_left }))
    }

    fn check_reporting(&self, id: &Id, states: &[Cut]) -> Result<(), String> {
        let Some(reporting) = self.told.body.get("reporting") else { return Ok(()) };
        let mut possible = self.reports.candidates(id, states, &self.collection);
        possible.retain(|it| self.caller.reads(it.namespace));
        let certain = || possible.iter().filter(|it| it.is_certain);
        let alive_min = certain().flat_map(|it| it.processes.values()).filter(|it| it.is_alive()).count();
        let alive_max = possible.iter().flat_map(|it| it.processes.values()).filter(|it| it.may_be_alive()).count();
        for (member, allowed) in [("names", certain().count()..=possible.len()), ("processes", alive_min..=alive_max)] {
            if reporting[member].as_u64().is_none_or(|count| !allowed.contains(&(count as usize))) {
                return Err(format!("{member} must be in {allowed:?} in {reporting}"));
            }
        }
        let named = Vec::from_iter(items(&reporting["principals"]).iter().map(text));
        let expected = possible.iter().filter(|it| it.is_certain || named.contains(&it.principal));
        let expected = BTreeSet::from_iter(expected.map(|it| it.principal));
        if expected.iter().eq(&named) { Ok(()) } else { Err(format!("principals must be {expected:?} in {reporting}")) }
    }
}
