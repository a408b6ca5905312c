//! Encoded responses, which are kept until their entries change.
//!
//! A reader names a response by a key, and by the version of the entries that it has just read from the state. So a
//! change needs no message to the cache. The key includes the grants of the reader. Readers keep nothing that contains a
//! secret.
//!
//! A list ends with the revision that was read, which each write to another namespace changes. Its compressed copy must
//! then be made again. That work has a budget, beyond which clients get the plain body.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::Monotonic;
use confman_core::base::limits::limits;
use confman_core::host::Host;
use confman_service::features::Reader;
use serde::Serialize;
use tokio::sync::{OnceCell, SetOnce};

use super::gzip::{self, Preference};

limits! {
    /// The memory for all responses. A single one can have half of it.
    BYTES_MAX: usize = 32 << 20;
    /// How long readers wait for the first one, before they read for themselves.
    FIRST_READER_WAIT: Duration = Duration::from_millis(500);
    /// A shorter body fits into a few packets, and is not worth compressing.
    COMPRESSED_BYTES_MIN: usize = 4 << 10;
    /// The bytes that are compressed again in one period, because only the end of their body has changed.
    RECOMPRESSED_BYTES_MAX: usize = 4 << 20;
    /// The period of that budget.
    RECOMPRESSION_PERIOD: Duration = Duration::from_secs(1);
}
/// The memory of a slot besides its key and its body.
const SLOT_BYTES: usize = 512;

pub(crate) struct Cache {
    host: Host,
    /// All requests share a cache, so it has locks. No work is done under them.
    slots: Mutex<Slots>,
    recompressed: Mutex<Spent>,
}

/// The part of the budget that was used in the current period.
struct Spent {
    since: Monotonic,
    bytes: usize,
}

/// Two generations. When the young one is full, the old one is dropped, with all that nobody has asked for since.
#[derive(Default)]
struct Slots {
    young: BTreeMap<Bytes, Arc<Slot>>,
    old: BTreeMap<Bytes, Arc<Slot>>,
    /// All that was added to the young generation.
    young_bytes: usize,
}

struct Slot {
    version: Vec<u8>,
    /// Set by the first reader. `None` if it had nothing to keep.
    body: SetOnce<Option<Arc<Encoded>>>,
}

/// A body that many responses share.
pub(crate) struct Encoded {
    pub bytes: Bytes,
    /// The length of the part that is the same in all responses.
    shared: usize,
    /// The lock covers only the exchange of the pointer.
    compressed: Mutex<Option<Arc<Compressed>>>,
}

/// The compressed copy of a body with this end.
struct Compressed {
    end: Box<[u8]>,
    bytes: OnceCell<Bytes>,
}

/// The place for a response that is not in the cache.
pub(crate) struct Vacancy<'a> {
    cache: &'a Cache,
    key: Bytes,
    slot: Arc<Slot>,
}

/// Names a response for all readers with the same rights.
pub(crate) struct Key(Bytes);

impl Key {
    /// `form` is all else that the body depends on, besides the version of the entries.
    pub fn new(reader: &Reader<'_>, form: &impl Serialize) -> Key {
        Key(name(&(reader.rights(), form)))
    }
}

impl Cache {
    pub fn new(host: &Host) -> Cache {
        let recompressed = Mutex::new(Spent { since: host.clock.now(), bytes: 0 });
        Cache { host: host.clone(), slots: Mutex::default(), recompressed }
    }

    fn slots(&self) -> MutexGuard<'_, Slots> {
        self.slots.lock().expect("no holder of this lock can panic")
    }

    /// If another reader is encoding this response, waits for it.
    pub async fn find(&self, Key(key): Key, version: &[u8]) -> Result<Arc<Encoded>, Vacancy<'_>> {
        let (slot, is_first) = self.slots().find(&key, version);
        if !is_first {
            let body = match slot.body.get() {
                None => self.host.until(self.host.clock.now().after(FIRST_READER_WAIT.get()), slot.body.wait()).await,
                body => body,
            };
            if let Some(Some(body)) = body {
                return Ok(body.clone());
            }
        }
        Err(Vacancy { cache: self, key, slot })
    }

    /// Like [`Encoded::plain`], in the format of gzip. `None` if this client should get the plain body.
    pub async fn compressed(&self, body: &Encoded, end: &[u8], preference: Preference) -> Option<Bytes> {
        let (bytes, is_optional) = (body.bytes.len(), preference == Preference::Gzip);
        if preference == Preference::Plain || (is_optional && bytes < COMPRESSED_BYTES_MIN.get()) {
            return None;
        }
        let copy = match &mut *body.compressed.lock().expect("no holder of this lock can panic") {
            Some(copy) if *copy.end == *end => copy.clone(),
            Some(_) if is_optional && !self.may_recompress(bytes) => return None,
            kept => kept.insert(Arc::new(Compressed { end: end.into(), bytes: OnceCell::new() })).clone(),
        };
        let compress = || {
            let plain = body.plain(end);
            // Compressing takes much longer than other computations over as many bytes.
            self.host.compute(16 * bytes, move || gzip::compress(&plain, gzip::FAST))
        };
        Some(Box::pin(copy.bytes.get_or_init(compress)).await.clone())
    }

    /// Takes these bytes from the budget, unless it is used up.
    fn may_recompress(&self, bytes: usize) -> bool {
        let mut spent = self.recompressed.lock().expect("no holder of this lock can panic");
        let now = self.host.clock.now();
        if now.since(spent.since) >= RECOMPRESSION_PERIOD.get() {
            *spent = Spent { since: now, bytes: 0 };
        }
        let is_allowed = spent.bytes < RECOMPRESSED_BYTES_MAX.get();
        if is_allowed {
            spent.bytes += bytes;
        }
        is_allowed
    }
}

