//! The warnings of a plan, a check or a draft about the instances that it would stop.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::{GroupId, Level};
use confman_plans::plan::{Follower, Reach};
use serde_json::{Value, json};

use super::Reports;
use super::collection::{Collection, Last};
use crate::model::request::{Op, Read};
use crate::model::reviews::items;
use crate::model::{Answered, Does, Exchange};

/// A process has not vanished within this time of its last report.
const RUNNING_FOR: Duration = Duration::from_secs(15);

/// The namespaces and keys that the warnings `stops-instances` name.
fn causes(warnings: &Value) -> BTreeSet<String> {
    let stopping = items(warnings).iter().filter(|note| note["kind"] == "stops-instances");
    stopping.map(|note| format!("{} {}", note["namespace"], note["key"])).collect()
}

impl Reports<'_> {
    /// The warnings must name each cause that definitely stops a process, and none that cannot stop one.
    pub(super) fn check_stopped(&self, exchange: &Exchange, told: &Answered) -> Result<(), String> {
        let Some(reaches) = self.model.reaches(exchange, told) else { return Ok(()) };
        self.model.check_hidden(exchange, told, &reaches)?;
        let warnings = &told.body["warnings"];
        let has = |kind: &str| items(warnings).iter().any(|note| note["kind"] == kind);
        let (may_check, must_check) = self.checks_instances(exchange);
        if !may_check && (has("stops-instances") || has("unknown-instances")) {
            return Err("it must not check instances before the upgrade".to_owned());
        }
        let is_complete = must_check && !has("unknown-instances");
        let reached = if is_complete { self.members(exchange) } else { BTreeSet::new() };
        let collection =
            Collection { began: exchange.began, ended: exchange.ended(), reached, unreachable: Vec::new() };
        let found = causes(warnings);
        let check = |reach: &Reach| {
            let [possible, definite] = self
                .followers(&reach.exposed_namespaces(), &collection)
                .map(|followers| causes(&json!(reach.warnings_of_followers(&followers))));
            if definite.is_subset(&found) && found.is_subset(&possible) {
                return Ok(());
            }
            Err(format!("it must say that it stops instances for {definite:?}, and at most for {possible:?}"))
        };
        reaches.iter().map(check).reduce(Result::or).unwrap_or(Ok(()))
    }

    /// Whether the node of a request may have had the level for that, and whether it definitely had it.
    fn checks_instances(&self, exchange: &Exchange) -> (bool, bool) {
        let mut entries = self.model.logs.entries[&GroupId::MAIN].iter();
        let raised =
            entries.find(|(_, logged)| matches!(logged.does, Does::RaiseLevel(level) if level >= Level::FOLLOWERS));
        let mut shown = self.model.shown.before(exchange.node, exchange.began);
        let known = shown.find(|version| version.group() == GroupId::MAIN);
        (raised.is_some(), raised.is_some_and(|(at, _)| Some(*at) <= known))
    }

    /// The processes of these namespaces that may run, and those that definitely do.
    fn followers(&self, namespaces: &[String], collection: &Collection) -> [Vec<Follower>; 2] {
        let mut possible = Vec::new();
        let mut definite = Vec::new();
        for namespace in self.polls.namespaces().filter(|polled| namespaces.iter().any(|path| path == polled)) {
            for process in self.collect(namespace, collection).values().flat_map(|processes| processes.values()) {
                let running = process.last.iter().filter(|last| !last.has_ended());
                let followers: Vec<_> = running.filter_map(|last| self.follower(last)).collect();
                let is_recent = process.last.iter().all(|last| *last.age.end() <= RUNNING_FOR);
                if process.is_alive() && is_recent && followers.windows(2).all(|pair| pair[0] == pair[1]) {
                    definite.extend(followers.first().cloned());
                }
                possible.extend(followers);
            }
        }
        [possible, definite]
    }

    fn follower(&self, last: &Last<'_>) -> Option<Follower> {
        let request = &last.poll.exchange.request;
        let Op::Read(Read::Poll { namespace, prefix, .. }) = &request.op else { return None };
        let caller = self.model.secrets.caller(&request.credential)?;
        Some(Follower {
            namespace: namespace.clone(),
            principal: caller.principal.clone(),
            prefix: prefix.clone(),
            is_effective: request.is_effective,
            resolves: request.resolves,
            rights: Arc::new(self.model.grants_of(caller, &[])),
        })
    }
}
