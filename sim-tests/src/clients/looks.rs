//! After a rare event, clients read what it has touched, on the nodes that it has touched. Otherwise the next write
//! would often hide its damage.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use confman_core::base::LogId;

use crate::cluster::Cluster;
use crate::host::flights::Touched;
use crate::model::Name;
use crate::schedule::{Class, Operation};
use crate::workload::AGAIN;

/// Older looks are dropped.
const WAITING_MAX: usize = 8;
const OF_ENTRIES: &[&str] = &["get", "list", "list", "history", "file", "tree", "tree", "spring", "diff", "watch"];
const OF_NODES: &[&str] = &["get", "list", "list", "history", "audit", "watch", "tree", "quotas", "namespaces"];

/// The other traces of a write with a rare outcome: in the history, the audit log, lists and watches.
const OF_OUTCOMES: [&[&str]; 4] = [&["history", "diff"], &["audit"], &["list", "file", "tree"], &["watch"]];

/// One read, or a repeated write.
pub(super) struct Look {
    pub node: u64,
    pub name: Option<Name>,
    /// The kinds of requests that would show the damage.
    pub kinds: &'static [&'static str],
}

/// The incarnation of a node, its leader, its snapshot and its number of groups.
type Course = (u32, Option<u64>, Option<LogId>, usize);

#[derive(Default)]
pub(super) struct Looks {
    waiting: Vec<Look>,
    /// The looks at rare outcomes. None of them is dropped.
    at_outcomes: VecDeque<Look>,
    nodes: BTreeMap<u64, Course>,
}

impl Looks {
    /// A write has succeeded at a node, or may have.
    pub fn after_write(&mut self, write: &Operation, at: Option<u64>) {
        let kinds = match write.kind.as_str() {
            "set" | "consulSet" if at.is_some() => return,
            "propose" | "edit" | "approve" | "withdraw" | "rejectWithReason" | "reject" | "comment" | "confirm"
            | "setHook" | "deleteHook" => return,
            "ticket" => &["watch"],
            "names" => return,
            "skipMessage" | "rotateHook" => &["hook"],
            kind => kinds_after(kind),
        };
        let name = Some((write.namespace.clone(), write.key.clone()));
        self.waiting.extend([write.node, at.unwrap_or(write.node)].map(|node| Look {
            node,
            name: name.clone(),
            kinds,
        }));
    }

    /// The look after the newest event.
    pub fn next(&mut self, cluster: &Cluster) -> Option<Look> {
        for (process, serving) in cluster.in_service().into_iter().filter_map(|node| cluster.node(node)) {
            let (seen, groups) = (serving.observe(), serving.groups().map_or(0, |it| it.registry().groups.len()));
            let now = (process.number, seen.leader, seen.snapshot, groups);
            if self.nodes.insert(process.node, now).is_some_and(|before| before != now) {
                self.waiting.push(Look { node: process.node, name: None, kinds: OF_NODES });
            }
        }
        self.waiting.drain(..self.waiting.len().saturating_sub(WAITING_MAX));
        self.waiting.pop()
    }

    /// The next look at a request whose fault has ended.
    pub fn next_at_outcome(&mut self, cluster: &Cluster) -> Option<Look> {
        cluster.world().flights.take_touched().into_iter().for_each(|touched| self.after_outcome(touched));
        self.at_outcomes.pop_front()
    }

    /// On each node that was involved: reads what a write has written, repeats it, and reads its other traces. After
    /// any other request, one read.
    fn after_outcome(&mut self, Touched { flight, nodes }: Touched) {
        let operation = flight.operation.as_ref();
        let name = operation.map(|operation| (operation.namespace.clone(), operation.key.clone()));
        for node in BTreeSet::from_iter(nodes.into_iter().chain([flight.node])) {
            let look = |kinds| Look { node, name: name.clone(), kinds };
            let Some(write) = operation.filter(|_| flight.class == Class::Write) else {
                self.at_outcomes.push_back(look(OF_NODES));
                continue;
            };
            let again = Look { node, name: Some((write.namespace.clone(), write.id.clone())), kinds: &[AGAIN] };
            let row = if kinds_after(&write.kind) == OF_ENTRIES { &["get"] } else { kinds_after(&write.kind) };
            self.at_outcomes.extend([look(row), again]);
            self.at_outcomes.extend(OF_OUTCOMES.map(look));
        }
    }
}

/// The kinds of requests that show what a kind of write has done.
fn kinds_after(write: &str) -> &'static [&'static str] {
    match write {
        "setQuota" | "deleteQuota" => &["quota", "quotas", "set"],
        "setNamespace" | "deleteNamespace" | "shortLived" => &["namespace", "namespaces", "list", "tree"],
        "createKey" | "rotateKey" | "revokeKey" => &["keys", "get", "watch"],
        "setPolicy" | "deletePolicy" => &["policy", "changes", "set"],
        "propose" | "edit" | "approve" | "withdraw" | "rejectWithReason" | "reject" | "comment" | "confirm" => {
            &["change", "changes"]
        }
        "setHook" | "deleteHook" => &["hook"],
        "setGrant" | "deleteGrant" => &["grant", "grants", "access"],
        _ => OF_ENTRIES,
    }
}