/// Encodes a version.
pub(crate) fn name(parts: &impl Serialize) -> Bytes {
    let mut encoded = Vec::with_capacity(128);
    postcard::to_extend(parts, &mut encoded).expect("plain data into memory always encodes");
    encoded.into()
}

impl Slots {
    /// Also returns whether the slot is new.
    fn find(&mut self, key: &Bytes, version: &[u8]) -> (Arc<Slot>, bool) {
        let is_current = |slot: &Arc<Slot>| slot.version == version;
        if let Some(slot) = self.young.get(key).filter(|slot| is_current(slot)) {
            return (slot.clone(), false);
        }
        let old = self.old.remove(key).filter(is_current);
        let is_new = old.is_none();
        let slot = old.unwrap_or_else(|| Arc::new(Slot { version: version.to_vec(), body: SetOnce::new() }));
        self.add(key.clone(), slot.clone());
        (slot, is_new)
    }

    fn add(&mut self, key: Bytes, slot: Arc<Slot>) {
        // A body may get a compressed copy.
        let body_bytes = slot.body.get().and_then(Option::as_ref).map_or(0, |body| 2 * body.bytes.len());
        let (bytes, bytes_max) = (SLOT_BYTES + key.len() + slot.version.len() + body_bytes, BYTES_MAX.get() / 2);
        if bytes > bytes_max {
            self.young.remove(&key);
            self.old.remove(&key);
            return;
        }
        if self.young_bytes + bytes > bytes_max {
            (self.old, self.young_bytes) = (std::mem::take(&mut self.young), 0);
        }
        self.young_bytes += bytes;
        self.old.remove(&key);
        self.young.insert(key, slot);
    }
}

impl Vacancy<'_> {
    /// Keeps a body that was read at the version of this place. Other responses can replace its last `end_bytes`.
    pub fn fill(self, bytes: Vec<u8>, end_bytes: usize) -> Arc<Encoded> {
        let shared = bytes.len() - end_bytes;
        let body = Arc::new(Encoded { bytes: bytes.into_boxed_slice().into(), shared, compressed: Mutex::default() });
        let _ = self.slot.body.set(Some(body.clone()));
        let slot = Slot { version: self.slot.version.clone(), body: SetOnce::new_with(Some(Some(body.clone()))) };
        self.cache.slots().add(self.key.clone(), Arc::new(slot));
        body
    }
}

impl Drop for Vacancy<'_> {
    fn drop(&mut self) {
        let _ = self.slot.body.set(None);
    }
}

impl Encoded {
    /// The body with this end.
    pub fn plain(&self, end: &[u8]) -> Bytes {
        let (shared, own_end) = self.bytes.split_at(self.shared);
        if own_end == end { self.bytes.clone() } else { [shared, end].concat().into() }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use confman_core::host::fake;
    use futures_util::poll;

    use super::*;

    async fn is_kept(cache: &Cache, key: usize, version: &[u8], bytes: usize) -> bool {
        cache.find(Key(name(&key)), version).await.map_err(|vacancy| vacancy.fill(vec![0; bytes], 0)).is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn a_response_is_kept_for_its_key_and_version() {
        let cache = Cache::new(&fake::host().host);
        for (key, version, expected) in [(1, b"a", false), (1, b"a", true), (2, b"a", false), (1, b"b", false)] {
            assert_eq!(is_kept(&cache, key, version, 1).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn readers_wait_for_the_first_one_but_not_for_long() {
        let cache = Cache::new(&fake::host().host);
        for (key, is_filled) in [(1, true), (2, false)] {
            let first = cache.find(Key(name(&key)), b"").await.err().unwrap();
            let mut second = pin!(cache.find(Key(name(&key)), b""));
            assert!(poll!(&mut second).is_pending());
            is_filled.then_some(first).map(|first| first.fill(vec![1], 0));
            assert_eq!(poll!(second).map(|found| found.is_ok()), is_filled.into());
        }
        let _stuck = cache.find(Key(name(&3)), b"").await;
        assert!(!is_kept(&cache, 3, b"", 1).await);
        assert!(is_kept(&cache, 3, b"", 1).await);
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_is_compressed_once_for_each_end_within_a_budget() {
        let (cache, bytes) = (Cache::new(&fake::host().host), RECOMPRESSED_BYTES_MAX.get() / 2);
        let body = cache.find(Key(name(&0)), b"").await.err().unwrap().fill(vec![0; bytes], 1);
        for end in [[0], [1], [2]] {
            let first = cache.compressed(&body, &end, Preference::Gzip).await.unwrap();
            assert!(gzip::decompress(&first) == Some(body.plain(&end)));
            assert_eq!(cache.compressed(&body, &end, Preference::Gzip).await.unwrap().as_ptr(), first.as_ptr());
        }
        assert!(cache.compressed(&body, &[3], Preference::Gzip).await.is_none());
        assert!(cache.compressed(&body, &[3], Preference::OnlyGzip).await.is_some());
        tokio::time::advance(RECOMPRESSION_PERIOD.get()).await;
        assert!(cache.compressed(&body, &[4], Preference::Gzip).await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn memory_is_limited_and_what_is_asked_for_remains() {
        let (cache, bytes) = (Cache::new(&fake::host().host), BYTES_MAX.get() / 40);
        for key in 1..100 {
            assert_eq!(is_kept(&cache, 0, b"", bytes).await, key > 1);
            is_kept(&cache, key, b"", bytes).await;
            let slots = cache.slots();
            assert!((slots.young.len() + slots.old.len()) * 2 * bytes <= BYTES_MAX.get());
        }
        for _ in 0..2 {
            assert!(!is_kept(&cache, 100, b"", BYTES_MAX.get() / 4).await);
        }
    }
}
