//! The committed entries of all groups.
//!
//! A namespace has one *lineage*: the log of group 0 up to the split of its group, and then the log of that group.
//! Within a lineage, indexes have one order.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::{GroupId, Level, LogId, WallTime};
use confman_core::model::{ClusterEvent, Registry, RolloutStep};

use super::members::Members;
use super::request::{Content, Name};
use super::routes::{Routes, Take};
use super::state::Cut;

/// What the model takes from a log entry. What a request means, it takes from the request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Logged {
    /// The time of the leader.
    pub stamp: WallTime,
    /// The time of the run at which it was first on a disk.
    pub seen: Duration,
    pub does: Does,
    pub checked: Option<Box<Checked>>,
    /// The entries whose values a node has encrypted.
    pub sealed: Vec<Name>,
    /// The same for stored values. Those stay plain unless they replace a secret.
    pub restored: Vec<Name>,
    /// The revision of the row that those are from.
    pub restored_from: Option<LogId>,
    /// The types that the leader has seen for the entries of values without a type.
    pub kept_types: BTreeMap<Name, String>,
    /// The first content of a transaction, without its value. For a write of Consul, a node has chosen it.
    pub form: Option<Box<Content>>,
    /// The entries that a transaction deletes. For a tree of Consul, a node has listed them.
    pub deleted: Vec<Name>,
    /// The node of a publishing has found no instance.
    pub lacks_instances: bool,
    /// The same for a publishing without stages.
    pub lacks_evidence: bool,
    /// Why the node of a publishing has found the instances unfit.
    pub objection: Option<confman_core::model::Objection>,
    /// The member `rollout` of a step, with its outcomes. A node adds them if the request asks for default stages.
    pub plan: Option<Box<(serde_json::Value, u64)>>,
    /// What its node has found in the history. The drill of the way back checks these verdicts.
    pub assessment: Option<confman_core::model::Assessment>,
    /// What its node has read in other groups, or in its settings.
    pub findings: Option<Box<confman_core::model::Findings>>,
    /// It has the URL or a signing key of a hook as plain text.
    pub exposes_hook: bool,
}

/// What the leader says that it has checked against schemas. The model finds the violations itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checked {
    /// The revisions of the policies, by their prefixes.
    pub policies: BTreeMap<String, LogId>,
    /// The revision of the row that the values are from, if the request does not contain them.
    pub source: Option<LogId>,
    /// When descendants of these namespaces last changed what they ask of them.
    pub descendants: Option<LogId>,
}

/// See [`Logged`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Does {
    #[default]
    Nothing,
    /// The write with this `X-Request-ID`.
    Request(String),
    /// Removes the history before this index.
    Trim(u64),
    RaiseLevel(Level),
    /// Says who has asked for the next change of the members.
    Requester {
        actor: String,
        request: String,
    },
    Members(Members),
    /// Only appends an event to the audit log.
    Event {
        event: ClusterEvent,
        actor: String,
        request: String,
    },
    /// Erases the copies that splits have left of an entry of another group.
    EraseCopies(Name),
    /// Creates or rotates the keys of secrets, for this request.
    Keyring(String),
    /// Begins a split, unless it is refused.
    Prepare {
        take: Take,
        request: String,
    },
    /// Ends the split of this group, unless it has switched the routes.
    Cancel(GroupId),
    /// Ends the copying for this group.
    Born(GroupId),
    /// Removes some of the rows that a split has taken from group 0.
    Sweep,
    /// A node reports to another group that these keys are revoked.
    Void {
        change: String,
        keys: Vec<String>,
        request: String,
    },
    /// A decision of the leader about a rollout.
    Roll {
        change: String,
        step: RolloutStep,
        request: String,
    },
    /// The leader fires the timer of a change request, because the clocks of a majority have passed `agreed`.
    Fire {
        change: String,
        agreed: WallTime,
        request: String,
    },
}

/// An entry that has raised the floor, which is the oldest index of the history.
struct Trim {
    index: u64,
    seen: Duration,
    floor: u64,
}

/// See the module.
pub struct Logs {
    registry: Arc<Registry>,
    /// Whether the settings of the nodes keep weaker sources from the clients of Spring.
    pub withholds_sources: bool,
    /// The routes in the end. The replay checks that they are those of the requested splits.
    pub(super) routes: Routes,
    pub(super) entries: BTreeMap<GroupId, Vec<(LogId, Logged)>>,
    /// The replay adds them, because it knows when a split stops the removal of history.
    trims: RefCell<BTreeMap<GroupId, Vec<Trim>>>,
}

impl Logs {
    /// `entries` has the own entries of each group in their order. `registry` has all splits in them.
    pub fn new(registry: Arc<Registry>, entries: BTreeMap<GroupId, Vec<(LogId, Logged)>>) -> Logs {
        let routes = registry.groups.keys().map(|group| (*group, Take::from(&registry.routes.of(*group))));
        Logs {
            routes: Routes(routes.collect()),
            registry,
            withholds_sources: false,
            entries,
            trims: RefCell::default(),
        }
    }

