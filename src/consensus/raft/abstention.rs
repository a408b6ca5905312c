//! Lets an election take as long as the disks need.
//!
//! An election has four syncs in a row: candidate and voters each save the vote, and then its result. If they take
//! longer than an election timeout, the next election would end each one. So a node neither asks for pre-votes nor
//! grants them while it saves a vote, and for two more syncs. If the majority is slow, each quorum has such a node. A
//! slow minority delays nobody.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::base::limits::limits;
use confman_core::host::Clock;

limits! {
    /// A longer sync may be a single stall. It counts only as far as the sync before it was as slow.
    SINGLE_SYNC_MAX: Duration = Duration::from_secs(2);
    WAIT_MAX: Duration = Duration::from_secs(15);
}

/// Whether this node takes no part in new elections. openraft's own tasks read it, so it has a lock.
#[derive(Default)]
pub(super) struct Abstention(Mutex<State>);

#[derive(Default)]
struct State {
    is_saving: bool,
    end: Monotonic,
}

impl Abstention {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    pub fn is_kept(&self, now: Monotonic) -> bool {
        let state = self.lock();
        state.is_saving || now < state.end
    }

    /// Saves a vote. `last_sync` is the time of the sync before it.
    pub async fn while_saving<T>(&self, clock: &dyn Clock, last_sync: Duration, save: impl Future<Output = T>) -> T {
        let began = clock.now();
        self.lock().is_saving = true;
        let saved = save.await;
        let sync = clock.now().since(began).min(last_sync.max(SINGLE_SYNC_MAX.get()));
        self.keep_for(clock.now(), sync * 2);
        self.lock().is_saving = false;
        saved
    }

    pub fn keep_for(&self, now: Monotonic, time: Duration) {
        self.lock().end = now.after(time.min(WAIT_MAX.get()));
    }

    /// The election is over: this node has saved its result, and hears from the leader.
    pub fn end(&self) {
        self.lock().end = Monotonic::default();
    }
}
