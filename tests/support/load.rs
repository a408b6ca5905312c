//! Clients that work on their own threads while a test disturbs the cluster.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use super::{SuchThat, wait_for};

/// What the clients and the test share. The test proceeds by the progress of the clients, and not by the clock.
#[derive(Default)]
pub struct Load {
    is_over: AtomicBool,
    done: AtomicU64,
}

impl Load {
    pub fn is_over(&self) -> bool {
        self.is_over.load(Ordering::SeqCst)
    }

    /// Tells the clients to stop.
    pub fn end(&self) {
        self.is_over.store(true, Ordering::SeqCst);
    }

    /// Counts an operation of a client.
    pub fn count(&self) {
        self.done.fetch_add(1, Ordering::SeqCst);
    }

    pub fn done(&self) -> u64 {
        self.done.load(Ordering::SeqCst)
    }

    /// Waits until the clients have completed this many more operations. Fails only if they make no progress.
    #[track_caller]
    pub fn wait_more(&self, more: u64) {
        let (mut done, wanted) = (self.done(), self.done() + more);
        while done < wanted {
            done = wait_for(&format!("{wanted} operations"), || self.done().such_that(|now| *now > done));
        }
    }

    /// Runs `work`, and then tells the clients to stop. They also stop if it panics.
    pub fn during<T>(&self, work: impl FnOnce() -> T) -> T {
        struct End<'a>(&'a Load);
        impl Drop for End<'_> {
            fn drop(&mut self) {
                self.0.end();
            }
        }
        let _end = End(self);
        work()
    }
}

/// A pause between two requests of a client, so that it does not take a whole core. No result may depend on its length.
pub fn pace() {
    std::thread::sleep(Duration::from_millis(10));
}
