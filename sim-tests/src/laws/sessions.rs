/// A session of the client library continues if the state that it has seen is lost, because an older backup was
/// restored. One read may fail, and the next one starts a new session.
///
/// Source: `confman_client`, "Consistency".
pub const NAME: &str = "a session survives the loss of its version";

/// `error` is that of the read after the one that may fail.
pub fn check(error: Option<String>) -> Result<(), String> {
    match error {
        Some(why) => Err(format!("the read after the one that may fail was refused too: {why}")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_refusal_is_seen() {
        check(None).unwrap();
        assert!(check(Some("409 version-unknown".to_owned())).is_err());
    }
}
