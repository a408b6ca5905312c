//! Arranges the property sources, so that Spring's client ends up with the merged properties.
//!
//! The client asks for the profile `default` first, and then for its own. It keeps both responses. The sources that only
//! the second one has come first, and if both have a name, the first response counts. A refresh replaces sources by their
//! names, and neither removes nor moves one. So:
//!
//! - The names of the sources that can have properties depend on the path alone, and empty sources are sent too.
//! - Inherited properties share a source. It lacks those that are overridden, so its place does not matter.
//! - A source that both responses have does not depend on the profiles.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use confman_core::wire::ValueType;

use super::address::{Address, DEFAULT_PROFILE};
use super::flatten::Scalar;
use super::merge::{Layer, Property};
use super::names;
use super::sources::Origin;

static ON_DEFAULT_PROFILE: LazyLock<Scalar> =
    LazyLock::new(|| Scalar { value_type: ValueType::String, text: DEFAULT_PROFILE.to_owned(), is_null: false });

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Client {
    /// Spring's own client, which hands the sources to Spring Boot.
    Boot,
    Other,
}

pub(super) struct PropertySource<'a> {
    pub name: String,
    pub properties: Vec<(&'a str, &'a Scalar)>,
    is_of_profile: bool,
}

/// Returns the strongest source first.
pub(super) fn arrange<'a>(
    address: &Address,
    client: Client,
    layers: &'a [Layer<'_>],
    winners: &[Property<'a>],
) -> Vec<PropertySource<'a>> {
    let lists = Lists::of(winners);
    let mut sources = Vec::<PropertySource<'a>>::new();
    for (position, layer) in layers.iter().enumerate() {
        let own_winners = winners.iter().filter(|it| it.layer == position);
        let properties = match layer.origin {
            Origin { is_ancestor: true, .. } if sources.iter().any(|it| it.name == layer.name) => continue,
            // A running application can still have this source from a node before version 0.5.0.
            Origin { is_ancestor: true, .. } => Vec::new(),
            // The client would put it before sources of the stronger label.
            Origin { is_of_profile: true, is_of_weaker_label: true, .. } => own_winners.map(pair).collect(),
            _ => {
                let own = layer.properties.iter().map(|(key, value)| (key.as_str(), value));
                let weaker_items = lists.around(own_winners).filter(|it| it.layer > position);
                own.chain(weaker_items.map(pair)).collect()
            }
        };
        let is_of_profile = layer.origin.is_of_profile;
        sources.push(PropertySource { name: layer.name.to_owned(), properties, is_of_profile });
    }
    let after_named = address.namespaces.len();
    sources.splice(after_named..after_named, inherited(address, layers, winners, &lists));
    if !address.is_first_request() {
        move_activation(&mut sources, client, winners);
    } else if client == Client::Boot {
        sources.iter_mut().filter(|source| source.is_of_profile).for_each(limit_to_default_profile);
        sources.insert(0, about_profiles(address, layers, winners));
    }
    sources
}

fn pair<'a>(property: &Property<'a>) -> (&'a str, &'a Scalar) {
    (property.key, property.value)
}

/// The first response has two such sources, because one of them is only for the profile `default`.
fn inherited<'a>(
    address: &Address,
    layers: &[Layer<'_>],
    winners: &[Property<'a>],
    lists: &Lists<'a>,
) -> Vec<PropertySource<'a>> {
    let source = |of: &str, is_of_profile: bool| {
        let belongs = |property: &&Property<'a>| {
            let origin = layers[property.layer].origin;
            origin.is_ancestor && (origin.is_of_profile == is_of_profile || !address.is_first_request())
        };
        let other_items = lists.around(winners.iter().filter(belongs)).filter(|it| !belongs(it));
        let properties = winners.iter().filter(belongs).chain(other_items).map(pair).collect();
        PropertySource { name: format!("{of} (inherited)"), properties, is_of_profile }
    };
    let application = format!("{}{}", address.parent, address.name);
    // With a comma before a profile, the client would put this source before the application's own file of that profile.
    let mut sources = vec![source(&format!("{application}/{}", address.profiles.join("+")), true)];
    if address.is_first_request() {
        sources.push(source(&application, false));
    }
    sources
}

