//! Lets a test have the machine alone, also when all tests run in one process, as with `cargo test`.

use std::sync::{Condvar, Mutex, MutexGuard};
use std::thread::{self, ThreadId};

/// Who uses the machine. This is no `RwLock`, because a test may take several shares, on several threads: one that waits
/// to be alone must not block them.
struct Users {
    shares: usize,
    alone: Option<ThreadId>,
}

static USERS: Mutex<Users> = Mutex::new(Users { shares: 0, alone: None });
static CHANGED: Condvar = Condvar::new();

fn users_when(is_ready: impl Fn(&Users) -> bool) -> MutexGuard<'static, Users> {
    let users = USERS.lock().and_then(|users| CHANGED.wait_while(users, |users| !is_ready(users)));
    users.expect("no holder of this lock panics")
}

/// Held by everything that runs nodes.
pub struct Share(());

impl Share {
    /// Waits while another test is alone.
    pub fn take() -> Share {
        users_when(|users| users.alone.is_none_or(|id| id == thread::current().id())).shares += 1;
        Share(())
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        users_when(|_| true).shares -= 1;
        CHANGED.notify_all();
    }
}

/// While this exists, only the thread that has taken it can start nodes.
pub struct Alone(());

impl Alone {
    /// Waits until no other test runs nodes. Call it before the test starts its own.
    pub fn take() -> Alone {
        users_when(|users| users.alone.is_none() && users.shares == 0).alone = Some(thread::current().id());
        Alone(())
    }
}

impl Drop for Alone {
    fn drop(&mut self) {
        users_when(|_| true).alone = None;
        CHANGED.notify_all();
    }
}
