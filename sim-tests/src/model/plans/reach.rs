//! The warnings that only a node can find. It reads them from a state of their own, with the right to all namespaces.
//! `reviews/reports/stopped.rs` checks those about instances.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::{Grant, Grants, Namespace, Role};
use confman_core::wire::PlanOutline;
use confman_plans::plan::{self, IN_HIDDEN_DESCENDANT, Reach, Secrets};
use serde_json::{Value, json};

use super::checks::{family_of, operations};
use super::wishes::Goal;
use super::{TRANSACTION_STEPS_MAX, items};
use crate::model::access::Caller;
use crate::model::layouts::as_text;
use crate::model::request::{self, Op, Ops, Read};
use crate::model::reviews::changes;
use crate::model::state::{Cut, Id, text};
use crate::model::{Answered, Exchange, Model};

/// The roles that matter here, in the model and in the product.
const ROLES: [(request::Role, Role); 3] = [
    (request::Role::Reader, Role::Reader),
    (request::Role::Writer, Role::Writer),
    (request::Role::Secrets, Role::Secrets),
];

/// Whether a warning is about instances, a revert, or a descendant that the caller may not read.
pub(super) fn is_of_node(note: &Value) -> bool {
    text(&note["kind"]).ends_with("-instances") || note["kind"] == "blocks-revert" || is_of_hidden(note)
}

fn is_of_hidden(note: &Value) -> bool {
    !text(&note["kind"]).ends_with("-instances") && text(&note["message"]).ends_with(IN_HIDDEN_DESCENDANT)
}

impl Model {
    /// What the node can have found for a response with warnings: one for each choice among the states. `None` if the
    /// response has no such check, or if the node has not read it from one state.
    pub(in crate::model) fn reaches(&self, exchange: &Exchange, told: &Answered) -> Option<Vec<Reach>> {
        let body = &told.body;
        let is_listed = |note: &Value| note["kind"] != "unchecked";
        if told.status != 200 || !items(&body["warnings"]).iter().all(is_listed) {
            return None;
        }
        let caller = self.secrets.caller(&exchange.request.credential)?;
        let (written, cuts) = self.written_and_cuts(exchange, told)?;
        let written: BTreeSet<&str> = written.iter().map(String::as_str).collect();
        let outlines = self.outlines(exchange, told, caller, (&written, &cuts));
        let grants = self.grants_of(caller, &written.iter().copied().collect::<Vec<_>>());
        let mut reaches = Vec::new();
        for (outline, cut) in outlines.iter().flat_map(|outline| cuts.iter().map(move |cut| (outline, cut))) {
            let family = family_of(&self.state, &|_| true, &written, cut);
            reaches.push(Reach::of_excerpt(outline.clone(), family, &grants));
        }
        Some(reaches)
    }

    /// The outlines that a plan, a check or a draft can have in these states.
    fn outlines(
        &self,
        exchange: &Exchange,
        told: &Answered,
        caller: &Caller,
        (written, cuts): (&BTreeSet<&str>, &[Cut]),
    ) -> Vec<Vec<PlanOutline>> {
        let body = &told.body;
        let of_ops = |ops: &Ops, kinds: &[Secrets]| {
            let mut outlines = Vec::new();
            for (cut, secrets) in cuts.iter().flat_map(|cut| kinds.iter().map(move |secrets| (cut, *secrets))) {
                let family = family_of(&self.state, &|path| caller.reads(path), written, cut);
                let (_, outline) = plan::check_with_outline(operations(ops), family, secrets);
                if !outlines.contains(&outline) {
                    outlines.push(outline);
                }
            }
            outlines
        };
        match &exchange.request.op {
            Op::Read(Read::Plan(wish)) => match &wish.goal {
                Goal::Check(ops) => of_ops(ops, &[Secrets::Given, Secrets::GivenBeforeUpgrade]),
                _ => vec![outline_of_steps(items(&body["steps"]))],
            },
            _ => of_ops(&changes::ops(body), &[Secrets::Masked]),
        }
    }

