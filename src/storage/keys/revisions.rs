//! Reads the audit log revision by revision, and finds the revisions of namespaces in its index.

use std::collections::BTreeMap;

use super::key::KeyWriter;
use super::{Space, StateView, audit};
use crate::base::{LogId, LogIndex};
use crate::host::{Direction, KeyRange, StoreError};
use crate::model::{AuditEvent, EventId, Namespace};

impl StateView {
    /// The events of the last revision before an index, in their order. Empty at the start of the log.
    #[doc(hidden)]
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
    #[doc(hidden)]
    pub fn last_audited(&self, namespace: &Namespace, before: LogIndex) -> Result<Option<LogIndex>, StoreError> {
        let range = audit::namespace_range_before(self.group, namespace, Some((before, 0)));
        Ok(self.last_in_index(&range)?.map(|(_, index)| index))
    }

    /// The namespaces with this prefix that have events, also deleted ones, each with the index of its last event. It
    /// reads one row for each.
    #[doc(hidden)]
    pub fn audited_namespaces(&self, prefix: &str) -> Result<BTreeMap<Namespace, LogIndex>, StoreError> {
        let mut range = KeyWriter::new(Space::AuditByNamespace, self.group).name_prefix(prefix).range_under();
        let mut found = BTreeMap::new();
        while let Some((namespace, index)) = self.last_in_index(&range)? {
            range.end = audit::namespace_range_before(self.group, &namespace, None).start;
            found.insert(namespace, index);
        }
        Ok(found)
    }

    fn last_in_index(&self, range: &KeyRange) -> Result<Option<(Namespace, LogIndex)>, StoreError> {
        let Some((row_key, _)) = self.raw().scan(range, 1, Direction::Backward)?.pop() else { return Ok(None) };
        let (namespace, (index, _)) =
            audit::decode_namespace_key(self.group, &row_key).map_err(|e| self.unreadable(e))?;
        Ok(Some((namespace, index)))
    }
}
