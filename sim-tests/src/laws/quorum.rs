/// Without `force`, a removal is refused if too few of the remaining voters respond to elect a leader or to commit.
///
/// Confman's own law. Operators are promised this.
pub const NAME: &str = "a removal that would lose the quorum is refused";

/// `told` is the status and detail of the response, or the reason why there was none.
pub fn check(told: &str) -> Result<(), String> {
    if told.starts_with("409 ") && told.contains("but a majority is") {
        Ok(())
    } else {
        Err(format!(
            "a voter was to be removed while a majority of the others was down, and the operator was told: {told}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refusal_will_do() {
        assert!(check("409 Conflict only 1 of 2 remaining voters respond, but a majority is 2").is_ok());
        for wrong in [
            "done at 5:3",
            "under way",
            "409 Conflict",
            "503 Service Unavailable",
            "504 Gateway Timeout",
            "no answer in time",
        ] {
            assert!(check(wrong).is_err(), "{wrong}");
        }
    }
}
