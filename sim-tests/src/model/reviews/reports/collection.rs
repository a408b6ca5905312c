//! Which reports a node can have collected during a request, and which it must have.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use confman_core::base::GroupId;

use super::{Key, Reports};
use crate::model::reviews::canaries::Poll;
use crate::model::reviews::machines::PROMPT;
use crate::model::state::text;
use crate::model::{Credential, Does, Exchange};

/// An instance is silent after this time.
pub(super) const FRESH_FOR: Duration = Duration::from_secs(30);
/// A process has missed a report after this time.
pub(super) const OVERDUE_AFTER: Duration = Duration::from_secs(8);
const KEPT_FOR: Duration = Duration::from_secs(600);
/// A node removes old reports from time to time, and may be paused.
const REMOVED_WITHIN: Duration = Duration::from_secs(60);
/// A node that stops closes its links up to this long before its end is observed.
const STOPS_WITHIN: Duration = Duration::from_millis(500);

/// One request for the reports of all nodes.
pub(super) struct Collection {
    pub began: Duration,
    pub ended: Duration,
    /// The nodes that have definitely responded.
    pub reached: BTreeSet<u64>,
    /// The nodes that definitely have not.
    pub unreachable: Vec<u64>,
}

/// A poll that can be the last known one of its process.
pub(super) struct Last<'a> {
    pub poll: &'a Poll<'a>,
    pub age: RangeInclusive<Duration>,
}

#[derive(Default)]
pub(super) struct Process<'a> {
    pub last: Vec<Last<'a>>,
    /// The highest `sequence` that was definitely collected. Without one, the process may be unknown.
    pub known: Option<u64>,
}

/// The processes of an instance by their names.
pub(super) type Processes<'a> = BTreeMap<&'a str, Process<'a>>;

impl Last<'_> {
    pub fn may_be_fresh(&self) -> bool {
        *self.age.start() <= FRESH_FOR
    }

    pub fn has_ended(&self) -> bool {
        self.poll.report["leaving"] == true || self.poll.report["crashed"] == true
    }
}

impl Process<'_> {
    pub fn may_be_alive(&self) -> bool {
        self.last.iter().any(|it| it.may_be_fresh() && !it.has_ended())
    }

    pub fn is_alive(&self) -> bool {
        self.known.is_some() && self.last.iter().all(|it| *it.age.end() <= FRESH_FOR && !it.has_ended())
    }
}

fn sequence(poll: &Poll<'_>) -> u64 {
    poll.report["sequence"].as_u64().unwrap_or(0)
}

impl<'a> Reports<'a> {
    /// The nodes that the node of a request definitely takes for members. A removal counts before it is committed.
    pub(super) fn members(&self, exchange: &Exchange) -> BTreeSet<u64> {
        let known = self.model.shown.before(exchange.node, exchange.began).find(|it| it.group() == GroupId::MAIN);
        let mut nodes = None::<BTreeSet<u64>>;
        for (at, logged) in &self.model.logs.entries[&GroupId::MAIN] {
            let Does::Members(members) = &logged.does else { continue };
            match &mut nodes {
                Some(nodes) if Some(*at) > known => nodes.retain(|node| members.nodes.contains_key(node)),
                _ => nodes = Some(members.nodes.keys().copied().collect()),
            }
        }
        nodes.unwrap_or_default()
    }

    /// Whether no fault can have kept the reports of a member from the node of a request.
    pub(super) fn must_reach(&self, exchange: &Exchange, member: u64) -> bool {
        (self.could_ask)(exchange.node.unwrap_or(0), member, exchange.began..exchange.ended() + STOPS_WITHIN)
    }

    /// The time by which its node had the report of a poll. `None` if it may never have taken it.
    fn taken_by(&self, poll: &Poll<'_>) -> Option<Duration> {
        let Exchange { began, request, .. } = poll.exchange;
        let node = poll.exchange.node?;
        // A poll reports before it waits. Other credentials can wait for a leader first.
        let is_prompt = request.credential == Credential::Admin
            && poll.exchange.ended() > *began + PROMPT
            && (self.could_ask)(node, node, *began..*began + PROMPT);
        poll.is_served.then(|| if is_prompt { *began + PROMPT } else { poll.exchange.ended() })
    }

    /// All instances of a namespace that a collection can have found.
    pub(super) fn collect(&self, namespace: &'a str, collection: &Collection) -> BTreeMap<Key<'a>, Processes<'a>> {
        let mut instances = BTreeMap::<Key<'a>, Processes<'a>>::new();
        let drift = self.machines.drift + Duration::from_millis(1);
        for poll in self.polls.within(namespace, collection.ended).flat_map(|(_, polls)| polls) {
            let Exchange { began, request, response, .. } = poll.exchange;
            let node = poll.exchange.node.unwrap_or(0);
            let caller = self.model.secrets.caller(&request.credential);
            let Some(caller) = caller.filter(|caller| caller.reads(namespace)) else { continue };
            if collection.unreachable.contains(&node) || self.machines.has_restarted(node, *began, collection.began) {
                continue;
            }
            let taken_by = self.taken_by(poll);
            let latest = taken_by.or(response.as_ref().map(|(at, _)| *at)).unwrap_or(collection.ended);
            let age = collection.began.saturating_sub(latest + drift)..=collection.ended - *began + drift;
            if *age.start() > KEPT_FOR + REMOVED_WITHIN {
                continue;
            }
            let is_collected = taken_by.is_some_and(|at| at < collection.began)
                && collection.reached.contains(&node)
                && !self.machines.has_restarted(node, *began, collection.ended)
                && *age.end() <= KEPT_FOR;
            let key = [namespace, text(&poll.report["name"]), caller.principal.as_str()];
            let process = instances.entry(key).or_default().entry(text(&poll.report["process"])).or_default();
            let known = process.known.max(is_collected.then(|| sequence(poll)));
            process.known = known;
            process.last.push(Last { poll, age });
            process.last.retain(|it| Some(sequence(it.poll)) >= known);
        }
        instances
    }
}
