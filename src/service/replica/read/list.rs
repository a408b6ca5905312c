//! Lists of entries. Long ones are read in parts, each from the newest view but at the revision of the first part. So a
//! slow client needs memory for one part, and keeps no view of the store open.

use confman_core::base::limits::{PAGE_ITEMS_BYTES, PAGE_ITEMS_MAX, RESPONSE_PART_BYTES};
use confman_core::base::{GroupId, LogId, Monotonic};
use confman_core::model::{ContentFilter, Entry, Key, Namespace};
use confman_storage::keys::{Selection, StateView};

use super::cursor::{Cursor, Position, Query};
use super::past::{Moment, kept};
use super::{PageRequest, ReadAnswer, ReadError, effective, list_changed};
use crate::replica::actor::ApiHandle;

/// The requested entries, and the requested page of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListRequest<'a> {
    pub of: Selection<'a>,
    /// The fields of each entry that the client requests, as the client wrote them. A cursor is valid only with the
    /// same fields.
    pub fields: &'a str,
    /// The moment whose state is read. Defaults to the current state.
    pub at: Option<Moment>,
    pub page: PageRequest<'a>,
}

/// A part of a page, or of a whole selection.
#[derive(Clone, Debug)]
pub struct ListAnswer {
    pub entries: Vec<Entry>,
    /// The revision that all parts and all pages of one cursor show.
    pub revision: Option<LogId>,
    /// The revision that last changed the list, or a later one. While it is the same, the page is the same.
    pub changed: Option<LogId>,
    /// Present if another part follows: see [`ApiHandle::next_part`].
    pub unread: Option<UnreadEntries>,
    /// Present in the last part of a page, if there are more entries.
    pub next_cursor: Option<String>,
    /// Of an effective selection: the namespaces that it inherits from, the strongest first.
    pub ancestors: Vec<String>,
}

impl ListAnswer {
    pub fn has_secrets(&self) -> bool {
        self.entries.iter().any(|entry| entry.content.is_sealed)
    }
}

/// The entries of a response that were not read yet.
#[derive(Clone, Debug)]
pub struct UnreadEntries {
    namespace: Namespace,
    prefix: String,
    content: ContentFilter,
    is_effective: bool,
    /// `None` for the current state, before the first part.
    at: Option<LogId>,
    after: Option<Key>,
    /// The number of entries that probably fit into the next part. A read of more large values would be wasted.
    fitting: usize,
    /// `None` if the response has all entries.
    page: Option<PageSpace>,
}

/// The space that is left on a page.
#[derive(Clone, Debug)]
struct PageSpace {
    items: usize,
    bytes: usize,
    /// The encoded query, for the cursor.
    query: Vec<u8>,
}

impl UnreadEntries {
    fn all(of: Selection<'_>, at: Option<LogId>) -> UnreadEntries {
        let namespace = of.namespace.clone();
        let prefix = of.prefix.to_owned();
        let content = of.content.clone();
        UnreadEntries {
            namespace,
            prefix,
            content,
            is_effective: of.is_effective,
            at,
            after: None,
            fitting: PAGE_ITEMS_MAX,
            page: None,
        }
    }

    fn read_part(&self, view: &StateView) -> Result<ListAnswer, ReadError> {
        let of = Selection {
            namespace: &self.namespace,
            prefix: &self.prefix,
            content: &self.content,
            is_effective: self.is_effective,
        };
        let (items, bytes) = self.page.as_ref().map_or((PAGE_ITEMS_MAX, usize::MAX), |page| (page.items, page.bytes));
        let at = self.at.map(|at| at.index);
        let part_bytes = RESPONSE_PART_BYTES.get();
        let limits = (items.min(self.fitting), bytes.min(part_bytes));
        let (found, lineage) = effective::page(view, of, at, self.after.as_ref(), limits)?;
        let fitting = found.next_bytes.map_or(PAGE_ITEMS_MAX, |next| (part_bytes / next).max(1));
        let items = items - found.entries.len();
        let bytes = bytes.saturating_sub(found.bytes);
        let revision = self.at.or(view.applied());
        let rest = |page| {
            Some(UnreadEntries { at: revision, after: Some(found.next.clone()?), fitting, page, ..self.clone() })
        };
        let (unread, next_cursor) = match &self.page {
            None => (rest(None), None),
            Some(page) if items > 0 && found.next_bytes.is_some_and(|next| next <= bytes) => {
                (rest(Some(PageSpace { items, bytes, query: page.query.clone() })), None)
            }
            Some(page) => (None, Cursor::of_next_page(view, revision, found.next.map(Position::After), &page.query)?),
        };
        let ancestors = lineage.iter().flat_map(|lineage| &lineage.namespaces[1..]).map(Namespace::to_string).collect();
        let changed = match lineage.filter(|_| self.at.is_none()) {
            Some(lineage) => view.lineage_changed(&lineage)?,
            None => list_changed(view, Some(&self.namespace), self.at)?,
        };
        Ok(ListAnswer { entries: found.entries, revision, changed, unread, next_cursor, ancestors })
    }
}

