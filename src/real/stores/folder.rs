//! The folder of a store. Creating and removing it is atomic: an incomplete folder never counts as a store.

use std::fs;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use confman_core::host::StoreError;
use fjall::compaction::Leveled;
use fjall::config::PartitioningPolicy;
use fjall::{Database, Keyspace, KeyspaceCreateOptions};

use super::failed;
use crate::data_dir::sync_names;

/// A marker file that is written last when a store is created, and removed first when it is deleted. A folder without
/// it is an incomplete store.
pub(super) const MARKER_FILE: &str = "STORE";
/// The content of the marker: the version of the layout.
const MARKER_TEXT: &str = "confman store 1\n";
/// The subfolder with the files of the storage engine.
pub(super) const ENGINE_DIR: &str = "engine";
/// All rows are in one keyspace. With several, a batch could be recovered partially.
const KEYSPACE: &str = "rows";
/// Cache for decompressed blocks.
const CACHE_BYTES: u64 = 8 << 20;
/// The number of new tables that are merged together. Each merge also rewrites the rows that the new tables overlap, so
/// fewer merges write less. Each read searches all tables that are not merged yet.
const MERGED_TABLES: u8 = 12;
/// The size of the tables that a merge writes. The first level has [`MERGED_TABLES`] of them.
pub(super) const MERGED_TABLE_BYTES: u64 = 16 << 20;
/// Maximum number of open files.
const ENGINE_FILES_MAX: usize = 128;

pub(super) fn merge_strategy() -> Arc<Leveled> {
    Arc::new(Leveled::default().with_l0_threshold(MERGED_TABLES).with_table_target_size(MERGED_TABLE_BYTES))
}

/// Opens the database in `folder`. Creates a new one if there is no complete one.
pub(super) fn open_engine(name: &str, folder: &Path) -> Result<(Database, Keyspace), StoreError> {
    // The engine panics for some kinds of damage. A damaged store is replaced, and must not end the process.
    let opened = catch_unwind(AssertUnwindSafe(|| open_checked(name, folder)));
    opened.unwrap_or_else(|_| Err(failed(name, "it is damaged: the storage engine cannot read it")))
}

fn open_checked(name: &str, folder: &Path) -> Result<(Database, Keyspace), StoreError> {
    let io_failed = |error: io::Error| failed(name, error);
    let marker = folder.join(MARKER_FILE);
    let is_new = match fs::read_to_string(&marker) {
        Ok(text) if text == MARKER_TEXT => false,
        Ok(text) => return Err(failed(name, format!("unknown format {:?}", text.trim()))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => true,
        Err(error) => return Err(io_failed(error)),
    };
    if is_new {
        remove_folder(folder).map_err(io_failed)?;
        fs::create_dir_all(folder).map_err(io_failed)?;
    } else if let Some(file) = missing_file(folder).map_err(io_failed)? {
        return Err(failed(name, format!("it is incomplete: {ENGINE_DIR}/{file} is missing")));
    }
    let engine_failed = |error: fjall::Error| failed(name, error);
    let database = Database::builder(folder.join(ENGINE_DIR))
        .cache_size(CACHE_BYTES)
        .max_cached_files(Some(ENGINE_FILES_MAX))
        // `tables.rs` merges.
        .worker_threads_unchecked(0)
        .open()
        .map_err(engine_failed)?;
    // Fjall reads the index and the filter of a new table through the cache. In small parts, a miss costs little.
    let options = || {
        KeyspaceCreateOptions::default()
            .compaction_strategy(merge_strategy())
            .index_block_partitioning_policy(PartitioningPolicy::all(true))
            .filter_block_partitioning_policy(PartitioningPolicy::all(true))
    };
    let rows = database.keyspace(KEYSPACE, options).map_err(engine_failed)?;
    if is_new {
        let mark = || -> io::Result<()> {
            let mut file = fs::File::create(&marker)?;
            file.write_all(MARKER_TEXT.as_bytes())?;
            file.sync_all()?;
            sync_names(folder)?;
            folder.parent().map_or(Ok(()), sync_names)
        };
        mark().map_err(io_failed)?;
    }
    Ok((database, rows))
}

/// A file of the engine that is missing, and that the engine would create again. Without a journal, even an empty one,
/// it would begin with the sequence number 0, and old rows would win over new ones (fjall 3.1, `Database::recover`).
pub(super) fn missing_file(folder: &Path) -> io::Result<Option<&'static str>> {
    let engine = folder.join(ENGINE_DIR);
    if !engine.join("version").try_exists()? {
        return Ok(Some("version"));
    }
    let files = fs::read_dir(engine)?.collect::<io::Result<Vec<_>>>()?;
    let has_journal = files.iter().any(|file| file.path().extension().is_some_and(|end| end == "jnl"));
    Ok((!has_journal).then_some("*.jnl"))
}

/// Deletes incomplete stores: the process stopped while it created or deleted them.
pub(super) fn sweep(root: &Path) {
    let result = (|| {
        let marked = list_marked(root)?;
        for name in folders(root)? {
            if marked.binary_search(&name).is_err() {
                tracing::info!(store = name, "deleting an incomplete store");
                remove_folder(&root.join(name))?;
            }
        }
        io::Result::Ok(())
    })();
    if let Err(error) = result {
        tracing::warn!(%error, folder = %root.display(), "cannot delete incomplete stores");
    }
}

/// The names of the complete stores, sorted.
pub(super) fn list_marked(root: &Path) -> io::Result<Vec<String>> {
    let mut marked = folders(root)?;
    let mut error = None;
    marked.retain(|name| match root.join(name).join(MARKER_FILE).try_exists() {
        Ok(exists) => exists,
        Err(failure) => {
            error = Some(failure);
            true
        }
    });
    error.map_or(Ok(marked), Err)
}

fn folders(root: &Path) -> io::Result<Vec<String>> {
    let listing = match fs::read_dir(root) {
        Ok(listing) => listing,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error),
    };
    let mut names = Vec::new();
    for found in listing {
        let found = found?;
        if found.file_type()?.is_dir()
            && let Ok(name) = found.file_name().into_string()
        {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

/// Deletes a folder with its content. Succeeds if it does not exist.
pub(super) fn remove_folder(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Removes the marker durably, so that `folder` no longer counts as a store. Succeeds if there is no marker.
pub(super) fn unmark(folder: &Path) -> io::Result<()> {
    match fs::remove_file(folder.join(MARKER_FILE)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    if folder.try_exists()? { sync_names(folder) } else { Ok(()) }
}

/// All rows of the journals must be in tables.
pub(super) fn empty_journals(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder.join(ENGINE_DIR))? {
        let path = entry?.path();
        if path.extension().is_some_and(|ending| ending == "jnl") {
            fs::OpenOptions::new().write(true).truncate(true).open(path)?.sync_all()?;
        }
    }
    Ok(())
}
