//! Decides which properties an application gets. Files and property sources both follow from this.

use std::collections::BTreeMap;

use confman_core::wire::layers::Target;
use confman_core::wire::layers::rule::{Form, Place, remaining};

use super::flatten::{Properties, Scalar};
use super::names;
use super::sources::Origin;

/// The properties of a file.
pub(super) type Merged<'a> = BTreeMap<&'a str, &'a Scalar>;

/// The properties of one namespace.
pub(super) struct Layer<'a> {
    pub name: &'a str,
    pub origin: Origin,
    pub properties: Properties,
}

#[derive(Clone, Copy)]
pub(super) struct Property<'a> {
    pub key: &'a str,
    pub value: &'a Scalar,
    /// The position of the layer that has the key.
    pub layer: usize,
}

/// The properties that no stronger layer replaces. Both lists have the strongest first.
pub(super) fn winners<'a>(layers: &'a [Layer<'_>]) -> Vec<Property<'a>> {
    let mut all = Vec::new();
    let mut places = Vec::new();
    for (layer, Layer { properties, .. }) in layers.iter().enumerate() {
        for (key, value) in properties {
            all.push(Property { key, value, layer });
            places.push(Place { path: Target::Spring.path(&names::uniform(key), None), layer, form: Form::Property });
        }
    }
    let remains = remaining_below_nulls(layers, &all, &mut places);
    let mut winners = Vec::new();
    let mut by_key = Merged::new();
    let mut by_path = Merged::new();
    for ((property, place), remains) in all.into_iter().zip(&places).zip(remains) {
        let value = match by_path.get(place.path.as_str()) {
            _ if by_key.contains_key(property.key) => continue,
            _ if remains => property.value,
            // Spring's binder finds the stronger `maxAge` under the name `max-age` too. Placeholders may use either.
            Some(stronger) if names::list_of(property.key).is_none() => *stronger,
            _ => continue,
        };
        by_key.insert(property.key, value);
        by_path.entry(&place.path).or_insert(value);
        winners.push(Property { value, ..property });
    }
    winners
}

/// The nulls that remove a weaker property below their key.
///
/// Spring's client keeps such a property, so the node can only remove it by not sending it. It sends named sources whole,
/// and it sends what the application inherits before it knows the profiles.
#[derive(Clone, Copy, PartialEq)]
enum Nulls {
    None,
    OutsideProfiles,
    All,
}

impl Nulls {
    fn above(origin: Origin) -> Nulls {
        match origin {
            Origin { is_ancestor: false, .. } => Nulls::None,
            Origin { is_of_profile: false, .. } => Nulls::OutsideProfiles,
            _ => Nulls::All,
        }
    }

    fn include(self, origin: Origin) -> bool {
        self == Nulls::All || (self == Nulls::OutsideProfiles && !origin.is_of_profile)
    }
}

/// Returns for each property whether it remains, by the rule of layers.
fn remaining_below_nulls(layers: &[Layer<'_>], all: &[Property<'_>], places: &mut [Place]) -> Vec<bool> {
    let mut remains = remaining(&Vec::from_iter(places.iter()));
    if all.iter().all(|property| !property.value.is_null) {
        return remains;
    }
    for nulls in [Nulls::OutsideProfiles, Nulls::All] {
        for (place, property) in places.iter_mut().zip(all) {
            if property.value.is_null && nulls.include(layers[property.layer].origin) {
                place.form = Form::Whole;
            }
        }
        let with_these = remaining(&Vec::from_iter(places.iter()));
        for (n, property) in all.iter().enumerate() {
            if Nulls::above(layers[property.layer].origin) == nulls {
                remains[n] = with_these[n];
            }
        }
    }
    remains
}
