//! `sim schedule --like`, with the archive of a real cluster and with made-up ones.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use confman_core::wire::debug::{DebugEvent, DebugReplica, DebugReport};
use serde_json::{Value, json};
use sim_tests::schedule::{Feature, GroupChange, Schedule};
use tempfile::TempDir;

use crate::commands::{expect, file};
use crate::program::{sim, text};
use crate::skip::skip;
use crate::wait::wait_up_to;

/// Much longer than a cluster needs, because the machine may be busy.
const PATIENCE: Duration = Duration::from_secs(600);

/// The schedule for an archive, and the report about it.
#[track_caller]
fn like(archive: &str) -> (Schedule, String) {
    let output = sim(&["schedule", "--like", archive]);
    let report = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{report}");
    (Schedule::parse(&String::from_utf8_lossy(&output.stdout)).unwrap(), report)
}

fn changes(schedule: &Schedule) -> Vec<GroupChange> {
    schedule.groups.iter().flat_map(|plan| &plan.steps).map(|step| step.change.clone()).collect()
}

/// A `confman dev` that ends with its test.
struct Dev(Child);

impl Drop for Dev {
    fn drop(&mut self) {
        // SAFETY: kill(2) accesses no memory of this process. The child is not reaped yet, so its PID was not reused.
        unsafe { libc::kill(self.0.id() as libc::pid_t, libc::SIGTERM) };
        self.0.wait().expect("it is a child of this process");
    }
}

/// This test fails if `confman debug` and the reader of the simulator drift apart.
#[test]
fn the_archive_of_a_real_cluster_becomes_a_schedule_that_runs() {
    let Some(program) = std::env::var_os("CONFMAN_BIN") else {
        return skip("sim schedule --like with a real cluster: CONFMAN_BIN does not name the program");
    };
    let program = Path::new(&program).canonicalize().unwrap();
    let folder = TempDir::new().unwrap();
    let confman = |words: &str| {
        let mut command = Command::new(&program);
        command.args(words.split(' ')).current_dir(folder.path()).env_clear();
        command
    };
    let mut dev = confman("dev --demo --json --port 32400");
    let _dev = Dev(dev.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    let succeeds = |words: &str| {
        let output = confman(words).args(["--dev", "confman-data"]).output().unwrap();
        if output.status.success() { Ok(()) } else { Err(format!("{words}: {output:?}")) }
    };
    // The demo ends with its instances.
    wait_up_to(PATIENCE, "the demo", || succeeds("instances shop/prod --wait --min 4"));
    let archive = text(&folder.path().join("debug.tar.gz"));
    let (schedule, report) = wait_up_to(PATIENCE, "a complete archive with a split", || {
        // A repeat of a split that was done is refused.
        let split = succeeds("group split other");
        succeeds("debug debug.tar.gz")?;
        let (schedule, report) = like(&archive);
        let is_complete = ["the report of", "the features of", "the state of"].iter().all(|it| !report.contains(it));
        if is_complete && report.contains("groups: 2") {
            Ok((schedule, report))
        } else {
            Err(format!("{split:?} {report}"))
        }
    });

    assert_eq!((schedule.nodes, schedule.spares), (3, 0));
    assert_eq!(changes(&schedule), [GroupChange::Split("a/x".to_owned())]);
    assert_eq!((schedule.knobs.election_timeout_ms, schedule.knobs.snapshot_log_bytes), ((400, 600), 64 << 20));
    for feature in [Feature::Reviews, Feature::Parents, Feature::Secrets, Feature::Applications] {
        assert!(feature.is_in(&schedule), "{feature:?}: {report}");
    }
    assert!(!Feature::Consul.is_in(&schedule), "{report}");
    assert!(report.contains("the setting rollouts.leaderWait = 3s"), "{report}");
    for unexpected in ["the feature ", "the setting raft", "the setting http", "differs in"] {
        assert!(!report.contains(unexpected), "{report}");
    }
    expect(&["run", "--schedule", &file(&folder, "like.json", &schedule)], 0, &["3 nodes", "holds"]);
}

/// Writes a `.tar.gz` with these files.
fn pack(folder: &TempDir, files: &[(&str, Value)]) -> String {
    let unpacked = TempDir::new().unwrap();
    for (name, content) in files {
        let path = unpacked.path().join("debug").join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content.as_str().map_or_else(|| content.to_string(), str::to_owned)).unwrap();
    }
    let path = text(&folder.path().join("debug.tar.gz"));
    assert!(Command::new("tar").args(["-czf", &path, "."]).current_dir(&unpacked).status().unwrap().success());
    path
}

