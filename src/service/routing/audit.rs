//! The audit logs of several groups as one, ordered by log time, group and index.
//!
//! Events stay in the chain of the group that made them, but values move with their namespace.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::PAGE_ITEMS_BYTES;
use confman_core::base::{GroupId, LogId, Monotonic, VersionVector, WallTime};
use confman_core::model::{Action, AuditEvent, EventId, Grants, Namespace, Registry, Role};
use confman_storage::audit::{AuditRecord, Break, Verification, with_values};
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::gateway::Gateway;
use super::lists::fitting;
use super::locator::Locator;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use super::series::SeriesQuery;
use crate::replica::read::cursor::{Cursor, Position, Query};
use crate::replica::{ApiHandle, AuditAnswer, Freshness, PageRequest, ReadError};

/// The place of an event in the common order. The term in its id orders the groups.
type Place = (WallTime, EventId);

fn place(event: &AuditEvent) -> Place {
    (event.timestamp, event.id)
}

/// The events of one group for a page.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct AuditQuery {
    namespace: Option<Namespace>,
    grants: Arc<Grants>,
    until: WallTime,
    before: Option<Place>,
    limit: usize,
}

/// The answer to an [`AuditQuery`].
#[derive(Serialize, Deserialize)]
pub(crate) struct AuditShare {
    /// The last change up to `until`.
    revision: LogId,
    records: Vec<AuditRecord>,
    /// If there may be older events, they are before this place.
    end: Option<Place>,
}

