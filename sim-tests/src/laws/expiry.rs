use std::time::Duration;

/// The result of a write with an idempotency key is kept for a day. After that, the key can be used again.
///
/// Source: the REST contract, "Idempotency keys".
pub const NAME: &str = "an idempotency key is kept for a day";

const DAY: Duration = Duration::from_secs(24 * 3600);
/// The inaccuracy of the age that a client can observe.
const MARGIN: Duration = Duration::from_secs(5);

/// Checks whether a repeated write was executed again, at this age of the first one.
pub fn check(age: Duration, was_executed: bool) -> Result<(), String> {
    match was_executed {
        true if age < DAY - MARGIN => Err(format!("a write was executed again after {age:?}")),
        false if age > DAY + MARGIN => Err(format!("the result of a write is still kept after {age:?}")),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_early_and_too_late_violate_it() {
        assert!(check(DAY / 2, false).is_ok() && check(DAY * 2, true).is_ok());
        assert!(check(DAY / 2, true).is_err() && check(DAY * 2, false).is_err());
    }
}
