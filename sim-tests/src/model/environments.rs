//! Parents and secrets: what a namespace inherits, what a write may do with either, and what a reader sees.

use std::borrow::Cow;
use std::collections::BTreeMap;

use confman_core::base::LogId;
use serde_json::Value;

use super::Expected;
use super::access::Caller;
use super::reads::Reading;
use super::request::{Content, Name, Op, Ops, Read, Role};
use super::state::{Change, Cut, Id, State, revision, text};
use super::writes::Writing;

/// The maximum number of namespaces in a line from a child to an ancestor.
const LEVELS_MAX: usize = 8;

pub fn is_secret(entry: &Value) -> bool {
    entry["secret"] == true
}

/// What a quota counts. A secret is Base64 of its value, with a header, a salt and a tag.
pub fn stored_bytes(entry: &Value) -> usize {
    let bytes = text(&entry["value"]).len();
    if is_secret(entry) { ((bytes + 53) * 4).div_ceil(3) } else { bytes }
}

impl Caller {
    /// Whether it may see the value of an entry that it reads.
    pub fn may_see(&self, entry: &Value) -> bool {
        !is_secret(entry) || self.has(Role::Secrets, Some(text(&entry["namespace"])))
    }
}

impl State {
    pub fn parents(&self, namespace: &str, cut: &Cut) -> Vec<&str> {
        let parents = self.row(&Id::Namespace(namespace.to_owned()), cut).and_then(|row| row["parents"].as_array());
        parents.into_iter().flatten().map(text).collect()
    }

    fn children(&self, parent: &str, cut: &Cut) -> Vec<&str> {
        self.namespaces().filter(|path| self.parents(path, cut).contains(&parent)).collect()
    }

    /// The namespaces that inherit from this one, also through others.
    pub fn descendants(&self, ancestor: &str, cut: &Cut) -> Vec<&str> {
        self.namespaces().filter(|path| self.sources(path, cut)[1..].iter().any(|it| it == ancestor)).collect()
    }

    /// A namespace and its ancestors, in the order in which their entries win. One can occur several times.
    pub fn sources(&self, namespace: &str, cut: &Cut) -> Vec<String> {
        let inherited = self.parents(namespace, cut).into_iter().flat_map(|parent| self.sources(parent, cut));
        let mut all = vec![namespace.to_owned()];
        for source in inherited {
            if !all.contains(&source) {
                all.push(source);
            }
        }
        all
    }

    /// The entry that wins.
    pub fn winner(&self, sources: &[String], key: &str, cut: &Cut) -> Option<&Value> {
        sources.iter().find_map(|source| self.row(&Id::Entry((source.clone(), key.to_owned())), cut))
    }

    /// All keys that these namespaces ever had, each with the entry that wins.
    pub fn winners<'a>(&'a self, sources: &[String], cut: &'a Cut) -> BTreeMap<&'a str, Option<&'a Value>> {
        let mut all = BTreeMap::<_, Option<_>>::new();
        for source in sources {
            for (id, row) in self.rows(Id::Entry((source.clone(), String::new())), cut) {
                let Id::Entry((of, key)) = id else { break };
                if of != source {
                    break;
                }
                let winner = all.entry(key.as_str()).or_default();
                *winner = winner.or(row);
            }
        }
        all
    }
}

/// The number of namespaces on the longest way from one.
fn levels<'a>(from: &'a str, next: &dyn Fn(&'a str) -> Vec<&'a str>) -> usize {
    1 + next(from).into_iter().map(|it| levels(it, next)).max().unwrap_or(0)
}

