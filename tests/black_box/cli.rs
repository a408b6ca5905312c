//! The commands that call the client: their effects, output formats and exit codes.

use std::io::Write;
use std::net::TcpListener;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use crate::support::dev::Dev;
use crate::support::network::Network;
use crate::support::{ADMIN, Cluster, READER, SuchThat, binary, wait_for};

/// A command with an API key and the addresses of a cluster. It does not know the writes of earlier commands. So with
/// several addresses a read is linearizable, unless it names its own consistency.
pub fn confman(addresses: &str, key: &str, arguments: &[&str]) -> Command {
    let (name, rest) = arguments.split_first().expect("a command");
    let is_read = ["get", "list", "audit", "run"].contains(name);
    let mut command = Command::new(binary());
    command.arg(name);
    if is_read && addresses.contains(',') && !rest.contains(&"--consistency") {
        command.args(["--consistency", "linearizable"]);
    }
    command.args(rest).env("CONFMAN_ADDRESS", addresses).env("CONFMAN_KEY", key).env_remove("CONFMAN_DEV");
    command.stdin(Stdio::null());
    command
}

pub fn addresses(cluster: &Cluster) -> String {
    cluster.urls().join(",")
}

/// Runs a command that must exit with this code, and returns its stdout.
#[track_caller]
pub fn run(mut command: Command, code: i32) -> String {
    let output = command.output().expect("the binary runs");
    expect_code(&output, code);
    String::from_utf8(output.stdout).expect("UTF-8")
}

#[track_caller]
pub fn expect_code(output: &Output, code: i32) {
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{error}");
    assert!(!error.contains("panicked"), "{error}");
    // A command prints this note after one second.
    let error = error.trim_start_matches("confman: no response yet, still trying (see --timeout)\n");
    assert_eq!(error.starts_with("error: "), code != 0, "{error:?}");
}

#[test]
fn history_diff_rollback_export_and_import() {
    let cluster = Cluster::start(3, "");
    // `history`, `diff` and `export` have no option for their consistency, so all commands ask the leader.
    let leader = cluster.url(cluster.wait_ready()).to_owned();
    let admin = |arguments: &[&str]| run(confman(&leader, ADMIN, arguments), 0);
    admin(&["set", "past", "a/k", "one"]);
    admin(&["set", "past", "a/k", "two"]);
    admin(&["set", "past", "limits", "[1]", "--type", "json"]);
    admin(&["delete", "past", "a/k"]);
    run(confman(&leader, READER, &["get", "past", "a/k"]), 1);

    let history = admin(&["history", "past", "a/k"]);
    let rows: Vec<Vec<&str>> = history.lines().map(|line| line.split('\t').collect()).collect();
    assert_eq!(
        rows.iter().map(|row| (row[3], row[6])).collect::<Vec<_>>(),
        [("deleted", ""), ("set", "two"), ("set", "one")]
    );
    let (first, deleted) = (rows[2][0], rows[0][0]);
    assert_eq!(admin(&["history", "past", "a/k", "--limit", "1"]).lines().count(), 1);
    run(confman(&leader, READER, &["history", "past", "never"]), 1);
    assert_eq!(admin(&["get", "past", "a/k", "--at", first]), "one");
    run(confman(&leader, READER, &["get", "past", "a/k", "--at", deleted]), 1);
    run(confman(&leader, READER, &["get", "past", "a/k", "--at", "lately"]), 2);
    assert_eq!(admin(&["diff", "past", "--from", first]), "removed\ta/k\tone\t\nadded\tlimits\t\t[1]\n");
    assert_eq!(admin(&["diff", "past", "--from", deleted]), "");

    let rolled = admin(&["rollback", "past", "a/k", first]);
    assert!(rolled.starts_with(&format!("rolled back past/a/k to {first}: version 1, revision ")), "{rolled}");
    run(confman(&leader, ADMIN, &["rollback", "past", "a/k", "9999:1"]), 1);
    run(confman(&leader, READER, &["rollback", "past", "a/k", first]), 3);
    assert!(admin(&["rollback", "past", "a/k", deleted]).starts_with("deleted past/a/k: revision "));
    admin(&["set", "past", "a/k", "three\nlines\u{e4}\n"]);
    admin(&["set", "other/ns", "k", "true", "--type", "boolean"]);

    // Exporting, importing into another cluster, and exporting again gives the same bytes.
    let exported = admin(&["export"]);
    let lines = concat!(
        r#"{"namespace":"other/ns","key":"k","type":"boolean","value":"true"}"#,
        "\n",
        r#"{"namespace":"past","key":"a/k","type":"string","value":"three\nlinesä\n"}"#,
        "\n",
        r#"{"namespace":"past","key":"limits","type":"json","value":"[1]"}"#,
        "\n",
    );
    assert_eq!(exported, lines);
    assert_eq!(
        admin(&["export", "past", "--at", first]),
        "{\"namespace\":\"past\",\"key\":\"a/k\",\"type\":\"string\",\"value\":\"one\"}\n"
    );
    assert_eq!(run(confman(&leader, READER, &["export", "nothing", "other/ns"]), 1).lines().count(), 1);
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("all.ndjson");
    std::fs::write(&file, &exported).expect("a file");
    let file = file.to_str().expect("UTF-8");
    let elsewhere = Cluster::start(1, "");
    let url = elsewhere.url(1).to_owned();
    let there = |arguments: &[&str]| run(confman(&url, ADMIN, arguments), 0);
    there(&["set", "past", "gone", "x"]);
    there(&["set", "past", "limits", "[1]", "--type", "json"]);
    let dry = "created\tother/ns\tk\ncreated\tpast\ta/k\ndeleted\tpast\tgone\n";
    assert_eq!(there(&["import", file, "--prune", "--dry-run"]), dry);
    assert_eq!(there(&["list", "past"]).lines().count(), 2, "nothing was changed");
    assert_eq!(there(&["import", file, "--prune"]), dry);
    assert_eq!(there(&["export"]), exported);
    assert_eq!(there(&["import", file, "--prune"]), "", "all entries have their values already");
    std::fs::write(folder.path().join("bad"), "{}\n").expect("a file");
    run(confman(&url, ADMIN, &["import", folder.path().join("bad").to_str().expect("UTF-8")]), 2);
}

