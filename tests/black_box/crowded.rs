//! Large requests and slow disks must not slow down small requests, and must not cause an election.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::support::http::Http;
use crate::support::{ADMIN, Cluster, READER, binary, entry_url, skip};

/// How long the disturbance lasts.
const DISTURBED: Duration = Duration::from_secs(8);

/// A library that delays every sync of a file below `stores/`.
const SLOW_SYNCS: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
static int slowly(const char *name, int file) {
    char link[64], path[4096];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    ssize_t length = readlink(link, path, sizeof path - 1);
    path[length < 0 ? 0 : length] = 0;
    if (strstr(path, "/stores/")) usleep(200000);
    return ((int (*)(int))dlsym(RTLD_NEXT, name))(file);
}
int fsync(int file) { return slowly("fsync", file); }
int fdatasync(int file) { return slowly("fdatasync", file); }
"#;

#[test]
fn slow_syncs_of_the_store_cost_neither_the_leadership_nor_reads() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let Some(library) = compiled(folder.path()) else {
        return skip("slow syncs: there is no C compiler, cc");
    };
    let mut cluster = Cluster::prepare(3, "");
    for node in &mut cluster.nodes {
        let mut command = Command::new(binary());
        command.arg("serve").arg("--config").arg(&node.config).env("LD_PRELOAD", &library);
        node.run_command(command);
    }
    let leader = cluster.wait_ready();
    cluster.set("app", "read", "1");
    cluster.wait_same_state();
    let (term, long) = (highest_term(&cluster), "x".repeat(2000));
    let (url, until) = (cluster.url(leader).to_owned(), Instant::now() + DISTURBED);
    let slowest = std::thread::scope(|scope| {
        for client in 0..4 {
            let (url, body) = (&url, json!({ "value": long }).to_string());
            scope.spawn(move || {
                let http = Http::new();
                for n in (0..).take_while(|_| Instant::now() < until) {
                    let key = format!("{client}-{}", n % 2000);
                    let answer = http.put(&entry_url(url, "app", &key), Some(ADMIN), &body).expect("an answer");
                    assert!(matches!(answer.status, 200 | 201), "{}", answer.status);
                }
            });
        }
        let nodes = cluster.nodes.iter().map(|node| node.url.as_str());
        let readers =
            nodes.map(|url| scope.spawn(move || slowest_of(url, &["/health", "/api/v1/config/app/read"], until)));
        readers.collect::<Vec<_>>().into_iter().map(|reader| reader.join().expect("it ends well")).max()
    });
    // Syncs follow each other closely, so a reader that waits for one waits for several.
    assert!(slowest < Some(Duration::from_millis(800)), "a read took {slowest:?}");
    assert_eq!(highest_term(&cluster), term, "nobody was elected");
}

#[test]
fn large_transactions_cost_neither_the_leadership_nor_small_writes() {
    let cluster = Cluster::start(3, "");
    let leader = cluster.wait_ready();
    let (term, url) = (highest_term(&cluster), cluster.url(leader));
    let value = "v".repeat(1_000_000);
    let ops: Vec<_> =
        (0..8).map(|n| json!({ "set": { "namespace": "t", "key": format!("k{n}"), "value": value } })).collect();
    let (large, until) = (json!({ "ops": ops }).to_string(), Instant::now() + DISTURBED);
    let written = std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                let http = Http::with_patience(Duration::from_secs(20));
                while Instant::now() < until {
                    // A transaction that waits for too long is refused.
                    let answer = http.post(&format!("{url}/api/v1/txn"), Some(ADMIN), &large).expect("an answer");
                    assert!(matches!(answer.status, 200 | 503), "{}", answer.status);
                }
            });
        }
        let (http, mut written) = (Http::with_patience(Duration::from_secs(20)), 0);
        while Instant::now() < until {
            let answer = http.put(&entry_url(url, "app", "small"), Some(ADMIN), r#"{"value":"1"}"#).expect("an answer");
            assert!(matches!(answer.status, 200 | 201), "a small write was told {}", answer.status);
            written += 1;
        }
        written
    });
    assert!(written >= 8, "{written} small writes");
    assert_eq!(highest_term(&cluster), term, "nobody was elected");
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
    let until = Instant::now() + Duration::from_secs(3);
    let mut waits: Vec<Duration> = std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| slowest_of(url, &["/api/v1/config/large?format=json"], until));
        }
        let http = Http::new();
        let mut look = || {
            let begun = Instant::now();
            http.get(&format!("{url}/api/v1/config/small"), Some(READER)).expect("an answer").expect(200);
            std::thread::sleep(Duration::from_millis(5));
            begun.elapsed()
        };
        std::iter::from_fn(|| (Instant::now() < until).then(&mut look)).collect()
    });
    waits.sort();
    // If lists had to wait for the large files, this would take half a second.
    assert!(waits[waits.len() / 2] < Duration::from_millis(150), "half of them took {:?}", waits[waits.len() / 2]);
}

/// The longest response time. The paths are requested in turn.
fn slowest_of(url: &str, paths: &[&str], until: Instant) -> Duration {
    let (http, mut slowest) = (Http::with_patience(Duration::from_secs(20)), Duration::ZERO);
    for path in paths.iter().cycle() {
        let begun = Instant::now();
        if begun >= until {
            break;
        }
        http.get(&format!("{url}{path}"), Some(READER)).expect("an answer").expect(200);
        slowest = slowest.max(begun.elapsed());
    }
    slowest
}

/// The highest term in the cluster. It changes only with an election.
fn highest_term(cluster: &Cluster) -> u64 {
    let answer = cluster.http.get(&format!("{}/api/v1/cluster", cluster.url(1)), Some(READER)).expect("an answer");
    let nodes = answer.expect(200).json();
    let nodes = nodes["nodes"].as_array().expect("a list");
    nodes.iter().filter_map(|node| node["groups"][0]["term"].as_u64()).max().expect("a term")
}

fn compiled(folder: &Path) -> Option<String> {
    let (source, library) = (folder.join("slow.c"), folder.join("slow.so"));
    std::fs::write(&source, SLOW_SYNCS).expect("a source file");
    let compiler = Command::new("cc").args(["-shared", "-fPIC", "-o"]).arg(&library).arg(&source).arg("-ldl").status();
    compiler.ok().filter(|status| status.success()).map(|_| library.display().to_string())
}
