//! Lines of text that nobody waits for: a thread writes them, and they are dropped if that is too slow or fails.
//!
//! The crate `tracing-appender` is not used here. It drops the newest lines, which say why a process ends. It does not
//! count failed writes, and its flush prints to the output that is stuck.

use std::collections::VecDeque;
use std::os::fd::BorrowedFd;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{io, mem, thread};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;
use rustix::process::Signal;

use super::signal_mask::BlockedSignals;

/// The size of the lines that may wait: a few thousand.
const QUEUE_BYTES_MAX: usize = 1 << 20;
/// How many of the last lines a flush keeps for a reader that is too slow for all.
const LAST_LINES: usize = 16;

pub static STDOUT: Output = Output::new();
pub static STDERR: Output = Output::new();
/// The file with the events of a node.
pub static EVENTS: Output = Output::new();

/// A queue of lines, and the thread that writes them.
pub struct Output {
    state: Mutex<State>,
    has_lines: Condvar,
    is_drained: Condvar,
}

struct State {
    is_started: bool,
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    /// When the current write began.
    writing_since: Option<Instant>,
    dropped: u64,
    /// When a line was last dropped, and the error of its write if there was one.
    last_drop: Option<(Instant, Option<io::ErrorKind>)>,
}

/// How well an [`Output`] works.
pub struct OutputHealth {
    /// The number of lines that were dropped since the start.
    pub dropped: u64,
    /// How long ago a line was last dropped, and the error of its write if there was one.
    pub last_drop: Option<(Duration, Option<io::ErrorKind>)>,
    /// How long the current write has taken so far.
    pub blocked_for: Duration,
}

impl State {
    fn pop(&mut self) -> Option<Vec<u8>> {
        self.lines.pop_front().inspect(|line| self.bytes -= line.len())
    }

    fn count_drop(&mut self, error: Option<io::ErrorKind>) {
        self.dropped += 1;
        self.last_drop = Some((Instant::now(), error));
    }

    fn drop_oldest(&mut self) {
        self.pop();
        self.count_drop(None);
    }