#[test]
fn entries_are_set_read_listed_and_deleted() {
    let cluster = Cluster::start(3, "");
    // The first address is that of a follower, so that writes have to find the leader.
    let follower = cluster.url(cluster.follower()).to_owned();
    let everyone = format!("{follower},{}", addresses(&cluster));
    let admin = |arguments: &[&str]| confman(&everyone, ADMIN, arguments);

    assert!(
        run(admin(&["set", "payments", "db.url", "postgres://a"]), 0).starts_with("created payments/db.url: version 1")
    );
    assert!(
        run(admin(&["set", "payments", "db.url", "postgres://b"]), 0).starts_with("updated payments/db.url: version 2")
    );
    let read = |arguments: &[&str], expected: &str| assert_eq!(run(confman(&everyone, READER, arguments), 0), expected);
    read(&["get", "payments", "db.url"], "postgres://b");
    let json: Value = serde_json::from_str(&run(admin(&["get", "payments", "db.url", "-o", "json"]), 0)).expect("JSON");
    assert_eq!((json["value"].as_str(), json["version"].as_u64()), (Some("postgres://b"), Some(2)));

    // Values from standard input are stored unchanged, and values may look like options.
    let mut piped = admin(&["set", "payments", "ca/pem", "-", "--output", "json"]);
    let mut child = piped.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("the binary runs");
    child.stdin.take().expect("its input").write_all("two\nlines\t\u{e4}\n\n".as_bytes()).expect("it reads");
    let set: Value = serde_json::from_slice(&child.wait_with_output().expect("it ends").stdout).expect("JSON");
    assert_eq!(set["value"], "two\nlines\tä\n\n");
    read(&["get", "payments", "ca/pem"], "two\nlines\tä\n\n");
    run(admin(&["set", "payments", "offset", "-5", "--type", "number"]), 0);
    read(&["get", "payments", "offset"], "-5");
    // A mistyped option is not taken for a value.
    run(admin(&["set", "payments", "offset", "--typ=number"]), 2);
    run(admin(&["set", "payments", "jvm", "--", "-Xmx2g"]), 0);
    read(&["get", "payments", "jvm"], "-Xmx2g");
    run(admin(&["delete", "payments", "jvm"]), 0);

    let transact = |txn: &str, code: i32| {
        let mut piped = admin(&["txn", "-"]);
        let mut child =
            piped.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
        child.stdin.take().expect("its input").write_all(txn.as_bytes()).expect("it reads");
        let output = child.wait_with_output().expect("it ends");
        expect_code(&output, code);
        String::from_utf8(output.stdout).expect("UTF-8")
    };
    let made = transact(
        r#"{"ops":[{"set":{"namespace":"payments","key":"db.url","value":"postgres://b"}},{"delete":{"namespace":"payments","key":"no"}}]}"#,
        0,
    );
    assert!(made.starts_with("updated payments/db.url: version 3\nnot found: payments/no\nrevision "), "{made}");
    let held = r#"{"compare":[{"namespace":"payments","key":"db.url","revision":null}],"ops":[{"delete":{"namespace":"payments","key":"db.url"}}]}"#;
    assert_eq!(transact(held, 3), "");
    assert_eq!(transact("{}", 2), "");

    let list = run(admin(&["list", "payments"]), 0);
    let rows: Vec<Vec<&str>> = list.lines().map(|line| line.split('\t').collect()).collect();
    assert_eq!(rows.iter().map(|row| row[0]).collect::<Vec<_>>(), ["ca/pem", "db.url", "offset"]);
    assert_eq!((rows[0][5], rows[2][1], rows[1][4]), ("two\\nlines\\tä\\n\\n", "number", "admin@test"));
    let json: Value =
        serde_json::from_str(&run(admin(&["list", "payments", "--prefix", "db", "-o", "json"]), 0)).expect("JSON");
    assert_eq!(json.as_array().map(Vec::len), Some(1));
    assert_eq!(run(admin(&["list", "nothing"]), 0), "");
    assert_eq!(run(admin(&["list", "nothing", "-o", "json"]), 0), "[]\n");

    assert!(run(admin(&["delete", "payments", "offset"]), 0).starts_with("deleted payments/offset: revision "));
    run(admin(&["delete", "payments", "offset"]), 1);
    run(admin(&["get", "payments", "offset"]), 1);

    let audit = run(admin(&["audit", "payments", "--limit", "2"]), 0);
    let rows: Vec<Vec<&str>> = audit.lines().map(|line| line.split('\t').collect()).collect();
    assert_eq!((rows.len(), rows[0][1], rows[0][3], rows[0][4]), (2, "config.delete", "offset", "admin@test"));
    let all: Value = serde_json::from_str(&run(admin(&["audit", "-o", "json"]), 0)).expect("JSON");
    assert!(all.as_array().is_some_and(|events| events.len() >= 5), "{all}");
    assert!(all[0]["hash"].is_string());

    let status = run(admin(&["status"]), 0);
    assert_eq!((status.lines().count(), status.matches("leader").count()), (3, 1), "{status}");
    let status: Value = serde_json::from_str(&run(admin(&["status", "--output", "json"]), 0)).expect("JSON");
    assert_eq!(status["nodes"].as_array().map(Vec::len), Some(3));
}

