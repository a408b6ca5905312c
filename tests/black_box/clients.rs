//! Clients for Consul and Spring Cloud Config from PyPI and npm, and the recipes of `src/docs/connect.md`.
//! `tests/sdk` runs the recipes of the SDKs.

use std::fs::{self, File};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use confman::client::{Client, ClientConfig, Live};
use serde_json::json;

use crate::cli::run;
use crate::support::{ADMIN, Cluster, READER, SuchThat, binary, node, skip, wait_for};

const PAGE: &str = include_str!("../../src/docs/connect.md");

/// The code blocks of the page in one language.
fn blocks(language: &str) -> Vec<&'static str> {
    let blocks = PAGE.split("```").filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'));
    let blocks = Vec::from_iter(blocks);
    assert!(!blocks.is_empty(), "the page has no block of {language}");
    blocks
}

fn python(script: &str) -> Command {
    let mut command = Command::new("python-with-readers");
    // py-consul prefers this variable to its argument.
    command.args(["-c", script]).env_remove("CONSUL_HTTP_TOKEN");
    command
}

fn javascript(script: &str) -> Command {
    let mut command = Command::new("node-with-clients");
    command.args(["-e", script]);
    command
}

/// Skips the test if the clients are missing.
fn has_clients(what: &str) -> bool {
    let checks = [
        python("from importlib.metadata import version; version('py-consul'); version('config-client')"),
        javascript("require.resolve('consul'); require.resolve('cloud-config-client')"),
    ];
    let has = checks.into_iter().all(|mut check| check.output().is_ok_and(|output| output.status.success()));
    if !has {
        skip(&format!("{what}: the clients from PyPI and npm are not installed (.ci/install installs them)"));
    }
    has
}

fn connected(mut command: Command, addresses: &str, key: &str) -> Command {
    command.env("CONFMAN_ADDRESS", addresses).env("CONFMAN_KEY", key).env_remove("CONFMAN_DEV").stdin(Stdio::null());
    command
}

/// The addresses of all nodes. The first is that of `first`.
fn addresses_from(cluster: &Cluster, first: u64) -> String {
    let mut urls = cluster.urls();
    urls.sort_by_key(|url| url != cluster.url(first));
    urls.join(",")
}

/// A process that follows `shop/greeting`. It ends when this is dropped.
struct Watcher {
    process: Child,
    /// The file in which the greeting appears.
    result: PathBuf,
    log: PathBuf,
}

impl Watcher {
    /// The result is what the process prints.
    fn start(mut command: Command, folder: &Path, name: &str) -> Watcher {
        let (result, log) = (folder.join(format!("{name}.out")), folder.join(format!("{name}.log")));
        let file = |path| File::create(path).expect("a file");
        let process = command.current_dir(folder).stdout(file(&result)).stderr(file(&log)).spawn().expect("it runs");
        Watcher { process, result, log }
    }

    #[track_caller]
    fn wait(&self, greeting: &str) {
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        wait_for(&format!("{greeting} in {}", self.result.display()), || {
            let result = read(&self.result).such_that(|text| text.contains(greeting));
            result.map_err(|seen| format!("{seen}\n{}", read(&self.log)))
        });
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        // `confman run` forwards this signal to its command.
        node::signal(self.process.id(), libc::SIGTERM);
        _ = self.process.wait();
    }
}

/// Three nodes that all have `shop/greeting`, and their leader.
fn shop() -> (Cluster, u64) {
    let cluster = Cluster::start_for_failover(3, "");
    cluster.set("shop", "greeting", "first");
    cluster.converge();
    let leader = cluster.wait_ready();
    (cluster, leader)
}

/// Changes the greeting before and after `leader` is killed. `wait` waits until the clients have it.
fn change_through_a_failover(cluster: &mut Cluster, leader: u64, wait: impl Fn(&str)) {
    wait("first");
    cluster.set("shop", "greeting", "second");
    wait("second");
    cluster.node(leader).kill();
    cluster.set("shop", "greeting", "third");
    wait("third");
}

