//! Reads of one namespace, in whichever group has it.

use serde::{Deserialize, Serialize};

use super::replica::Question;
use super::{Groups, Wanted};
use crate::api::replica::read::effective;
use crate::api::{ApiHandle, Freshness, Moment, ReadAnswer, ReadError, Selection};
use crate::base::limits::{PAGE_ITEMS_BYTES, PAGE_ITEMS_MAX};
use crate::base::{GroupId, LogId, Monotonic};
use crate::model::{ContentFilter, Entry, Key, Namespace};

/// The next entries of a namespace, in byte order. It is sent between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryQuery {
    pub namespace: Namespace,
    /// The prefix of the keys.
    pub prefix: String,
    pub after: Option<Key>,
    pub limit: usize,
    /// Defaults to the current state.
    pub at: Option<Moment>,
    /// Whether it includes what the namespace inherits. Such an entry has the namespace that stores it.
    pub is_effective: bool,
}

/// The answer to an [`EntryQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryPage {
    pub entries: Vec<Entry>,
    /// The state that was read. With it as `at`, the next page shows the same state.
    pub revision: LogId,
    /// If there may be more entries, they are after this key.
    pub next: Option<Key>,
}

impl EntryQuery {
    /// The first page of all current entries that the namespace stores.
    pub fn all(namespace: Namespace) -> EntryQuery {
        EntryQuery {
            namespace,
            prefix: String::new(),
            after: None,
            limit: PAGE_ITEMS_MAX,
            at: None,
            is_effective: false,
        }
    }
}

impl ApiHandle {
    pub(super) async fn entry_page(&self, query: EntryQuery, deadline: Monotonic) -> Result<EntryPage, ReadError> {
        let (view, at) = self.view_at(query.at, deadline).await?;
        let read = self.look(&view, move |view| {
            let EntryQuery { namespace, prefix, after, limit, is_effective, .. } = &query;
            let of = Selection { namespace, prefix, content: &ContentFilter::default(), is_effective: *is_effective };
            let limits = (*limit, PAGE_ITEMS_BYTES.get());
            let (found, _) = effective::page(view, of, at.map(|at| at.index), after.as_ref(), limits)?;
            let revision = at.or(view.applied()).unwrap_or_default();
            Ok(EntryPage { entries: found.entries, revision, next: found.next })
        });
        read.await
    }
}

impl Groups {
    /// The group that has a namespace, by the routes of this node.
    pub fn group_of(&self, namespace: &Namespace) -> GroupId {
        if self.splits() == 0 { GroupId::MAIN } else { self.registry().routes.group_of(namespace) }
    }

    /// Repeats a read if a split was applied in the meantime, because it may have seen sealed rows.
    pub async fn between_splits<T, F: Future<Output = T>>(&self, mut read: impl FnMut() -> F) -> T {
        loop {
            let splits = self.splits();
            let outcome = read().await;
            if self.splits() == splits {
                return outcome;
            }
        }
    }

    /// Fails if this node would have to ask another one a question that only format level 3 has.
    pub(in crate::api) async fn must_reach(&self, group: GroupId) -> Result<(), ReadError> {
        if self.local(group).is_some() || self.has_resources().await? {
            Ok(())
        } else {
            Err(ReadError::UpgradeInProgress)
        }
    }

    /// A page of entries, whoever asks. Protocols use a `Reader`.
    pub async fn entries(&self, query: &EntryQuery, wanted: &Wanted) -> Result<EntryPage, ReadError> {
        self.learn(&wanted.versions, wanted.timeout).await?;
        self.between_splits(|| async {
            let group = self.group_of(&query.namespace);
            if group != GroupId::MAIN {
                self.main.fresh(&wanted.of_main(group, false)).await?;
                self.must_reach(group).await?;
            }
            self.ask(group, wanted, Question::Entries(query.clone())).await
        })
        .await
    }

    /// A namespace and its ancestors at a revision, in the order in which their entries win.
    pub async fn lineage(&self, namespace: &Namespace, at: LogId) -> Result<Vec<Namespace>, ReadError> {
        let any = Wanted::default();
        self.between_splits(|| self.ask(self.group_of(namespace), &any, Question::Lineage(namespace.clone(), at))).await
    }

    /// One entry. See [`Groups::entries`].
    pub async fn entry(
        &self,
        (namespace, key): (&Namespace, &Key),
        (at, is_effective): (Option<Moment>, bool),
        wanted: &Wanted,
    ) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        // A key is the first of those that begin with it.
        let query =
            EntryQuery { prefix: key.to_string(), limit: 1, at, is_effective, ..EntryQuery::all(namespace.clone()) };
        let EntryPage { mut entries, revision, .. } = self.entries(&query, wanted).await?;
        Ok(ReadAnswer { applied: Some(revision), value: entries.pop().filter(|entry| entry.key == *key) })
    }
}

impl Wanted {
    /// What a read in another group requires of group 0. That has the routes and the API keys. It also has the versions
    /// from before the split, which a restore may have lost.
    pub fn of_main(&self, group: GroupId, has_cluster_key: bool) -> Freshness<'static> {
        let is_needed = has_cluster_key || self.versions.get(group).is_none();
        Freshness {
            min_version: self.versions.get(GroupId::MAIN).filter(|_| is_needed),
            linearizable: self.linearizable && has_cluster_key,
            timeout: self.timeout,
            ..Freshness::default()
        }
    }
}
