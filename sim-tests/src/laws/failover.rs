use std::time::Duration;

use super::prompt;

/// A client waits only once for a node that does not respond. Its next operation is prompt, also if the node is the
/// leader that it knew.
///
/// Source: `confman_client`, which follows the leader and tries other nodes.
pub const NAME: &str = "a client waits only once for a node that does not respond";

/// Checks the operation after the one that found the node gone: its duration, or its error.
pub fn check(what: &str, took: Result<Duration, String>) -> Result<(), String> {
    match took {
        Ok(took) if took <= prompt::WITHIN => Ok(()),
        Ok(took) => Err(format!("{what} took {took:?}, and the one before it had found the node gone")),
        Err(why) => Err(format!("{what} failed, and the one before it did not: {why}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_wait_and_an_error_are_seen() {
        check("a read", Ok(Duration::from_millis(20))).unwrap();
        assert!(check("a read", Ok(Duration::from_millis(1_500))).is_err());
        assert!(check("a read", Err("unavailable".to_owned())).is_err());
    }
}
