//! References: with `resolve`, `${key}` in a string is the text of that entry of the effective namespace.
//!
//! Source: "References" in the guide on environments and secrets.

mod reads;
pub(super) mod syntax;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::access::Caller;
use super::environments::is_secret;
use super::layouts::as_text;
use super::request::Role;
use super::state::{Cut, State, text};

/// The maximum size of a resolved value.
const VALUE_BYTES_MAX: usize = 1 << 20;

/// The entries of a namespace, by their keys.
pub type Entries<'a> = BTreeMap<&'a str, &'a Value>;

/// What a read may make of one entry. There is more than one choice only if an old value may read as a secret.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Outcome {
    /// `None` if the read cannot succeed.
    pub text: Option<String>,
    /// The read may succeed without using another secret, or with one.
    may_use_no_secret: bool,
    may_use_secret: bool,
    /// The read may fail with 422.
    pub is_broken: bool,
    /// The entry may need a secret that the caller may not read.
    pub is_withheld: bool,
}

/// An entry of a response. It has its resolved value, if there is one.
pub struct Resolved<'a> {
    pub entry: Cow<'a, Value>,
    /// It is shown as a secret, but that requires no right on its own namespace.
    pub uses_secret: bool,
    pub may_succeed: bool,
    pub may_be_broken: bool,
    pub may_be_withheld: bool,
}

/// Resolves the entries of one read.
pub struct Resolver<'a> {
    sources: Entries<'a>,
    /// `None` gets secrets without their values.
    reader: Option<&'a Caller>,
    /// The plain entries that may read as secrets, and the entries that must.
    pub maybe_secret: BTreeSet<&'a str>,
    secret: BTreeSet<&'a str>,
    /// No successful response has used the values of these keys.
    erased: BTreeSet<&'a str>,
    known: BTreeMap<String, Outcome>,
    /// The keys that references have named so far.
    pub named: BTreeSet<String>,
}

impl Outcome {
    fn of(text: &str) -> Outcome {
        Outcome { text: Some(text.to_owned()), may_use_no_secret: true, ..Outcome::default() }
    }

    fn broken() -> Outcome {
        Outcome { is_broken: true, ..Outcome::default() }
    }

    /// The same for a text that comes from a secret.
    fn of_secret(self) -> Outcome {
        Outcome { may_use_no_secret: false, may_use_secret: self.text.is_some(), ..self }
    }

    /// Stands for the value of a secret that is not opened.
    fn masked() -> Outcome {
        Outcome::of("?").of_secret()
    }

    /// The choices of both.
    fn or(self, other: Outcome) -> Outcome {
        Outcome {
            text: self.text.or(other.text),
            may_use_no_secret: self.may_use_no_secret || other.may_use_no_secret,
            may_use_secret: self.may_use_secret || other.may_use_secret,
            is_broken: self.is_broken || other.is_broken,
            is_withheld: self.is_withheld || other.is_withheld,
        }
    }

    /// This text, followed by another one. Only the first failure counts.
    fn and(self, next: impl FnOnce() -> Outcome) -> Outcome {
        let Some(start) = self.text else { return self };
        let next = next();
        let whole = next.text.map(|end| start + &end);
        let is_too_long = whole.as_ref().is_some_and(|whole| whole.len() > VALUE_BYTES_MAX);
        let text = whole.filter(|whole| whole.len() <= VALUE_BYTES_MAX);
        Outcome {
            may_use_no_secret: text.is_some() && self.may_use_no_secret && next.may_use_no_secret,
            may_use_secret: text.is_some() && (self.may_use_secret || next.may_use_secret),
            text,
            is_broken: self.is_broken || next.is_broken || is_too_long,
            is_withheld: self.is_withheld || next.is_withheld,
        }
    }
}

