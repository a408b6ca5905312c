//! Which separators of a key divide it into the names of a document.
//!
//! Normally all do. If a name has a separator itself, like `prometheus.io/scrape`, its entry has the label
//! [`LABEL`], which lists the separators that are within names: `2` for the second one, `2,3`, or `0` for none.

use super::{Entry, Labels, Unsayable};

pub(crate) const LABEL: &str = "nested.joined";

/// The names of a key. Without a label, no name is empty, and brackets like `m[a.b]` stay together.
pub(crate) fn names<'a>(key: &'a str, separator: &str, labels: Option<&Labels>) -> Vec<&'a str> {
    let joined = labels.and_then(|labels| labels.get(LABEL));
    let joined = joined.map(|all| Vec::from_iter(all.split(',').filter_map(|n| n.trim().parse::<usize>().ok())));
    let (mut names, mut start) = (Vec::new(), 0);
    for (n, (at, _)) in (1..).zip(key.match_indices(separator)) {
        let end = at + separator.len();
        let is_in_brackets = key[..at].rfind('[') > key[..at].rfind(']') && key[end..].contains(']');
        if joined.as_ref().map_or(start < at && end < key.len() && !is_in_brackets, |joined| !joined.contains(&n)) {
            names.push(&key[start..at]);
            start = end;
        }
    }
    names.push(&key[start..]);
    names
}

/// Each entry with its names. Fails if one would be a value and a mapping.
pub(crate) fn divided<'a>(entries: &'a [Entry], separator: &str) -> Result<Vec<(Vec<&'a str>, &'a Entry)>, Unsayable> {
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
    Err(Unsayable { keys: vec![outer, inner], why })
}
