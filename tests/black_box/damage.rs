//! Flipped bytes and truncated files. A node may recover, rebuild its state, or stop with an error that names the
//! file, the offset and what to do. It must never serve wrong data.

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::{ADMIN, Cluster, confman, entry_url, wait_for};

const SETTINGS: &str =
    "[raft]\nlogEntriesKept = 10\n[storage]\nsegmentBytes = \"64KiB\"\nsnapshotLogBytes = \"128KiB\"\n";
const KEYS: u64 = 120;

#[derive(Clone, Copy, Debug)]
enum Harm {
    /// Flips one bit in the middle of the used part.
    FlipMiddle,
    /// Flips one bit close to the end of the used part.
    FlipEnd,
    /// Truncates the file to half of its used part.
    Cut,
}

#[test]
fn damaged_files_never_give_wrong_data() {
    let mut cluster = Cluster::start_for_failover(3, SETTINGS);
    for n in 0..KEYS {
        cluster.set("app", &format!("key-{n}"), &value(n));
    }
    let victim = cluster.follower();
    cluster.get(victim, "app", "key-0").expect("an answer").expect(200);
    cluster.wait_snapshot(victim);
    cluster.node(victim).kill();
    let data = cluster.node(victim).data.clone();
    let pristine = data.with_file_name("pristine");
    copy(&data, &pristine);
    let files = files_of(&pristine);
    let has = |part: &str| files.iter().any(|file| file.to_string_lossy().contains(part));
    assert!(has("log/") && has("snapshot/"), "the test harms logs and snapshots: {files:?}");

    let (mut stopped, mut recovered) = (0, 0);
    for file in &files {
        for harm in [Harm::FlipMiddle, Harm::FlipEnd, Harm::Cut] {
            fs::remove_dir_all(&data).expect("the old data goes away");
            copy(&pristine, &data);
            if !inflict(&data.join(file), harm) {
                continue;
            }
            let case = format!("{harm:?} of {}", file.display());
            match run_harmed(&mut cluster, victim, &case) {
                Outcome::AskedForRestart => {
                    assert!(matches!(run_harmed(&mut cluster, victim, &case), Outcome::Recovered), "{case}");
                }
                Outcome::Stopped => stopped += 1,
                Outcome::Recovered => recovered += 1,
            }
        }
    }
    eprintln!("damage: recovered {recovered}, stopped {stopped}");
    assert!(stopped > 0 && recovered > 0, "both ways were tried: recovered {recovered}, stopped {stopped}");

    // The node still works with its undamaged data.
    fs::remove_dir_all(&data).expect("the old data goes away");
    copy(&pristine, &data);
    cluster.node(victim).run();
    cluster.wait_ready();
    cluster.converge();
}

/// Without other nodes, whatever is lost shows.
#[test]
fn a_node_without_one_of_its_files_is_right_or_stops() {
    let mut cluster = Cluster::start(1, SETTINGS);
    // Each stop writes a table, and the rows of later ones must win.
    for round in 0..3 {
        for n in (0..KEYS).step_by(7) {
            cluster.set("app", &format!("key-{n}"), &if round == 2 { value(n) } else { "old".repeat(1000) });
        }
        if round == 2 {
            cluster.wait_snapshot(1);
        }
        cluster.set("app", "gone", "old");
        cluster.node(1).stop();
        if round < 2 {
            cluster.node(1).run();
        }
    }
    let data = cluster.node(1).data.clone();
    let pristine = data.with_file_name("pristine");
    copy(&data, &pristine);
    for file in files_of(&pristine) {
        for is_removed in [true, false] {
            fs::remove_dir_all(&data).expect("the old data goes away");
            copy(&pristine, &data);
            let harmed = data.join(&file);
            if is_removed { fs::remove_file(harmed) } else { fs::write(harmed, "") }.expect("a harmed file");
            let case = format!("{} {}", if is_removed { "removing" } else { "emptying" }, file.display());
            let inspected = confman(&["inspect", data.to_str().expect("a plain path")]);
            let is_journal = file.extension().is_some_and(|end| end == "jnl");
            assert!(!(is_removed && is_journal && inspected.status.success()), "{case}");
            let mut outcome = run_harmed(&mut cluster, 1, &case);
            if matches!(outcome, Outcome::AskedForRestart) {
                outcome = run_harmed(&mut cluster, 1, &case);
            }
            if !matches!(outcome, Outcome::Recovered) {
                assert!(!inspected.status.success(), "{case}: the node stops, but `inspect` finds nothing");
                continue;
            }
            cluster.node(1).run();
            cluster.wait_ready();
            let gone = entry_url(cluster.url(1), "app", "gone");
            cluster.http.stale().delete(&gone, Some(ADMIN)).expect("an answer").expect(204);
            cluster.node(1).stop();
            cluster.node(1).run();
            cluster.wait_ready();
            check_reads(&cluster, 1, &case);
            assert_eq!(cluster.get_stale(1, "app", "gone").expect("an answer").status, 404, "{case}");
            cluster.node(1).kill();
        }
    }
}