impl<'a> Resolver<'a> {
    pub fn new(sources: Entries<'a>, reader: Option<&'a Caller>) -> Resolver<'a> {
        let secret = sources.iter().filter(|(_, entry)| is_secret(entry)).map(|(key, _)| *key).collect();
        Resolver {
            sources,
            reader,
            maybe_secret: BTreeSet::new(),
            secret,
            erased: BTreeSet::new(),
            known: BTreeMap::new(),
            named: BTreeSet::new(),
        }
    }

    /// The outcome for an entry that the read selects. A secret that its reader does not get remains as it is.
    pub fn resolve(&mut self, entry: &Value) -> Outcome {
        let mut outcome = Outcome::default();
        for is_secret in self.secrecies(entry) {
            outcome = outcome.or(if is_secret && !self.may_open(entry) {
                Outcome { may_use_no_secret: false, ..Outcome::of(text(&entry["value"])) }
            } else {
                self.text_of(entry)
            });
        }
        outcome
    }

    /// An entry with its outcome.
    pub fn resolved<'v>(&mut self, stored: &'v Value) -> Resolved<'v> {
        self.resolved_as(stored, || false)
    }

    /// `is_shown_as_secret` decides if the entry uses an old value that may read as a secret.
    fn resolved_as<'v>(&mut self, stored: &'v Value, is_shown_as_secret: impl Fn() -> bool) -> Resolved<'v> {
        let mut resolved = Resolved::stored(stored);
        if stored["type"] != "string" {
            return resolved;
        }
        let outcome = self.resolve(stored);
        resolved.uses_secret = outcome.may_use_secret && (!outcome.may_use_no_secret || is_shown_as_secret());
        resolved.may_succeed = outcome.text.is_some();
        resolved.may_be_broken = outcome.is_broken;
        resolved.may_be_withheld = outcome.is_withheld;
        if let Some(text) = outcome.text.filter(|text| stored["value"] != *text) {
            resolved.entry.to_mut()["value"] = text.into();
        }
        resolved
    }

    /// Whether an entry reads as a secret: one answer, or both.
    fn secrecies(&self, entry: &Value) -> Vec<bool> {
        let key = text(&entry["key"]);
        if self.maybe_secret.contains(key) { vec![false, true] } else { vec![self.secret.contains(key)] }
    }

    fn may_open(&self, secret: &Value) -> bool {
        self.reader.is_some_and(|reader| reader.has(Role::Secrets, Some(text(&secret["namespace"]))))
    }

    fn text_of(&mut self, entry: &Value) -> Outcome {
        let stored = as_text(entry);
        if entry["type"] != "string" || !stored.contains("${") {
            return Outcome::of(stored);
        }
        let key = text(&entry["key"]);
        if let Some(known) = self.known.get(key) {
            return known.clone();
        }
        // A reference that leads back to this entry finds this outcome.
        self.known.insert(key.to_owned(), Outcome::broken());
        // An old plain value keeps its defaults, even if it now reads as a secret.
        let outcome = self.expand(stored, key, is_secret(entry));
        self.known.insert(key.to_owned(), outcome.clone());
        outcome
    }

    /// The outcome of the value of the entry `own`, or of a default in it.
    fn expand(&mut self, mut rest: &str, own: &str, is_secret: bool) -> Outcome {
        let mut outcome = Outcome::of("");
        while let Some((before, after)) = rest.split_once("${") {
            outcome = outcome.and(|| Outcome::of(before));
            if outcome.text.is_none() {
                break;
            }
            rest = after;
            if before.ends_with('$') {
                outcome = outcome.and(|| Outcome::of("{"));
            } else if let Some((key, after)) = after.split_once('}').filter(|(key, _)| self.exists(key)) {
                outcome = outcome.and(|| self.follow(key));
                rest = after;
            } else if !is_secret && let Some(end) = syntax::closing_brace(after) {
                outcome = outcome.and(|| self.key_or_default(&after[..end], own));
                rest = &after[end + 1..];
            } else {
                outcome = outcome.and(Outcome::broken);
            }
        }
        outcome.and(|| Outcome::of(rest))
    }

    /// A key that is missing counts as named too, because the outcome changes when it is created.
    fn exists(&mut self, key: &str) -> bool {
        self.named.insert(key.to_owned());
        self.sources.contains_key(key)
    }

    /// The outcome of a reference whose whole text does not name a key.
    fn key_or_default(&mut self, inner: &str, own: &str) -> Outcome {
        let choices = syntax::choices(inner);
        let Some(choice) = choices.iter().rfind(|it| it.key != own && self.exists(it.key)) else {
            return syntax::last_resort(&choices).map_or_else(Outcome::broken, |it| self.expand(it, own, false));
        };
        let found = self.follow(choice.key);
        if !choice.replaces_empty() || found.text.as_deref() != Some("") {
            return found;
        }
        let may_be_masked = found.may_use_secret && self.reader.is_none();
        let replaced = found.and(|| self.expand(choice.default_text().unwrap_or_default(), own, false));
        if may_be_masked { replaced.or(Outcome::masked()) } else { replaced }
    }

    /// The outcome of a reference to a key that exists.
    fn follow(&mut self, key: &str) -> Outcome {
        if self.erased.contains(key) {
            return Outcome::broken();
        }
        let source = self.sources[key];
        let mut outcome = Outcome::default();
        for is_secret in self.secrecies(source) {
            outcome = outcome.or(if !is_secret {
                self.text_of(source)
            } else if self.reader.is_none() {
                Outcome::masked()
            } else if self.may_open(source) {
                self.text_of(source).of_secret()
            } else {
                Outcome { is_withheld: true, ..Outcome::default() }
            });
        }
        outcome
    }
}

