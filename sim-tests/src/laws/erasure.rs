use std::time::Duration;

use crate::model::ErasedValue;

/// After an erasure, the earlier values of the entry leave the files and the stores of each member. The model knows
/// the values, and checks the responses.
///
/// Source: "Erase old values" in the guide on environments.
pub const NAME: &str = "an erased value leaves the files of all nodes";

/// The time of the guide, and some more to write the state twice.
pub const WITHIN: Duration = Duration::from_secs(35);

/// Checks the bytes that a node has in a place.
pub fn check(node: u64, place: &str, bytes: &[u8], values: &[ErasedValue]) -> Result<(), String> {
    match values.iter().find(|value| memchr::memmem::find(bytes, value.text.as_bytes()).is_some()) {
        Some(ErasedValue { text, erased_at }) => {
            Err(format!("node {node} has {text:?} in {place}, which was erased at {erased_at}"))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_erased_value_is_seen_among_other_bytes() {
        let values = [ErasedValue { text: "c1-2|v".to_owned(), erased_at: Default::default() }];
        assert!(check(1, "a file", b"\xff\0c1-2|vvv", &values).is_err());
        check(1, "a file", b"c1-21|vvv", &values).unwrap();
    }
}
