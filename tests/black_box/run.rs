//! `confman run`: the environment of the command, its exit code, and restarts with `--watch`.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::time::Duration;

use confman::wire::{TxnOp, TxnRequest, ValueType};

use crate::cli::{addresses, confman, expect_code, run};
use crate::client::{block_on, client};
use crate::support::{ADMIN, Cluster, READER, SuchThat, hold_for, node, wait_for};

fn started(cluster: &Cluster, options: &[&str], command: &[&str]) -> Command {
    confman(&addresses(cluster), READER, &[&["run", "--namespace", "app"], options, &["--"], command].concat())
}

#[test]
fn a_command_has_the_namespace_as_its_environment() {
    let cluster = Cluster::start(1, "");
    let hard = "it's \"$HOME\"\n\u{e4} = x\n";
    for (key, value) in [("db.url", "postgres://a?b=c"), ("db/pool-size", "10"), ("text", hard), ("home", "/nowhere")] {
        cluster.set("app", key, value);
    }
    let print = |names: &str| format!("printf '%s|' {names}");
    let script = print(r#""$DB_URL" "$DB_POOL_SIZE" "$TEXT" "$HOME" "$OWN""#);
    let with_own = |options: &[&str]| {
        let mut command = started(&cluster, options, &["sh", "-c", &script]);
        command.env("OWN", "mine").env("HOME", "/home").env("DB_URL", "local");
        run(command, 0)
    };
    assert_eq!(with_own(&[]), format!("postgres://a?b=c|10|{hard}|/home|mine|"));
    assert_eq!(with_own(&["--keep"]), format!("local|10|{hard}|/home|mine|"));
    assert_eq!(with_own(&["--prefix", "db."]), "postgres://a?b=c|||/home|mine|");
    // All arguments after the first word belong to the command, also `--`. The `--` before the command is optional.
    assert_eq!(run(started(&cluster, &[], &["printf", "%s,", "--keep", "--", "-n"]), 0), "--keep,--,-n,");
    let bare = confman(&addresses(&cluster), READER, &["run", "-n", "app", "printf", "%s,", "--keep"]);
    assert_eq!(run(bare, 0), "--keep,");
    let linearizable = started(&cluster, &["--consistency", "linearizable"], &["printenv", "DB_POOL_SIZE"]);
    assert_eq!(run(linearizable, 0), "10\n");
}

#[test]
fn the_command_replaces_the_confman_process() {
    let cluster = Cluster::start(1, "");
    cluster.set("app", "greeting", "hello");
    let code = started(&cluster, &[], &["sh", "-c", "exit 42"]).status().expect("it runs").code();
    assert_eq!(code, Some(42));
    let script = "trap 'echo $GREETING; exit 7' TERM; echo $$; while :; do sleep 0.05; done";
    let mut command = started(&cluster, &[], &["sh", "-c", script]);
    let child = command.stdout(Stdio::piped()).spawn().expect("it runs");
    let pid = child.id();
    let about = |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
    wait_for("the command to replace confman", || about("cmdline").such_that(|line| line.starts_with("sh\0")));
    // The trap is set before the first `sleep`.
    wait_for("its first sleep", || about(&format!("task/{pid}/children")).such_that(|children| !children.is_empty()));
    node::signal(pid, libc::SIGTERM);
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(7));
    assert_eq!(String::from_utf8(output.stdout).expect("text"), format!("{pid}\nhello\n"));
}

