//! `run` and `render` as Unix programs: owners, checks, standard streams, signals and orphans.

use std::os::unix::fs::{chown, symlink};
use std::os::unix::process::CommandExt;

use rustix::process::{getpid, set_child_subreaper};

use super::*;

fn with_entry() -> (Cluster, App) {
    let cluster = Cluster::start(1, "");
    cluster.set("app", "a", "good");
    let app = App::of(&cluster);
    (cluster, app)
}

pub(super) fn with_input(app: &App, words: &str, input: &str) -> String {
    app.write("input", input);
    let mut command = app.command(words);
    command.stdin(fs::File::open(app.folder.path().join("input")).expect("a file"));
    run(command, 0)
}

#[test]
fn a_file_with_secrets_stays_with_its_service() {
    let mut cluster = Cluster::prepare(1, KEY_FILE);
    give_keys(&mut cluster, 1, &master_key('1'));
    let cluster = cluster.run_all();
    let app = App::of(&cluster);
    with_input(&app, "set app password --secret", "hunter2");
    let render = |options: &str, code: i32| {
        app.says(format!("render -n app --format env --out out {options}").trim_end(), code, "");
        let file = app.metadata("out");
        (file.uid(), file.gid(), file.mode() & 0o777)
    };
    let (user, group, mode) = render("--mode 640", 0);
    assert_eq!(mode, 0o640);
    render("--mode 999", 2);
    render("--owner no-such-user", 2);
    app.write("out", "old");
    if chown(app.folder.path().join("out"), Some(user + 1), Some(group + 1)).is_ok() {
        assert_eq!(render("", 0), (user + 1, group + 1, 0o640));
    } else {
        assert_eq!(render(&format!("--owner {}", user + 1), 1), (user, group, 0o640));
    }
    assert_eq!(render(&format!("--owner {user}:{group} --mode 0400"), 0), (user, group, 0o400));
}

#[test]
fn a_rejected_file_never_replaces_the_old_one() {
    let (cluster, app) = with_entry();
    app.write("out", "old");
    app.says("render -n app --format env --out out --cache cache --check false<$1 --exec true", 1, "--check failed");
    assert_eq!(fs::read_dir(&app.folder).expect("a folder").count(), 1, "no cache and no hidden file");
    let render = "render -n app --format env --out out --watch --exec cat<out>>reloads --check";
    let running = app.start(render, "cat \"$1\"; grep -q better \"$1\"");
    app.wait_until_has("log", "--check failed");
    assert_eq!(app.read("out"), "old");
    for (value, file) in [("better1", "reloads"), ("bad", "log"), ("better2", "reloads")] {
        cluster.set("app", "a", value);
        app.wait_until_has(file, &format!("A={value}\n"));
    }
    assert_eq!((running.stop(), app.read("reloads").as_str()), (Some(0), "A=better1\nA=better2\n"));
}

#[test]
fn a_check_that_would_test_the_old_file_is_refused() {
    let (_cluster, app) = with_entry();
    app.write("out", "old");
    for check in ["grep -q old out", "grep -q old $OUT", "awk '{print $1}' out"] {
        let mut render = app.command("render -n app --format env --out out --check");
        let output = render.arg(check).env("OUT", "out").output().expect("it runs");
        assert_eq!(output.status.code(), Some(2), "{check}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("does not use \"$1\""), "{output:?}");
        assert_eq!(app.read("out"), "old");
    }
}

#[test]
fn a_dash_is_a_standard_stream_and_a_link_gets_advice() {
    let (_cluster, app) = with_entry();
    assert_eq!(with_input(&app, "render -n app --template - --out -", "{{ entries.a }}"), "good");
    assert_eq!(app.says("render -n app --format env --out /dev/stdout", 0, ""), "A=good\n");
    app.says("render -n app --format env --out - --watch", 2, "require a file");
    symlink("input", app.folder.path().join("link")).expect("a link");
    app.says("render -n app --format env --out link", 2, "symbolic link");
}

#[test]
fn a_restart_with_splay_keeps_the_names() {
    let (cluster, app) = with_entry();
    let running = app.start("run -n app --names keep --watch --splay 10ms sh -c", "echo $a $A; exec sleep 600");
    app.wait_until_has("log", "good");
    cluster.set("app", "A", "too");
    app.wait_until_has("log", "good too");
    assert_eq!(running.stop(), Some(128 + libc::SIGTERM));
}

#[test]
fn signals_reach_the_command_and_spare_its_workers() {
    let (_cluster, app) = with_entry();
    let signals = [libc::SIGUSR1, libc::SIGUSR2, libc::SIGWINCH, libc::SIGALRM, libc::SIGRTMAX() - 5];
    let traps = signals.map(|number| format!("trap 'echo got {number}' {number};")).concat();
    let script = format!("sleep 600 & {traps} echo ready; while kill -0 $!; do wait; done");
    let mut running = app.start("run -n app --watch sh -c", &script);
    app.wait_until_has("log", "ready");
    for number in signals {
        node::signal(running.0.id(), number);
        app.wait_until_has("log", &format!("got {number}"));
    }
    node::signal(running.0.id(), libc::SIGVTALRM);
    assert_eq!(node::wait_end("confman", &mut running.0).code(), Some(128 + libc::SIGVTALRM));
}

#[test]
fn orphans_are_reaped_while_the_command_runs() {
    let (_cluster, app) = with_entry();
    let mut command = app.command("run -n app --watch sh -c");
    command.arg("echo $(setsid sleep 600 >/dev/null & echo $!) >orphan; exec sleep 600");
    // A subreaper adopts orphans as the first process of a container does, and needs no privileges.
    // SAFETY: prctl(2) is async-signal-safe, and accesses no memory of this process.
    unsafe { command.pre_exec(|| Ok(set_child_subreaper(Some(getpid()))?)) };
    let running = Running(command.spawn().expect("it runs"));
    app.wait_until_has("orphan", "\n");
    let orphan = app.read("orphan").trim().parse().expect("a PID");
    node::signal(orphan, libc::SIGKILL);
    let status = || fs::read_to_string(format!("/proc/{orphan}/stat")).unwrap_or_default();
    wait_for("the orphan to be reaped", || status().such_that(|status| status.is_empty()));
    assert_eq!(running.stop(), Some(128 + libc::SIGTERM));
}
