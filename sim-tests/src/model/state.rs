//! All changes in their order. Each row is the JSON that the API shows for it.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::{GroupId, LogId, WallTime};
use serde_json::Value;

use super::environments::stored_bytes;
use super::logs::Logs;
use super::pattern::any;
use super::request::{Name, is_within};
use super::reviews::Descendants;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Id {
    Entry(Name),
    Namespace(String),
    Quota(String),
    Policy(String),
    /// A change request.
    Change(String),
    Hook(String),
    Grant(String),
    Key(String),
    /// The number of a group. It has only the audit event of its split.
    Group(String),
    /// It has only audit events too.
    Keyring,
    /// Any other event without a row, with its key.
    Event(Option<String>),
}

/// Who writes, and when.
#[derive(Clone, Debug)]
pub struct Stamp {
    pub at: LogId,
    pub time: WallTime,
    pub actor: String,
    pub request: String,
    /// The time of a dry run is that of a clock, which the model does not know.
    pub is_dry_run: bool,
    /// Whether a dry run has got 403. No log entry has its verdict.
    pub is_forbidden: bool,
    /// The same for `weak-source`.
    pub is_weak_source: bool,
    /// The deleted secrets that the leader has still seen when it prepared a dry run.
    pub seen_secrets: Vec<Id>,
    /// When its request has reached a node. Zero if no client has sent it.
    pub asked: Duration,
    /// When that node has responded, if it has.
    pub answered: Option<Duration>,
}

#[derive(Clone, Debug)]
pub struct Change {
    pub stamp: Stamp,
    /// Its action and namespace in the audit log.
    pub action: &'static str,
    pub namespace: String,
    pub id: Id,
    pub before: Option<Arc<Value>>,
    pub after: Option<Arc<Value>>,
    /// Further members of its audit event.
    pub notes: Vec<(&'static str, Value)>,
    /// Whom the history names instead of the actor.
    pub author: Option<String>,
    /// What has become of the row without a change of its own, each with the log entry.
    rewritten: Vec<(LogId, Arc<Value>)>,
}

/// A state: the last index of each group. It has nothing of the groups that it does not name.
#[derive(Clone, Debug, Default)]
pub struct Cut(pub BTreeMap<GroupId, u64>);

#[derive(Default)]
pub struct State {
    /// Sorted by group and index.
    pub changes: Vec<Change>,
    /// The numbers of the changes of each row.
    rows: BTreeMap<Id, Vec<usize>>,
    /// The numbers of all changes, sorted by time, group and index.
    pub by_time: Vec<usize>,
    /// What the policies of its descendants ask of each namespace.
    pub descendants: BTreeMap<String, Descendants>,
    /// The makers of the API keys that have been created or rotated from format level 7 on, by their names.
    pub makers: BTreeMap<String, Vec<Value>>,
    /// Whether writes get the label of joined names, which they do from format level 5 on.
    pub derives_labels: bool,
    /// The entries with which the groups have reached format level 7, from which on the past of a secret is private.
    pub private_since: Vec<LogId>,
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Id::Entry((namespace, key)) => write!(f, "{namespace}/-/{key}"),
            Id::Namespace(name) | Id::Quota(name) | Id::Key(name) | Id::Group(name) => f.write_str(name),
            Id::Policy(name) | Id::Change(name) | Id::Hook(name) | Id::Grant(name) => f.write_str(name),
            Id::Keyring => f.write_str("keyring"),
            Id::Event(key) => f.write_str(key.as_deref().unwrap_or_default()),
        }
    }
}

impl Stamp {
    pub fn time(&self) -> Value {
        if self.is_dry_run { any() } else { self.time.to_string().into() }
    }
}

impl Cut {
    pub fn index(&self, group: GroupId) -> u64 {
        self.0.get(&group).copied().unwrap_or(0)
    }

    pub fn has(&self, revision: LogId) -> bool {
        revision.index.0 <= self.index(revision.group())
    }
}

