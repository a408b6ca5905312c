//! The scrub continuously recomputes the state hash from the stored rows, slowly. Rows that are never read may be
//! damaged for a long time. If a node detects this early, it can be rebuilt while the others are intact.
//!
//! The scrub reads some rows between two commits, and each commit updates the sum for the rows that were already read.
//! A pass can therefore take an hour without keeping old versions of rows.

use std::time::Duration;

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::base::limits::limits;
use confman_core::host::{Host, StoreError, StoreView};

use super::actor::WeakApply;
use super::hash::row_hash;
use crate::keys::{Space, Steps, everything, space_of};

limits! {
    /// The pause after the start, so that recovery is not delayed.
    FIRST_PAUSE: Duration = Duration::from_secs(5);
    /// The pause between two steps. A step reads at most a hundred rows or about a megabyte. The scrub thus uses a few
    /// percent of a core, and reads a few megabytes per second.
    STEP_PAUSE: Duration = Duration::from_millis(50);
    /// The pause between two passes.
    PASS_PAUSE: Duration = Duration::from_secs(60);
}

/// Requests one step after the other until the actor ends.
pub(super) async fn run(host: Host, apply: WeakApply) {
    host.sleep(FIRST_PAUSE.get()).await;
    while let Some(ended) = apply.scrub().await {
        host.sleep(if ended { PASS_PAUSE.get() } else { STEP_PAUSE.get() }).await;
    }
}

/// A pass over all rows of a store.
pub(super) struct Pass {
    steps: Steps,
    /// The last key that was read. `sum` includes the current rows up to it.
    upto: Bytes,
    sum: u128,
}

impl Pass {
    pub fn new() -> Pass {
        Pass { steps: Steps::new(everything()), upto: Bytes::new(), sum: 0 }
    }

    /// Records that a commit has changed the hash of this row by `delta`.
    pub fn row_changed(&mut self, key: &[u8], delta: u128) {
        if *key <= self.upto[..] {
            self.sum = self.sum.wrapping_add(delta);
        }
    }

    /// Reads the next rows. Returns the sum of all hashes at the end.
    pub fn step(&mut self, group: GroupId, rows: &dyn StoreView) -> Result<Option<u128>, StoreError> {
        for (key, value) in self.steps.next(rows, usize::MAX)? {
            if space_of(group, &key) != Some(Space::Meta) {
                self.sum = self.sum.wrapping_add(row_hash(&key, &value));
            }
            self.upto = key;
        }
        Ok(self.steps.is_done().then_some(self.sum))
    }
}
