//! Verifies all files of a store, and opens a copy of it, because the storage engine writes to the files that it opens.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use confman_core::host::{Direction, KeyRange, Row, StoreError, StoreView};
use fjall::{Database, Keyspace, Readable};
use tempfile::TempDir;
use xxhash_rust::xxh3::xxh3_128;

use super::folder::{ENGINE_DIR, MARKER_FILE, missing_file, open_engine};
use super::{STORES_DIR, collect, failed, into_bytes, journal};
use crate::temporary::{copy_folder, temporary_folder};

/// A damaged file of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreDamage {
    /// Relative to the data directory.
    pub file: String,
    pub offset: Option<u64>,
    pub what: String,
}

/// The result of checking a store.
pub struct CheckedStore {
    /// A view of a temporary copy, which is deleted when this is dropped. `None` if the files are damaged.
    pub store: Option<Arc<dyn StoreView>>,
    pub damage: Vec<StoreDamage>,
    /// The total size of its files.
    pub bytes: u64,
}

/// Checks the files of a store, and opens a copy in the folder `copies`. No node may be running in the data directory.
pub fn check_store(data_dir: &Path, name: &str, copies: &Path) -> CheckedStore {
    let folder = data_dir.join(STORES_DIR).join(name);
    let mut checker = Checker { data_dir: data_dir.to_owned(), damage: Vec::new(), bytes: 0 };
    let store = match checker.check(&folder, name, copies) {
        Ok(store) => store,
        Err(error) => {
            let what = format!("cannot be read, or cannot be copied to {}: {error}", copies.display());
            checker.damaged(&folder, None, what);
            None
        }
    };
    CheckedStore { store, damage: checker.damage, bytes: checker.bytes }
}

struct Checker {
    data_dir: PathBuf,
    damage: Vec<StoreDamage>,
    bytes: u64,
}

impl Checker {
    fn damaged(&mut self, file: &Path, offset: Option<u64>, what: impl Into<String>) {
        let file = file.strip_prefix(&self.data_dir).unwrap_or(file).to_string_lossy().into_owned();
        self.damage.push(StoreDamage { file, offset, what: what.into() });
    }

    fn check(&mut self, folder: &Path, name: &str, copies: &Path) -> io::Result<Option<Arc<dyn StoreView>>> {
        if !folder.join(MARKER_FILE).try_exists()? {
            self.damaged(&folder.join(MARKER_FILE), None, "missing: the store is incomplete");
            return Ok(None);
        }
        if let Some(name) = missing_file(folder)? {
            self.damaged(&folder.join(ENGINE_DIR).join(name), None, "missing: the store is incomplete");
        }
        self.check_journals(&folder.join(ENGINE_DIR))?;
        self.check_trees(&folder.join(ENGINE_DIR))?;
        let copy = temporary_folder(copies)?;
        let to = copy.path().join(name);
        self.bytes = copy_folder(folder, &to, &[])?;
        if !self.damage.is_empty() {
            return Ok(None);
        }
        let (database, rows) = match open_engine(name, &to) {
            Ok(opened) => opened,
            Err(error) => {
                self.damaged(folder, None, error.what);
                return Ok(None);
            }
        };
        let store = OfflineStore { name: name.to_owned(), rows, database, _copy: copy };
        Ok(Some(Arc::new(store)))
    }

    fn check_journals(&mut self, engine: &Path) -> io::Result<()> {
        for path in files_in(engine)?.into_iter().filter(|path| path.extension().is_some_and(|end| end == "jnl")) {
            if let Err(error) = journal::check(&fs::read(&path)?) {
                self.damaged(&path, Some(error.offset), error.what);
            }
        }
        Ok(())
    }

    /// The file `current` of a tree has the name and the checksum of a version file, which has the names and checksums
    /// of the tables (lsm-tree 3.1, `version/recovery.rs`). The engine reads most of them without checking.
    fn check_trees(&mut self, engine: &Path) -> io::Result<()> {
        for tree in folders_in(&engine.join("keyspaces"))? {
            let current = tree.join("current");
            let named = fs::read(&current).ok().and_then(|bytes| {
                let (id, rest) = bytes.split_first_chunk::<8>()?;
                let (sum, kind) = rest.split_first_chunk::<16>()?;
                (kind == [0]).then(|| (u64::from_le_bytes(*id), u128::from_le_bytes(*sum)))
            });
            let Some((id, sum)) = named else {
                self.damaged(&current, None, "invalid content");
                continue;
            };
            let version = tree.join(format!("v{id}"));
            match fs::read(&version) {
                Ok(bytes) if xxh3_128(&bytes) == sum => self.check_tables(&tree, &version),
                Ok(_) => self.damaged(&version, None, "wrong checksum, according to the file `current`"),
                Err(error) => {
                    self.damaged(&current, None, format!("it refers to v{id}, which cannot be read: {error}"))
                }
            }
        }
        Ok(())
    }

    fn check_tables(&mut self, tree: &Path, version: &Path) {
        let Some(tables) = tables_of(version) else {
            return self.damaged(version, None, "unknown format of the list of tables");
        };
        for (id, sum) in tables {
            let table = tree.join("tables").join(id.to_string());
            match fs::read(&table) {
                Ok(bytes) if xxh3_128(&bytes) == sum => {}
                Ok(_) => self.damaged(&table, None, "wrong checksum"),
                Err(error) => self.damaged(&table, None, error.to_string()),
            }
        }
    }
}

/// The tables in a version file, with their checksums.
fn tables_of(version: &Path) -> Option<Vec<(u64, u128)>> {
    let reader = sfa::Reader::new(version).ok()?;
    let mut bytes = Vec::new();
    reader.toc().section(b"tables")?.buf_reader(version).ok()?.read_to_end(&mut bytes).ok()?;
    let mut left = &bytes[..];
    let mut tables = Vec::new();
    let [levels] = journal::take(&mut left)?;
    for _ in 0..levels {
        let [runs] = journal::take(&mut left)?;
        for _ in 0..runs {
            for _ in 0..u32::from_le_bytes(journal::take(&mut left)?) {
                let id = u64::from_le_bytes(journal::take(&mut left)?);
                let [kind] = journal::take(&mut left)?;
                let sum = u128::from_le_bytes(journal::take(&mut left)?);
                let _sequence: [u8; 8] = journal::take(&mut left)?;
                if kind != 0 {
                    return None;
                }
                tables.push((id, sum));
            }
        }
    }
    left.is_empty().then_some(tables)
}

fn files_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found: Vec<PathBuf> = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            found.push(entry.path());
        }
    }
    found.sort();
    Ok(found)
}

fn folders_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            found.push(entry.path());
        }
    }
    found.sort();
    Ok(found)
}

/// A read-only store on a copy of the files.
struct OfflineStore {
    name: String,
    // Dropped in this order: the keyspace, the database, the files.
    rows: Keyspace,
    database: Database,
    _copy: TempDir,
}

impl OfflineStore {
    fn failed(&self, error: impl ToString) -> StoreError {
        failed(&self.name, error)
    }
}

impl StoreView for OfflineStore {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        let value = self.rows.get(key).map_err(|error| self.failed(error))?;
        Ok(value.map(into_bytes))
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        if range.start >= range.end {
            return Ok(Vec::new());
        }
        let rows = self.database.snapshot().range(&self.rows, &*range.start..&*range.end);
        collect(rows, limit, direction).map_err(|error| self.failed(error))
    }
}
