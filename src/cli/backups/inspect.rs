//! `confman inspect`: shows and verifies a data directory, a log segment, a snapshot or a backup.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use confman_core::base::LogId;
use confman_real::StoreDamage;
use confman_server::inspect::{
    self, Damage, DirectoryReport, LogReport, Report, SegmentReport, StateReport, StoreFiles,
};
use serde::Serialize;

use super::master_key;
use super::offline::{self, Seekable, damage_line, put_line};
use crate::Failure;
use crate::connection::Format;
use crate::output::count;

#[derive(clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(crate) struct Arguments {
    /// A data directory, or one file: a backup, a snapshot, a segment of the log. - is standard input.
    path: PathBuf,
    /// Also check that this file has the master key that the secrets need.
    #[arg(long, value_name = "FILE")]
    master_key: Option<PathBuf>,
    /// Output format.
    #[arg(long, value_enum, default_value = "text")]
    output: Format,
}

const AFTER_HELP: &str = "\
Examples:
  confman inspect prod.backup --master-key master.key
  confman inspect /var/lib/confman --output json

Verifies all checksums, reads every row, and recomputes the state hash and the audit chain. An error is reported with
its file and offset, or its row. Normal traces of a crash, like an incomplete record at the end of the log, are
reported as notes.

Stop the node first: the data directory of a running node is refused. No file in it is changed. The store is copied to
a temporary folder (TMPDIR), because the storage engine writes to the files that it opens.

Exit codes: 0 no errors, 1 errors found or the master key does not fit, 2 cannot be read.";

/// The output as JSON.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Findings<'a> {
    #[serde(flatten)]
    report: &'a Report,
    #[serde(skip_serializing_if = "Option::is_none")]
    master_key_fits: Option<bool>,
}

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
    let Arguments { path, master_key: key_file, output } = arguments;
    let keys = key_file.as_deref().map(master_key::read).transpose()?;
    let report = if path.is_dir() { check_directory(&path)? } else { offline::check_file(&Seekable::of(&path)?.path)? };
    // Damage can hide which key is needed.
    let fit = match (&keys, &key_file) {
        (Some(keys), Some(file)) if report.is_whole() => Some(master_key::check(&report, keys, file)?),
        _ => None,
    };
    let master_key_fits = fit.as_ref().map(|fit| fit.fits);
    match output {
        Format::Json => offline::print(&offline::json(&Findings { report: &report, master_key_fits }))?,
        Format::Text => offline::print(&text_of(&report))?,
    }
    match fit {
        Some(fit) if !fit.fits => return Err(Failure::failed(fit.sentence)),
        Some(fit) if output == Format::Text => offline::print(&format!("{}\n", fit.sentence))?,
        _ => {}
    }
    if report.is_whole() {
        return Ok(());
    }
    let lines: Vec<String> = report.damage.iter().map(damage_line).collect();
    Err(Failure::failed(lines.join("\n")))
}

fn check_directory(path: &Path) -> Result<Report, Failure> {
    let files = offline::data_dir(path)?;
    let copies = std::env::temp_dir();
    let open_store = async |name: &str| {
        let checked = confman_real::check_store(path, name, &copies);
        let damage = |StoreDamage { file, offset, what }| Damage { file, offset, row: None, what };
        StoreFiles {
            store: checked.store,
            damage: checked.damage.into_iter().map(damage).collect(),
            bytes: checked.bytes,
        }
    };
    let report = offline::block_on(inspect::directory::<confman_real::Runtime>(&*files, open_store))?;
    let empty = report.directory.as_ref().is_some_and(|dir| {
        dir.identity.is_none()
            && dir.snapshots.is_empty()
            && dir.restore.is_none()
            && dir.log.as_ref().is_some_and(|log| log.segments.is_empty())
    });
    if empty && report.is_whole() {
        return Err(Failure::invalid(format!("{} is not a data directory", path.display()))
            .advise("Give the `dataDir` of a node, or one file: a backup, a snapshot or a log segment"));
    }
    Ok(report)
}

