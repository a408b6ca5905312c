//! `--goal` of a run, a search and a shrink.

use std::path::Path;

use sim_tests::schedule::{Fault, Schedule, What, When, Who};
use tempfile::TempDir;

use crate::commands::{expect, file, short};
use crate::program::text;

/// One node and a few sets, without scenes.
fn cheap() -> Schedule {
    Schedule { is_dense: true, scenes: [].into(), disturbed_ms: 600, ..short() }
}

#[test]
fn a_run_is_the_same_with_a_goal_and_says_whether_it_reaches_it() {
    let folder = TempDir::new().unwrap();
    let schedule = file(&folder, "cheap.json", &cheap());
    let run = |goal: &[&str], code, printed| {
        let output = expect(&[&["run", "--schedule", &schedule], goal].concat(), code, printed);
        output.lines().next().unwrap().split_once(", hash ").unwrap().1.to_owned()
    };
    let hash = run(&[], 0, &["holds"]);
    assert_eq!(run(&["--goal", "leader"], 0, &["holds", "goal REACHED at", "node 1 logs: ", "GOAL=leader"]), hash);
    assert_eq!(run(&["--goal", "-no \"such\" $line"], 3, &["holds", "NOT REACHED: no node logged"]), hash);
    assert_eq!(run(&["--goal", "quota-exceeded"], 3, &["NOT REACHED: no client got the problem"]), hash);
    expect(&["run", "--schedule", &schedule, "--goal", " "], 2, &["cannot be empty"]);
}

#[test]
fn a_search_varies_a_schedule_until_a_client_gets_the_slug() {
    let folder = TempDir::new().unwrap();
    let schedule = file(&folder, "cheap.json", &cheap());
    let found = text(&folder.path().join("found"));
    let search =
        ["search", "--schedule", &schedule, "--failures", &found, "--jobs", "1", "--goal", "precondition-failed"];
    // The schedule itself has no conditions.
    expect(&[&search[..], &["--runs", "0"]].concat(), 3, &["1 runs", "NOT REACHED"]);
    let printed = expect(&[&search[..], &["--runs", "200"]].concat(), 0, &["gets precondition-failed from node 1"]);
    let path = printed.split_once("repeat: make sim SCHEDULE=").unwrap().1;
    let path = path.split_once(" GOAL=precondition-failed\n").unwrap().0;
    let varied = Schedule::read(Path::new(path)).unwrap();
    assert_eq!((varied.nodes, varied.knobs), (1, cheap().knobs));
    expect(&["run", "--schedule", path, "--goal", "precondition-failed"], 0, &["goal REACHED"]);
}

#[test]
fn a_search_warns_of_a_mistyped_slug_before_it_reads_its_schedule() {
    let folder = TempDir::new().unwrap();
    let missing = text(&folder.path().join("missing.json"));
    let search = ["search", "--schedule", &missing, "--runs", "0", "--goal", "no-laeder"];
    expect(&search, 2, &["searched as log text. The nearest slug is no-leader"]);
}

#[test]
fn a_schedule_is_shrunk_to_the_fault_that_reaches_the_goal() {
    let folder = TempDir::new().unwrap();
    let fault = |id, what| Fault { id, when: When::AtMs(50 * id), for_ms: Some(20), who: Who::All, what };
    let from = Schedule { faults: vec![fault(1, What::Pause), fault(2, What::FailedSync)], ..cheap() };
    let schedule = file(&folder, "from.json", &from);
    let out = text(&folder.path().join("small.json"));
    let shrink = ["shrink", "--schedule", &schedule, "--out", &out, "--time-budget", "1h", "--schedulers", "0"];
    expect(&[&shrink[..], &["--goal", "fatal error"]].concat(), 0, &["node 1 stops itself: "]);
    let small = Schedule::read(Path::new(&out)).unwrap();
    assert_eq!(Vec::from_iter(small.faults.into_iter().map(|fault| fault.what)), [What::FailedSync]);
    expect(&[&shrink[..], &["--goal", "no such line"]].concat(), 3, &["NOT REACHED", "nothing to shrink"]);
}
