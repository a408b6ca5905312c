//! Watches while history is trimmed quickly. A watcher that is too slow must receive an error, and must miss nothing
//! else.

use std::sync::OnceLock;
use std::thread;

use confman::base::LogId;
use serde_json::Value;

use super::{kill_leaders, kills, write};
use crate::support::load::{Load, pace};
use crate::support::raw::Raw;
use crate::support::{ADMIN, Cluster, READER, SuchThat, wait_for};

/// The revision, the namespace, the key and the action.
type Change = (LogId, String, String, String);

/// The results of a watcher.
#[derive(Default)]
struct Heard {
    changes: Vec<Change>,
    /// Ranges of changes that were no longer kept when they were requested. The first revision is excluded, the second
    /// included.
    gone: Vec<(LogId, LogId)>,
}

impl Heard {
    fn is_gone(&self, at: LogId) -> bool {
        self.gone.iter().any(|(from, current)| at > *from && at <= *current)
    }
}

fn text(of: &Value, name: &str) -> String {
    of[name].as_str().unwrap_or_else(|| panic!("no {name} in {of}")).to_owned()
}

fn revision(of: &Value, name: &str) -> LogId {
    text(of, name).parse().expect("a revision")
}

/// One poll. `None` if the node is down.
fn poll(url: &str, from: LogId) -> Option<(u16, Value)> {
    let mut connection = Raw::try_connect(url).ok()?;
    let path = format!("/api/v1/watch?from={from}&wait=300ms");
    connection.send(format!("GET {path} HTTP/1.1\r\nHost: x\r\nX-API-Key: {READER}\r\n\r\n")).ok()?;
    let answer = connection.answer(false).ok()??;
    Some((answer.status, answer.json()))
}

/// Polls one node after the other, until the load is over and it has reached the `last` write. From time to time it pauses for more
/// writes than the history keeps. The load counts how often history was gone.
fn hop(urls: &[String], mut from: LogId, seed: usize, load: &Load, writes: &Load, last: &OnceLock<LogId>) -> Heard {
    let mut heard = Heard::default();
    for turn in seed.. {
        if load.is_over() && last.get().is_none_or(|last| from >= *last) {
            break;
        }
        match poll(&urls[turn % urls.len()], from) {
            Some((200, page)) => {
                let events = page["events"].as_array().expect("events");
                let change =
                    |it: &Value| (revision(it, "revision"), text(it, "namespace"), text(it, "key"), text(it, "action"));
                heard.changes.extend(events.iter().map(change));
                from = revision(&page, "next");
            }
            Some((410, problem)) => {
                assert_eq!(problem["type"], "https://confman/errors/compacted");
                assert!(revision(&problem, "oldest") > from, "{problem} to a watch from {from}");
                let current = revision(&problem, "current");
                heard.gone.push((from, current));
                load.count();
                from = current;
            }
            Some((503, _)) | None => pace(),
            Some((status, problem)) => panic!("{status} to a watch from {from}: {problem}"),
        }
        if turn % 50 == seed % 50 {
            let until = writes.done() + 300;
            wait_for("more writes", || writes.done().such_that(|done| *done >= until || writes.is_over()));
        }
    }
    heard
}

/// All changes of entries according to the audit.
fn audited(cluster: &Cluster) -> Vec<Change> {
    let (mut all, mut cursor) = (Vec::new(), String::new());
    loop {
        let url = format!("{}/api/v1/audit?limit=1000{cursor}", cluster.url(1));
        let page = cluster.http.get(&url, Some(ADMIN)).expect("an answer").expect(200).json();
        for event in page["items"].as_array().expect("items") {
            if let Some(action) = event["action"].as_str().and_then(|action| action.strip_prefix("config.")) {
                let (namespace, key) = (text(event, "namespace"), text(event, "key"));
                all.push((revision(event, "revision"), namespace, key, action.to_owned()));
            }
        }
        match page["pagination"]["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    all.sort();
    all
}

#[test]
fn each_change_is_heard_once_or_told_to_be_gone_while_history_is_trimmed_and_leaders_are_killed() {
    let settings = "[history]\nmaxBytes = \"64KiB\"\n\
                    [storage]\nsegmentBytes = \"64KiB\"\nsnapshotLogBytes = \"128KiB\"\n[raft]\nlogEntriesKept = 10\n";
    let mut cluster = Cluster::start_for_failover(3, settings);
    let set = |cluster: &Cluster, key| revision(&cluster.set("app", key, "0").json(), "revision");
    let begin = set(&cluster, "first");
    let urls = cluster.urls();
    let (written, heard) = (Load::default(), Load::default());
    let last = OnceLock::new();
    let heard = thread::scope(|scope| {
        let (urls, written, heard, last) = (&urls, &written, &heard, &last);
        let watchers: Vec<_> =
            (1..=4).map(|n| scope.spawn(move || hop(urls, begin, n * 17, heard, written, last))).collect();
        let writers: Vec<_> = (0..3).map(|n| scope.spawn(move || write(urls, n, 2000, written))).collect();
        heard.during(|| {
            written.during(|| {
                kill_leaders(&mut cluster, written);
                // Otherwise the test shows nothing.
                wait_for("a watcher to find its history gone", || heard.done().such_that(|count| *count > 0));
            });
            writers.into_iter().for_each(|writer| writer.join().expect("a writer ends well"));
            last.get_or_init(|| set(&cluster, "last"));
            cluster.wait_ready();
        });
        watchers.into_iter().map(|watcher| watcher.join().expect("a watcher ends well")).collect::<Vec<_>>()
    });
    let all = audited(&cluster);
    let gone: usize = heard.iter().map(|heard| heard.gone.len()).sum();
    eprintln!("{} changes, {} leaders killed, {gone} times told that history is gone", all.len(), kills());

    for mut heard in heard {
        assert!(heard.changes.is_sorted_by_key(|(at, ..)| *at), "out of order");
        // A write with an unknown outcome may take effect after the last one.
        let last = *last.get().expect("it was written");
        heard.changes.retain(|(at, ..)| *at <= last);
        heard.changes.sort();
        let due = all.iter().filter(|(at, ..)| *at > begin && *at <= last && !heard.is_gone(*at));
        assert!(heard.changes.iter().eq(due), "not each change once");
    }
}
