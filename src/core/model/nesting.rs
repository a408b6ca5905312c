//! Which separators of a key divide it into the names of a document.
//!
//! Normally all do. If a name has a separator itself, like `prometheus.io/scrape`, its entry has the label
//! [`LABEL`], which lists the separators that are within names: `2` for the second one, `2,3`, or `0` for none.
//! Apply derives that label, so a change of these rules needs a format level.

mod derive;

pub(crate) use self::derive::{derive, derive_all};

pub const LABEL: &str = "nested.joined";
/// A write with this value of [`LABEL`] stores no such label, and none is derived.
pub const NO_LABEL: &str = "";

/// A label does not name its separator. These are tried in their order.
const SEPARATORS: [&str; 3] = [".", ":", "__"];
/// Names that agree up to one of these belong together, like `prometheus.io/port` and `prometheus.io/path`.
const STEM_ENDS: [&str; 2] = ["/", "["];
/// The number of stems of a key for each separator. It limits the lookups of a write.
const STEMS_MAX: usize = 16;

/// Whether a node derives the label for this key.
pub fn has_separator(key: &str) -> bool {
    SEPARATORS.iter().any(|separator| key.contains(separator))
}

/// The numbers of the separators within names. Without a label, no name is empty, and `m[a.b]` stays together.
fn joined(key: &str, separator: &str, label: Option<&str>) -> Vec<usize> {
    if let Some(label) = label {
        let numbers = label.split(',').filter_map(|number| number.trim().parse().ok());
        return numbers.filter(|number| *number > 0).collect();
    }
    let mut numbers = Vec::new();
    let mut start = 0;
    for (number, (at, _)) in (1..).zip(key.match_indices(separator)) {
        let end = at + separator.len();
        let is_in_brackets = key[..at].rfind('[') > key[..at].rfind(']') && key[end..].contains(']');
        if start < at && end < key.len() && !is_in_brackets {
            start = end;
        } else {
            numbers.push(number);
        }
    }
    numbers
}

/// The names of a key with this value of [`LABEL`].
pub(crate) fn names<'a>(key: &'a str, separator: &str, label: Option<&str>) -> Vec<&'a str> {
    let joined = joined(key, separator, label);
    let mut names = Vec::new();
    let mut start = 0;
    for (number, (at, _)) in (1..).zip(key.match_indices(separator)) {
        if !joined.contains(&number) {
            names.push(&key[start..at]);
            start = at + separator.len();
        }
    }
    names.push(&key[start..]);
    names
}

fn label_of(joined: &[usize]) -> String {
    if joined.is_empty() {
        return "0".to_owned();
    }
    Vec::from_iter(joined.iter().map(usize::to_string)).join(",")
}

/// The label that states the names which a key has without one.
pub fn default_label(key: &str, separator: &str) -> String {
    label_of(&joined(key, separator, None))
}

/// The label that divides `start` as `of_start` does, and the rest of the key as `of_rest` does.
pub fn combined_label(key: &str, separator: &str, start: &str, of_start: &str, of_rest: Option<&str>) -> String {
    let shared = start.matches(separator).count();
    let mut numbers = joined(key, separator, Some(of_start));
    numbers.retain(|number| *number <= shared);
    numbers.extend(joined(key, separator, of_rest).into_iter().filter(|number| *number > shared));
    label_of(&numbers)
}

/// A start of a key that contains a separator, and ends where a name can end. Siblings have a stem in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stem<'a> {
    pub text: &'a str,
    separator: &'static str,
    /// What follows it in the key of a sibling.
    end: &'static str,
}

impl<'a> Stem<'a> {
    /// The stems of a key for all separators.
    pub fn all(key: &'a str) -> impl Iterator<Item = Stem<'a>> {
        SEPARATORS.into_iter().flat_map(move |separator| Stem::with_separator(key, separator))
    }

    /// The longest stem comes first.
    fn with_separator(key: &'a str, separator: &'static str) -> Vec<Stem<'a>> {
        let Some(first) = key.find(separator) else { return Vec::new() };
        let mut stems = vec![Stem { text: key, separator, end: separator }];
        for end in STEM_ENDS.into_iter().chain([separator]) {
            let later = key.match_indices(end).filter(|(at, _)| *at > first);
            stems.extend(later.map(|(at, _)| Stem { text: &key[..at], separator, end }));
        }
        stems.sort_by_key(|stem| stem.text.len());
        stems.truncate(STEMS_MAX);
        stems.reverse();
        stems
    }

    fn separator_count(&self) -> usize {
        self.text.matches(self.separator).count()
    }

    /// Whether a label joins one of its separators.
    pub fn is_joined_by(&self, label: &str) -> bool {
        joined(self.text, self.separator, Some(label)).iter().any(|number| *number <= self.separator_count())
    }
}
