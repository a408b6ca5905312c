//! What a node needs before it can respond to a request.

use std::collections::BTreeMap;
use std::fmt;

use confman::base::{GroupId, LogId};

use super::Model;
use super::logs::Does;
use super::real_time::session;
use super::request::{Credential, Moment, Op, Read, Write};
use crate::history::{Answered, Exchange};

/// All that a response can wait for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// The log index that must be applied in each group.
    pub entries: BTreeMap<GroupId, u64>,
    /// The groups whose leaders it may ask.
    pub leaders: Vec<GroupId>,
    /// Whether one response of a leader is enough: a read index, or the result of a write.
    pub asks_once: bool,
    /// The entry that decides a write. The leader that has proposed it needs no other node afterwards.
    pub proposed: Option<LogId>,
    /// Whether it is a watch of all namespaces. That gets a group from other nodes once its replica was cut off.
    pub avoids_cut_off: bool,
}

impl Needs {
    /// Adds an entry.
    pub fn with(mut self, entry: LogId) -> Needs {
        self.add(entry.group(), entry.index.0);
        self
    }

    fn add(&mut self, group: GroupId, index: u64) {
        let needed = self.entries.entry(group).or_default();
        *needed = index.max(*needed);
    }
}

impl fmt::Display for Needs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries = self.entries.iter().map(|(group, index)| format!("index {index} of group {group}"));
        let leaders = self.leaders.iter().map(|group| format!("a leader with a majority in group {group}"));
        f.write_str(&Vec::from_iter(entries.chain(leaders)).join(" and "))
    }
}

/// All versions that a page shows. The next page needs them.
pub(super) fn shown(told: &Answered) -> Vec<LogId> {
    let of_session = told.session.iter().flat_map(|text| session(text).0);
    let compared = ["from", "to"].into_iter().filter_map(|side| told.body[side].as_str()?.parse().ok());
    of_session.chain(told.version).chain(compared).collect()
}

impl Model {
    /// Whether a split is after the first index of group 0, and not after the second.
    pub fn has_split(&self, after: u64, until: u64) -> bool {
        self.logs.groups().any(|group| (after + 1..=until).contains(&self.logs.birth(group)))
    }

    /// What a stream that has begun needs to send a change. Changes from before a split are read from both groups.
    pub fn needs_for_change(&self, exchange: &Exchange, change: LogId, known: u64) -> Needs {
        let (from, avoids_cut_off) = match &exchange.request.op {
            Op::Read(Read::Watch { from, namespace, .. }) => (&from[..], namespace.is_none()),
            _ => (&[][..], false),
        };
        let first = from.iter().find(|it| it.group() == GroupId::MAIN).map_or(known, |it| it.index.0);
        let crossed = self.logs.groups().filter(|group| (first..=known).contains(&self.logs.birth(*group)));
        Needs { entries: crossed.map(|group| (group, 0)).collect(), avoids_cut_off, ..Needs::default() }.with(change)
    }

    /// For a node that had applied the index `known` of group 0 when the request arrived. `None` if the response can wait
    /// for something else, such as a time that never came.
    pub fn needs(&self, exchange: &Exchange, told: &Answered, known: u64) -> Option<Needs> {
        let (request, logs) = (&exchange.request, &self.logs);
        let born = Vec::from_iter(logs.groups().filter(|group| logs.birth(*group) <= known));
        let owner = |namespace| Some(logs.owner(namespace)).filter(|it| born.contains(it)).unwrap_or(GroupId::MAIN);
        let mut groups = Vec::from_iter(request.op.namespaces().into_iter().map(owner));
        let own = Does::Request(exchange.id.clone());
        let all = logs.entries.values().filter(|_| request.op.is_write()).flatten();
        let last = all.rev().find(|(_, logged)| logged.does == own).map(|(at, _)| *at);
        let is_of_namespace = match &request.op {
            Op::Read(Read::Tree(_)) | Op::Write(Write::TestHook(_) | Write::RotateKeyring) => return None,
            // A check of current values asks the leader again for each namespace.
            Op::Read(Read::Violations(_)) => return None,
            Op::Write(Write::SetPolicy { .. } | Write::SetNamespace { parents: Some(_), .. }) if last.is_none() => {
                return None;
            }
            Op::Read(Read::Watch { namespace, .. }) => namespace.is_some(),
            Op::Read(_) => !request.op.spans_groups() && !groups.is_empty(),
            Op::Write(_) => !request.op.names().is_empty(),
        };
        if !is_of_namespace {
            groups.clone_from(&born);
        }
        let mut needs = Needs { entries: groups.iter().map(|group| (*group, 0)).collect(), ..Needs::default() };
        // A read over several groups waits until the log time of each has passed a common time.
        let mut asks = request.is_linearizable || (born.len() > 1 && !is_of_namespace);
        asks |= !self.secrets.is_accepted(&request.credential, known, exchange.ended());
        // The upgrade may have been finished without this node.
        let is_new = request.level() > 1 || matches!(request.op, Op::Read(Read::Resource(_) | Read::Resources { .. }));
        asks |= is_new && self.executions.level_raised.is_none_or(|raised| raised.index.0 > known);
        let mut named = vec![&request.versions[..]];
        match &request.op {
            Op::Write(_) => {
                let is_decided = told.version.is_some_and(|it| last.is_some_and(|last| last.group() == it.group()));
                let is_done = is_decided && !told.status.is_server_error() && request.consul.is_none();
                if let Some(last) = last.filter(|_| is_done) {
                    needs = Needs { proposed: Some(last), ..Needs::default() }.with(last);
                }
                (needs, asks, named) = (last.into_iter().fold(needs, Needs::with), true, Vec::new());
            }
            Op::Read(read) => {
                let sides = if let Read::Comparison(sides) = read { &sides[..] } else { &[] };
                for moment in read.moments().into_iter().chain(sides.iter().filter_map(|(_, at)| at.as_ref())) {
                    match moment {
                        Moment::Revisions(revisions) => named.push(revisions),
                        Moment::Time(time) => {
                            for group in &groups {
                                needs = needs.with(logs.entries[group].iter().find(|(_, it)| it.stamp > *time)?.0);
                            }
                        }
                    }
                }
                if let Read::Watch { from, .. } = read {
                    named.push(from);
                }
                if let Some(cursor) = &request.cursor {
                    named.push(self.learned.issued.get(cursor)?);
                    // The node of the last page may have known later splits than its page shows.
                    if !is_of_namespace || matches!(read, Read::Audit { .. }) {
                        logs.groups().for_each(|group| needs.add(GroupId::MAIN, logs.birth(group)));
                    }
                }
            }
        }
        for versions in named.into_iter().filter(|versions| !versions.is_empty()) {
            // Only the leader knows what a client can have seen in a group that it does not name.
            asks |= groups.iter().any(|group| versions.iter().all(|it| it.group() != *group));
            for version in versions {
                match version.group() {
                    group if !born.contains(&group) => return None,
                    group if group == GroupId::MAIN || groups.contains(&group) => needs.add(group, version.index.0),
                    _ => {}
                }
            }
        }
        // A comparison asks the leader again for each page of entries that it reads.
        if asks && matches!(request.op, Op::Read(Read::Comparison(_))) {
            return None;
        } else if asks {
            let is_read = !request.op.is_write() && request.credential == Credential::Admin;
            needs.asks_once = needs.proposed.is_some() || (is_read && !is_new);
            // Group 0 has the routes, the API keys and the keys of secrets.
            needs.leaders = born.into_iter().filter(|it| *it == GroupId::MAIN || groups.contains(it)).collect();
        }
        Some(needs)
    }
}