impl FromIterator<LogId> for Cut {
    fn from_iter<I: IntoIterator<Item = LogId>>(versions: I) -> Cut {
        let mut cut = Cut::default();
        for version in versions {
            cut.0.insert(version.group(), version.index.0.max(cut.index(version.group())));
        }
        cut
    }
}

impl State {
    /// The changes of a row, oldest first.
    pub fn changes(&self, id: &Id) -> impl DoubleEndedIterator<Item = &Change> + Clone + use<'_> {
        self.rows.get(id).into_iter().flatten().map(|number| &self.changes[*number])
    }

    /// A row after all changes so far.
    pub fn latest(&self, id: &Id) -> Option<&Value> {
        let last = self.changes(id).next_back()?;
        last.rewritten.last().map(|(_, row)| &**row).or(last.after.as_deref())
    }

    pub fn row(&self, id: &Id, cut: &Cut) -> Option<&Value> {
        self.last_of(self.rows.get(id)?, cut)
    }

    fn last_of(&self, numbers: &[usize], cut: &Cut) -> Option<&Value> {
        let earlier = numbers.partition_point(|number| cut.has(self.changes[*number].stamp.at));
        let last = &self.changes[*numbers[..earlier].last()?];
        let rewritten = last.rewritten.iter().rfind(|(at, _)| cut.has(*at));
        rewritten.map(|(_, row)| &**row).or(last.after.as_deref())
    }

    /// All rows that ever existed from this one on, in their order, each as it is in a state.
    pub fn rows<'a>(&'a self, from: Id, cut: &'a Cut) -> impl Iterator<Item = (&'a Id, Option<&'a Value>)> {
        self.rows.range(from..).map(|(id, numbers)| (id, self.last_of(numbers, cut)))
    }

    /// The entries of a namespace and of all below it.
    pub fn entries<'a>(&'a self, top: &'a str, cut: &'a Cut) -> impl Iterator<Item = (&'a Name, &'a Value)> {
        let rows = self.rows(Id::Entry((top.to_owned(), String::new())), cut).map_while(move |(id, row)| match id {
            Id::Entry(name) if name.0.starts_with(top) => Some((name, row)),
            _ => None,
        });
        rows.filter_map(move |(name, row)| Some((name, row.filter(|_| is_within(&name.0, top))?)))
    }

    /// All namespaces that ever existed.
    pub fn namespaces(&self) -> impl Iterator<Item = &str> {
        self.rows.range(Id::Namespace(String::new())..).map_while(|(id, _)| match id {
            Id::Namespace(path) => Some(path.as_str()),
            _ => None,
        })
    }

    /// The prefixes of all policies that ever existed.
    pub fn policies(&self) -> impl Iterator<Item = &str> {
        self.rows.keys().filter_map(|id| if let Id::Policy(prefix) = id { Some(prefix.as_str()) } else { None })
    }

    /// A quota with its usage.
    pub fn quota(&self, path: &str, cut: &Cut) -> Option<Value> {
        let mut quota = self.row(&Id::Quota(path.to_owned()), cut)?.clone();
        let sizes = Vec::from_iter(self.entries(path, cut).map(|(_, entry)| stored_bytes(entry)));
        (quota["entries"], quota["bytes"]) = (sizes.len().into(), sizes.iter().sum::<usize>().into());
        Some(quota)
    }

    pub fn change(&mut self, stamp: &Stamp, action: &'static str, namespace: &str, id: Id, mut after: Option<Value>) {
        let before = self.changes(&id).next_back().and_then(|change| change.after.clone());
        if let Some(row) = &mut after {
            row["revision"] = stamp.at.to_string().into();
        }
        self.rows.entry(id.clone()).or_default().push(self.changes.len());
        let (stamp, namespace, after) = (stamp.clone(), namespace.to_owned(), after.map(Arc::new));
        self.changes.push(Change {
            stamp,
            action,
            namespace,
            id,
            before,
            after,
            notes: Vec::new(),
            author: None,
            rewritten: Vec::new(),
        });
    }

    /// Replaces a row that exists, without an audit event.
    pub fn rewrite(&mut self, id: &Id, at: LogId, row: Value) {
        let last = *self.rows[id].last().expect("the row exists");
        self.changes[last].rewritten.push((at, Arc::new(row)));
    }

    /// Adds a member to the audit events of the changes from this one on.
    pub fn note(&mut self, first: usize, member: &'static str, value: Value) {
        self.changes[first..].iter_mut().for_each(|change| change.notes.push((member, value.clone())));
    }

    /// The entries that have changed from this change on name this author.
    pub fn credit(&mut self, first: usize, author: &str) {
        for change in self.changes[first..].iter_mut().filter(|it| matches!(it.id, Id::Entry(_))) {
            change.author = Some(author.to_owned());
            change.after.iter_mut().for_each(|row| Arc::make_mut(row)["updatedBy"] = author.into());
        }
    }

    /// Keeps only this many changes.
    pub fn undo(&mut self, kept: usize) {
        for change in self.changes.drain(kept..) {
            self.rows.entry(change.id).or_default().pop();
        }
    }

    /// After the last change.
    pub fn sort_by_time(&mut self) {
        self.by_time = Vec::from_iter(0..self.changes.len());
        self.by_time.sort_by_key(|number| self.changes[*number].stamp.time);
    }

    /// The changes of a group after the first index, and up to the second.
    pub fn between(&self, group: GroupId, after: u64, until: u64) -> &[Change] {
        let end =
            |index| self.changes.partition_point(|it| (it.stamp.at.group(), it.stamp.at.index.0) <= (group, index));
        &self.changes[end(after.min(until))..end(until)]
    }

    /// The same for the lineage of a group. Its part in group 0 also has the changes of other namespaces.
    pub fn lineage(&self, logs: &Logs, group: GroupId, after: u64, until: u64) -> [&[Change]; 2] {
        [self.between(GroupId::MAIN, after, until.min(logs.birth(group))), self.between(group, after, until)]
    }

    /// The states of a lineage from an index on, as far as clients had asked for them by a time of the run.
    pub fn states(&self, logs: &Logs, group: GroupId, from: u64, until: Duration) -> Vec<Cut> {
        let later =
            self.lineage(logs, group, from, u64::MAX).into_iter().flatten().take_while(|it| it.stamp.asked <= until);
        let mut indexes = Vec::from_iter([from].into_iter().chain(later.map(|it| it.stamp.at.index.0)));
        indexes.dedup();
        indexes.into_iter().map(|index| logs.cut(group, index)).collect()
    }

    /// The index of the last change in a lineage at or before a time.
    pub fn index_at(&self, logs: &Logs, group: GroupId, time: WallTime) -> u64 {
        let last = |changes: &[Change]| {
            changes[..changes.partition_point(|change| change.stamp.time <= time)].last().map(|it| it.stamp.at.index.0)
        };
        self.lineage(logs, group, 0, u64::MAX).into_iter().filter_map(last).max().unwrap_or(0)
    }

    /// The time of the last change of a group up to an index.
    pub fn time_at(&self, group: GroupId, index: u64) -> Option<WallTime> {
        self.between(group, 0, index).last().map(|change| change.stamp.time)
    }

    /// Checks that a state lacks no relevant change that is older than one that it has. A change is later than its
    /// causes, so such a state has no effect without its cause.
    pub fn check_moment(&self, cut: &Cut, is_relevant: impl Fn(&Change) -> bool) -> Result<(), String> {
        let Some(time) = cut.0.iter().filter_map(|(group, index)| self.time_at(*group, *index)).max() else {
            return Ok(());
        };
        let mut earlier =
            self.by_time.iter().map(|number| &self.changes[*number]).take_while(|it| it.stamp.time < time);
        match earlier.find(|change| !cut.has(change.stamp.at) && is_relevant(change)) {
            Some(Change { stamp, .. }) => {
                Err(format!("it has a change of {time}, but lacks {} of {}", stamp.at, stamp.time))
            }
            None => Ok(()),
        }
    }
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The revision of a row.
pub fn revision(row: &Value) -> Option<LogId> {
    row["revision"].as_str()?.parse().ok()
}