impl ApiHandle {
    /// The first part of a page, converted by `shape`. The first page shows this node's current state, or the requested
    /// moment. All later pages show the same revision, on every node.
    pub async fn list<T: Send + 'static>(
        &self,
        request: ListRequest<'_>,
        shape: impl Fn(ListAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, ReadError> {
        let ListRequest { of, fields, at, page } = request;
        let Selection { namespace, prefix, content, is_effective } = of;
        let query =
            Query::Entries { namespace, prefix, value_type: content.value_type, fields, at, labels: &content.labels };
        let query = query.encode_with(is_effective);
        let cursor = self.open_cursor(page.cursor, &query)?;
        let (view, at, after) = match cursor {
            None => {
                let (view, at) = self.view_at(at, self.read_deadline()).await?;
                (view, at, None)
            }
            Some(cursor) => {
                let view = self.view_of_page(&cursor).await?;
                let Position::After(key) = cursor.position else { return Err(ReadError::InvalidCursor) };
                (view, Some(cursor.revision), Some(key))
            }
        };
        let page = Some(PageSpace { items: page.limit, bytes: PAGE_ITEMS_BYTES.get(), query });
        let unread = UnreadEntries { after, page, ..UnreadEntries::all(of, at) };
        let value = self.look(&view, move |view| unread.read_part(view).map(&shape)).await?;
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// The next part, converted by `shape`. Fails if history no longer has the revision of the first part. `replica_of`
    /// finds the replica of another group on this node.
    pub async fn next_part<T: Send + 'static>(
        &self,
        unread: UnreadEntries,
        replica_of: impl FnOnce(GroupId) -> Option<ApiHandle>,
        shape: impl Fn(ListAnswer) -> T + Send + 'static,
    ) -> Result<T, ReadError> {
        let mut view = self.view()?;
        let group = view.registry().routes.group_of(&unread.namespace);
        // The rows may be gone from group 0 by now. The new group has the same history.
        if group != view.group() && view.registry().is_born(group) {
            view = replica_of(group).ok_or(ReadError::GroupUnavailable(group))?.view()?;
        }
        let (view, _) = kept(view, unread.at.expect("a part with entries has a revision"))?;
        self.look(&view, move |view| unread.read_part(view).map(&shape)).await
    }

    /// The revision that last changed an entry of a namespace, in this node's current state.
    pub async fn last_change(&self, namespace: &Namespace) -> Result<ReadAnswer<Option<LogId>>, ReadError> {
        let view = self.view()?;
        let namespace = namespace.clone();
        let value = self.look(&view, move |view| Ok(view.list_changed(Some(&namespace))?)).await?;
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// Passes all parts of a selection to `take`, which adds them to a `T`. An `Err` ends the read. Also returns the
    /// revision that last changed the list.
    pub async fn fold<T: Send + 'static, E: Send + 'static>(
        &self,
        of: Selection<'_>,
        at: Option<Moment>,
        begin: impl Fn() -> T + Send + 'static,
        take: impl Fn(&mut T, &ListAnswer) -> Result<(), E> + Send + 'static,
    ) -> Result<ReadAnswer<(Option<LogId>, Result<T, E>)>, ReadError> {
        let (view, at) = self.view_at(at, self.read_deadline()).await?;
        let unread = UnreadEntries::all(of, at);
        let all = self.look(&view, move |view| {
            let mut all = begin();
            let mut part = unread.read_part(view)?;
            let changed = part.changed;
            loop {
                match (take(&mut all, &part), &part.unread) {
                    (Ok(()), Some(unread)) => part = unread.read_part(view)?,
                    (taken, _) => return Ok((changed, taken.map(|()| all))),
                }
            }
        });
        Ok(ReadAnswer { applied: view.applied(), value: all.await? })
    }

    /// The newest view. If `at` is set, waits until the view includes that moment, and also returns its revision.
    pub(crate) async fn view_at(
        &self,
        at: Option<Moment>,
        deadline: Monotonic,
    ) -> Result<(StateView, Option<LogId>), ReadError> {
        match at {
            None => Ok((self.view()?, None)),
            Some(at) => self.as_of(at, deadline).await.map(|(view, at)| (view, Some(at))),
        }
    }
}
