//! Which instances can be canaries: they report, their principals are allowed, and their entries would change.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use serde_json::{Value, json};

use super::Reports;
use super::collection::{Collection, Last, Processes};
use super::objections::Scrutiny;
use crate::model::Exchange;
use crate::model::reviews::changes::is_in;
use crate::model::reviews::instances::Selection;
use crate::model::reviews::items;
use crate::model::reviews::policies::Policies;
use crate::model::reviews::rollouts::{Decision, admits, current_plan, fate};
use crate::model::state::{Cut, Id, revision, text};

/// An instance that a node can have found fit to be a canary.
pub(super) struct Candidate<'a> {
    pub namespace: &'a str,
    name: &'a str,
    pub principal: &'a str,
    pub processes: Processes<'a>,
    /// Whether the node must have found that.
    pub is_certain: bool,
}

impl Candidate<'_> {
    pub fn as_canary(&self) -> Value {
        json!([self.namespace, self.name, self.principal])
    }

    /// For each report that a node can have collected, whether it says that its process checks nothing.
    pub fn unchecked(&self) -> impl Iterator<Item = bool> {
        self.processes.values().flat_map(|process| &process.last).map(|last| last.poll.report["unchecked"] == true)
    }

    /// For each of its reports and each plan, whether the report has the labels of the first stage.
    fn label_matches(&self, plans: &[Value]) -> impl Iterator<Item = bool> {
        let reports = self.processes.values().flat_map(|it| &it.last);
        reports.flat_map(move |last| plans.iter().map(move |plan| last.poll.has_labels(&plan["stages"][0])))
    }
}

