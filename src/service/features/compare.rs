//! The differences between two namespaces, which may be in different groups.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::base::limits::limits;
use confman_core::model::{Entry, Key, Namespace};
use confman_storage::keys::{Difference, descendant_bytes};

use crate::replica::read::cursor::{Cursor, Position, Query};
use crate::replica::{DiffAnswer, Moment, PageRequest, ReadError};
use crate::routing::lists::fitting;
use crate::routing::locator::Locator;
use crate::routing::read::EntryReads;
use crate::routing::{EntryPage, EntryQuery, Wanted};

limits! {
    /// A page ends after so many pages of entries, even if it has room.
    STEPS_MAX: usize = 20;
}

/// Compares namespaces.
pub struct Comparisons {
    groups: Arc<Locator>,
    entries: Arc<EntryReads>,
}

impl Comparisons {
    pub(crate) fn new(groups: &Arc<Locator>, entries: &Arc<EntryReads>) -> Arc<Comparisons> {
        Arc::new(Comparisons { groups: groups.clone(), entries: entries.clone() })
    }

    /// A page of the keys whose content differs between two namespaces, each at a moment or now. Within one group, now
    /// is the same revision for both. All pages compare the same revisions.
    pub async fn compare(
        &self,
        sides: [(&Namespace, Option<Moment>); 2],
        is_effective: bool,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<DiffAnswer, ReadError> {
        let query = Query::Comparison(sides).encode_with(is_effective);
        let [(one, mut from), (other, mut to)] = sides;
        let mut after = None;
        if let Some(cursor) = self.groups.main().open_cursor(page.cursor, &query)? {
            let Position::AfterDifference { key, from: first } = cursor.position else {
                return Err(ReadError::InvalidCursor);
            };
            (from, to, after) = (Some(Moment::Revision(first)), Some(Moment::Revision(cursor.revision)), Some(key));
        }
        let read = async |namespace: &Namespace, at, after: &Option<Key>| {
            let query = EntryQuery { at, after: after.clone(), is_effective, ..EntryQuery::all(namespace.clone()) };
            self.entries.entries(&query, wanted).await.map_err(|error| match error {
                ReadError::Compacted { current, .. } if page.cursor.is_some() => ReadError::CursorExpired { current },
                other => other,
            })
        };
        let descendants_bytes = if is_effective { descendant_bytes(one) + descendant_bytes(other) } else { 0 };
        let mut differences = Vec::new();
        let mut steps = 0;
        loop {
            let later = read(other, to, &after).await?;
            let is_together =
                from.is_none() && to.is_none() && self.groups.group_of(one) == self.groups.group_of(other);
            let earlier = read(one, from.or(is_together.then_some(Moment::Revision(later.revision))), &after).await?;
            let revisions = (earlier.revision, later.revision);
            (from, to) = (Some(Moment::Revision(revisions.0)), Some(Moment::Revision(revisions.1)));
            after = earlier.next.iter().chain(&later.next).min().cloned();
            differences.extend(between(earlier, later, after.as_ref()));
            let count =
                fitting(differences.iter().map(|difference| difference.bytes() + descendants_bytes)).min(page.limit);
            let is_full = count < differences.len();
            if is_full {
                differences.truncate(count);
                after = differences.last().map(|last| last.key.clone());
            }
            steps += 1;
            if is_full || after.is_none() || steps >= STEPS_MAX.get() {
                let (from, to) = revisions;
                let next = after.map(|key| Position::AfterDifference { key, from });
                let next_cursor = Cursor::of_next_page(&self.groups.main().view()?, Some(to), next, &query)?;
                return Ok(DiffAnswer { from, to, differences, next_cursor });
            }
        }
    }
}

/// The differences up to the key `end`.
fn between(before: EntryPage, after: EntryPage, end: Option<&Key>) -> impl Iterator<Item = Difference> {
    let mut pairs: BTreeMap<Key, [Option<Entry>; 2]> = BTreeMap::new();
    for (side, page) in [before, after].into_iter().enumerate() {
        for entry in page.entries.into_iter().filter(|entry| end.is_none_or(|end| entry.key <= *end)) {
            let pair = pairs.entry(entry.key.clone()).or_default();
            pair[side] = Some(entry);
        }
    }
    pairs.into_values().filter_map(|[before, after]| Difference::between(before, after, Difference::in_content))
}
