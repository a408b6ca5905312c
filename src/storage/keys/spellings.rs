//! Finds the keys that differ from a key only in case and separators, like `DB_HOST` and `db.host`.
//!
//! This is a skip scan: after each row, it seeks to the least key that can still match.

use confman_core::host::{Direction, StoreError};
use confman_core::model::{Key, Namespace};

use super::{StateView, config};

impl StateView {
    /// The spellings of a key that a namespace stores, also as tombstones. Each row reduces `reads_left`.
    pub(crate) fn spellings(
        &self,
        namespace: &Namespace,
        key: &Key,
        reads_left: &mut usize,
    ) -> Result<Vec<Key>, StoreError> {
        let pattern = Vec::from_iter(key.as_str().chars().map(fold));
        let mut range = config::range(self.group, namespace, "", None);
        let mut found = Vec::new();
        while *reads_left > 0 {
            *reads_left -= 1;
            let Some((row_key, _)) = self.raw().scan(&range, 1, Direction::Forward)?.pop() else { break };
            let other = config::decode_key_in(self.group, namespace, &row_key).map_err(|e| self.unreadable(e))?;
            if other.as_str().chars().map(fold).eq(pattern.iter().copied()) {
                found.push(other.clone());
            }
            let Some(prefix) = next_prefix(&pattern, other.as_str()) else { break };
            range.start = config::range(self.group, namespace, &prefix, None).start;
        }
        Ok(found)
    }
}

fn fold(c: char) -> char {
    if c.is_ascii_alphanumeric() { c.to_ascii_uppercase() } else { '_' }
}

/// The least beginning of a match that is greater than `key`.
fn next_prefix(pattern: &[char], key: &str) -> Option<String> {
    let key = Vec::from_iter(key.chars());
    let matched = key.iter().zip(pattern).take_while(|(c, wanted)| fold(**c) == **wanted).count();
    (0..pattern.len().min(matched + 1)).rev().find_map(|at| {
        let current = key.get(at).copied().unwrap_or('\0');
        // All letters and digits are ASCII, and every other character is a separator.
        let next = (current..=char::MAX).skip(1).take(128).find(|c| fold(*c) == pattern[at])?;
        Some(key[..at].iter().chain([&next]).collect())
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_seek_advances_and_skips_no_match(one in "[aAb1._é]{1,3}", other in "[aAb1._é]{1,3}") {
            let pattern = Vec::from_iter(one.chars().map(fold));
            let next = next_prefix(&pattern, &other);
            prop_assert!(next.as_ref().is_none_or(|next| *next > other));
            prop_assert!(one <= other || next.is_some_and(|next| next <= one));
        }
    }
}
