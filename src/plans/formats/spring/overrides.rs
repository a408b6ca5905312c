//! Decides which item counts if a file has a property several times.

use std::collections::{BTreeMap, BTreeSet};

use super::{json, relaxed};
use crate::formats::{Destination, KEY_BYTES_MAX, Leaf, Parsed, Problems};

/// Keeps the last of the items of a YAML document that have one key by different paths, like `a.b: 1` and `a: {b: 1}`.
///
/// A name that is twice in one mapping stays a duplicate, as for Spring. So do different values in other files.
pub(super) fn within_document(leaves: &mut Vec<Leaf>, is_spring: bool, warnings: &mut Problems) {
    let mut by_key = Vec::from_iter(0..leaves.len());
    by_key.sort_by_key(|index| &leaves[*index].key);
    let mut replaced = BTreeSet::new();
    for indexes in by_key.chunk_by(|one, other| leaves[*one].key == leaves[*other].key) {
        let [first, .., last] = *indexes else { continue };
        let items = || indexes.iter().map(|index| &leaves[*index]);
        let paths = BTreeSet::from_iter(items().map(|leaf| leaf.fingerprint.names));
        if paths.len() < indexes.len() || items().any(|leaf| leaf.value.is_err()) {
            continue;
        }
        let kept = &leaves[last];
        let are_equal = items().all(|leaf| leaf.value == kept.value);
        if !are_equal && !is_spring {
            continue;
        }
        if !are_equal || !is_spring {
            let verb = if are_equal { "repeats" } else { "replaces" };
            let line = leaves[first].line;
            warnings.add(kept.line, format!("{:?}: {verb} the value on line {line}: remove one of them", kept.key));
        }
        replaced.extend(indexes.iter().copied().filter(|index| *index != last));
    }
    let are_kept = (0..leaves.len()).map(|index| !replaced.contains(&index));
    retain(leaves, are_kept);
}

/// The item that decides about a property or a list.
struct Winner<'a> {
    document: usize,
    leaf: &'a Leaf,
    /// The name of the property or list, as the item spells it.
    name: &'a str,
}

/// Keeps each property from the last document that has it. A list like `hosts[0]`, `hosts[1]` is replaced as a whole.
pub(super) fn across_documents(mut documents: Vec<Vec<Leaf>>, to: &Destination<'_>, parsed: &mut Parsed) -> Vec<Leaf> {
    if documents.len() < 2 {
        return documents.pop().unwrap_or_default();
    }
    let winners = winners(&documents, to);
    let mut are_kept = Vec::new();
    for (document, leaves) in documents.iter().enumerate() {
        let lists = Lists::of(leaves);
        for leaf in leaves {
            let mut rivals = lists.names(&leaf.key).map(|name| (name, &winners[&relaxed(name, to)]));
            let rival = rivals.find(|(_, winner)| winner.document != document);
            are_kept.push(rival.is_none());
            let Some((name, winner)) = rival else { continue };
            let (list, why) = if name != winner.name {
                (&mut parsed.warnings, "has another spelling of it: use one spelling")
            } else if has_members(leaf) && has_members(winner.leaf) {
                (
                    &mut parsed.changes,
                    "replaces this whole entry, but Spring merges the mappings: repeat the members there",
                )
            } else {
                continue;
            };
            list.add(leaf.line, format!("{:?}: left out, because line {} {why}", leaf.key, winner.leaf.line));
        }
    }
    let mut leaves = Vec::from_iter(documents.into_iter().flatten());
    retain(&mut leaves, are_kept.into_iter());
    leaves
}

/// Returns the winner for each relaxed name.
fn winners<'a>(documents: &'a [Vec<Leaf>], to: &Destination<'_>) -> BTreeMap<String, Winner<'a>> {
    let mut winners = BTreeMap::new();
    for (document, leaves) in documents.iter().enumerate() {
        let lists = Lists::of(leaves);
        for leaf in leaves {
            for name in lists.names(&leaf.key) {
                let property = relaxed(name, to);
                // An empty mapping has no property, so it overrides nothing.
                if json(leaf) != "{}" || !winners.contains_key(&property) {
                    winners.insert(property, Winner { document, leaf, name });
                }
            }
        }
    }
    winners
}

/// The names of a document that have an item `[0]`. Other numbers, like `pages[404]`, are the keys of a mapping.
struct Lists<'a>(BTreeSet<&'a str>);

impl<'a> Lists<'a> {
    fn of(leaves: &'a [Leaf]) -> Lists<'a> {
        Lists(leaves.iter().filter_map(|leaf| leaf.key.split_once("[0]")).map(|(list, _)| list).collect())
    }

    /// The outermost list that a key is in, if any, and the key itself.
    fn names(&self, key: &'a str) -> impl Iterator<Item = &'a str> {
        let brackets = key.match_indices('[').map(|(at, _)| at).take_while(|at| *at <= KEY_BYTES_MAX);
        let list = brackets.map(|at| &key[..at]).find(|name| self.0.contains(name));
        list.into_iter().chain([key])
    }
}

fn has_members(leaf: &Leaf) -> bool {
    json(leaf).starts_with("{\"")
}

fn retain(leaves: &mut Vec<Leaf>, mut are_kept: impl Iterator<Item = bool>) {
    leaves.retain(|_| are_kept.next() == Some(true));
}
