//! The committed entries of all groups.
//!
//! A namespace has one *lineage*: the log of group 0 up to the split of its group, and then the log of that group.
//! Within a lineage, indexes have one order.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use confman::base::{GroupId, Level, LogId, WallTime};
use confman::model::{ClusterEvent, Namespace, Registry, RolloutStep};

use super::members::Members;
use super::request::{Content, Name};
use super::state::Cut;

/// What the model takes from a log entry. What a request means, it takes from the request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Logged {
    /// The time of the leader.
    pub stamp: WallTime,
    pub does: Does,
    pub checked: Option<Box<Checked>>,
    /// The entries whose values a node has encrypted.
    pub sealed: Vec<Name>,
    /// The same for stored values. Those stay plain unless they replace a secret.
    pub restored: Vec<Name>,
    /// The first content of a transaction, without its value. For a write of Consul, a node has chosen it.
    pub form: Option<Box<Content>>,
    /// The node of a publishing has found no instance.
    pub lacks_instances: bool,
    /// The same for a publishing without stages.
    pub lacks_evidence: bool,
}

/// What the leader says that it has checked against schemas. The model finds the violations itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checked {
    /// The revisions of the policies, by their prefixes.
    pub policies: BTreeMap<String, LogId>,
    /// The revision of the row that the values are from, if the request does not contain them.
    pub source: Option<LogId>,
    /// When descendants of these namespaces last changed what they ask of them.
    pub heirs: Option<LogId>,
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
    /// Creates or rotates the keys of secrets.
    Keyring,
    /// Begins a split of these prefixes, unless it is refused.
    Prepare(Vec<String>),
    /// Ends the copying for this group.
    Born(GroupId),
    /// A node reports to another group that these keys are revoked.
    Void {
        change: String,
        keys: Vec<String>,
        request: String,
    },
    /// A decision of the leader about a rollout, with the time of the run at which it was first on a disk.
    Roll {
        change: String,
        step: RolloutStep,
        request: String,
        seen: Duration,
    },
    /// The leader fires the timer of a change request, because the clocks of a majority have passed `agreed`.
    Fire {
        change: String,
        agreed: WallTime,
        request: String,
    },
}

/// The oldest index of the history is between these two. They differ after a split may have begun, which stops the
/// removal: the log does not say whether it was refused.
#[derive(Clone, Copy, Debug, Default)]
pub struct Floor {
    pub least: u64,
    pub most: u64,
}

/// See the module.
pub struct Logs {
    registry: Arc<Registry>,
    pub(super) entries: BTreeMap<GroupId, Vec<(LogId, Logged)>>,
    /// The floor from each of these indexes on.
    floors: BTreeMap<GroupId, Vec<(u64, Floor)>>,
}

impl Logs {
    /// `entries` has the own entries of each group in their order. `registry` has all splits in them.
    pub fn new(registry: Arc<Registry>, entries: BTreeMap<GroupId, Vec<(LogId, Logged)>>) -> Logs {
        let mut logs = Logs { registry, entries, floors: BTreeMap::new() };
        for (group, entries) in &logs.entries {
            let mut floor = logs.floor(GroupId::MAIN, logs.birth(*group));
            let (mut floors, mut may_copy, mut born) = (vec![(0, floor)], false, BTreeSet::new());
            for (id, logged) in entries {
                match logged.does {
                    Does::Prepare(_) => may_copy = true,
                    Does::Born(group) if born.insert(group) => may_copy = false,
                    Does::Trim(index) => {
                        floor.most = floor.most.max(index);
                        floor.least = floor.least.max(if may_copy { 0 } else { index });
                        floors.push((id.index.0, floor));
                    }
                    _ => {}
                }
            }
            logs.floors.insert(*group, floors);
        }
        logs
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
        Namespace::parse(namespace).map_or(GroupId::MAIN, |namespace| self.registry.routes.group_of(&namespace))
    }

    /// The groups that have a namespace, and with `below` all below it, when a log entry is applied.
    pub(super) fn owners(&self, namespace: &str, below: bool, at: LogId) -> Vec<GroupId> {
        let all = match Namespace::parse(namespace) {
            Ok(top) if below => Vec::from_iter(self.registry.routes.groups_under(&top)),
            _ => vec![self.owner(namespace)],
        };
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

    /// The entries of group 0 that ask for a split, with `true`, or end one. Each has its index.
    fn split_steps(&self) -> impl DoubleEndedIterator<Item = (u64, bool)> {
        self.entries.get(&GroupId::MAIN).into_iter().flatten().filter_map(|(at, logged)| match logged.does {
            Does::Prepare(_) => Some((at.index.0, true)),
            Does::Born(_) => Some((at.index.0, false)),
            _ => None,
        })
    }

    pub(super) fn has_asked_for_split(&self) -> bool {
        self.split_steps().next().is_some()
    }

    /// Whether a split was asked for up to an index of group 0, and none has ended since.
    pub(super) fn may_be_splitting(&self, index: u64) -> bool {
        self.split_steps().rfind(|(at, _)| *at <= index).is_some_and(|(_, asks)| asks)
    }

    /// Whether a split is definitely in progress at an index of group 0.
    pub(super) fn is_splitting(&self, index: u64) -> bool {
        let Some((asked, true)) = self.split_steps().rfind(|(at, _)| *at <= index) else { return false };
        let next = self.split_steps().find(|(at, _)| *at > index).map_or(u64::MAX, |(at, _)| at);
        self.groups().any(|group| (asked..next).contains(&self.birth(group)))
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
    pub(super) fn floor(&self, group: GroupId, index: u64) -> Floor {
        let group = if index <= self.birth(group) { GroupId::MAIN } else { group };
        let floors = self.floors.get(&group).map_or(&[][..], Vec::as_slice);
        floors[..floors.partition_point(|(from, _)| *from <= index)].last().map(|(_, floor)| *floor).unwrap_or_default()
    }
}
