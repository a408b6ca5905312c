//! What a token says about its holder, besides the principal.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use confman_core::config::{ClaimGrant, GrantTemplate};
use confman_core::model::{ClaimValue, Grant};
use serde::{Deserialize, Serialize};

use super::Rules;
use super::claims::{self, Claims};

/// The claims with a readable name, the best one first (OpenID Connect Core 1.0, section 5.1).
const NAME_CLAIMS: [&str; 3] = ["name", "preferred_username", "email"];
/// A longer name is cut.
const NAME_CHARS_MAX: usize = 64;

/// It is sent between nodes in tickets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Person {
    /// The name of the issuer in the configuration file.
    pub issuer: String,
    /// A name to show beside the principal. The holder may have chosen it.
    pub name: Option<String>,
    pub file_grants: Vec<FileGrant>,
    /// The claims that grants of the cluster may match.
    pub grant_claims: Vec<String>,
    /// The values of those claims.
    pub values: BTreeSet<ClaimValue>,
}

/// Grants of the configuration file, and the claims that give them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileGrant {
    /// Each is `CLAIM=VALUE`.
    pub claims: Vec<String>,
    pub grants: Vec<Grant>,
}

impl Person {
    pub(super) fn new(claims: &Claims, issuer: &str, rules: &Rules) -> Person {
        let mut values = BTreeSet::new();
        for claim in rules.grant_claims.iter() {
            for value in claims::values(claims, claim) {
                values.insert(ClaimValue { issuer: issuer.to_owned(), claim: claim.clone(), value: value.into() });
            }
        }
        Person {
            issuer: issuer.to_owned(),
            name: NAME_CLAIMS.iter().find_map(|claim| readable(claims::find(claims, claim)?.as_str()?)),
            file_grants: claims::file_grants(claims, &rules.grants, &rules.templates),
            grant_claims: rules.grant_claims.to_vec(),
            values,
        }
    }

    /// Whether the state of the cluster decides what the token may do.
    pub fn follows_cluster(&self) -> bool {
        !self.grant_claims.is_empty()
    }
}

impl FileGrant {
    /// Joins the rules that have the same condition.
    pub fn of_rules<'a>(rules: impl Iterator<Item = &'a ClaimGrant>) -> Vec<FileGrant> {
        let mut by_condition = BTreeMap::<String, Vec<Grant>>::new();
        for ClaimGrant { claim, value, grant } in rules {
            by_condition.entry(format!("{claim}={value}")).or_default().push(grant.clone());
        }
        by_condition.into_iter().map(|(condition, grants)| FileGrant { claims: vec![condition], grants }).collect()
    }

    /// What a template gives to a token with these claims, if its condition holds.
    pub fn of_template<'a>(template: &GrantTemplate, claim: &dyn Fn(&str) -> Option<&'a str>) -> Option<FileGrant> {
        let used = RefCell::new(BTreeSet::new());
        let grants = template.grants(&|name| {
            let value = claim(name)?;
            used.borrow_mut().insert(format!("{name}={value}"));
            Some(value)
        })?;
        let condition = template.condition.iter().map(|(name, value)| format!("{name}={value}"));
        Some(FileGrant { claims: condition.chain(used.into_inner()).collect(), grants })
    }
}

/// The name on one line. It loses the characters that could hide or reorder the principal after it, and the brackets
/// with which it could imitate one.
fn readable(name: &str) -> Option<String> {
    let is_invisible = |c: char| {
        c.is_control()
            || matches!(c, '\u{61c}' | '\u{200b}' | '\u{200e}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
    };
    let words = name.split(|c: char| c.is_whitespace() || is_invisible(c) || c == '(' || c == ')');
    let line = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    let cut: String = line.chars().take(NAME_CHARS_MAX).collect();
    Some(cut.trim_end().to_owned()).filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_name_cannot_imitate_a_principal() {
        assert_eq!(readable(" Zoë  Müller\n").as_deref(), Some("Zoë Müller"));
        assert_eq!(readable("boss (oidc:1)\u{202e}\u{1b}[8m").as_deref(), Some("boss oidc:1 [8m"));
        assert_eq!(readable(" \u{200b}()"), None);
    }

    proptest! {
        #[test]
        fn a_name_is_one_short_line(name in "(.|[\n\r\t()]){0,200}") {
            if let Some(shown) = readable(&name) {
                prop_assert!(shown.chars().count() <= NAME_CHARS_MAX && !shown.contains(char::is_control));
                prop_assert_eq!(readable(&shown), Some(shown));
            }
        }
    }
}
