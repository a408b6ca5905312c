//! Priorities of threads.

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
    use std::io;

    pub fn lower() {
        // SAFETY: the call has no memory arguments. On Linux, 0 is the current thread.
        unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, 5) };
    }

    /// Whether this process survives [`lower`]. A filter of system calls, like `~@resources` of systemd, kills the
    /// process that makes a denied call. It cannot be read, so a child tries the call.
    pub fn may_lower() -> bool {
        // SAFETY: the child makes only system calls, which are safe after a fork, and does not return. `status`
        // outlives `waitpid`.
        unsafe {
            if libc::prctl(libc::PR_GET_SECCOMP) == 0 {
                return true;
            }
            let child = libc::fork();
            if child == 0 {
                // No core dump.
                libc::prctl(libc::PR_SET_DUMPABLE, 0 as libc::c_ulong);
                lower();
                libc::_exit(0);
            }
            let mut status = -1;
            while child > 0
                && libc::waitpid(child, &raw mut status, 0) < 0
                && io::Error::last_os_error().kind() == io::ErrorKind::Interrupted
            {}
            status == 0
        }
    }
}
