//! Reads the audit log revision by revision, and finds the revisions of namespaces in its index.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use confman_core::base::{LogId, LogIndex};
use confman_core::host::{Direction, KeyRange, StoreError};
use confman_core::model::{AuditEvent, EventId, Grants, Namespace};

use super::audit::Position;
use super::key::KeyWriter;
use super::{Space, StateView, Steps, audit};

/// Reads the audit index of one namespace backward. It reads ahead, because each search visits all unmerged tables.
pub struct AuditedRevisions {
    steps: Steps,
    ahead: VecDeque<Position>,
}

impl AuditedRevisions {
    /// Takes the positions of the events at an index. Also returns the index of the last event before that.
    pub fn take(&mut self, view: &StateView, at: LogIndex) -> Result<(Vec<Position>, Option<LogIndex>), StoreError> {
        let mut positions = Vec::new();
        loop {
            match self.ahead.front() {
                Some((index, _)) if *index < at => return Ok((positions, Some(*index))),
                Some(_) => positions.extend(self.ahead.pop_front()),
                None if self.steps.is_done() => return Ok((positions, None)),
                None => {
                    for (row_key, _) in self.steps.next(view.raw(), usize::MAX)? {
                        let (_, position) = view.indexed(&row_key)?;
                        self.ahead.push_back(position);
                    }
                }
            }
        }
    }
}

impl StateView {
    /// The events of the last revision before an index, in their order. Empty at the start of the log.
    pub fn revision_before(&self, index: LogIndex) -> Result<Vec<AuditEvent>, StoreError> {
        let end = EventId { revision: LogId { index, ..LogId::default() }, n: 0 };
        let mut events = self.audit_before(None, Some(end), 1)?;
        if let Some(last) = events.first().map(|event| event.id).filter(|last| last.n > 0) {
            events.extend(self.audit_before(None, Some(last), last.n as usize)?);
        }
        events.reverse();
        Ok(events)
    }

    /// The index of the last event of a namespace before an index.
    pub fn last_audited(&self, namespace: &Namespace, before: LogIndex) -> Result<Option<LogIndex>, StoreError> {
        let range = audit::namespace_range_before(self.group, namespace, Some((before, 0)));
        Ok(self.last_in_index(&range)?.map(|(_, index)| index))
    }

    /// The index of a namespace, from a revision backward.
    pub fn audited_from(&self, namespace: &Namespace, at: LogIndex) -> AuditedRevisions {
        let range = audit::namespace_range_before(self.group, namespace, Some((at.next(), 0)));
        AuditedRevisions { steps: Steps::backward(range), ahead: VecDeque::new() }
    }

    /// The events at positions from the index, oldest first. Neighbours are read together.
    pub fn events_at(&self, mut positions: Vec<Position>) -> Result<Vec<AuditEvent>, StoreError> {
        positions.sort_unstable();
        let mut events = Vec::new();
        for run in positions.chunk_by(|one, next| *next == (one.0, one.1 + 1)) {
            let (index, n) = run[0];
            let start = audit::key(self.group, (index, n));
            let rows = match run.len() {
                1 => Vec::from_iter(self.raw().get(&start)?.map(|row| (start, row))),
                count => {
                    let end = audit::key(self.group, (index, n + count as u32));
                    self.raw().scan(&KeyRange { start, end }, count, Direction::Forward)?
                }
            };
            if rows.len() < run.len() {
                let missing = format!("the audit index refers to an event of revision {index}, which is missing");
                return Err(StoreError::new(self.store_name(), missing));
            }
            for row in rows {
                events.push(self.event(row)?);
            }
        }
        Ok(events)
    }

    /// Like [`StateView::audit_before`], for several namespaces.
    pub(crate) fn audit_of_all_before(
        &self,
        namespaces: &BTreeSet<Namespace>,
        before: Option<EventId>,
        limit: usize,
    ) -> Result<Vec<AuditEvent>, StoreError> {
        let mut positions = Vec::new();
        for namespace in namespaces {
            let range = audit::namespace_range_before(self.group, namespace, before.map(audit::position));
            for (row_key, _) in self.raw().scan(&range, limit, Direction::Backward)? {
                positions.push(self.indexed(&row_key)?.1);
            }
        }
        positions.sort_unstable();
        let mut events = self.events_at(positions.split_off(positions.len().saturating_sub(limit)))?;
        events.reverse();
        Ok(events)
    }

    /// All namespaces of these grants that can have events. `None` if there are more than `limit`, or if a grant covers
    /// everything.
    pub(crate) fn audited_within(
        &self,
        grants: &Grants,
        limit: usize,
    ) -> Result<Option<BTreeSet<Namespace>>, StoreError> {
        let mut all = BTreeSet::new();
        for grant in grants.roles().iter() {
            let Some(top) = &grant.prefix else { return Ok(None) };
            all.insert(top.clone());
            all.extend(self.audited_namespaces(&format!("{top}/"), limit)?.into_keys());
            if all.len() > limit {
                return Ok(None);
            }
        }
        Ok(Some(all))
    }

    /// The namespaces with this prefix that have events, also deleted ones, each with the index of its last event. It
    /// reads one row for each, and stops after `limit`.
    pub fn audited_namespaces(&self, prefix: &str, limit: usize) -> Result<BTreeMap<Namespace, LogIndex>, StoreError> {
        let mut range = KeyWriter::new(Space::AuditByNamespace, self.group).name_prefix(prefix).range_under();
        let mut found = BTreeMap::new();
        while found.len() < limit
            && let Some((namespace, index)) = self.last_in_index(&range)?
        {
            range.end = audit::namespace_range_before(self.group, &namespace, None).start;
            found.insert(namespace, index);
        }
        Ok(found)
    }

    fn last_in_index(&self, range: &KeyRange) -> Result<Option<(Namespace, LogIndex)>, StoreError> {
        let Some((row_key, _)) = self.raw().scan(range, 1, Direction::Backward)?.pop() else { return Ok(None) };
        let (namespace, (index, _)) = self.indexed(&row_key)?;
        Ok(Some((namespace, index)))
    }

    fn indexed(&self, row_key: &[u8]) -> Result<(Namespace, Position), StoreError> {
        audit::decode_namespace_key(self.group, row_key).map_err(|e| self.unreadable(e))
    }
}
