//! Which separators of a key divide it into the names of a document.
//!
//! Normally all do. If a name has a separator itself, like `prometheus.io/scrape`, its entry has the label
//! [`LABEL`], which lists the separators that are within names: `2` for the second one, `2,3`, or `0` for none.

use crate::model::{LABEL_VALUE_CHARS_MAX, LABELS_MAX};
use crate::wire::Labels;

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

/// The label of a key whose names end at these offsets. Separators before `start`, in a prefix, always divide.
pub(super) fn label(key: &str, separator: &str, start: usize, ends: &[usize]) -> Result<Option<Labels>, &'static str> {
    if separator.is_empty() {
        return Ok(None);
    }
    let joined = (1..).zip(key.match_indices(separator)).filter(|(_, (at, _))| *at >= start && !ends.contains(at));
    let joined = Vec::from_iter(joined.map(|(n, _): (usize, _)| n.to_string())).join(",");
    if joined.len() > LABEL_VALUE_CHARS_MAX
        || key.match_indices(separator).filter(|(at, _)| ends.contains(at)).count() < ends.len()
    {
        return Err("with this separator, its names cannot be nested again");
    }
    let labels = Labels::from([(LABEL.to_owned(), if joined.is_empty() { "0".to_owned() } else { joined })]);
    Ok((names(key, separator, Some(&labels)) != names(key, separator, None)).then_some(labels))
}

/// The labels of an entry, with the nesting of others. `None` if that changes nothing, or does not fit.
pub(crate) fn adopted(own: Option<&Labels>, of: Option<&Labels>) -> Option<Labels> {
    let (mut labels, wanted) = (own.cloned().unwrap_or_default(), of.and_then(|labels| labels.get(LABEL)));
    let is_new = labels.remove(LABEL).as_ref() != wanted;
    labels.extend(wanted.map(|joined| (LABEL.to_owned(), joined.clone())));
    (is_new && labels.len() <= LABELS_MAX).then_some(labels)
}