fn value(n: u64) -> String {
    format!("{n}-{}", "v".repeat(3000))
}

enum Outcome {
    AskedForRestart,
    Stopped,
    Recovered,
}

/// Starts the node. All its responses must be correct. In the end, it must serve everything, or stop and log the
/// reason.
fn run_harmed(cluster: &mut Cluster, victim: u64, case: &str) -> Outcome {
    let _ = fs::remove_file(&cluster.node(victim).log);
    cluster.node(victim).run();
    let outcome = wait_for(&format!("the node to be ready or to end after {case}"), || {
        if let Some(status) = cluster.node(victim).ended() {
            let log = cluster.node(victim).log_text();
            assert!(!status.success(), "{case}: it ended as if all were well:\n{log}");
            assert!(!log.contains("panicked at"), "{case}: a panic is no way to say it:\n{log}");
            let says = log.to_lowercase();
            if says.contains("start the node again: it rebuilds") {
                return Ok(Outcome::AskedForRestart);
            }
            if says.contains("replace") || says.contains("restore") {
                return Ok(Outcome::Stopped);
            }
            panic!("{case}: it stopped without saying what to do:\n{log}");
        }
        check_reads(cluster, victim, case);
        cluster.leader_seen_by(victim).map(|_| Outcome::Recovered)
    });

    if matches!(outcome, Outcome::Recovered) {
        check_reads(cluster, victim, case);
        if cluster.node(victim).is_running() {
            cluster.node(victim).kill();
        }
    }
    outcome
}

/// A node may refuse to respond, but it must not return a wrong value or miss an entry.
fn check_reads(cluster: &Cluster, victim: u64, case: &str) {
    for n in (0..KEYS).step_by(7) {
        let Ok(answer) = cluster.get_stale(victim, "app", &format!("key-{n}")) else { return };
        match answer.status {
            200 => assert_eq!(answer.value(), Some(value(n)), "{case}: a wrong value"),
            404 => panic!("{case}: key-{n} is not found"),
            status => assert!(status >= 500, "{case}: {status} {}", answer.body),
        }
    }
}

/// Damages a file. Returns false if the file contains nothing.
fn inflict(file: &Path, harm: Harm) -> bool {
    let mut bytes = fs::read(file).expect("a file to harm");
    let used = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    if used == 0 {
        return false;
    }
    match harm {
        Harm::FlipMiddle => bytes[used / 2] ^= 0x10,
        Harm::FlipEnd => bytes[used.saturating_sub(24)] ^= 0x10,
        Harm::Cut => bytes.truncate(used / 2),
    }
    fs::write(file, bytes).expect("a harmed file");
    true
}

/// The relative paths of all files below a folder, sorted. The lock file is left out, because it is empty.
fn files_of(folder: &Path) -> Vec<PathBuf> {
    let (mut files, mut folders) = (Vec::new(), vec![folder.to_owned()]);
    while let Some(next) = folders.pop() {
        for entry in fs::read_dir(next).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.file_name().is_some_and(|name| !name.eq_ignore_ascii_case("lock")) {
                files.push(path.strip_prefix(folder).expect("a path below").to_owned());
            }
        }
    }
    files.sort();
    files
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder");
    for entry in fs::read_dir(from).expect("a folder") {
        let path = entry.expect("an entry").path();
        let target = to.join(path.file_name().expect("a name"));
        if path.is_dir() {
            copy(&path, &target);
        } else {
            fs::copy(&path, &target).expect("a copy");
        }
    }
}
