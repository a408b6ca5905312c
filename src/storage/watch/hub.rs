use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{CHANGES_PASSED, WATCH_BYTES, WATCH_LINGER_MS, WATCH_REVISIONS, limits};
use confman_core::base::{Level, LogId, LogIndex};
use confman_core::host::{Host, StoreError, Work};
use confman_core::model::{Entry, Key, Namespace};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

use super::recent::Recent;
use super::revision::EventRange;
use super::watcher::Watcher;
use super::{Ended, Filter, Revision, Since, Source};
use crate::keys::{Changed, ChangedPage, KeyChange};

limits! {
    /// The maximum size of one read of the store: [`WATCH_BYTES`], and the largest revision, which has the values of a
    /// request of 8 MiB, and 16 MiB of the values that they replaced.
    READ_BYTES_MAX: usize = 28 << 20;
    /// The maximum memory for events that clients have not received yet. There is one budget for events that are read
    /// when they are new, and an equal one for watchers that have to catch up. So neither group delays the other,
    /// however slow its clients are. Clients that receive almost nothing are disconnected.
    EVENTS_BYTES_MAX: usize = 128 << 20;
    /// The number of log entries before the first watcher that are also kept in memory, for watchers that follow it,
    /// for example from another node.
    ENTRIES_BEFORE_FIRST: u64 = 1024;
    /// The pause before the store is read again after an error.
    RETRY_PAUSE: Duration = Duration::from_secs(1);
}
/// The budgets are counted in kilobytes.
const UNIT: usize = 1 << 10;

/// New changes wait for the old ones, so no more are read than fit into memory, and into one read.
fn entries_before_first() -> u64 {
    ENTRIES_BEFORE_FIRST.get().min(WATCH_REVISIONS.get().min(CHANGES_PASSED.get()) as u64)
}

/// All watches of one node. Cheap to clone.
#[derive(Clone)]
pub struct Hub(Arc<Shared>);

/// Encodes a change as an event: one JSON value without line breaks.
type EncodeEvent = Box<dyn Fn(&KeyChange) -> Vec<u8> + Send + Sync>;

pub(super) struct Shared {
    pub host: Host,
    pub source: Arc<dyn Source>,
    encode: EncodeEvent,
    /// All watchers read this cache, so it has a lock.
    recent: Mutex<Recent>,
    /// Watchers that have to catch up read the store one after the other, in the order in which they came.
    catch_up_turn: Semaphore,
    /// See [`EVENTS_BYTES_MAX`].
    new_budget: Arc<Semaphore>,
    catch_up_budget: Arc<Semaphore>,
}

impl Hub {
    /// Nothing runs, and nothing is read, until there is a watcher.
    pub fn new(
        host: &Host,
        source: Arc<dyn Source>,
        encode: impl Fn(&KeyChange) -> Vec<u8> + Send + Sync + 'static,
    ) -> Hub {
        let budget = || Arc::new(Semaphore::new(EVENTS_BYTES_MAX.get() / UNIT));
        Hub(Arc::new(Shared {
            host: host.clone(),
            source,
            encode: Box::new(encode),
            recent: Mutex::new(Recent::new(LogId::default())),
            catch_up_turn: Semaphore::new(1),
            new_budget: budget(),
            catch_up_budget: budget(),
        }))
    }

    /// Watches for changes after `from`. This node has applied `from`, and everything up to `applied`.
    pub async fn watch(&self, from: LogId, applied: LogId, filter: Filter) -> Result<Watcher, StoreError> {
        let has_reader = self.0.recent().has_reader;
        let start = if has_reader {
            None
        } else {
            Some(self.0.read_store(|hub| hub.source.before_last(entries_before_first())).await?)
        };
        let (woken, starts_reader) = {
            let mut recent = self.0.recent();
            // Another watcher may have started the reader in the meantime, or the last one may have left.
            let starts_reader = !recent.has_reader;
            if starts_reader {
                // There is no other watcher to wake.
                recent.reset(start.unwrap_or(applied));
                recent.has_reader = true;
            }
            (recent.add_watcher(&filter), starts_reader)
        };
        if starts_reader {
            self.0.host.spawn("watch", self.0.clone().read_new_changes());
        }
        Ok(Watcher::new(self.0.clone(), from, applied, filter, woken))
    }

    /// Whether the watcher is one of this hub.
    pub fn serves(&self, watcher: &Watcher) -> bool {
        Arc::ptr_eq(&self.0, &watcher.hub)
    }

