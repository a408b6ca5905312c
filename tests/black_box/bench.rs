//! `confman bench`: its measurements, and the data that it leaves behind.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::cli::{addresses, confman, expect_code, run};
use crate::support::certificates::Certificates;
use crate::support::dev::Dev;
use crate::support::{self, ADMIN, Cluster, READER, SuchThat, binary, node, printed, wait_for};

fn namespaces(cluster: &Cluster) -> String {
    run(confman(&addresses(cluster), ADMIN, &["namespaces", "list", "--consistency", "linearizable"]), 0)
}

/// Checks the report of a run, which gets its duration. A slow machine needs a longer run to complete a request of each kind.
fn measures(kinds: &[&str], bench: impl Fn(&str) -> Vec<u8>) {
    let is_complete = |duration| {
        let report: Value = serde_json::from_slice(&bench(duration)).expect("JSON");
        let mut has_all = true;
        for summary in kinds.iter().map(|kind| &report["operations"][kind]).chain([&report["watchers"]]) {
            // A report lacks the kinds of which no request has begun.
            if summary.is_null() {
                has_all = false;
                continue;
            }
            assert_eq!(summary["errors"], serde_json::json!({}), "{report}");
            let (count, median) = (summary["count"].as_u64().expect("a count"), summary["p50Ms"].as_f64());
            assert!((count > 0) == (median > Some(0.0)) && median <= summary["maxMs"].as_f64(), "{report}");
            has_all &= count > 0;
        }
        has_all
    };
    assert!(["500ms", "4s", "40s"].into_iter().any(is_complete), "a kind of request is never measured");
}

#[test]
fn it_measures_all_kinds_of_requests_and_deletes_its_entries() {
    let cluster = Cluster::start(3, "");
    let everyone = addresses(&cluster);
    run(confman(&everyone, ADMIN, &["set", "bench", "k000000000", "mine"]), 0);
    let before = namespaces(&cluster);

    let load = ["bench", "--keys", "1500", "--connections", "6"];
    let mix = ["--writes", "30", "--lists", "10", "--watchers", "9", "--consistency", "linearizable", "-o", "json"];
    measures(&["get", "put", "list"], |duration| {
        run(confman(&everyone, ADMIN, &[&load[..], &mix, &["--duration", duration]].concat()), 0).into()
    });
    // With followers only, writes are still sent to the leader.
    let began = Instant::now();
    let text = run(
        confman(
            &everyone,
            ADMIN,
            &[&load[..], &["--nodes", "followers", "--warmup", "3s", "--duration", "1s"]].concat(),
        ),
        0,
    );
    assert!(began.elapsed() >= Duration::from_secs(4));
    let rows: Vec<Vec<&str>> = text.lines().map(|line| line.split('\t').collect()).collect();
    assert_eq!(rows.iter().map(|row| (row[0], row[7])).collect::<Vec<_>>(), [("get", "0"), ("put", "0")], "{text}");

    assert_eq!(namespaces(&cluster), before);
    assert_eq!(run(confman(&everyone, ADMIN, &["get", "bench", "k000000000"]), 0), "mine");
    let refused = run(confman(&everyone, READER, &load), 3);
    assert_eq!((refused.as_str(), namespaces(&cluster)), ("", before));
}

#[test]
fn it_measures_a_node_that_requires_tls() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let certificates = Certificates::new(binary(), folder.path());
    let mut cluster = Cluster::prepare(1, "");
    let host = cluster.network.host();
    certificates.issue(&["--host", &host, "--client", "ci"]);
    let [authority, certificate, key, client_certificate, client_key] =
        ["authority.pem", &format!("{host}.pem"), &format!("{host}.key"), "ci.pem", "ci.key"]
            .map(|name| certificates.file(name).to_str().expect("a path in UTF-8").to_owned());
    let settings = format!(
        "[http.tls]\nmode = \"required\"\ncertificate = {certificate:?}\nkey = {key:?}\nclientAuthority = \
         {authority:?}\n\n[[auth.clientCertificates]]\nsubject = \"ci\"\nprincipal = \"ci@test\"\nrole = \"admin\"\n"
    );
    let node = cluster.node(1);
    node.edit(|text| text.replace("http://", "https://") + &settings);
    node.run();

    let url = node.url.replace("http://", "https://");
    let connection =
        ["--address", &url, "--ca", &authority, "--client-cert", &client_certificate, "--client-key", &client_key];
    let admin = |arguments: &[&str]| support::confman(&[arguments, &connection].concat());
    wait_for("the first write", || admin(&["set", "demo", "a", "1"]).such_that(|output| output.status.success()));
    let load = ["bench", "--keys", "100", "--connections", "2", "--watchers", "1", "-o", "json"];
    measures(&["get", "put"], |duration| {
        let output = admin(&[&load[..], &["--duration", duration]].concat());
        printed(&output, 0);
        output.stdout
    });
}

#[test]
fn after_ctrl_c_it_deletes_its_entries() {
    let cluster = Cluster::start(1, "");
    let mut command = confman(&addresses(&cluster), ADMIN, &["bench", "--keys", "1000"]);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs");
    let listed = wait_for("the namespace", || namespaces(&cluster).such_that(|listed| listed.contains("bench-")));
    let url = format!("{}/api/v1/config/{}?limit=1000", cluster.url(1), listed.split('\t').next().expect("a name"));
    wait_for("the load to overwrite an entry", || {
        let page = cluster.http.get(&url, Some(READER))?.with_status(&[200])?.json();
        let versions = page["items"].as_array().expect("items").iter().map(|entry| entry["version"].as_u64());
        versions.max().flatten().such_that(|highest| *highest > Some(1))
    });
    node::signal(child.id(), libc::SIGINT);
    expect_code(&child.wait_with_output().expect("it ends"), 130);
    assert_eq!(namespaces(&cluster), "");
}

#[test]
fn dev_and_bench_warn_of_unoptimised_programs() {
    // Cargo builds this program like the tests. In `make test`, it is the program of `make dev`.
    let program = Path::new(env!("CARGO_BIN_EXE_confman"));
    let is_unoptimised = cfg!(debug_assertions);
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut dev = Dev::spawn_program(program, folder.path(), 27_800, &["--nodes", "1"]);
    let screen = dev.lines_until("Ctrl-C");
    assert_eq!(screen.contains("unoptimised build"), is_unoptimised, "{screen}");

    let mut bench = Command::new(program);
    bench.args(["bench", "--keys", "1", "--connections", "1", "--duration", "100ms", "--timeout", "1m"]);
    let output = bench.env_clear().env("CONFMAN_DEV", folder.path()).output().expect("the binary runs");
    let notes = String::from_utf8_lossy(&output.stderr);
    assert_eq!(notes.contains("unoptimised builds: node 1, this command."), is_unoptimised, "{notes}");
}
