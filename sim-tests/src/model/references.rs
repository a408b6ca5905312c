//! References: with `resolve`, `${key}` in a string is the text of that entry of the effective namespace.
//!
//! Source: "References" in the guide on environments and secrets.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::access::Caller;
use super::environments::is_secret;
use super::layouts::as_text;
use super::reads::Reading;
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
    /// The read may fail with 422.
    pub is_broken: bool,
    /// The entry may need a secret that the caller may not read.
    pub is_withheld: bool,
}

/// An entry of a response. It has its resolved value, if there is one.
pub struct Resolved<'a> {
    pub entry: Cow<'a, Value>,
    pub may_succeed: bool,
    pub may_be_broken: bool,
    pub may_be_withheld: bool,
}

/// Resolves the entries of one read.
pub struct Resolver<'a> {
    sources: Entries<'a>,
    /// `None` reads no secret.
    reader: Option<&'a Caller>,
    /// The plain entries that may read as secrets, and the entries that must.
    pub maybe_secret: BTreeSet<&'a str>,
    secret: BTreeSet<&'a str>,
    /// By the key, and by whether its entry reads as a secret.
    known: BTreeMap<(String, bool), Outcome>,
    /// The keys that references have named so far.
    pub named: BTreeSet<String>,
}

impl Outcome {
    fn of(text: &str) -> Outcome {
        Outcome { text: Some(text.to_owned()), ..Outcome::default() }
    }

    fn broken() -> Outcome {
        Outcome { is_broken: true, ..Outcome::default() }
    }

    /// The choices of both.
    fn or(self, other: Outcome) -> Outcome {
        Outcome {
            text: self.text.or(other.text),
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
        Outcome {
            text: whole.filter(|whole| whole.len() <= VALUE_BYTES_MAX),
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
            known: BTreeMap::new(),
            named: BTreeSet::new(),
        }
    }

    /// The outcome for an entry that the read selects. A secret that its reader does not get remains as it is.
    pub fn resolve(&mut self, entry: &Value) -> Outcome {
        let mut outcome = Outcome::default();
        for is_secret in self.secrecies(entry) {
            outcome = outcome.or(if is_secret && !self.may_open(entry) {
                Outcome::of(text(&entry["value"]))
            } else {
                self.text_of(entry, is_secret)
            });
        }
        outcome
    }

    /// An entry with its outcome.
    pub fn resolved<'v>(&mut self, stored: &'v Value) -> Resolved<'v> {
        let mut resolved = Resolved::stored(stored);
        if stored["type"] != "string" {
            return resolved;
        }
        let outcome = self.resolve(stored);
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

    fn text_of(&mut self, entry: &Value, is_secret: bool) -> Outcome {
        let mut rest = as_text(entry);
        if entry["type"] != "string" || !rest.contains("${") {
            return Outcome::of(rest);
        }
        let id = (text(&entry["key"]).to_owned(), is_secret);
        if let Some(known) = self.known.get(&id) {
            return known.clone();
        }
        // A reference that leads back to this entry finds this outcome.
        self.known.insert(id.clone(), Outcome::broken());
        let mut outcome = Outcome::of("");
        while let Some((before, after)) = rest.split_once("${") {
            outcome = outcome.and(|| Outcome::of(before));
            rest = after;
            if before.ends_with('$') {
                outcome = outcome.and(|| Outcome::of("{"));
            } else if let Some((key, after)) = after.split_once('}') {
                outcome = outcome.and(|| self.follow(key, is_secret));
                rest = after;
            } else {
                outcome = outcome.and(Outcome::broken);
            }
        }
        outcome = outcome.and(|| Outcome::of(rest));
        self.known.insert(id, outcome.clone());
        outcome
    }

    /// The outcome of one reference. Only a secret can refer to a secret.
    fn follow(&mut self, key: &str, is_in_secret: bool) -> Outcome {
        self.named.insert(key.to_owned());
        let Some(source) = self.sources.get(key).copied() else { return Outcome::broken() };
        let mut outcome = Outcome::default();
        for is_secret in self.secrecies(source) {
            outcome = outcome.or(if is_secret && !is_in_secret {
                Outcome::broken()
            } else if is_secret && !self.may_open(source) {
                Outcome { is_withheld: true, ..Outcome::default() }
            } else {
                self.text_of(source, is_secret)
            });
        }
        outcome
    }
}

impl<'a> Resolved<'a> {
    /// An entry of a read without `resolve`.
    pub fn stored(entry: &'a Value) -> Resolved<'a> {
        Resolved { entry: Cow::Borrowed(entry), may_succeed: true, may_be_broken: false, may_be_withheld: false }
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

impl Reading<'_> {
    /// The entries of a response, resolved if the request asks for that.
    pub(super) fn resolved<'v>(&self, namespace: &str, entries: &[&'v Value], cut: &Cut) -> Vec<Resolved<'v>> {
        if !self.request.resolves {
            return entries.iter().map(|entry| Resolved::stored(entry)).collect();
        }
        let sources = self.state.effective(namespace, cut);
        let reader = if self.request.is_masked { None } else { Some(self.caller) };
        let mut resolver = Resolver::new(sources.clone(), reader);
        for (key, entry) in sources {
            if is_secret(&self.veiled_since(entry, self.told.version, || false)) {
                resolver.secret.insert(key);
            } else if is_secret(&self.veiled_since(entry, self.told.version, || true)) {
                resolver.maybe_secret.insert(key);
            }
        }
        // No successful response has an erased value.
        resolver.sources.retain(|_, source| self.check_not_erased([*source]).is_ok());
        entries.iter().map(|entry| resolver.resolved(entry)).collect()
    }

    /// Whether the response is the refusal of a value, and names these keys.
    pub(super) fn refuses_keys(&self, is_expected: impl Fn(&Value) -> bool) -> bool {
        self.told.status == 422 && self.told.slug() == "invalid-value" && is_expected(&self.told.body["keys"])
    }

    /// Whether the response reports that one of these entries cannot be resolved.
    pub(super) fn reports_broken(&self, entries: &[Resolved<'_>]) -> bool {
        entries.iter().filter(|it| it.may_be_broken).any(|broken| match self.request.is_head {
            true => self.told.status == 422,
            false => self.refuses_keys(|keys| *keys == json!([broken.key()])),
        })
    }

    /// The same for a response that cannot leave an entry out, and so also fails for a missing right.
    pub(super) fn reports_unresolved(&self, entries: &[Resolved<'_>]) -> bool {
        self.reports_broken(entries) || self.told.status == 403 && entries.iter().any(|it| it.may_be_withheld)
    }
}

#[cfg(test)]
mod tests {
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
        assert_eq!(outcome("${secret}", true), Outcome::of("s"));
    }

    #[test]
    fn a_missing_key_a_cycle_and_an_exposed_secret_are_broken() {
        for value in ["${missing}", "${back}", "${secret}", "${host"] {
            assert_eq!(outcome(value, false), Outcome::broken(), "{value}");
        }
    }
}