impl<'a> Resolved<'a> {
    /// An entry of a read without `resolve`.
    pub fn stored(entry: &'a Value) -> Resolved<'a> {
        Resolved {
            entry: Cow::Borrowed(entry),
            uses_secret: false,
            may_succeed: true,
            may_be_broken: false,
            may_be_withheld: false,
        }
    }

    /// Makes the item of this entry a secret if it uses one.
    pub fn with_secrecy<'v>(&self, mut item: Cow<'v, Value>, is_masked: bool) -> Cow<'v, Value> {
        if self.uses_secret {
            item.to_mut()["secret"] = true.into();
            if is_masked {
                item.to_mut()["value"] = Value::Null;
            }
        }
        item
    }

    pub fn key(&self) -> &str {
        text(&self.entry["key"])
    }

    /// Fails if no successful response can have this entry.
    pub fn must_succeed(&self) -> Result<(), String> {
        match self {
            Resolved { may_succeed: true, .. } => Ok(()),
            Resolved { may_be_broken: true, .. } => Err(format!("it must be 422: {} cannot be resolved", self.key())),
            _ => Err(format!("it must be 403: {} refers to a secret that the caller may not read", self.key())),
        }
    }
}

impl State {
    /// The entries that a namespace stores or inherits.
    pub fn effective<'a>(&'a self, namespace: &str, cut: &'a Cut) -> Entries<'a> {
        let winners = self.winners(&self.sources(namespace, cut), cut);
        winners.into_iter().filter_map(|(key, entry)| Some((key, entry?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn outcome(value: &str, is_secret: bool) -> Outcome {
        let entry = |key, value: &str, value_type, is_secret| json!({ "namespace": "n", "key": key, "value": value, "type": value_type, "secret": is_secret });
        let all = [
            entry("own", value, "string", is_secret),
            entry("host", "h", "string", false),
            entry("url", "//${host}", "string", false),
            entry("back", "${own}", "string", false),
            entry("json", "\"${host}\"", "json", false),
            entry("null", "null", "json", false),
            entry("secret", "s", "string", true),
        ];
        let caller = Caller::leader();
        let sources = all.iter().map(|entry| (text(&entry["key"]), entry)).collect();
        Resolver::new(sources, Some(&caller)).resolve(&all[0])
    }

    #[test]
    fn references_resolve_through_strings() {
        assert_eq!(outcome("${url} $${url} ${json}${null}", false), Outcome::of("//h ${url} \"${host}\""));
        assert_eq!(outcome("${secret}", false), Outcome::of("s").of_secret());
    }

    #[test]
    fn only_plain_entries_have_defaults() {
        assert_eq!(outcome("${host:${secret}} ${x:${y:a:b}} ${null:-1}${null:2}", false), Outcome::of("h a:b 1"));
        assert_eq!(outcome("${x:1}", true), Outcome::broken());
    }

    #[test]
    fn a_missing_key_and_a_cycle_are_broken() {
        for value in ["${missing}", "${back}", "${back:1}", "${missing:?why}", "${host"] {
            assert_eq!(outcome(value, false), Outcome::broken(), "{value}");
        }
    }
}
