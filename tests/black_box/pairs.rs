//! Tests the promise of version tokens with many requests: a write through one node can be read through every other
//! node, while leaders are killed.
//!
//! `CONFMAN_PAIRS=1000000` runs a million pairs of a write and a read. This takes some minutes with a release binary.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread;
use std::time::Instant;

use confman::base::LogId;

use crate::support::kept::Kept;
use crate::support::load::{Load, pace};
use crate::support::raw::RawAnswer;
use crate::support::{Cluster, SuchThat, number_of, wait_for};

const PAIRS: u64 = 3_000;
const CLIENTS: u64 = 32;
/// A leader is killed after this many pairs, but at least twice.
const PAIRS_PER_KILL: u64 = 20_000;
/// One of this many pairs is also read without its token.
const WITHOUT_TOKEN_EVERY: u64 = 8;

/// The results of all pairs.
#[derive(Default)]
struct Tally {
    pairs: Load,
    /// Reads with the token that returned a later write of the same client. The outcome of that write was unknown, and
    /// it took effect after the expected one.
    overtaken: AtomicU64,
    without_token: AtomicU64,
    stale_without_token: AtomicU64,
    /// Reads with the token that broke its promise, with all details.
    broken: Mutex<Vec<String>>,
}

#[test]
fn with_its_token_a_write_is_read_on_every_node_while_leaders_are_killed() {
    let wanted = number_of("CONFMAN_PAIRS", PAIRS);
    let kills = (wanted / PAIRS_PER_KILL).max(2);
    let mut cluster = Cluster::start_for_failover(3, "");
    let urls = cluster.urls();
    let (tally, began) = (Tally::default(), Instant::now());
    thread::scope(|scope| {
        let (urls, tally) = (&urls, &tally);
        (0..CLIENTS).for_each(|n| _ = scope.spawn(move || Client::new(n, urls).run(tally)));
        tally.pairs.during(|| {
            for _ in 0..kills {
                tally.pairs.wait_more(wanted / (kills + 1));
                cluster.fail_over();
            }
            tally.pairs.wait_more(wanted / (kills + 1));
            // If no node ever lags, the test shows nothing.
            wait_for("a stale read without the token", || {
                tally.stale_without_token.load(Relaxed).such_that(|n| *n > 0)
            });
        });
    });
    let broken = tally.broken.into_inner().expect("no client panicked");
    eprintln!(
        "{} pairs in {:?}, {kills} leaders killed: {} stale, {} overtaken; {} of {} stale without the token",
        tally.pairs.done(),
        began.elapsed(),
        broken.len(),
        tally.overtaken.load(Relaxed),
        tally.stale_without_token.load(Relaxed),
        tally.without_token.load(Relaxed),
    );
    assert!(broken.is_empty(), "{}", broken.join("\n\n"));
}

/// A client that writes its own key. No other client writes that key.
struct Client<'a> {
    n: u64,
    path: String,
    nodes: Kept<'a>,
    count: usize,
    /// Values of writes that may take effect later.
    unknown: BTreeSet<String>,
}

/// An acknowledged write.
struct Written {
    revision: LogId,
    value: String,
}