#[test]
fn lists_with_several_pages_are_complete() {
    let cluster = Cluster::start(1, "");
    let value = "x".repeat(900_000);
    for number in 0..6 {
        cluster.set("big", &format!("key.{number}"), &value);
    }
    let list = run(confman(&addresses(&cluster), READER, &["list", "big"]), 0);
    assert_eq!(list.lines().count(), 6);
    assert!(list.lines().all(|line| line.ends_with(&value)), "without a terminal, values are not truncated");
}

#[test]
fn namespaces_are_created_shown_and_deleted() {
    let cluster = Cluster::start(1, "");
    let admin = |arguments: &[&str]| confman(&addresses(&cluster), ADMIN, arguments);
    let set = ["namespaces", "set", "teams/payments", "--owner", "pay@example.org", "--description", "Money"];
    assert!(run(admin(&set), 0).starts_with("teams/payments\tpay@example.org\t"));
    assert!(run(admin(&["namespaces", "get", "teams/payments"]), 0).ends_with("\tMoney\n"));
    let json: Value =
        serde_json::from_str(&run(admin(&["namespaces", "get", "teams/payments", "-o", "json"]), 0)).expect("JSON");
    assert_eq!(json["owner"], "pay@example.org");
    assert!(run(admin(&["namespaces", "set", "teams/payments", "--owner", "b"]), 0).ends_with("\tMoney\n"));
    let described = run(admin(&["namespaces", "set", "teams/payments", "--description", "Gold"]), 0);
    assert!(described.starts_with("teams/payments\tb\t") && described.ends_with("\tGold\n"), "{described}");
    run(admin(&["namespaces", "set", "new", "--description", "Nobody's"]), 2);
    cluster.set("app", "a", "1");
    let list = run(admin(&["namespaces", "list"]), 0);
    assert_eq!(
        list.lines().map(|line| line.split('\t').next().expect("a path")).collect::<Vec<_>>(),
        ["app", "teams/payments"]
    );
    assert_eq!(run(admin(&["namespaces", "list", "--prefix", "teams/"]), 0).lines().count(), 1);
    run(admin(&["namespaces", "delete", "app"]), 3);
    run(admin(&["namespaces", "delete", "teams/payments"]), 0);
    run(admin(&["namespaces", "delete", "teams/payments"]), 1);
    run(admin(&["namespaces", "get", "teams/payments"]), 1);
}