impl Writing<'_> {
    /// Checks new parents, or `None` for a namespace that is deleted. Returns the further members of the audit event.
    pub(super) fn reparent(&self, path: &str, new: Option<&[String]>) -> Result<Vec<(&'static str, Value)>, Expected> {
        let (state, now, parents) = (&*self.state, &self.now(), new.unwrap_or_default());
        if state.parents(path, now) == parents {
            return Ok(Vec::new());
        }
        let (before, after) =
            (state.sources(path, now), Vec::from_iter(parents.iter().flat_map(|it| state.sources(it, now))));
        let may_read = |ancestor: &String| before.contains(ancestor) || self.caller.reads(ancestor);
        if !self.caller.has(Role::Admin, Some(path)) || !after.iter().all(may_read) {
            return Err(Expected::problem(403, "forbidden"));
        }
        if self.planned.separate(after.iter().map(String::as_str).chain([path])) {
            return Err(Expected::problem(422, "different-groups"));
        }
        let above = parents.iter().map(|parent| levels(parent, &|it| state.parents(it, now))).max().unwrap_or(0);
        if after.iter().any(|ancestor| ancestor == path)
            || parents.iter().any(|parent| self.existing(&Id::Namespace(parent.clone())).is_err())
            || parents.iter().any(|parent| self.evades_review(parent, path))
            || above + levels(path, &|it| state.children(it, now)) > LEVELS_MAX
        {
            return Err(Expected::problem(409, "inheritance-conflict"));
        }
        let overridden = self.obeys_approvals([path])?.or(self.obeys_stages([path])?);
        self.obeys_default_stages()?;
        let overridden = self.obeys_profiles([path])?.or(overridden);
        self.keeps_required_keys(path, &[], new)?;
        let names = if parents.is_empty() { "none".to_owned() } else { parents.join(", ") };
        Ok(vec![("detail", format!("parents: {names}").into()), ("override", overridden.into())])
    }

    pub(super) fn has_no_children(&self, path: &str) -> Result<(), Expected> {
        let is_free = self.state.children(path, &self.now()).is_empty();
        if is_free { Ok(()) } else { Err(Expected::problem(409, "inheritance-conflict")) }
    }

    /// The operations of a request as they are stored.
    pub(super) fn kept_secrets(&self, ops: &[(Name, Option<Content>)]) -> Result<Ops, Expected> {
        let kept =
            |name, content: &Option<Content>| content.as_ref().map(|it| self.kept_secret(name, it, ops)).transpose();
        ops.iter().map(|(name, content)| Ok((name.clone(), kept(name, content)?))).collect()
    }

    /// The content as it is stored. The leader also encrypts the value of a secret that is deleted just before the write.
    pub(super) fn kept_secret(
        &self,
        name: &Name,
        content: &Content,
        ops: &[(Name, Option<Content>)],
    ) -> Result<Content, Expected> {
        let id = Id::Entry(name.clone());
        let was_secret = self.state.changes(&id).any(|change| change.after.as_deref().is_some_and(is_secret));
        let is_over_secret =
            self.state.latest(&id).is_some_and(is_secret) || self.is_secret_override(name, content, ops);
        let is_sealed = match self.stamp.is_dry_run {
            true => is_over_secret || self.stamp.seen_secrets.contains(&id),
            false => {
                let is_encrypted = |logged: &super::logs::Logged| {
                    logged.sealed.contains(name) || is_over_secret && logged.restored.contains(name)
                };
                self.logs.entry(self.stamp.at).is_some_and(is_encrypted)
                    && (was_secret || is_over_secret || content.secret.is_none() && self.was_secret_override(name))
            }
        };
        match content.secret {
            Some(false) if is_over_secret || is_sealed => Err(Expected::problem(409, "secret-conflict")),
            None if is_sealed => Ok(Content { secret: Some(true), ..content.clone() }),
            None if is_over_secret => Err(Expected { status: Expected::UNCHECKED, ..Expected::absent() }),
            _ => Ok(content.clone()),
        }
    }
}

