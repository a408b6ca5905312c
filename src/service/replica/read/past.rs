//! Reads of past states: an entry or a list at a moment, the history of a key, and the differences between two
//! moments.
//!
//! Reads at a time use the last revision at or before that time. A binary search in the audit log finds it. Log time
//! must have passed the requested time, or another change could follow. If nobody writes, a read that waits for this makes
//! the leader add an empty command (`Op::Tick`), which advances log time.

use std::time::Duration;

use confman_core::base::limits::PAGE_ITEMS_BYTES;
use confman_core::base::{LogId, LogIndex, Monotonic, WallTime};
use confman_core::host::StoreError;
use confman_core::model::{Entry, Key, KeyState, Namespace};
use confman_storage::keys::{Difference, StateView};
use serde::{Deserialize, Serialize};

use super::cursor::{Cursor, Position, Query};
use super::effective::lineage;
use super::{PageRequest, ReadAnswer, ReadError};
use crate::replica::actor::ApiHandle;

/// A moment in the past.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Moment {
    /// The state right after this revision.
    Revision(LogId),
    /// The state after the last revision whose log time is not later than this.
    Time(WallTime),
}

impl Moment {
    /// Parses a version token or an RFC 3339 time.
    pub fn parse(text: &str) -> Option<Moment> {
        let revision = || text.parse().ok().map(Moment::Revision);
        revision().or_else(|| WallTime::parse(text).map(Moment::Time))
    }
}

/// A page of the history of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryAnswer {
    /// Newest first.
    pub states: Vec<KeyState>,
    /// The last revision that this node had applied.
    pub applied: Option<LogId>,
    /// Present if there are older states.
    pub next_cursor: Option<String>,
}

/// A page of differences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiffAnswer {
    /// The revisions that all pages of one cursor compare.
    pub from: LogId,
    pub to: LogId,
    /// In byte order of the keys.
    pub differences: Vec<Difference>,
    /// Present if there are more differences.
    pub next_cursor: Option<String>,
}

