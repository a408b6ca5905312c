mod engine;
mod folder;
mod journal;
#[cfg(test)]
mod model_tests;
mod offline;
mod recent;
mod tables;
#[cfg(test)]
mod tests;
mod views;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use bytes::Bytes;
use confman_core::host::{BoxFuture, Direction, Row, Store, StoreError, Stores};
use engine::{Engine, FjallStore};
use fjall::{Guard, Slice};
pub use offline::{CheckedStore, StoreDamage, check_store};
use recent::RecentRows;

use super::data_dir::DataDir;
use super::pool::{Pool, Strand};

/// The folder in the data directory that has one folder per store.
const STORES_DIR: &str = "stores";
/// Values up to this size are copied. Larger ones share the memory of the storage engine. Otherwise a small value could
/// keep a whole block in memory.
const COPY_BYTES_MAX: usize = 4 << 10;

/// The threads that write tables: one for group 0, and the others for all further groups.
pub(super) const LANES: usize = 4;

/// What this process has in memory of its stores.
#[derive(Default)]
struct Registry {
    open: BTreeMap<String, Weak<Engine>>,
    /// The last rows of closed stores, if they could not be written, for example because the disk was full.
    unwritten: BTreeMap<String, RecentRows>,
}

/// [`Stores`] with fjall: one database per store, in `stores/{name}/`.
pub(super) struct FjallStores {
    dir: Arc<DataDir>,
    /// Opens, closes and removes stores, and writes their tables, one after another. See [`FjallStores::lane`].
    lanes: [Arc<Strand>; LANES],
    registry: Arc<Mutex<Registry>>,
}

/// The last handle of the store was dropped, and it is being closed.
struct Closing;

impl FjallStores {
    pub fn new(dir: Arc<DataDir>, pool: &Arc<Pool>) -> FjallStores {
        let lanes = std::array::from_fn(|_| Strand::new(pool));
        let locked = Arc::downgrade(&dir);
        // A node opens no other store before that of group 0.
        lanes[0].submit(move || {
            // Without the lock, this could delete a store that the next user of the directory is creating.
            if let Some(dir) = locked.upgrade() {
                folder::sweep(&dir.path().join(STORES_DIR));
            }
        });
        FjallStores { dir, lanes, registry: Arc::default() }
    }

    /// The queue for a store like `state-{group}-{generation}`. Writing a table can wait for merges, so the copy for a
    /// new group must not share a queue with group 0.
    fn lane(&self, name: &str) -> Arc<Strand> {
        let group = name.strip_prefix("state-").and_then(|rest| rest.split_once('-')?.0.parse::<usize>().ok());
        self.lanes[group.filter(|group| *group > 0).map_or(0, |group| 1 + group % (LANES - 1))].clone()
    }

    fn folder(&self, name: &str) -> Result<PathBuf, StoreError> {
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
        if name.is_empty() || name.starts_with('.') || !name.bytes().all(plain) {
            return Err(failed(name, "a store name may contain only letters, digits, dashes, underscores and dots"));
        }
        Ok(self.dir.path().join(STORES_DIR).join(name))
    }

    /// Runs `work` after the operations before it. Retries while the store is being closed.
    fn in_turn<T: Send + 'static>(
        &self,
        name: &str,
        work: impl Fn(&str, Option<Arc<Engine>>) -> Result<T, StoreError> + Clone + Send + Sync + 'static,
    ) -> BoxFuture<'static, Result<T, StoreError>> {
        let (jobs, registry, name) = (self.lane(name), self.registry.clone(), name.to_owned());
        Box::pin(async move {
            loop {
                let turn = {
                    let (registry, name, work) = (registry.clone(), name.clone(), work.clone());
                    jobs.run(move || {
                        let entry = lock(&registry).open.get(&name).cloned();
                        match entry.map(|weak| weak.upgrade()) {
                            Some(None) => Err(Closing),
                            Some(live) => Ok(work(&name, live)),
                            None => Ok(work(&name, None)),
                        }
                    })
                };
                match turn.await {
                    Ok(Ok(done)) => return done,
                    Ok(Err(Closing)) => {}
                    Err(lost) => return Err(failed(&name, io::Error::from(lost))),
                }
            }
        })
    }
}

impl Stores for FjallStores {
    fn open(&self, name: &str) -> BoxFuture<'static, Result<Arc<dyn Store>, StoreError>> {
        let folder = match self.folder(name) {
            Ok(folder) => folder,
            Err(error) => return Box::pin(std::future::ready(Err(error))),
        };
        let (dir, jobs, registry) = (self.dir.clone(), self.lane(name), self.registry.clone());
        self.in_turn(name, move |name, live| {
            let engine = match live {
                Some(live) if live.is_removed.load(Ordering::SeqCst) => {
                    return Err(failed(name, "the store was removed, and is still being read"));
                }
                Some(live) => live,
                None => {
                    let unwritten = lock(&registry).unwritten.get(name).cloned().unwrap_or_default();
                    let engine = Arc::new(Engine::open(name, folder.clone(), unwritten, &jobs, &registry, &dir)?);
                    let mut registry = lock(&registry);
                    registry.unwritten.remove(name);
                    registry.open.insert(name.to_owned(), Arc::downgrade(&engine));
                    engine
                }
            };
            Ok(Arc::new(FjallStore(engine)) as Arc<dyn Store>)
        })
    }

    fn remove(&self, name: &str) -> BoxFuture<'static, Result<(), StoreError>> {
        let folder = match self.folder(name) {
            Ok(folder) => folder,
            Err(error) => return Box::pin(std::future::ready(Err(error))),
        };
        let registry = self.registry.clone();
        self.in_turn(name, move |name, live| {
            lock(&registry).unwritten.remove(name);
            folder::unmark(&folder).map_err(|error| failed(name, error))?;
            match live {
                // The store is still being read: the folder is deleted with the last handle.
                Some(live) => live.is_removed.store(true, Ordering::SeqCst),
                None => folder::remove_folder(&folder).map_err(|error| failed(name, error))?,
            }
            Ok(())
        })
    }

    fn list(&self) -> BoxFuture<'static, Result<Vec<String>, StoreError>> {
        let root = self.dir.path().join(STORES_DIR);
        let found = self.lanes[0].run(move || folder::list_marked(&root));
        Box::pin(async move {
            let listed = match found.await {
                Ok(listed) => listed,
                Err(lost) => Err(lost.into()),
            };
            listed.map_err(|error| failed(STORES_DIR, error))
        })
    }
}

fn collect(
    rows: impl DoubleEndedIterator<Item = Guard>,
    limit: usize,
    direction: Direction,
) -> fjall::Result<Vec<Row>> {
    let row = |guard: Guard| guard.into_inner().map(|(key, value)| (into_bytes(key), into_bytes(value)));
    match direction {
        Direction::Forward => rows.take(limit).map(row).collect(),
        Direction::Backward => rows.rev().take(limit).map(row).collect(),
    }
}

fn into_bytes(slice: Slice) -> Bytes {
    if slice.len() <= COPY_BYTES_MAX { Bytes::copy_from_slice(&slice) } else { Bytes::from_owner(slice) }
}

fn failed(store: &str, what: impl ToString) -> StoreError {
    StoreError::new(store, what.to_string())
}

fn lock(registry: &Mutex<Registry>) -> MutexGuard<'_, Registry> {
    registry.lock().expect("no code that holds this lock can panic")
}
