//! Runs the commands of `sim`, and checks their exit codes, output and files.

use std::path::{Path, PathBuf};

use crate::program::{sim, text};
use serde_json::Value;
use sim_tests::schedule::{Fault, Schedule, What, When, Who, generate};
use tempfile::TempDir;

/// Runs the command. Its output must contain these texts.
#[track_caller]
pub fn expect(arguments: &[&str], code: i32, printed: &[&str]) -> String {
    let output = sim(arguments);
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
    for part in printed {
        assert!(text.contains(part), "{arguments:?} does not print {part:?}: {text}");
    }
    text
}

/// A second of operations without faults.
pub fn short() -> Schedule {
    Schedule { nodes: 1, ..crate::faults::ordinary(4) }
}

/// No node ever starts an election, so the cluster does not serve requests in time, which violates a law.
fn without_leader() -> Schedule {
    let mut schedule = Schedule { nodes: 3, ..short() };
    schedule.knobs.election_timeout_ms = (150_000, 300_000);
    schedule
}

pub fn file(folder: &TempDir, name: &str, schedule: &Schedule) -> String {
    let path = folder.path().join(name);
    std::fs::write(&path, schedule.print()).unwrap();
    text(&path)
}

/// The schedule in a file, with the commit of `short()`. The file must contain a commit.
fn kept(path: &Path) -> Schedule {
    let kept = Schedule::read(path).unwrap();
    assert_ne!(kept.commit, "");
    Schedule { commit: short().commit, ..kept }
}

fn lines(path: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(path).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn a_run_says_what_it_did_and_writes_what_it_is_asked_for() {
    let folder = TempDir::new().unwrap();
    let schedule = file(&folder, "short.json", &short());
    let in_folder = |name: &str| -> PathBuf { folder.path().join(name) };
    let (trace, window, saved) = (in_folder("trace"), in_folder("window"), in_folder("saved"));
    expect(
        &["run", "--schedule", &schedule, "--trace", &text(&trace), "--save-schedule", &text(&saved)],
        0,
        &["seed 4: 1 node,", "holds"],
    );
    assert_eq!(kept(&saved), short());
    let all = lines(&trace);
    let run = ["run", "--schedule", &schedule, "--json", "--checkpoints", "--events", "10..30"];
    let json = expect(&[&run[..], &["--trace", &text(&window)]].concat(), 0, &[]);
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!((&json["verdict"], &json["seed"]), (&"holds".into(), &4.into()));
    assert_eq!(json["events"], all.len());
    assert_eq!(json["checkpoints"].as_array().unwrap().len(), all.len().div_ceil(4_096));
    assert_eq!(lines(&window), all[10..30]);
}

#[test]
fn a_run_that_holds_fits_one_screen() {
    let folder = TempDir::new().unwrap();
    let crash = Fault { id: 1, when: When::AtMs(500), for_ms: Some(200), who: Who::Nodes(vec![2]), what: What::Crash };
    let schedule = file(&folder, "crash.json", &Schedule { nodes: 3, faults: vec![crash], ..short() });
    let parts = [
        "faults: 1\n",
        " s  crash: node 2, for 200 ms",
        " acknowledged, ",
        "scenes played: ",
        "  each response is one that the model allows",
        "\nholds\n  as a page: make sim-explain SCHEDULE=",
    ];
    let printed = expect(&["run", "--schedule", &schedule], 0, &parts);
    assert!(printed.lines().count() <= 50 && printed.lines().all(|line| line.len() <= 120), "{printed}");
}

#[test]
fn a_run_of_fleets_shows_what_became_of_their_values() {
    let mut schedule = generate(6_000_000_000_000_001);
    let fleets = schedule.fleets.as_mut().unwrap();
    fleets.leader_crashes_at = None;
    fleets.all.retain(|fleet| fleet.effect.is_none());
    fleets.all.truncate(1);
    let folder = TempDir::new().unwrap();
    let parts = [": 3 nodes, ", "  fleets: harmless values published (1)\n"];
    let printed = expect(&["run", "--schedule", &file(&folder, "fleet.json", &schedule)], 0, &parts);
    assert!(!printed.lines().next().unwrap().contains("client"), "{printed}");
}

#[test]
fn a_run_shows_how_long_its_faults_have_really_lasted() {
    let folder = TempDir::new().unwrap();
    let fault =
        |id, at_ms, what| Fault { id, when: When::AtMs(at_ms), for_ms: Some(2_000), who: Who::Nodes(vec![2]), what };
    let faults = vec![fault(1, 700, What::Crash), fault(2, 5_000, What::Pause)];
    let schedule =
        file(&folder, "late.json", &Schedule { nodes: 3, faults, disturbed_ms: 1_000, scenes: [].into(), ..short() });
    let printed = expect(&["run", "--schedule", &schedule], 0, &["faults: 1. Their moment never came: pause\n"]);
    let lasted = printed.split_once("crash: node 2, for ").unwrap().1.split_once(" ms").unwrap().0;
    assert!(lasted.parse::<u64>().unwrap().abs_diff(300) <= 20, "{printed}");
}

#[test]
fn a_violation_is_told_with_its_law_and_what_to_do_next() {
    let folder = TempDir::new().unwrap();
    let schedule = file(&folder, "mute.json", &without_leader());
    let printed = [
        "law: requests are served",
        "VIOLATED: node 1 does not",
        "repeat: make sim SCHEDULE=",
        "shrink: make",
        "explain: make",
    ];
    expect(&["run", "--schedule", &schedule], 1, &printed);
    expect(&["run", "--schedule", &schedule, "--all-laws"], 1, &["law: requests are served"]);
}

#[test]
fn what_cannot_be_run_is_the_harness_s_failure_and_what_does_not_end_is_inconclusive() {
    let folder = TempDir::new().unwrap();
    expect(&["run", "--schedule", &text(&folder.path().join("none.json"))], 2, &["none.json"]);
    expect(&["run"], 2, &["--seed"]);
    expect(&["run", "--seed", "1", "--trace", "/nowhere/trace"], 2, &["/nowhere/trace"]);
    let schedule = file(&folder, "mute.json", &without_leader());
    let trace = text(&folder.path().join("trace"));
    let ended = ["run", "--limit-s", "0", "--schedule", &schedule];
    expect(&ended, 3, &["inconclusive", "did not end", "repeat: make sim SCHEDULE="]);
    let json = expect(&[&ended[..], &["--json", "--trace", &trace]].concat(), 3, &[]);
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["verdict"], "did not end");
    assert!(json["conclusion"].as_str().unwrap().contains(&trace), "{json}");
}

