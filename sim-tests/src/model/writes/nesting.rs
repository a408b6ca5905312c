//! The label of joined names that a write gets if it names none.
//!
//! Source: the guide on imports, "Names with dots". Clients draw no empty names and no dots in brackets, and keys with
//! `:` or `__` have no label.

use std::collections::BTreeMap;

use serde_json::Value;

use super::content_of;
use crate::model::layouts::JOINED;
use crate::model::request::{Content, Name, Ops};
use crate::model::state::{Cut, Id, State, text};

const LABELS_MAX: usize = 16;

/// An entry, or a set that names the label.
struct Neighbour<'a> {
    key: &'a str,
    label: Option<&'a str>,
    value_type: &'a str,
}

pub fn named_label(content: &Content) -> Option<&str> {
    content.labels.as_ref()?.get(JOINED).map(String::as_str)
}

/// The content with this label, if there is room. `own` has the other labels, unless the content names them.
pub fn with_label(content: &Content, own: Option<&Value>, label: Option<&str>) -> Content {
    let mut labels: BTreeMap<_, _> = content.labels.clone().or_else(|| content_of(own?).labels).unwrap_or_default();
    labels.remove(JOINED);
    labels.extend(label.filter(|_| labels.len() < LABELS_MAX).map(|label| (JOINED.to_owned(), label.to_owned())));
    Content { labels: Some(labels), ..content.clone() }
}

fn numbers(label: Option<&str>) -> Vec<usize> {
    label.unwrap_or_default().split(',').filter_map(|it| it.parse().ok()).filter(|number| *number > 0).collect()
}

impl State {
    /// The operations with their derived labels.
    pub fn with_nesting(&self, ops: &[(Name, Option<Content>)], cut: &Cut) -> Ops {
        let mut performed = ops.to_vec();
        for (name, content) in performed.iter_mut().filter(|_| self.derives_labels) {
            let Some(content) = content else { continue };
            let own = self.row(&Id::Entry(name.clone()), cut);
            if named_label(content) == Some("") {
                *content = with_label(content, own, None);
            } else if named_label(content).is_none() && name.1.contains('.') {
                let sources = self.sources(&name.0, cut);
                let layers = Vec::from_iter(sources.iter().map(|source| self.neighbours(source, ops, cut)));
                *content = with_label(content, own, derived(&name.1, &layers).as_deref());
            }
        }
        performed
    }

    /// The operations of a change request. A revert has exactly its labels.
    pub fn published(&self, change: &Value, ops: Ops, cut: &Cut) -> Ops {
        if change["reverts"].is_string() { ops } else { self.with_nesting(&ops, cut) }
    }

    /// The sets come first. Both parts are sorted.
    fn neighbours<'a>(
        &'a self,
        namespace: &str,
        ops: &'a [(Name, Option<Content>)],
        cut: &'a Cut,
    ) -> Vec<Neighbour<'a>> {
        let mut stored = self.winners(&[namespace.to_owned()], cut);
        let mut all = Vec::new();
        for ((of, key), content) in ops {
            if let Some(content) = content
                && let Some(label) = named_label(content)
                && of == namespace
            {
                stored.remove(key.as_str());
                all.push(Neighbour {
                    key,
                    label: Some(label).filter(|it| !it.is_empty()),
                    value_type: &content.value_type,
                });
            }
        }
        all.sort_by_key(|it| it.key);
        for (key, entry) in stored {
            let Some(entry) = entry else { continue };
            all.push(Neighbour { key, label: entry["labels"][JOINED].as_str(), value_type: text(&entry["type"]) });
        }
        all
    }
}

fn derived(key: &str, layers: &[Vec<Neighbour<'_>>]) -> Option<String> {
    let same = Vec::from_iter(layers.iter().flatten().filter(|it| it.key == key));
    if !same.is_empty() {
        return same.iter().find_map(|it| it.label).map(str::to_owned);
    }
    let closed = format!("{key}.");
    for (at, sign) in closed.rmatch_indices(['.', '/', '[']) {
        let dots = key[..at].matches('.').count();
        let ends_here = |it: &&Neighbour<'_>| {
            let has = |number: &usize| *number <= it.key.matches('.').count();
            numbers(it.label).iter().all(|number| has(number) && (sign != "." || *number != dots + 1))
        };
        let mut labels = Vec::new();
        for layer in layers {
            let below = layer.iter().filter(|it| it.key.starts_with(&closed[..=at]));
            let document = layer.iter().filter(|it| it.key == &key[..at] && ["json", "yaml"].contains(&it.value_type));
            labels.extend(below.chain(document).find(ends_here).map(|it| it.label));
        }
        if !labels.is_empty() {
            let shared = numbers(labels.into_iter().flatten().next()).into_iter().filter(|number| *number <= dots);
            let label = Vec::from_iter(shared.map(|number| number.to_string())).join(",");
            return Some(label).filter(|label| !label.is_empty());
        }
    }
    None
}
