//! The names of Consul, and the entries that they stand for. Each entry has exactly one name.
//!
//! The last segment is the key, and what precedes it the namespace. The namespace ends earlier after eight segments,
//! before a segment that it cannot have, and at `/-/`. A name without a namespace is in [`ROOT`].

use std::sync::Arc;

use crate::api::Scope;
use crate::model::{Grants, InvalidName, Key, Namespace, Role};

const ROOT: &str = "kv.root";

fn root() -> Namespace {
    Namespace::parse(ROOT).expect("it is a valid namespace")
}

/// Each namespace that a name begins with, and the text after it.
fn beginnings(name: &str) -> impl Iterator<Item = (Namespace, &str)> {
    name.match_indices('/').map_while(|(at, _)| Some((Namespace::parse(&name[..at]).ok()?, &name[at + 1..])))
}

fn split(name: &str) -> (Namespace, &str) {
    match beginnings(name).last() {
        Some((namespace, rest)) => (namespace, rest.strip_prefix("-/").unwrap_or(rest)),
        None => (root(), name),
    }
}

pub(super) fn name_of(namespace: &Namespace, key: &Key) -> String {
    let plain = match namespace.as_str() {
        ROOT => key.as_str().to_owned(),
        namespace => [namespace, "/", key.as_str()].concat(),
    };
    let is_clear = !key.as_str().contains('/') || split(&plain) == (namespace.clone(), key.as_str());
    if is_clear { plain } else { format!("{namespace}/-/{key}") }
}

pub(super) fn entry_of(name: &str) -> Result<(Namespace, Key), InvalidName> {
    let (namespace, key) = split(name);
    let key = Key::parse(key)?;
    match name_of(&namespace, &key) {
        own if own == name => Ok((namespace, key)),
        own => Err(InvalidName(format!("the name of this entry is {own}"))),
    }
}

/// All readable entries whose names begin with `prefix`, and perhaps a few others. `None` if the grants allow none.
pub(super) fn below(prefix: &str, grants: &Arc<Grants>) -> Option<Scope> {
    let key_prefix = |(namespace, rest): (Namespace, &str)| {
        (namespace, if rest == "-" { "" } else { rest.strip_prefix("-/").unwrap_or(rest) }.to_owned())
    };
    let mut keys = Vec::from_iter(beginnings(prefix).map(key_prefix));
    if !ROOT.starts_with(prefix) && keys.first().is_none_or(|(first, _)| first.as_str() != ROOT) {
        keys.push((root(), prefix.to_owned()));
    }
    keys.retain(|(namespace, _)| grants.allow(Role::Reader, namespace));
    let has_namespaces = grants.iter().any(|it| it.prefix.as_ref().is_none_or(|top| top.as_str().starts_with(prefix)));
    // A zero byte would end the name in the key of a row.
    let scope = match prefix.contains('\0') {
        true => Scope::Nothing,
        false => Scope::Prefixes { namespaces: prefix.to_owned(), grants: grants.clone(), keys: keys.clone() },
    };
    (has_namespaces || !keys.is_empty()).then_some(scope)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_last_segment_is_the_key() {
        for (name, entry) in [
            ("teams/payments/db.url", "teams/payments db.url"),
            ("config/app,dev/x", "config app,dev/x"),
            ("foo", "kv.root foo"),
            ("_x/y", "kv.root _x/y"),
            ("teams/-/db/url", "teams db/url"),
            ("a/-", "a -"),
            ("1/2/3/4/5/6/7/8/9/10", "1/2/3/4/5/6/7/8 9/10"),
        ] {
            assert_eq!(entry_of(name).map(|(namespace, key)| format!("{namespace} {key}")).as_deref(), Ok(entry));
        }
        for name in ["", "a/", "a/-/b", "kv.root/foo", "a b", "a/../b"] {
            assert!(entry_of(name).is_err(), "{name}");
        }
    }

    proptest! {
        #[test]
        fn an_entry_has_one_name_and_each_prefix_covers_it(
            namespace in "(a|kv\\.root)(/(a|b)){0,7}",
            key in "/?(a|-|_|kv\\.root)(/(a|-|_)){0,3}",
        ) {
            let entry = (Namespace::parse(&namespace).unwrap(), Key::parse(&key).unwrap());
            let name = name_of(&entry.0, &entry.1);
            prop_assert_eq!(entry_of(&name), Ok(entry.clone()));
            for end in 0..=name.len() {
                let scope = below(&name[..end], &Arc::new(Grants::everywhere(Role::Reader))).unwrap();
                prop_assert!(scope.covers(&entry.0, Some(&entry.1)), "{} of {name}", &name[..end]);
            }
        }
    }
}