fn text_of(report: &Report) -> String {
    let mut text = String::new();
    if let Some(dir) = &report.directory {
        put_directory(&mut text, dir);
    }
    if let Some(snapshot) = &report.snapshot {
        put_line(&mut text, "file", &snapshot.file);
        put_line(&mut text, "bytes", &snapshot.bytes.to_string());
        put_line(&mut text, "sha256", &snapshot.sha256);
        put_state(&mut text, &snapshot.state);
        for (group, state) in &snapshot.groups {
            let _ = writeln!(text, "\ngroup {group}");
            put_state(&mut text, state);
        }
    }
    if let Some(segment) = &report.segment {
        put_segment(&mut text, segment);
    }
    for note in &report.notes {
        let offset = note.offset.map_or(String::new(), |offset| format!(", offset {offset}"));
        let _ = writeln!(text, "\nnote: {}{offset}: {}", note.file, note.what);
    }
    if report.is_whole() {
        text.push_str("\nOK, all checksums valid\n");
    } else {
        let _ = writeln!(text, "\nDAMAGED: {} found", count(report.damage.len(), "error", "errors"));
    }
    text
}

fn put_directory(text: &mut String, dir: &DirectoryReport) {
    match &dir.identity {
        Some(identity) => {
            put_line(text, "cluster", &identity.cluster);
            put_line(text, "node", &identity.node.to_string());
            put_line(text, "storage", &identity.storage);
        }
        None => put_line(text, "node", "none"),
    }
    put_replica(text, dir);
    for (group, replica) in &dir.groups {
        let _ = writeln!(text, "\ngroup {group}");
        put_replica(text, replica);
    }
}

fn put_replica(text: &mut String, dir: &DirectoryReport) {
    if let Some(log) = &dir.log {
        put_log(text, log);
    }
    for snapshot in &dir.snapshots {
        let _ = writeln!(text, "\n{}", snapshot.file);
        put_line(text, "bytes", &snapshot.bytes.to_string());
        put_state(text, &snapshot.state);
    }
    if let Some(store) = &dir.store {
        let _ = writeln!(text, "\nstores/{}", store.name);
        put_line(text, "bytes", &store.bytes.to_string());
        match &store.state {
            Some(state) => put_state(text, state),
            None => put_line(text, "rows", "none that can be read"),
        }
    }
    if let Some(restore) = &dir.restore {
        let _ = writeln!(text, "\n{}", restore.file);
        put_line(text, "bytes", &restore.bytes.to_string());
        put_state(text, &restore.state);
    }
}

fn put_log(text: &mut String, log: &LogReport) {
    text.push_str("\nlog\n");
    let vote = log.vote.as_ref().map(|vote| {
        let elected = if vote.committed { ", elected" } else { "" };
        format!("node {} in term {}{elected}", vote.node, vote.term)
    });
    put_line(text, "vote", vote.as_deref().unwrap_or("none"));
    put_line(text, "purged", &token(log.purged));
    put_line(text, "committed", &token(log.committed));
    put_line(text, "last", &token(log.last));
    put_line(text, "entries", &format!("{}, {} bytes", log.entries, log.payload_bytes));
    for segment in &log.segments {
        put_segment(text, segment);
    }
}

fn put_segment(text: &mut String, segment: &SegmentReport) {
    let highest = segment.highest_index.map_or(String::new(), |index| format!(", entries up to {index}"));
    let SegmentReport { file, bytes, records, end, .. } = segment;
    put_line(text, "segment", &format!("{file}: {records} records, {end} of {bytes} bytes used{highest}"));
}

fn put_state(text: &mut String, state: &StateReport) {
    offline::put_master_key(text, state);
    put_line(text, "revision", &token(state.applied));
    put_line(text, "log time", &state.log_time);
    put_line(text, "state hash", &state.state_hash);
    put_line(text, "entries", &format!("{} in {} namespaces", state.entries, state.namespaces));
    let StateReport { rows, tombstones, history, receipts, .. } = state;
    let rows =
        format!("{rows}, of which {tombstones} tombstones, {history} old revisions, {receipts} idempotency keys");
    put_line(text, "rows", &rows);
    let floor = state.floor.map_or("complete".to_owned(), |floor| format!("since {floor}"));
    put_line(text, "history", &format!("{floor}, {} bytes", state.history_bytes));
    put_line(text, "audit", &format!("{} events, head {}", state.audit_events, state.audit_head));
    let terms: Vec<String> =
        state.terms.iter().map(|term| format!("{} from index {}", term.term, term.first_index)).collect();
    put_line(text, "terms", &terms.join(", "));
    let Some(membership) = &state.membership else { return };
    let changing = if membership.changing { ", change in progress" } else { "" };
    put_line(text, "membership", &format!("at {}{changing}", token(membership.at)));
    for member in &membership.members {
        let role = if member.voter { "voter" } else { "learner" };
        let line = format!("node {} {role} {} {} storage {}", member.node, member.peer, member.url, member.storage);
        put_line(text, "", &line);
    }
}

fn token(id: Option<LogId>) -> String {
    id.map_or("none".to_owned(), |id| id.to_string())
}
