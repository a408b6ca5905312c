//! What follows a namespace, also while the cluster is down: `confman run --cache`, `confman render`, the live view.

mod render;
mod unix;

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::process::Stdio;

use confman::client::{Client, ClientConfig, LiveError};
use confman::real::{cache_file, client_host};
use confman::wire::ValueType;
use tokio::time::timeout;

use crate::app::{App, Running};
use crate::cli::run;
use crate::client::{block_on, client};
use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::support::browser::read_request;
use crate::support::{ADMIN, Cluster, PATIENCE, SuchThat, node, wait_for};

/// With this timeout, a slow machine does not look like an outage.
const PATIENT: &str = "--timeout 15m";
/// Without a usable cache, an outage is reported at the timeout.
const HASTY: &str = "--timeout 300ms";

/// The address of a server that responds to all requests with this status.
fn responding_with(status: u16) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("its address"));
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let _ = read_request(&mut stream);
            let _ = write!(stream, "HTTP/1.1 {status} No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
        }
    });
    address
}

#[test]
fn a_command_starts_from_the_cache_only_in_an_outage() {
    let mut cluster = Cluster::start(1, "");
    let app = App::of(&cluster);
    let print = |options: &str| format!("run -n app --cache cache {options} printenv A");
    app.write("cache", "damaged");
    for value in ["old", "good"] {
        cluster.set("app", "a", value);
        assert_eq!(app.says(&print(PATIENT), 0, ""), format!("{value}\n"));
    }
    assert_eq!(app.metadata("cache").mode() & 0o777, 0o600);
    cluster.set("app", "9", "not a variable");
    app.says(&print(PATIENT), 3, "\"9\"");
    app.says(&format!("run -n app --prefix a --cache missing/cache {PATIENT} true"), 0, "cannot be written");

    // A node that hangs does not hide the refusal of another one.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let silent = format!("http://{}", silent.local_addr().expect("its address"));
    let after = |other: &str| format!("--address {other},{}", app.addresses);
    app.says(&print(&format!("{PATIENT} --key wrong {}", after(&silent))), 3, "401");

    cluster.node(1).kill();
    app.says(&print(&format!("{PATIENT} {}", after(&responding_with(403)))), 3, "403");
    for other in [&app.addresses, &silent, &responding_with(503)] {
        assert_eq!(app.says(&print(&after(other)), 0, "starting from the cache, which is"), "good\n");
    }
    app.says("render -n app --cache cache --format env --out env", 0, "starting from the cache");
    assert_eq!(app.read("env"), "A=good\n");
    app.says(&print(&format!("{HASTY} --address {silent}")), 4, "another cluster");
    app.says(&print(&format!("{HASTY} --own")), 4, "another selection");
    app.write("cache", &app.read("cache").replace("good", "food"));
    app.says(&print(HASTY), 4, "it is damaged");
}

#[test]
fn a_command_from_the_cache_catches_up() {
    let mut cluster = Cluster::start(1, "");
    let app = App::of(&cluster);
    cluster.set("app", "a", "1");
    app.says("run -n app --cache cache true", 0, "");
    cluster.set("app", "a", "2");
    cluster.node(1).kill();
    let running = app.start("run -n app --cache cache --watch sh -c", "echo has $A; exec sleep 600");
    app.wait_until_has("log", "has 1");
    cluster.node(1).run();
    app.wait_until_has("log", "has 2");
    assert_eq!(running.stop(), Some(128 + libc::SIGTERM));
    cluster.node(1).kill();
    assert_eq!(app.says("run -n app --cache cache printenv A", 0, "from the cache"), "2\n");
}

