//! What an application may hold: the effective state of some revision, and never an older one than before. A canary may
//! hold its overlay in between. With references, that state must be one in which all of its entries resolve.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use super::access::Caller;
use super::environments::is_secret;
use super::pattern::brief;
use super::references::{Entries, Resolver};
use super::state::{Cut, Id, text};
use super::{ADMIN, Model, layouts};

/// The live view refuses a state with a number from this one on.
const MISFIT: u64 = 25;

/// What one process of an application has held, or written to its cache. Both begin with the cache, if it was usable.
#[derive(Clone, Debug)]
pub struct Life {
    pub name: String,
    /// The name in its reports. A cache has none.
    pub instance: Option<String>,
    pub follows: Followed,
    pub values: Vec<(Duration, Value)>,
}

/// The entries of an application.
#[derive(Clone, Copy, Debug)]
pub struct Followed {
    pub namespace: &'static str,
    pub prefix: &'static str,
    pub is_effective: bool,
    /// Whether it has only typed values, like a live view. A feed has whole entries.
    pub is_typed: bool,
    /// Whether references are replaced.
    pub resolves: bool,
}

impl Followed {
    /// What it makes of entries.
    pub fn value<'a>(self, entries: impl IntoIterator<Item = &'a Value>) -> Value {
        let value = |it: &Value| if self.is_typed { layouts::typed(it) } else { json!([it["revision"], it["value"]]) };
        let all = entries.into_iter().map(|entry| (text(&entry["key"]), entry));
        all.filter(|(key, _)| key.starts_with(self.prefix)).map(|(key, entry)| (key, value(entry))).collect()
    }

    /// The request for all entries that it depends on, as they are stored.
    pub fn path(self) -> String {
        format!("/api/v1/config/{}/-?effective={}", self.namespace, self.is_effective || self.resolves)
    }

    /// What it makes of the response to [`Followed::path`]. `None` if a reference is broken.
    pub fn value_of_list(self, items: &[Value]) -> Option<Value> {
        self.resolved(items.iter().map(|entry| (text(&entry["key"]), entry)).collect(), BTreeSet::new())
    }

    /// What it makes of the entries that it depends on. Those of `maybe_secret` are plain, and may read as secrets.
    fn resolved<'a>(self, entries: Entries<'a>, maybe_secret: BTreeSet<&'a str>) -> Option<Value> {
        if !self.resolves {
            return Some(self.value(entries.into_values()));
        }
        let admin = Caller::leader();
        let mut resolver = Resolver::new(entries.clone(), Some(&admin));
        resolver.maybe_secret = maybe_secret;
        let mut selected = Vec::new();
        for (key, entry) in entries {
            let is_own = entry["namespace"] == self.namespace && entry["from"].is_null();
            if key.starts_with(self.prefix) && (self.is_effective || is_own) {
                selected.push(resolver.resolved(entry));
            }
        }
        selected.iter().all(|it| it.may_succeed).then(|| self.value(selected.iter().map(|it| &*it.entry)))
    }
}

/// Whether the type of the live view can have this state.
pub fn fits(value: &Value) -> bool {
    value.as_object().is_some_and(|all| all.values().all(|it| it.as_u64() < Some(MISFIT)))
}

impl Model {
    /// Fails with the time of the first wrong value.
    pub fn judge_life(&self, Life { name, instance, follows, values }: &Life) -> Result<(), (Duration, String)> {
        let (Model { state, logs, .. }, namespace) = (self, follows.namespace);
        let (group, mut least) = (logs.owner(namespace), 0);
        let canary = json!([namespace, instance, ADMIN]);
        for (at, value) in values {
            let states = |from| state.states(logs, group, from, *at).into_iter();
            let mut overlays = states(least).filter_map(|cut| self.overlaid_value(*follows, &canary, &cut));
            let is_overlay = instance.is_some() && fits(value) && overlays.any(|it| it == *value);
            if is_overlay {
                continue;
            }
            let first_from = |index| {
                let found = states(index).find(|cut| self.published_value(*follows, cut, *at).as_ref() == Some(value));
                found.map(|cut| cut.index(group))
            };
            least = first_from(least).filter(|_| fits(value)).ok_or_else(|| {
                let why = match first_from(0) {
                    _ if !fits(value) => "which does not fit its type".to_owned(),
                    Some(index) => format!("the state of {namespace} at index {index}, after that at {least}"),
                    None => format!("which {namespace} never was"),
                };
                (*at, format!("{name} holds {}, {why}", brief(value)))
            })?;
        }
        Ok(())
    }

    /// A reference can lead to any effective entry.
    fn followed_sources(&self, follows: Followed, cut: &Cut) -> Vec<String> {
        match follows.is_effective || follows.resolves {
            true => self.state.sources(follows.namespace, cut),
            false => vec![follows.namespace.to_owned()],
        }
    }

    /// The value of a state that was read before `until`.
    fn published_value(&self, follows: Followed, cut: &Cut, until: Duration) -> Option<Value> {
        let sources = self.followed_sources(follows, cut);
        let winners = self.state.winners(&sources, cut);
        let entries = Entries::from_iter(winners.into_iter().filter_map(|(key, entry)| Some((key, entry?))));
        // Later pages are read at the revision of the first one. By then an entry can have become a secret.
        let mut maybe_secret = BTreeSet::new();
        for (key, entry) in entries.iter().filter(|(_, entry)| follows.resolves && !is_secret(entry)) {
            let id = Id::Entry((text(&entry["namespace"]).to_owned(), (*key).to_owned()));
            let mut later = self.state.changes(&id).filter(|it| !cut.has(it.stamp.at) && it.stamp.asked <= until);
            if later.any(|change| change.after.as_deref().is_some_and(is_secret)) {
                maybe_secret.insert(*key);
            }
        }
        follows.resolved(entries, maybe_secret)
    }

    fn overlaid_value(&self, follows: Followed, canary: &Value, cut: &Cut) -> Option<Value> {
        let prefix = if follows.resolves { "" } else { follows.prefix };
        let (_, entries) = self.state.overlay(canary, &self.followed_sources(follows, cut), prefix, cut)?;
        follows.resolved(entries.iter().map(|(key, entry)| (key.as_str(), entry)).collect(), BTreeSet::new())
    }
}
