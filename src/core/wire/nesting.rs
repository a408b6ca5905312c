//! The names of entries in a document. `model::nesting` has the rule.

use super::{Entry, Labels, Unrepresentable};
pub use crate::model::nesting::LABEL;
use crate::model::{LABELS_MAX, nesting};

/// The value of [`LABEL`].
pub fn label_in(labels: Option<&Labels>) -> Option<&str> {
    labels?.get(LABEL).map(String::as_str)
}

/// These labels with a value of [`LABEL`], if they have room for it.
pub fn with_label(labels: Option<&Labels>, label: &str) -> Labels {
    let mut labels = labels.cloned().unwrap_or_default();
    if labels.len() < LABELS_MAX || labels.contains_key(LABEL) {
        labels.insert(LABEL.to_owned(), label.to_owned());
    }
    labels
}

/// The names of a key.
pub fn names<'a>(key: &'a str, separator: &str, labels: Option<&Labels>) -> Vec<&'a str> {
    nesting::names(key, separator, label_in(labels))
}

/// Each entry with its names. Fails if one would be a value and a mapping.
pub fn divided<'a>(entries: &'a [Entry], separator: &str) -> Result<Vec<(Vec<&'a str>, &'a Entry)>, Unrepresentable> {
    let mut all = Vec::from_iter(entries.iter().map(|it| (names(&it.key, separator, it.labels.as_ref()), it)));
    all.sort_by(|one, other| one.0.cmp(&other.0));
    let Some([(_, outer), (_, inner)]) = all.windows(2).find(|pair| pair[1].0.starts_with(&pair[0].0)) else {
        return Ok(all);
    };
    let (outer, inner) = (outer.key.clone(), inner.key.clone());
    let label = format!("{}:{}", LABEL, outer.matches(separator).count() + 1);
    let why = format!(
        "the key {outer:?} has a value, so {inner:?} cannot be nested in it. Rename one, or give the second one the \
         label {label}, which keeps it beside the first one"
    );
    Err(Unrepresentable { keys: vec![outer, inner], why })
}
