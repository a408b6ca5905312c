//! Gives entries the label that keeps their nesting. `wire::nesting` reads it.

use confman_core::model::LABEL_VALUE_CHARS_MAX;
use confman_core::wire::Labels;
pub use confman_core::wire::nesting::{LABEL, names};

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