#[test]
fn errors_before_the_start_are_explained() {
    let cluster = Cluster::start(1, "");
    let refused = |options: &[&str], command: &[&str], code: i32| {
        let output = started(&cluster, options, command).output().expect("it runs");
        expect_code(&output, code);
        assert_eq!(output.stdout, b"", "nothing was started");
        String::from_utf8(output.stderr).expect("text")
    };
    assert!(refused(&[], &["echo", "started"], 1).contains("namespace not found: app"));
    for key in ["a.b", "a-b", "9", "c"] {
        cluster.set("app", key, "x");
    }
    let all = refused(&[], &["echo", "started"], 3);
    assert!(all.contains(r#"the keys "a-b" and "a.b" would be one variable, A_B"#) && all.contains("\"9\""), "{all}");
    assert_eq!(run(started(&cluster, &["--prefix", "c"], &["printenv", "C"]), 0), "x\n");
    assert_eq!(run(started(&cluster, &["--prefix", "none"], &["echo", "started"]), 0), "started\n");
    refused(&["--prefix", "c"], &["no-such-command"], 127);
    refused(&["--prefix", "c"], &["/"], 126);
    refused(&["--prefix", "c"], &[], 2);
    cluster.set("app", "large", &"x".repeat(900_000));
    assert!(refused(&["--prefix", "large"], &["echo", "started"], 126).contains("--prefix"));
}

#[test]
fn with_watch_a_change_restarts_the_command() {
    let mut cluster = Cluster::start_for_failover(3, "");
    cluster.set("app", "p/a", "1");
    let script = "trap 'echo bye $P_A; exit 7' TERM; echo $P_A; while :; do sleep 0.05; done";
    let mut command = started(&cluster, &["--watch", "--prefix", "p/"], &["sh", "-c", script]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    let mut output = BufReader::new(child.stdout.take().expect("its output"));
    let mut line = || {
        let mut line = String::new();
        output.read_line(&mut line).expect("a line");
        line
    };
    assert_eq!(line(), "1\n");
    // These do not restart the command: an equal value, another key, keys that cannot be variables, a lost leader.
    cluster.set("app", "p/a", "1");
    cluster.set("app", "q", "2");
    cluster.set("app", "p-a", "3");
    // One transaction, because each of these keys alone is a valid change.
    let set = |key: &str| {
        let (namespace, key, value) = ("app".to_owned(), key.to_owned(), "x".to_owned());
        TxnOp::Set { namespace, key, value, value_type: ValueType::String }
    };
    let txn = TxnRequest { compare: Vec::new(), ops: ["p/9", "p/@", "p/-"].map(set).to_vec() };
    block_on(client(&cluster, ADMIN).txn(&txn)).expect("an answer");
    let mut notes = BufReader::new(child.stderr.take().expect("its notes")).lines().map(|line| line.expect("a line"));
    let note = notes.find(|note| !note.contains("no response yet")).expect("a note");
    let conflict = r#"continues with the current configuration: the keys "p/-" and "p/@" would be one variable"#;
    assert!(note.contains(conflict), "{note}");
    let leader = cluster.wait_ready();
    cluster.node(leader).kill();
    cluster.wait_ready();
    let client = client(&cluster, ADMIN);
    block_on(async {
        // The conflict ends last, so there is one restart even if the writes are slow.
        client.set("app", "p/a", "2", ValueType::String).await.expect("an answer");
        client.delete("app", "p/-").await.expect("an answer");
    });
    assert_eq!([line(), line()], ["bye 1\n", "2\n"]);
    node::signal(child.id(), libc::SIGTERM);
    assert_eq!(line(), "bye 2\n");
    let error = Vec::from_iter(notes).join("\n");
    assert_eq!(child.wait().expect("it ends").code(), Some(7), "{error}");

    assert_eq!(error.matches("restarting the command").count(), 1, "{error}");
    let code = started(&cluster, &["--watch"], &["sh", "-c", "exit 42"]).output().expect("it runs").status.code();
    assert_eq!(code, Some(3), "p-a and p/a have the same variable name");
    let code = started(&cluster, &["--watch", "--prefix", "q"], &["sh", "-c", "exit 42"]).output().expect("it runs");
    assert_eq!(code.status.code(), Some(42));
}

#[test]
fn with_watch_background_processes_of_a_script_are_stopped() {
    let cluster = Cluster::start(1, "");
    cluster.set("app", "mode", "1");
    // The service takes longer to stop than the script. The second time, the script exits on its own.
    let service = r#"trap "sleep 0.3; echo bye $MODE; exit" TERM; echo $MODE; : >$MODE; while :; do sleep 0.05; done"#;
    let script = format!("sh -c '{service}' & [ $MODE = 1 ] && wait; until [ -e 2 ]; do sleep 0.05; done; exit 5");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut command = started(&cluster, &["--watch"], &["sh", "-c", &script]);
    command.current_dir(&folder);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it runs");
    let mut output = BufReader::new(child.stdout.take().expect("its output")).lines().map(|line| line.expect("a line"));
    assert_eq!(output.next().as_deref(), Some("1"));
    cluster.set("app", "mode", "2");
    assert_eq!(output.collect::<Vec<_>>(), ["bye 1", "2", "bye 2"]);
    assert_eq!(child.wait().expect("it ends").code(), Some(5));
}

#[test]
fn with_watch_variables_that_are_too_large_do_not_stop_the_command() {
    let cluster = Cluster::start(1, "");
    cluster.set("app", "a", "1");
    let script = "echo $A $OWN; while :; do sleep 0.05; done";
    let mut command = started(&cluster, &["--watch", "--keep"], &["sh", "-c", script]);
    let mut child = command.env("OWN", "mine").stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    let mut output = BufReader::new(child.stdout.take().expect("its output")).lines().map(|line| line.expect("a line"));
    let mut error = BufReader::new(child.stderr.take().expect("its notes")).lines().map(|line| line.expect("a line"));
    assert_eq!(output.next().as_deref(), Some("1 mine"));
    cluster.set("app", "large", &"x".repeat(200_000));
    let note = error.next().expect("a note");
    assert!(
        note.contains("continues with the current configuration: cannot start \"sh\": Argument list too long"),
        "{note}"
    );
    run(confman(&addresses(&cluster), ADMIN, &["delete", "app", "large"]), 0);
    // With `--keep`, this entry does not change the environment.
    cluster.set("app", "own", "the namespace's");
    let commands = || std::fs::read_to_string(format!("/proc/{0}/task/{0}/children", child.id())).expect("it runs");
    let first = commands().split(' ').next().expect("the command").to_owned();
    hold_for(Duration::from_millis(1500), || {
        assert!(commands().split(' ').any(|pid| pid == first), "it was restarted")
    });
    cluster.set("app", "a", "2");
    assert_eq!(output.next().as_deref(), Some("2 mine"));
    node::signal(child.id(), libc::SIGTERM);
    assert_eq!(child.wait().expect("it ends").code(), Some(128 + libc::SIGTERM));
    assert_eq!(error.count(), 1, "it was restarted once");
}

#[test]
fn with_watch_signals_work_as_without() {
    node::heed_interrupts();
    // A signal before the command is started prevents the start.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = format!("http://{}", silent.local_addr().expect("its address"));
    let mut command = confman(&address, READER, &["run", "--namespace", "app", "--watch", "echo", "started"]);
    let child = command.stdout(Stdio::piped()).spawn().expect("it runs");
    let _connection = silent.accept().expect("it asks");
    node::signal(child.id(), libc::SIGINT);
    let output = child.wait_with_output().expect("it ends");
    assert_eq!((output.status.code(), output.stdout.len()), (Some(128 + libc::SIGINT), 0));

    // Signals that confman ignores, as with `nohup`, are also ignored by the command.
    let cluster = Cluster::start(1, "");
    cluster.set("app", "a", "1");
    let plain = started(&cluster, &["--watch"], &["grep", "SigIgn", "/proc/self/status"]);
    let mut command = Command::new("sh");
    command.args(["-c", "trap '' HUP; exec \"$@\"", "sh"]).arg(plain.get_program()).args(plain.get_args());
    command.envs(plain.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let ignored = run(command, 0);
    let ignored = u64::from_str_radix(ignored.trim_start_matches("SigIgn:").trim(), 16).expect("a set of signals");
    assert_eq!(ignored & 1, 1, "SIGHUP is the first");
}
