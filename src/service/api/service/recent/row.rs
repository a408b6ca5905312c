//! Summarizes the visible events of a revision. These types are sent between nodes, so the order of their fields is fixed.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::scope::writes_entry;
use super::walk::{Place, Visit};
use crate::apply::model_view;
use crate::base::limits::limits;
use crate::base::{LogIndex, literal};
use crate::host::StoreError;
use crate::keys::StateView;
use crate::model::{AuditEvent, ChangeRequest, Content, Grants, Key, KeyState, Namespace, Resource, View};
use crate::wire::{RecentDiff, RecentRevision};

limits! {
    DIFFS_MAX: usize = 5;
    /// The length of an excerpt, and of its part before the first difference.
    EXCERPT_CHARS: usize = 80;
    CONTEXT_CHARS: usize = 20;
    /// The transactions of an import have at least this many entries, and follow each other within this time.
    IMPORT_ENTRIES_MIN: u64 = 20;
    IMPORT_PAUSE_MAX: Duration = Duration::from_secs(10);
}

/// See [`RecentRevision`].
#[derive(Serialize, Deserialize)]
pub(in crate::api) struct Row {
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

#[derive(Default, Serialize, Deserialize)]
struct Excerpts {
    is_secret: bool,
    old: Option<String>,
    new: Option<String>,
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
            author: None,
            change: notes.change,
            reason: None,
            override_reason: notes.override_reason,
            namespaces: events.iter().filter_map(|event| event.namespace.clone()).collect(),
            count: events.len() as u64,
            diffs: diffs.collect::<Result<_, _>>()?,
            is_revertible: has_values || (is_kept && first.is_of_parents()),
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
    }

    /// `newer` is the row before it on the page.
    pub(super) fn show(&self, newer: Option<&Row>) -> RecentRevision {
        literal!(RecentRevision {
            revision: self.place.revision.to_string(),
            timestamp: self.place.time.to_string(),
            actor: self.actor.clone(),
            author: self.author.clone(),
            change: self.change.clone(),
            reason: self.reason.clone(),
            override_reason: self.override_reason.clone(),
            namespaces: self.namespaces.iter().map(Namespace::to_string).collect(),
            count: self.count,
            diffs: self.diffs.iter().map(RowDiff::show).collect(),
            revertible: self.is_revertible,
            continues: newer.is_some_and(|newer| self.is_of_same_import(newer)),
        })
    }

    fn is_of_same_import(&self, newer: &Row) -> bool {
        let is_bulk = |row: &Row| row.change.is_none() && row.count >= IMPORT_ENTRIES_MIN.get();
        let is_close = newer.place.time <= self.place.time.after(IMPORT_PAUSE_MAX.get());
        is_bulk(self) && is_bulk(newer) && is_close && self.actor == newer.actor
    }
}

impl RowDiff {
    fn read(view: &StateView, event: &AuditEvent, has_values: bool) -> Result<RowDiff, StoreError> {
        let values = match (&event.namespace, &event.key) {
            (Some(namespace), Some(key)) if has_values => {
                Excerpts::read(view, namespace, key, event.id.revision.index)?
            }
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
        literal!(RecentDiff {
            action: self.action.clone(),
            namespace: self.namespace.clone(),
            key: self.key.as_ref().map(Key::to_string),
            created: self.is_created,
            secret: self.values.is_secret,
            old: self.values.old.clone(),
            new: self.values.new.clone(),
            detail: self.detail.clone(),
        })
    }
}

impl Excerpts {
    /// The values of an entry before and after the revision with this index.
    fn read(view: &StateView, namespace: &Namespace, key: &Key, at: LogIndex) -> Result<Excerpts, StoreError> {
        let content_before = |index: LogIndex| -> Result<Option<Content>, StoreError> {
            let state = view.read_key_state_at(namespace, key, LogIndex(index.0 - 1))?;
            Ok(state.and_then(KeyState::live).map(|entry| entry.content).filter(|content| !content.is_erased()))
        };
        let old = content_before(at)?;
        let new = content_before(at.next())?;
        // Deleting a secret must not uncover its old plain values.
        let last = match view.read_key_state(namespace, key)? {
            Some(KeyState::Live(entry)) => Some(entry.content),
            Some(KeyState::Deleted(tombstone)) => content_before(tombstone.revision.index)?,
            None => None,
        };
        if [&old, &new, &last].into_iter().flatten().any(|content| content.is_sealed) {
            return Ok(Excerpts { is_secret: true, old: None, new: None });
        }
        let start = old.as_ref().zip(new.as_ref()).map_or(0, |(old, new)| start_of_excerpts(&old.value, &new.value));
        let cut = |content: Content| excerpt(&content.value, start);
        Ok(Excerpts { is_secret: false, old: old.map(cut), new: new.map(cut) })
    }
}

/// The number of characters to skip, so that both excerpts have the first difference.
fn start_of_excerpts(old: &str, new: &str) -> usize {
    let fits = |text: &str| text.chars().nth(EXCERPT_CHARS.get()).is_none();
    if old == new || (fits(old) && fits(new)) {
        return 0;
    }
    let common = old.chars().zip(new.chars()).take_while(|(one, other)| one == other).count();
    common.saturating_sub(CONTEXT_CHARS.get())
}

fn excerpt(text: &str, start: usize) -> String {
    let mut rest = text.chars().skip(start);
    let mut excerpt = String::from(if start > 0 { "…" } else { "" });
    excerpt.extend(rest.by_ref().take(EXCERPT_CHARS.get()));
    if rest.next().is_some() {
        excerpt.push('…');
    }
    excerpt
}