#[test]
fn the_recipes_with_commands_follow_changes_through_a_failover() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let folder = temporary.path();
    symlink(binary(), folder.join("confman")).expect("a link");
    fs::create_dir(folder.join("config")).expect("a folder");
    for (name, script) in [("shop", "echo $GREETING; exec sleep 600"), ("reload", "cat shop.json >reloaded")] {
        fs::write(folder.join(name), format!("#!/bin/sh\n{script}\n")).expect("a file");
        fs::set_permissions(folder.join(name), fs::Permissions::from_mode(0o755)).expect("a file");
    }
    let (mut cluster, leader) = shop();
    let shell = |line: &str| {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("exec ./{line}")]).current_dir(folder);
        connected(command, &addresses_from(&cluster, leader), READER)
    };
    let containers =
        blocks("yaml")[0].lines().filter_map(|line| line.trim().strip_prefix("args: [")?.strip_suffix(']'));
    let containers = containers.map(|args| format!("confman {}", args.replace(',', "").replace("/config", "config")));
    // No application runs beside the sidecar, which must still follow published values.
    let application = cluster.network.new_address();
    let containers = containers.map(|line| line.replace("localhost:8080", &application));
    let [init, sidecar] = &Vec::from_iter(containers)[..] else { panic!("the pod has two containers of Confman") };
    let [restart, reload] = blocks("sh")[..] else { panic!("the page has two recipes for a shell") };
    assert!(sidecar.contains("--health-url") && sidecar.contains(&application), "{sidecar}");

    run(shell(init), 0);
    let in_pod = folder.join("config/shop.json");
    assert!(fs::read_to_string(&in_pod).expect("the file of the init container").contains("first"));
    let mut watchers = [("restart", restart), ("reload", reload), ("sidecar", sidecar.as_str())]
        .map(|(name, line)| Watcher::start(shell(line), folder, name));
    watchers[1].result = folder.join("reloaded");
    watchers[2].result = in_pod;
    change_through_a_failover(&mut cluster, leader, |value| watchers.iter().for_each(|watcher| watcher.wait(value)));
}

/// `scripts/kubernetes` asks a real API server.
#[test]
fn the_pods_of_the_recipes_are_restricted() {
    for text in [blocks("yaml")[0], include_str!("../../src/docs/issuers.md")] {
        for setting in ["runAsNonRoot: true", "RuntimeDefault", "allowPrivilegeEscalation: false", "drop: [ALL]"] {
            assert!(text.contains(setting), "{setting} is missing in {text}");
        }
        assert_eq!(text.matches("securityContext:").count(), 1 + text.matches("image:").count(), "{text}");
    }
}

#[test]
fn the_pod_fits_the_schema_of_kubernetes() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("pod.yaml");
    fs::write(&file, blocks("yaml")[0]).expect("a file");
    match Command::new("kubernetes-validate").arg("--strict").arg(file).output() {
        Ok(output) => assert!(output.status.success(), "{output:?}"),
        Err(_) => skip("the pod of src/docs/connect.md: kubernetes-validate is not installed"),
    }
}

#[derive(serde::Deserialize)]
struct Settings {
    greeting: String,
}

async fn follow(addresses: &str, key: &str, cache: &Path) -> Result<Live<Settings>, Box<dyn std::error::Error>> {
    let config = ClientConfig::new(addresses.split(','))?.with_key(key);
    let client = Client::new(config, confman::real::client_host()?);
    let (settings, updates) = client.live("shop").with_cache(confman::real::cache_file(cache)).start().await?;
    tokio::spawn(updates.run(|error| eprintln!("configuration: {error}")));
    Ok(settings)
}

#[test]
fn the_recipe_for_rust_follows_changes_through_a_failover() {
    assert!(include_str!("clients.rs").contains(blocks("rust")[0]), "the code above differs from that of the page");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let (mut cluster, leader) = shop();
    let (addresses, cache) = (addresses_from(&cluster, leader), folder.path().join("shop.cache"));
    let settings = runtime.block_on(follow(&addresses, READER, &cache)).expect("a live view");
    change_through_a_failover(&mut cluster, leader, |value| {
        wait_for(value, || settings.get().greeting.clone().such_that(|greeting| greeting == value));
    });
}

