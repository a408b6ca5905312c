//! The entries below a prefix of the names of Consul.

use std::sync::Arc;

use confman_core::model::{Grants, Namespace, Role};
use confman_plans::formats::consul_names::{ROOT, beginnings, root};
pub(super) use confman_plans::formats::consul_names::{entry_of, name_of};
use confman_service::replica::Scope;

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

/// Whether Spring Cloud Consul tries this folder beside one that the grants cover: for `config/shop`, those are
/// `config/shop,PROFILE/`, `config/application/` and `config/application,PROFILE/`.
pub(super) fn is_tried_by_spring(folder: &str, grants: &Grants) -> bool {
    let Some(folder) = folder.strip_suffix('/') else { return false };
    let (context, profile) = folder.split_once(',').unwrap_or((folder, ""));
    let (Ok(context), false) = (Namespace::parse(context), profile.contains('/')) else { return false };
    let is_shared = context.as_str().rsplit('/').next() == Some("application");
    let mut own = grants.iter().filter_map(|grant| grant.prefix.as_ref());
    own.any(|own| *own == context || (is_shared && own.parent().is_some() && own.parent() == context.parent()))
}

#[cfg(test)]
mod tests {
    use confman_core::model::Key;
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
        for name in ["", "a/", "a/-/b", "kv.root/foo", "a\tb", "a/../b"] {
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