/// Boot does not start if the second response activates profiles, except in the source of a profile. There it ignores them,
/// and the client for `bootstrap.yml`, which asks only once, still finds them.
fn move_activation<'a>(sources: &mut [PropertySource<'a>], client: Client, winners: &[Property<'a>]) {
    for source in sources.iter_mut() {
        source.properties.retain(|(key, _)| !names::activates_profiles(key));
    }
    let of_default = format!("-{DEFAULT_PROFILE})");
    let mut of_profiles = sources.iter_mut().take_while(|it| it.is_of_profile);
    if client == Client::Boot
        && let Some(source) = of_profiles.find(|it| !it.name.ends_with(&of_default))
    {
        source.properties.extend(winners.iter().filter(|it| names::activates_profiles(it.key)).map(pair));
    }
}

/// What [`limit_to_default_profile`] takes from the sources.
fn about_profiles<'a>(address: &Address, layers: &[Layer<'_>], winners: &[Property<'a>]) -> PropertySource<'a> {
    let taken = winners.iter().filter(|it| layers[it.layer].origin.is_of_profile && names::is_about_profiles(it.key));
    let name = format!("{}{}/{DEFAULT_PROFILE} (profiles)", address.parent, address.name);
    PropertySource { name, properties: taken.map(pair).collect(), is_of_profile: false }
}

/// Makes Boot skip a source under other profiles. Boot allows no such condition beside properties about profiles.
fn limit_to_default_profile(source: &mut PropertySource<'_>) {
    source.properties.retain(|(key, _)| !names::is_about_profiles(key));
    if !source.properties.is_empty() {
        source.properties.push(("spring.config.activate.on-profile", &ON_DEFAULT_PROFILE));
    }
}

/// The merged lists, by their uniform names. Boot takes a list from one source, and refuses one with a gap. So a source
/// that overrides only `hosts[1]` needs the other items too.
struct Lists<'a>(BTreeMap<String, Vec<Property<'a>>>);

impl<'a> Lists<'a> {
    fn of(winners: &[Property<'a>]) -> Lists<'a> {
        let mut lists = BTreeMap::<String, Vec<Property<'a>>>::new();
        for property in winners {
            if let Some(list) = names::list_of(property.key) {
                lists.entry(names::uniform(list)).or_default().push(*property);
            }
        }
        // Indexes without a 0, like `pages[404]`, are members of a mapping.
        lists.retain(|list, items| items.iter().any(|item| names::uniform(item.key)[list.len()..].starts_with("[0]")));
        Lists(lists)
    }

    /// All items of the lists that these properties are parts of.
    fn around<'s>(&'s self, parts: impl Iterator<Item = &'s Property<'a>>) -> impl Iterator<Item = &'s Property<'a>> {
        let lists = BTreeSet::from_iter(parts.filter_map(|part| names::list_of(part.key)).map(names::uniform));
        lists.into_iter().filter_map(|list| self.0.get(&list)).flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::spring::merge::winners;

    #[test]
    fn no_source_has_both_a_condition_and_properties_about_profiles() {
        let address = Address::parse("/spring/-/shop/default").unwrap();
        let value = || Scalar { value_type: ValueType::String, text: "x".to_owned(), is_null: false };
        let layer = |name, is_of_profile, keys: &[&str]| Layer {
            name,
            origin: Origin { is_of_profile, ..Origin::default() },
            properties: keys.iter().map(|key| (key.to_string(), value())).collect(),
        };
        let layers = [
            layer("shop/default", true, &["pool", "spring.profiles.group.test"]),
            layer("application/default", true, &["spring.profiles.include"]),
            layer("shop", false, &[]),
            layer("application", false, &[]),
        ];
        let sources = arrange(&address, Client::Boot, &layers, &winners(&layers));
        let keys = |name: &str| -> Vec<&str> {
            let source = sources.iter().find(|source| source.name == name).expect("it is sent");
            source.properties.iter().map(|(key, _)| *key).collect()
        };
        assert_eq!(keys("shop/default (profiles)"), ["spring.profiles.group.test", "spring.profiles.include"]);
        assert_eq!(keys("shop/default"), ["pool", "spring.config.activate.on-profile"]);
        assert!(keys("application/default").is_empty());
    }
}
