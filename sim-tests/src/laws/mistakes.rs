use crate::model::Answered;

/// A change of the members that cannot work is refused with its reason. Neither such a change nor one that is already
/// done changes anything.
///
/// Source: "Changing the cluster" in the guide on operation.
pub const NAME: &str = "mistakes of an operator are refused";

/// Checks the status of a response, and that its detail has these words.
pub fn check(told: Option<&Answered>, status: u16, words: &str) -> Result<(), String> {
    match told {
        Some(told) if told.status == status && told.body["detail"].as_str().unwrap_or("").contains(words) => Ok(()),
        told => Err(format!("the response must be {status} {words:?}, and is {told:?}")),
    }
}

#[cfg(test)]
mod tests {
    use axum::http::Response;

    use super::*;

    #[test]
    fn another_status_or_reason_is_seen() {
        let response = Response::builder().status(409).body(r#"{"detail":"it is a learner"}"#.into()).unwrap();
        let told = Some(&Answered::of(1, &response));
        check(told, 409, "learner").unwrap();
        assert!(check(told, 404, "").is_err() && check(told, 409, "voter").is_err() && check(None, 409, "").is_err());
    }
}
