//! The signal mask of a thread. `rustix` leaves it to the C library.

use std::{mem, ptr};

use rustix::process::Signal;

/// Blocks signals in this thread until it is dropped. It may be used between fork and exec.
pub struct BlockedSignals {
    previous: libc::sigset_t,
}

impl BlockedSignals {
    pub fn new(signals: &[Signal]) -> BlockedSignals {
        // SAFETY: the sets are plain data, and are filled before they are used.
        unsafe {
            let mut blocked = mem::zeroed();
            let mut previous = mem::zeroed();
            libc::sigemptyset(&mut blocked);
            for signal in signals {
                libc::sigaddset(&mut blocked, signal.as_raw());
            }
            libc::pthread_sigmask(libc::SIG_BLOCK, &blocked, &mut previous);
            BlockedSignals { previous }
        }
    }
}

impl Drop for BlockedSignals {
    fn drop(&mut self) {
        // SAFETY: the call only reads the set.
        unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, &self.previous, ptr::null_mut()) };
    }
}