/// The voters 2, 5 and 7, and the learner 9. Only the first two have a report, and node 7 is down.
fn irregular_cluster() -> Vec<(&'static str, Value)> {
    let member = |node: u64| json!({ "node": node, "address": "", "url": "", "storage": "", "voter": node != 9, "reachable": node != 7, "groups": [] });
    let group = |group: u32, prefixes: &[&str], slots: &str, voters: [u64; 3]| json!({ "group": group, "state": "active", "prefixes": prefixes, "slots": slots, "voters": voters, "learners": [], "down": [] });
    let groups = [group(0, &[], "", [2, 5, 7]), group(1, &[], "0-40", [2, 5, 7]), group(2, &["shop"], "", [9, 2, 5])];
    let event =
        |kind: &str, time: &str| DebugEvent { kind: kind.to_owned(), time: time.to_owned(), ..Default::default() };
    let report = |heartbeat: &str, events: &[DebugEvent]| {
        let settings = json!({
            "raft.heartbeat": heartbeat, "raft.electionTimeoutMin": "1s", "raft.electionTimeoutMax": "2s",
            "raft.appendEntriesMax": 7, "raft.logEntriesKept": 9, "storage.segmentBytes": "64KiB",
            "storage.snapshotLogBytes": "128KiB", "storage.memoryBytes": 0, "history.retention": "1h",
            "history.maxBytes": "4KiB", "requests.followerWrites": "forward", "requests.writeTimeout": "9s",
            "requests.readTimeout": "5s",
        });
        let features = Some(["secrets", "novel"].map(str::to_owned).into());
        let replica =
            DebugReplica { group: 0, level: 4, log_time: String::new(), audit_events: 0, history_bytes: 0, features };
        json!(DebugReport {
            node: 0,
            version: String::new(),
            platform: String::new(),
            time: String::new(),
            settings: serde_json::from_value(settings).unwrap(),
            replicas: vec![replica],
            events: events.to_vec(),
            warnings: Vec::new(),
        })
    };
    let nodes = json!([
        { "folder": "node-2", "missing": {} },
        { "folder": "node-5", "missing": { "metrics.txt": "timeout" } },
        { "folder": "node-7", "missing": { "report.json": "refused", "metrics.txt": "refused" } },
    ]);
    let members = [2, 5, 7, 9].map(member);
    vec![
        ("manifest.json", json!({ "format": 1, "nodes": nodes })),
        ("status.json", json!({ "nodes": members, "groups": groups, "formats": { "level": 4 } })),
        ("node-2/report.json", report("100ms", &[event("start", "1"), event("stop", "2"), event("start", "3")])),
        ("node-2/metrics.txt", json!(r#"requests{route="/v1/kv/{*name}"} 1"#)),
        ("node-5/report.json", report("200ms", &[event("start", "1"), event("start", "4")])),
    ]
}

#[test]
fn the_report_names_all_that_the_schedule_lacks() {
    let folder = TempDir::new().unwrap();
    let (schedule, report) = like(&pack(&folder, &irregular_cluster()));
    assert_eq!((schedule.nodes, schedule.spares), (3, 1));
    let moved = GroupChange::Move { nth: 0, size: 3, to: vec![1, 2, 4] };
    assert_eq!(
        changes(&schedule),
        [GroupChange::Split("a/x".to_owned()), moved, GroupChange::SplitSlots("0-40".to_owned())]
    );
    let knobs = json!({
        "heartbeatMs": 100, "electionTimeoutMs": [1_000, 2_000], "appendEntriesMax": 7, "logEntriesKept": 9,
        "segmentBytes": 64 << 10, "snapshotLogBytes": 128 << 10, "followerWrites": "forward", "memoryBytes": 0,
        "history": { "retentionMs": 3_600_000, "bytes": 4 << 10 },
    });
    assert_eq!(json!(schedule)["knobs"], knobs);
    let expected = "\
voters: 3, learners: 1, groups: 3
features: secrets, consul, files, groups
not carried over:
  the feature novel
  the IDs of the nodes: node 2 is node 1, node 5 is node 2, node 7 is node 3, node 9 is node 4
  node-5 differs in raft.heartbeat: all nodes have the settings of node-2
  the setting requests.writeTimeout = 9s
  the namespaces of group 2: it has a/x instead
  format level 4: the cluster has the newest
  the report of node-7: refused
  a fault: node-5 was killed or lost its power before 4
  a fault: node-7 was down or cut off when the archive was made
";
    assert_eq!(report, expected);
}

#[test]
fn other_files_are_refused_with_the_reason() {
    let folder = TempDir::new().unwrap();
    let refuses = |path: &str, why: &str| expect(&["schedule", "--like", path], 2, &[path, why]);
    refuses(&text(&folder.path().join("absent")), "No such file");
    refuses(concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml"), "not an archive of `confman debug`");
    refuses(&pack(&folder, &[("notes", json!("text"))]), "no manifest.json");
    refuses(&pack(&folder, &[("manifest.json", json!({ "format": 2 }))]), "has format 2");
    refuses(&pack(&folder, &irregular_cluster()[..4]), "lacks node-5/report.json");
    let mut files = irregular_cluster();
    files[2].1["settings"]["raft.heartbeat"] = "soon".into();
    expect(&["schedule", "--like", &pack(&folder, &files)], 2, &["invalid raft.heartbeat"]);
    let archive = pack(&folder, &irregular_cluster());
    expect(&["schedule", "--like", &archive, "--with", "damage"], 2, &["only features of the workload"]);
    let bytes = std::fs::read(&archive).unwrap();
    std::fs::write(&archive, &bytes[..bytes.len() - 4]).unwrap();
    refuses(&archive, "not an archive");
}
