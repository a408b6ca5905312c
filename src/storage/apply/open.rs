use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::{GroupId, LogId};
use confman_core::host::{Direction, Host, KeyRange, Row, Store, StoreError, StoreView, Work};

use super::disk_space::DiskSpace;
use super::machine::{Loaded, Machine};
use super::pointer::Pointer;
use super::{ApplyError, ApplySettings};
use crate::keys::RowError;

/// An open store. Views have a reference to it, so it is removed only after they are dropped.
pub(super) struct OpenStore {
    pub name: String,
    pub store: Arc<dyn Store>,
}

impl OpenStore {
    /// The rows as of the last commit.
    pub fn rows(self: &Arc<OpenStore>) -> Arc<dyn StoreView> {
        Arc::new(LeasedView { view: self.store.view(), _lease: self.clone() })
    }
}

/// A view that prevents its store from being removed or reopened.
struct LeasedView {
    // Dropped first: the view of the engine must not outlive the store.
    view: Arc<dyn StoreView>,
    _lease: Arc<OpenStore>,
}

impl StoreView for LeasedView {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        self.view.get(key)
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        self.view.scan(range, limit, direction)
    }

    fn scan_bytes(&self, range: &KeyRange, limit: usize, bytes_max: usize) -> Result<Vec<Row>, StoreError> {
        self.view.scan_bytes(range, limit, bytes_max)
    }
}

/// The stores of a group, and the name of the current one.
pub(super) struct StoreSet {
    host: Host,
    group: GroupId,
    pointer: Pointer,
    settings: ApplySettings,
    disk_space: DiskSpace,
    /// The highest number of a store of this group, as far as known.
    last_number: u64,
}

/// A store that cannot be used.
pub(super) enum Unusable {
    /// A newer version wrote it. This version must not change it.
    Newer(RowError),
    /// It may be damaged.
    Damaged(String),
}

impl StoreSet {
    pub fn new(host: &Host, group: GroupId, settings: ApplySettings) -> StoreSet {
        let disk_space = DiskSpace::new(host.clone(), settings.reserve_bytes);
        let pointer = Pointer::new(host, group);
        StoreSet { host: host.clone(), group, pointer, settings, disk_space, last_number: 0 }
    }

    /// Opens the current store, or an empty one if there is none or it may be damaged. Removes all others.
    pub async fn open_current(&mut self) -> Result<Loaded, ApplyError> {
        let names = self.names().await?;
        self.last_number = names.iter().filter_map(|name| self.number(name)).max().unwrap_or(0);
        let current = match self.pointer.read().await? {
            Some(name) if names.contains(&name) => match self.open(&name).await {
                Ok(loaded) => Some(loaded),
                Err(Unusable::Newer(row)) => return Err(ApplyError::NewerFormat { store: name, row }),
                Err(Unusable::Damaged(what)) => {
                    tracing::warn!(
                        store = name,
                        what,
                        "the store is set aside: the state will be rebuilt from snapshot and log"
                    );
                    None
                }
            },
            Some(name) => {
                tracing::warn!(store = name, "the store is missing: the state will be rebuilt from snapshot and log");
                None
            }
            None => None,
        };
        let current = match current {
            // A process may have crashed before it synced this name. Its store is then empty, or the old one is left.
            Some(current) if current.machine.summary().applied.is_none() || names.len() > 1 => {
                self.pointer.sync().await?;
                current
            }
            Some(current) => current,
            None => {
                let fresh = self.open_fresh().await?;
                self.make_current(&fresh.name).await?;
                self.load(fresh).await.map_err(Unusable::of_fresh)?
            }
        };
        for name in names {
            if name != current.machine.store().name {
                self.remove(&name).await;
            }
        }
        Ok(current)
    }

    /// Opens an empty store with a name that was never used.
    pub async fn open_fresh(&mut self) -> Result<Arc<OpenStore>, ApplyError> {
        self.last_number += 1;
        let name = format!("{}{}", prefix(self.group), self.last_number);
        Ok(self.open_store(&name).await?)
    }