#[test]
fn a_swarm_counts_its_seeds_and_says_what_it_did_not_run() {
    let folder = TempDir::new().unwrap();
    let json = folder.path().join("swarm.json");
    expect(
        &["swarm", "--seeds", "2", "--from", "5", "--json", &text(&json)],
        0,
        &[
            "2 seeds in",
            "2 holds",
            "times real time per core",
            "writes acknowledged",
            "points warm",
            "step and fault met",
        ],
    );
    let written: Value = serde_json::from_str(&std::fs::read_to_string(&json).unwrap()).unwrap();
    assert_eq!((&written["done"], &written["from"]), (&2.into(), &5.into()));
    expect(&["swarm", "--seeds", "2", "--fresh", "--time-budget", "0s"], 3, &["--from 20", "2 seeds were NOT RUN"]);
    let failures = folder.path().join("failures");
    let unending = ["swarm", "--seeds", "1", "--limit-s", "1", "--from", "2", "--failures", &text(&failures)];
    // On a fast machine, the seed may end within a second.
    if sim(&unending).status.code() == Some(3) {
        assert_eq!(kept(&failures.join("seed-2.json")), generate(2));
        assert!(!lines(&failures.join("seed-2.jsonl")).is_empty());
    }
    expect(&["swarm", "--seeds", "1", "--liveness", "--with", "consul"], 2, &["both liveness and consul"]);
    expect(&["swarm"], 2, &["--seeds"]);
}

#[test]
fn twins_are_equal() {
    let folder = TempDir::new().unwrap();
    let schedule = file(&folder, "short.json", &short());
    expect(&["twin", "--schedule", &schedule], 0, &["equal", "byte for byte"]);
}

#[test]
fn a_schedule_is_shrunk_to_what_breaks_the_law() {
    let folder = TempDir::new().unwrap();
    let cut = |id| {
        let what = What::Cut { holds: false, clients: false };
        Fault { id, when: When::AtMs(100 * id), for_ms: Some(100), who: Who::Nodes(vec![id]), what }
    };
    let from = Schedule { faults: (1..=3).map(cut).collect(), ..without_leader() };
    let (schedule, out) = (file(&folder, "mute.json", &from), text(&folder.path().join("small.json")));
    let run = ["shrink", "--schedule", &schedule, "--out", &out, "--time-budget", "1h", "--schedulers", "0"];
    expect(&run, 0, &["law: requests are served", "runs in", "explain: make sim-explain SCHEDULE="]);
    let small = kept(Path::new(&out));
    // Without the power loss at the end, it takes one cut to lose the first leader.
    assert!(small.faults.len() == 1 && small.scenes.is_empty() && small.nodes == 2, "{small:?}");
    assert_eq!(small.knobs.election_timeout_ms, (150_000, 300_000));
    expect(&["run", "--schedule", &out], 1, &["law: requests are served"]);
    let sound = file(&folder, "short.json", &short());
    expect(&["shrink", "--schedule", &sound, "--out", &out], 3, &["nothing to shrink"]);
}

#[test]
fn a_search_writes_its_failures_and_does_not_depend_on_the_jobs() {
    let folder = TempDir::new().unwrap();
    let [corpus, failures] = ["corpus", "failures"].map(|name| text(&folder.path().join(name)));
    let lines = [short(), without_leader()].map(|schedule| serde_json::to_string(&schedule).unwrap());
    std::fs::write(&corpus, lines.join("\n")).unwrap();
    let [one, other] = ["1", "2"].map(|jobs| {
        let search = ["search", "--runs", "2", "--corpus", &corpus, "--failures", &failures, "--jobs", jobs];
        let printed = expect(&search, 1, &["4 runs, 3 kept", "run 1: VIOLATED", " outcomes, in "]);
        printed.split(" outcomes, in ").next().unwrap().to_owned()
    });
    assert_eq!(one, other);
    expect(&["run", "--schedule", &format!("{failures}/search-1-1.json")], 1, &["VIOLATED"]);
    expect(&["search", "--runs", "1", "--with", "damage,members"], 2, &["no run has both damage and members"]);
}
