//! The properties that a Spring application gets, and the sources that have them.
//!
//! Source: the guide on Spring. Clients draw each name in one spelling, and no property of Spring itself.

use serde_json::{Map, Value, json};

use super::layouts::{properties_with_nulls, without_nulls};
use super::request::Spring;

type Properties = Map<String, Value>;

/// The name of a source of a weaker label ends with this text and a version.
pub const AT: &str = " at ";

/// One namespace at one label.
pub struct Layer<'a> {
    pub name: String,
    /// In the order of their keys: a longer one overrides a part of a document.
    pub entries: Vec<&'a Value>,
    pub is_ancestor: bool,
    /// Only a profile names or inherits it.
    pub is_of_profile: bool,
}

impl Layer<'_> {
    fn properties(&self) -> Properties {
        self.entries.iter().flat_map(|entry| properties_with_nulls(entry)).collect()
    }

    /// For most layers, a null is only an empty string.
    fn properties_over(&self, weaker: &Layer<'_>) -> Properties {
        let has_nulls = weaker.is_ancestor && (weaker.is_of_profile || !self.is_of_profile);
        if has_nulls { self.properties() } else { without_nulls(self.properties()) }
    }
}

/// The properties of a file. `layers` has the strongest first.
pub fn merged(layers: &[Layer<'_>]) -> Properties {
    (0..layers.len()).flat_map(|n| not_overridden(layers, n)).collect()
}

/// The member `propertySources`.
pub fn property_sources(spring: &Spring, layers: &[Layer<'_>]) -> Value {
    let source = |name: &str, properties: Properties| json!({ "name": name, "source": properties });
    let mut sources = Vec::<Value>::new();
    let mut inherited = Properties::new();
    let mut inherited_under_any_profile = Properties::new();
    for (n, layer) in layers.iter().enumerate() {
        let mut properties = not_overridden(layers, n);
        if layer.is_ancestor && !layer.is_of_profile && spring.profiles == "default" {
            inherited_under_any_profile.append(&mut properties);
        } else if layer.is_ancestor {
            inherited.append(&mut properties);
        } else if !layer.is_of_profile || !layer.name.ends_with(AT) {
            properties = without_nulls(layer.properties());
        }
        if sources.iter().all(|stronger| stronger["name"] != layer.name) {
            sources.push(source(&layer.name, properties));
        }
    }
    let Spring { applications, profiles, named, .. } = spring;
    if profiles == "default" {
        sources.insert(named.len(), source(&format!("{applications} (inherited)"), inherited_under_any_profile));
    }
    sources
        .insert(named.len(), source(&format!("{applications}/{} (inherited)", profiles.replace(',', "+")), inherited));
    sources.into()
}

fn not_overridden(layers: &[Layer<'_>], n: usize) -> Properties {
    let mut own = layers[n].properties_over(&layers[n]);
    if !own.is_empty() {
        for (key, value) in layers[..n].iter().flat_map(|stronger| stronger.properties_over(&layers[n])) {
            remove_replaced(&mut own, &key, &value);
        }
    }
    without_nulls(own)
}

/// Removes what a stronger property replaces.
fn remove_replaced(weaker: &mut Properties, new: &str, value: &Value) {
    let is_within =
        |key: &str, outer: &str, marks: &[char]| key.strip_prefix(outer).is_some_and(|it| it.starts_with(marks));
    let list = new.split_once("[0]").map(|(list, _)| list);
    let whole = list.or(value.is_null().then_some(new));
    // An index without a `[0]` beside it is only a name.
    let old_lists = Vec::from_iter(weaker.keys().filter_map(|old| Some(old.split_once("[0]")?.0.to_owned())));
    weaker.retain(|old, old_value| {
        let old_list = old_lists.iter().find(|list| is_within(old, list, &['[']));
        let old_whole = old_list.or(old_value.is_null().then_some(old));
        old != new
            && !whole.is_some_and(|whole| old == whole || is_within(old, whole, &['.', '[']))
            && !old_whole.is_some_and(|whole| new == whole || is_within(new, whole, &['.']))
    });
}