/// These two move to the next node after an error.
const PY_WATCHER: &str = r#"
import itertools, logging, os, urllib.parse
import consul

def watch(prefix, apply):
    index = None
    for address in itertools.cycle(os.environ["CONFMAN_ADDRESS"].split(",")):
        url = urllib.parse.urlsplit(address)
        kv = consul.Consul(url.hostname, url.port, os.environ["CONFMAN_KEY"], url.scheme).kv
        try:
            while True:
                newest, entries = kv.get(prefix, recurse=True, index=index, wait="30s")
                if newest != index:
                    index = newest
                    apply({e["Key"].removeprefix(prefix): (e["Value"] or b"").decode() for e in entries or []})
        except (consul.ConsulException, OSError) as error:
            logging.warning("%s: %s", address, error)

watch("shop/", lambda settings: print(settings["greeting"], flush=True))
"#;

const NPM_WATCHER: &str = r#"
const Consul = require("consul");
const addresses = process.env.CONFMAN_ADDRESS.split(",");

function watch(prefix, apply, attempt = 0) {
  const baseUrl = `${addresses[attempt % addresses.length]}/v1`;
  const consul = new Consul({ baseUrl, defaults: { token: process.env.CONFMAN_KEY } });
  const watcher = consul.watch({ method: consul.kv.get, options: { key: prefix, recurse: true } });
  watcher.on("change", (entries) => {
    apply(Object.fromEntries((entries ?? []).map((e) => [e.Key.slice(prefix.length), e.Value ?? ""])));
  });
  watcher.on("error", (error) => {
    console.warn(`${baseUrl}: ${error.message}`);
    watcher.end();
    setTimeout(watch, 1000, prefix, apply, attempt + 1);
  });
}

watch("shop/", (settings) => console.log(settings.greeting));
"#;

/// It has one address, and leaves the retries to the library.
const PLAIN_WATCHER: &str = r#"
const consul = new (require("consul"))({ baseUrl: `${process.env.CONFMAN_ADDRESS}/v1` });
const options = { key: "shop/greeting", token: process.env.CONFMAN_KEY };
const watcher = consul.watch({ method: consul.kv.get, options });
watcher.on("change", (entry) => console.log(entry.Value)).on("error", console.warn);
"#;

#[test]
fn the_clients_for_consul_follow_changes_through_a_failover() {
    if !has_clients("the watches of the clients for Consul") {
        return;
    }
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (mut cluster, leader) = shop();
    let all = addresses_from(&cluster, leader);
    let watchers = [
        ("python", python(PY_WATCHER), all.as_str()),
        ("node", javascript(NPM_WATCHER), all.as_str()),
        ("follower", javascript(PLAIN_WATCHER), cluster.url(leader % 3 + 1)),
    ]
    .map(|(name, command, addresses)| Watcher::start(connected(command, addresses, READER), folder.path(), name));
    change_through_a_failover(&mut cluster, leader, |value| watchers.iter().for_each(|watcher| watcher.wait(value)));
}

const PY_CONSUL: &str = r#"
import os, urllib.parse, consul
url = urllib.parse.urlsplit(os.environ["CONFMAN_ADDRESS"])
client = consul.Consul(url.hostname, url.port, os.environ["CONFMAN_KEY"], url.scheme)
kv = client.kv
assert client.status.leader()
assert kv.get("py/a")[1] is None
assert kv.put("py/a", "\u00e4".encode(), cas=0, flags=7) and not kv.put("py/a", "x", cas=0)
entry = kv.get("py/a")[1]
assert (entry["Value"].decode(), entry["Flags"]) == ("\u00e4", 7), entry
assert kv.put("py/a", "2", cas=entry["ModifyIndex"]) and not kv.delete("py/a", cas=entry["ModifyIndex"])
assert kv.put("py/sub/b", "")
assert kv.get("py/", keys=True, separator="/")[1] == ["py/a", "py/sub/"]
assert [e["Value"] for e in kv.get("py/", recurse=True)[1]] == [b"2", None]
assert kv.delete("py/sub/", recurse=True) and kv.get("py/", keys=True)[1] == ["py/a"]
try:
    kv.get("py/a", token="wrong")
except consul.ACLPermissionDenied:
    print("denied")