    /// How many watchers there are.
    pub fn watchers(&self) -> usize {
        self.0.recent().watchers()
    }

    /// Ends all watches for good, and tells each watcher at once.
    pub fn end(&self) {
        self.0.end(Ended::Stopped);
    }
}

impl Shared {
    pub fn recent(&self) -> MutexGuard<'_, Recent> {
        self.recent.lock().expect("no panic under this lock")
    }

    /// Reads new changes into memory as long as there are watchers.
    async fn read_new_changes(self: Arc<Self>) {
        let mut level = self.source.level();
        loop {
            let next = self.recent().upto().index.next();
            if !self.source.wait_applied(next).await {
                return self.end(Ended::Stopped);
            }
            {
                let mut recent = self.recent();
                let linger = Duration::from_millis(WATCH_LINGER_MS.get() as u64);
                let is_idle = |since| self.host.clock.now().since(since) >= linger;
                if recent.empty_since().is_some_and(is_idle) {
                    recent.has_reader = false;
                    return;
                }
            }
            let read = self.read_store(move |hub| hub.read_next_changes(level)).await;
            if self.source.level() != level {
                // The events in memory may have values that the new level conceals.
                level = self.source.level();
                let upto = self.recent().upto();
                let woken = self.recent().reset(upto);
                wake(&woken);
            }
            if let Ok(Some(budget)) = read {
                self.fetch_next_changes(budget).await;
            } else if let Err(error) = read {
                // The watchers miss nothing: they get the changes once the store can be read again.
                tracing::warn!(%error, "cannot read new changes for watchers: trying again");
                self.host.sleep(RETRY_PAUSE.get()).await;
                continue;
            }
            yield_now().await;
        }
    }

    /// Gets the next changes from other groups or nodes.
    async fn fetch_next_changes(self: &Arc<Self>, budget: OwnedSemaphorePermit) {
        let after = self.recent().upto().index;
        match self.fetch(after, Filter::default(), budget).await {
            Ok((revisions, upto)) => {
                let woken = self.recent().extend(revisions, upto);
                wake(&woken);
            }
            // Each watcher reads for itself, and so learns whether the error concerns it.
            Err(_) => match self.read_store(|hub| hub.source.before_last(0)).await {
                Ok(last) => {
                    let woken = self.recent().reset(last);
                    wake(&woken);
                }
                Err(_) => self.host.sleep(RETRY_PAUSE.get()).await,
            },
        }
    }

    async fn fetch(
        self: &Arc<Self>,
        after: LogIndex,
        filter: Filter,
        budget: OwnedSemaphorePermit,
    ) -> Result<(Vec<Arc<Revision>>, LogId), Ended> {
        let filter = if filter.namespaces().len() > 1 { Filter::default() } else { filter };
        match self.source.fetch(after, filter).await? {
            Since::Changed(page) => {
                Ok(self.read_store(move |hub| (hub.encode_revisions(page.revisions, budget), page.upto)).await)
            }
            Since::Compacted { oldest, current } => Err(Ended::Compacted { oldest, current }),
            Since::Elsewhere => Err(Ended::Stopped),
        }
    }

    /// Reads the next changes into memory. Returns the budget for them if they have to be fetched. It keeps none once
    /// the cluster has left `level`.
    fn read_next_changes(&self, level: Level) -> Result<Option<OwnedSemaphorePermit>, StoreError> {
        let upto = self.recent().upto();
        // If slow clients use the whole budget, each watcher reads for itself.
        let woken = match self.new_budget.clone().try_acquire_many_owned(units(READ_BYTES_MAX.get())) {
            Err(_) => {
                let last = self.source.before_last(0)?;
                self.recent().reset(last)
            }
            Ok(budget) => match self.source.changed_since(upto.index, &|_, _| true, WATCH_BYTES.get())? {
                Since::Changed(_) if self.source.level() != level => return Ok(None),
                Since::Changed(page) => {
                    if self.hides_old_values(upto, &page)? {
                        let woken = self.recent().reset(upto);
                        wake(&woken);
                    }
                    let revisions = self.encode_revisions(page.revisions, budget);
                    self.recent().extend(revisions, page.upto)
                }
                // An installed snapshot replaced the state, and has less history.
                Since::Compacted { oldest, .. } => self.recent().reset(oldest),
                Since::Elsewhere => return Ok(Some(budget)),
            },
        };
        wake(&woken);
        Ok(None)
    }

    /// Whether the events in memory may have values that were erased since, or whose entry has become a secret.
    fn hides_old_values(&self, upto: LogId, next: &ChangedPage) -> Result<bool, StoreError> {
        let is_encrypted =
            |entry: Option<&Entry>| entry.is_some_and(|it| it.content.is_sealed && it.content.unconcealed().is_none());
        let mut changes = next.revisions.iter().flat_map(|revision| &revision.changes).map(KeyChange::entries);
        Ok(changes.any(|[before, after]| is_encrypted(after) && !is_encrypted(before))
            || self.source.last_erasure()?.is_some_and(|erasure| erasure.index > upto.index))
    }

    /// The changes after `after`, once it is this watcher's turn, and the last log id that they cover.
    pub async fn read(
        self: &Arc<Self>,
        after: LogIndex,
        filter: &Filter,
    ) -> Result<(Vec<Arc<Revision>>, LogId), Ended> {
        // The budget first, because others may hold it for long. Nobody holds the turn for long.
        let budget = self
            .catch_up_budget
            .clone()
            .acquire_many_owned(units(READ_BYTES_MAX.get()))
            .await
            .expect("it is never closed");
        let turn = self.catch_up_turn.acquire().await.expect("it is never closed");
        let filter = filter.clone();
        let read = self.read_store(move |hub| {
            if hub.source.elsewhere_upto(after.next()).is_some_and(|upto| after < upto) {
                return Ok(Err((filter, budget)));
            }
            let matches = |namespace: &Namespace, key: &Key| filter.matches(namespace, key);
            match hub.source.changed_since(after, &matches, WATCH_BYTES.get()).map_err(Ended::Failed)? {
                Since::Changed(page) => Ok(Ok((hub.encode_revisions(page.revisions, budget), page.upto))),
                Since::Elsewhere => Ok(Err((filter, budget))),
                Since::Compacted { oldest, current } => Err(Ended::Compacted { oldest, current }),
            }
        });
        let read = read.await?;
        drop(turn);
        match read {
            Ok(found) => Ok(found),
            Err((filter, budget)) => self.fetch(after, filter, budget).await,
        }
    }

    /// Reads the store on a thread that may wait for it.
    async fn read_store<T: Send + 'static>(self: &Arc<Self>, read: impl FnOnce(&Shared) -> T + Send + 'static) -> T {
        let hub = self.clone();
        self.host.offload(Work::Read, move || read(&hub)).await
    }

    /// Encodes the changes as events. Each revision holds its part of `budget` until it is dropped.
    fn encode_revisions(&self, changed: Vec<Changed>, mut budget: OwnedSemaphorePermit) -> Vec<Arc<Revision>> {
        let encode_revision = |changed: Changed| {
            let (mut bytes, mut events, mut reparented, mut secret_bytes) = (Vec::new(), Vec::new(), None, 0);
            for change in changed.changes {
                let (namespace, key) = (change.name().0.clone(), change.name().1.clone());
                if change.is_of_parents() {
                    reparented = Some(namespace);
                    continue;
                }
                if !bytes.is_empty() {
                    bytes.push(b',');
                }
                let start = bytes.len();
                bytes.extend((self.encode)(&change));
                let is_secret = change.entries().into_iter().flatten().any(|entry| entry.content.is_sealed);
                secret_bytes += if is_secret { change.value_bytes() } else { 0 };
                let secret = is_secret.then(|| Box::new(change));
                events.push(EventRange { namespace, key, bytes: start..bytes.len(), secret });
            }
            let held = budget.split((units(bytes.len() + secret_bytes) as usize).min(budget.num_permits()));
            let json = Bytes::from_owner(EventBytes { bytes: bytes.into_boxed_slice(), _budget: held });
            Arc::new(Revision { id: changed.revision, json, events, reparented })
        };
        changed.into_iter().map(encode_revision).collect()
    }

    fn end(&self, why: Ended) {
        let woken = self.recent().end(why);
        wake(&woken);
    }
}

/// Encoded events, and their part of the budget.
struct EventBytes {
    bytes: Box<[u8]>,
    _budget: Option<OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for EventBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

fn units(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(UNIT)).expect("budgets are far smaller")
}

/// Not called under the lock, because the woken watchers take it.
fn wake(woken: &[Arc<Notify>]) {
    woken.iter().for_each(|notify| notify.notify_waiters());
}

/// Lets all other ready tasks run first, because there may be much to read.
async fn yield_now() {
    let mut waited = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut waited, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
