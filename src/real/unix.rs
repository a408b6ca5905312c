//! The calls about signals and processes for which `rustix` has no safe function. It leaves the actions of signals
//! to the C library.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{mem, ptr};

use rustix::process::Pid;

pub fn is_ignored(signal: i32) -> bool {
    // SAFETY: without a new action, sigaction(2) only fills `current`, which is plain data and valid as zeros.
    unsafe {
        let mut current: libc::sigaction = mem::zeroed();
        libc::sigaction(signal, ptr::null(), &mut current) == 0 && current.sa_sigaction == libc::SIG_IGN
    }
}

/// Makes a command start with these signals ignored.
pub fn ignore_in(command: &mut Command, signals: Vec<i32>) {
    // SAFETY: this runs between fork and exec. It allocates nothing, and signal(2) is async-signal-safe.
    unsafe {
        command.pre_exec(move || {
            for signal in &signals {
                libc::signal(*signal, libc::SIG_IGN);
            }
            Ok(())
        });
    }
}

/// Sends a signal by its number. `rustix` cannot name real-time signals.
pub fn send_by_number(process: Pid, signal: i32) {
    // SAFETY: kill(2) accesses no memory of this process.
    unsafe { libc::kill(process.as_raw_pid(), signal) };
}

/// The process group of this process. `None` if its leader is in another PID namespace, as under `unshare` or `nsenter`.
/// The function of `rustix` has undefined behaviour then.
pub fn own_group() -> Option<Pid> {
    // SAFETY: getpgrp(2) accesses no memory of this process.
    Pid::from_raw(unsafe { libc::getpgrp() })
}

/// A child that has exited. It is not reaped. The `waitid` of `rustix` does not say which child it has found.
pub fn exited_child() -> Option<Pid> {
    // SAFETY: waitid(2) only fills `info`, which is plain data and valid as zeros.
    unsafe {
        let mut info: libc::siginfo_t = mem::zeroed();
        let status = libc::waitid(libc::P_ALL, 0, &mut info, libc::WEXITED | libc::WNOHANG | libc::WNOWAIT);
        if status == 0 { Pid::from_raw(info.si_pid()) } else { None }
    }
}
