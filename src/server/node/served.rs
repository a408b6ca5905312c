//! The file `served`: what the replicas of a node had served when it was stopped cleanly.
//!
//! After a crash, a replica may have served entries that it no longer knows to be committed, so it needs a leader before
//! it serves again. With this file it needs none. The next start removes the file before any replica runs. It is a
//! [`small_file`]. An invalid one counts as a crash.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use confman_consensus::raft::RaftHandle;
use confman_core::base::{GroupId, LogId, WallTime};
use confman_core::host::{Files, Host};
use confman_storage::apply::ApplyHandle;
use confman_storage::log::LogError;
use serde::{Deserialize, Serialize};

use super::small_file;

const FILE: &str = "served";
const FORMAT: u8 = 1;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Served(pub(super) BTreeMap<GroupId, Stopped>);

/// A replica at its stop. The order of fields is a stored format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Stopped {
    applied: Option<LogId>,
    /// Older versions do not remove the file. A longer log shows that one of them has run since.
    last_log: Option<LogId>,
    at: WallTime,
    age: Duration,
}

impl Stopped {
    /// Describes a replica that is [closed](RaftHandle::close).
    pub fn of(host: &Host, raft: &RaftHandle, apply: &ApplyHandle) -> Stopped {
        // The next start may have no other clock to compare with.
        let at = host.clock.uncorrected_wall();
        Stopped { age: raft.age().time, applied: apply.view().applied(), last_log: None, at }
    }

    /// Adds the end of the log, which can still grow for a moment after the replica was closed.
    pub fn with_log(self, raft: &RaftHandle) -> Stopped {
        Stopped { last_log: raft.last_log(), ..self }
    }
}

impl Served {
    pub async fn write(&self, host: &Host) -> io::Result<()> {
        small_file::replace(&*host.files, FILE, FORMAT, self).await?;
        host.files.sync_dir("").await
    }

    pub async fn read(files: &dyn Files) -> Result<Option<Served>, LogError> {
        small_file::read(files, FILE, FORMAT).await
    }

    /// Reads the file, and removes it durably.
    pub async fn take(host: &Host) -> io::Result<Served> {
        let Some(found) = Served::read(&*host.files).await.transpose() else { return Ok(Served::default()) };
        small_file::remove(&*host.files, FILE).await?;
        host.files.sync_dir("").await?;
        Ok(found
            .inspect_err(|error| tracing::warn!(%error, "ignoring the record of the last stop"))
            .unwrap_or_default())
    }

    /// Tells a replica that has just started if it has all that it has served.
    pub fn resume(&self, host: &Host, raft: &RaftHandle, apply: &ApplyHandle) {
        let Some(stopped) = self.0.get(&apply.group()) else { return };
        if apply.status().applied >= stopped.applied && raft.last_log() <= stopped.last_log {
            let stopped_for_ms = host.clock.uncorrected_wall().0.saturating_sub(stopped.at.0);
            raft.resume(stopped.age + Duration::from_millis(stopped_for_ms));
        }
    }
}

#[cfg(test)]
mod tests {
    use confman_core::host::fake;

    use super::*;

    #[tokio::test]
    async fn the_file_keeps_its_bytes_and_counts_once_unless_it_is_damaged() {
        let host = fake::host().host;
        let (applied, last_log) = (Some(LogId::new(2, 3)), Some(LogId::new(2, 4)));
        let served =
            Served([(GroupId(1), Stopped { applied, last_log, at: WallTime(5), age: Duration::from_secs(6) })].into());
        served.write(&host).await.unwrap();
        let bytes = host.files.open(FILE).await.unwrap().read_at(0, 12).await.unwrap();
        assert_eq!(*bytes, [1, 1, 1, 1, 2, 3, 1, 2, 4, 5, 6, 0]);
        assert_eq!(Served::take(&host).await.unwrap(), served);
        assert_eq!(Served::take(&host).await.unwrap(), Served::default());
        served.write(&host).await.unwrap();
        host.files.open(FILE).await.unwrap().write_at(5, vec![1].into()).await.unwrap();
        assert_eq!(Served::take(&host).await.unwrap(), Served::default());
    }
}
