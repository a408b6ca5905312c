//! Watches on the real binary: through failovers, on ten thousand connections, and in a browser.

mod browser;
mod crowd;
mod stream;
mod trimmed;

use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use self::stream::{Message, Stream};
use crate::metrics::{scrape, value};
use crate::support::load::{Load, pace};
use crate::support::raw::Raw;
use crate::support::{ADMIN, Cluster, PATIENCE, READER, SuchThat, number_of, wait_for};

/// The number of leaders to kill: `CONFMAN_KILLS`, or three.
fn kills() -> usize {
    number_of("CONFMAN_KILLS", 3) as usize
}

fn watch_url(cluster: &Cluster, id: u64, query: &str) -> String {
    format!("{}/api/v1/watch?{query}", cluster.url(id))
}

/// Events in short form, to compare what different watchers received.
fn told(events: &[Value]) -> Vec<String> {
    let value = |event: &Value, name: &str| event[name]["value"].as_str().unwrap_or("-").to_owned();
    let line = |event: &Value| {
        let name = format!("{} {}/{}", event["revision"], event["namespace"], event["key"]);
        format!("{name} {} {} {}", event["action"], value(event, "previous"), value(event, "entry"))
    };
    events.iter().map(line).collect()
}

/// All changes after `from` according to one node, read page by page.
fn all_from(cluster: &Cluster, id: u64, from: &str) -> Vec<String> {
    let (mut all, mut from) = (Vec::new(), from.to_owned());
    loop {
        let answer = cluster.http.get(&watch_url(cluster, id, &format!("wait=0s&from={from}")), Some(READER));
        let page = answer.expect("a running node answers").expect(200).json();
        let events = page["events"].as_array().expect("events");
        from = page["next"].as_str().expect("a revision").to_owned();
        if events.is_empty() {
            return all;
        }
        all.extend(told(events));
    }
}

/// Watches on one node after the other, until the load is over and nothing more arrives. It uses polls, or streams that
/// it leaves after some messages.
fn hop(urls: &[String], from: &str, polls: bool, seed: usize, load: &Load) -> Vec<String> {
    let (mut heard, mut from, mut turn) = (Vec::new(), from.to_owned(), seed);
    let mut first_silence = None;
    loop {
        turn += 1;
        let url = &urls[turn % urls.len()];
        let was_over = load.is_over();
        let before = heard.len();
        if polls {
            let asked = format!("/api/v1/watch?from={from}&wait=300ms");
            let Some(page) = Stream::poll(url, &asked) else { continue };
            heard.extend(told(page["events"].as_array().expect("events")));
            from = page["next"].as_str().expect("a revision").to_owned();
        } else {
            // If the node is down or has not caught up, the next one is used.
            let Some(mut stream) = Stream::open(url, "/api/v1/watch", &from) else { continue };
            for _ in 0..1 + turn * 7 % 40 {
                match stream.next(Duration::from_millis(300)) {
                    Some(Message { id, data: None }) => from = id,
                    Some(Message { id, data: Some(data) }) => {
                        assert_eq!(data["revision"], id.as_str());
                        heard.extend(told(data["events"].as_array().expect("events")));
                        from = id;
                    }
                    None => break,
                }
            }
        }
        // A stream may be silent only because its node is slow.
        if was_over && heard.len() == before {
            let rest = Stream::poll(url, &format!("/api/v1/watch?from={from}&wait=0s"));
            if rest.is_some_and(|page| page["events"] == json!([])) {
                return heard;
            }
            assert!(first_silence.get_or_insert_with(Instant::now).elapsed() < PATIENCE, "no changes after {from}");
        }
    }
}

/// Kills one leader after the other, each after some writes.
fn kill_leaders(cluster: &mut Cluster, writes: &Load) {
    for _ in 0..kills() {
        writes.wait_more(200);
        cluster.fail_over();
    }
    writes.wait_more(200);
}

#[test]
fn who_hops_between_nodes_hears_each_change_once_while_leaders_are_killed() {
    let kills = kills();
    let mut cluster = Cluster::start_for_failover(3, "");
    let begin = cluster.set("app", "first", "0").header("x-confman-version").to_owned();
    let urls = cluster.urls();
    let (written, heard) = (Load::default(), Load::default());
    let heard = thread::scope(|scope| {
        let (urls, begin, written, heard) = (&urls, &begin, &written, &heard);
        let watchers: Vec<_> = (0..6).map(|n| scope.spawn(move || hop(urls, begin, n % 2 == 0, n, heard))).collect();
        let writers: Vec<_> = (0..3).map(|n| scope.spawn(move || write(urls, n, 0, written))).collect();
        heard.during(|| {
            written.during(|| kill_leaders(&mut cluster, written));
            writers.into_iter().for_each(|writer| writer.join().expect("a writer ends well"));
            cluster.wait_ready();
            cluster.converge();
        });
        watchers.into_iter().map(|watcher| watcher.join().expect("a watcher ends well")).collect::<Vec<_>>()
    });
    let all = all_from(&cluster, 1, &begin);
    let txns = all.iter().filter(|event| event.contains("\"txn\"")).count();
    eprintln!("{} changes, {txns} of them of transactions, {kills} leaders killed", all.len());
    assert!(all.len() > 50 && txns > 10, "too few to show anything");
    for id in [2, 3] {
        assert_eq!(all_from(&cluster, id, &begin), all, "every node tells the same");
    }
    for heard in heard {
        assert_eq!(heard, all);
    }
}

