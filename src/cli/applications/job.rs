//! Runs a command as a job, in its own process group, and gives it the terminal if there is one.
//!
//! Start scripts run services in the background. A signal to the process group reaches these services, too; a signal to
//! the script alone would leave them running. Like a shell, confman has to manage the terminal: if the command is
//! stopped (Ctrl-Z), confman takes the terminal back and stops itself, and when confman is continued, it continues the
//! command.

use std::fs::File;
use std::io::{self, IsTerminal};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::pin::pin;
use std::process::ExitStatus;
use std::time::Duration;

use confman_real::signal_mask::BlockedSignals;
use confman_real::unix::{own_group, send_by_number};
use futures_util::future::{Either, select};
use rustix::process::{self, Pid, Signal, WaitId, WaitIdOptions};
use rustix::termios::{tcgetpgrp, tcsetpgrp};
use tokio::process::{Child, Command};
use tokio::signal::unix::{Signal as Handler, SignalKind, signal};
use tokio::time::{Instant, sleep, timeout};

use super::init::{pid_of, reap_orphans};
use crate::signals;

/// Enough time for the system to stop this process.
const STOP_DELAY_MAX: Duration = Duration::from_millis(100);
/// How often to check whether the remaining processes of the group have exited.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A running command and the processes that it started. They are killed when this is dropped.
pub(super) struct Job {
    child: Child,
    /// The ID of the process group, which is the PID of the command. `None` once the group is empty, because the system
    /// may then reuse the ID.
    group: Option<Pid>,
    terminal: Option<Terminal>,
    /// Whether the command gets the terminal. Not in a pipeline: other processes of confman's group may need it.
    takes_terminal: bool,
    child_changed: Handler,
    continued: Handler,
}

/// What happened while the command was running.
enum Event {
    /// The command may have been stopped (SIGCHLD).
    ChildChanged,
    /// confman was continued (SIGCONT).
    Continued,
}

impl Job {
    /// Must be called on the main thread, inside a tokio runtime.
    pub fn start(mut command: std::process::Command) -> io::Result<Job> {
        let child_changed = signal(SignalKind::child())?;
        let continued = signal(SignalKind::from_raw(Signal::CONT.as_raw()))?;
        let terminal = Terminal::open();
        let takes_terminal = io::stdin().is_terminal() && io::stdout().is_terminal();
        command.process_group(0);
        if let Some(terminal) = Terminal::open().filter(|terminal| takes_terminal && terminal.is_in_foreground()) {
            // SAFETY: this runs between fork and exec. It allocates nothing and takes no lock.
            unsafe {
                command.pre_exec(move || {
                    terminal.give_to(process::getpid());
                    Ok(())
                });
            }
        }
        #[cfg(target_os = "linux")]
        signals::stop_with_parent(&mut command);
        let spawned = Command::from(command).kill_on_drop(true).spawn();
        if spawned.is_err()
            && let Some(terminal) =
                terminal.as_ref().filter(|terminal| takes_terminal && terminal.has_dead_foreground_group())
        {
            terminal.take_back();
        }
        let child = spawned?;
        let group = pid_of(&child);
        Ok(Job { child, group, terminal, takes_terminal, child_changed, continued })
    }

    /// Sends a signal to all processes of the group.
    pub fn send(&self, signal: Signal) {
        if let Some(group) = self.group {
            let _ = process::kill_process_group(group, signal);
        }
    }

    /// Sends a signal to the command alone. Its workers may not handle the signal, and would die of it.
    pub fn send_to_command(&self, signal: i32) {
        if let Some(pid) = pid_of(&self.child) {
            send_by_number(pid, signal);
        }
    }

    /// Waits until the command exits. Processes that it started may still be running.
    pub async fn wait(&mut self) -> ExitStatus {
        loop {
            reap_orphans(self.group);
            let event = {
                let exited = pin!(self.child.wait());
                let changed = pin!(self.child_changed.recv());
                let continued = pin!(self.continued.recv());
                match select(exited, select(changed, continued)).await {
                    Either::Left((status, _)) => Ok(status.expect("only this task waits for the child")),
                    Either::Right((Either::Left(_), _)) => Err(Event::ChildChanged),
                    Either::Right((Either::Right(_), _)) => Err(Event::Continued),
                }
            };
            match event {
                Ok(status) => {
                    self.take_terminal_back(status);
                    return status;
                }
                Err(Event::ChildChanged) => self.suspend_with_command().await,
                Err(Event::Continued) => self.resume(),
            }
        }
    }

