//! The progress bar of a long command: one line on stderr, if that is a terminal.

use std::io::{self, IsTerminal, Write};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

/// The width of the bar in characters.
const WIDTH: usize = 24;
/// The time between two frames, and before the first one: a short command shows no bar.
const FRAME: Duration = Duration::from_millis(150);

pub(in crate::cli) struct Progress {
    /// What is counted, or what is being done.
    label: &'static str,
    total: Option<usize>,
    done: usize,
    frames: usize,
    drawn_at: Instant,
    is_shown: bool,
    is_terminal: bool,
}

impl Progress {
    pub fn new(total: usize) -> Progress {
        Progress::of("", Some(total))
    }

    /// Without a total, a block moves through the bar.
    pub fn of(label: &'static str, total: Option<usize>) -> Progress {
        let is_terminal = io::stderr().is_terminal() && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
        Progress { label, total, done: 0, frames: 0, drawn_at: Instant::now(), is_shown: false, is_terminal }
    }

    /// Erases the line with `\r` and "erase in line" (ECMA-48, 8.3.41), so that the next output can take its place.
    pub fn hide(&mut self) {
        if std::mem::take(&mut self.is_shown) {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }

    pub fn advance(&mut self, more: usize) {
        self.show(self.done + more);
    }

    pub fn show(&mut self, done: usize) {
        self.done = done;
        let was_hidden = self.frames > 0 && !self.is_shown;
        if self.is_terminal && (was_hidden || self.drawn_at.elapsed() >= FRAME) {
            self.is_shown = write!(io::stderr(), "\r{}\x1b[K", self.line()).is_ok();
            (self.frames, self.drawn_at) = (self.frames + 1, Instant::now());
        }
    }

    /// Runs work that blocks this thread. Another one draws the bar, and asks `done` how far it is.
    pub fn during<T>(mut self, done: impl Fn() -> usize + Send, work: impl FnOnce() -> T) -> T {
        let (running, ended) = mpsc::channel::<()>();
        std::thread::scope(|scope| {
            let draw = move || {
                while self.is_terminal && ended.recv_timeout(FRAME) == Err(RecvTimeoutError::Timeout) {
                    self.show(done());
                }
            };
            // Without the thread, the work runs without a bar.
            let _ = std::thread::Builder::new().spawn_scoped(scope, draw);
            let _running = running;
            work()
        })
    }

    fn line(&self) -> String {
        let (label, done) = (self.label, self.done);
        let (filled, numbers) = match self.total {
            Some(total) => (0..done * WIDTH / total.max(1), format!("{done} of {total} ")),
            None => {
                let start = self.frames % WIDTH;
                (start..start + 4, if done > 0 { format!("{done} ") } else { String::new() })
            }
        };
        let bar = String::from_iter((0..WIDTH).map(|at| if filled.contains(&at) { '#' } else { '-' }));
        format!("[{bar}] {numbers}{label}")
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.hide();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_shows_the_share_or_moves() {
        let line = |total, done, frames| {
            let mut progress = Progress::of("MiB", total);
            (progress.done, progress.frames) = (done, frames);
            progress.line()
        };
        assert_eq!(line(Some(8), 2, 0), "[######------------------] 2 of 8 MiB");
        assert_eq!(line(Some(0), 0, 0), "[------------------------] 0 of 0 MiB");
        assert_eq!(line(None, 5, 26), "[--####------------------] 5 MiB");
    }
}
