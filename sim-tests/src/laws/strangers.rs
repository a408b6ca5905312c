use crate::observation::Observation;

/// A node with a copy of the data of a running member gets no entries, and does not take the place of the member. The
/// same applies if it has a wrong secret, or none.
///
/// Source: `src/server/node/addresses.rs`.
pub const NAME: &str = "a copy of a member is refused";

/// Checks a report of the copy. `copied_at` is the last index of the log when the copy was made.
pub fn check(copied_at: u64, seen: &Observation) -> Result<(), String> {
    match seen.last_log.filter(|last| last.index.0 > copied_at) {
        Some(last) => Err(format!("the copy was made at index {copied_at}, and has got the log up to {last}")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::*;

    #[test]
    fn a_later_entry_violates_it() {
        let seen = Observation { last_log: Some(LogId::new(1, 8)), ..Observation::default() };
        assert!(check(8, &seen).is_ok());
        assert!(check(7, &seen).is_err());
    }
}