    /// Sends SIGTERM to the remaining processes of the group, and SIGKILL after `timeout`.
    pub async fn stop_remaining(&mut self, timeout: Duration) {
        let deadline = Instant::now() + timeout;
        self.send(Signal::TERM);
        // A stopped process handles SIGTERM only after it is continued.
        self.send(Signal::CONT);
        while let Some(group) = self.group {
            reap_orphans(None);
            if is_empty(group) {
                self.group = None;
            } else if Instant::now() >= deadline {
                self.send(Signal::KILL);
                self.group = None;
            } else {
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    fn take_terminal_back(&self, status: ExitStatus) {
        let Some(terminal) = &self.terminal else { return };
        if self.group.is_none() || terminal.foreground() != self.group {
            return;
        }
        terminal.take_back();
        // Ctrl-C also concerns confman, and the script that started it.
        if status.signal() == Some(Signal::INT.as_raw()) || status.code() == Some(signals::exit_code("SIGINT").into()) {
            let _ = process::kill_current_process_group(Signal::INT);
        }
    }

    /// If the terminal has stopped the command, stops confman's own process group, too.
    async fn suspend_with_command(&mut self) {
        let (Some(terminal), Some(group)) = (&self.terminal, self.group) else { return };
        let signal = match stopped_by(group) {
            Some(signal @ (Signal::TSTP | Signal::TTIN | Signal::TTOU)) => signal,
            // Another process has stopped the command, and will continue it.
            _ => return,
        };
        // The command tried to use the terminal: let it.
        if signal != Signal::TSTP && terminal.is_in_foreground() {
            terminal.give_to(group);
            return self.send(Signal::CONT);
        }
        if terminal.foreground() == Some(group) {
            terminal.take_back();
        }
        let _ = process::kill_current_process_group(signal);
        // The system does not stop an orphaned process group, because nobody could continue it.
        let _ = timeout(STOP_DELAY_MAX, self.continued.recv()).await;
        self.resume();
    }

    /// Continues the command. If confman is in the foreground, the command gets the terminal.
    fn resume(&self) {
        if let (Some(terminal), Some(group)) = (&self.terminal, self.group)
            && self.takes_terminal
            && terminal.is_in_foreground()
        {
            terminal.give_to(group);
        }
        self.send(Signal::CONT);
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        self.send(Signal::KILL);
    }
}

/// The controlling terminal.
struct Terminal(File);

impl Terminal {
    fn open() -> Option<Terminal> {
        File::open("/dev/tty").ok().map(Terminal)
    }

    /// The foreground process group, which gets Ctrl-C. `None` if there is none in this PID namespace.
    fn foreground(&self) -> Option<Pid> {
        tcgetpgrp(&self.0).ok()
    }

    fn is_in_foreground(&self) -> bool {
        self.foreground() == own_group()
    }

    fn has_dead_foreground_group(&self) -> bool {
        self.foreground().is_some_and(is_empty)
    }

    /// Makes a process group the foreground group. Errors are ignored. Also called between fork and exec.
    fn give_to(&self, group: Pid) {
        // Without this, a background process that calls tcsetpgrp is stopped.
        let _blocked = BlockedSignals::new(&[Signal::TTOU]);
        let _ = tcsetpgrp(&self.0, group);
    }

    fn take_back(&self) {
        if let Some(group) = own_group() {
            self.give_to(group);
        }
    }
}

/// Whether no process of the group could receive a signal.
fn is_empty(group: Pid) -> bool {
    process::test_kill_process_group(group).is_err()
}

/// The signal that has stopped a child, if it was not reported before. The child is not reaped.
fn stopped_by(child: Pid) -> Option<Signal> {
    let status = process::waitid(WaitId::Pid(child), WaitIdOptions::STOPPED | WaitIdOptions::NOHANG).ok()??;
    Signal::from_named_raw(status.stopping_signal()?)
}
