use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, ready};

use tokio::sync::Notify;

use super::connection_state::{ConnectionState, Evictable, EvictionReason};

/// Number of candidates that one scan of the table finds, so that many new clients do not cause a scan each.
const CANDIDATES_MAX: usize = 64;

/// All open connections. If there are too many, the one that has waited the longest for its client is evicted.
/// Therefore clients that open idle connections, or do not read responses, cannot block others.
#[derive(Default)]
pub(super) struct ConnectionTable {
    entries: Mutex<Entries>,
    /// Notified when an eviction is cancelled.
    cancelled: Notify,
}

#[derive(Default)]
struct Entries {
    next_id: u64,
    all: BTreeMap<u64, Arc<ConnectionState>>,
    /// The candidates of the last scan. The last element is evicted first.
    candidates: Vec<(u64, Evictable)>,
}

/// The entry of a connection in the table. Dropping it removes the connection.
pub(super) struct TableEntry {
    table: Arc<ConnectionTable>,
    id: u64,
    state: Arc<ConnectionState>,
}

impl ConnectionTable {
    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().expect("no code that holds this lock can panic")
    }

    pub fn add(self: &Arc<Self>, state: &Arc<ConnectionState>) -> TableEntry {
        let mut entries = self.entries();
        let id = entries.next_id;
        entries.next_id += 1;
        entries.all.insert(id, state.clone());
        TableEntry { table: self.clone(), id, state: state.clone() }
    }

    /// Requests the eviction of one connection. Returns false if all are busy. If the connection gets a request before
    /// it is evicted, the eviction is cancelled, and another connection has to be evicted: see
    /// [`ConnectionTable::eviction_cancelled`].
    pub fn request_eviction(&self) -> bool {
        let mut entries = self.entries();
        // Connections that their clients are likely to use again are evicted only after a new scan.
        entries.evict_candidate(EvictionReason::New) || {
            entries.find_candidates();
            entries.evict_candidate(EvictionReason::Idle)
        }
    }

    /// Completes when an eviction is cancelled, or was cancelled since the last call.
    pub async fn eviction_cancelled(&self) {
        self.cancelled.notified().await;
    }
}

impl TableEntry {
    /// Completes when the connection is evicted, and returns why. If the connection is busy again, the eviction is
    /// cancelled.
    pub fn poll_eviction(&self, cx: &mut Context<'_>) -> Poll<Evictable> {
        match ready!(self.state.poll_eviction(cx)) {
            Some(evictable) => Poll::Ready(evictable),
            None => {
                self.table.cancelled.notify_one();
                Poll::Pending
            }
        }
    }
}

impl Entries {
    /// Requests the eviction of the first candidate that is still as the scan has found it, up to this reason.
    fn evict_candidate(&mut self, last: EvictionReason) -> bool {
        while let Some((id, evictable)) = self.candidates.pop_if(|(_, evictable)| evictable.reason <= last) {
            if let Some(state) = self.all.get(&id)
                && state.evictable().is_some_and(|current| current.since == evictable.since)
            {
                state.request_eviction();
                return true;
            }
        }
        false
    }

    fn find_candidates(&mut self) {
        let evictable = |(id, state): (&u64, &Arc<ConnectionState>)| Some((*id, state.evictable()?));
        let mut found: Vec<(u64, Evictable)> = self.all.iter().filter_map(evictable).collect();
        if found.len() > CANDIDATES_MAX {
            found.select_nth_unstable_by_key(CANDIDATES_MAX, |(_, evictable)| *evictable);
            found.truncate(CANDIDATES_MAX);
        }
        found.sort_by_key(|(_, evictable)| std::cmp::Reverse(*evictable));
        self.candidates = found;
    }
}

impl Drop for TableEntry {
    fn drop(&mut self) {
        self.table.entries().all.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::pin::pin;
    use std::time::Duration;

    use tokio::sync::Semaphore;

    use super::*;
    use crate::http::connection_state::{Stage, Timeouts};

    fn state() -> Arc<ConnectionState> {
        let timeout = Duration::from_secs(10);
        ConnectionState::new(Timeouts { header: timeout, idle: timeout, body: timeout }, Arc::new(Semaphore::new(9)))
    }

    #[tokio::test(start_paused = true)]
    async fn connections_are_evicted_in_the_order_of_their_reasons() {
        let table = Arc::new(ConnectionTable::default());
        let mut all = Vec::new();
        for id in 0..7 {
            let state = state();
            all.push((table.add(&state), state));
            tokio::time::advance(Duration::from_millis(if id < 5 { 600 } else { 10 })).await;
        }
        let enter = |id: usize, stage: Stage| all[id].1.enter(stage);
        // 0 became idle before 1. 2 has a running request. 3 and 4 have sent no request in time. 5 and 6 are new.
        for id in [0, 1, 2] {
            enter(id, Stage::Request);
        }
        for id in [0, 1] {
            enter(id, Stage::Idle);
            tokio::time::advance(Duration::from_millis(10)).await;
        }
        let mut evicted = Vec::new();
        while table.request_eviction() {
            let is_new = |id: &usize| all[*id].1.is_eviction_requested() && !evicted.contains(id);
            let next = (0..all.len()).find(is_new).expect("another eviction was requested");
            evicted.push(next);
            // It is being closed.
            enter(next, Stage::Request);
        }
        assert_eq!(evicted, [3, 4, 5, 6, 0, 1]);
        drop(all);
        assert!(table.entries().all.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn candidates_that_are_gone_do_not_hide_others() {
        let table = Arc::new(ConnectionTable::default());
        let gone = [table.add(&state()), table.add(&state())];
        assert!(table.request_eviction());
        drop(gone);
        let later = state();
        let _entry = table.add(&later);
        assert!(table.request_eviction() && later.is_eviction_requested());
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_cancels_the_eviction() {
        let table = Arc::new(ConnectionTable::default());
        let state = state();
        let entry = table.add(&state);
        assert!(table.request_eviction());
        state.enter(Stage::Request);
        assert!(futures_util::poll!(poll_fn(|cx| entry.poll_eviction(cx))).is_pending());
        assert!(futures_util::poll!(pin!(table.eviction_cancelled())).is_ready());
        assert!(futures_util::poll!(pin!(table.eviction_cancelled())).is_pending(), "notified once");
        // When it is idle again, it can be evicted.
        state.enter(Stage::Idle);
        assert!(futures_util::poll!(poll_fn(|cx| entry.poll_eviction(cx))).is_pending());
        assert!(table.request_eviction());
        assert!(futures_util::poll!(poll_fn(|cx| entry.poll_eviction(cx))).is_ready());
        assert!(futures_util::poll!(pin!(table.eviction_cancelled())).is_pending());
    }
}
