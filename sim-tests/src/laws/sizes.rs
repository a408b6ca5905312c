use confman_core::base::limits::APPEND_BYTES;

/// Only a single item may be larger than a page, and only a single entry larger than an append. The limits of pages
/// change nothing but their number.
///
/// Source: "Limits" in the guide on the REST API, and `confman_core::base::limits`.
pub const NAME: &str = "lists and appends are divided within their limits";

/// What an append has besides its entries, and an entry besides its payload.
const HEAD_BYTES: usize = 100;
const ID_BYTES: usize = 24;

pub fn check_append(node: u64, entries: usize, bytes: usize) -> Result<(), String> {
    if entries > 1 && bytes > APPEND_BYTES.get() + HEAD_BYTES + entries * ID_BYTES {
        return Err(format!("node {node} sends an append of {entries} entries and {bytes} bytes"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::model::check_page_size;

    #[test]
    fn only_a_single_item_may_be_too_large() {
        let items = [Value::from("v".repeat(5 << 20)), Value::Null, Value::Null];
        assert_eq!(
            [&items[..1], &items[..2], &items[1..]].map(|page| check_page_size(page).is_ok()),
            [true, false, true]
        );
        assert_eq!(
            [(1, 3 << 20), (2, 3 << 20), (2, 9)].map(|it| check_append(1, it.0, it.1).is_ok()),
            [true, false, true]
        );
    }
}
