//! Results that many polls need at the same moment. One of them does the work.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::base::limits::limits;
use serde::Serialize;
use tokio::sync::OnceCell;

limits! {
    /// Beyond this size, all older results are dropped.
    BYTES_MAX: usize = 32 << 20;
    /// A result can have the plain text of secrets.
    KEPT_FOR: Duration = Duration::from_secs(2);
}

/// A result that can estimate the memory that it takes.
pub(super) trait Weighted {
    fn weight_bytes(&self) -> usize;
}

/// A cache that all polls share. Its lock covers only look-ups.
pub(super) struct Memo<T>(Mutex<Slots<T>>);

struct Slots<T> {
    by_key: BTreeMap<Vec<u8>, Slot<T>>,
    bytes: usize,
}

struct Slot<T> {
    result: Arc<OnceCell<Arc<T>>>,
    since: Monotonic,
    used_at: Monotonic,
    bytes: usize,
}

impl<T> Default for Memo<T> {
    fn default() -> Memo<T> {
        Memo(Mutex::new(Slots { by_key: BTreeMap::new(), bytes: 0 }))
    }
}

impl<T: Weighted> Memo<T> {
    fn slots(&self) -> MutexGuard<'_, Slots<T>> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    /// The result for a key. If there is none, one caller runs `make`. An error is not kept.
    pub async fn get<E, F: Future<Output = Result<T, E>>>(
        &self,
        key: &(impl Serialize + Sync),
        now: Monotonic,
        make: impl FnOnce() -> F,
    ) -> Result<Arc<T>, E> {
        let key = postcard::to_vec(key).expect("plain data into memory always encodes");
        let new = || Slot { result: Arc::default(), since: now, used_at: now, bytes: 0 };
        let result = self.slots().by_key.entry(key.clone()).or_insert_with(new).result.clone();
        let fill = || async {
            let made = Box::pin(make()).await?;
            let bytes = made.weight_bytes();
            let mut slots = self.slots();
            if slots.bytes + bytes > BYTES_MAX.get() {
                slots.by_key.retain(|other, _| *other == key);
                slots.bytes = 0;
            }
            slots.by_key.entry(key.clone()).and_modify(|slot| slot.bytes = bytes);
            slots.bytes += bytes;
            Ok(Arc::new(made))
        };
        result.get_or_try_init(fill).await.cloned()
    }

    /// The result for a key, if it is still there.
    pub fn find(&self, key: &impl Serialize) -> Option<Arc<T>> {
        let key = postcard::to_vec(key).expect("plain data into memory always encodes");
        self.slots().by_key.get(&key)?.result.get().cloned()
    }

    /// Like [`Memo::find`], and records that the result is in use.
    pub fn touch(&self, key: &impl Serialize, now: Monotonic) -> Option<Arc<T>> {
        let key = postcard::to_vec(key).expect("plain data into memory always encodes");
        let mut slots = self.slots();
        let slot = slots.by_key.get_mut(&key)?;
        slot.used_at = now;
        slot.result.get().cloned()
    }

    /// Drops the results that were not just made.
    pub fn expire(&self, now: Monotonic) {
        self.retain(|slot| now.since(slot.since) < KEPT_FOR.get());
    }

    /// Drops the results for which [`Memo::touch`] was not called within a time.
    pub fn expire_unused(&self, now: Monotonic, time: Duration) {
        self.retain(|slot| now.since(slot.used_at) < time);
    }

    fn retain(&self, is_kept: impl Fn(&Slot<T>) -> bool) {
        let mut slots = self.slots();
        slots.by_key.retain(|_, slot| is_kept(slot));
        slots.bytes = slots.by_key.values().map(|slot| slot.bytes).sum();
    }
}