/// Sets, deletes and sends transactions through all nodes, regardless of the results. Values have `more` additional
/// bytes.
fn write(urls: &[String], n: usize, more: usize, load: &Load) {
    let http = crate::support::http::Http::with_patience(Duration::from_secs(5));
    for number in (0..).take_while(|_| !load.is_over()) {
        let url = &urls[(n + number) % urls.len()];
        let key = ("Authorization", format!("Bearer {ADMIN}"));
        let headers = [(key.0, key.1.as_str())];
        let value = format!("{n}-{number}{:more$}", "");
        // A failed write may still take effect. All watchers must then report the same.
        let answer = match number % 4 {
            0 => {
                let set = |key: &str| json!({ "set": { "namespace": "txn", "key": key, "value": value } });
                let body = json!({ "ops": [set("a"), set("b"), set(&format!("c{n}"))] }).to_string();
                http.send("POST", &format!("{url}/api/v1/txn"), &headers, Some(&body))
            }
            1 => http.send("DELETE", &format!("{url}/api/v1/config/app/k{n}"), &headers, None),
            _ => {
                let body = json!({ "value": value }).to_string();
                http.send("PUT", &format!("{url}/api/v1/config/app/k{n}"), &headers, Some(&body))
            }
        };
        if answer.is_ok_and(|answer| answer.status < 300) { load.count() } else { pace() }
    }
}

fn wait_watchers(cluster: &Cluster, count: u8) {
    let watchers = || value(&scrape(cluster, 1), "confman_watchers");
    wait_for(&format!("{count} watchers"), || watchers().such_that(|found| *found == Some(count.into())));
}

#[test]
fn a_node_that_ends_does_not_wait_for_its_watchers() {
    let mut cluster = Cluster::start(1, "");
    let mut streams: Vec<Stream> =
        (0..20).map(|_| Stream::open(cluster.url(1), "/api/v1/watch", "").expect("a stream")).collect();
    let mut poll = Raw::connect(cluster.url(1));
    poll.send(format!("GET /api/v1/watch?wait=5m HTTP/1.1\r\nHost: x\r\nX-API-Key: {READER}\r\n\r\n"))
        .expect("it is taken");
    wait_watchers(&cluster, 21);
    assert!(cluster.node(1).stop().success());
    let log = cluster.node(1).log_text();
    assert!(!log.contains("closing connections"), "it waited for its shutdown timeout: {log}");
    for stream in &mut streams {
        assert!(stream.ends_well(), "the end of the answer, and not only of the connection");
    }
    let page = poll.answer(false).expect("an answer").expect("an answer");
    assert_eq!((page.status, &page.json()["events"]), (200, &json!([])));
}

/// The node must close the connections of clients that are gone, long before their watches would end. The test counts
/// the sockets of the node.
#[test]
fn who_is_gone_leaves_its_place_at_once() {
    let cluster = Cluster::start(1, "[requests]\nreadTimeout = \"2s\"");
    let wait = "GET /api/v1/watch?wait=5m HTTP/1.1\r\nHost: x\r\nX-API-Key: ";
    let connections = || {
        let pid = cluster.nodes[0].pid();
        let files = std::fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
        let targets = files.filter_map(|file| std::fs::read_link(file.path()).ok());
        targets.filter(|target| target.to_string_lossy().starts_with("socket:")).count()
    };
    if connections() == 0 {
        return crate::support::skip("places of clients that are gone: this system does not show a process's files");
    }
    let before = connections();
    let waiting: Vec<Raw> = (0..50)
        .map(|number| {
            let mut raw = Raw::connect(cluster.url(1));
            let stream = if number % 2 == 0 { "\r\nAccept: text/event-stream" } else { "" };
            raw.send(format!("{wait}{READER}{stream}\r\n\r\n")).expect("it is taken");
            raw
        })
        .collect();
    wait_watchers(&cluster, 50);
    drop(waiting);
    wait_for(&format!("{before} sockets, as before"), || connections().such_that(|count| *count <= before + 2));
}
