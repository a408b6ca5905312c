use std::any::Any;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use confman_core::host::Lifeline;

use super::output::{EVENTS, STDERR};

/// The exit code of a node that stopped itself (`EX_SOFTWARE` of sysexits.h).
pub const FATAL_EXIT_CODE: i32 = 70;

/// How long the reason may take to be logged. The log may wait for the same broken disk that stops the node.
const LOG_TIMEOUT: Duration = Duration::from_secs(2);
/// The same for its copy in the data directory, which is less important.
const EVENT_TIMEOUT: Duration = Duration::from_millis(50);

/// Stops the process if the state of the node can no longer be trusted. A restart recovers it from disk.
pub struct ProcessLifeline {
    hook: Box<dyn Fn(&str) + Send + Sync>,
    /// Whether the process exits after [`LOG_TIMEOUT`], even if the reason cannot be logged.
    exits: bool,
    is_stopping: AtomicBool,
}

impl ProcessLifeline {
    /// Logs the reason, and exits with [`FATAL_EXIT_CODE`]. There is no clean-up, which could do harm.
    pub fn exiting() -> ProcessLifeline {
        let exiting = ProcessLifeline::with_hook(|_| {
            // Only the last lines may delay the exit: until then, other tasks could respond from an invalid state.
            STDERR.flush(Instant::now() + LOG_TIMEOUT);
            EVENTS.settle(EVENT_TIMEOUT);
            let _ = std::io::stdout().flush();
            std::process::exit(FATAL_EXIT_CODE);
        });
        ProcessLifeline { exits: true, ..exiting }
    }

    /// Logs the reason, and calls `hook` with it, once.
    pub fn with_hook(hook: impl Fn(&str) + Send + Sync + 'static) -> ProcessLifeline {
        ProcessLifeline { hook: Box::new(hook), exits: false, is_stopping: AtomicBool::new(false) }
    }
}

impl Lifeline for ProcessLifeline {
    fn fatal(&self, reason: &str) {
        if self.is_stopping.swap(true, Ordering::SeqCst) {
            tracing::error!(reason, "another fatal error while the node is stopping");
        } else {
            if self.exits {
                exit_after(LOG_TIMEOUT);
            }
            tracing::error!(reason, "fatal error: stopping the node");
            (self.hook)(reason);
        }
    }
}

/// Ends the process after `timeout`, from another thread.
fn exit_after(timeout: Duration) {
    let exit = move || {
        thread::sleep(timeout);
        // `std::process::exit` would wait for stdout, and for a thread that is already in it.
        // SAFETY: `_exit` has no preconditions.
        unsafe { libc::_exit(FATAL_EXIT_CODE) }
    };
    // Without a thread, the process still exits as soon as the reason is logged.
    let _ = thread::Builder::new().name("fatal-exit".to_owned()).spawn(exit);
}

/// The message of a panic.
pub(super) fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&'static str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("(no message)")
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    /// Runs itself in a child process, which must exit.
    #[test]
    fn a_fatal_error_ends_the_process_although_the_log_is_stuck() {
        const DIE: &str = "CONFMAN_TEST_DIE";
        if std::env::var_os(DIE).is_some() {
            let stuck = || -> std::io::Sink {
                let (_never, told) = std::sync::mpsc::channel::<()>();
                let _ = told.recv_timeout(Duration::from_secs(30));
                std::process::exit(1)
            };
            tracing_subscriber::fmt().with_writer(stuck).init();
            ProcessLifeline::exiting().fatal("on purpose");
            unreachable!("the process ended");
        }
        let status = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "lifeline::tests::a_fatal_error_ends_the_process_although_the_log_is_stuck"])
            .env(DIE, "1")
            .stdout(Stdio::null())
            .status()
            .unwrap();
        assert_eq!(status.code(), Some(FATAL_EXIT_CODE));
    }
}
