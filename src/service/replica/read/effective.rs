//! Reads of a namespace with what it inherits.

use confman_core::base::limits::limits;
use confman_core::base::{LogId, LogIndex, Monotonic};
use confman_core::model::{Entry, Key, Namespace};
use confman_storage::keys::{Difference, Lineage, ListPage, Selection, StateView};
use serde::{Deserialize, Serialize};

use super::past::Moment;
use crate::replica::{ApiHandle, ReadAnswer, ReadError};

limits! {
    /// The maximum size of what one revision changes for an effective watch. Beyond it, the watch must start again.
    INHERITED_BYTES_MAX: usize = 32 << 20;
}

/// Asks what one revision has changed for a namespace. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct InheritedQuery {
    pub namespace: Namespace,
    pub prefix: String,
    pub at: LogId,
    /// The keys that it has changed in the namespace and its ancestors. `None` if it has changed parents.
    pub keys: Option<Vec<Key>>,
}

/// The answer to an [`InheritedQuery`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Inherited {
    /// After the revision.
    pub lineage: Vec<Namespace>,
    pub differences: Vec<Difference>,
}

/// Fails if a split has since separated the namespace from an ancestor of that time.
pub(crate) fn lineage(view: &StateView, namespace: &Namespace, at: Option<LogIndex>) -> Result<Lineage, ReadError> {
    view.lineage(namespace, at)?.ok_or_else(|| {
        let oldest = view.registry().groups.values().map(|group| group.birth).max().unwrap_or_default();
        ReadError::Compacted { oldest, current: view.applied().unwrap_or_default() }
    })
}

/// The entries of a selection that follow a key, up to a number and a size. An effective one also has its lineage.
pub(crate) fn page(
    view: &StateView,
    of: Selection<'_>,
    at: Option<LogIndex>,
    after: Option<&Key>,
    (limit, bytes_max): (usize, usize),
) -> Result<(ListPage, Option<Lineage>), ReadError> {
    if !of.is_effective {
        return Ok((view.read_list(of, after, limit, bytes_max, at)?, None));
    }
    let lineage = lineage(view, of.namespace, at)?;
    Ok((view.read_effective_list(&lineage, of, after, limit, bytes_max)?, Some(lineage)))
}

impl InheritedQuery {
    fn read(&self, view: &StateView) -> Result<Inherited, ReadError> {
        let at = self.at;
        let current = view.applied().unwrap_or_default();
        let start_again = ReadError::Compacted { oldest: at, current };
        if view.floor().is_some_and(|floor| floor.index >= at.index) {
            return Err(start_again);
        }
        let from = lineage(view, &self.namespace, Some(LogIndex(at.index.0 - 1)))?;
        let to = lineage(view, &self.namespace, Some(at.index))?;
        let differ = |one: &Entry, other: &Entry| (&one.namespace, one.revision) != (&other.namespace, other.revision);
        let mut differences = Vec::new();
        let mut bytes = 0;
        let mut after = None;
        let mut keys = self.keys.iter().flatten();
        loop {
            let found = if self.keys.is_some() {
                let Some(key) = keys.next() else { break };
                let before = view.read_effective_entry(&from, key)?;
                let after = view.read_effective_entry(&to, key)?;
                Vec::from_iter(Difference::between(before, after, differ))
            } else {
                let limits = (usize::MAX, INHERITED_BYTES_MAX.get());
                let page = view.read_effective_diff((&from, &to), (&self.prefix, after.as_ref()), limits, differ)?;
                after = page.next;
                page.differences
            };
            bytes += found.iter().map(Difference::bytes).sum::<usize>();
            if bytes > INHERITED_BYTES_MAX.get() {
                return Err(start_again);
            }
            differences.extend(found);
            if self.keys.is_none() && after.is_none() {
                break;
            }
        }
        Ok(Inherited { lineage: to.namespaces, differences })
    }
}

impl ApiHandle {
    /// The entry that wins in a namespace, by default in the current state. It has the namespace that stores it.
    pub async fn read_effective(
        &self,
        namespace: &Namespace,
        key: &Key,
        at: Option<Moment>,
    ) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        let (view, at) = self.view_at(at, self.read_deadline()).await?;
        let namespace = namespace.clone();
        let key = key.clone();
        let read = move |view: &StateView| {
            Ok(view.read_effective_entry(&lineage(view, &namespace, at.map(|at| at.index))?, &key)?)
        };
        Ok(ReadAnswer { applied: view.applied(), value: self.look(&view, read).await? })
    }

    /// Like [`ApiHandle::last_change`], also of its ancestors and their parents.
    pub async fn last_effective_change(&self, namespace: &Namespace) -> Result<ReadAnswer<Option<LogId>>, ReadError> {
        let view = self.view()?;
        let namespace = namespace.clone();
        let read = move |view: &StateView| Ok(view.lineage_changed(&lineage(view, &namespace, None)?)?);
        Ok(ReadAnswer { applied: view.applied(), value: self.look(&view, read).await? })
    }

    pub(crate) async fn lineage_at(
        &self,
        namespace: Namespace,
        at: LogId,
        deadline: Monotonic,
    ) -> Result<Vec<Namespace>, ReadError> {
        let (view, at) = self.as_of(Moment::Revision(at), deadline).await?;
        self.look(&view, move |view| Ok(lineage(view, &namespace, Some(at.index))?.namespaces)).await
    }

    pub(crate) async fn inherited(&self, query: InheritedQuery, deadline: Monotonic) -> Result<Inherited, ReadError> {
        let (view, _) = self.as_of(Moment::Revision(query.at), deadline).await?;
        self.look(&view, move |view| query.read(view)).await
    }
}
