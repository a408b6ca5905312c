//! Which values a stronger layer replaces: mappings merge, and all else is replaced whole.

use std::collections::BTreeMap;

/// Divides the names of a path. No key has it.
pub(super) const DIVIDER: char = '\0';

/// Where a value is in the merged document, and which layer has it.
pub struct Place {
    /// See [`Target::path`](super::Target::path).
    pub path: String,
    /// 0 is the strongest.
    pub layer: usize,
    pub form: Form,
}

/// What a value means for the keys below it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// It merges with them.
    Mapping,
    /// The same, and it is needed only if there are none.
    EmptyMapping,
    /// Only one of the two can remain.
    Whole,
    /// It can stand beside them, as `logging.level.org` does beside `logging.level.org.hibernate`.
    Property,
}

/// The strongest layer that has each kind of thing at one path.
#[derive(Clone, Copy)]
struct Strongest {
    mapping: usize,
    whole: usize,
    property: usize,
    /// A list that is stored as `hosts[0]`. Indexes without a 0, like `pages[404]`, are only names.
    items: usize,
}

const NO_LAYER: usize = usize::MAX;
const NOTHING: Strongest = Strongest { mapping: NO_LAYER, whole: NO_LAYER, property: NO_LAYER, items: NO_LAYER };

/// Returns for each place whether its value is a part of the merged document.
pub fn remaining(places: &[&Place]) -> Vec<bool> {
    let strongest = strongest(places);
    let mut remains = Vec::from_iter(places.iter().map(|place| !is_replaced(place, &strongest)));
    let is_empty_mapping = |n: &usize| remains[*n] && places[*n].form == Form::EmptyMapping;
    let empty = BTreeMap::from_iter((0..places.len()).filter(is_empty_mapping).map(|n| (places[n].path.as_str(), n)));
    // An empty mapping adds nothing to the members of a weaker layer.
    for (n, place) in places.iter().enumerate() {
        for path in outer_mappings(&place.path).chain([place.path.as_str()]) {
            if let Some(&outer) = empty.get(path)
                && remains[n]
                && places[outer].layer < place.layer
            {
                remains[outer] = false;
            }
        }
    }
    remains
}

/// Only the paths of values and lists get an item.
fn strongest<'a>(places: &[&'a Place]) -> BTreeMap<&'a str, Strongest> {
    let mut all = BTreeMap::new();
    for place in places {
        let own = all.entry(place.path.as_str()).or_insert(NOTHING);
        let layer = match place.form {
            Form::Mapping | Form::EmptyMapping => &mut own.mapping,
            Form::Whole => &mut own.whole,
            Form::Property => &mut own.property,
        };
        *layer = place.layer.min(*layer);
        if let Some((list, _)) = place.path.split_once("[0]") {
            let list = all.entry(list).or_insert(NOTHING);
            list.items = list.items.min(place.layer);
        }
    }
    for place in places {
        for path in outer_mappings(&place.path) {
            if let Some(outer) = all.get_mut(path) {
                outer.mapping = outer.mapping.min(place.layer);
            }
        }
    }
    all
}

fn is_replaced(place: &Place, strongest: &BTreeMap<&str, Strongest>) -> bool {
    let at = |path: &str| *strongest.get(path).unwrap_or(&NOTHING);
    let has_stronger = |layers: &[usize]| layers.iter().any(|layer| *layer < place.layer);
    let replaces_mapping = |it: Strongest| has_stronger(&[it.whole, it.items]);
    let replaces_whole = |it: Strongest| has_stronger(&[it.whole, it.items, it.property, it.mapping]);

    let own = at(&place.path);
    let is_replaced_itself = match place.form {
        Form::Mapping => replaces_mapping(own),
        Form::EmptyMapping | Form::Whole => replaces_whole(own),
        Form::Property => has_stronger(&[own.whole, own.items, own.property]),
    };
    is_replaced_itself
        || outer_mappings(&place.path).map(at).any(replaces_mapping)
        || outer_lists(&place.path).map(at).any(|list| list.items != NO_LAYER && replaces_whole(list))
}

fn outer_mappings(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices(DIVIDER).map(|(at, _)| &path[..at])
}

/// The starts of a path that an index follows.
pub fn outer_lists(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('[').filter(|(at, _)| split_index(&path[*at..]).is_some()).map(|(at, _)| &path[..at])
}

/// Splits `[2]rest` into 2 and `rest`.
pub(super) fn split_index(text: &str) -> Option<(usize, &str)> {
    let text = text.strip_prefix('[')?;
    let (digits, rest) = text.split_at(text.find(|it: char| !it.is_ascii_digit())?);
    Some((digits.parse().ok()?, rest.strip_prefix(']')?))
}
