//! The rules of apply give the log of a release the state that the release computed from it.
//!
//! A node with a store applies only the end of its log, so a test that opens data would not notice the loss of an old rule.
//! A rebuilt store, a salvage and a new member need all of them. The replay runs in this process, because a node would add
//! entries to the log.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use confman_consensus::raft::{GroupStorage, apply_log};
use confman_core::base::{GroupId, Level};
use confman_core::host::Host;
use confman_real::{Runtime, offline_host};
use confman_storage::apply::{ApplyHandle, ApplySettings, ApplyStatus};
use confman_storage::log::{Snapshots, Wal, WalSettings};
use serde_json::Value;

use super::{Record, Release, items};
use crate::user::text;

const APPLY: ApplySettings = ApplySettings { memory_bytes_max: 1 << 20, reserve_bytes: 0, newest: Level::NEWEST };
const WAL: WalSettings = WalSettings { segment_bytes: 64 << 10, reserve_bytes: 0 };

/// The head of each group's audit chain, in hexadecimal.
type AuditHeads = BTreeMap<GroupId, String>;

/// `log.tar.xz` has the requests of `scripts/releases/release_rules.py`, and nothing has purged its log.
pub(super) fn its_whole_log_replays(release: &Release) {
    let folder = release.scratch.path();
    release.record().unpack("log.tar.xz", folder);
    let replayed = replay_node(&folder.join("node-1"));
    assert_eq!(replayed.len(), if release.level < Level::GROUPS { 1 } else { 2 });
    assert!(!replayed[&GroupId::MAIN].has_snapshot, "a snapshot hides the first entries");
    assert!(replayed.values().all(|group| group.is_compared_at_end), "a store ends before its log");
}

pub(super) fn its_data_replays(release: &Release) {
    replay_data(release, &release.record());
}

pub(super) fn its_large_data_replays(release: &Release) {
    replay_data(release, &release.large_record());
}

/// The store of a killed node ends before its log. At the end of the log, the audit chains are those that the release showed.
fn replay_data(release: &Release, record: &Record) {
    let folder = release.scratch.path();
    record.unpack("data.tar.xz", folder);
    let heads = (1..=record.nodes).map(|id| {
        let groups = replay_node(&folder.join(format!("node-{id}")));
        groups.into_iter().map(|(group, replayed)| (group, replayed.audit_head)).collect()
    });
    let heads: Vec<AuditHeads> = heads.collect();
    let shown = shown_heads(&record.json("shown.json")["verify"]);
    // One node of a large record lags.
    let agreeing = heads.iter().filter(|heads| **heads == shown).count();
    assert!(agreeing > heads.len() / 2, "the release showed {shown:?}, and the replays give {heads:?}");
}

fn shown_heads(verified: &Value) -> AuditHeads {
    let head = |chain: &Value| {
        let group = chain["group"].as_u64().map_or(GroupId::MAIN, |group| GroupId(group as u32));
        (group, text(&chain["lastHash"]).to_owned())
    };
    items(&verified["groups"]).chain([verified]).map(head).collect()
}

/// The replay of one group.
struct Replayed {
    /// Whether it began with a snapshot, because the log lacks the first entries.
    has_snapshot: bool,
    /// Whether the store of the release had applied the whole log.
    is_compared_at_end: bool,
    /// At the end of the log.
    audit_head: String,
}

/// Moves the stores of a node away, and replays all of its groups.
fn replay_node(node: &Path) -> BTreeMap<GroupId, Replayed> {
    let (data, stored) = (node.join("data"), node.join("stored"));
    fs::create_dir(&stored).expect("a folder");
    for folder in ["apply", "stores"] {
        fs::rename(data.join(folder), stored.join(folder)).expect("the stores move");
    }
    let groups = files(&stored.join("apply"), "CURRENT-");
    let groups = groups.iter().map(|(_, number)| GroupId(number.parse().expect("the number of a group")));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
    runtime.block_on(async {
        let release = offline_host(&stored).expect("the stores open");
        let host = offline_host(&data).expect("the data opens");
        let mut replayed = BTreeMap::new();
        for group in groups {
            let expected =
                ApplyHandle::start(&release, group, APPLY, Default::default()).await.expect("the store opens").status();
            replayed.insert(group, replay_group(&host, &data, group, &expected).await);
        }
        replayed
    })
}

/// Replays a group into an empty store, and compares it with the release's store at the entry where that ends.
async fn replay_group(host: &Host, data: &Path, group: GroupId, expected: &ApplyStatus) -> Replayed {
    let wal = Wal::open(host, group, WAL, None).await.expect("the log opens");
    let has_snapshot = wal.purged().is_some();
    if !has_snapshot {
        for (snapshot, _) in files(&data.join("snapshot"), &format!("{group}-")) {
            fs::remove_file(snapshot).expect("the snapshot goes away");
        }
    }
    let snapshots = Snapshots::open(host, group).await.expect("the snapshots open");
    let apply = ApplyHandle::start(host, group, APPLY, Default::default()).await.expect("an empty store");
    assert_eq!(apply.status().applied, None);
    let storage = GroupStorage { wal, apply, snapshots };

    let stored = expected.applied.expect("the store of the release has a state");
    apply_log::<Runtime>(host, &storage, stored.index).await.expect("the log applies");
    assert_eq!(storage.apply.status(), *expected, "group {group} in {}", data.display());

    let last = storage.wal.last().expect("the log has entries");
    apply_log::<Runtime>(host, &storage, last.index).await.expect("the rest of the log applies");
    let audit_head = storage.apply.status().audit_head.iter().map(|byte| format!("{byte:02x}")).collect();
    Replayed { has_snapshot, is_compared_at_end: stored == last, audit_head }
}

/// The files of a folder whose names begin with a prefix, each with the rest of its name.
fn files(folder: &Path, prefix: &str) -> Vec<(PathBuf, String)> {
    // An archive may lack an empty folder.
    let entries = fs::read_dir(folder).into_iter().flatten().map(|entry| entry.expect("a file"));
    let found = entries.filter_map(|entry| {
        let rest = entry.file_name().to_str()?.strip_prefix(prefix)?.to_owned();
        Some((entry.path(), rest))
    });
    found.collect()
}
