//! What a node needs before it can respond to a request.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use serde_json::Value;

use super::Model;
use super::logs::Does;
use super::real_time::session;
use super::request::{Credential, Moment, Op, Read, Request, Step, Tree, Write};
use super::reviews::changes::changed;
use super::reviews::{may_have_stages, profiles};
use super::state::{Change, Id, State};
use super::tree::consul_name;
use crate::model::{Answered, Exchange};

/// All that a response can wait for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// The log index that must be applied in each group.
    pub entries: BTreeMap<GroupId, u64>,
    /// The groups whose leaders it may ask.
    pub leaders: Vec<GroupId>,
    /// Whether one response of a leader is enough: a read index, or the result of a write.
    pub asks_once: bool,
    /// How often it may ask them again, beyond a few steps.
    pub repeats: u32,
    /// The nodes that it asks besides, each of which must respond.
    pub members: Vec<u64>,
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

    /// Adds all entries that something else needs.
    pub fn with_entries_of(mut self, other: &Needs) -> Needs {
        other.entries.iter().for_each(|(group, index)| self.add(*group, *index));
        self
    }

    /// Whether it needs an entry or the leader of a group.
    pub fn uses(&self, group: GroupId) -> bool {
        self.entries.contains_key(&group) || self.leaders.contains(&group)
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
    /// The groups whose splits are after the first index of group 0, and not after the second.
    pub fn splits_between(&self, after: u64, until: u64) -> Vec<GroupId> {
        self.logs.groups().filter(|group| (after + 1..=until).contains(&self.logs.birth(*group))).collect()
    }

    /// The groups that were split off since the position of a watch. Changes from before a split are read from both.
    fn crossed(&self, from: &[LogId], known: u64) -> impl Iterator<Item = GroupId> {
        let first = from.iter().find(|it| it.group() == GroupId::MAIN).map_or(known, |it| it.index.0);
        self.logs.groups().filter(move |group| (first..=known).contains(&self.logs.birth(*group)))
    }

    /// What a watch that has begun needs to send a change.
    pub fn needs_for_change(&self, exchange: &Exchange, change: LogId, known: u64) -> Needs {
        let (from, avoids_cut_off) = match &exchange.request.op {
            Op::Read(Read::Watch { from, namespace, .. }) => (&from[..], namespace.is_none()),
            _ => (&[][..], false),
        };
        let entries = self.crossed(from, known).map(|group| (group, 0)).collect();
        Needs { entries, avoids_cut_off, ..Needs::default() }.with(change)
    }

    /// For a node that had applied the index `known` of group 0 when the request arrived. `None` if the response can wait
    /// for something else, such as a time that never came.
    pub fn needs(&self, exchange: &Exchange, told: &Answered, known: u64) -> Option<Needs> {
        let request = &exchange.request;
        let last = self.last_entry_of(exchange);
        let scope = self.scope(&request.op, known);
        let mut needs = Needs { entries: scope.groups.iter().map(|group| (*group, 0)).collect(), ..Needs::default() };
        if request.uses_default_stages || asks_all_members(&self.state, &request.op) {
            needs.members = self.members_asked(exchange, known);
        }
        if checks_values(&request.op) {
            needs.repeats = self.state.namespaces().count() as u32;
        }
        // An erasure has an entry in each group.
        let is_in_all_groups = matches!(request.op, Op::Write(Write::Erase(_))) && scope.born.len() > 1;
        if is_in_all_groups {
            needs.repeats = scope.born.len() as u32;
        }
        let Op::Read(read) = &request.op else {
            // After its entry, a policy with approvals or required stages looks for Spring's sources in all groups.
            let protects = |policy: &Value| policy["approvals"] != 0 || told.body["rolloutRequired"] == true;
            let reads_others = scope.born.len() > 1
                && matches!(&request.op, Op::Write(Write::SetPolicy { policy, .. }) if protects(policy));
            let searches = self.may_search_profiles(&request.op);
            needs.repeats += u32::from(searches);
            let reads_others = reads_others || searches;
            let is_done =
                !told.status.is_server_error() && request.consul.is_none() && !reads_others && !is_in_all_groups;
            let proposed = last.filter(|last| is_done && told.version.is_some_and(|it| it.group() == last.group()));
            if proposed.is_some() {
                needs = Needs { proposed, asks_once: true, ..Needs::default() };
            }
            return Some(Needs { leaders: scope.leaders(), ..last.into_iter().fold(needs, Needs::with) });
        };

        // A watch waits briefly for these groups before it responds.
        if let Read::Watch { from, .. } = read {
            self.crossed(from, known).for_each(|group| needs.add(group, 0));
        }
        // A read over several groups waits until the log time of each has passed a common time.
        let mut asks = request.is_linearizable || (scope.born.len() > 1 && !scope.is_of_namespace);
        asks |= !self.secrets.is_accepted(&request.credential, known, exchange.ended());
        let has_steps = checks_values(&request.op)
            || request.op.is_of_instances()
            || matches!(
                read,
                Read::Spring(_) | Read::Tree(Tree { after: Some(_), .. } | Tree { has_extra_slash: true, .. })
            );
        asks |= has_steps;
        if waits_for_a_change(read) {
            // Without a change, it waits as long as it was asked to.
            needs = needs.with(self.first_awaited_change(exchange, read)?);
        }
        for versions in self.versions_named(request, read)?.into_iter().filter(|versions| !versions.is_empty()) {
            // Only the leader knows what a client can have seen in a group that it does not name.
            asks |= scope.groups.iter().any(|group| versions.iter().all(|it| it.group() != *group));
            if versions.iter().any(|it| !scope.born.contains(&it.group())) {
                return None;
            }
            needs = versions.iter().copied().filter(|it| scope.uses(it.group())).fold(needs, Needs::with);
        }
        for moment in moments(read) {
            let Moment::Time(time) = moment else { continue };
            for group in &scope.groups {
                needs = needs.with(self.logs.entries[group].iter().find(|(_, it)| it.stamp > *time)?.0);
            }
        }
        // The node of the last page may have known later splits than its page shows.
        if request.cursor.is_some() && (!scope.is_of_namespace || matches!(read, Read::Audit { .. })) {
            self.logs.groups().for_each(|group| needs.add(GroupId::MAIN, self.logs.birth(group)));
        }
        if !asks {
            return Some(needs);
        }
        let asks_once = request.credential == Credential::Admin && !has_steps;
        Some(Needs { leaders: scope.leaders(), asks_once, ..needs })
    }

    /// During a rollout, a node may hold the first poll of a process for a place as a canary, if that has asked for a wait.
    pub fn hold(&self, exchange: &Exchange) -> Duration {
        let Op::Read(Read::Poll { namespace, wait: Some(wait), report, .. }) = &exchange.request.op else {
            return Duration::ZERO;
        };
        let states = || self.shown.during(&self.state, &self.logs, namespace, exchange);
        let is_first = report["seen"].is_null() && report["applied"].is_null();
        let is_held = is_first && states().iter().any(|cut| self.state.has_rollout_to(namespace, cut));
        if is_held { Duration::from_secs(2).min(*wait) } else { Duration::ZERO }
    }

    /// The first change that must end a poll or a blocking query.
    fn first_awaited_change(&self, exchange: &Exchange, read: &Read) -> Option<LogId> {
        let caller = self.secrets.caller(&exchange.request.credential)?;
        let is_during = |change: &Change| (exchange.began..=exchange.ended()).contains(&change.stamp.asked);
        let ends_it = |change: &&Change| match (read, &change.id) {
            (Read::Tree(tree), Id::Entry((namespace, key))) => {
                // The index of several groups is a sum.
                let is_unseen = !self.logs.has_groups() && Some(change.stamp.at.index.0) > tree.after;
                (is_during(change) || is_unseen) && caller.reads(namespace) && tree.covers(&consul_name(namespace, key))
            }
            // A poll does not notice an entry that is deleted again, or one that it may not see.
            (Read::Poll { namespace, prefix, .. }, Id::Entry((of, key))) if of == namespace && is_during(change) => {
                let mut others = self.state.changes(&change.id).filter(|it| it.stamp.at >= change.stamp.at);
                let is_shown = |it: &Change| it.after.as_deref().is_some_and(|entry| caller.may_see(entry));
                key.starts_with(prefix) && others.all(|it| is_shown(it) || it.stamp.asked > exchange.ended())
            }
            _ => false,
        };
        let in_order = self.state.by_time.iter().map(|number| &self.state.changes[*number]);
        in_order.filter(|it| it.stamp.asked <= exchange.ended()).find(ends_it).map(|change| change.stamp.at)
    }

    /// All members of the cluster that a node can have known during a request.
    fn members_asked(&self, exchange: &Exchange, known: u64) -> Vec<u64> {
        let mut nodes = BTreeSet::new();
        for (at, logged) in self.logs.entries[&GroupId::MAIN].iter().filter(|(_, it)| it.seen <= exchange.ended()) {
            let Does::Members(members) = &logged.does else { continue };
            if at.index.0 <= known {
                nodes.clear();
            }
            nodes.extend(members.nodes.keys());
        }
        nodes.into_iter().collect()
    }

    /// The last log entry of a write.
    pub(super) fn last_entry_of(&self, exchange: &Exchange) -> Option<LogId> {
        let own = Does::Request(exchange.id.clone());
        let all = self.logs.entries.values().filter(|_| exchange.request.op.is_write()).flatten();
        all.rev().find(|(_, logged)| logged.does == own).map(|(at, _)| *at)
    }

    /// Whether a write may reach a source of Spring with profiles in another group. Its node then asks that group.
    fn may_search_profiles(&self, op: &Op) -> bool {
        let is_cut = |source: &str| match profiles::range(source) {
            "" => self.logs.has_groups(),
            top => self.logs.routes.groups_under(top).iter().any(|group| *group != self.logs.owner(source)),
        };
        let rows = |path: &str| {
            self.state.changes(&Id::Namespace(path.to_owned())).filter_map(|change| change.after.as_deref())
        };
        let has_cut_descendant =
            self.state.namespaces().any(|path| is_cut(path) && rows(path).any(|row| row["parents"].is_array()));
        let written: Vec<&str> = match op {
            Op::Write(Write::Step(id, Step::Publish(_) | Step::PublishAtOnce(_) | Step::Revert)) => {
                let drafts = self.state.changes(&Id::Change(id.clone())).filter_map(|change| change.after.as_deref());
                drafts.flat_map(changed).collect()
            }
            Op::Write(Write::Set(..) | Write::Delete(..) | Write::RollBack(..) | Write::Txn { .. })
            | Op::Write(Write::SetNamespace { .. } | Write::DeleteNamespace(..) | Write::DeleteTree(_)) => {
                op.namespaces()
            }
            _ => return false,
        };
        has_cut_descendant || written.into_iter().any(is_cut)
    }

    fn scope(&self, op: &Op, known: u64) -> Scope {
        let logs = &self.logs;
        let born = Vec::from_iter(logs.groups().filter(|group| logs.birth(*group) <= known));
        let owner = |namespace| Some(logs.owner(namespace)).filter(|it| born.contains(it)).unwrap_or(GroupId::MAIN);
        let mut namespaces = op.namespaces();
        if let Op::Read(Read::Spring(spring)) = op {
            namespaces.extend(spring.named.iter().filter(|it| it.is_shared).map(|it| it.namespace.as_str()));
        }
        let owners = Vec::from_iter(namespaces.into_iter().map(owner));
        let is_of_namespace = match op {
            Op::Read(Read::Watch { namespace, .. }) => namespace.is_some(),
            // The policies above and below its namespaces can be in any group.
            Op::Read(Read::Spring(_)) if self.has_setting("protocols.springSources", "reviewed") => false,
            Op::Read(_) => !op.spans_groups() && !owners.is_empty(),
            Op::Write(Write::Erase(_)) => false,
            Op::Write(_) if self.may_search_profiles(op) => false,
            Op::Write(_) => !op.names().is_empty(),
        };
        Scope { groups: if is_of_namespace { owners } else { born.clone() }, born, is_of_namespace }
    }

    /// The lists of versions in the headers, the parameters and the cursor of a read. `None` for an unknown cursor.
    fn versions_named<'a>(&'a self, request: &'a Request, read: &'a Read) -> Option<Vec<&'a [LogId]>> {
        let mut named = vec![&request.versions[..]];
        for moment in moments(read) {
            if let Moment::Revisions(revisions) = moment {
                named.push(revisions);
            }
        }
        if let Read::Watch { from, .. } = read {
            named.push(from);
        }
        if let Some(cursor) = &request.cursor {
            named.push(self.learned.issued.get(cursor)?);
        }
        Some(named)
    }
}

