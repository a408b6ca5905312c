use std::time::Duration;

use super::ApplyHandle;
use crate::base::limits::limits;
use crate::host::Host;

limits! {
    /// How often to check a full disk again.
    CHECK_INTERVAL: Duration = Duration::from_millis(200);
    /// How often a failed operation of the store is repeated while there is enough disk space.
    RETRIES_MAX: u32 = 10;
    /// The pause after measuring the state, in multiples of the time that it took.
    MEASURE_PAUSE_FACTOR: u32 = 10;
}

/// Prevents the store from filling the disk. An engine cannot recover if the disk becomes full during its own work.
/// Nothing is therefore written to the store while less than an eighth of the reserve is free. The node waits, and
/// continues by itself.
#[derive(Clone)]
pub struct DiskSpace {
    host: Host,
    reserve_bytes: u64,
    floor_bytes: u64,
}

/// Decides whether to repeat a failed operation of the store.
pub struct Retries {
    space: DiskSpace,
    failures: u32,
}

impl Retries {
    /// Waits until the operation can be repeated. Returns `false` if the cause is not a lack of disk space. `bytes` is
    /// the approximate size of the store. An engine writes its data several times, and how much space it needed is
    /// unknown. Failures therefore count only if there was much more free space than that.
    pub async fn wait_to_retry(&mut self, bytes: u64) -> bool {
        let plenty = self.space.reserve_bytes.saturating_add(bytes.saturating_mul(4));
        let is_short = self.space.host.files.free_bytes().await.is_ok_and(|free| free < plenty);
        self.failures = if is_short { 0 } else { self.failures + 1 };
        if self.failures > RETRIES_MAX.get() {
            return false;
        }
        self.space.pause().await;
        self.space.wait().await;
        true
    }
}

impl DiskSpace {
    /// `reserve_bytes` is the setting `storage.reserveBytes`.
    pub fn new(host: Host, reserve_bytes: u64) -> DiskSpace {
        DiskSpace { host, reserve_bytes, floor_bytes: reserve_bytes / 8 }
    }

    /// Waits until the store can continue to commit. Checks the disk every time, because other programs can fill it
    /// suddenly. A check takes a microsecond.
    pub async fn wait(&self) {
        self.wait_for(0, "the store").await;
    }

    /// Waits until `bytes` can be written and the store can still continue.
    pub async fn wait_for(&self, bytes: u64, who: &'static str) {
        let needed = self.floor_bytes.saturating_add(bytes);
        let mut warned = false;
        loop {
            match self.host.files.free_bytes().await {
                Ok(free) if free < needed => {
                    if !warned {
                        crate::warn!(free, needed, "the disk is full: {who} waits for space");
                    }
                    warned = true;
                }
                Ok(_) => break,
                Err(error) => {
                    crate::warn!(%error, "cannot read the free disk space");
                    break;
                }
            }
            self.host.sleep(CHECK_INTERVAL.get()).await;
        }
        if warned {
            crate::info!("the disk has space again: {who} continues");
        }
    }

    /// Waits until a snapshot of the state fits. The state shrinks in the meantime if history is removed.
    #[doc(hidden)]
    pub async fn wait_for_snapshot(&self, apply: &ApplyHandle) {
        let clock = &self.host.clock;
        let (mut needed, mut measured, mut measure_at, mut warned) = (0, None, clock.now(), false);
        loop {
            let (began, state_hash) = (clock.now(), apply.status().state_hash);
            if measured != Some(state_hash) && began >= measure_at {
                // The build meets the same error, and handles it.
                needed = apply.measure(&self.host).await.unwrap_or_default();
                measured = Some(state_hash);
                measure_at = clock.now().after(clock.now().since(began) * MEASURE_PAUSE_FACTOR.get());
            }
            if self.room_bytes().await > needed {
                break;
            }
            if !std::mem::replace(&mut warned, true) {
                crate::warn!(needed, "the disk is full: building a snapshot waits for space");
            }
            self.pause().await;
        }
        if warned {
            crate::info!("the disk has space again: building a snapshot continues");
        }
    }

    /// How much can be written before the store has to wait. An unknown free space stops no work.
    #[doc(hidden)]
    pub async fn room_bytes(&self) -> u64 {
        self.host.files.free_bytes().await.map_or(u64::MAX / 2, |free| free.saturating_sub(self.floor_bytes))
    }

    /// Whether there is currently enough space for the store.
    pub async fn is_sufficient(&self) -> bool {
        self.host.files.free_bytes().await.is_ok_and(|free| free >= self.floor_bytes)
    }

    /// Waits before the next check.
    pub async fn pause(&self) {
        self.host.sleep(CHECK_INTERVAL.get()).await;
    }

    /// For an operation of the store that has just failed.
    pub fn retries(&self) -> Retries {
        Retries { space: self.clone(), failures: 0 }
    }
}