#[test]
fn a_node_without_a_majority_replaces_nothing_newer_and_is_reported() {
    let mut cluster = Cluster::start_for_failover(3, "");
    let behind = cluster.follower();
    let others = Vec::from_iter((1..=3).filter(|node| *node != behind));
    let mut app = App::of(&cluster);
    app.addresses = format!("{},{}", cluster.url(behind), app.addresses);
    let watcher = App::of(&cluster);
    let _watching = watcher.start("watch --timeout 5s", "app");
    wait_for("the watch", || {
        cluster.set("app", "a", "older");
        cluster.set("app", "a", "old");
        watcher.read("log").such_that(|log| log.contains("old"))
    });
    cluster.converge();
    others.iter().for_each(|node| cluster.node(*node).kill());
    // Another cluster stands for the majority: the first node hears nothing of its writes.
    let majority = Cluster::start(1, "");
    majority.set("app", "a", "new");
    let with_majority = format!("--address {},{} {PATIENT}", cluster.url(behind), majority.url(1));
    assert_eq!(app.says(&format!("get app a --consistency eventual {with_majority}"), 0, ""), "new");
    app.says(&format!("render -n app --format env --out out {with_majority}"), 0, "wrote");

    std::thread::scope(|scope| {
        scope.spawn(|| assert_eq!(app.says("get app a --consistency eventual", 0, "may be stale"), "old"));
        scope
            .spawn(|| assert_eq!(app.says("run -n app --consistency eventual printenv A", 0, "may be stale"), "old\n"));
        scope.spawn(|| app.says("get app b --consistency eventual", 1, "may be stale"));
        scope.spawn(|| app.says("export app", 0, "may be stale"));
        scope.spawn(|| app.says("backup backup", 0, "may be stale"));
        scope.spawn(|| app.says("render -n app --format env --out first", 0, "may be stale"));
        scope.spawn(|| app.says("render -n app --format env --out out", 0, "may be newer"));
    });
    assert_eq!([app.read("first"), app.read("out")], ["A=old\n", "A=new\n"]);

    let _rendering = app.start("render -n app --format env --out out", "--watch");
    app.wait_until_has("log", "may be newer");
    wait_for("a warning", || watcher.read("log").such_that(|log| log.contains("node responds")));
    others.iter().for_each(|node| cluster.node(*node).run());
    app.wait_until_has("out", "A=old");
    app.wait_until_has("log", "recovered");
    watcher.wait_until_has("log", "recovered");
}

#[test]
fn secrets_are_cached_on_request_and_rendered_for_the_owner() {
    let mut cluster = Cluster::prepare(1, KEY_FILE);
    give_keys(&mut cluster, 1, &master_key('1'));
    let mut cluster = cluster.run_all();
    let app = App::of(&cluster);
    app.write("password", "hunter2");
    let mut set = app.command("set app password --secret");
    set.stdin(fs::File::open(app.folder.path().join("password")).expect("a file"));
    run(set, 0);
    app.says("run -n app --cache without true", 0, "Add --cache-secrets");
    assert!(!app.read("without").contains("hunter2"));
    app.says("run -n app --cache with --cache-secrets true", 0, "");
    for _ in ["a new file", "the same content"] {
        app.says("render -n app --format env --out env", 0, "");
        assert_eq!((app.read("env").as_str(), app.metadata("env").mode() & 0o777), ("PASSWORD=hunter2\n", 0o600));
        fs::set_permissions(app.folder.path().join("env"), fs::Permissions::from_mode(0o644)).expect("a mode");
    }
    let misfit = block_on(client(&cluster, ADMIN).live::<BTreeMap<String, u32>>("app").start()).err();
    assert_eq!(misfit, Some(LiveError::Misfit("password: invalid value".to_owned())));
    cluster.node(1).kill();
    app.says(&format!("run -n app --cache without {HASTY} true"), 4, "lacks the secrets password");
    assert_eq!(app.says("run -n app --cache with --cache-secrets printenv PASSWORD", 0, ""), "hunter2\n");
}

#[test]
fn a_file_is_replaced_only_by_a_complete_and_different_one() {
    let cluster = Cluster::start(1, "");
    let app = App::of(&cluster);
    app.says("render -n app --format json --out out", 1, "namespace not found");
    cluster.set("app", "db.url", "a<b");
    app.says("set app ports [1,2] --type json", 0, "");
    let with_template = |template: &str, options: &str, code: i32, note: &str| {
        app.write("template", template);
        app.says(format!("render -n app --template template --out out {options}").trim_end(), code, note);
    };
    let good = "{{ entries['db.url'] }}{% for port in values.ports %} {{ port }}{% endfor %} {{ namespace|tojson }}\n";
    with_template(good, "--exec false", 1, "--exec failed");
    let first = app.metadata("out").ino();
    with_template(good, "--exec false", 1, "--exec failed");
    with_template(good, "--exec true", 0, "");
    with_template(good, "--exec false", 0, "");
    with_template(good, "--prefix none", 3, "no entry is selected");
    with_template("half {{ entries.typo }}", "", 3, "undefined");
    with_template("half {{ entries.typo|tojson }}", "", 3, "undefined");
    with_template("{{ ' ' }}\n", "", 3, "the result is empty");
    with_template("{% if", "", 2, "syntax error");
    app.says("render -n app --format env --out .", 2, "not a regular file");
    app.says("render -n app --format env --out out --cache ./out", 2, "different files");
    assert_eq!((app.read("out").as_str(), app.metadata("out").ino()), ("a<b 1 2 \"app\"\n", first));
}

