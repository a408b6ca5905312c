//! The duties of the first process of a container: it forwards signals, and reaps orphaned processes.

use std::future::poll_fn;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitStatus};
use std::sync::atomic::{AtomicI32, Ordering};
use std::task::Poll;
use std::time::Duration;

use confman_real::unix::{exited_child, ignore_in, is_ignored};
use rustix::process::{Pid, WaitOptions, waitpid};
use tokio::process::Child;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::signals::has_terminal;

/// A supervisor may stop a child a moment before it stops confman. That does not count as a failure. Returns how long
/// confman waits for its own signal after a child has failed.
pub(super) fn stop_skew_max(status: ExitStatus, may_be_canary: bool) -> Duration {
    let is_terminated = status.signal() == Some(libc::SIGTERM) || status.code() == Some(128 + libc::SIGTERM);
    Duration::from_millis(if is_terminated && may_be_canary { 1000 } else { 50 })
}

/// Handlers for the signals that are meant for the command, other than SIGTERM, SIGINT and SIGHUP.
pub(super) struct Forwarded {
    handlers: Vec<(i32, Signal)>,
    /// Those that were ignored when confman started.
    ignored: Vec<i32>,
}

impl Forwarded {
    /// Must be called inside a tokio runtime.
    pub fn catch() -> io::Result<Forwarded> {
        let mut numbers =
            vec![libc::SIGQUIT, libc::SIGUSR1, libc::SIGUSR2, libc::SIGWINCH, libc::SIGALRM, libc::SIGABRT];
        numbers.extend([libc::SIGURG, libc::SIGIO, libc::SIGVTALRM, libc::SIGPROF, libc::SIGXCPU, libc::SIGXFSZ]);
        // With a terminal, these have to stop confman itself: see `job.rs`.
        if !has_terminal() {
            numbers.extend([libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU]);
        }
        #[cfg(target_os = "linux")]
        numbers.extend((libc::SIGRTMIN()..=libc::SIGRTMAX()).chain([libc::SIGPWR, libc::SIGSTKFLT]));
        let ignored = numbers.iter().copied().filter(|number| is_ignored(*number)).collect();
        let mut handlers = Vec::new();
        for number in numbers {
            match signal(SignalKind::from_raw(number)) {
                Ok(handler) => handlers.push((number, handler)),
                // Emulators reserve some real-time signals.
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Forwarded { handlers, ignored })
    }

    /// Waits for the next signal, and returns its number.
    pub async fn next(&mut self) -> i32 {
        poll_fn(|cx| {
            let ready =
                self.handlers.iter_mut().find_map(|(number, it)| it.poll_recv(cx).is_ready().then_some(*number));
            ready.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// Lets a command inherit the ignored signals, which the handlers would prevent.
    pub fn prepare(&self, command: &mut Command) {
        ignore_in(command, self.ignored.clone());
    }
}

/// A child has an ID until it has been waited for. Until then, the system cannot reuse it.
pub(super) fn pid_of(child: &Child) -> Option<Pid> {
    Pid::from_raw(child.id()?.cast_signed())
}

/// A child whose status another task needs. 0 stands for none.
static SPARED: AtomicI32 = AtomicI32::new(0);

/// Keeps [`reap_orphans`] from this child.
pub(super) fn spare(child: Option<Pid>) {
    SPARED.store(Pid::as_raw(child), Ordering::Relaxed);
}

/// Reaps the children that have exited. Stops at `awaited`, whose status the caller needs.
pub(super) fn reap_orphans(awaited: Option<Pid>) {
    while let Some(child) = exited_child() {
        let is_needed = Some(child) == awaited || child.as_raw_pid() == SPARED.load(Ordering::Relaxed);
        if is_needed || !matches!(waitpid(Some(child), WaitOptions::NOHANG), Ok(Some(_))) {
            return;
        }
    }
}
