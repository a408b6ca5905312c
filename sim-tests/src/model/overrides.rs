//! From format level 7 on, a new override of an inherited secret is a secret, unless its writer says that it is plain.
//!
//! Source: the guide on environments, "Secrets".

use confman_core::base::LogId;
use confman_plans::plan::enclosing_keys;
use serde_json::{Value, json};

use super::Expected;
use super::environments::is_secret;
use super::logs::Logs;
use super::request::{Content, Name, Ops};
use super::reviews::changes;
use super::state::{Change, Cut, Id, State, revision};
use super::writes::Writing;

impl State {
    /// Whether an entry is absent, and its namespace inherits a secret for it, or one that it would be a member of.
    /// `sealed` are the secrets of the same write.
    pub(super) fn inherits_secret(&self, (namespace, key): &Name, sealed: &[Name], cut: &Cut) -> bool {
        let sources = self.sources(namespace, cut);
        for source in &sources {
            let name = (source.clone(), key.clone());
            if source != namespace && sealed.contains(&name) {
                return true;
            }
            if let Some(entry) = self.row(&Id::Entry(name), cut) {
                return source != namespace && is_secret(entry);
            }
        }
        let outer = enclosing_keys(key).find_map(|outer| self.winner(&sources, outer, cut));
        outer.is_some_and(|outer| outer["namespace"] != **namespace && outer["type"] == "json" && is_secret(outer))
    }

    /// The keys of the inherited secrets that an absent entry would enclose.
    fn secrets_within<'a>(&'a self, name @ (namespace, outer): &Name, cut: &'a Cut) -> Vec<&'a str> {
        if self.row(&Id::Entry(name.clone()), cut).is_some() {
            return Vec::new();
        }
        let mut winners = self.winners(&self.sources(namespace, cut), cut);
        winners.retain(|key, winner| {
            enclosing_keys(key).any(|other| other == outer)
                && winner.is_some_and(|entry| entry["namespace"] != **namespace && is_secret(entry))
        });
        winners.into_keys().collect()
    }

    /// Whether a new `json` value has a member with the key of an inherited secret.
    fn has_secret_member(&self, name: &Name, content: &Content, cut: &Cut) -> bool {
        let is_member = |key: &str| !member(&content.value, &key[name.1.len()..]).is_null();
        content.value_type == "json" && self.secrets_within(name, cut).into_iter().any(is_member)
    }

    /// Whether a value could override a secret just before one of the chosen changes up to `at`. A leader may have seen
    /// such a state.
    pub(super) fn inherited_secret_before(
        &self,
        name: &Name,
        sealed: &[Name],
        (logs, at): (&Logs, LogId),
        is_chosen: impl Fn(&Change) -> bool,
    ) -> bool {
        let is_within = |key: &str, outer: &str| enclosing_keys(key).any(|other| other == outer);
        let matters = |change: &&Change| match &change.id {
            Id::Namespace(_) => true,
            Id::Entry((_, key)) => *key == name.1 || is_within(&name.1, key) || is_within(key, &name.1),
            _ => false,
        };
        let changes = self.changes.iter().filter(matters).filter(|change| is_chosen(change));
        let indexes = changes.filter_map(|change| logs.index_in(at.group(), change.stamp.at));
        let mut cuts = indexes.filter(|index| *index <= at.index.0).map(|index| logs.cut(at.group(), index - 1));
        cuts.any(|cut| self.inherits_secret(name, sealed, &cut) || !self.secrets_within(name, &cut).is_empty())
    }
}

impl Writing<'_> {
    /// Whether a value must be encrypted because of what it overrides. `ops` are those of its write.
    pub(super) fn is_secret_override(&self, name: &Name, content: &Content, ops: &[(Name, Option<Content>)]) -> bool {
        let secrets = ops.iter().filter(|(_, new)| new.as_ref().is_some_and(|new| new.secret == Some(true)));
        let mut sealed: Vec<Name> = secrets.map(|(name, _)| name.clone()).collect();
        sealed.extend_from_slice(self.sealed_in_log());
        content.secret.is_none()
            && self.keeps_kinds()
            && (self.state.inherits_secret(name, &sealed, &self.now())
                || self.state.has_secret_member(name, content, &self.now()))
    }

    /// Whether the leader can have taken a value for such an override. `sealing.rs` limits how old its state can be.
    pub(super) fn was_secret_override(&self, name: &Name) -> bool {
        let sealed = self.sealed_in_log();
        self.keeps_kinds()
            && (self.state.inherits_secret(name, sealed, &self.now())
                || self.state.inherited_secret_before(name, sealed, (self.logs, self.stamp.at), |_| true))
    }

    fn sealed_in_log(&self) -> &[Name] {
        self.logs.entry(self.stamp.at).filter(|_| !self.stamp.is_dry_run).map_or(&[], |logged| &logged.sealed)
    }

    /// Records for which entries a draft says that they are plain. An edit keeps that for the values that it does not
    /// change. Returns the operations as if they said it again.
    pub(super) fn declare_plain(&self, change: &mut Value, ops: &Ops) -> Ops {
        let earlier = changes::ops(change);
        let mut ops = ops.clone();
        let mut plain = Vec::new();
        for (name, content) in &mut ops {
            let Some(new) = content.as_mut().filter(|_| self.keeps_kinds()) else { continue };
            let is_same = |(of, old): &(Name, Option<Content>)| {
                of == name && old.as_ref().is_some_and(|old| old.value == new.value)
            };
            let is_kept = new.secret.is_none() && is_declared(change, name) && earlier.iter().any(is_same);
            let is_sealed = self.sealed_in_log().contains(name)
                || self.state.latest(&Id::Entry(name.clone())).is_some_and(is_secret);
            if is_kept && !is_sealed {
                new.secret = Some(false);
            }
            if new.secret == Some(false) {
                plain.push(name.clone());
            }
        }
        change["plain"] = json!(Some(plain).filter(|names| !names.is_empty()));
        ops
    }

    /// What a change request publishes. Its namespaces may have come to inherit secrets since it was written.
    pub(super) fn with_secret_overrides(&self, change: &Value, ops: Ops) -> Result<Ops, Expected> {
        let mut stored = ops.clone();
        for (name, content) in &mut stored {
            let Some(new) = content else { continue };
            if is_declared(change, name) || !self.is_secret_override(name, new, &ops) {
                continue;
            }
            let logged = self.logs.entry(self.stamp.at);
            let is_encrypted =
                logged.is_some_and(|logged| logged.restored.contains(name) && logged.restored_from == revision(change));
            if !is_encrypted && !self.stamp.is_dry_run {
                return Err(Expected { status: Expected::UNCHECKED, ..Expected::absent() });
            }
            new.secret = Some(true);
        }
        Ok(stored)
    }
}

fn is_declared(change: &Value, name: &Name) -> bool {
    change["plain"].as_array().is_some_and(|names| names.contains(&json!(name)))
}

/// Returns the member of a JSON text at a path like `.hosts[0]`, or null if it does not exist.
pub(super) fn member(document: &str, path: &str) -> Value {
    let pointer = path.replace('/', "~1").replace(['.', ':', '['], "/").replace(']', "");
    let document = serde_json::from_str::<Value>(document).unwrap_or_default();
    document.pointer(&pointer).cloned().unwrap_or_default()
}
