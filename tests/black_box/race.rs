//! Many clients race with `If-Match` on one key, while leaders are killed. Exactly one client must win each revision,
//! and must learn that it won, even if it had to repeat the request.
//!
//! `CONFMAN_ROUNDS` sets the number of rounds. 10,000 rounds take some minutes with a release binary. `CONFMAN_RACERS`
//! sets the number of clients.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread;
use std::time::Instant;

use crate::support::kept::Kept;
use crate::support::load::Load;
use crate::support::raw::RawAnswer;
use crate::support::{Cluster, SuchThat, number_of, wait_for};

const RACERS: u64 = 64;
const ROUNDS: u64 = 300;
/// A leader is killed after this many rounds, but at least three times.
const ROUNDS_PER_KILL: u64 = 500;
const PATH: &str = "/api/v1/config/race/k";

/// The rounds that were won.
#[derive(Default)]
struct Wins {
    rounds: Load,
    /// Responses to requests that had to be repeated.
    told_later: AtomicU64,
    /// The winner of each round and its new ETag, by the ETag in `If-Match`.
    by_etag: Mutex<BTreeMap<String, (String, String)>>,
}

#[test]
fn of_those_who_race_with_one_etag_one_wins_and_is_told_so() {
    let (racers, rounds) = (number_of("CONFMAN_RACERS", RACERS), number_of("CONFMAN_ROUNDS", ROUNDS));
    let kills = (rounds / ROUNDS_PER_KILL).max(3);
    let mut cluster = Cluster::start_for_failover(3, "");
    let urls = cluster.urls();
    let first = cluster.set("race", "k", "0").expect(201).header("etag").to_owned();
    let (wins, began) = (Wins::default(), Instant::now());
    thread::scope(|scope| {
        let (urls, wins, first) = (&urls, &wins, &first);
        (0..racers).for_each(|n| _ = scope.spawn(move || race(n, urls, first.clone(), wins)));
        wins.rounds.during(|| {
            for _ in 0..kills {
                wins.rounds.wait_more(rounds / (kills + 1));
                cluster.fail_over();
            }
            wins.rounds.wait_more(rounds / (kills + 1));
        });
    });
    let took = began.elapsed();
    cluster.wait_ready();
    cluster.converge();
    let (won, told_later) = (wins.rounds.done(), wins.told_later.load(Relaxed));
    eprintln!("{won} rounds of {racers} clients in {took:?}, {kills} leaders killed, {told_later} answers came later");
    assert!(told_later > 0, "nobody had to ask again: the test shows nothing of that");
    // Each winner learned that it won. No write was executed twice, and no winner received a 412.
    let last = cluster.get(1, "race", "k").expect("an answer").expect(200);
    assert_eq!(last.json()["version"].as_u64(), Some(won + 1));
    let by_etag = wins.by_etag.into_inner().expect("no client panicked");
    let mut at = &first;
    for _ in 0..won {
        at = &by_etag.get(at).unwrap_or_else(|| panic!("nobody was told of winning {at}")).1;
    }
    assert_eq!(at, last.header("etag"), "the wins follow each other from the first to the last");
}

/// Sends writes with the newest ETag that it knows, until the race is over.
fn race(n: u64, urls: &[String], mut etag: String, wins: &Wins) {
    let mut nodes = Kept::new(urls);
    for attempt in (0..).take_while(|_| !wins.rounds.is_over()) {
        let name = format!("{n}-{attempt}");
        let answer = until_told(&mut nodes, urls.len(), (n + attempt) as usize, &name, &etag, wins);
        let now = answer.header("etag").unwrap_or_else(|| panic!("no ETag: {}", answer.text())).to_owned();
        match answer.status {
            200 => {
                wins.rounds.count();
                let mut by_etag = wins.by_etag.lock().expect("no client panicked");
                if let Some(other) = by_etag.insert(etag.clone(), (name.clone(), now.clone())) {
                    panic!("{etag} was won twice: by {other:?}, and by {name} as {now}");
                }
            }
            412 => {}
            status => panic!("{name}: {status}: {}", answer.text()),
        }
        etag = now;
    }
}

/// Sends one write to one node after the other, until one returns the outcome.
fn until_told(nodes: &mut Kept<'_>, count: usize, first: usize, name: &str, etag: &str, wins: &Wins) -> RawAnswer {
    let (headers, body) = ([("Idempotency-Key", name), ("If-Match", etag)], format!(r#"{{"value":"{name}"}}"#));
    let mut tries = 0;
    let answer = wait_for(&format!("the outcome of {name}"), || {
        tries += 1;
        let answer = nodes.ask((first + tries) % count, "PUT", PATH, &headers, Some(&body));
        answer.map_err(|error| error.to_string())?.such_that(|answer| ![503, 504].contains(&answer.status))
    });
    wins.told_later.fetch_add(u64::from(tries > 1), Relaxed);
    answer
}