    fn blocked_for(&self) -> Duration {
        self.writing_since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

impl Output {
    const fn new() -> Output {
        let lines = VecDeque::new();
        let state = State { is_started: false, lines, bytes: 0, writing_since: None, dropped: 0, last_drop: None };
        Output { state: Mutex::new(state), has_lines: Condvar::new(), is_drained: Condvar::new() }
    }

    /// Starts the thread. Call it once. `recovered` gets the number of dropped lines when `sink` has caught up again.
    pub fn start(
        &'static self,
        sink: impl FnMut(&[u8]) -> io::Result<()> + Send + 'static,
        recovered: fn(u64),
    ) -> io::Result<()> {
        thread::Builder::new().name("output".to_owned()).spawn(move || self.run(sink, recovered))?;
        self.lock().is_started = true;
        Ok(())
    }

    pub fn is_started(&self) -> bool {
        self.lock().is_started
    }

    /// Queues a line, with its line break. If the queue is full, the oldest lines are dropped.
    pub fn push(&self, line: Vec<u8>) {
        let mut state = self.lock();
        while !state.lines.is_empty() && state.bytes + line.len() > QUEUE_BYTES_MAX {
            state.drop_oldest();
        }
        state.bytes += line.len();
        state.lines.push_back(line);
        drop(state);
        self.has_lines.notify_one();
    }

    /// Waits until all lines are written, for `patience` at most. The time of a write that is already blocked counts.
    pub fn settle(&self, patience: Duration) {
        let state = self.lock();
        let patience = patience.saturating_sub(state.blocked_for());
        let is_busy =
            |state: &mut State| state.is_started && (state.writing_since.is_some() || !state.lines.is_empty());
        drop(self.is_drained.wait_timeout_while(state, patience, is_busy));
    }

    /// Like [`Output::settle`] until `deadline`. After half of the time, it gives up all lines but the last ones.
    pub fn flush(&self, deadline: Instant) {
        self.settle(deadline.saturating_duration_since(Instant::now()) / 2);
        let mut state = self.lock();
        while state.lines.len() > LAST_LINES {
            state.drop_oldest();
        }
        drop(state);
        self.settle(deadline.saturating_duration_since(Instant::now()));
    }

    pub fn health(&self) -> OutputHealth {
        let state = self.lock();
        let last_drop = state.last_drop.map(|(at, error)| (at.elapsed(), error));
        OutputHealth { dropped: state.dropped, last_drop, blocked_for: state.blocked_for() }
    }

    fn run(&self, mut sink: impl FnMut(&[u8]) -> io::Result<()>, recovered: fn(u64)) {
        let _blocked = block_signals();
        let mut reported = 0;
        loop {
            let written = sink(&self.next_line());
            let mut state = self.lock();
            match written {
                Err(error) => state.count_drop(Some(error.kind())),
                Ok(()) if state.lines.is_empty() && state.dropped > reported => {
                    let unreported = state.dropped - mem::replace(&mut reported, state.dropped);
                    drop(state);
                    recovered(unreported);
                }
                Ok(()) => {}
            }
        }
    }

    fn next_line(&self) -> Vec<u8> {
        let mut state = self.lock();
        loop {
            if let Some(line) = state.pop() {
                state.writing_since = Some(Instant::now());
                return line;
            }
            state.writing_since = None;
            self.is_drained.notify_all();
            state = self.has_lines.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // The message of a panic must still get through.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A sink that writes to a file descriptor. It does not take the lock of `io::stdout`, which other threads would wait for.
pub fn to_descriptor(descriptor: BorrowedFd<'static>) -> impl FnMut(&[u8]) -> io::Result<()> + Send {
    let mut is_torn = false;
    move |mut line| {
        // A full disk can end a line in the middle. The next one must not continue it.
        if is_torn {
            write_some(descriptor, b"\n")?;
            is_torn = false;
        }
        while !line.is_empty() {
            line = &line[write_some(descriptor, line)?..];
            is_torn = !line.is_empty();
        }
        Ok(())
    }
}

/// Writes at least one byte. It also waits if another process has made the descriptor non-blocking.
fn write_some(descriptor: BorrowedFd<'static>, bytes: &[u8]) -> io::Result<usize> {
    loop {
        match rustix::io::write(descriptor, bytes) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => return Ok(written),
            Err(Errno::AGAIN | Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
        let _ = poll(&mut [PollFd::from_borrowed_fd(descriptor, PollFlags::OUT)], None);
    }
}

/// Blocks the signals with which a write of this thread would end or suspend the process: beyond the limit for the size
/// of files, and to a terminal from the background.
fn block_signals() -> BlockedSignals {
    BlockedSignals::new(&[Signal::XFSZ, Signal::TTOU])
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn a_stalled_reader_gets_the_newest_lines_and_the_number_of_the_others() {
        static OUTPUT: Output = Output::new();
        let (sender, reader) = mpsc::sync_channel(0);
        let sink = move |line: &[u8]| sender.send(String::from_utf8_lossy(line).into_owned()).map_err(io::Error::other);
        OUTPUT.start(sink, |dropped| OUTPUT.push(format!("dropped {dropped}").into())).unwrap();
        (0..5_000).for_each(|n| OUTPUT.push(format!("{n:1000}").into()));
        assert!(OUTPUT.lock().bytes <= QUEUE_BYTES_MAX);
        OUTPUT.flush(Instant::now());

        let dropped = OUTPUT.health().dropped;
        let lines = Vec::from_iter(reader.iter().take(5_000 - dropped as usize));
        assert!(lines.len() <= LAST_LINES + 1 && lines.is_sorted());
        assert_eq!(lines.last().unwrap().trim(), "4999");
        assert_eq!(reader.recv().unwrap(), format!("dropped {dropped}"));

        drop(reader);
        OUTPUT.push(b"nobody reads this".into());
        OUTPUT.settle(Duration::from_secs(60));
        assert_eq!(OUTPUT.health().dropped, dropped + 1);
    }
}
