//! Counts what all nodes ask of their hosts. Virtual time does not show that.

use std::cell::Cell;

/// So many written bytes cost about as much processor time as one poll of a task.
const BYTES_PER_POLL: u64 = 300;

/// What is counted.
#[derive(Clone, Copy, Debug)]
pub enum Cost {
    /// Of all tasks.
    Polls,
    /// Between nodes.
    Frames,
    FileReads,
    /// That are written.
    FileBytes,
    Syncs,
    /// Gets and scans of stores.
    Searches,
    LogLines,
}

impl Cost {
    const COUNT: usize = Cost::LogLines as usize + 1;

    pub fn add(self, count: usize) {
        TOTALS.with(|totals| totals[self as usize].update(|total| total + count as u64));
    }

    /// Since the start of the run.
    pub fn total(self) -> u64 {
        TOTALS.with(|totals| totals[self as usize].get())
    }

    /// A measure of the processor time so far, which is the same in each process.
    pub fn work() -> u64 {
        Cost::Polls.total() + Cost::Searches.total() + Cost::FileBytes.total() / BYTES_PER_POLL
    }

    /// What an event of a node in the trace stands for.
    pub fn of_event(kind: &str) -> Option<Cost> {
        Some(match kind {
            "send" => Cost::Frames,
            "read" => Cost::FileReads,
            "log" => Cost::LogLines,
            "sync" => Cost::Syncs,
            _ => return None,
        })
    }
}

thread_local! {
    static TOTALS: [Cell<u64>; Cost::COUNT] = const { [const { Cell::new(0) }; Cost::COUNT] };
}
