//! Large requests and slow disks must not hold up small requests, and must not cause an election.
//!
//! Tests in `alone` have the election timeouts of the product, and fail if a node gets no processor time for 400 ms. So
//! `make test-all` runs nothing beside them.

use std::fs;
use std::process::Command;
use std::thread;

use serde_json::json;
use tempfile::TempDir;

use crate::support::http::Http;
use crate::support::load::{Load, pace};
use crate::support::{ADMIN, Cluster, READER, SuchThat, binary, entry_url, skip, wait_for};

/// A library that delays every sync of a file below `stores/`. While the file `HOLD` exists, such a sync creates `HELD`
/// and does not end. Both paths are in the environment.
const SLOW_SYNCS: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
static int slowly(const char *name, int file) {
    char link[64], path[4096];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    ssize_t length = readlink(link, path, sizeof path - 1);
    path[length < 0 ? 0 : length] = 0;
    if (strstr(path, "/stores/")) {
        usleep(200000);
        while (access(getenv("HOLD"), F_OK) == 0) {
            close(creat(getenv("HELD"), 0600));
            usleep(20000);
        }
    }
    return ((int (*)(int))dlsym(RTLD_NEXT, name))(file);
}
int fsync(int file) { return slowly("fsync", file); }
int fdatasync(int file) { return slowly("fdatasync", file); }
"#;

/// Starts the nodes with [`SLOW_SYNCS`]. The returned folder has `hold`, and `held-ID` for each node. `None` without a C
/// compiler.
fn run_with_slow_syncs(cluster: &mut Cluster) -> Option<TempDir> {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (source, library) = (folder.path().join("slow.c"), folder.path().join("slow.so"));
    fs::write(&source, SLOW_SYNCS).expect("a source file");
    let compiler = Command::new("cc").args(["-shared", "-fPIC", "-o"]).arg(&library).arg(&source).arg("-ldl").status();
    if !compiler.is_ok_and(|status| status.success()) {
        skip("slow syncs: there is no C compiler, cc");
        return None;
    }
    for node in &mut cluster.nodes {
        let mut command = Command::new(binary());
        command.arg("serve").arg("--config").arg(&node.config).env("LD_PRELOAD", &library);
        command.env("HOLD", folder.path().join("hold")).env("HELD", folder.path().join(format!("held-{}", node.id)));
        node.run_command(command);
    }
    cluster.wait_ready();
    cluster.set("app", "read", "1");
    Some(folder)
}

/// Requests that must not need the store.
fn read_from_all(cluster: &Cluster, http: &Http) {
    for node in &cluster.nodes {
        for path in ["/health", "/health/ready", "/api/v1/config/app/read"] {
            http.get(&format!("{}{path}", node.url), Some(READER)).expect("an answer").expect(200);
        }
    }
}

#[test]
fn reads_are_served_while_a_sync_of_the_store_hangs() {
    let mut cluster = Cluster::prepare(3, "[requests]\nwriteTimeout = \"1s\"\n");
    let Some(folder) = run_with_slow_syncs(&mut cluster) else { return };
    cluster.converge();
    fs::write(folder.path().join("hold"), "").expect("a file");
    let (url, http) = (cluster.url(cluster.wait_ready()), Http::new());
    let (body, mut keys) = (json!({ "value": "x".repeat(200_000) }).to_string(), 0..);
    wait_for("each node to sync its store", || {
        // Writes may have to wait for the store.
        let key = keys.next().expect("a number").to_string();
        http.put(&entry_url(url, "app", &key), Some(ADMIN), &body)?;
        [1, 2, 3].map(|id| folder.path().join(format!("held-{id}")).exists()).such_that(|held| *held == [true; 3])
    });
    (0..50).for_each(|_| read_from_all(&cluster, &http));
}

