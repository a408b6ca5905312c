//! Fills a new store from a snapshot.

use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::limits::INSTALL_BATCH_BYTES;
use confman_core::base::{GroupId, LogId};
use confman_core::host::{Batch, BoxFuture, Host, Row, StoreError, Work};

use super::ApplyError;
use super::hash::row_hash;
use super::machine::Loaded;
use super::open::{OpenStore, StoreSet};
use crate::keys::{Space, space_of};

/// The rows of a snapshot, ordered by key, in chunks that fit in memory.
pub trait RowSource: Send {
    /// The next rows, or `None` at the end. After an error (damage, I/O) the installation ends and nothing is changed.
    fn next_chunk(&mut self) -> BoxFuture<'_, Result<Option<Vec<Row>>, String>>;
}

/// Fills a new store with all rows of a snapshot, and checks that they are the state at `last` with the right state
/// hash. Does not make the store the current one. Removes it after an error.
pub(super) async fn fill(
    host: &Host,
    stores: &mut StoreSet,
    group: GroupId,
    last: LogId,
    membership: &Bytes,
    rows: Box<dyn RowSource>,
) -> Result<Loaded, ApplyError> {
    let store = stores.open_fresh().await?;
    let name = store.name.clone();
    let filled = match copy(host, Copying::new(group, store.clone()), rows).await {
        // Takes the store, so that after an error nothing refers to it.
        Ok(state_hash) => check(stores, store, last, membership, state_hash).await,
        Err(failed) => {
            drop(store);
            Err(match failed {
                Failed::Store(error) => ApplyError::NotCommitted(error),
                Failed::Source(what) => ApplyError::BadSnapshot { last, what },
            })
        }
    };
    if filled.is_err() {
        stores.remove(&name).await;
    }
    filled
}

enum Failed {
    Source(String),
    Store(StoreError),
}

/// Copies all rows and returns their state hash.
async fn copy(host: &Host, mut copying: Copying, mut rows: Box<dyn RowSource>) -> Result<u128, Failed> {
    while let Some(chunk) = rows.next_chunk().await.map_err(Failed::Source)? {
        let taken = host.offload(Work::Apply, move || {
            let taken = copying.take(chunk);
            taken.map(|()| copying)
        });
        copying = taken.await?;
    }
    host.offload(Work::Apply, move || copying.end()).await
}

/// A store that is being filled.
struct Copying {
    group: GroupId,
    store: Arc<OpenStore>,
    batch: Batch,
    batch_bytes: usize,
    state_hash: u128,
    last_key: Bytes,
    /// The rows that describe the state are part of the last commit. A store that loses its last commits in a power
    /// loss must not appear complete.
    meta: Vec<Row>,
}

impl Copying {
    fn new(group: GroupId, store: Arc<OpenStore>) -> Copying {
        let (batch, last_key, meta) = (Batch::default(), Bytes::new(), Vec::new());
        Copying { group, store, batch, batch_bytes: 0, state_hash: 0, last_key, meta }
    }

    fn take(&mut self, chunk: Vec<Row>) -> Result<(), Failed> {
        for (key, value) in chunk {
            // If a key occurred twice, the sum would include a row that was replaced.
            if key <= self.last_key {
                return Err(Failed::Source("its rows are not ordered".to_owned()));
            }
            self.last_key = key.clone();
            match space_of(self.group, &key) {
                None => {
                    return Err(Failed::Source("it has a row outside of the known spaces of this group".to_owned()));
                }
                Some(Space::Meta) => {
                    self.meta.push((key, value));
                    continue;
                }
                Some(_) => self.state_hash = self.state_hash.wrapping_add(row_hash(&key, &value)),
            }
            self.batch_bytes += key.len() + value.len();
            self.batch.put(key, value);
            if self.batch_bytes >= INSTALL_BATCH_BYTES.get() {
                self.batch_bytes = 0;
                self.store.store.commit(std::mem::take(&mut self.batch)).map_err(Failed::Store)?;
            }
        }
        Ok(())
    }

    fn end(mut self) -> Result<u128, Failed> {
        self.meta.into_iter().for_each(|(key, value)| self.batch.put(key, value));
        self.store.store.commit(self.batch).map_err(Failed::Store)?;
        self.store.store.persist().map_err(Failed::Store)?;
        Ok(self.state_hash)
    }
}

async fn check(
    stores: &StoreSet,
    store: Arc<OpenStore>,
    last: LogId,
    membership: &Bytes,
    state_hash: u128,
) -> Result<Loaded, ApplyError> {
    let loaded = stores.load(store).await.map_err(|unusable| unusable.of_snapshot(last))?;
    let (summary, bad) = (loaded.machine.summary(), |what: String| Err(ApplyError::BadSnapshot { last, what }));
    if summary.applied != Some(last) {
        return bad(format!("its rows are the state at {:?}", summary.applied));
    }
    if summary.state_hash != state_hash {
        let expected = summary.state_hash;
        return bad(format!("the state hash of its rows is {state_hash:032x}, but should be {expected:032x}"));
    }
    match &loaded.membership {
        Some((_, held)) if held == membership => Ok(loaded),
        Some(_) => bad("the membership in its rows differs from the one in its metadata".to_owned()),
        None => bad("its rows contain no membership".to_owned()),
    }
}
