//! Pages of the audit events that match a filter. The node of the request reads the log page by page, so the replicas
//! need not know the filter.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::base::limits::{PAGE_ITEMS_BYTES, PAGE_ITEMS_MAX, limits};
use confman_core::base::{VersionVector, WallTime};
use confman_core::model::{AuditEvent, EventId, Grants, Namespace, SeriesId};
use confman_storage::audit::AuditRecord;
use serde::Serialize;

use super::Wanted;
use super::audit::AuditLog;
use super::inherited::{InheritedEvents, Inheritors};
use crate::replica::write::forward;
use crate::replica::{AuditAnswer, PageRequest, ReadError};

limits! {
    /// The number of pages of the audit log that are searched for one response.
    PAGES_SEARCHED_MAX: usize = 16;
}

/// The default selects all events.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct EventFilter {
    /// Adds the events of what the namespace has inherited.
    pub is_effective: bool,
    /// Parts of the texts, in lower case.
    pub actor: String,
    pub key: String,
    /// An action, or its part before the dot.
    pub action: Option<String>,
    pub only_overrides: bool,
    /// Both inclusive.
    pub since: Option<WallTime>,
    pub until: Option<WallTime>,
    /// Without it, a cursor has the same checksum on a node of the previous release.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub series: Option<SeriesId>,
}

impl EventFilter {
    fn matches(&self, event: &AuditEvent) -> bool {
        let has = |text: &str, part: &str| part.is_empty() || text.to_lowercase().contains(part);
        has(&event.actor, &self.actor)
            && has(event.key.as_ref().map_or("", |key| key.as_str()), &self.key)
            && self.action.as_ref().is_none_or(|wanted| format!("{}.", event.action).starts_with(&format!("{wanted}.")))
            && (!self.only_overrides || event.notes.as_ref().is_some_and(|notes| notes.override_reason.is_some()))
            && self.series.is_none_or(|series| event.series() == Some(series))
            && self.since.is_none_or(|since| since <= event.timestamp)
            && self.until.is_none_or(|until| event.timestamp <= until)
    }
}

/// Searches the audit log.
pub struct AuditSearch {
    audit: Arc<AuditLog>,
    inherited: Arc<InheritedEvents>,
}

impl AuditSearch {
    pub(crate) fn new(audit: &Arc<AuditLog>, inherited: &Arc<InheritedEvents>) -> Arc<AuditSearch> {
        Arc::new(AuditSearch { audit: audit.clone(), inherited: inherited.clone() })
    }

    /// Like [`AuditLog::events`]. A page can be short or empty, and still have a cursor.
    pub(crate) async fn matching_events(
        &self,
        mut namespace: Option<Namespace>,
        mut grants: Arc<Grants>,
        filter: &EventFilter,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, AuditAnswer, Option<WallTime>), ReadError> {
        if *filter == EventFilter::default() {
            return self.audit.events(namespace, grants, page, wanted).await;
        }
        // The cursor of another filter would skip matching events, so each begins with a checksum of its own filter.
        let mark = format!("{:08x}", crc32c::crc32c(&forward::encode(&(filter, &namespace))));
        let cursor =
            page.cursor.map(|cursor| cursor.strip_prefix(&mark).ok_or(ReadError::InvalidCursor)).transpose()?;
        let descendant = namespace.take_if(|_| filter.is_effective);
        if let Some(descendant) = &descendant {
            grants = Arc::new(self.inherited.grants_on_sources(descendant, wanted).await?);
        }
        let mut all = AuditAnswer { records: Vec::new(), next_cursor: cursor.map(str::to_owned) };
        let mut first = None;
        let mut limit = page.limit;
        let mut pages = 0;
        while pages < PAGES_SEARCHED_MAX.get() && all.records.len() < page.limit {
            let next = PageRequest { limit, cursor: all.next_cursor.as_deref() };
            let (revisions, mut found, until) =
                self.audit.events(namespace.clone(), grants.clone(), next, wanted).await?;
            first.get_or_insert((revisions, until));
            let matching = self.matching(&found.records, filter, descendant.as_ref(), wanted).await?;
            let mut places = (0..found.records.len()).filter(|n| matching.contains(&found.records[*n].event.id));
            if let Some(surplus) = places.nth(page.limit - all.records.len()) {
                // A shorter page has the cursor that continues with this event.
                limit = surplus;
                continue;
            }
            let oldest = found.records.last().map(|record| record.event.timestamp);
            found.records.retain(|record| matching.contains(&record.event.id));
            let bytes: usize = all.records.iter().chain(&found.records).map(AuditRecord::bytes).sum();
            if bytes > PAGE_ITEMS_BYTES.get() && !all.records.is_empty() {
                break;
            }
            all.records.extend(found.records);
            all.next_cursor = found.next_cursor.filter(|_| oldest.is_none() || oldest >= filter.since);
            let Some(cursor) = &mut all.next_cursor else { break };
            if let Some(until) = filter.until.filter(|until| oldest > Some(*until)) {
                *cursor = self.audit.skip_events_after(until, namespace.as_ref(), cursor).await?;
            }
            (limit, pages) = (PAGE_ITEMS_MAX.min(limit * 8), pages + 1);
        }
        all.next_cursor = all.next_cursor.map(|cursor| mark + &cursor);
        let (revisions, until) = first.unwrap_or_default();
        Ok((revisions, all, until))
    }

    async fn matching(
        &self,
        records: &[AuditRecord],
        filter: &EventFilter,
        descendant: Option<&Namespace>,
        wanted: &Wanted,
    ) -> Result<BTreeSet<EventId>, ReadError> {
        let events = records.iter().map(|record| &record.event).filter(|event| filter.matches(event));
        let Some(descendant) = descendant else { return Ok(events.map(|event| event.id).collect()) };
        let events: Vec<_> = events.cloned().collect();
        let mut ids = self.inherited.inherited_events(&Inheritors::Only(descendant.clone()), &events, wanted).await?;
        ids.extend(events.iter().filter(|event| event.namespace.as_ref() == Some(descendant)).map(|event| event.id));
        Ok(ids)
    }
}