#[test]
fn a_refusal_exits_with_3_and_an_invalid_command_with_2() {
    let cluster = Cluster::start(1, "");
    let all = addresses(&cluster);
    run(confman(&all, READER, &["set", "app", "a", "1"]), 3);
    run(confman(&all, "some-key-that-nobody-knows", &["get", "app", "a"]), 3);
    run(confman(&all, ADMIN, &["set", "app", "a", "{", "--type", "json"]), 3);
    run(confman(&all, ADMIN, &["get", "app", "../a"]), 2);
    run(confman(&all, ADMIN, &["get", "app", "a"]), 1);

    run(confman(&all, ADMIN, &["get", "app", ""]), 2);
    run(confman(&all, ADMIN, &["get", "app"]), 2);
    run(confman(&all, ADMIN, &["get", "app", "a", "--timeout", "soon"]), 2);
    run(confman("ftp://confman.example.org", ADMIN, &["get", "app", "a"]), 2);
    run(confman("nonsense", ADMIN, &["get", "app", "a"]), 2);
    run(confman(&all, "", &["get", "app", "a"]), 2);
    let mut binary_value = confman(&all, ADMIN, &["set", "app", "a", "-"]);
    let mut child = binary_value.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs");
    child.stdin.take().expect("its input").write_all(&[b'a', 0xff]).expect("it reads");
    expect_code(&child.wait_with_output().expect("it ends"), 2);
    if std::path::Path::new("/dev/full").exists() {
        let full = std::fs::File::options().write(true).open("/dev/full").expect("a full disk");
        let status = confman(&all, ADMIN, &["list", "app", "-o", "json"])
            .stdout(full)
            .stderr(Stdio::null())
            .status()
            .expect("it runs");
        assert_eq!(status.code(), Some(74));
    }
}

#[test]
fn an_unreachable_cluster_exits_with_4_and_an_unknown_outcome_with_5() {
    let nobody = format!("http://{}", Network::claim().new_address());
    run(confman(&nobody, ADMIN, &["set", "app", "a", "1", "--timeout", "500ms"]), 4);
    run(confman(&nobody, READER, &["get", "app", "a", "--timeout", "500ms"]), 4);

    // A secret is shown only once, so an invalid output format is reported before the request.
    for arguments in [&["key", "create", "ci", "--grant", "reader"][..], &["key", "rotate", "ci"]] {
        let mut command = confman(&nobody, ADMIN, arguments);
        command.env("CONFMAN_OUTPUT", "table");
        run(command, 2);
    }

    // Accepts connections, but never responds.
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let silent = format!("http://{}", listener.local_addr().expect("its address"));
    run(confman(&silent, ADMIN, &["change", "comment", "19b7d5c1a2e4f09c", "ok", "--timeout", "3s"]), 5);
    // This command reads the entry before it writes.
    run(confman(&silent, ADMIN, &["set", "app", "a", "1", "--timeout", "500ms"]), 4);
    run(confman(&silent, READER, &["get", "app", "a", "--timeout", "500ms"]), 4);
    // With the default timeout, the first command would end first.
    let mut patient = confman(&silent, READER, &["get", "app", "a", "--timeout", "1h"]);
    let mut patient = patient.stderr(Stdio::null()).spawn().expect("the binary runs");
    run(confman(&silent, READER, &["get", "app", "a"]), 4);
    assert_eq!(patient.try_wait().expect("its status"), None, "--timeout was ignored");
    patient.kill().and_then(|()| patient.wait()).expect("it ends");
}

#[test]
fn writes_survive_a_lost_leader_but_not_a_lost_quorum() {
    let mut cluster = Cluster::start_for_failover(3, "[requests]\nwriteTimeout = \"1s\"\n");
    let all = addresses(&cluster);
    let leader = cluster.wait_ready();
    cluster.node(leader).kill();
    // The client finds the new leader, although one of its addresses is that of the killed node.
    run(confman(&all, ADMIN, &["set", "app", "a", "1", "--timeout", "20s"]), 0);
    // The follower must learn of the commit before it loses this leader too.
    cluster.converge();
    let next = cluster.wait_ready();
    cluster.node(next).kill();
    wait_for("the last node to lose its leader", || cluster.leader().such_that(Result::is_err).map(drop));
    let output = confman(&all, ADMIN, &["set", "app", "a", "2", "--timeout", "3s"]).output().expect("it runs");
    assert!(matches!(output.status.code(), Some(4 | 5)), "{output:?}");
    assert_eq!(run(confman(&all, READER, &["get", "app", "a", "--consistency", "eventual"]), 0), "1");
    let fresh = ["get", "app", "a", "--consistency", "linearizable", "--timeout", "5s"];
    let output = confman(&all, READER, &fresh).output().expect("it runs");
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(4) && error.contains("has no leader"), "{output:?}");
}