#[test]
fn a_watched_file_survives_a_failover_and_a_deleted_namespace() {
    let mut cluster = Cluster::start_for_failover(3, "");
    let app = App::of(&cluster);
    cluster.set("app", "a", "1");
    let render = "render -n app --consistency linearizable --format env --out out --watch --exec";
    let running = app.start(render, "cat out >> reloads; ! grep -q 2 out");
    app.wait_until_has("reloads", "A=1\n");
    cluster.fail_over();
    cluster.set("app", "a", "2");
    app.wait_until_has("log", "--exec failed");
    app.says("delete app a", 0, "");
    block_on(client(&cluster, ADMIN).delete_namespace("app")).expect("an answer");
    wait_for("a warning", || app.read("log").such_that(|log| log.contains("no entry") || log.contains("not found")));
    assert_eq!(app.read("out"), "A=2\n");
    cluster.set("app", "a", "3");
    app.wait_until_has("reloads", "A=3\n");
    assert_eq!(running.stop(), Some(0));
}

#[test]
fn a_signal_stops_the_command_of_exec() {
    let cluster = Cluster::start(1, "");
    cluster.set("app", "a", "1");
    let app = App::of(&cluster);
    let mut command = app.command("render -n app --format env --out out --exec");
    command.arg("trap 'echo bye; exit' TERM; echo hello; while :; do sleep 0.05; done").stdout(Stdio::piped());
    let mut running = Running(command.stderr(Stdio::null()).spawn().expect("it runs"));
    let mut lines = BufReader::new(running.0.stdout.take().expect("its output")).lines().map_while(Result::ok);
    assert_eq!(lines.next().as_deref(), Some("hello"));
    assert_eq!(running.stop(), Some(128 + libc::SIGTERM));
    assert_eq!(lines.next().as_deref(), Some("bye"));
}

#[test]
fn a_live_view_keeps_its_last_good_value() {
    #[derive(serde::Deserialize)]
    struct Settings {
        #[serde(rename = "pool.size")]
        size: u32,
    }
    let mut cluster = Cluster::start(1, "");
    let app = App::of(&cluster);
    let cache = || cache_file(app.folder.path().join("cache"));
    let writer = client(&cluster, ADMIN);
    let set = async |value, value_type| writer.set("app", "pool.size", value, value_type).await.expect("an answer");
    block_on(async {
        set("1", ValueType::Number).await;
        let (mut view, updates) = writer.live::<Settings>("app").with_cache(cache()).start().await.expect("a view");
        let (sender, mut reports) = tokio::sync::mpsc::unbounded_channel();
        let task = tokio::spawn(updates.run(move |error| _ = sender.send(error)));
        assert_eq!(view.get().size, 1);
        set("2", ValueType::Number).await;
        assert_eq!(timeout(PATIENCE, view.changed()).await.expect("a change").expect("a value").size, 2);
        set("many", ValueType::String).await;
        let report = timeout(PATIENCE, reports.recv()).await.expect("a report");
        assert!(matches!(&report, Some(LiveError::Misfit(why)) if why.starts_with("pool.size: ")), "{report:?}");
        assert_eq!(view.get().size, 2);
        drop(view);
        timeout(PATIENCE, task).await.expect("the updates end with the view").expect("no panic");
    });
    cluster.node(1).kill();
    assert_eq!(app.says("run -n app --cache cache printenv POOL_SIZE", 0, "from the cache"), "2\n");
    let config = ClientConfig::new(cluster.urls()).expect("addresses").with_key(ADMIN);
    let reader = Client::new(config, client_host().expect("randomness"));
    let (view, _updates) = block_on(reader.live::<Settings>("app").with_cache(cache()).start()).expect("a view");
    assert_eq!(view.get().size, 2);
}
