//! Keeps the events of a node in its data directory, as lines of JSON. The node never depends on this file: it is not
//! synced, nothing waits for it, and invalid lines are skipped.

use std::fs::{self, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

use confman_core::wire::debug::DebugEvent;
use confman_real::output::EVENTS;
use confman_server::node::Journal;
use confman_server::node::event_file::{CURRENT, PREVIOUS, decode, encode};

/// At this size, the current file replaces the previous one. It has about 2,500 events then.
const BYTES_MAX: u64 = 256 << 10;

pub(super) fn save(event: &DebugEvent) {
    let line = serde_json::to_string(event).expect("an event has only texts as keys");
    EVENTS.push(encode(&line).into());
}

/// Loads the earlier events, and saves all of this process. Call it when the node has accepted the directory as its own.
pub(in crate::nodes) fn keep_in(folder: &Path, journal: Journal) {
    let folder = folder.to_owned();
    let mut unloaded = Some(journal);
    // The first line is the event of the start, which is already waiting.
    let sink = move |line: &[u8]| {
        if let Some(journal) = unloaded.take() {
            journal.add_earlier_events(load(&folder));
        }
        append(&folder, line)
    };
    if let Err(error) = EVENTS.start(sink, |_| {}) {
        tracing::warn!(%error, "cannot save the events of this node");
    }
}

fn load(folder: &Path) -> Vec<DebugEvent> {
    let mut bytes = Vec::new();
    for file in [PREVIOUS, CURRENT].iter().filter_map(|name| fs::File::open(folder.join(name)).ok()) {
        // After an error, the lines before it are still useful.
        let _ = file.take(2 * BYTES_MAX).read_to_end(&mut bytes);
        bytes.push(b'\n');
    }
    bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_str(decode(line)?).ok()).collect()
}

fn append(folder: &Path, line: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().create(true).read(true).append(true).open(folder.join(CURRENT))?;
    let length = file.metadata()?.len();
    // A power loss or a full disk can leave half a line.
    let mut last = *b"\n";
    if file.read_at(&mut last, length.saturating_sub(1))? == 1 && last != *b"\n" {
        let end = fs::read(folder.join(CURRENT))?.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        file.set_len(end as u64)?;
    }
    file.write_all(line)?;
    if length >= BYTES_MAX {
        fs::rename(folder.join(CURRENT), folder.join(PREVIOUS))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_events_are_kept_also_after_a_torn_line() {
        let folder = tempfile::tempdir().unwrap();
        let line = |n: u64| encode(&format!("{{\"time\":\"{n:20000}\",\"kind\":\"start\",\"fields\":{{}}}}"));
        for n in 0..100 {
            append(folder.path(), b"{\"ti\xff").unwrap();
            append(folder.path(), line(n).as_bytes()).unwrap();
        }
        let kept = Vec::from_iter(load(folder.path()).iter().map(|event| event.time.trim().parse::<u64>().unwrap()));
        assert!((13..30).contains(&kept.len()));
        assert_eq!(kept, Vec::from_iter(kept[0]..100));
    }
}