"#;

const NPM_CONSUL: &str = r#"
const { deepStrictEqual: equal, rejects } = require("assert");
const { CONFMAN_ADDRESS, CONFMAN_KEY: token } = process.env;
const consul = new (require("consul"))({ baseUrl: `${CONFMAN_ADDRESS}/v1`, defaults: { token } });
const kv = consul.kv;
(async () => {
  equal((await kv.get("js/a")) ?? null, null);
  equal(await kv.set("js/a", "\u00e4", { cas: 0, flags: 7 }), true);
  // The library turns the response `false` into undefined.
  equal(await kv.set("js/a", "x", { cas: 0 }), undefined);
  const entry = await kv.get("js/a");
  equal([entry.Value, entry.Flags], ["\u00e4", 7]);
  equal(await kv.set("js/a", "2", { cas: entry.ModifyIndex }), true);
  equal(await kv.del({ key: "js/a", cas: entry.ModifyIndex }), undefined);
  await kv.set("js/sub/b", "3");
  equal(await kv.keys({ key: "js/", separator: "/" }), ["js/a", "js/sub/"]);
  equal((await kv.get({ key: "js/", recurse: true })).map((e) => e.Value), ["2", "3"]);
  equal(String(await kv.get({ key: "js/a", raw: true })), "2");
  await kv.del({ key: "js/sub/", recurse: true });
  equal(await kv.keys("js/"), ["js/a"]);
  await rejects(kv.get({ key: "js/a", token: "wrong" }), { statusCode: 403 });
  console.log("denied");
  consul.destroy();
})();
"#;

#[test]
fn the_clients_for_consul_read_and_write_at_a_follower() {
    if !has_clients("the clients for Consul") {
        return;
    }
    let cluster = Cluster::start(3, "");
    let follower = cluster.follower();
    for (namespace, command) in [("py", python(PY_CONSUL)), ("js", javascript(NPM_CONSUL))] {
        assert_eq!(run(connected(command, cluster.url(follower), ADMIN), 0), "denied\n");
        assert_eq!(cluster.get(follower, namespace, "a").expect("a response").value().as_deref(), Some("2"));
    }
}

const CONFIG_CLIENT: &str = r#"
import json, os
from config.spring import ConfigClient
client = ConfigClient(address=os.environ["CONFMAN_ADDRESS"] + "/spring/-", app_name="shop", profile="eu,prod")
client.get_config(auth=("shop", os.environ["CONFMAN_KEY"]))
print(json.dumps([client.get(key) for key in ["greeting", "db.url", "region", "log"]], separators=(",", ":")))
"#;

const CLOUD_CONFIG_CLIENT: &str = r#"
const [endpoint, auth] = [`${process.env.CONFMAN_ADDRESS}/spring/-`, { user: "shop", pass: process.env.CONFMAN_KEY }];
require("cloud-config-client").load({ endpoint, auth, name: "shop", profiles: ["eu", "prod"] }).then((config) => {
  console.log(JSON.stringify(["greeting", "db.url", "region", "log"].map((key) => config.get(key))));
});
"#;

#[test]
fn the_clients_for_spring_read_before_and_after_a_failover() {
    if !has_clients("the clients for Spring Cloud Config") {
        return;
    }
    let (mut cluster, leader) = shop();
    for (namespace, key) in [
        ("application", "log"),
        ("application", "greeting"),
        ("shop", "db.url"),
        ("shop/eu", "db.url"),
        ("shop/eu", "region"),
        ("shop/prod", "db.url"),
    ] {
        cluster.set(namespace, key, namespace);
    }
    let follower = cluster.url(leader % 3 + 1).to_owned();
    change_through_a_failover(&mut cluster, leader, |greeting| {
        let expected = format!("{}\n", json!([greeting, "shop/prod", "shop/eu", "application"]));
        for command in [python(CONFIG_CLIENT), javascript(CLOUD_CONFIG_CLIENT)] {
            let mut command = connected(command, &follower, READER);
            wait_for(&format!("the client to print {expected}"), || {
                command.output().expect("it runs").such_that(|output| output.stdout == expected.as_bytes())
            });
        }
    });
}
