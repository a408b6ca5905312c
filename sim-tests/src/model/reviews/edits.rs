//! What the edits of a change request have replaced: the member `edited`. The row also has `reviewed`.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::changes::{name, namespaces};
use super::items;
use crate::model::environments::is_secret;
use crate::model::request::Name;

fn operation(change: &Value, of: &Name) -> Value {
    let proposed = items(&change["diff"]).iter().find(|it| name(it) == *of).map(|it| &it["proposed"]);
    let was = proposed.map_or("absent", |it| if it.is_null() { "delete" } else { "set" });
    json!({ "namespace": of.0, "key": of.1, "was": was, "proposed": proposed.filter(|it| !is_secret(it)) })
}

/// The entries of `edited` after an edit.
pub fn replaced(before: &Value, change: &Value) -> Value {
    let names = items(&before["diff"]).iter().chain(items(&change["diff"])).map(name);
    let mut all = BTreeMap::from_iter(names.map(|it| (it.clone(), operation(before, &it))));
    let earlier = items(&before["edited"]["entries"]).iter().filter(|_| before["reviewed"] != true);
    all.extend(earlier.map(|it| (name(it), it.clone())));
    all.retain(|name, was| {
        let now = operation(change, name);
        // Each encryption of a value is another text.
        let differs = *was != now || now["was"] == "set" && now["proposed"].is_null();
        was["proposed"] = now["proposed"].is_object().then(|| was["proposed"].take()).into();
        differs && namespaces(change).contains(&*name.0)
    });
    all.into_values().collect()
}
