use std::time::Duration;

/// A node stops using a connection on which it gets no responses, and opens a new one. Without faults, it keeps all.
///
/// Confman's own law. Firewalls forget connections without telling either end.
pub const NAME: &str = "a dead connection is replaced";

/// A node gives up after three timeouts in a row. It may take this long, and send this many frames.
pub const WITHIN: Duration = Duration::from_secs(7);
const FRAMES_MAX: usize = 20;

/// Checks the times of the frames that a node has sent on a dead connection.
pub fn check(from: u64, to: u64, sent: &[Duration]) -> Result<(), String> {
    match sent {
        [first, .., last] if sent.len() > FRAMES_MAX && *last - *first > WITHIN => {
            Err(format!("node {from} has sent {} frames to node {to} on a dead connection, until {last:?}", sent.len()))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_frames_over_a_long_time_violate_it() {
        let sent =
            |frames: u64, every_ms: u64| Vec::from_iter((0..frames).map(|n| Duration::from_millis(n * every_ms)));
        assert!(check(1, 2, &sent(100, 1)).is_ok());
        assert!(check(1, 2, &sent(3, 5_000)).is_ok());
        assert!(check(1, 2, &sent(100, 100)).is_err());
    }
}
