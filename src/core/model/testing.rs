//! Values for the tests of several crates.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::{Content, Grant, Grants, Labels, Namespace, Role, ValueType};

pub fn labels(pairs: &[(&str, &str)]) -> Labels {
    let pairs = pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Labels::try_from(pairs.collect::<BTreeMap<_, _>>()).expect("labels")
}

pub fn content() -> impl Strategy<Value = Content> {
    let labels = proptest::collection::btree_map("[a-z][a-z0-9._/-]{0,5}", "[ -~]{0,5}", 0..4);
    let labels = labels.prop_map(|labels| Labels::try_from(labels).expect("labels"));
    let types = prop::sample::select(ValueType::ALL.to_vec());
    (any::<String>(), types, proptest::option::of(labels)).prop_map(|(value, value_type, labels)| Content {
        is_sealed: false,
        is_resolved: false,
        value,
        value_type,
        labels,
    })
}

/// Grants written like `writer:a/b reader`.
pub fn grants(text: &str) -> Grants {
    let grant = |text: &str| {
        let (role, prefix) = text.split_once(':').map_or((text, None), |(role, prefix)| (role, Some(prefix)));
        let role = Role::ALL.into_iter().chain([Role::Secrets]).find(|it| it.as_str() == role).expect("a role");
        Grant { prefix: prefix.map(|it| Namespace::parse(it).expect("a namespace")), role }
    };
    Grants::try_from(text.split(' ').map(grant).collect::<Vec<_>>()).expect("grants")
}