#[derive(Debug, PartialEq)]
enum Verdict {
    Fresh,
    Overtaken,
    /// The reason why the response shows neither the write nor a later one.
    Broken(&'static str),
}

impl<'a> Client<'a> {
    fn new(n: u64, urls: &'a [String]) -> Client<'a> {
        let path = format!("/api/v1/config/pairs/client-{n}");
        Client { n, path, nodes: Kept::new(urls), count: urls.len(), unknown: BTreeSet::new() }
    }

    /// Writes through one node after the other. Reads each write at once, also through changing nodes.
    fn run(mut self, tally: &Tally) {
        for number in (0..).take_while(|_| !tally.pairs.is_over()) {
            let (writer, reader) = ((self.n + number) as usize, (self.n + number * 2 + 1) as usize);
            let (writer, reader) = (writer % self.count, reader % self.count);
            let Some(written) = self.write(writer, format!("{}-{number}", self.n)) else {
                // Without a leader, there is no point in sending requests at full speed.
                pace();
                continue;
            };
            if number % WITHOUT_TOKEN_EVERY == 0
                && let Ok(answer) = self.nodes.get(reader, &self.path, &[])
            {
                tally.without_token.fetch_add(1, Relaxed);
                let is_stale = matches!(self.judge(&written, &answer), Some(Verdict::Broken(_)));
                tally.stale_without_token.fetch_add(u64::from(is_stale), Relaxed);
            }
            let token = written.revision.to_string();
            let Ok(answer) = self.nodes.get(reader, &self.path, &[("X-Confman-Min-Version", &token)]) else { continue };
            match self.judge(&written, &answer) {
                // The read was refused, and returned no value.
                None => continue,
                Some(Verdict::Fresh) => {}
                Some(Verdict::Overtaken) => _ = tally.overtaken.fetch_add(1, Relaxed),
                Some(Verdict::Broken(why)) => {
                    let evidence = self.evidence(why, &written, (writer, reader), &answer);
                    tally.broken.lock().expect("no client panicked").push(evidence);
                }
            }
            tally.pairs.count();
        }
    }

    fn write(&mut self, node: usize, value: String) -> Option<Written> {
        let answer = self.nodes.ask(node, "PUT", &self.path, &[], Some(&format!(r#"{{"value":"{value}"}}"#)));
        match answer {
            Ok(answer) if matches!(answer.status, 200 | 201) => {
                Some(Written { revision: version(&answer, "x-confman-version")?, value })
            }
            Ok(answer) if answer.status == 503 => None,
            _ => {
                self.unknown.insert(value);
                None
            }
        }
    }

    /// Compares a read with a write that was acknowledged before it. `None` if the response has no value.
    fn judge(&self, written: &Written, answer: &RawAnswer) -> Option<Verdict> {
        let shown = match answer.status {
            200 => answer.json()["value"].as_str().map(str::to_owned),
            404 => return Some(Verdict::Broken("there is none")),
            503 => return None,
            _ => return Some(Verdict::Broken("no such answer is due")),
        };
        let (applied, revision) = (version(answer, "x-confman-version")?, version(answer, "etag")?);
        let shown = shown.expect("an entry has a value");
        Some(match () {
            () if applied < written.revision => Verdict::Broken("the node had not applied the write"),
            () if revision < written.revision => Verdict::Broken("an earlier revision"),
            () if revision == written.revision && shown == written.value => Verdict::Fresh,
            () if revision == written.revision => Verdict::Broken("another value at the revision of the write"),
            () if self.unknown.contains(&shown) => Verdict::Overtaken,
            () => Verdict::Broken("a later revision that nobody wrote"),
        })
    }

    /// Collects everything that is known about a broken promise.
    fn evidence(&mut self, why: &str, written: &Written, by: (usize, usize), answer: &RawAnswer) -> String {
        let mut evidence = format!(
            "{why}: client {} wrote {:?} at {} by way of node {} and read by way of node {}\n{answer:?}\n{}\nunknown: {:?}",
            self.n,
            written.value,
            written.revision,
            by.0 + 1,
            by.1 + 1,
            answer.text(),
            self.unknown
        );
        for node in 0..self.count {
            let history = self.nodes.get(node, &format!("{}/history?limit=5", self.path), &[]);
            let history = history.map_or_else(|error| error.to_string(), |answer| answer.text());
            evidence.push_str(&format!("\nhistory on node {}: {history}", node + 1));
        }
        evidence
    }
}

/// The version in a header, with or without quotes.
fn version(answer: &RawAnswer, name: &str) -> Option<LogId> {
    answer.header(name)?.trim_matches('"').parse().ok()
}
