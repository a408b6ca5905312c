//! Waits until the stamp of a namespace changes. A stage writes no entry, so watchers would miss it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::model::Namespace;
use tokio::sync::watch;

use super::Rollouts;
use super::offer::{Position, Stamp};
use crate::replica::ReadError;

limits! {
    /// The pause between two reads of a stamp, for each started group of this many waits. So their work has a bound
    /// however much is written.
    PAUSE: Duration = Duration::from_millis(10);
    WAITS_PER_PAUSE: usize = 40;
}

/// The channel that tells polls how their wait has ended.
type Waiters = watch::Sender<Option<Result<Position, ReadError>>>;

/// All polls that have seen the same stamp of a namespace share one wait, which has one task.
#[derive(Default)]
pub(super) struct Waits {
    /// The lock covers only a look-up, which is cheaper than a message.
    by_stamp: Mutex<BTreeMap<(Namespace, Stamp), Waiters>>,
    have_ended: AtomicBool,
}

impl Waits {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(Namespace, Stamp), Waiters>> {
        self.by_stamp.lock().expect("no holder of this lock can panic")
    }

    pub fn polls(&self) -> usize {
        self.lock().values().map(Waiters::receiver_count).sum()
    }

    pub fn end(&self) {
        self.have_ended.store(true, Ordering::Release);
        for waiters in self.lock().values() {
            waiters.send_replace(Some(Err(ReadError::Stopping)));
        }
    }
}

impl Rollouts {
    /// A later position, once its stamp differs. Fails if this node stops, or gets no more changes.
    pub(super) async fn position_after(&self, namespace: &Namespace, seen: Position) -> Result<Position, ReadError> {
        loop {
            let begin = || {
                let waiters = Waiters::new(None);
                self.host().spawn("instance-wait", self.clone().follow_stamp(namespace.clone(), seen, waiters.clone()));
                waiters
            };
            let waits = &self.table().waits;
            let mut wait = waits.lock().entry((namespace.clone(), seen.stamp)).or_insert_with(begin).subscribe();
            if waits.have_ended.load(Ordering::Acquire) {
                return Err(ReadError::Stopping);
            }
            // The task may have ended for lack of polls, or have seen a stamp that an abort has since taken back.
            let ended = wait.changed().await.ok().and_then(|()| wait.borrow().clone());
            if let Some(position) = ended.transpose()?
                && position.revision > seen.revision
            {
                return Ok(position);
            }
        }
    }

    async fn follow_stamp(self, namespace: Namespace, mut seen: Position, waiters: Waiters) {
        let waits = &self.table().waits;
        let end = loop {
            match self.next_position(&namespace, seen).await {
                Ok(position) if position.stamp == seen.stamp => seen = position,
                other => break Some(other),
            }
            if waiters.is_closed() {
                break None;
            }
            let pause = PAUSE.get() * waits.lock().len().div_ceil(WAITS_PER_PAUSE.get()) as u32;
            self.host().sleep(pause).await;
        };
        waits.lock().remove(&(namespace, seen.stamp));
        waiters.send_replace(end);
    }
}
