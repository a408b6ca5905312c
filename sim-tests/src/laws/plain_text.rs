/// The value of a write that says `secret` is in no file, store, frame or log line of any node.
///
/// Source: "Secrets" in the guide on environments and secrets.
pub const NAME: &str = "the plain text of a secret is only in memory";

/// Clients begin such values with it.
pub const MARK: &str = "a marked secret|";

/// Checks the bytes that a node puts into a place.
pub fn check(node: u64, place: &str, bytes: &[u8]) -> Result<(), String> {
    let Some(start) = memchr::memmem::find(bytes, MARK.as_bytes()) else { return Ok(()) };
    let text = String::from_utf8_lossy(&bytes[start..bytes.len().min(start + MARK.len() + 8)]);
    Err(format!("node {node} has put {text:?} into {place}"))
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
