//! The names of Consul, and the entries that they stand for. Each entry has exactly one name.
//!
//! The last segment is the key, and what precedes it the namespace. The namespace ends earlier after eight segments,
//! before a segment that it cannot have, and at `/-/`. A name without a namespace is in [`ROOT`].

use confman_core::model::{InvalidName, Key, Namespace};

pub const ROOT: &str = "kv.root";

pub fn root() -> Namespace {
    Namespace::parse(ROOT).expect("it is a valid namespace")
}

/// Each namespace that a name begins with, and the text after it.
pub fn beginnings(name: &str) -> impl Iterator<Item = (Namespace, &str)> {
    name.match_indices('/').map_while(|(at, _)| Some((Namespace::parse(&name[..at]).ok()?, &name[at + 1..])))
}

fn split(name: &str) -> (Namespace, &str) {
    match beginnings(name).last() {
        Some((namespace, rest)) => (namespace, rest.strip_prefix("-/").unwrap_or(rest)),
        None => (root(), name),
    }
}

pub fn name_of(namespace: &Namespace, key: &Key) -> String {
    let plain = match namespace.as_str() {
        ROOT => key.as_str().to_owned(),
        namespace => [namespace, "/", key.as_str()].concat(),
    };
    let is_clear = !key.as_str().contains('/') || split(&plain) == (namespace.clone(), key.as_str());
    if is_clear { plain } else { format!("{namespace}/-/{key}") }
}

pub fn entry_of(name: &str) -> Result<(Namespace, Key), InvalidName> {
    let (namespace, key) = split(name);
    let key = Key::parse(key)?;
    match name_of(&namespace, &key) {
        own if own == name => Ok((namespace, key)),
        own => Err(InvalidName(format!("the name of this entry is {own}"))),
    }
}
