//! The reads of Consul's KV API. They have no version, and show each namespace with what it inherits.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use super::Model;
use super::access::Caller;
use super::pattern::brief;
use super::request::{Credential, Tree};
use super::state::{Cut, revision, text};
use crate::exemptions::Exemption;
use crate::history::{Answered, Exchange};

/// A response with an index.
pub(super) struct ReadTree {
    id: String,
    ended: Duration,
    index: u64,
    body: Value,
}

/// A key with a slash is set apart, unless its namespace cannot be deeper.
pub fn consul_name(namespace: &str, key: &str) -> String {
    let is_clear = !key.contains('/') || namespace.split('/').count() == 8;
    format!("{namespace}/{}{key}", if is_clear { "" } else { "-/" })
}

/// The name of an item, which may be only that.
fn name_in(item: &Value) -> &str {
    text(item.get("Key").unwrap_or(item))
}

impl Model {
    pub(super) fn check_tree(&self, exchange: &Exchange, tree: &Tree, told: &Answered) -> Result<(), String> {
        let (Model { state, logs, .. }, request) = (self, &exchange.request);
        let caller = match (self.secrets.caller(&request.credential), told.status.as_u16()) {
            _ if told.is_unavailable() || text(&told.body).contains("is damaged") => return Ok(()),
            (_, 403) if request.credential != Credential::Admin => {
                self.excuses().grant(Exemption::ConsulRefusals);
                return Ok(());
            }
            (Some(caller), 200 | 404) => caller,
            _ => return Err("it cannot have this status".to_owned()),
        };
        let index = told.index.ok_or("it must have an index")?;
        let mut rest = Vec::from_iter(told.body.as_array().into_iter().flatten());
        if rest.is_empty() != (told.status == 404) || !rest.is_sorted_by(|one, next| name_in(one) < name_in(next)) {
            return Err("it must have entries in the order of their names, or the status 404".to_owned());
        }
        let is_covered =
            |it: &&str| caller.reads(it) && (it.starts_with(&tree.name) || tree.name.starts_with(&format!("{it}/")));
        for namespace in state.namespaces().filter(is_covered) {
            let is_own = |item: &mut &Value| {
                let key = name_in(item).strip_prefix(namespace).and_then(|it| it.strip_prefix('/'));
                key.is_some_and(|key| consul_name(namespace, key.trim_start_matches("-/")) == name_in(item))
            };
            let (found, group) = (Vec::from_iter(rest.extract_if(.., is_own)), logs.owner(namespace));
            let items = |cut: &Cut| self.items(tree, caller, namespace, cut);
            let is_shown = |cut: &Cut| items(cut).iter().eq(found.iter().copied());
            let mut states = match request.is_linearizable {
                true => self.shown.during(state, logs, namespace, exchange),
                false => state.states(logs, group, 0, exchange.ended()),
            };
            // The index is not before the last change. That of several groups is a sum.
            if !logs.has_groups() || !tree.is_list {
                states = vec![logs.cut(group, index), logs.cut(group, index.max(states[0].index(group)))];
                states.retain(|cut| !is_shown(cut));
            } else if states.iter().rev().any(is_shown) {
                continue;
            }
            if let Some(cut) = states.last() {
                let (at, expected) = (cut.index(group), items(cut));
                let lacks = expected.iter().find(|it| !found.contains(it)).map(|it| format!("must have {}", brief(it)));
                let extra =
                    found.iter().find(|it| !expected.contains(it)).map(|it| format!("must not have {}", name_in(it)));
                return Err(format!("its index is {index}, and at {at} it {}", lacks.or(extra).unwrap_or_default()));
            }
        }
        rest.first().map_or(Ok(()), |item| Err(format!("it must not have {}", brief(item))))
    }

    /// Of two reads that are not stale, the later one has at least the index of the earlier one, and a greater one if its
    /// entries differ. Otherwise the next blocking query would miss a change.
    pub(super) fn check_index(&mut self, exchange: &Exchange, tree: &Tree, told: &Answered) -> Result<(), String> {
        let Some(index) = told.index.filter(|_| exchange.request.is_linearizable) else { return Ok(()) };
        let all = self.learned.trees.entry(format!("{:?}", (tree, &exchange.request.credential))).or_default();
        let hides = |it: &&ReadTree| {
            it.ended < exchange.began && (index < it.index || index == it.index && told.body != it.body)
        };
        if let Some(ReadTree { id, index: before, body, .. }) = all.iter().rfind(hides) {
            return Err(format!("its index is {index}, and {id} had {before} with {}", brief(body)));
        }
        all.push(ReadTree { id: exchange.id.clone(), ended: exchange.ended(), index, body: told.body.clone() });
        Ok(())
    }

    /// What a response has of a namespace.
    fn items(&self, tree: &Tree, caller: &Caller, namespace: &str, cut: &Cut) -> Vec<Value> {
        let all = self.state.winners(&self.state.sources(namespace, cut), cut).into_iter();
        let mut all = Vec::from_iter(all.filter_map(|(key, entry)| Some((entry?, consul_name(namespace, key)))));
        all.retain(|(_, name)| if tree.is_list { name.starts_with(&tree.name) } else { *name == tree.name });
        all.sort_by(|one, other| one.1.cmp(&other.1));
        Vec::from_iter(all.into_iter().map(|(entry, name)| match text(&entry["value"]) {
            _ if tree.is_of_keys => name.into(),
            _ if !caller.may_see(entry) => format!("{name}, a secret for which it must be refused").into(),
            value => {
                let value = (!value.is_empty()).then(|| BASE64_STANDARD.encode(value));
                let at = revision(entry).map(|it| it.index.0);
                json!({ "Key": name, "Value": value, "Flags": 0, "LockIndex": 0, "CreateIndex": at, "ModifyIndex": at })
            }
        }))
    }
}