    /// Records that an entry has removed the history before an index. Entries come in their order.
    pub(super) fn trim(&self, at: LogId, seen: Duration, floor: u64) {
        if floor > self.floor(at.group(), at.index.0) {
            self.trims.borrow_mut().entry(at.group()).or_default().push(Trim { index: at.index.0, seen, floor });
        }
    }

    pub(super) fn has_groups(&self) -> bool {
        !self.registry.groups.is_empty()
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = GroupId> {
        self.registry.ids()
    }

    /// The index of the split of a group in group 0, which itself has 0.
    pub(super) fn birth(&self, group: GroupId) -> u64 {
        self.registry.birth(group).map_or(0, |birth| birth.index.0)
    }

    /// The group that has a namespace in the end.
    pub(super) fn owner(&self, namespace: &str) -> GroupId {
        self.routes.group_of(namespace)
    }

    /// Whether a split up to a state has put two namespaces into different groups.
    pub(super) fn separates(&self, one: &str, other: &str, cut: &Cut) -> bool {
        let groups = [self.owner(one), self.owner(other)];
        groups[0] != groups[1]
            && groups.iter().any(|group| *group != GroupId::MAIN && self.birth(*group) <= cut.index(GroupId::MAIN))
    }

    /// The groups that have a namespace, and with `below` all below it, when a log entry is applied.
    pub(super) fn owners(&self, namespace: &str, below: bool, at: LogId) -> Vec<GroupId> {
        let all = if below { Vec::from_iter(self.routes.groups_under(namespace)) } else { vec![self.owner(namespace)] };
        let is_later = |group| at.group() == GroupId::MAIN && self.birth(group) >= at.index.0;
        all.into_iter().map(|group| if is_later(group) { GroupId::MAIN } else { group }).collect()
    }

    /// The index of a revision, if it is in the lineage of a group.
    pub(super) fn index_in(&self, group: GroupId, id: LogId) -> Option<u64> {
        let is_inherited = id.group() == GroupId::MAIN && id.index.0 <= self.birth(group);
        (id.group() == group || is_inherited).then_some(id.index.0)
    }

    /// Whether an entry is committed. The start of a group has an ID too.
    pub(super) fn has(&self, id: LogId) -> bool {
        let Some(entries) = self.entries.get(&id.group()) else { return false };
        let is_start = id.term == id.group().base_term() && id.index.0 == self.birth(id.group());
        is_start || entries.binary_search_by_key(&id, |(id, _)| *id).is_ok()
    }

    pub(super) fn entry(&self, at: LogId) -> Option<&Logged> {
        let entries = &self.entries[&at.group()];
        entries.binary_search_by_key(&at, |(id, _)| *id).ok().map(|found| &entries[found].1)
    }

    /// Whether a group has erased its copies of an entry at any time.
    pub(super) fn erases_copies(&self, group: GroupId, name: &Name) -> bool {
        self.entries[&group].iter().any(|(_, logged)| matches!(&logged.does, Does::EraseCopies(of) if of == name))
    }

    /// The lineage of a group up to an index.
    pub(super) fn cut(&self, group: GroupId, index: u64) -> Cut {
        Cut([(GroupId::MAIN, index.min(self.birth(group))), (group, index)].into())
    }

    /// The floor at an index of the lineage of a group.
    pub(super) fn floor(&self, group: GroupId, index: u64) -> u64 {
        let trims = self.trims.borrow();
        let last = |group, index| {
            let all = trims.get(&group)?;
            all[..all.partition_point(|trim| trim.index <= index)].last().map(|trim| trim.floor)
        };
        last(group, index).or_else(|| last(GroupId::MAIN, index.min(self.birth(group)))).unwrap_or(0)
    }

    /// The floors that a replica can have had from an index of a lineage on, up to a time of the run. They ascend.
    pub(super) fn floors(&self, group: GroupId, from: u64, until: Duration) -> Vec<u64> {
        let trims = self.trims.borrow();
        let of = |group| trims.get(&group).into_iter().flatten();
        let inherited = of(GroupId::MAIN).filter(|trim| trim.index <= self.birth(group));
        let later = inherited.chain(of(group)).filter(|trim| trim.index > from && trim.seen <= until);
        [self.floor(group, from)].into_iter().chain(later.map(|trim| trim.floor)).collect()
    }

    /// The highest floor that a replica of a group can have had at a time of the run.
    pub(super) fn floor_by(&self, group: GroupId, time: Duration) -> u64 {
        self.floors(group, 0, time).pop().unwrap_or(0)
    }

    /// Whether a node can have applied the split of a group at a time of the run.
    pub(super) fn is_split_by(&self, group: GroupId, time: Duration) -> bool {
        self.registry.birth(group).and_then(|birth| self.entry(birth)).is_some_and(|logged| logged.seen <= time)
    }
}