impl<'a> Reports<'a> {
    /// The candidates of a change request, for a node that has read any of these states.
    pub(super) fn candidates(&self, id: &Id, states: &[Cut], collection: &Collection) -> Vec<Candidate<'a>> {
        let state = &self.model.state;
        let rows = Vec::from_iter(states.iter().filter_map(|cut| Some((state.row(id, cut)?, cut))));
        let mut affected = BTreeMap::new();
        let mut candidates = Vec::new();
        let is_reached = |namespace: &&str| rows.iter().any(|(change, cut)| state.reaches(change, namespace, cut));
        let instances = self.polls.namespaces().filter(is_reached).flat_map(|it| self.collect(it, collection));
        for ([namespace, name, principal], processes) in instances {
            let admitted = BTreeSet::from_iter(rows.iter().map(|(change, cut)| {
                is_in(change, &["draft", "scheduled"]) && admits(change, namespace, principal, state, cut)
            }));
            // The number of states in which the change affects a report.
            let mut affecting = |last: &Last<'a>| {
                let selection = Selection::of(&last.poll.exchange.request);
                let count = || rows.iter().filter(|(change, cut)| state.affects(change, selection, cut)).count();
                *affected.entry(selection).or_insert_with(count)
            };
            let is_possible = admitted.contains(&true)
                && processes.values().flat_map(|it| &it.last).any(|last| last.may_be_fresh() && affecting(last) > 0);
            let is_certain = !admitted.contains(&false)
                && processes.values().any(|it| it.is_alive() && it.last.iter().all(|it| affecting(it) == states.len()));
            if is_possible {
                candidates.push(Candidate { namespace, name, principal, processes, is_certain });
            }
        }
        candidates
    }

    /// Checks what the node of a publishing has written into its log entry about the instances.
    pub(super) fn check_publishing(&self, exchange: &Exchange, id: &Id) -> Result<(), String> {
        let model = self.model;
        let Some(at) = model.last_entry_of(exchange) else { return Ok(()) };
        let Some((logged, latest)) = model.logs.entry(at).zip(model.state.latest(id)) else { return Ok(()) };
        let mut written = model.state.changes(id).filter(|it| it.stamp.at == at).flat_map(|it| &it.after);
        let has_started = written.any(|change| change["attempt"]["progress"]["rollout"] == at.to_string());
        if !has_started && !logged.lacks_instances && !logged.lacks_evidence && logged.objection.is_none() {
            return Ok(());
        }
        let home = text(&latest["home"]);
        let mut states = model.shown.during(&model.state, &model.logs, home, exchange);
        states.retain(|cut| !cut.has(at));
        let unskipped = |cut| model.state.row(id, cut).filter(|it| it["skipped"] != true);
        let plan = |cut| current_plan(unskipped(cut)?, &model.state, cut);
        // A node that has seen no stages has not looked for instances.
        let Some(plans) = states.iter().map(plan).collect::<Option<Vec<_>>>() else { return Ok(()) };
        let mut reached = self.members(exchange);
        reached.retain(|node| logged.lacks_evidence || self.must_reach(exchange, *node));
        let collection = Collection { began: exchange.began, ended: logged.seen, reached, unreachable: Vec::new() };
        let candidates = self.candidates(id, &states, &collection);
        let scrutiny = Scrutiny { state: &model.state, id, states: &states, candidates: &candidates };
        if let Some(objection) = &logged.objection {
            return scrutiny.check_objection(objection);
        }
        if has_started && !logged.lacks_evidence {
            if model.shown_with_default_stages(exchange).is_some() && at.group() == GroupId::MAIN {
                scrutiny.check_no_objection()?;
            }
            // Labels must not leave a namespace that requires stages without canaries.
            let is_bound = |namespace: &str| {
                let policies = |cut| Policies::above(&model.state, cut, [namespace]);
                states.iter().any(|cut| !policies(cut).requiring_stages().is_empty())
            };
            let has_one = candidates.iter().any(|it| is_bound(it.namespace) || it.label_matches(&plans).any(|it| it));
            return if has_one { Ok(()) } else { Err("no instance could be a canary".to_owned()) };
        }
        let is_fit = |candidate: &&Candidate<'_>| {
            let mut rows = states.iter().filter_map(|cut| model.state.row(id, cut));
            if logged.lacks_evidence {
                rows.all(|change| fate(&change["attempt"], &candidate.as_canary()) != Some("unaffected"))
            } else {
                rows.all(|change| is_in(change, &["draft"]))
                    && scrutiny.must_be_evidence(candidate)
                    && candidate.label_matches(&plans).all(|matches| matches)
            }
        };
        match candidates.iter().filter(|it| it.is_certain).find(is_fit) {
            Some(fit) => Err(format!("{at} says that no instance can be a canary, but {} can", fit.as_canary())),
            None => Ok(()),
        }
    }

    /// Checks that each new canary has been a candidate during its rollout.
    pub fn judge_picks(&self) -> Result<(), String> {
        self.model.executions.decisions.iter().try_for_each(|(at, decision)| self.check_pick(decision, *at))
    }

    /// Whether the leader can have had an objection to a namespace without canaries.
    pub fn may_object(&self, decision: &Decision, at: Duration) -> bool {
        let (_, states, collection) = self.round_of(decision, at);
        let found = self.candidates(&decision.id, &states, &collection);
        let scrutiny = Scrutiny { state: &self.model.state, id: &decision.id, states: &states, candidates: &found };
        let has_canaries =
            |namespace: &str| items(&decision.before["canaries"]).iter().any(|canary| canary[0] == namespace);
        self.model.raise_to_default_stages().is_some()
            && found.iter().any(|candidate| !has_canaries(candidate.namespace) && scrutiny.may_object(candidate))
    }

    /// The revision that began the stage of a decision, and the states and the reports that its leader can have read since.
    fn round_of(&self, Decision { id, before, .. }: &Decision, at: Duration) -> (LogId, Vec<Cut>, Collection) {
        let is_of_stage = |change: &&Value| {
            ["rollout", "stage"].iter().all(|it| change["attempt"]["progress"][it] == before["progress"][it])
        };
        let mut rows = self.model.state.changes(id).filter_map(|it| it.after.as_deref());
        let since: LogId = rows.find(is_of_stage).and_then(revision).expect("a row had this attempt");
        let began = self.model.logs.entry(since).map(|it| it.seen).unwrap_or_default();
        let mut rows = self.model.state.changes(id).filter_map(|change| change.after.as_deref());
        let states = self.model.states_since(rows.next().map_or("", |change| text(&change["home"])), since, at);
        (since, states, Collection { began, ended: at, reached: BTreeSet::new(), unreachable: Vec::new() })
    }

    fn check_pick(&self, decision: &Decision, at: Duration) -> Result<(), String> {
        let Decision { id, before, after, .. } = decision;
        let added = &items(&after["canaries"])[items(&before["canaries"]).len()..];
        if added.is_empty() {
            return Ok(());
        }
        let (since, states, collection) = self.round_of(decision, at);
        let found = self.candidates(id, &states, &collection);
        let scrutiny = Scrutiny { state: &self.model.state, id, states: &states, candidates: &found };
        let is_strict =
            since.group() == GroupId::MAIN && self.model.raise_to_default_stages().is_some_and(|raise| raise < since);
        let fit = found.iter().filter(|candidate| !is_strict || scrutiny.may_be_evidence(candidate));
        let candidates: Vec<Value> = fit.map(Candidate::as_canary).collect();
        match added.iter().find(|canary| !candidates.contains(canary)) {
            Some(canary) => {
                Err(format!("{canary} becomes a canary of {id} at {at:.3?}, but only {} can", json!(candidates)))
            }
            None => Ok(()),
        }
    }
}
