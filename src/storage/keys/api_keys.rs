//! The API keys of the cluster: name to state. They are also in memory, so that a request can be authenticated without
//! the disk.

use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::{GroupId, WallTime};
use confman_core::host::{Batch, StoreError, StoreView};
use confman_core::model::{ApiKeyName, ApiKeyState, SecretHash};
use imbl::OrdMap;

use super::key::{KeyReader, KeyWriter};
use super::record::{self, RowError};
use super::space::{Space, space_of};
use super::{People, Steps};

const FORMAT: u8 = 1;

/// The row's key.
pub fn key(group: GroupId, name: &ApiKeyName) -> Bytes {
    KeyWriter::new(Space::ApiKeys, group).name(name.as_str()).done()
}

/// The row's value.
pub fn encode(state: &ApiKeyState) -> Bytes {
    record::encode(FORMAT, state)
}

/// The name in the row's key.
pub fn decode_key(group: GroupId, row_key: &[u8]) -> Result<ApiKeyName, RowError> {
    let read = || {
        let mut reader = KeyReader::new(Space::ApiKeys, group, row_key)?;
        let name = ApiKeyName::parse(reader.text()?).ok()?;
        reader.end().map(|()| name)
    };
    read().ok_or_else(|| RowError::key(Space::ApiKeys))
}

/// Decodes the state of an API key.
pub fn decode(value: &[u8]) -> Result<ApiKeyState, RowError> {
    record::decode(Space::ApiKeys, FORMAT, value)
}

/// All API keys of the cluster, in memory. Cheap to clone: versions share their nodes.
#[derive(Clone, Default)]
pub struct ApiKeys {
    by_name: OrdMap<ApiKeyName, Arc<ApiKeyState>>,
    by_secret: OrdMap<SecretHash, Arc<ApiKeyState>>,
    people: People,
}

impl ApiKeys {
    /// Reads them from a store.
    pub fn load(group: GroupId, store_name: &str, view: &dyn StoreView) -> Result<ApiKeys, StoreError> {
        let mut keys = ApiKeys { people: People::load(group, store_name, view)?, ..ApiKeys::default() };
        let mut steps = Steps::new(Space::ApiKeys.range(group));
        loop {
            let rows = steps.next(view, usize::MAX)?;
            if rows.is_empty() {
                return Ok(keys);
            }
            for (row_key, row) in &rows {
                keys.set(group, row_key, Some(row)).map_err(|error| error.in_store(store_name))?;
            }
        }
    }

    /// Applies a commit.
    pub fn change(&mut self, group: GroupId, batch: &Batch) {
        for (row_key, row) in &batch.puts_and_removals {
            let changed = match space_of(group, row_key) {
                Some(Space::ApiKeys) => self.set(group, row_key, row.as_ref()),
                Some(Space::Resources) => self.people.set(group, row_key, row.as_ref()),
                _ => Ok(()),
            };
            changed.expect("a row that this node has just encoded can be decoded");
        }
    }

    fn set(&mut self, group: GroupId, row_key: &[u8], row: Option<&Bytes>) -> Result<(), RowError> {
        let name = decode_key(group, row_key)?;
        if let Some(before) = self.by_name.remove(&name) {
            before.secrets().for_each(|secret| drop(self.by_secret.remove(secret)));
        }
        if let Some(row) = row {
            let state = Arc::new(decode(row)?);
            for secret in state.secrets() {
                self.by_secret.insert(*secret, state.clone());
            }
            self.by_name.insert(name, state);
        }
        Ok(())
    }

    pub fn get(&self, name: &ApiKeyName) -> Option<&Arc<ApiKeyState>> {
        self.by_name.get(name)
    }

    /// The key that accepts this secret at this log time. The time of a lookup reveals nothing about a secret, because
    /// it depends only on hashes.
    pub fn authenticate(&self, secret: &SecretHash, log_time: WallTime) -> Option<&Arc<ApiKeyState>> {
        self.by_secret.get(secret).filter(|key| key.accepts(secret, log_time))
    }

    /// In the order of their names.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<ApiKeyState>> {
        self.by_name.values()
    }

    /// What the holders of tokens may do, and their names.
    pub fn people(&self) -> &People {
        &self.people
    }

    /// The next time after this log time at which a secret or a grant ceases to be valid.
    pub fn next_end(&self, log_time: WallTime) -> Option<WallTime> {
        self.iter().flat_map(|key| key.ends()).chain(self.people.ends()).filter(|end| *end > log_time).min()
    }
}
