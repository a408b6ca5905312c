//! The output of commands that keep something running. They must go on if nobody reads it.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::time::{Duration, Instant};
use std::{panic, thread};

use confman_real::output::{EVENTS, Output, STDERR, STDOUT, to_descriptor};

use crate::Failure;

/// How long a command waits for a line, so that it comes before the output of a program that the command starts next.
const LINE_PATIENCE: Duration = Duration::from_millis(100);
/// How long an exit waits for the last lines.
const EXIT_PATIENCE: Duration = Duration::from_secs(3);

/// From now on, a thread writes remarks and the messages of panics. `recovered` reports the number of dropped lines.
pub(crate) fn start_stderr(recovered: fn(u64)) -> Result<(), Failure> {
    STDERR.start(to_descriptor(rustix::stdio::stderr()), recovered).map_err(no_thread)?;
    panic::set_hook(Box::new(|panic| {
        let mut text = format!("thread '{}' {panic}", thread::current().name().unwrap_or("<unnamed>"));
        let backtrace = Backtrace::capture();
        if backtrace.status() == BacktraceStatus::Captured {
            text += &format!("\nstack backtrace:\n{backtrace}");
        }
        print_line(&STDERR, &text);
    }));
    Ok(())
}

pub(crate) fn start_stdout() -> Result<(), Failure> {
    STDOUT.start(to_descriptor(rustix::stdio::stdout()), note_dropped).map_err(no_thread)
}

fn no_thread(error: std::io::Error) -> Failure {
    Failure::failed(format!("cannot start threads: {error}"))
}

pub(crate) fn note_dropped(lines: u64) {
    STDERR.push(format!("confman: dropped {lines} lines of output that could not be written\n").into());
}

pub(crate) fn print_line(output: &Output, text: &str) {
    output.push(format!("{text}\n").into());
    output.settle(LINE_PATIENCE);
}

/// Waits for the last lines. Call it before the process exits, or becomes another program.
pub(crate) fn flush() {
    let deadline = Instant::now() + EXIT_PATIENCE;
    for output in [&STDERR, &STDOUT, &EVENTS] {
        output.flush(deadline);
    }
}

/// Calls [`flush`] when it is dropped, also in a panic.
pub(crate) struct FlushAtEnd;

impl Drop for FlushAtEnd {
    fn drop(&mut self) {
        flush();
    }
}
