//! After an erasure, each replica removes the erased bytes from its own files: store, snapshot and log.

use std::time::Duration;

use super::duties::Duties;
use super::reclaimer::Turns;
use super::small_file;
use crate::apply::DiskSpace;
use crate::base::limits::limits;
use crate::base::{Level, LogId, Pauses, Trouble};
use crate::host::{DiskWork, Work};
use crate::keys::StateView;
use crate::log::Wal;
use crate::model::Op;

limits! {
    /// How often a replica looks for an erasure. The erasures in between share the work.
    LOOK_INTERVAL: Duration = Duration::from_secs(5);
    /// The longest pause after a failure. Each attempt may write the whole state.
    RETRY_MAX: Duration = Duration::from_secs(600);
    STEP_PAUSE: Duration = Duration::from_millis(250);
}
const FORMAT: u8 = 1;

pub(super) struct Shredder {
    pub duties: Duties,
    pub wal: Wal,
    pub disk_space: DiskSpace,
    pub turns: Turns,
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
                    crate::info!(%group, %erasure, "the files of this node no longer have the erased values");
                    pauses.reset();
                    host.sleep(LOOK_INTERVAL.get()).await;
                }
                Err(why) => {
                    crate::warn!(%group, %erasure, why, "the files of this node still have erased values");
                    let pause = pauses.after_failure();
                    let detail = format!(
                        "still has the values in its files that were erased at {erasure}: {why}. It tries again within {} s",
                        pause.as_secs()
                    );
                    let _alarm = apply.raised_troubles().raise(Trouble::new("erasure-unfinished", detail));
                    host.sleep(pause).await;
                }
            }
        }
    }

    async fn shred(&self, erasure: LogId) -> Result<(), String> {
        self.rewrite_store().await?;
        self.purge_log(erasure).await
    }

    async fn rewrite_store(&self) -> Result<(), String> {
        let Duties { host, apply, .. } = &self.duties;
        loop {
            let bytes = self.disk_space.wait_until_state_fits(DiskWork::Erasure, apply).await;
            let _turn = self.turns.lock().await;
            if !self.disk_space.fits(DiskWork::Erasure, bytes).await {
                continue;
            }
            let is_done = apply.shred(host).await.map_err(|error| error.to_string())?;
            return if is_done { Ok(()) } else { Err("a backup or a snapshot reads the old state".to_owned()) };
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
    let view = Some(duties.apply.view()).filter(|view| view.level() >= Level::TEAMS)?;
    match view.read_in_memory(StateView::last_erasure) {
        Some(found) => found.ok()?,
        None => duties.host.offload(Work::Read, move || view.last_erasure()).await.ok()?,
    }
}
