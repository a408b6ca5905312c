//! Counts what all nodes ask of their hosts. Virtual time does not show that.

use std::cell::Cell;

/// What is counted.
#[derive(Clone, Copy, Debug)]
pub enum Cost {
    /// Of all tasks.
    Polls,
    /// For worker threads.
    Jobs,
    /// Between nodes.
    Frames,
    FrameBytes,
    FileReads,
    FileWrites,
    FileBytes,
    /// Calls that open, list or name files.
    FileCalls,
    Syncs,
    /// Gets and scans of stores, and the rows that scans return.
    Searches,
    Rows,
    Commits,
    LogLines,
    /// Log lines of that level, or a higher one.
    Warnings,
}

impl Cost {
    pub const ALL: [Cost; 14] = {
        use Cost::*;
        [
            Polls, Jobs, Frames, FrameBytes, FileReads, FileWrites, FileBytes, FileCalls, Syncs, Searches, Rows,
            Commits, LogLines, Warnings,
        ]
    };

    pub fn add(self, count: usize) {
        TOTALS.with(|totals| totals[self as usize].update(|total| total + count as u64));
    }

    /// Since the start of the run.
    pub fn total(self) -> u64 {
        TOTALS.with(|totals| totals[self as usize].get())
    }

    /// What an event of a node in the trace stands for.
    pub fn of_event(kind: &str) -> Option<Cost> {
        Some(match kind {
            "send" => Cost::Frames,
            "read" => Cost::FileReads,
            "write" => Cost::FileWrites,
            "create" | "create-dir" | "list" | "open" | "remove" | "rename" => Cost::FileCalls,
            "log" => Cost::LogLines,
            "sync" => Cost::Syncs,
            "commit-batch" => Cost::Commits,
            _ => return None,
        })
    }
}

thread_local! {
    static TOTALS: [Cell<u64>; Cost::ALL.len()] = const { [const { Cell::new(0) }; Cost::ALL.len()] };
}
