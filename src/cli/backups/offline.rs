//! What `backup`, `restore` and `inspect` share: checking files, and printing the result.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use confman_core::host::Files;
use confman_real::OpenError;
use confman_server::inspect::{self, Damage, Report, SnapshotReport};

use crate::Failure;
use crate::connection::Format;
pub(crate) use crate::output::print;
use crate::progress::Progress;

/// Runs file operations on this thread.
pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()
        .map_err(|error| Failure::failed(format!("cannot start the runtime: {error}")))?;
    Ok(runtime.block_on(work))
}

/// A file that can be read several times.
pub(crate) struct Seekable {
    pub path: PathBuf,
    _folder: Option<confman_real::Scratch>,
}

impl Seekable {
    /// The file itself. Standard input (`-`) and pipes are copied to a temporary file.
    pub fn of(path: &Path) -> Result<Seekable, Failure> {
        if !is_stream(path) {
            return Ok(Seekable { path: path.to_owned(), _folder: None });
        }
        let copy = Seekable::temporary()?;
        let spool = || {
            let mut source: Box<dyn Read> =
                if path == "-" { Box::new(io::stdin()) } else { Box::new(File::open(path)?) };
            io::copy(&mut source, &mut File::create(&copy.path)?)
        };
        spool().map_err(|error| {
            Failure::invalid(format!("cannot copy {} to {}: {error}", path.display(), copy.path.display()))
        })?;
        Ok(copy)
    }

    /// A file that does not exist yet, and that is deleted when this is dropped.
    pub fn temporary() -> Result<Seekable, Failure> {
        let folder = temporary_folder()?;
        Ok(Seekable { path: folder.path().join("backup"), _folder: Some(folder) })
    }
}

pub(crate) fn temporary_folder() -> Result<confman_real::Scratch, Failure> {
    confman_real::Scratch::new(&std::env::temp_dir()).map_err(|error| {
        Failure::failed(format!("cannot create a temporary folder: {error}"))
            .advise("Set TMPDIR to a folder with enough space")
    })
}

/// Whether the path is `-`, a pipe or a device.
pub(crate) fn is_stream(path: &Path) -> bool {
    path == "-" || path.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir())
}

/// Locks the data directory of a stopped node, for reading.
pub(crate) fn data_dir(path: &Path) -> Result<Arc<dyn Files>, Failure> {
    confman_real::read_only_data_dir(path).map_err(|error| match error {
        OpenError::DataDirLocked { dir, .. } => {
            Failure::invalid(format!("the data directory {} is in use by another confman process", dir.display()))
                .advise("Stop the node first. Do not copy the directory while the node runs: the copy can look damaged")
        }
        other => Failure::invalid(other.to_string()),
    })
}

/// Reads and checks one file. Fails only if the file cannot be read at all.
pub(crate) fn check_file(path: &Path) -> Result<Report, Failure> {
    let unreadable = |why: &dyn std::fmt::Display| Failure::invalid(format!("cannot read {}: {why}", path.display()));
    File::open(path).map_err(|error| unreadable(&error))?;
    let Some(name) = path.file_name().and_then(|name| name.to_str()) else {
        return Err(unreadable(&"not a file name"));
    };
    let folder = match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    let files = confman_real::read_only_folder(folder);
    Progress::of("verifying", None).during(|| 0, || block_on(inspect::file::<confman_real::Runtime>(&*files, name)))
}

/// The summary of a backup.
pub(crate) fn summary(backup: &SnapshotReport, output: Format) -> String {
    match output {
        Format::Json => json(backup),
        Format::Text => {
            let mut text = String::new();
            put_line(&mut text, "backup", &backup.file);
            put_line(&mut text, "revision", &backup.last.to_string());
            let others = || backup.groups.values();
            if !backup.groups.is_empty() {
                put_line(&mut text, "groups", &(backup.groups.len() + 1).to_string());
            }
            let entries = backup.state.entries + others().map(|state| state.entries).sum::<u64>();
            // The first event of each other group is a copy.
            let events =
                backup.state.audit_events + others().map(|state| state.audit_events.saturating_sub(1)).sum::<u64>();
            put_line(&mut text, "entries", &entries.to_string());
            put_line(&mut text, "audit events", &events.to_string());
            put_master_key(&mut text, &backup.state);
            put_line(&mut text, "bytes", &backup.bytes.to_string());
            put_line(&mut text, "sha256", &backup.sha256);
            text
        }
    }
}

/// Names the key without which the secrets of a state cannot be read.
pub(crate) fn put_master_key(text: &mut String, state: &confman_server::inspect::StateReport) {
    if let Some(id) = &state.master_key {
        put_line(text, "master key", &format!("{id}, needed for its secrets"));
    }
}

/// Appends a line with a name and a value.
pub(crate) fn put_line(text: &mut String, name: &str, value: &str) {
    let _ = writeln!(text, "{name:<13} {value}");
}

/// Describes damage: its location and what is wrong.
pub(crate) fn damage_line(damage: &Damage) -> String {
    let mut line = damage.file.clone();
    if let Some(offset) = damage.offset {
        let _ = write!(line, ", offset {offset}");
    }
    if let Some(row) = &damage.row {
        let _ = write!(line, ", {row}");
    }
    format!("{line}: {}", damage.what)
}

pub(crate) fn json(value: &impl serde::Serialize) -> String {
    let text = serde_json::to_string_pretty(value).expect("reports are plain data with string keys");
    format!("{text}\n")
}
