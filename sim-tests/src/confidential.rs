//! The secrets and credentials of a run, and the search for them in the bytes that leave a node.

/// Clients begin such values with it.
pub const MARK: &str = "a marked secret|";

/// The credentials in the settings of the nodes.
pub const ADMIN_KEY: &str = "simulated-admin-key";
pub const PEER_PASSWORD: &str = "the nodes' simulated secret";

/// Checks the bytes that a node puts into a place.
pub fn check(node: u64, place: &str, bytes: &[u8]) -> Result<(), String> {
    if has_key_string(bytes) {
        return Err(format!("node {node} has put a key string into {place}"));
    }
    let Some(start) = memchr::memmem::find(bytes, MARK.as_bytes()) else { return Ok(()) };
    let text = String::from_utf8_lossy(&bytes[start..bytes.len().min(start + MARK.len() + 8)]);
    Err(format!("node {node} has put {text:?} into {place}"))
}

/// Checks a log line, or another text for operators.
pub fn check_report(node: u64, place: &str, text: &[u8]) -> Result<(), String> {
    // Each value of the workload has a bar after the name of its operation.
    for forbidden in [ADMIN_KEY, PEER_PASSWORD, "|"] {
        if let Some(at) = memchr::memmem::find(text, forbidden.as_bytes()) {
            let around = String::from_utf8_lossy(&text[at.saturating_sub(60)..text.len().min(at + 30)]);
            return Err(format!("node {node} has put a value or a credential into {place}: {around}"));
        }
    }
    check(node, place, text)
}

pub fn has_key_string(bytes: &[u8]) -> bool {
    let is_hex = |at: usize| bytes.get(at + 4..at + 36).is_some_and(|rest| rest.iter().all(u8::is_ascii_hexdigit));
    memchr::memmem::find_iter(bytes, b"cfm_").any(is_hex)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marked_value_is_seen_among_other_bytes() {
        assert!(check(1, "a file", &[b"\xff\0", MARK.as_bytes()].concat()).is_err());
        check(1, "a file", b"a secret").unwrap();
    }
}
