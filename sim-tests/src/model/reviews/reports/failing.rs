//! The failing instances on the first page of recent revisions.

use super::collection::{Collection, Last, Process};
use super::status::Status;
use super::{Key, Reports};
use crate::model::request::is_within;
use crate::model::reviews::items;
use crate::model::state::{Cut, text};
use crate::model::{Answered, Exchange};

impl Reports<'_> {
    pub(super) fn check_failing(&self, exchange: &Exchange, top: &str, told: &Answered) -> Result<(), String> {
        let request = &exchange.request;
        if request.is_head || request.cursor.is_some() {
            return Ok(());
        }
        let caller = self.model.secrets.caller(&request.credential).ok_or("it must be refused")?;
        let missing = items(&told.body["missing"]);
        let mut silent =
            missing.iter().filter_map(|it| text(it).strip_prefix("node ")?.split(' ').next()?.parse::<u64>().ok());
        if let Some(node) = silent.find(|node| self.must_reach(exchange, *node)) {
            return Err(format!("node {node} was reachable"));
        }
        // A node is asked several times, and may have responded before it fell silent.
        let reached = if missing.is_empty() { self.members(exchange) } else { Default::default() };
        let collection =
            Collection { began: exchange.began, ended: exchange.ended(), reached, unreachable: Vec::new() };
        let mut listed = Vec::new();
        for problem in items(&told.body["problems"]).iter().filter(|it| it["change"].is_null()) {
            listed.push((text(&problem["namespace"]), problem));
            listed.extend(items(&problem["others"]).iter().map(|other| (text(other), problem)));
        }
        for (namespace, problem) in &listed {
            let instances = self.collect(namespace, &collection);
            let mut reports = instances.values().flat_map(|processes| processes.values()).flat_map(|it| &it.last);
            let explains = |last: &Last<'_>| match text(&problem["kind"]) {
                "crashing" => last.poll.report["crashed"] == true,
                "failing-requests" => last.poll.report["outcomes"]["failed"].as_u64() > Some(0),
                "needs-restart" => last.poll.report["needsRestart"] == problem["keys"],
                kind => kind == "rejecting" && last.poll.report["rejected"].is_object(),
            };
            if !reports.any(explains) {
                return Err(format!("no report explains {problem}"));
            }
        }
        for namespace in self.polls.namespaces().filter(|it| is_within(it, top) && caller.reads(it)) {
            if listed.iter().any(|(it, problem)| *it == namespace && problem["kind"] != "needs-restart") {
                continue;
            }
            let states = self.model.states_since(namespace, told.version.unwrap_or_default(), collection.ended);
            for (key, processes) in self.collect(namespace, &collection) {
                if processes.values().all(|process| self.definitely_rejects(key, process, &states)) {
                    return Err(format!("it must say that {key:?} rejects its values"));
                }
            }
        }
        Ok(())
    }

    fn definitely_rejects(&self, key: Key<'_>, process: &Process<'_>, states: &[Cut]) -> bool {
        let rejects = |last: &Last<'_>| {
            let is_of_overlay = last.poll.report["rejected"]["rollout"].is_string();
            !is_of_overlay && self.statuses(key, last.poll, states).into_iter().eq([Status::Rejected])
        };
        process.is_alive() && process.last.iter().all(rejects)
    }
}