/// Reads and verifies the audit logs of all groups.
pub struct AuditLog {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl AuditLog {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<AuditLog> {
        Arc::new(AuditLog { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// A page of the audit log. After the first split it is that of [`AuditLog::audit`], with its log time. One log alone is
    /// complete without that time, and so can be read without a leader.
    pub async fn events(
        &self,
        namespace: Option<Namespace>,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, AuditAnswer, Option<WallTime>), ReadError> {
        let of_cursor = Freshness { cursor: page.cursor, timeout: wanted.timeout, ..Freshness::default() };
        self.groups.main().fresh(&of_cursor).await?;
        self.groups
            .between_splits(|| async {
                if self.groups.splits() > 0 {
                    let (revisions, answer, until) =
                        self.audit(namespace.clone(), grants.clone(), page, wanted).await?;
                    return Ok((revisions, answer, Some(until)));
                }
                self.groups.main().fresh(&wanted.of(GroupId::MAIN)).await?;
                let found = self.groups.main().audit(namespace.clone(), grants.clone(), page).await?;
                Ok((VersionVector::from_iter(found.applied), found.value, None))
            })
            .await
    }

    /// Like [`ApiHandle::audit`]. Also returns the log time up to which the pages are complete: no group will add an
    /// event with that time or an earlier one.
    pub async fn audit(
        &self,
        namespace: Option<Namespace>,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, AuditAnswer, WallTime), ReadError> {
        let query = Query::Audit { namespace: namespace.as_ref() }.encode();
        let registry = self.groups.registry();
        let owner = namespace.as_ref().map(|namespace| registry.routes.group_of(namespace));
        let mut groups = self.groups.listed_groups("", &grants);
        groups.retain(|group| *group == GroupId::MAIN || owner.is_none_or(|owner| owner == *group));
        let cursor = self.groups.main().open_cursor(page.cursor, &query)?;
        if let Some(cursor) = &cursor {
            self.groups.main().view_with(cursor.revision, self.groups.main().read_deadline()).await?;
        }
        let (until, before) = match cursor.map(|cursor| cursor.position) {
            None => (self.gateway.last_change(&groups, wanted).await?, None),
            Some(Position::BeforeInGroups { event, until }) => (until, Some(event)),
            // From before the split.
            Some(Position::Before(id)) => {
                let event = find_event(self.groups.main(), id).await?.ok_or(ReadError::InvalidCursor)?;
                (event.timestamp, Some(place(&event)))
            }
            Some(_) => return Err(ReadError::InvalidCursor),
        };
        let request = AuditQuery { namespace, grants, until, before, limit: page.limit };
        let shares = self.gateway.ask_all(&groups, &wanted.only_timeout(), &request).await?;
        let revisions: VersionVector = shares.iter().map(|share| share.revision).collect();
        let end = shares.iter().filter_map(|share| share.end).max();
        let mut records: Vec<_> = shares.into_iter().flat_map(|share| share.records).collect();
        records.retain(|record| Some(place(&record.event)) >= end);
        records.sort_by_key(|record| std::cmp::Reverse(place(&record.event)));
        let found = records.len();
        records.truncate(page.limit);
        self.add_moved_values(&registry, &mut records, wanted).await?;
        records.truncate(fitting(records.iter().map(AuditRecord::bytes)));
        let end = if records.len() < found { records.last().map(|last| place(&last.event)) } else { end };
        let next = end.map(|event| Position::BeforeInGroups { event, until });
        // The node of the next page must know the splits, even if the pages end before them.
        let needed = registry.groups.values().map(|state| state.birth).chain(revisions.get(GroupId::MAIN)).max();
        let next_cursor = Cursor::of_next_page(&self.groups.main().view()?, needed, next, &query)?;
        Ok((revisions, AuditAnswer { records, next_cursor }, until))
    }

    /// All events of one revision, in their order, with empty values. An unknown revision has none.
    pub(crate) async fn events_of(&self, revision: LogId, wanted: &Wanted) -> Result<Vec<AuditRecord>, ReadError> {
        let group = revision.group();
        let is_known = || group == GroupId::MAIN || self.groups.registry().groups.contains_key(&group);
        let mut events = Vec::new();
        if !is_known() {
            self.groups.main().fresh(&wanted.of(GroupId::MAIN)).await?;
            if !is_known() {
                return Ok(events);
            }
        }
        // Within one group, the id alone is the place of an event.
        let any_time = WallTime(0);
        let grants = Arc::new(Grants::everywhere(Role::Reader));
        let mut before = EventId { revision, n: u32::MAX };
        let mut limit = 1;
        while before.n > 0 {
            let place = Some((any_time, before));
            let query = AuditQuery { namespace: None, grants: grants.clone(), until: any_time, before: place, limit };
            let mut records = self.gateway.ask(group, wanted, query).await?.records;
            records.retain(|record| record.event.id.revision == revision);
            let Some(oldest) = records.last() else { break };
            before = oldest.event.id;
            limit = before.n as usize;
            self.add_moved_values(&self.groups.registry(), &mut records, wanted).await?;
            events.extend(records.into_iter().map(AuditRecord::without_texts));
        }
        events.reverse();
        Ok(events)
    }

    /// See [`SeriesQuery::ask_all`].
    pub(crate) async fn revisions_of(&self, query: SeriesQuery, wanted: &Wanted) -> Result<Vec<LogId>, ReadError> {
        query.ask_all(&self.groups, &self.gateway, wanted).await
    }

    /// Moves a cursor on to the events at or before a time that is earlier than its last event.
    pub(super) async fn skip_events_after(
        &self,
        time: WallTime,
        namespace: Option<&Namespace>,
        cursor: &str,
    ) -> Result<String, ReadError> {
        let query = Query::Audit { namespace }.encode();
        let Cursor { revision, position } =
            self.groups.main().open_cursor(Some(cursor), &query)?.ok_or(ReadError::InvalidCursor)?;
        let (view, last) = self.groups.main().at_time(time, self.groups.main().read_deadline()).await?;
        let position = match position {
            Position::BeforeInGroups { event, until } => {
                let place = (time.after(Duration::from_millis(1)), EventId { revision: last, n: u32::MAX });
                Position::BeforeInGroups { event: event.min(place), until }
            }
            before => {
                let later = self
                    .groups
                    .main()
                    .look(&view, move |view| Ok(view.audit_after(Some((last.index, u32::MAX)), 1)?))
                    .await?;
                later.first().map_or(before, |event| Position::Before(event.id))
            }
        };
        Cursor::of_next_page(&view, Some(revision), Some(position), &query)?.ok_or(ReadError::InvalidCursor)
    }

    /// Gets the values of events from before a split. Those that get none do not fit on the page.
    pub(crate) async fn add_moved_values(
        &self,
        registry: &Registry,
        records: &mut [AuditRecord],
        wanted: &Wanted,
    ) -> Result<(), ReadError> {
        let mut moved: BTreeMap<GroupId, Vec<&mut AuditRecord>> = BTreeMap::new();
        for record in records {
            let AuditEvent { id, action: Action::ConfigSet | Action::ConfigDelete, namespace: Some(namespace), .. } =
                &record.event
            else {
                continue;
            };
            let owner = registry.routes.group_of(namespace);
            if owner != id.revision.group() {
                moved.entry(owner).or_default().push(record);
            }
        }
        for (group, records) in moved {
            let events = records.iter().map(|record| record.event.clone()).collect();
            let filled = self.gateway.ask(group, &wanted.only_timeout(), AuditValues { events }).await?;
            records.into_iter().zip(filled).for_each(|(record, filled)| *record = filled);
        }
        Ok(())
    }

    /// Verifies the chain of each group other than group 0, and that it begins with its anchor in that of group 0.
    pub async fn verify_audits(&self, wanted: &Wanted) -> Result<Vec<(GroupId, Verification)>, ReadError> {
        let mut all = Vec::new();
        for (group, state) in &self.groups.registry().groups {
            let VerifiedChain { mut verification, first } = self.gateway.ask(*group, wanted, VerifyChain).await?;
            let id = EventId { revision: state.birth, n: 0 };
            if first.is_none() || first != find_event(self.groups.main(), id).await? {
                let what = "the chain does not begin with the event of its split in group 0".to_owned();
                verification.broken.get_or_insert(Break { event: Some(id), what });
            }
            all.push((*group, verification));
        }
        Ok(all)
    }
}

async fn audit_share(replica: &ApiHandle, query: AuditQuery, deadline: Monotonic) -> Result<AuditShare, ReadError> {
    let group = replica.identity().group;
    let revision = replica.at_time(query.until, deadline).await?.1;
    let after = |revision| EventId { revision, n: u32::MAX };
    let before = match query.before {
        None => after(revision),
        Some((_, id)) if id.revision.group() == group => id,
        Some((time, id)) => {
            let time = time.before(Duration::from_millis((group > id.revision.group()).into()));
            after(replica.at_time(time, deadline).await?.1)
        }
    };
    let page = replica.shared.backend.audit.events(query.namespace, query.grants, Some(before), query.limit);
    let mut page = replica.shared.host.until(deadline, page).await.ok_or(ReadError::Overloaded)??;
    // Group 0 shows the anchor.
    page.records.retain(|record| record.event.id.revision.group() == group);
    let end = match page.next.filter(|id| id.revision.group() == group) {
        Some(id) => find_event(replica, id).await?.as_ref().map(place),
        None => None,
    };
    Ok(AuditShare { revision, records: page.records, end })
}

pub(crate) async fn audit_values(replica: &ApiHandle, events: Vec<AuditEvent>) -> Result<Vec<AuditRecord>, ReadError> {
    let read = move |view: &StateView| {
        let mut records = Vec::new();
        let mut bytes = 0;
        for event in &events {
            let record = with_values(view, event.clone())?;
            bytes += record.bytes();
            records.push(record);
            if bytes > PAGE_ITEMS_BYTES.get() {
                break;
            }
        }
        Ok(records)
    };
    replica.look(&replica.view()?, read).await
}

async fn find_event(replica: &ApiHandle, id: EventId) -> Result<Option<AuditEvent>, ReadError> {
    let next = EventId { n: id.n.saturating_add(1), ..id };
    let found = replica.look(&replica.view()?, move |view| Ok(view.audit_before(None, Some(next), 1)?.pop())).await?;
    Ok(found.filter(|event| event.id == id))
}

impl Rpc for AuditQuery {
    const KIND: RpcKind = RpcKind::Audit;
    type Response = AuditShare;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&audit_share(on.replica, self, on.deadline).await?))
    }
}

/// Requests the first of these events with their values, as many as fit on a page.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct AuditValues {
    events: Vec<AuditEvent>,
}

impl Rpc for AuditValues {
    const KIND: RpcKind = RpcKind::Values;
    type Response = Vec<AuditRecord>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&audit_values(on.replica, self.events).await?))
    }
}

/// Requests a verification of the whole audit chain.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct VerifyChain;

/// The verification of an audit chain, and its first event.
#[derive(Serialize, Deserialize)]
pub(crate) struct VerifiedChain {
    verification: Verification,
    first: Option<AuditEvent>,
}

impl Rpc for VerifyChain {
    const KIND: RpcKind = RpcKind::Verify;
    type Response = VerifiedChain;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let verification = on.replica.verify_audit().await?;
        let first = on.replica.look(&on.replica.view()?, |view| Ok(view.audit_after(None, 1)?.pop())).await;
        // The verification has reported an event that cannot be read.
        let first = if verification.broken.is_some() { first.unwrap_or_default() } else { first? };
        Ok(Encoded::new(&VerifiedChain { verification, first }))
    }
}
