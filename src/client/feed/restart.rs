//! The keys that an application reads only at its start, and which of them have other values since.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::key_matches;
use confman_core::wire::{Entry, ValueType};

use super::{Mark, Update};

#[derive(Clone, Default)]
#[doc(hidden)]
pub struct RestartKeys {
    patterns: Vec<String>,
    /// What the application has started with.
    first: Option<BTreeMap<String, (ValueType, String)>>,
}

impl RestartKeys {
    pub fn new(patterns: Vec<String>) -> RestartKeys {
        RestartKeys { patterns, first: None }
    }

    /// The mark of entries that the application gets. The first call is for those with which it starts.
    pub fn mark(&mut self, update: &Update, mark: &Mark) -> Mark {
        let covered = update.entries.iter().filter(|entry| self.patterns.iter().any(|it| covers(it, entry)));
        let now = BTreeMap::from_iter(covered.map(|it| (it.key.clone(), (it.value_type, it.value.clone()))));
        let first = self.first.get_or_insert_with(|| now.clone());
        let changed =
            BTreeSet::from_iter(first.keys().chain(now.keys()).filter(|key| first.get(*key) != now.get(*key)));
        Mark { needs_restart: changed.into_iter().cloned().collect(), ..mark.clone() }
    }
}

/// Whether a pattern names an entry, a key above it, or a member of its document.
fn covers(pattern: &str, Entry { key, value_type, .. }: &Entry) -> bool {
    let mut outer = key.match_indices(['.', '[']).map(|(at, _)| &key[..at]);
    let is_document = matches!(value_type, ValueType::Json | ValueType::Yaml);
    let is_member = is_document && pattern.strip_prefix(key.as_str()).is_some_and(|rest| rest.starts_with(['.', '[']));
    is_member || key_matches(pattern, key) || outer.any(|start| key_matches(pattern, start))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn matches_slowly(pattern: &[u8], name: &[u8]) -> bool {
        match pattern {
            [] => name.is_empty(),
            [b'*', rest @ ..] => (0..=name.len()).any(|at| matches_slowly(rest, &name[at..])),
            [first, rest @ ..] => name.first() == Some(first) && matches_slowly(rest, &name[1..]),
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_star_stands_for_any_text(pattern in "[ab*]{0,5}", name in "[ab]{0,5}") {
            prop_assert_eq!(key_matches(&pattern, &name), matches_slowly(pattern.as_bytes(), name.as_bytes()));
        }
    }
}
