//! When a read may say that its state is no longer available.
//!
//! Source: the guide on the REST API, "History", and that on environments, "Inheritance".

use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use serde_json::Value;

use super::logs::Logs;
use super::reads::Reading;
use super::request::{Op, Read};
use super::state::{Cut, State, text};

impl State {
    /// The splits that separate a namespace from the ancestors that it has in a state.
    pub fn separating_splits(&self, logs: &Logs, descendant: &str, cut: &Cut) -> Vec<GroupId> {
        let own = logs.owner(descendant);
        let others = self.sources(descendant, cut).into_iter().map(|source| logs.owner(&source));
        others.filter(|other| *other != own).flat_map(|other| [own, other]).filter(|it| *it != GroupId::MAIN).collect()
    }

    /// Whether a split can have taken an ancestor of this state away, at a time of the run.
    pub fn may_lack_a_parent(&self, logs: &Logs, descendant: &str, cut: &Cut, time: Duration) -> bool {
        self.separating_splits(logs, descendant, cut).into_iter().any(|group| logs.is_split_by(group, time))
    }
}

/// The states of a lineage that a read may need.
struct Needed<'a> {
    group: GroupId,
    /// The namespace, if the read has one.
    namespace: Option<&'a str>,
    oldest: u64,
    /// Whether it needs the later states too, or may have begun with one of them.
    with_later: bool,
}

impl<'a> Reading<'a> {
    /// Checks a problem `compacted`. `position` is that of a watch.
    pub(super) fn check_compacted(&self, problem: &Value, position: &[LogId]) -> Result<(), String> {
        let needed = self.needed(position);
        if needed.iter().any(|it| self.may_lack_a_parent(it)) {
            return Ok(());
        }
        let Some(lowest) = needed.iter().map(|it| it.oldest).min() else { return Err("it needs no history")? };
        // An effective watch reads the state before each revision, and names that revision if it cannot.
        let is_effective_watch = self.request.is_effective && matches!(self.request.op, Op::Read(Read::Watch { .. }));
        if (self.request.is_head || is_effective_watch) && needed.iter().any(|it| self.may_be_below_floor(it)) {
            return Ok(());
        }
        let [oldest, current] = ["oldest", "current"].map(|member| text(&problem[member]).parse::<LogId>().ok());
        let (oldest, current) = oldest.zip(current).ok_or("it must name the oldest and the current revision")?;
        match self.logs.floor(current.group(), current.index.0) {
            floor if floor != oldest.index.0 => Err(format!("the floor is {floor}")),
            floor if lowest >= floor => Err(format!("the history still has index {lowest}")),
            _ => Ok(()),
        }
    }

    /// Whether the state of the cursor of a request may be gone.
    pub(super) fn may_have_expired(&self) -> bool {
        self.needed(&[]).iter().any(|it| self.may_be_below_floor(it) || self.may_lack_a_parent(it))
    }

    fn may_be_below_floor(&self, needed: &Needed<'_>) -> bool {
        // Group 0 serves the part of a lineage that is before its split.
        let is_inherited = needed.oldest <= self.logs.birth(needed.group);
        let floor = |group| self.logs.floor_by(group, self.exchange.ended());
        needed.oldest < floor(needed.group) || (is_inherited && needed.oldest < floor(GroupId::MAIN))
    }

    fn may_lack_a_parent(&self, needed: &Needed<'_>) -> bool {
        let is_plan = matches!(self.request.op, Op::Read(Read::Plan(_)));
        let reads_parents = self.request.is_effective || self.request.resolves || is_plan;
        let Some(descendant) = needed.namespace.filter(|_| reads_parents) else { return false };
        let mut states = self.state.states(self.logs, needed.group, needed.oldest, self.exchange.ended());
        if !needed.with_later {
            states.truncate(1);
        }
        states.iter().any(|cut| self.state.may_lack_a_parent(self.logs, descendant, cut, self.exchange.ended()))
    }

    /// The oldest state of a group with which a read of the current state can begin.
    fn oldest_current(&self, group: GroupId) -> u64 {
        let indexes = self.bounds.iter().filter_map(|bound| self.logs.index_in(group, bound.version));
        indexes.max().unwrap_or(0)
    }

    fn needed(&self, position: &[LogId]) -> Vec<Needed<'a>> {
        let Op::Read(read) = &self.request.op else { return Vec::new() };
        let namespaces = self.request.op.namespaces();
        let mut scopes = Vec::from_iter(namespaces.iter().map(|it| (self.logs.owner(it), Some(*it))));
        if scopes.is_empty() {
            scopes.extend(self.logs.groups().map(|group| (group, None)));
        }
        let continued = self.continued();
        let mut all = Vec::new();
        for (group, namespace) in scopes {
            let exactly = |oldest| Needed { group, namespace, oldest, with_later: false };
            let from = |oldest| Needed { group, namespace, oldest, with_later: true };
            // A revision of another group is refused for either reason.
            let at = |moment| exactly(self.index_of(group, moment).unwrap_or(0));
            match (read, &continued) {
                (_, Some(page)) => all.extend([&page.from, &page.cut].map(|cut| exactly(last_index(cut, group)))),
                (Read::Watch { .. }, _) => all.push(from(self.first_watched(position, group))),
                // It reads in several steps, between which the floor can pass the state that was current.
                (Read::Comparison(sides), _) => {
                    let moments = sides.iter().filter(|(of, _)| Some(of.as_str()) == namespace).map(|(_, at)| at);
                    all.extend(moments.map(|it| it.as_ref().map_or_else(|| from(self.oldest_current(group)), at)));
                }
                (Read::Plan(wish), _) => {
                    all.extend(wish.reverted().map(|revision| exactly(revision.index.0.saturating_sub(1))));
                    all.extend(read.moments().into_iter().map(at));
                    all.push(from(self.oldest_current(group)));
                }
                _ => all.extend(read.moments().into_iter().map(at)),
            }
        }
        all
    }

    /// In a group that its position does not name, a watch begins at the split if the position is older, and otherwise now.
    fn first_watched(&self, position: &[LogId], group: GroupId) -> u64 {
        let named = position.iter().filter_map(|version| self.logs.index_in(group, *version)).max();
        named.unwrap_or_else(|| self.oldest_current(group))
    }
}

/// The index of a state in the lineage of a group. It may be from before the split.
fn last_index(cut: &Cut, group: GroupId) -> u64 {
    cut.0.get(&group).copied().unwrap_or_else(|| cut.index(GroupId::MAIN))
}