impl Reading<'_> {
    /// The namespaces whose entries the request reads.
    pub(super) fn sources(&self, namespace: &str, cut: &Cut) -> Vec<String> {
        if self.request.is_effective { self.state.sources(namespace, cut) } else { vec![namespace.to_owned()] }
    }

    /// An entry as the caller sees it in a namespace. `None` if it is withheld.
    pub(super) fn seen<'v>(&self, entry: &'v Value, namespace: &str) -> Option<Cow<'v, Value>> {
        let is_masked = self.request.is_masked;
        (is_masked || self.caller.may_see(entry)).then(|| shown(entry, namespace, is_masked))
    }

    /// An old plain value reads like a secret while its entry is one. The node must hide it if that holds in all
    /// states within the bounds of the request. It may if that holds in any state from `since` on, because a watch keeps
    /// its events. `is_hidden` then tells what it has done. From level 7 on, it stays hidden after that.
    pub(super) fn concealed_since<'v>(
        &self,
        entry: &'v Value,
        since: Option<LogId>,
        is_hidden: impl Fn() -> bool,
    ) -> Cow<'v, Value> {
        let changes =
            self.state.changes(&Id::Entry((text(&entry["namespace"]).to_owned(), text(&entry["key"]).to_owned())));
        let makes_secret = |it: &Change| it.after.as_deref().is_some_and(is_secret);
        if is_secret(entry) || !changes.clone().any(makes_secret) {
            return Cow::Borrowed(entry);
        }
        let end = self.exchange.response.as_ref().map(|(end, _)| *end);
        let states_from = |first: Option<LogId>| {
            let known = changes.clone().filter(|it| Some(it.stamp.at) <= first).count();
            let states = changes.clone().skip(known.saturating_sub(1));
            states.take_while(move |it| end.is_none_or(|end| it.stamp.asked <= end))
        };
        let since = since.filter(|_| !self.logs.has_groups()).max(revision(entry));
        // The version of a read of the past says nothing about the current entry.
        let owner = self.logs.owner(text(&entry["namespace"]));
        let bounds = self.bounds.iter().map(|bound| bound.version);
        let least = bounds.filter(|version| self.logs.index_in(owner, *version).is_some()).max();
        let must_hide = states_from(since.max(least)).all(makes_secret);
        let mut row = Cow::Borrowed(entry);
        let is_of_secret = states_from(since).any(makes_secret) && (must_hide || is_hidden());
        if is_of_secret || self.is_concealed(entry).or_else(&is_hidden) {
            row.to_mut()["secret"] = true.into();
        }
        row
    }

    /// The same for a read of a state.
    pub(super) fn concealed<'v>(&self, entry: &'v Value) -> Cow<'v, Value> {
        self.unless_erased(self.concealed_since(entry, self.told.version, || {
            matches!(self.told.status.as_u16(), 400 | 403)
                || self.told.body["withheld"].as_array().is_some_and(|keys| keys.contains(&entry["key"]))
                || self.has_as_secret(entry)
        }))
    }

    /// Whether the response has the entry as a secret. With `fields`, only a missing value may tell that.
    pub(super) fn has_as_secret(&self, entry: &Value) -> bool {
        let has_values = matches!(self.request.op, Op::Read(Read::List { .. })) && self.shows_values();
        let lacks_value = self.told.items().iter().any(|it| may_show(it, entry) && it["value"].is_null());
        let items = self.told.items().iter().flat_map(|it| [it, &it["before"], &it["after"]]);
        items.chain([&self.told.body]).any(|it| may_show(it, entry) && is_secret(it)) || (has_values && lacks_value)
    }
}

/// Whether an item of a response can be this entry. It may lack members, and one revision can write a key in several
/// namespaces.
fn may_show(item: &Value, entry: &Value) -> bool {
    let source = if item["from"].is_null() { "namespace" } else { "from" };
    let members = [("key", "key"), ("revision", "revision"), (source, "namespace")];
    members.into_iter().all(|(shown, stored)| item[shown].is_null() || item[shown] == entry[stored])
}

/// An entry in a namespace that has it, or inherits it.
pub fn shown<'v>(entry: &'v Value, namespace: &str, is_masked: bool) -> Cow<'v, Value> {
    let mut shown = Cow::Borrowed(entry);
    if entry["namespace"] != namespace {
        let shown = shown.to_mut();
        shown["from"] = std::mem::replace(&mut shown["namespace"], namespace.into());
    }
    if is_masked && is_secret(entry) {
        shown.to_mut()["value"] = Value::Null;
    }
    shown
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_item_shows_only_its_own_entry_of_a_revision() {
        let entry = json!({ "namespace": "a", "key": "k", "revision": "1:5" });
        assert!(may_show(&json!({ "key": "k" }), &entry));
        assert!(may_show(&json!({ "namespace": "a/x", "from": "a", "key": "k", "revision": "1:5" }), &entry));
        assert!(!may_show(&json!({ "namespace": "a/x", "key": "k", "revision": "1:5" }), &entry));
    }
}
