//! A backup of all groups at one log time. A change has a later log time than its causes, in whichever group, so the
//! backup never has a change without its causes.
//!
//! A replica can keep its state at a time only if it is asked before it applies a later change. So while clients write,
//! the time must be a little in the future.
//!
//! The file is a snapshot, followed by one for each further group. Each section ends with its checksum, and that of group 0
//! names the other groups, so an incomplete download is not a valid backup. The Apply actor of each group ends a batch at the
//! chosen time, and keeps that state (`apply/cuts.rs`).

use std::collections::BTreeSet;
use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;

use confman_core::base::{GroupId, WallTime};
use confman_core::metrics::Report;
use futures_util::future::{Either, join, join_all, select};
use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};

use crate::health::HealthHandle;
use crate::replica::{Backup, ReadError};
use crate::routing::Wanted;
use crate::routing::gateway::Gateway;
use crate::routing::locator::Locator;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving, SnapshotFile};
use crate::routing::streams::ByteStream;

/// How far the time of each attempt is ahead, in milliseconds.
const MARGINS_MS: [u64; 6] = [0, 100, 400, 400, 1600, 1600];

/// Makes backups of all groups.
pub struct Backups {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
    health: HealthHandle,
    /// The time of the last complete backup, in Unix milliseconds, or 0.
    last_success: Arc<AtomicU64>,
}

impl Backups {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>, health: &HealthHandle) -> Arc<Backups> {
        Arc::new(Backups {
            groups: groups.clone(),
            gateway: gateway.clone(),
            health: health.clone(),
            last_success: Arc::default(),
        })
    }

    /// Starts a backup with a section for each group. Fails with [`ReadError::Overloaded`] if too many are being sent.
    pub async fn backup(&self, wanted: &Wanted) -> Result<Backup, ReadError> {
        let last_success = self.last_success.clone();
        let clock = self.groups.host().clock.clone();
        let record_success = stream::poll_fn(move |_| {
            last_success.store(clock.wall().0, Ordering::Relaxed);
            Poll::Ready(None)
        });
        Ok(self.open(wanted).await?.followed_by(vec![record_success.boxed()]))
    }

    pub(super) fn report_metrics(&self, report: &mut Report<'_>) -> fmt::Result {
        report.gauge(
            "confman_backup_last_success_timestamp_seconds",
            "When this node last sent a complete backup, as Unix time. 0 if it did not since it started.",
            self.last_success.load(Ordering::Relaxed) as f64 / 1000.0,
        )
    }

    async fn open(&self, wanted: &Wanted) -> Result<Backup, ReadError> {
        if self.groups.splits() == 0 {
            let backup = self.groups.main().section(None).await?;
            if self.groups.splits() == 0 {
                return Ok(backup);
            }
        }
        self.groups.main().readable()?;
        Box::pin(self.at_one_time(wanted)).await
    }

    async fn section(&self, group: GroupId, at: Option<WallTime>, wanted: &Wanted) -> Result<ByteStream, ReadError> {
        match at {
            Some(time) => self.gateway.download(group, wanted, SectionAt { time }).await,
            None => self.gateway.download(group, wanted, Section).await,
        }
    }

    async fn at_one_time(&self, wanted: &Wanted) -> Result<Backup, ReadError> {
        let mut last_error = ReadError::Overloaded;
        for margin in MARGINS_MS.map(Duration::from_millis) {
            let splits = self.groups.splits();
            let mut uncut = self.groups_without_cut().await;
            if last_error != ReadError::Overloaded && self.groups.main().is_disk_full() {
                // Log time stands still on a node that cannot store entries.
                uncut.extend(self.groups.registry().ids());
            }
            let time = self.groups.heard().get().after(margin);
            // The clocks of the leaders may be behind log time, which then hardly advances.
            let passing = async {
                self.groups.host().sleep(margin).await;
                self.groups.heard().raise(time);
            };
            let sections = match select(pin!(self.sections(time, &uncut, wanted)), pin!(passing)).await {
                Either::Left((sections, _)) => sections,
                Either::Right(((), sections)) => sections.await,
            };
            match sections {
                // The section of group 0 may lack the rows of the new group.
                Ok(_) if self.groups.splits() != splits => {}
                Err(ReadError::Compacted { .. }) => {}
                // The group may have lost its majority a moment ago.
                Err(error @ ReadError::GroupUnavailable(_)) if last_error == ReadError::Overloaded => {
                    last_error = error
                }
                sections => return sections,
            }
        }
        Err(last_error)
    }

    /// The groups that cannot reach a log time. A backup must be possible without a majority.
    async fn groups_without_cut(&self) -> BTreeSet<GroupId> {
        let members = self.health.ask_members().await;
        let groups = self.health.describe(&members).into_iter();
        groups.filter(|view| view.lacks_majority()).map(|view| view.group).collect()
    }

    async fn sections(&self, time: WallTime, uncut: &BTreeSet<GroupId>, wanted: &Wanted) -> Result<Backup, ReadError> {
        let registry = self.groups.registry();
        let at = |group| (!uncut.contains(&group)).then_some(time);
        let others = registry.groups.keys().map(|&group| self.section(group, at(group), wanted));
        // All requests run to their end. A replica would keep a section that nobody has received for a long time.
        let (main, others) = join(self.groups.main().section(at(GroupId::MAIN)), join_all(others)).await;
        let others = others.into_iter().collect::<Result<_, _>>();
        let mut backup = main?.followed_by(others?);
        if !uncut.is_empty() {
            let groups = uncut.iter().map(GroupId::to_string).collect::<Vec<_>>().join(", ");
            backup.warning = Some(format!(
                "the groups are not at one moment, so the backup may have a write without an earlier one of another \
                 group. These groups have no majority, or a full disk: {groups}"
            ));
        }
        Ok(backup)
    }
}

/// Requests a backup of one replica, as it is now.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Section;

impl Rpc for Section {
    const KIND: RpcKind = RpcKind::Backup;
    type Response = SnapshotFile;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::file(bytes_of(on.replica.section(None).await?)))
    }
}

/// Requests a backup of one replica at a log time.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SectionAt {
    time: WallTime,
}

impl Rpc for SectionAt {
    const KIND: RpcKind = RpcKind::BackupAt;
    type Response = SnapshotFile;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::file(bytes_of(on.replica.section(Some(self.time)).await?)))
    }
}

fn bytes_of(backup: Backup) -> ByteStream {
    stream::try_unfold(backup, |mut backup| async move { Ok(backup.next().await?.map(|bytes| (bytes, backup))) })
        .boxed()
}
