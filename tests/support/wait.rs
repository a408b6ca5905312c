//! The one way in which tests wait on real time.

use std::time::{Duration, Instant};

const LOOK_EVERY: Duration = Duration::from_millis(20);
/// How much of the last state a failure shows. The end of a log says the most.
const SHOWN_BYTES_MAX: usize = 4_000;

/// Calls `look` until it returns a value. An error is the state that it saw instead; after `patience`, the test fails
/// with the last one.
#[track_caller]
pub fn wait_up_to<T>(patience: Duration, what: &str, mut look: impl FnMut() -> Result<T, String>) -> T {
    let begun = Instant::now();
    loop {
        let is_last = begun.elapsed() > patience;
        match look() {
            Ok(found) => return found,
            Err(seen) if is_last => {
                let shown = &seen[seen.ceil_char_boundary(seen.len().saturating_sub(SHOWN_BYTES_MAX))..];
                panic!("waited {patience:?} for {what}. Last seen: {shown}");
            }
            Err(_) => std::thread::sleep(LOOK_EVERY),
        }
    }
}
