//! Summarizes the visible events of a revision. These types are sent between nodes, so the order of their fields is fixed.

use std::collections::BTreeSet;

use confman_core::base::LogId;
use confman_core::base::limits::limits;
use confman_core::host::StoreError;
use confman_core::model::{AuditEvent, ChangeRequest, Grants, Key, KeyState, Namespace, Resource, SeriesId, View};
use confman_core::wire::{RecentDiff, RecentRevision};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use super::scope::writes_entry;
use super::values::{Excerpts, Written, excerpt, reverted_by};
use super::walk::{Place, Visit};

limits! {
    DIFFS_MAX: usize = 5;
}

/// See [`RecentRevision`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Row {
    pub(super) place: Place,
    actor: String,
    author: Option<String>,
    change: Option<String>,
    reason: Option<String>,
    override_reason: Option<String>,
    namespaces: BTreeSet<Namespace>,
    count: u64,
    diffs: Vec<RowDiff>,
    is_revertible: bool,
    /// [`FullRow`] encodes this field.
    #[serde(skip)]
    pub(super) links: Links,
}

/// What connects a revision with others.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
#[serde(from = "LinksForm", into = "LinksForm")]
pub(crate) struct Links {
    reverts: Option<LogId>,
    series: Option<SeriesId>,
}

/// The first two variants have the bytes of an optional revision, which a node of format level 6 reads.
#[derive(Serialize, Deserialize)]
enum LinksForm {
    Neither,
    Reverts(LogId),
    InSeries(Option<LogId>, SeriesId),
}

impl From<Links> for LinksForm {
    fn from(Links { reverts, series }: Links) -> LinksForm {
        match series {
            Some(series) => LinksForm::InSeries(reverts, series),
            None => reverts.map_or(LinksForm::Neither, LinksForm::Reverts),
        }
    }
}

impl From<LinksForm> for Links {
    fn from(form: LinksForm) -> Links {
        match form {
            LinksForm::Neither => Links::default(),
            LinksForm::Reverts(revision) => Links { reverts: Some(revision), series: None },
            LinksForm::InSeries(reverts, series) => Links { reverts, series: Some(series) },
        }
    }
}

/// See [`RecentDiff`].
#[derive(Serialize, Deserialize)]
struct RowDiff {
    /// The number of its event in the revision.
    n: u32,
    action: String,
    namespace: String,
    key: Option<Key>,
    is_created: bool,
    values: Excerpts,
    detail: Option<String>,
}

/// A row with all its fields, as it is sent.
#[derive(Serialize, Deserialize)]
pub(crate) struct FullRow {
    row: Row,
    links: Links,
}

impl FullRow {
    pub(super) fn place(&self) -> Place {
        self.row.place
    }
}

impl From<Row> for FullRow {
    fn from(row: Row) -> FullRow {
        FullRow { links: row.links, row }
    }
}

impl From<FullRow> for Row {
    fn from(FullRow { row, links }: FullRow) -> Row {
        Row { links, ..row }
    }
}

impl Row {
    /// `grants` decide whether it has the author and the reason of its change request.
    pub(super) fn read(view: &StateView, grants: &Grants, Visit { place, events }: &Visit) -> Result<Row, StoreError> {
        let first = events.first().expect("only a revision with visible events has a row");
        let notes = first.notes.as_deref().cloned().unwrap_or_default();
        let is_kept = view.floor().is_none_or(|floor| floor.index < place.revision.index);
        let has_values = is_kept && writes_entry(first);
        let diffs = events.iter().take(DIFFS_MAX.get()).map(|event| RowDiff::read(view, event, has_values));
        let mut row = Row {
            place: *place,
            actor: first.actor.clone(),
            author: if has_values && notes.change.is_some() { credited(view, first)? } else { None },
            change: notes.change,
            reason: None,
            override_reason: notes.override_reason,
            namespaces: events.iter().filter_map(|event| event.namespace.clone()).collect(),
            count: events.len() as u64,
            diffs: diffs.collect::<Result<_, _>>()?,
            is_revertible: has_values || (is_kept && first.is_of_parents()),
            links: Links { reverts: if has_values { reverted(view, events)? } else { None }, series: notes.series },
        };
        if let Some(id) = &row.change
            && let Some(record) = model_view(view).resource(ChangeRequest::KIND.byte, id)?
            && record.is_readable(grants)
        {
            let change: ChangeRequest = record.body();
            if change.published.is_some_and(|(revision, _)| revision == place.revision) {
                row.author = Some(change.author);
                row.reason = Some(change.draft.reason);
            } else {
                row.reason = Some(format!("Revert: {}", change.draft.reason));
            }
        }
        Ok(row)
    }