impl ApiHandle {
    /// One entry at a moment.
    pub async fn read_at(
        &self,
        namespace: &Namespace,
        key: &Key,
        at: Moment,
    ) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        let (view, at) = self.as_of(at, self.read_deadline()).await?;
        let namespace = namespace.clone();
        let key = key.clone();
        let state = self.look(&view, move |view| Ok(view.read_key_state_at(&namespace, &key, at.index)?)).await?;
        Ok(ReadAnswer { applied: view.applied(), value: state.and_then(KeyState::live) })
    }

    /// A page of the history of a key, converted by `shape`. The newest state comes first, and deletes are included.
    /// Older states never change, and new ones appear before the first page. `None` if the key was never set.
    pub async fn history<T: Send + 'static>(
        &self,
        namespace: &Namespace,
        key: &Key,
        page: PageRequest<'_>,
        shape: impl Fn(HistoryAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<Option<T>>, ReadError> {
        let query = Query::History { namespace, key }.encode();
        let (view, before, revision) = match self.open_cursor(page.cursor, &query)? {
            None => {
                let view = self.view()?;
                let revision = view.applied();
                (view, None, revision)
            }
            Some(cursor) => {
                let view = self.view_of_page(&cursor).await?;
                let Position::BeforeIndex(index) = cursor.position else { return Err(ReadError::InvalidCursor) };
                (view, Some(index), Some(cursor.revision))
            }
        };
        let namespace = namespace.clone();
        let key = key.clone();
        let limit = page.limit;
        let page = self.look(&view, move |view| {
            let mut found = view.read_history(&namespace, &key, before, limit, PAGE_ITEMS_BYTES.get())?;
            view.conceal_history(&mut found.states)?;
            let last = found.states.last().filter(|_| found.more);
            let next = last.map(|last| Position::BeforeIndex(last.revision().index));
            let next_cursor = Cursor::of_next_page(view, revision, next, &query)?;
            let was_never_set = found.states.is_empty() && before.is_none();
            Ok((!was_never_set)
                .then(|| shape(HistoryAnswer { states: found.states, applied: view.applied(), next_cursor })))
        });
        Ok(ReadAnswer { applied: view.applied(), value: page.await? })
    }

    /// A page of the keys of a namespace whose values differ between two moments, converted by `shape`. `to` defaults
    /// to this node's current revision. All pages compare the same two revisions, on every node.
    pub async fn diff<T: Send + 'static>(
        &self,
        namespace: &Namespace,
        moments: (Moment, Option<Moment>),
        page: PageRequest<'_>,
        shape: impl Fn(DiffAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, ReadError> {
        self.diff_of((namespace, false), moments, page, shape).await
    }

    /// Like [`ApiHandle::diff`]. With `is_effective`, of the entries that win at each moment.
    pub async fn diff_of<T: Send + 'static>(
        &self,
        (namespace, is_effective): (&Namespace, bool),
        (from, to): (Moment, Option<Moment>),
        page: PageRequest<'_>,
        shape: impl Fn(DiffAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, ReadError> {
        let query = Query::Diff { namespace, from, to };
        let query = query.encode_with(is_effective);
        let cursor = self.open_cursor(page.cursor, &query)?;
        let (view, from, to, after) = match cursor {
            None => {
                let deadline = self.read_deadline();
                let (view, from) = self.as_of(from, deadline).await?;
                let (view, to) = match to {
                    Some(to) => {
                        let (view, to) = self.as_of(to, deadline).await?;
                        // History may have been compacted since `from` was found.
                        (kept(view, from)?.0, to)
                    }
                    None => {
                        let applied = view.applied().unwrap_or_default();
                        (view, applied)
                    }
                };
                (view, from, to, None)
            }
            Some(cursor) => {
                let view = self.view_of_page(&cursor).await?;
                let Position::AfterDifference { key, from } = cursor.position else {
                    return Err(ReadError::InvalidCursor);
                };
                (view, from, cursor.revision, Some(key))
            }
        };
        let namespace = namespace.clone();
        let limit = page.limit;
        let page = self.look(&view, move |view| {
            let after = after.as_ref();
            let bytes_max = PAGE_ITEMS_BYTES.get();
            let found = if is_effective {
                let [from, to] = [from, to].map(|at| lineage(view, &namespace, Some(at.index)));
                view.read_effective_diff((&from?, &to?), ("", after), (limit, bytes_max), Difference::in_content)?
            } else {
                view.read_diff(&namespace, (from.index, to.index), after, limit, bytes_max)?
            };
            let next = found.next.map(|key| Position::AfterDifference { key, from });
            let next_cursor = Cursor::of_next_page(view, Some(to), next, &query)?;
            Ok(shape(DiffAnswer { from, to, differences: found.differences, next_cursor }))
        });
        Ok(ReadAnswer { applied: view.applied(), value: page.await? })
    }

    /// Waits until this node's state includes a moment. Returns a view and the revision of the moment, which is the
    /// same on every node.
    pub(crate) async fn as_of(&self, at: Moment, deadline: Monotonic) -> Result<(StateView, LogId), ReadError> {
        match at {
            Moment::Revision(revision) => kept(self.view_with(revision, deadline).await?, revision),
            Moment::Time(time) => {
                let (view, revision) = self.at_time(time, deadline).await?;
                kept(view, revision)
            }
        }
    }

    /// Waits until log time has passed a time. Returns a view, and the last revision at or before that time.
    pub(crate) async fn at_time(&self, time: WallTime, deadline: Monotonic) -> Result<(StateView, LogId), ReadError> {
        let mut view = self.view()?;
        // Until log time has passed this millisecond, another change may get the same time.
        while view.log_time() <= time {
            // Drop the view before the wait, because a view keeps all superseded rows.
            drop(view);
            let _waiter = self.shared.log_time.wait(time);
            let state = &self.shared.backend.state;
            let passed = state.wait_log_time(time.after(Duration::from_millis(1)));
            match self.shared.host.until(deadline, passed).await {
                Some(true) => view = self.view()?,
                Some(false) => return Err(ReadError::Stopping),
                None => return Err(ReadError::BehindTime { log_time: state.status().log_time }),
            }
        }
        let revision_at = self.revision_finder();
        let revision = self.look(&view, move |view| match revision_at(view, time)? {
            Some(revision) => Ok(revision),
            None => Ok(LogId { term: view.term_at(LogIndex(0))?.unwrap_or_default(), index: LogIndex(0) }),
        });
        let revision = revision.await?;
        Ok((view, revision))
    }

    /// A function like [`StateView::revision_at`] that also finds revisions before the split of this group. Their audit
    /// events are in group 0.
    pub fn revision_finder(&self) -> impl Fn(&StateView, WallTime) -> Result<Option<LogId>, StoreError> + use<> {
        let parent = self.shared.backend.parent.clone();
        move |view, time| match (view.revision_at(time)?, &parent) {
            (None, Some(parent)) => parent.view().revision_at(time),
            (found, _) => Ok(found),
        }
    }
}

/// Returns an error if the state at `revision` is no longer kept.
pub(crate) fn kept(view: StateView, revision: LogId) -> Result<(StateView, LogId), ReadError> {
    match (view.floor(), view.applied()) {
        (Some(oldest), Some(current)) if revision.index < oldest.index => Err(ReadError::Compacted { oldest, current }),
        _ => Ok((view, revision)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_a_revision_or_a_time() {
        assert_eq!(Moment::parse("5:42"), Some(Moment::Revision(LogId::new(5, 42))));
        for time in ["2023-11-14T22:13:20.123Z", "2023-11-14T23:13:20.1234+01:00"] {
            assert_eq!(Moment::parse(time), Some(Moment::Time(WallTime(1_700_000_000_123))), "{time}");
        }
        assert_eq!(Moment::parse("1960-01-01T00:00:00Z"), Some(Moment::Time(WallTime(0))));
        for bad in ["", "5", "5:", "05:1", "2023-11-14", "2023-11-14T22:13:20", "yesterday"] {
            assert_eq!(Moment::parse(bad), None, "{bad}");
        }
    }
}
