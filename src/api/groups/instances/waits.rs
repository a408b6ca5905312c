//! Waits until the stamp of a namespace changes. A stage writes no entry, so watchers would miss it.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::watch;

use super::offers::{Position, Stamp};
use crate::api::groups::replica::Question;
use crate::api::{Groups, ReadError, Wanted};
use crate::base::limits::limits;
use crate::model::Namespace;

limits! {
    /// The pause between two looks at a stamp, for each started group of this many waits. So their work has a bound
    /// however much is written.
    PAUSE: Duration = Duration::from_millis(10);
    WAITS_PER_PAUSE: usize = 40;
}

/// Where the polls learn the end of their wait.
type Ending = watch::Sender<Option<Result<Position, ReadError>>>;

/// Each has one task.
#[derive(Default)]
pub(in crate::api) struct Waits(Mutex<BTreeMap<(Namespace, Stamp), Ending>>);

impl Waits {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(Namespace, Stamp), Ending>> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    pub fn polls(&self) -> usize {
        self.lock().values().map(Ending::receiver_count).sum()
    }

    pub fn end(&self) {
        self.lock().values().for_each(|ending| drop(ending.send_replace(Some(Err(ReadError::Stopping)))));
    }
}

impl Groups {
    /// A later position, once its stamp differs. Fails if this node stops, or gets no more changes.
    pub(in crate::api) async fn position_after(
        &self,
        namespace: &Namespace,
        seen: Position,
    ) -> Result<Position, ReadError> {
        loop {
            let begin = || {
                let ending = Ending::new(None);
                self.host().spawn("instance-wait", self.clone().follow_stamp(namespace.clone(), seen, ending.clone()));
                ending
            };
            let waits = &self.instance_table().waits;
            let mut wait = waits.lock().entry((namespace.clone(), seen.stamp)).or_insert_with(begin).subscribe();
            if self.table().watches_ended.load(Ordering::Acquire) {
                return Err(ReadError::Stopping);
            }
            // The task may have ended for lack of polls, or have seen a stamp that an abort has since taken back.
            let ended = wait.changed().await.ok().and_then(|()| wait.borrow().clone());
            if let Some(position) = ended.transpose()?.filter(|position| position.revision > seen.revision) {
                return Ok(position);
            }
        }
    }

    async fn follow_stamp(self, namespace: Namespace, mut seen: Position, ending: Ending) {
        let waits = &self.instance_table().waits;
        let end = loop {
            match self.next_position(&namespace, seen).await {
                Ok(position) if position.stamp == seen.stamp => seen = position,
                other => break Some(other),
            }
            if ending.is_closed() {
                break None;
            }
            let pause = PAUSE.get() * waits.lock().len().div_ceil(WAITS_PER_PAUSE.get()) as u32;
            self.host().sleep(pause).await;
        };
        waits.lock().remove(&(namespace, seen.stamp));
        ending.send_replace(end);
    }

    /// The position after the next log entry, or after about a second.
    async fn next_position(&self, namespace: &Namespace, seen: Position) -> Result<Position, ReadError> {
        let (any, group, next) = (Wanted::default(), self.group_of(namespace), seen.revision.index.next());
        match self.local(group) {
            Some(replica) => replica.advance_to(next).await,
            None => self.ask(group, &any, Question::Advanced(next)).await?,
        }
        let position = self.position(namespace, &any).await?;
        if self.is_stalled(group) { Err(ReadError::NoLeader) } else { Ok(position) }
    }
}
