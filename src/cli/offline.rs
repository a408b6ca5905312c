//! What `backup`, `restore` and `inspect` share: checking files, and printing the result.

use std::fmt::Write as _;
use std::path::Path;

use super::Failure;
use super::connection::Format;
use crate::inspect::{self, Damage, Report, SnapshotReport};
use crate::real;

pub(super) use super::output::print;

/// Runs file operations on this thread.
pub(super) fn block_on<T>(work: impl Future<Output = T>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .map_err(|error| Failure::failed(format!("cannot start the runtime: {error}")))?;
    Ok(runtime.block_on(work))
}

/// Reads and checks one file. Fails only if the file cannot be read at all.
pub(super) fn check_file(path: &Path) -> Result<Report, Failure> {
    let unreadable = |why: &dyn std::fmt::Display| Failure::invalid(format!("cannot read {}: {why}", path.display()));
    std::fs::File::open(path).map_err(|error| unreadable(&error))?;
    let Some(name) = path.file_name().and_then(|name| name.to_str()) else {
        return Err(unreadable(&"not a file name"));
    };
    let folder = match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    let files = real::read_only_folder(folder);
    block_on(inspect::file::<real::Runtime>(&*files, name))
}

/// Prints the summary of a backup.
pub(super) fn print_backup(backup: &SnapshotReport, output: Format, next_steps: &str) -> Result<(), Failure> {
    match output {
        Format::Json => print(&json(backup)),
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
            put_line(&mut text, "bytes", &backup.bytes.to_string());
            put_line(&mut text, "sha256", &backup.sha256);
            text.push_str(next_steps);
            print(&text)
        }
    }
}

/// Appends a line with a name and a value.
pub(super) fn put_line(text: &mut String, name: &str, value: &str) {
    let _ = writeln!(text, "{name:<13} {value}");
}

/// Describes damage: its location and what is wrong.
pub(super) fn damage_line(damage: &Damage) -> String {
    let mut line = damage.file.clone();
    if let Some(offset) = damage.offset {
        let _ = write!(line, ", offset {offset}");
    }
    if let Some(row) = &damage.row {
        let _ = write!(line, ", {row}");
    }
    format!("{line}: {}", damage.what)
}

pub(super) fn json(value: &impl serde::Serialize) -> String {
    let text = serde_json::to_string_pretty(value).expect("reports are plain data with string keys");
    format!("{text}\n")
}
