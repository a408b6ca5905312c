//! Checks what a node has found for a write that asks for default stages. `required.rs` has the consequences.

use std::collections::BTreeSet;

use confman_core::base::GroupId;
use confman_core::model::Assessment;
use serde_json::json;

use super::Reports;
use super::collection::{Collection, Process};
use crate::model::request::{Name, Op, Write};
use crate::model::reviews::instances::Selection;
use crate::model::reviews::items;
use crate::model::reviews::policies::Policies;
use crate::model::reviews::rollouts::default_plan;
use crate::model::state::Cut;
use crate::model::{Answered, Exchange};

impl Reports<'_> {
    pub(super) fn check_default_stages(&self, exchange: &Exchange, told: &Answered) -> Result<(), String> {
        let request = &exchange.request;
        let asks = request.uses_default_stages && request.override_reason.is_none();
        if !asks {
            let is_refused = told.body["rolloutIsDefault"] == true && told.status == 403;
            // A repetition gets the first response, whatever its headers are.
            let may_repeat = request.idempotency_key.is_some();
            return if is_refused && !may_repeat {
                Err("it has not asked for default stages".to_owned())
            } else {
                Ok(())
            };
        }
        let Some(at) = self.model.last_entry_of(exchange) else { return Ok(()) };
        let Some(logged) = self.model.logs.entry(at) else { return Ok(()) };
        let whole_namespace;
        let names: Vec<&Name> = match &request.op {
            Op::Write(Write::SetNamespace { path, .. }) => {
                whole_namespace = (path.clone(), String::new());
                vec![&whole_namespace]
            }
            Op::Write(Write::Set(name, ..) | Write::Delete(name, _) | Write::RollBack(name, ..)) => vec![name],
            Op::Write(Write::Txn { ops, .. }) => ops.iter().map(|(name, _)| name).collect(),
            _ => return Ok(()),
        };
        let mut reached = self.members(exchange);
        reached.retain(|node| self.must_reach(exchange, *node));
        let collection = Collection { began: exchange.began, ended: logged.seen, reached, unreachable: Vec::new() };
        // The node reads its own state, which may be old.
        let known = self.model.shown_with_default_stages(exchange).filter(|_| at.group() == GroupId::MAIN);
        let states = self.model.states_since(&names[0].0, known.unwrap_or_default(), logged.seen);
        if matches!(logged.assessment, Some(Assessment::Staged { .. })) {
            let may_have = states.iter().any(|cut| self.may_have_canary(&names, cut, &collection));
            return if may_have { Ok(()) } else { Err("it reaches no instance under default stages".to_owned()) };
        }
        let is_set = matches!(request.op, Op::Write(Write::Set(..)));
        if is_set && known.is_some() && states.iter().all(|cut| self.must_have_canary(names[0], cut, &collection)) {
            return Err("it has skipped default stages, although an instance could be their canary".to_owned());
        }
        Ok(())
    }

    fn may_have_canary(&self, names: &[&Name], cut: &Cut, collection: &Collection) -> bool {
        let state = &self.model.state;
        let has_stages = |namespace: &str| default_plan(namespace, "stages", state, cut).is_some();
        let written: BTreeSet<&str> = names.iter().map(|name| name.0.as_str()).collect();
        let is_staged = written.iter().any(|namespace| has_stages(namespace));
        let is_reached = |namespace: &str| {
            written.contains(namespace)
                || state.sources(namespace, cut).iter().any(|source| written.contains(&**source))
        };
        let mut staged = self.polls.namespaces().filter(|name| is_reached(name) && (is_staged || has_stages(name)));
        staged.any(|namespace| !self.collect(namespace, collection).is_empty())
    }

    /// Whether an instance of its own namespace definitely follows an entry, under default stages.
    fn must_have_canary(&self, (namespace, key): &Name, cut: &Cut, collection: &Collection) -> bool {
        let state = &self.model.state;
        let is_required = !Policies::above(state, cut, [namespace.as_str()]).requiring_stages().is_empty();
        if is_required || default_plan(namespace, "stages", state, cut).is_none() {
            return false;
        }
        let Some(namespace) = self.polls.namespaces().find(|polled| polled == namespace) else { return false };
        let named = default_plan(namespace, "principals", state, cut);
        let follows = |process: &Process<'_>| {
            let mut selections = process.last.iter().map(|last| Selection::of(&last.poll.exchange.request));
            process.is_alive() && selections.all(|selection| key.starts_with(selection.prefix))
        };
        self.collect(namespace, collection).iter().any(|([.., principal], processes)| {
            named.as_ref().is_none_or(|plan| items(&plan["principals"]).contains(&json!(principal)))
                && processes.values().any(follows)
        })
    }
}