    /// Adds the part of the same revision that a split has taken to another group.
    pub(super) fn join(&mut self, other: Row) {
        self.author = self.author.take().or(other.author);
        self.reason = self.reason.take().or(other.reason);
        self.namespaces.extend(other.namespaces);
        self.count += other.count;
        self.diffs.extend(other.diffs);
        self.diffs.sort_by_key(|diff| diff.n);
        self.diffs.truncate(DIFFS_MAX.get());
        self.is_revertible &= other.is_revertible;
        self.links.reverts.take_if(|own| Some(*own) != other.links.reverts);
    }

    /// `newer` is the row before it on the page.
    pub(super) fn show(&self, newer: Option<&Row>) -> RecentRevision {
        RecentRevision {
            revision: self.place.revision.to_string(),
            timestamp: self.place.time.to_string(),
            actor: self.actor.clone(),
            author: self.author.clone(),
            change: self.change.clone(),
            reason: self.reason.clone(),
            reverts: self.links.reverts.map(|revision| revision.to_string()),
            override_reason: self.override_reason.clone(),
            namespaces: self.namespaces.iter().map(Namespace::to_string).collect(),
            count: self.count,
            diffs: self.diffs.iter().map(RowDiff::show).collect(),
            revertible: self.is_revertible,
            series: self.links.series.map(|series| series.to_string()),
            continues: self.links.series.is_some()
                && newer.is_some_and(|newer| newer.links.series == self.links.series),
        }
    }
}

/// The revision that all these writes take back.
fn reverted(view: &StateView, events: &[AuditEvent]) -> Result<Option<LogId>, StoreError> {
    let mut common = None;
    for event in events {
        let Some(write) = Written::of(event) else { return Ok(None) };
        let own = reverted_by(view, &write)?;
        if own.is_none() || *common.get_or_insert(own) != own {
            return Ok(None);
        }
    }
    Ok(common.flatten())
}

/// The principal that the entry of an event names, if that is not its actor.
fn credited(view: &StateView, event: &AuditEvent) -> Result<Option<String>, StoreError> {
    let Some(write) = Written::of(event) else { return Ok(None) };
    let name = write.state_after(view)?.map(|state| match state {
        KeyState::Live(entry) => entry.updated_by,
        KeyState::Deleted(tombstone) => tombstone.deleted_by,
    });
    Ok(name.filter(|name| *name != event.actor))
}

impl RowDiff {
    fn read(view: &StateView, event: &AuditEvent, has_values: bool) -> Result<RowDiff, StoreError> {
        let values = match Written::of(event) {
            Some(write) if has_values => Excerpts::read(view, &write)?,
            _ => Excerpts::default(),
        };
        let detail = match event.notes.as_ref().and_then(|notes| notes.detail.as_deref()) {
            Some(parents) if event.is_of_parents() => Some(parents.to_owned()),
            Some(settings) if event.key.is_none() => Some(excerpt(settings, 0)),
            _ => None,
        };
        Ok(RowDiff {
            n: event.id.n,
            action: event.action.to_string(),
            namespace: event.namespace.as_ref().map(Namespace::to_string).unwrap_or_default(),
            key: event.key.clone(),
            is_created: event.old_digest.is_none() && event.new_digest.is_some(),
            values,
            detail,
        })
    }

    fn show(&self) -> RecentDiff {
        RecentDiff {
            action: self.action.clone(),
            namespace: self.namespace.clone(),
            key: self.key.as_ref().map(Key::to_string),
            created: self.is_created,
            secret: self.values.is_secret,
            old: self.values.old.clone(),
            new: self.values.new.clone(),
            detail: self.detail.clone(),
        }
    }
}
