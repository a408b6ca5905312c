//! Each fault that is aimed at a request has its rare outcome, and all laws hold.

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{sim, text};

/// A fault that waits for a request of a class at a point.
fn aimed(from_ms: u64, point: &str, class: &str, rare: Value) -> Value {
    let at = json!({ "point": point, "node": "any", "fromMs": from_ms, "during": class });
    json!({ "id": from_ms, "when": { "at": at }, "forMs": 3_000, "who": "there", "what": { "rare": rare } })
}

/// Runs a few clients on so many nodes, and checks that the run has these outcomes.
#[track_caller]
fn has(nodes: u64, write_timeout_ms: u64, faults: &[Value], outcomes: &[&str]) {
    let schedule = json!({
        "version": 4, "commit": "unknown", "seed": 1, "nodes": nodes, "disturbedMs": 4_000, "faults": faults,
        "expect": "holds", "dense": true,
        "knobs": {
            "heartbeatMs": 50, "electionTimeoutMs": [150, 300], "appendEntriesMax": 64, "logEntriesKept": 0,
            "segmentBytes": 16_384, "snapshotLogBytes": 2_048, "followerWrites": "redirect",
            "history": { "retentionMs": 1_000, "bytes": 1_024 }, "writeTimeoutMs": write_timeout_ms,
        },
        "workload": {
            "clients": 3, "patienceMs": 300, "namespaces": 1, "keys": 6, "firstEntries": 6, "valueBytes": 32,
            "pauseMs": 120, "mix": { "set": 1, "list": 1 }, "shares": { "idempotencyKey": 100 },
        },
        "network": { "delayUs": [100, 1_500] },
        "disk": { "accessUs": [5, 60], "syncUs": [50, 300], "storeBreaks": 0.0, "storeEmpties": 0.0 },
    });
    let folder = TempDir::new().unwrap();
    let file = text(&folder.path().join("schedule.json"));
    std::fs::write(&file, schedule.to_string()).unwrap();
    let ran = sim(&["run", "--json", "--schedule", &file]);
    let printed = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success(), "{printed}");
    for outcome in outcomes {
        assert!(printed.contains(outcome), "no {outcome:?} in {printed}");
    }
}

#[test]
fn writes_are_executed_or_discarded_and_their_clients_do_not_learn_that() {
    let faults = [
        aimed(100, "entrySent", "write", json!("lostResponse")),
        aimed(500, "entrySent", "write", json!("timeout")),
        aimed(2_300, "entrySent", "write", json!("discarded")),
    ];
    has(3, 700, &faults, &["its response was lost", "got 504 from its leader", "truncated a write, which was lost"]);
}

#[test]
fn a_leader_drops_an_entry_that_is_committed() {
    let faults = [aimed(100, "entrySent", "write", json!("discardedAndCommitted"))];
    has(3, 5_000, &faults, &["a snapshot replaced a waiting write on its leader"]);
    has(5, 5_000, &faults, &["a leader truncated a write, which was committed"]);
}

#[test]
fn the_floor_passes_a_page() {
    let faults = [aimed(100, "requestSent", "page", json!({ "held": { "until": "floor", "requests": 1 } }))];
    has(3, 5_000, &faults, &["the floor passed a list between its pages"]);
}
