//! Grants that take segments of their namespace from the claims of a token, like `prod/{kubernetes.io.namespace}`.

use std::collections::BTreeMap;
use std::fmt;

use crate::model::{Grant, Namespace, Role};

/// One section of grants: a role, and its rights to secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GrantTemplate {
    /// A claim, and the value that it must have.
    pub condition: Option<(String, String)>,
    /// Each role with its namespace, which passes `is_pattern`. `None` is everything.
    pub roles: Vec<(Role, Option<String>)>,
}

impl GrantTemplate {
    /// The grants for these claims. `None` unless each claim that it names is one valid segment.
    pub fn grants<'a>(&self, claim: &dyn Fn(&str) -> Option<&'a str>) -> Option<Vec<Grant>> {
        let grant = |(role, pattern): &(Role, Option<String>)| match pattern {
            Some(pattern) => Some(Grant { prefix: Some(expand(pattern, claim)?), role: *role }),
            None => Some(Grant { prefix: None, role: *role }),
        };
        self.roles.iter().map(grant).collect()
    }

    /// The values that claims must have so that its namespaces cover this one. A claim that stands for a segment below
    /// the namespace is missing.
    pub fn values_for<'a>(&'a self, namespace: &'a Namespace) -> BTreeMap<&'a str, &'a str> {
        let mut values = BTreeMap::new();
        for pattern in self.roles.iter().filter_map(|(_, pattern)| pattern.as_deref()) {
            let mut rest = pattern;
            for segment in namespace.as_str().split('/') {
                // The name of a claim can have a slash.
                let end = if rest.starts_with('{') { rest.find('}').map(|end| end + 1) } else { rest.find('/') };
                let (own, after) = rest.split_at(end.unwrap_or(rest.len()));
                if let Some(claim) = own.strip_prefix('{').and_then(|own| own.strip_suffix('}')) {
                    values.entry(claim).or_insert(segment);
                }
                rest = after.strip_prefix('/').unwrap_or(after);
            }
        }
        values
    }
}

/// An inline table of TOML. Nodes compare a digest of it.
impl fmt::Display for GrantTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{ ")?;
        if let Some((claim, value)) = &self.condition {
            write!(f, "claim = {claim:?}, value = {value:?}, ")?;
        }
        let mut secrets = Vec::new();
        for (role, pattern) in &self.roles {
            match role {
                Role::Secrets => secrets.push(pattern.as_deref().unwrap_or("*")),
                _ => write!(f, "grant = \"{} on {}\"", role.as_str(), pattern.as_deref().unwrap_or("everything"))?,
            }
        }
        if secrets.is_empty() { f.write_str(" }") } else { write!(f, ", secrets = {secrets:?} }}") }
    }
}

/// Whether this is a namespace in which whole segments may be `{claim}`.
pub(super) fn is_pattern(text: &str) -> bool {
    expand(text, &|name| (!name.is_empty() && !name.contains(['{', ' '])).then_some("x")).is_some()
}

fn expand<'a>(pattern: &str, claim: &dyn Fn(&str) -> Option<&'a str>) -> Option<Namespace> {
    let (mut namespace, mut rest) = (String::new(), pattern);
    while let Some((before, inside)) = rest.split_once('{') {
        let (name, after) = inside.split_once('}')?;
        // With `{a}-{b}`, different claims could give the same namespace.
        let is_segment = (before.is_empty() || before.ends_with('/')) && (after.is_empty() || after.starts_with('/'));
        namespace.extend([before, claim(name).filter(|value| is_segment && !value.contains('/'))?]);
        rest = after;
    }
    Namespace::parse(&(namespace + rest)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namespace_gives_the_values_of_its_claims() {
        let values = |pattern: &str| {
            let template = GrantTemplate { condition: None, roles: vec![(Role::Reader, Some(pattern.to_owned()))] };
            format!("{:?}", template.values_for(&Namespace::parse("prod/shop/eu").unwrap()))
        };
        assert_eq!(values("prod/{team}"), r#"{"team": "shop"}"#);
        assert_eq!(values("{https://a/b}/shop/{c}/{d}"), r#"{"c": "eu", "https://a/b": "prod"}"#);
    }

    #[test]
    fn a_claim_stands_for_a_whole_segment() {
        for good in ["a", "{a}", "a/{b.c}/{d}/e", "a/{https://a.example/team}"] {
            assert!(is_pattern(good), "{good}");
        }
        for bad in ["", "{}", "{a", "a}", "{{a}}", "{ a }", "a{b}", "{a}b", "{a}{b}", "{a}-{b}", "{a}/", "/{a}"] {
            assert!(!is_pattern(bad), "{bad}");
        }
    }
}
