//! `confman import`: formats, transactions, and correct reports after an interruption.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use tempfile::TempDir;

use crate::cli::{addresses, confman, expect_code, run};
use crate::support::gate::Gate;
use crate::support::{ADMIN, Cluster, node};

/// A file with one line per value, with the keys 0000, 0001 and so on.
fn file(values: &[&str]) -> (TempDir, String) {
    let mut lines = String::new();
    for (n, value) in values.iter().enumerate() {
        writeln!(lines, r#"{{"namespace":"app","key":"{n:04}","type":"string","value":"{value}"}}"#).expect("text");
    }
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("all.ndjson");
    std::fs::write(&path, lines).expect("a file");
    let path = path.to_str().expect("UTF-8").to_owned();
    (folder, path)
}

/// Lets the first transactions of an import with values of a megabyte pass.
const GATE_BYTES: u64 = 3_500_000;

fn import(addresses: &str, file: &str) -> Child {
    let mut command = confman(addresses, ADMIN, &["import", file]);
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs")
}

fn listed(cluster: &Cluster) -> usize {
    run(confman(&addresses(cluster), ADMIN, &["list", "app", "--consistency", "linearizable"]), 0).lines().count()
}

#[test]
fn an_import_uses_transactions_and_continues_if_stdout_is_closed() {
    let cluster = Cluster::start(3, "");
    let (_folder, all) = file(&["x"; 1300]);
    // Like `| head -n 1`.
    let mut child = import(&addresses(&cluster), &all);
    let mut first = String::new();
    BufReader::new(child.stdout.take().expect("its output")).read_line(&mut first).expect("a line");
    assert_eq!(first, "created\tapp\t0000\n");
    expect_code(&child.wait_with_output().expect("it ends"), 0);
    assert_eq!(listed(&cluster), 1300);
    let events = cluster.pages(cluster.wait_ready(), "/audit/app");
    let revisions: BTreeSet<&str> =
        events.iter().map(|event| event["revision"].as_str().expect("a revision")).collect();
    assert_eq!(revisions.len(), 3, "1300 entries are three transactions");
}

#[test]
fn an_interrupted_import_reports_its_progress_and_can_be_continued() {
    let cluster = Cluster::start(1, "");
    let value = "x".repeat(1_000_000);
    let (_folder, all) = file(&[value.as_str(); 16]);
    let gate = Gate::before(cluster.url(1), GATE_BYTES);
    let mut child = import(&gate.url, &all);
    let mut output = BufReader::new(child.stdout.take().expect("its output"));
    output.read_line(&mut String::new()).expect("a line");
    node::signal(child.id(), libc::SIGINT);
    gate.open();
    let told = 1 + output.lines().count();
    let output = child.wait_with_output().expect("it ends");
    expect_code(&output, 130);
    let error = String::from_utf8(output.stderr).expect("text");
    assert!(
        error.contains(&format!("interrupted by SIGINT\nerror: {told} of 16 changes were made\n")),
        "{told} {error}"
    );
    assert!(told < 16);
    assert_eq!(listed(&cluster), told);
    assert_eq!(run(confman(&addresses(&cluster), ADMIN, &["import", &all]), 0).lines().count(), 16 - told);
    assert_eq!(listed(&cluster), 16);
}

#[test]
fn an_invalid_key_is_reported_before_anything_is_written() {
    let cluster = Cluster::start(1, "");
    let (folder, all) = file(&["x"; 600]);
    let lines = std::fs::read_to_string(&all).expect("a file").replace("\"0520\"", "\"../0520\"");
    let bad = folder.path().join("bad.ndjson");
    std::fs::write(&bad, lines).expect("a file");
    let output = import(&addresses(&cluster), bad.to_str().expect("UTF-8")).wait_with_output().expect("it ends");
    expect_code(&output, 2);
    let error = String::from_utf8(output.stderr).expect("text");
    assert!(error.starts_with("error: line 521: \"../0520\": a key has no "), "{error}");
    assert_eq!((output.stdout.len(), listed(&cluster)), (0, 0));
}

#[test]
fn prune_keeps_entries_that_others_change() {
    let cluster = Cluster::start(1, "");
    for key in ["old/1", "old/2", "old/3"] {
        cluster.set("app", key, "x");
    }
    // Deletes come last, in the transaction with the twelfth entry.
    let value = "x".repeat(1_000_000);
    let (_folder, all) = file(&[value.as_str(); 12]);
    let gate = Gate::before(cluster.url(1), GATE_BYTES);
    let mut command = confman(&gate.url, ADMIN, &["import", "--prune", &all]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs");
    let mut output = BufReader::new(child.stdout.take().expect("its output"));
    output.read_line(&mut String::new()).expect("a line");
    cluster.set("app", "old/2", "new");
    run(confman(&addresses(&cluster), ADMIN, &["delete", "app", "old/3"]), 0);
    gate.open();
    let told: Vec<String> = output.lines().map(|line| line.expect("a line")).collect();
    expect_code(&child.wait_with_output().expect("it ends"), 0);
    assert_eq!(told[10..], ["kept\tapp\told/2", "created\tapp\t0011", "deleted\tapp\told/1"]);
    assert_eq!(listed(&cluster), 13);
}

#[test]
fn a_yaml_file_is_imported_and_its_invalid_entries_are_listed() {
    let cluster = Cluster::start(1, "");
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("application.yaml");
    // With a byte order mark and CRLF, as Windows editors save it.
    let text = "\u{feff}db:\r\n  url: postgres://db-1\r\n  pool: 10\r\nroutes//0: x\r\n";
    std::fs::write(&path, text).expect("a file");
    let import = |options: &[&str]| {
        let arguments = [&["import", path.to_str().expect("UTF-8"), "--namespace", "app"], options].concat();
        confman(&addresses(&cluster), ADMIN, &arguments).output().expect("it runs")
    };
    let refused = import(&[]);
    let error = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(refused.status.code() == Some(2) && error.contains("line 4: ") && error.contains("segment"), "{error}");
    assert_eq!(listed(&cluster), 0);
    let done = import(&["--skip-invalid", "--prefix", "p/"]);
    assert_eq!(String::from_utf8_lossy(&done.stdout), "created\tapp\tp/db.url\ncreated\tapp\tp/db.pool\n");
    let error = String::from_utf8_lossy(&done.stderr).into_owned();
    assert!(error.contains("line 4: ") && error.contains("2 changes"), "{error}");
    // The invalid entries would count as missing from the file.
    let pruned = import(&["--skip-invalid", "--prune"]);
    let error = String::from_utf8_lossy(&pruned.stderr).into_owned();
    assert!(pruned.status.code() == Some(2) && error.contains("omit --prune"), "{error}");
    assert_eq!(listed(&cluster), 2);
    let file = run(confman(&addresses(&cluster), ADMIN, &["export", "app", "--format", "yaml"]), 0);
    assert_eq!(file, "p/db.pool: 10\np/db.url: \"postgres://db-1\"\n");
    // The output of `list` can be imported.
    let json = run(confman(&addresses(&cluster), ADMIN, &["-o", "json", "list", "app"]), 0);
    std::fs::write(folder.path().join("list.json"), json).expect("a file");
    let list = folder.path().join("list.json");
    let arguments = ["import", list.to_str().expect("UTF-8"), "--namespace", "copy"];
    assert_eq!(run(confman(&addresses(&cluster), ADMIN, &arguments), 0).lines().count(), 2);
}

#[test]
fn only_exported_entries_may_have_duplicate_keys() {
    let cluster = Cluster::start(1, "");
    let folder = tempfile::tempdir().expect("a folder");
    let (old, new) = (folder.path().join("old.ndjson"), folder.path().join("new.json"));
    let value = r#"{\"a\":1,\"a\":2}"#;
    let line = format!("{{\"namespace\":\"app\",\"key\":\"k\",\"type\":\"json\",\"value\":\"{value}\"}}\n");
    std::fs::write(&old, &line).expect("a file");
    std::fs::write(&new, r#"{"k":[{"a":1,"a":2}]}"#).expect("a file");
    let command = |arguments: &[&str]| confman(&addresses(&cluster), ADMIN, arguments);
    let import = |file: &std::path::Path| command(&["import", file.to_str().expect("UTF-8"), "--namespace", "app"]);
    run(command(&["set", "app", "k", r#"{"a":1,"a":2}"#, "--type", "json"]), 3);
    run(import(&new), 2);
    assert_eq!(run(import(&old), 0), "created\tapp\tk\n");
    assert_eq!(run(command(&["export", "app"]), 0), line);
    run(command(&["set", "app", "k", "1"]), 0);
    let history = run(command(&["history", "app", "k"]), 0);
    let first = history.lines().last().and_then(|line| line.split('\t').next()).expect("a revision");
    run(command(&["rollback", "app", "k", first]), 0);
    assert_eq!(run(command(&["get", "app", "k"]), 0), r#"{"a":1,"a":2}"#);
}

#[test]
fn every_export_format_can_be_imported() {
    let cluster = Cluster::start(1, "");
    cluster.set("app", "db.url", "postgres://db-1");
    cluster.set("app", "mode", "it's on");
    let folder = tempfile::tempdir().expect("a folder");
    let command = |arguments: &[&str]| confman(&addresses(&cluster), ADMIN, arguments);
    for format in ["env", "dotenv", "properties", "yaml", "json", "ini", "consul", "etcd", "azure", "kubernetes"] {
        let file = folder.path().join("file");
        std::fs::write(&file, run(command(&["export", "app", "--format", format]), 0)).expect("a file");
        let file = file.to_str().expect("UTF-8");
        let copy = format!("copy/{format}");
        run(command(&["import", file, "--format", format, "--namespace", &copy]), 0);
        let listed = run(command(&["list", &copy]), 0);
        let cells = |line: &str| line.split('\t').map(str::to_owned).collect::<Vec<_>>();
        let read: Vec<_> = listed.lines().map(cells).map(|cells| (cells[0].clone(), cells[5].clone())).collect();
        let keys = if format.ends_with("env") { ["DB_URL", "MODE"] } else { ["db.url", "mode"] };
        let expected = [(keys[0], "postgres://db-1"), (keys[1], "it's on")];
        assert_eq!(read, expected.map(|(key, value)| (key.to_owned(), value.to_owned())), "{format}");
    }
}

#[test]
fn labels_are_set_found_exported_and_imported() {
    let cluster = Cluster::start(1, "");
    let confman = |arguments: &[&str]| run(confman(&addresses(&cluster), ADMIN, arguments), 0);
    confman(&["set", "app", "routes[0].id", "a", "--label", "env:prod", "--label", "team:x: y"]);
    confman(&["set", "app", "plain", "b"]);
    // A write without labels keeps them.
    confman(&["set", "app", "routes[0].id", "c"]);
    let keys = |label: &str| confman(&["list", "app", "--label", label, "--show-labels"]);
    assert!(keys("env:prod").ends_with("\tc\tenv:prod, team:x: y\n"), "{}", keys("env:prod"));
    assert_eq!(keys("env:test"), "");
    let exported = confman(&["export", "app"]);
    confman(&["set", "app", "routes[0].id", "c", "--no-labels"]);
    assert_eq!(keys("env"), "");
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("all.ndjson");
    std::fs::write(&file, &exported).expect("a file");
    let file = file.to_str().expect("UTF-8");
    assert_eq!(confman(&["import", file]), "updated\tapp\troutes[0].id\n");
    assert_eq!(confman(&["import", file]), "");
    assert_eq!(confman(&["export", "app"]), exported);
}