    /// Makes `name` the current store, durably.
    pub async fn make_current(&self, name: &str) -> Result<(), ApplyError> {
        self.pointer.write(name).await
    }

    /// Removes the name of the current store, so that the next start begins with an empty one.
    pub async fn set_aside(&self) -> Result<(), ApplyError> {
        self.pointer.clear().await
    }

    /// See [`remove`].
    pub async fn remove(&self, name: &str) {
        remove(&self.host, name).await;
    }

    async fn names(&self) -> Result<Vec<String>, ApplyError> {
        let mut names = self.host.stores.list().await?;
        names.retain(|name| self.number(name).is_some());
        Ok(names)
    }

    fn number(&self, name: &str) -> Option<u64> {
        name.strip_prefix(&prefix(self.group))?.parse().ok()
    }

    async fn open(&self, name: &str) -> Result<Loaded, Unusable> {
        // Opening deletes the files of an interrupted merge, which may be what fills the disk.
        let early = if self.disk_space.is_sufficient().await { None } else { self.host.stores.open(name).await.ok() };
        let store = match early {
            Some(store) => self.opened(name, store),
            None => self.open_store(name).await?,
        };
        self.load(store).await
    }

    /// An engine may fail to open a store while the disk is full, even if the store is valid.
    async fn open_store(&self, name: &str) -> Result<Arc<OpenStore>, StoreError> {
        loop {
            self.disk_space.wait().await;
            match self.host.stores.open(name).await {
                Ok(store) => return Ok(self.opened(name, store)),
                Err(_) if !self.disk_space.is_sufficient().await => {}
                Err(error) => return Err(error),
            }
        }
    }

    fn opened(&self, name: &str, store: Arc<dyn Store>) -> Arc<OpenStore> {
        store.set_reserve(self.settings.reserve_bytes);
        Arc::new(OpenStore { name: name.to_owned(), store })
    }

    pub async fn load(&self, store: Arc<OpenStore>) -> Result<Loaded, Unusable> {
        let (group, settings) = (self.group, self.settings);
        self.host.offload(Work::Apply, move || Machine::load(group, store, settings)).await
    }
}

/// Removes all stores of a group whose Apply actor has stopped.
pub async fn remove_stores(host: &Host, group: GroupId) -> Result<(), ApplyError> {
    Pointer::new(host, group).clear().await?;
    for name in host.stores.list().await?.iter().filter(|name| name.starts_with(&prefix(group))) {
        remove(host, name).await;
    }
    Ok(())
}

/// What the names of a group's stores begin with.
fn prefix(group: GroupId) -> String {
    format!("state-{group}-")
}

/// Removes a store that is not in use. After an error, it takes up disk space until the next start.
pub(super) async fn remove(host: &Host, name: &str) {
    if let Err(error) = host.stores.remove(name).await {
        tracing::warn!(%error, "cannot remove an unused store; the next start will retry");
    }
}

impl Unusable {
    /// The error for a snapshot with this store.
    pub fn of_snapshot(self, last: LogId) -> ApplyError {
        let what = match self {
            Unusable::Newer(row) => row.to_string(),
            Unusable::Damaged(what) => what,
        };
        ApplyError::BadSnapshot { last, what }
    }

    /// The error for a new store.
    pub fn of_fresh(self) -> ApplyError {
        let what = match self {
            Unusable::Newer(row) => row.to_string(),
            Unusable::Damaged(what) => what,
        };
        ApplyError::Store(StoreError::new("new", what))
    }
}

impl From<StoreError> for Unusable {
    fn from(error: StoreError) -> Unusable {
        Unusable::Damaged(error.what)
    }
}

impl From<RowError> for Unusable {
    fn from(error: RowError) -> Unusable {
        match error {
            RowError::NewerFormat { .. } | RowError::NewerStore { .. } => Unusable::Newer(error),
            RowError::Damaged { .. } => Unusable::Damaged(error.to_string()),
        }
    }
}
