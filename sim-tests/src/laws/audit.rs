use serde_json::Value;

/// A node reports a valid audit log as valid, also during writes.
///
/// Source: the REST contract.
pub const NAME: &str = "a valid audit log is reported as valid";

/// `told` is the response of `GET /audit/verify`.
pub fn check(node: u64, told: &Value) -> Result<(), String> {
    if told["valid"] == Value::Bool(true) { Ok(()) } else { Err(format!("node {node} says of its audit: {told}")) }
}

/// The same for a log that has this many events.
pub fn check_all(node: u64, told: &Value, events: usize) -> Result<(), String> {
    check(node, told)?;
    if told["events"] == events { Ok(()) } else { Err(format!("node {node} has {events} events, and says {told}")) }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_chain_that_is_called_broken_is_seen() {
        assert!(check(1, &json!({ "valid": true, "events": 3 })).is_ok());
        assert!(check(1, &json!({ "valid": false, "events": 2 })).is_err());
    }
}
