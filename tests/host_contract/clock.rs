//! Virtual time for tests with real sockets.

use std::time::Duration;

const STEP: Duration = Duration::from_millis(1);

/// Lets the paused clock of this runtime advance by one step for each turn of the runtime, and no faster than real time.
/// The server and its clients share the runtime. So if the machine stalls, their timeouts and sleeps stall too.
pub fn step_with_the_runtime() {
    tokio::spawn(async {
        loop {
            tokio::time::sleep(STEP).await;
            std::thread::sleep(STEP);
        }
    });
}
