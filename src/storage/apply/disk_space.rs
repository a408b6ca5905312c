use std::fmt::Display;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Pauses, Raised, RaisedAlarms};
use confman_core::host::{DiskWork, Host};

use super::ApplyHandle;

limits! {
    /// How often to check a full disk again.
    CHECK_INTERVAL: Duration = Duration::from_millis(200);
    /// How often a failed operation of the store is repeated while there is enough disk space.
    RETRIES_MAX: u32 = 10;
    /// The longest pause after work that has failed for a lack of space. It ends early if space is freed.
    SHORTAGE_PAUSE_MAX: Duration = Duration::from_secs(300);
    /// The pause after measuring the state, in multiples of the time that it took.
    MEASURE_PAUSE_FACTOR: u32 = 10;
}

/// Lets work wait until it fits on the disk. An engine cannot recover if the disk becomes full during its own work.
/// Nothing is therefore written to the store while less than an eighth of the reserve is free. The node waits, and
/// continues by itself.
#[derive(Clone)]
pub struct DiskSpace {
    host: Host,
    reserve_bytes: u64,
    alarms: RaisedAlarms,
}

/// Decides whether to repeat a failed operation of the store.
pub struct Retries {
    space: DiskSpace,
    failures: u32,
    pauses: Pauses,
}

impl Retries {
    /// Waits until the operation can be repeated. Returns `false` if the cause is not a lack of disk space. `bytes` is
    /// the approximate size of the store. An engine writes its data several times, and how much space it needed is
    /// unknown. Failures therefore count only if there was much more free space than that.
    pub async fn wait_to_retry(&mut self, bytes: u64) -> bool {
        let plenty = self.space.reserve_bytes.saturating_add(bytes.saturating_mul(4));
        let is_short = self.space.free_bytes().await < plenty;
        self.failures = if is_short { 0 } else { self.failures + 1 };
        if self.failures > RETRIES_MAX.get() {
            return false;
        }
        if is_short {
            self.wait_after_shortage(DiskWork::Commit).await;
        } else {
            self.space.pause().await;
        }
        self.space.wait().await;
        true
    }

    /// Waits after work has run out of space, although it seemed to fit. Each wait is longer, unless space is freed.
    pub async fn wait_after_shortage(&mut self, work: DiskWork) {
        let DiskSpace { host, reserve_bytes, alarms } = &self.space;
        let end = host.clock.now().after(self.pauses.after_failure());
        let free = self.space.free_bytes().await;
        let enough = free.saturating_add((free / 2).max(reserve_bytes / 16));
        let _alarm = alarms.raise(work.alarm(enough, free));
        loop {
            self.space.pause().await;
            if host.clock.now() >= end || self.space.free_bytes().await >= enough {
                return;
            }
        }
    }
}

/// Logs the beginning and the end of one wait for space, and has its alarm.
struct Wait<'a> {
    space: &'a DiskSpace,
    who: &'a (dyn Display + Sync),
    /// `None` raises no alarm.
    work: Option<DiskWork>,
    has_begun: bool,
    alarm: Option<Raised>,
}

impl Wait<'_> {
    /// Returns whether this much is free. Otherwise it pauses first.
    async fn finds(&mut self, needed: u64) -> bool {
        let (free, who) = (self.space.free_bytes().await, self.who);
        if free >= needed {
            if self.has_begun {
                tracing::info!("the disk has space again: {who} continues");
            }
            return true;
        }
        if !std::mem::replace(&mut self.has_begun, true) {
            tracing::warn!(free, needed, "the disk is full: {who} waits for space");
        }
        self.alarm = self.work.map(|work| self.space.alarms.raise(work.alarm(needed, free)));
        self.space.pause().await;
        false
    }
}

impl DiskSpace {
    /// `reserve_bytes` is the setting `storage.reserveBytes`.
    pub fn new(host: Host, reserve_bytes: u64) -> DiskSpace {
        DiskSpace { host, reserve_bytes, alarms: RaisedAlarms::default() }
    }

    /// Its waits become alarms of this replica.
    pub fn reporting_to(self, apply: &ApplyHandle) -> DiskSpace {
        DiskSpace { alarms: apply.raised_alarms(), ..self }
    }

    /// An unknown free space stops no work.
    pub async fn free_bytes(&self) -> u64 {
        self.host.files.free_bytes().await.unwrap_or(u64::MAX / 2)
    }

    fn begin_wait<'a>(&'a self, who: &'a (dyn Display + Sync), work: Option<DiskWork>) -> Wait<'a> {
        Wait { space: self, who, work, has_begun: false, alarm: None }
    }

    /// Waits until the store can continue to commit. Checks the disk every time, because other programs can fill it
    /// suddenly. A check takes a microsecond. The alarm of this wait is `disk-full`.
    pub async fn wait(&self) {
        self.wait_for(0, "the store").await;
    }

    /// Waits until `bytes` can be written and the store can still continue.
    pub async fn wait_for(&self, bytes: u64, who: &'static str) {
        let mut wait = self.begin_wait(&who, None);
        while !wait.finds(DiskWork::Commit.needed_bytes(bytes, self.reserve_bytes)).await {}
    }

    /// Waits until work fits that writes `bytes`.
    pub async fn wait_until_fits(&self, work: DiskWork, bytes: u64) {
        let mut wait = self.begin_wait(&work, Some(work));
        while !wait.finds(work.needed_bytes(bytes, self.reserve_bytes)).await {}
    }

    /// Waits until work fits that writes the state once, and `more_bytes`. Returns their sum. The state shrinks meanwhile
    /// if history is removed.
    pub async fn wait_until_state_fits(&self, work: DiskWork, apply: &ApplyHandle, more_bytes: u64) -> u64 {
        let clock = &self.host.clock;
        let mut wait = self.begin_wait(&work, Some(work));
        let (mut bytes, mut measured, mut measure_at) = (0, None, clock.now());
        loop {
            let (began, state_hash) = (clock.now(), apply.status().state_hash);
            if measured != Some(state_hash) && began >= measure_at {
                // The work meets the same error, and handles it.
                bytes = apply.measure(&self.host).await.unwrap_or_default() + more_bytes;
                measured = Some(state_hash);
                measure_at = clock.now().after(clock.now().since(began) * MEASURE_PAUSE_FACTOR.get());
            }
            if wait.finds(work.needed_bytes(bytes, self.reserve_bytes)).await {
                return bytes;
            }
        }
    }

    /// Whether work fits now that writes `bytes`.
    pub async fn fits(&self, work: DiskWork, bytes: u64) -> bool {
        self.free_bytes().await >= work.needed_bytes(bytes, self.reserve_bytes)
    }

    /// Whether there is currently enough space for the store.
    pub async fn is_sufficient(&self) -> bool {
        let needed = DiskWork::Commit.needed_bytes(0, self.reserve_bytes);
        self.host.files.free_bytes().await.is_ok_and(|free| free >= needed)
    }

    /// Waits before the next check.
    pub async fn pause(&self) {
        self.host.sleep(CHECK_INTERVAL.get()).await;
    }

    /// For an operation of the store that has just failed.
    pub fn retries(&self) -> Retries {
        Retries {
            space: self.clone(),
            failures: 0,
            pauses: Pauses::new(CHECK_INTERVAL.get(), SHORTAGE_PAUSE_MAX.get()),
        }
    }
}
