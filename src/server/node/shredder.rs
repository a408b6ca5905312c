//! After an erasure, each replica removes the erased bytes from its own files: store, snapshot and log.
//!
//! An erasure is one entry in each group. Apply rewrites history, change requests and receipts (`apply/erase.rs`). Then each
//! replica compacts its store, builds a snapshot and purges its log. It records that in `erased-{group}`.

use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, LocalAlarm, LogId, Pauses};
use confman_core::host::{DiskWork, Work};
use confman_core::model::Op;
use confman_service::features::duties::Duties;
use confman_storage::apply::DiskSpace;
use confman_storage::keys::StateView;
use confman_storage::log::Wal;
use tokio::sync::MutexGuard;

use super::reclaimer::Turns;
use super::small_file;

limits! {
    /// How often a replica looks for an erasure. The erasures in between share the work.
    LOOK_INTERVAL: Duration = Duration::from_secs(5);
    /// The longest pause after a failure. Each attempt may write the whole state.
    RETRY_MAX: Duration = Duration::from_secs(600);
    /// A purge can wait for a leader. After this time, it no longer keeps the other replicas from the disk.
    TURN_MAX: Duration = Duration::from_secs(30);
    STEP_PAUSE: Duration = Duration::from_millis(250);
}
const FORMAT: u8 = 1;

pub(super) struct Shredder {
    pub duties: Duties,
    pub wal: Wal,
    pub disk_space: DiskSpace,
    pub segment_bytes: u64,
    pub turns: Turns,
}

/// Why an attempt has not removed the values.
enum Unfinished {
    /// The replica stops, or opens its store again. The erasure has not failed.
    StoreIsClosed,
    Failed(String),
}

impl Shredder {
    pub async fn run(self) {
        let Duties { host, apply, .. } = &self.duties;
        let group = apply.group();
        let (path, mut done) = (format!("erased-{group}"), None);
        let mut pauses = Pauses::new(LOOK_INTERVAL.get(), RETRY_MAX.get());
        host.sleep(LOOK_INTERVAL.get()).await;
        loop {
            let last = last_erasure(&self.duties).await;
            if last.is_some() && last != done {
                // Without this file, the work is only repeated.
                done = small_file::read(&*host.files, &path, FORMAT).await.ok().flatten();
            }
            let Some(erasure) = last.filter(|last| Some(*last) != done) else {
                host.sleep(LOOK_INTERVAL.get()).await;
                continue;
            };
            match self.shred(erasure).await {
                Ok(()) => {
                    done = Some(erasure);
                    drop(small_file::replace(&*host.files, &path, FORMAT, &erasure).await);
                    drop(host.files.sync_dir("").await);
                    tracing::info!(%group, %erasure, "the files of this node no longer have the erased values");
                    pauses.reset();
                    host.sleep(LOOK_INTERVAL.get()).await;
                }
                Err(Unfinished::StoreIsClosed) => host.sleep(LOOK_INTERVAL.get()).await,
                Err(Unfinished::Failed(why)) => {
                    tracing::warn!(%group, %erasure, why, "the files of this node still have erased values");
                    let pause = pauses.after_failure();
                    let detail = format!(
                        "still has the values in its files that were erased at {erasure}: {why}. It tries again within {} s",
                        pause.as_secs()
                    );
                    let _alarm = apply.raised_alarms().raise(LocalAlarm::new(AlarmName::ErasureUnfinished, detail));
                    host.sleep(pause).await;
                }
            }
        }
    }

    async fn shred(&self, erasure: LogId) -> Result<(), Unfinished> {
        let Duties { host, apply, .. } = &self.duties;
        let turn = self.wait_for_turn_and_space().await;
        match apply.shred(host).await {
            Ok(true) => {}
            Ok(false) => return Err(Unfinished::Failed("a backup or a snapshot has kept the old state open".into())),
            Err(error) if error.is_closed => return Err(Unfinished::StoreIsClosed),
            Err(error) => return Err(Unfinished::Failed(error.to_string())),
        }
        drop(turn);

        let turn = self.wait_for_turn_and_space().await;
        let mut purged = Box::pin(self.purge_log(erasure));
        if let Some(result) = host.until(host.clock.now().after(TURN_MAX.get()), purged.as_mut()).await {
            return result.map_err(Unfinished::Failed);
        }
        drop(turn);
        purged.await.map_err(Unfinished::Failed)
    }

    /// Each step writes the state once, and the log gets a new segment. The first step asks for that too, so that the
    /// alarm names all that is needed.
    async fn wait_for_turn_and_space(&self) -> MutexGuard<'_, ()> {
        let Shredder { duties, disk_space, segment_bytes, turns, .. } = self;
        loop {
            let bytes = disk_space.wait_until_state_fits(DiskWork::Erasure, &duties.apply, *segment_bytes).await;
            let turn = turns.lock().await;
            if disk_space.fits(DiskWork::Erasure, bytes).await {
                return turn;
            }
        }
    }

    /// Replaces the snapshot, and removes all entries up to the erasure.
    async fn purge_log(&self, erasure: LogId) -> Result<(), String> {
        let Shredder { duties, wal, .. } = self;
        let Duties { host, apply, raft, api, .. } = duties;
        let upto = wal.roll().await.map_err(|error| error.to_string())?.max(erasure.index);
        while wal.purged().is_none_or(|purged| purged.index < upto) {
            if apply.status().applied.is_some_and(|applied| applied.index >= upto) {
                raft.purge(upto).await;
            } else if duties.write(api, Op::Tick).await.is_ok() {
                // The old segments had entries that were truncated.
                continue;
            }
            host.sleep(STEP_PAUSE.get()).await;
        }
        let purged = wal.purged().unwrap_or_default();
        // The purge must be durable before the work counts as done.
        wal.purge(purged).await.map_err(|error| error.to_string())
    }
}

async fn last_erasure(duties: &Duties) -> Option<LogId> {
    let view = duties.apply.view();
    match view.read_in_memory(StateView::last_erasure) {
        Some(found) => found.ok()?,
        None => duties.host.offload(Work::Read, move || view.last_erasure()).await.ok()?,
    }
}