/// The groups of a request, as far as its node knows the splits.
struct Scope {
    /// All groups that the node knows.
    born: Vec<GroupId>,
    /// Those that the request reads or writes.
    groups: Vec<GroupId>,
    /// Whether the request names its namespaces. If not, it is for all groups.
    is_of_namespace: bool,
}

impl Scope {
    /// Each request uses group 0, which has the routes, the API keys and the keys of secrets.
    fn uses(&self, group: GroupId) -> bool {
        group == GroupId::MAIN || self.groups.contains(&group)
    }

    fn leaders(&self) -> Vec<GroupId> {
        self.born.iter().copied().filter(|group| self.uses(*group)).collect()
    }
}

/// Whether the node collects the reports or the master keys of all members.
fn asks_all_members(state: &State, op: &Op) -> bool {
    match op {
        Op::Write(Write::Step(id, Step::Publish(_) | Step::PublishAtOnce(_))) => may_have_stages(state, id),
        // The warnings of a plan or a draft can depend on the instances.
        Op::Read(Read::Recent { .. } | Read::Plan(_) | Read::Resource(Id::Change(_))) => true,
        _ => matches!(op, Op::Write(Write::RotateKeyring { .. }) | Op::Read(Read::Instances(_) | Read::Canaries(_))),
    }
}

/// Whether the node reads the current values of several namespaces, and asks the leader again for each.
fn checks_values(op: &Op) -> bool {
    matches!(op, Op::Read(Read::Violations(_) | Read::Comparison(_) | Read::Leftovers(_) | Read::Plan(_)))
        || matches!(op, Op::Write(Write::SetPolicy { .. } | Write::SetNamespace { parents: Some(_), .. }))
}

fn waits_for_a_change(read: &Read) -> bool {
    match read {
        Read::Tree(tree) => tree.after.is_some(),
        Read::Poll { report, .. } => {
            report["seen"].is_string() && report["leaving"] != true && report["crashed"] != true
        }
        _ => false,
    }
}

/// All revisions and times at which the read looks.
fn moments(read: &Read) -> impl Iterator<Item = &Moment> {
    let sides = if let Read::Comparison(sides) = read { &sides[..] } else { &[] };
    read.moments().into_iter().chain(sides.iter().filter_map(|(_, at)| at.as_ref()))
}