#[test]
fn commands_find_the_dev_cluster_in_its_folder() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut dev = Dev::spawn(&folder.path().join("confman-data"), 30_800, &["--nodes", "1", "--json"]);
    dev.json();
    let bare = |arguments: &[&str]| {
        let mut command = Command::new(binary());
        command.args(arguments).current_dir(folder.path()).stdin(Stdio::null());
        for name in ["CONFMAN_ADDRESS", "CONFMAN_KEY", "CONFMAN_KEY_FILE", "CONFMAN_DEV"] {
            command.env_remove(name);
        }
        command
    };
    run(bare(&["set", "demo", "greeting", "hello"]), 0);
    assert_eq!(run(bare(&["get", "demo", "greeting"]), 0), "hello");
    let mut elsewhere = bare(&["get", "demo", "greeting", "--dev"]);
    elsewhere.arg(folder.path().join("confman-data")).current_dir("/");
    assert_eq!(run(elsewhere, 0), "hello");
    let mut nowhere = bare(&["get", "demo", "greeting"]);
    nowhere.current_dir("/");
    run(nowhere, 2);
}

#[test]
fn completion_scripts_contain_the_commands() {
    for (shell, sign) in [("bash", "complete -F"), ("zsh", "#compdef confman"), ("fish", "complete -c confman")] {
        let script = run(confman("", "", &["completions", shell]), 0);
        assert!(script.contains(sign) && script.contains("namespaces"), "{shell}: {script}");
    }
}

#[test]
fn a_login_saves_the_cluster_for_later_commands() {
    let cluster = Cluster::start(1, "");
    let home = tempfile::tempdir().expect("a folder");
    let command = |arguments: &[&str]| {
        let mut command = Command::new(binary());
        command.args(arguments).current_dir(home.path()).env("HOME", home.path()).stdin(Stdio::null());
        let variables = ["XDG_CONFIG_HOME", "CONFMAN_ADDRESS", "CONFMAN_KEY", "CONFMAN_KEY_FILE", "CONFMAN_DEV"];
        variables.iter().for_each(|name| _ = command.env_remove(name));
        command
    };
    let file = |name: &str, key: &str| {
        std::fs::write(home.path().join(name), format!("{key}\r\n")).expect("a file");
        name.to_owned()
    };
    let (admin, reader, wrong) = (file("admin", ADMIN), file("reader", READER), file("wrong", "cm_no_such_key_000"));
    let url = cluster.url(1);
    run(command(&["login", "--address", url, "--key-file", &wrong]), 3);
    run(command(&["login", "reader"]), 1);
    run(command(&["login", "--address", &format!("{url}, {url}"), "--key-file", &admin]), 0);
    run(command(&["set", "app", "k", "v"]), 0);
    run(command(&["login", "reader", "--address", url, "--key-file", &reader]), 0);
    assert_eq!(run(command(&["get", "app", "k"]), 0), "v");
    run(command(&["set", "app", "k", "w"]), 3);
    run(command(&["set", "app", "k", "w", "--profile", "default"]), 0);
    run(command(&["login"]), 0);
    run(command(&["set", "app", "k", "x"]), 0);
    let with = |name: &str, value: &str, arguments: &[&str]| {
        let mut command = command(arguments);
        command.env(name, value);
        command
    };
    // A variable beats the login.
    run(with("CONFMAN_KEY", READER, &["delete", "app", "k"]), 3);
    run(with("CONFMAN_KEY_FILE", &reader, &["delete", "app", "k"]), 3);
    run(with("CONFMAN_PROFILE", "reader", &["delete", "app", "k"]), 3);
    run(with("CONFMAN_ADDRESS", url, &["login", "third", "--key-file", &reader]), 0);
    assert!(run(with("CONFMAN_PROFILE", "default", &["logout"]), 0).contains("removed profile default"));
    // An option beats a variable.
    run(with("CONFMAN_PROFILE", "nowhere", &["get", "app", "k", "--address", url, "--key-file", &reader]), 0);
    let mut with_other_key = command(&["get", "app", "k", "--profile", "reader"]);
    with_other_key.env("CONFMAN_KEY", "cm_of_another_cluster");
    assert_eq!(run(with_other_key, 0), "x");
    run(command(&["get", "app", "k", "--profile", "nowhere"]), 2);
    run(command(&["logout", "reader"]), 0);
    run(command(&["logout", "reader"]), 1);
}
