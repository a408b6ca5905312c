//! Watches: changes after any revision that history still keeps.

use std::sync::Arc;

use confman_core::base::{GroupId, Level, LogId, LogIndex};
use confman_core::host::{BoxFuture, StoreError};
use confman_core::model::{Key, KeyState, Namespace};
use confman_core::wire::{WatchAction, WatchEvent};
use confman_storage::keys::{KeyChange, StateView};
use confman_storage::watch::{Ended, Filter, Since, Source, Watcher};

use super::past::kept;
use super::{ReadAnswer, ReadError};
use crate::replica::actor::{ApiHandle, WeakApi};
use crate::replica::backend::State;

impl ApiHandle {
    /// Watches changes after `from`, once this node has applied that revision. `from` defaults to the newest revision.
    pub async fn watch(&self, from: Option<LogId>, filter: Filter) -> Result<ReadAnswer<Watcher>, ReadError> {
        let view = match from {
            Some(from) => kept(self.view_with(from, self.read_deadline()).await?, from)?.0,
            None => self.view()?,
        };
        let applied = view.applied();
        // Drop the view before the wait, because a view keeps all superseded rows.
        drop(view);
        let now = applied.unwrap_or_default();
        let watcher = self.shared.watches.watch(from.unwrap_or(now), now, filter).await?;
        Ok(ReadAnswer { applied, value: watcher })
    }

    /// Returns an error if this node no longer receives new changes. Watches check this periodically.
    pub fn may_watch(&self) -> Result<(), ReadError> {
        self.readable()
    }

    /// Ends all watches of this replica, permanently.
    pub fn end_watches(&self) {
        self.shared.watches.end();
    }
}

/// The changes in the applied state.
pub(crate) struct Changes(pub Arc<dyn State>, pub WeakApi);

impl Source for Changes {
    fn changed_since(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<Since, StoreError> {
        let view = self.0.view();
        match view.floor() {
            Some(oldest) if after < oldest.index => {
                Ok(Since::Compacted { oldest, current: view.applied().unwrap_or_default() })
            }
            _ if swept_after(&view, after).next().is_some() => Ok(Since::Elsewhere),
            _ => view.read_changed_with_parents(after, wanted, bytes_max).map(Since::Changed),
        }
    }

    fn before_last(&self, entries: u64) -> Result<LogId, StoreError> {
        let view = self.0.view();
        let Some(applied) = view.applied() else { return Ok(LogId::default()) };
        let index = LogIndex(applied.index.0.saturating_sub(entries));
        let index = swept_after(&view, index).map(|(_, birth)| birth).max().unwrap_or(index);
        let term = view.term_at(index)?.unwrap_or_default();
        Ok(LogId { term, index })
    }

    fn last_erasure(&self) -> Result<Option<LogId>, StoreError> {
        self.0.view().last_erasure()
    }

    fn level(&self) -> Level {
        self.0.view().level()
    }

    fn elsewhere_upto(&self, _: LogIndex) -> Option<LogIndex> {
        let view = self.0.view();
        taken_after(&view, LogIndex(0)).map(|(_, birth)| birth).max()
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        self.0.wait_applied(index)
    }

    fn fetch(&self, after: LogIndex, filter: Filter) -> BoxFuture<'static, Result<Since, Ended>> {
        let siblings = self.1.upgrade().and_then(|api| api.siblings());
        Box::pin(async move { siblings.ok_or(Ended::Stopped)?.changes_before_splits(after, filter).await })
    }
}

/// The groups that have taken changes after this index from the view, each with the index of its birth. From the switch
/// of the routes on, only they know which of those entries were erased, or have become secrets.
pub(crate) fn taken_after(view: &StateView, after: LogIndex) -> impl Iterator<Item = (GroupId, LogIndex)> {
    let births = view.registry().groups.iter().map(|(group, state)| (*group, state.birth.index));
    let has_taken = move |group: GroupId| view.group() == GroupId::MAIN || view.registry().is_born(group);
    births.filter(move |(group, birth)| *group != view.group() && *birth > after && has_taken(*group))
}

/// Those of them whose rows the view may have removed.
fn swept_after(view: &StateView, after: LogIndex) -> impl Iterator<Item = (GroupId, LogIndex)> {
    taken_after(view, after).filter(|(group, _)| view.registry().is_born(*group))
}

/// Encodes an event for clients. All watchers share the result, so each event is encoded once.
pub(crate) fn encode_event(change: &KeyChange) -> Vec<u8> {
    let (namespace, key) = change.name();
    let event = WatchEvent {
        action: if matches!(change.after, KeyState::Live(_)) { WatchAction::Set } else { WatchAction::Delete },
        namespace: namespace.to_string(),
        key: key.to_string(),
        revision: change.after.revision().to_string(),
        entry: change.after.clone().live().map(Into::into),
        previous: change.before.clone().map(Into::into),
    };
    serde_json::to_vec(&event).expect("wire shapes are plain data with string keys")
}

impl From<Ended> for ReadError {
    fn from(ended: Ended) -> ReadError {
        match ended {
            Ended::Compacted { oldest, current } => ReadError::Compacted { oldest, current },
            Ended::Stopped => ReadError::Stopping,
            Ended::Unavailable(group) => ReadError::GroupUnavailable(group),
            Ended::Failed(error) => error.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_that_is_opened_again_is_no_failure_to_who_watches() {
        let closed = StoreError::closed("state-0-1", "it is being opened again");
        assert!(matches!(ReadError::from(Ended::Failed(closed)), ReadError::StoreClosed));
        let damaged = StoreError::new("state-0-1", "a checksum does not match");
        assert!(matches!(ReadError::from(Ended::Failed(damaged)), ReadError::Failed(_)));
    }
}
