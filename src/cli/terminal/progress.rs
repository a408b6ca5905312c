//! The progress bar of a long command: one line on stderr, if that is a terminal.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// The time before the first frame, so that a short command shows no bar. Also the time between two frames.
const FRAME: Duration = Duration::from_millis(150);

pub(crate) struct Progress {
    /// What is counted, or what is being done.
    label: &'static str,
    total: Option<usize>,
    done: usize,
    first_frame: Instant,
    /// Erases its line when it is dropped.
    bar: Option<ProgressBar>,
}

impl Progress {
    pub fn new(total: usize) -> Progress {
        Progress::of("", Some(total))
    }

    /// Without a total, a spinner takes the place of the bar.
    pub fn of(label: &'static str, total: Option<usize>) -> Progress {
        Progress { label, total, done: 0, first_frame: Instant::now() + FRAME, bar: None }
    }

    /// Erases the line, so that the next output can take its place.
    pub fn hide(&mut self) {
        self.bar = None;
    }

    pub fn advance(&mut self, more: usize) {
        self.show(self.done + more);
    }

    pub fn show(&mut self, done: usize) {
        self.done = done;
        if Instant::now() >= self.first_frame {
            let bar = self.bar.take().unwrap_or_else(|| self.new_bar());
            self.bar.insert(bar).set_position(done as u64);
        }
    }

    /// Runs work that blocks this thread. Another one draws the bar, and asks `done` how far it is.
    pub fn during<T>(mut self, done: impl Fn() -> usize + Send, work: impl FnOnce() -> T) -> T {
        let (running, ended) = mpsc::channel::<()>();
        std::thread::scope(|scope| {
            let draw = move || {
                while ended.recv_timeout(FRAME) == Err(RecvTimeoutError::Timeout) {
                    self.show(done());
                }
            };
            // Without the thread, the work runs without a bar.
            let _ = std::thread::Builder::new().spawn_scoped(scope, draw);
            let _running = running;
            work()
        })
    }

    fn new_bar(&self) -> ProgressBar {
        let template = match self.total {
            Some(_) => "[{bar:24}] {pos} of {len} {msg}",
            None if self.done > 0 => "{spinner} {pos} {msg}",
            None => "{spinner} {msg}",
        };
        let style = ProgressStyle::with_template(template).expect("the templates are valid");
        ProgressBar::with_draw_target(self.total.map(|total| total as u64), ProgressDrawTarget::stderr())
            .with_style(style.progress_chars("#-").tick_chars(r"-\|/ "))
            .with_message(self.label)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_appears_late_and_returns_after_other_output() {
        for total in [Some(8), None] {
            let mut progress = Progress::of("MiB", total);
            let shown = |progress: &Progress| progress.bar.as_ref().map(|bar| (bar.position(), bar.length()));
            progress.first_frame += Duration::from_secs(3600);
            progress.advance(1);
            assert_eq!(shown(&progress), None);
            progress.first_frame = Instant::now();
            progress.advance(1);
            assert_eq!(shown(&progress), Some((2, total.map(|_| 8))));
            progress.hide();
            assert_eq!(shown(&progress), None);
            progress.advance(1);
            assert_eq!(shown(&progress), Some((3, total.map(|_| 8))));
        }
    }
}
