//! After a rare event, clients read what it has touched, on the nodes that it has touched. Otherwise the next write
//! would often hide its damage.

use std::collections::BTreeMap;

use confman::base::LogId;

use crate::cluster::Cluster;
use crate::model::Name;
use crate::schedule::Operation;

/// Older looks are dropped.
const WAITING_MAX: usize = 8;
const OF_ENTRIES: &[&str] = &["get", "list", "list", "history", "file", "tree", "tree", "spring", "diff", "watch"];
const OF_NODES: &[&str] = &["get", "list", "list", "history", "audit", "watch", "tree", "quotas", "namespaces"];

/// One read.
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
    nodes: BTreeMap<u64, Course>,
}

impl Looks {
    /// A write has succeeded at a node, or may have.
    pub fn after_write(&mut self, write: &Operation, at: Option<u64>) {
        let kinds = match write.kind.as_str() {
            "set" | "consulSet" if at.is_some() => return,
            "setQuota" | "deleteQuota" => &["quota", "quotas", "set"],
            "setNamespace" | "deleteNamespace" | "shortLived" => &["namespace", "namespaces", "list", "tree"][..],
            "createKey" | "rotateKey" | "revokeKey" => &["keys", "get", "watch"],
            "setPolicy" | "deletePolicy" => &["policy", "changes", "set"],
            "propose" | "edit" | "approve" | "reject" | "comment" | "confirm" | "setHook" | "deleteHook" => return,
            "ticket" => &["watch"],
            "skipMessage" | "rotateHook" => &["hook"],
            _ => OF_ENTRIES,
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
}
