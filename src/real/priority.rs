//! Priorities of threads.
//!
//! On Linux, the threads that read from the store, build snapshots and compact tables get a third of the processor time of
//! the others, if there is not enough for all. A filter of system calls may kill a process for asking, so a child process
//! tries first.

/// How much processor time a thread gets if there is not enough for all.
#[derive(Clone, Copy)]
pub(super) enum Priority {
    /// As much as the threads that answer clients and other nodes.
    Normal,
    /// A third of that, on Linux and if the system allows it.
    Low,
}

impl Priority {
    /// Sets the priority of the current thread, and of all threads that it starts.
    pub fn apply(self) {
        #[cfg(target_os = "linux")]
        if let Priority::Low = self {
            static IS_ALLOWED: std::sync::LazyLock<bool> = std::sync::LazyLock::new(linux::may_lower);
            if *IS_ALLOWED {
                linux::lower();
            }
        }
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use rustix::io::retry_on_intr;
    use rustix::process::{DumpableBehavior, Pid, WaitOptions, set_dumpable_behavior, setpriority_process, waitpid};

    pub fn lower() {
        // On Linux, `None` is the current thread.
        let _ = setpriority_process(None, 5);
    }

    /// Whether this process survives [`lower`]. A filter of system calls, like `~@resources` of systemd, kills the
    /// process that makes a denied call. It cannot be read, so a child tries the call.
    pub fn may_lower() -> bool {
        // SAFETY: the child makes only system calls, which are safe after a fork, and does not return.
        let child = unsafe {
            if libc::prctl(libc::PR_GET_SECCOMP) == 0 {
                return true;
            }
            let child = libc::fork();
            if child == 0 {
                // No core dump.
                let _ = set_dumpable_behavior(DumpableBehavior::NotDumpable);
                lower();
                libc::_exit(0);
            }
            child
        };
        if child < 0 {
            return false;
        }
        let ended = retry_on_intr(|| waitpid(Pid::from_raw(child), WaitOptions::empty()));
        matches!(ended, Ok(Some((_, status))) if status.exit_status() == Some(0))
    }
}
