//! After an erasure, each replica removes the erased bytes from its own files: store, snapshot and log.

use std::time::Duration;

use super::duties::Duties;
use super::small_file;
use crate::base::limits::limits;
use crate::base::{Level, LogId};
use crate::host::Work;
use crate::keys::StateView;
use crate::log::Wal;
use crate::model::Op;

limits! {
    /// How often a replica looks for an erasure. The erasures in between share the work.
    LOOK_INTERVAL: Duration = Duration::from_secs(5);
    STEP_PAUSE: Duration = Duration::from_millis(250);
}
const FORMAT: u8 = 1;

pub(super) async fn run(duties: Duties, wal: Wal) {
    let (host, group) = (&duties.host, duties.apply.group());
    let (path, mut done) = (format!("erased-{group}"), None);
    loop {
        host.sleep(LOOK_INTERVAL.get()).await;
        let Some(erasure) = last_erasure(&duties).await.filter(|last| Some(*last) != done) else { continue };
        // Without this file, the work is only repeated.
        done = small_file::read(&*host.files, &path, FORMAT).await.ok().flatten();
        if done == Some(erasure) {
            continue;
        }
        match shred(&duties, &wal, erasure).await {
            Ok(()) => {
                done = Some(erasure);
                drop(small_file::replace(&*host.files, &path, FORMAT, &erasure).await);
                drop(host.files.sync_dir("").await);
                crate::info!(%group, %erasure, "the files of this node no longer have the erased values");
            }
            Err(why) => crate::warn!(%group, %erasure, why, "the files of this node still have erased values"),
        }
    }
}

async fn last_erasure(duties: &Duties) -> Option<LogId> {
    let view = Some(duties.apply.view()).filter(|view| view.level() >= Level::TEAMS)?;
    match view.read_in_memory(StateView::last_erasure) {
        Some(found) => found.ok()?,
        None => duties.host.offload(Work::Read, move || view.last_erasure()).await.ok()?,
    }
}

async fn shred(duties: &Duties, wal: &Wal, erasure: LogId) -> Result<(), String> {
    let Duties { host, apply, raft, api, .. } = duties;
    if !apply.shred(host).await.map_err(|error| error.to_string())? {
        return Err("a backup or a snapshot reads the old state".to_owned());
    }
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
