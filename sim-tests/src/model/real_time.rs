//! The rule for real time: which states a request may have seen.
//!
//! A read has at least the versions that it names, and those that its node has shown before. A linearizable read has
//! all that any node has shown before (Herlihy and Wing, 1990; Terry and others, 1994). A write has a later time than
//! all changes that its session has seen.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::{GroupId, LogId, WallTime};

use super::logs::Logs;
use super::request::{Op, Read, Request, Write};
use super::state::{Cut, State};
use crate::model::{Answered, Exchange, versions};

/// The newest version at each time: by node or of all nodes, and by group.
#[derive(Default)]
pub struct Shown(BTreeMap<Option<u64>, BTreeMap<GroupId, Versions>>);

type Versions = Vec<(Duration, LogId)>;

/// A version that a response must include.
pub struct Bound {
    pub version: LogId,
    /// Why, as the end of a sentence.
    pub because: &'static str,
}

impl Shown {
    pub fn add(&mut self, logs: &Logs, exchange: &Exchange, told: &Answered) {
        let (Some(version), Some((at, _))) = (told.version.filter(|it| logs.has(*it)), &exchange.response) else {
            return;
        };
        // With groups, the version of a watch is only its position.
        let is_position = logs.has_groups() && matches!(exchange.request.op, Op::Read(Read::Watch { .. }));
        for node in [None, exchange.node.filter(|_| !is_position)] {
            let all = self.0.entry(node).or_default().entry(version.group()).or_default();
            if all.last().is_none_or(|(_, last)| *last < version) {
                all.push((*at, version));
            }
        }
    }

    /// The nodes that have shown anything.
    pub fn nodes(&self) -> impl Iterator<Item = u64> {
        self.0.keys().flatten().copied()
    }

    /// The newest version of each group that a node, or any, has shown before a time.
    pub fn before(&self, node: Option<u64>, time: Duration) -> impl Iterator<Item = LogId> {
        let groups = self.0.get(&node).into_iter().flat_map(BTreeMap::values);
        groups.filter_map(move |all| Some(all[..all.partition_point(|(at, _)| *at < time)].last()?.1))
    }

    /// The states of a namespace that a linearizable read can find during a request, oldest first.
    pub fn during(&self, state: &State, logs: &Logs, namespace: &str, exchange: &Exchange) -> Vec<Cut> {
        let group = logs.owner(namespace);
        let least = self.before(None, exchange.began).filter_map(|version| logs.index_in(group, version)).max();
        state.states(logs, group, least.unwrap_or(0), exchange.ended())
    }

    /// The states of a group that an eventual read can find: its node does not go back. Oldest first.
    pub fn since_shown(&self, state: &State, logs: &Logs, group: GroupId, exchange: &Exchange) -> Vec<Cut> {
        let shown = self.before(exchange.node, exchange.began).filter(|version| version.group() == group);
        let least = shown.map(|version| version.index.0).max().filter(|_| exchange.node.is_some());
        state.states(logs, group, least.unwrap_or(0), exchange.ended())
    }

    pub fn bounds(&self, logs: &Logs, exchange: &Exchange, told: &Answered) -> Vec<Bound> {
        let (request, mut bounds) = (&exchange.request, Vec::new());
        let mut add = |because, all: &mut dyn Iterator<Item = LogId>| {
            bounds.extend(all.map(|version| Bound { version, because }));
        };
        if exchange.node.is_none() {
            return bounds;
        }
        // A client that keeps only one version still reads its own writes.
        let owner = request.op.namespaces().first().map(|namespace| logs.owner(namespace));
        let is_own = |version: &LogId| [owner, told.version.map(|it| it.group())].contains(&Some(version.group()));
        let names_others = !request.op.spans_groups() && !request.versions.iter().any(is_own);
        let is_foreign = names_others && !request.versions.is_empty() && told.version.is_some();
        // A node responds to the write of a folder by itself, as to a read.
        let is_write = request.op.is_write() && !matches!(request.op, Op::Write(Write::Folder { .. }));
        if request.is_linearizable || is_write {
            add("which a node has shown before", &mut self.before(None, exchange.began));
        } else if is_foreign {
            let mut own = self.before(None, exchange.began).filter(is_own);
            add("because the request names only versions of other groups", &mut own);
        }
        if !is_write {
            add("which the request names", &mut request.versions.iter().copied().filter(|it| logs.has(*it)));
            add("which the session of its client has seen", &mut request.seen.iter().copied());
            add("which this node has shown before", &mut self.before(exchange.node, exchange.began));
        }
        bounds
    }
}

/// The versions and the time in an `X-Confman-Session`.
pub fn session(text: &str) -> (Vec<LogId>, WallTime) {
    let (seen, time) = text.split_once('@').unwrap_or((text, "0"));
    (versions(seen), WallTime(time.parse().unwrap_or(0)))
}

/// The time of the last change that any of these versions includes.
pub fn last_change(state: &State, versions: &[LogId]) -> Option<WallTime> {
    versions.iter().filter_map(|version| state.time_at(version.group(), version.index.0)).max()
}

/// Checks that the session of a response has that of its request, and all that the response shows.
pub fn check_session(state: &State, request: &Request, told: &Answered) -> Result<(), String> {
    let Some(version) = told.version else { return Ok(()) };
    let Some((versions, time)) = told.session.as_deref().map(session) else {
        return if version.group() == GroupId::MAIN { Ok(()) } else { Err("it must have a session".to_owned()) };
    };
    let has = |seen: &&LogId| versions.iter().any(|version| version.group() == seen.group() && version >= *seen);
    if let Some(lacking) = request.session.iter().chain([&version]).find(|seen| !has(seen)) {
        return Err(format!("its session {:?} must include {lacking}", told.session));
    }
    let is_watch = matches!(request.op, Op::Read(Read::Watch { .. }));
    match last_change(state, &[version]).filter(|changed| *changed > time && !is_watch) {
        Some(changed) => Err(format!("its session {:?} must have at least the time {}", told.session, changed.0)),
        None => Ok(()),
    }
}
