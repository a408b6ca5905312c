//! The label `nested.joined` for `confman set`, on a key without a separator. The cluster derives that of other keys.

use confman_core::model::nesting::has_separator;
use confman_core::wire::nesting::{label_in, with_label};
use confman_core::wire::{Entry, Labels, Variables};

/// The labels of the request. If the cluster derives the label, they are those given, so a repeat has the same body.
pub(super) fn labels_to_send(key: &str, given: Option<Labels>, effective: Option<&Entry>) -> Option<Labels> {
    let is_kept =
        |entry: &Entry| Variables::keeps_name(entry.labels.as_ref()) && (given.is_some() || entry.from.is_some());
    // An override is the same variable as the entry that it overrides.
    let given = if effective.is_some_and(is_kept) { Some(Variables::with_kept_name(given)) } else { given };
    let replaced = effective.filter(|entry| given.is_some() || entry.from.is_some());
    let Some(label) = replaced.and_then(|entry| label_in(entry.labels.as_ref())) else { return given };
    if label_in(given.as_ref()).is_some() || has_separator(key) {
        return given;
    }
    Some(with_label(given.as_ref(), label))
}