    /// The namespaces that a plan, a check or a draft writes, and their states during the request.
    fn written_and_cuts(&self, exchange: &Exchange, told: &Answered) -> Option<(BTreeSet<String>, Vec<Cut>)> {
        let body = &told.body;
        let named = |all: &Value| items(all).iter().map(|item| text(&item["namespace"]).to_owned()).collect();
        let written: BTreeSet<String> = match &exchange.request.op {
            Op::Read(Read::Plan(wish)) if matches!(wish.goal, Goal::Check(_)) => [wish.namespace.clone()].into(),
            Op::Read(Read::Plan(_)) => named(&body["steps"]),
            Op::Read(Read::Resource(Id::Change(_))) if body["state"] == "draft" => named(&body["diff"]),
            _ => return None,
        };
        let first = written.first()?;
        let cuts = match exchange.request.op {
            Op::Read(Read::Plan(_)) => self.shown.during(&self.state, &self.logs, first, exchange),
            _ => self.states_since(first, told.version?, exchange.ended()),
        };
        // Otherwise the node reads each namespace by itself.
        let is_in_one_group = written.iter().all(|path| self.logs.owner(path) == self.logs.owner(first));
        let is_one_state = items(&body["steps"]).len() <= TRANSACTION_STEPS_MAX || cuts.len() == 1;
        (is_in_one_group && is_one_state).then_some((written, cuts))
    }

    /// The rights of a caller on all namespaces, and on some that may not exist.
    pub(in crate::model) fn grants_of(&self, caller: &Caller, further: &[&str]) -> Grants {
        let mut grants = Vec::new();
        for path in self.state.namespaces().chain(further.iter().copied()) {
            let Ok(namespace) = Namespace::parse(path) else { continue };
            let held = ROLES.into_iter().filter(|(own, _)| caller.has(*own, Some(path)));
            grants.extend(held.map(|(_, role)| Grant { prefix: Some(namespace.clone()), role }));
        }
        Grants::union(grants)
    }

    /// The warnings about hidden descendants must be those of one choice.
    pub(in crate::model) fn check_hidden(
        &self,
        exchange: &Exchange,
        told: &Answered,
        reaches: &[Reach],
    ) -> Result<(), String> {
        let found: Value = items(&told.body["warnings"]).iter().filter(|note| is_of_hidden(note)).cloned().collect();
        let caller = self.secrets.caller(&exchange.request.credential).ok_or("it must be refused")?;
        let mut named = items(&told.body["warnings"]).iter().filter(|note| is_of_node(note));
        if let Some(note) = named.find(|note| note["namespace"].as_str().is_some_and(|path| !caller.reads(path))) {
            return Err(format!("it must not name the namespace of {note}"));
        }
        if let Some((written, cuts)) = self.written_and_cuts(exchange, told) {
            let outlines =
                self.outlines(exchange, told, caller, (&written.iter().map(String::as_str).collect(), &cuts));
            self.check_blocked_reverts(&told.body, &outlines, &cuts)?;
        }
        let expected: Vec<Value> = reaches.iter().map(|reach| json!(reach.warnings_of_hidden())).collect();
        if expected.contains(&found) {
            return Ok(());
        }
        Err(format!("its warnings about hidden descendants must be one of {}", json!(expected)))
    }
}

/// A new value of a secret is not part of an outline.
fn outline_of_steps(steps: &[Value]) -> Vec<PlanOutline> {
    let mut outlines = BTreeMap::new();
    for step in steps {
        let (before, after) = (&step["before"], &step["after"]);
        let namespace = text(&step["namespace"]);
        let empty = || PlanOutline { namespace: namespace.to_owned(), ..PlanOutline::default() };
        let outline = outlines.entry(namespace).or_insert_with(empty);
        let key = text(&step["key"]).to_owned();
        if step["deletes"] == true {
            outline.deleted_keys.push(key);
        } else if before["secret"] == true && before["from"].is_null() {
            outline.rewritten_keys.push(key);
        } else if after["secret"] == true {
            outline.secret_keys.push(key);
        } else if as_text(after).trim().is_empty() {
            outline.texts.insert(key, String::new());
        } else if after["type"] == "string" && as_text(after).contains("${") {
            outline.texts.insert(key, as_text(after).to_owned());
        } else {
            outline.plain_keys.push(key);
        }
    }
    outlines.into_values().collect()
}
