//! Commands do what a person expects, or say what they did instead.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::groups::{run, run_with};
use crate::support::dev::Dev;
use crate::support::{ADMIN, Cluster, SuchThat, binary, confman, printed, wait_for};

fn said(cluster: &Cluster, words: &str) -> String {
    printed(&run_with(&binary(), cluster, words), 0)
}

#[test]
fn set_keeps_the_type_unless_it_names_another() {
    let cluster = Cluster::start(1, "");
    let type_after = |words: &str| {
        let said = said(&cluster, &format!("set flags k {words}"));
        let entry: Value = serde_json::from_str(&run(&cluster, "get flags k -o json")).expect("JSON");
        (entry["type"].as_str().expect("a type").to_owned(), said.contains("the type changes from boolean to string"))
    };
    for (words, value_type, is_told) in [
        ("true", "string", false),
        ("true --type boolean", "boolean", false),
        ("false", "boolean", false),
        ("maybe --type string", "string", true),
        ("1 --type number", "number", false),
        ("2", "number", false),
        ("2 --type string", "string", false),
    ] {
        assert_eq!(type_after(words), (value_type.to_owned(), is_told), "{words}");
    }
}

#[test]
fn a_split_says_what_it_takes() {
    let cluster = Cluster::start(1, "");
    cluster.set("teams/payments/eu", "k", "v");
    let said = said(&cluster, "group split teams/payments teams/pay");
    assert!(said.contains("moves 1 entry in 1 namespace") && said.contains("no namespace teams/pay,"), "{said}");
    assert_eq!(said.matches("warning").count(), 1, "{said}");
}

#[test]
fn a_write_that_does_not_go_to_the_login_says_so() {
    let (cluster, folder) = (Cluster::start(1, ""), tempfile::tempdir().expect("a temporary folder"));
    let mut dev = Dev::spawn(&folder.path().join("confman-data"), 31_000, &["--json", "--nodes", "1"]);
    dev.json();
    let here = |words: &[&str], key: &str| {
        let mut command = Command::new(binary());
        command.args(words).current_dir(folder.path()).env_clear().env("HOME", folder.path()).env("CONFMAN_KEY", key);
        printed(&command.output().expect("the binary runs"), 0)
    };
    assert!(!here(&["set", "app", "k", "1"], "").contains("sent to"));
    assert!(
        here(&["login", "prod", "--address", cluster.url(1)], ADMIN).contains("still go to the `confman dev` cluster")
    );
    assert!(here(&["set", "app", "k", "2"], "").contains("not to the profile prod"));
    assert_eq!(here(&["get", "app", "k"], ""), "2");
}

#[test]
fn a_watch_reads_its_key_file_again() {
    let (cluster, folder) = (Cluster::start(1, ""), tempfile::tempdir().expect("a temporary folder"));
    let file = folder.path().join("key");
    fs::write(&file, run(&cluster, "key create old --grant reader:app")).expect("a file");
    let from = cluster.set("app", "k", "0").header("x-confman-version").to_owned();
    let mut command = Command::new(binary());
    command.args(["watch", "app", "--from", &from, "--address", cluster.url(1), "--key-file"]).arg(&file);
    let mut watch = command.stdout(Stdio::piped()).spawn().expect("the binary starts");
    let mut lines = BufReader::new(watch.stdout.take().expect("its output")).lines().map_while(Result::ok);
    cluster.set("app", "k", "1");
    let first = lines.next();
    fs::write(&file, run(&cluster, "key create new --grant reader:app")).expect("a file");
    run(&cluster, "key revoke old");
    cluster.set("app", "k", "2");
    let second = lines.next();
    watch.kill().and_then(|()| watch.wait()).expect("it ends");
    assert!(first.is_some_and(|line| line.ends_with("k\t1")) && second.is_some_and(|line| line.ends_with("k\t2")));
}

#[test]
fn the_admin_of_a_team_gets_no_foreign_principal_and_its_keys_are_named_at_its_end() {
    let cluster = Cluster::start(1, "");
    run(&cluster, "key create billing-2026 --principal billing --grant writer:b");
    let admin = run(&cluster, "key create a-admin --grant admin:a");
    let create = |name: &str, key: &str| {
        confman(&["key", "create", name, "--grant", "admin:a", "--address", cluster.url(1), "--key", key.trim()])
    };
    for name in ["billing", "admin@test", "confman"] {
        assert!(printed(&create(name, &admin), 3).contains("the principal of another API key"), "{name}");
    }
    let child = String::from_utf8(create("child", &admin).stdout).expect("a secret");
    printed(&create("grandchild", &child), 0);
    let revoked: Value = serde_json::from_str(&run(&cluster, "key revoke a-admin -o json")).expect("JSON");
    assert_eq!(revoked["createdKeys"], json!(["child", "grandchild"]));
}

#[test]
fn a_key_expires_also_without_a_majority() {
    let mut cluster = Cluster::start(2, "");
    cluster.set("app", "k", "v");
    let [short, long] = [("short", "20s"), ("long", "1h")]
        .map(|(name, time)| run(&cluster, &format!("key create {name} --grant reader:app --expires {time}")));
    let left = cluster.wait_ready();
    cluster.node(3 - left).kill();
    let url = format!("{}/api/v1/config/app/k", cluster.url(left));
    let status = |key: &str| cluster.http.stale().get(&url, Some(key.trim())).expect("an answer").status;
    wait_for("the key to be refused", || status(&short).such_that(|status| [401, 503].contains(status)));
    assert_eq!(status(&long), 200);
}

#[test]
fn an_error_quotes_at_most_a_line() {
    let cluster = Cluster::start(1, "");
    let body = json!({ "value": "1", "x".repeat(100_000): 1 }).to_string();
    let answer =
        cluster.http.put(&format!("{}/api/v1/config/a/k", cluster.url(1)), Some(ADMIN), &body).expect("an answer");
    let mut problem = answer.expect(400).json();
    let cause = problem.as_object_mut().and_then(|members| members.remove("cause")).expect("a cause");
    assert!(problem["detail"].as_str().expect("a detail").starts_with(cause.as_str().expect("a text")));
    assert!(problem.to_string().len() < 800);
    let said = printed(&confman(&["inspect", "\x1b[2J"]), 2) + &printed(&confman(&["\x1b[2J"]), 2);
    assert!(!said.contains('\x1b') && said.contains("u001b[2J"), "{said:?}");
}
