//! Ten thousand watchers on one node.

use std::thread;
use std::time::Instant;

use super::stream::{Message, Stream};
use crate::hostile::{cluster, memory, open_files_of_this_process};
use crate::support::{PATIENCE, skip};

const WATCHERS: usize = 10_000;
/// The memory that the node may use per watcher, including its connection. A debug build needs more than a release.
const BYTES_EACH: usize = 20 << 10;

#[test]
fn ten_thousand_hear_each_change_in_bounded_memory() {
    let files = open_files_of_this_process(WATCHERS as u64 + 1_000);
    if files < WATCHERS as u64 + 500 {
        return skip(&format!("10,000 watchers: this system gives a process {files} files"));
    }
    let cluster = cluster(1, "connectionsMax = 12000");
    let leader = cluster.wait_ready();
    cluster.set("app", "key", "0");
    let before = memory(&cluster, leader);
    let begun = Instant::now();
    let mut streams: Vec<Stream> = (0..WATCHERS)
        .map(|number| {
            // Every second watcher matches none of the changes.
            let path = if number % 2 == 0 { "/api/v1/watch?namespace=app" } else { "/api/v1/watch?namespace=other" };
            let mut stream = Stream::open(cluster.url(leader), path, "").expect("a place");
            let first = stream.next(PATIENCE).expect("where it begins");
            assert!(first.data.is_none());
            stream
        })
        .collect();
    let (opened, begun) = (begun.elapsed(), Instant::now());
    let written: Vec<String> =
        (1..=20).map(|n| cluster.set("app", "key", &n.to_string()).header("x-confman-version").to_owned()).collect();
    thread::scope(|scope| {
        for part in streams.chunks_mut(WATCHERS / 4) {
            scope.spawn(|| part.iter_mut().step_by(2).for_each(|stream| hears(stream, &written)));
        }
    });
    let after = memory(&cluster, leader);
    let each = (after.saturating_sub(before) << 20) / WATCHERS as u64;
    eprintln!(
        "{WATCHERS} watchers in {opened:?}, {each} bytes each; {} changes to half of them in {:?}",
        written.len(),
        begun.elapsed()
    );
    assert!(each < BYTES_EACH as u64, "{each} bytes each: {before} MiB before, {after} MiB after");
    // Other requests are still served.
    cluster.get(leader, "app", "key").expect("an answer").expect(200);
}

#[track_caller]
fn hears(stream: &mut Stream, revisions: &[String]) {
    let mut heard = Vec::new();
    while heard.len() < revisions.len() {
        if let Message { id, data: Some(_) } = stream.next(PATIENCE).expect("it comes in time") {
            heard.push(id);
        }
    }
    assert_eq!(heard, revisions);
}