#[test]
fn whole_files_hold_up_no_list() {
    let cluster = Cluster::start(1, "");
    let (url, value) = (cluster.url(1), "x".repeat(256));
    for first in (0..20_000).step_by(500) {
        let set = |n: i32| json!({ "set": { "namespace": "large", "key": format!("k{n}"), "value": value } });
        let body = json!({ "ops": (first..first + 500).map(set).collect::<Vec<_>>() }).to_string();
        cluster.http.post(&format!("{url}/api/v1/txn"), Some(ADMIN), &body).expect("an answer").expect(200);
    }
    cluster.set("small", "a", "1");
    let read = |path: &str| Http::new().get(&format!("{url}/api/v1/config/{path}"), Some(READER));
    let files = Load::default();
    let mut overtaken_by: Vec<u64> = thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                while !files.is_over() {
                    read("large?format=json").expect("an answer").expect(200);
                    files.count();
                }
            });
        }
        files.during(|| {
            files.wait_more(4);
            let list = |_| {
                pace();
                let before = files.done();
                read("small").expect("an answer").expect(200);
                files.done() - before
            };
            (0..41).map(list).collect()
        })
    });
    overtaken_by.sort();
    // A list that waited for its turn would see the four files before it end.
    assert!(overtaken_by[20] <= 1, "files that ended during each list: {overtaken_by:?}");
}

mod alone {
    use super::*;
    use crate::support::machine::Alone;

    #[test]
    fn slow_syncs_of_the_store_cost_no_leadership() {
        let _machine = Alone::take();
        let mut cluster = Cluster::prepare_for_failover(3, "");
        let Some(_folder) = run_with_slow_syncs(&mut cluster) else { return };
        cluster.converge();
        let (url, term) = (cluster.url(cluster.wait_ready()), highest_term(&cluster));
        let (body, load) = (json!({ "value": "x".repeat(2000) }).to_string(), Load::default());
        thread::scope(|scope| {
            for client in 0..4 {
                let (body, load) = (&body, &load);
                scope.spawn(move || {
                    let http = Http::new();
                    for n in (0..).take_while(|_| !load.is_over()) {
                        let url = entry_url(url, "app", &format!("{client}-{}", n % 2000));
                        http.put(&url, Some(ADMIN), body)
                            .expect("an answer")
                            .with_status(&[200, 201])
                            .expect("a write");
                        load.count();
                    }
                });
            }
            scope.spawn(|| {
                let http = Http::new();
                while !load.is_over() {
                    read_from_all(&cluster, &http);
                }
            });
            // Enough for several tables of the store.
            load.during(|| load.wait_more(6_000));
        });
        assert_eq!(highest_term(&cluster), term, "nobody was elected");
    }

    #[test]
    fn large_transactions_cost_neither_the_leadership_nor_small_writes() {
        let _machine = Alone::take();
        let cluster = Cluster::start_for_failover(3, "");
        let (url, term) = (cluster.url(cluster.wait_ready()), highest_term(&cluster));
        let value = "v".repeat(1_000_000);
        let set = |n| json!({ "set": { "namespace": "t", "key": format!("k{n}"), "value": value } });
        let (large, load) = (json!({ "ops": Vec::from_iter((0..8).map(set)) }).to_string(), Load::default());
        let written = thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    let http = Http::new();
                    while !load.is_over() {
                        // A transaction that waits for too long is refused.
                        let answer = http.post(&format!("{url}/api/v1/txn"), Some(ADMIN), &large).expect("an answer");
                        answer.with_status(&[200, 503]).expect("a large write");
                        load.count();
                    }
                });
            }
            let small = scope.spawn(|| {
                let (http, url) = (Http::new(), entry_url(url, "app", "small"));
                let write =
                    |_| http.put(&url, Some(ADMIN), r#"{"value":"1"}"#).expect("an answer").with_status(&[200, 201]);
                (0..).take_while(|_| !load.is_over()).map(write).collect::<Result<Vec<_>, _>>()
            });
            load.during(|| load.wait_more(16));
            small.join().expect("it ends well").expect("all small writes").len()
        });
        eprintln!("{written} small writes");
        // A small write waits for one large one at most. In one queue with them, it would wait for four.
        assert!(written >= 8, "{written} small writes beside 16 large ones");
        assert_eq!(highest_term(&cluster), term, "nobody was elected");
    }
}

/// The highest term in the cluster. It changes only with an election.
fn highest_term(cluster: &Cluster) -> u64 {
    let answer = cluster.http.get(&format!("{}/api/v1/cluster", cluster.url(1)), Some(READER)).expect("an answer");
    let nodes = answer.expect(200).json();
    let nodes = nodes["nodes"].as_array().expect("a list");
    nodes.iter().filter_map(|node| node["groups"][0]["term"].as_u64()).max().expect("a term")
}
