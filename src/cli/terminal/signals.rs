//! SIGTERM and SIGINT ask the process to stop. SIGHUP asks it to reload its configuration, or means that the terminal
//! was closed.

use std::fs::File;
use std::future::poll_fn;
use std::io;
use std::sync::mpsc;
use std::task::Poll;

use confman_real::unix::is_ignored;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::Failure;

/// Handlers for these signals, installed when this is created.
pub(crate) struct Signals {
    stop: Vec<(&'static str, Signal)>,
    hangup: Option<Signal>,
    /// Whether SIGHUP can mean that the terminal was closed. Not without a terminal, or under `nohup`.
    stops_with_terminal: bool,
}

/// What a signal asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// To stop. Contains the name of the signal.
    Stop(&'static str),
    Reload,
}

impl Signals {
    /// Must be called inside a tokio runtime.
    pub fn catch() -> io::Result<Signals> {
        // Must be checked before the handler is installed.
        let stops_with_terminal = has_terminal() && !is_ignored(libc::SIGHUP);
        Ok(Signals {
            stop: vec![("SIGTERM", signal(SignalKind::terminate())?), ("SIGINT", signal(SignalKind::interrupt())?)],
            hangup: Some(signal(SignalKind::hangup())?),
            stops_with_terminal,
        })
    }

    /// Like [`Signals::catch`], but leaves ignored signals ignored: `nohup`, or a shell that runs a background job, has
    /// set that, and commands that confman starts must inherit it. A caught signal would not be ignored by them.
    pub fn catch_unless_ignored() -> io::Result<Signals> {
        let unless_ignored = |number: i32| -> io::Result<Option<Signal>> {
            if is_ignored(number) { Ok(None) } else { signal(SignalKind::from_raw(number)).map(Some) }
        };
        let mut stop = Vec::new();
        for (name, number) in [("SIGTERM", libc::SIGTERM), ("SIGINT", libc::SIGINT)] {
            stop.extend(unless_ignored(number)?.map(|signal| (name, signal)));
        }
        Ok(Signals { stop, hangup: unless_ignored(libc::SIGHUP)?, stops_with_terminal: has_terminal() })
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> Request {
        poll_fn(|cx| {
            for (name, signal) in &mut self.stop {
                if signal.poll_recv(cx).is_ready() {
                    return Poll::Ready(Request::Stop(name));
                }
            }
            if self.hangup.as_mut().is_some_and(|hangup| hangup.poll_recv(cx).is_ready()) {
                let closed = self.stops_with_terminal && !has_terminal();
                return Poll::Ready(if closed { Request::Stop("SIGHUP") } else { Request::Reload });
            }
            Poll::Pending
        })
        .await
    }

    /// Waits for the next signal that asks to stop, and returns its name.
    pub async fn next_stop(&mut self) -> &'static str {
        loop {
            if let Request::Stop(name) = self.next().await {
                return name;
            }
        }
    }
}

/// The failure if the system does not let this process handle signals.
pub(crate) fn unhandled(error: io::Error) -> Failure {
    Failure::failed(format!("cannot handle signals: {error}"))
}

/// The failure of a command that this signal has stopped.
pub(crate) fn interrupted(name: &str) -> Failure {
    Failure { exit_code: exit_code(name), ..Failure::failed(format!("interrupted by {name}")) }
}

/// The exit code of a process that was stopped by this signal, in the convention of shells.
pub(crate) fn exit_code(name: &str) -> u8 {
    let number = match name {
        "SIGINT" => libc::SIGINT,
        "SIGHUP" => libc::SIGHUP,
        _ => libc::SIGTERM,
    };
    128 + number as u8
}

pub(crate) fn has_terminal() -> bool {
    File::open("/dev/tty").is_ok()
}

/// Makes the kernel send SIGTERM to the child when confman dies. The kernel watches the *thread* that spawns the child:
/// it must be the main thread.
#[cfg(target_os = "linux")]
pub(crate) fn stop_with_parent(command: &mut std::process::Command) {
    use std::os::unix::process::CommandExt;

    use rustix::process::{self, getpid, getppid};

    let parent = getpid();
    let request_signal = move || -> io::Result<()> {
        process::set_parent_process_death_signal(Some(process::Signal::TERM))?;
        // The parent may have died before that call.
        if getppid() == Some(parent) { Ok(()) } else { Err(io::ErrorKind::BrokenPipe.into()) }
    };
    // SAFETY: the closure runs between fork and exec: it allocates nothing and takes no lock.
    unsafe { command.pre_exec(request_signal) };
}

/// For code without an async runtime: every signal, also SIGHUP, asks to stop, and arrives as a message.
pub(crate) fn on_thread() -> io::Result<mpsc::Receiver<&'static str>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut signals = runtime.block_on(async { Signals::catch() })?;
    let (sender, receiver) = mpsc::channel();
    let listen = move || {
        let mut next = || match runtime.block_on(signals.next()) {
            Request::Stop(name) => name,
            Request::Reload => "SIGHUP",
        };
        // Ends when the receiver is dropped.
        while sender.send(next()).is_ok() {}
    };
    std::thread::Builder::new().name("signals".to_owned()).spawn(listen)?;
    Ok(receiver)
}
