//! What a new entry takes from the one that it overrides. Apply and the leader ask the same functions.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet, btree_map};
use std::slice::from_ref;

use serde_json::Value;

use super::{
    ChangeRequest, Content, Entry, Key, KeyState, MEMBER_SEPARATORS, Namespace, Op, Resource, Step, TxnOp, ValueType,
    View, Write, enclosing_keys, lineage_in, member_at,
};
use crate::base::Level;
use crate::base::limits::SECRET_BYTES_MAX;

/// The new content of an entry, with its names.
pub type Assignment<'a> = (&'a Namespace, &'a Key, &'a Content);

impl Op {
    /// The values that the operation itself contains, in the order of [`Op::contents_mut`].
    pub fn assignments(&self) -> Vec<Assignment<'_>> {
        match self {
            Op::Set { namespace, key, content } => vec![(namespace, key, content)],
            Op::Txn(txn) => assignments(txn.ops()),
            _ => self.draft().map(|draft| assignments(draft.txn.ops())).unwrap_or_default(),
        }
    }

    fn edited_change(&self) -> Option<&str> {
        match self {
            Op::Review(review) if matches!(review.step, Step::Edit(_)) => Some(&review.id),
            _ => None,
        }
    }
}

/// The operations that set an entry.
pub(super) fn assignments(ops: &[TxnOp]) -> Vec<Assignment<'_>> {
    let sets = ops.iter().filter_map(|op| match op {
        TxnOp::Set { namespace, key, content } => Some((namespace, key, content)),
        TxnOp::Delete { .. } => None,
    });
    sets.collect()
}

/// The ancestors of the namespaces of these assignments, the nearest first.
pub(super) fn ancestors<'a, V: View>(
    view: &V,
    assignments: &[Assignment<'a>],
) -> Result<BTreeMap<&'a Namespace, Vec<Namespace>>, V::Error> {
    let namespaces: BTreeSet<&Namespace> = assignments.iter().map(|(namespace, ..)| *namespace).collect();
    let with_ancestors = |namespace| Ok((namespace, lineage_in(view, from_ref(namespace))?.split_off(1)));
    namespaces.into_iter().map(with_ancestors).collect()
}

/// The content that a namespace stores for a key.
pub(super) fn stored<V: View>(view: &V, namespace: &Namespace, key: &Key) -> Result<Option<Content>, V::Error> {
    Ok(view.key(namespace, key)?.and_then(KeyState::live).map(|entry| entry.content))
}

/// The plain values of a write that must be encrypted, because they are new overrides of inherited secrets.
pub fn secret_overrides<V: View>(
    view: &V,
    write: &Write,
    assignments: &[Assignment<'_>],
) -> Result<BTreeSet<(Namespace, Key)>, V::Error> {
    let mut found = BTreeSet::new();
    if view.level() < Level::KEPT_KINDS {
        return Ok(found);
    }
    let ancestors = ancestors(view, assignments)?;
    let (sealed, plain): (Vec<Assignment<'_>>, Vec<_>) =
        assignments.iter().partition(|(.., content)| content.is_sealed);
    let sealed = sealed.into_iter().map(|(namespace, key, _)| (namespace, key)).collect();
    let mut inherited = InheritedSecrets { view, sealed, within: BTreeMap::new() };
    let is_from_state = write.op.assignments().is_empty();
    for (namespace, key, content) in plain {
        // Such a value is plain in the state already, and a timer must be able to write it.
        let cannot_be_secret = is_from_state && content.value.len() > SECRET_BYTES_MAX;
        if !cannot_be_secret && inherited.is_overridden_by((namespace, key, content), &ancestors[namespace])? {
            found.insert((namespace.clone(), key.clone()));
        }
    }
    if found.is_empty() { Ok(found) } else { Ok(&found - &declared_plain(view, write)?) }
}

/// The inherited `json` entry of which a new key overrides a member.
pub(super) fn enclosing<V: View>(
    view: &V,
    (namespace, key): (&Namespace, &Key),
    ancestors: &[Namespace],
) -> Result<Option<Entry>, V::Error> {
    if ancestors.is_empty() {
        return Ok(None);
    }
    for outer in enclosing_keys(key.as_str()).flat_map(Key::parse) {
        if let Some(entry) = effective(view, (namespace, &outer), ancestors)? {
            return Ok(Some(entry)
                .filter(|entry| entry.namespace != *namespace && entry.content.value_type == ValueType::Json));
        }
    }
    Ok(None)
}

fn effective<V: View>(
    view: &V,
    (namespace, key): (&Namespace, &Key),
    ancestors: &[Namespace],
) -> Result<Option<Entry>, V::Error> {
    for source in [namespace].into_iter().chain(ancestors) {
        if let Some(entry) = view.key(source, key)?.and_then(KeyState::live) {
            return Ok(Some(entry));
        }
    }
    Ok(None)
}

/// Finds the secrets that the values of one write override.
struct InheritedSecrets<'a, V> {
    view: &'a V,
    /// The secrets of the same write.
    sealed: BTreeSet<(&'a Namespace, &'a Key)>,
    /// The stored secrets whose keys are within a key. Each range is read once.
    within: BTreeMap<(&'a Namespace, &'a Key), Vec<Key>>,
}

impl<'a, V: View> InheritedSecrets<'a, V> {
    /// Whether an entry is new, and takes the place of an inherited secret or of a member of one.
    fn is_overridden_by(&mut self, new: Assignment<'a>, ancestors: &'a [Namespace]) -> Result<bool, V::Error> {
        let (view, (namespace, key, _)) = (self.view, new);
        if ancestors.is_empty() || stored(view, namespace, key)?.is_some() {
            return Ok(false);
        }
        if self.has_secret_member(new, ancestors)? {
            return Ok(true);
        }
        for ancestor in ancestors {
            if self.sealed.contains(&(ancestor, key)) {
                return Ok(true);
            }
            if let Some(inherited) = stored(view, ancestor, key)? {
                return Ok(inherited.is_sealed);
            }
        }
        Ok(enclosing(view, (namespace, key), ancestors)?.is_some_and(|outer| outer.content.is_sealed))
    }

    /// Whether a `json` value has a member with the key of an inherited secret. A null has nothing to hide.
    fn has_secret_member(&mut self, new: Assignment<'a>, ancestors: &'a [Namespace]) -> Result<bool, V::Error> {
        let (view, (namespace, key, content)) = (self.view, new);
        if content.value_type != ValueType::Json {
            return Ok(false);
        }
        let document = LazyCell::new(|| serde_json::from_str::<Value>(&content.value).unwrap_or_default());
        for ancestor in ancestors {
            let secrets = match self.within.entry((ancestor, key)) {
                btree_map::Entry::Occupied(known) => known.into_mut(),
                btree_map::Entry::Vacant(unknown) => unknown.insert(secrets_within(view, ancestor, key)?),
            };
            for secret in secrets.iter() {
                let member = member_at(&document, &secret.as_str()[key.as_str().len()..]);
                if member.is_some_and(|member| !member.is_null())
                    && effective(view, (namespace, secret), ancestors)?.is_some_and(|seen| seen.namespace == *ancestor)
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}

/// The keys of the secrets of a namespace that `outer` encloses.
fn secrets_within<V: View>(view: &V, namespace: &Namespace, outer: &Key) -> Result<Vec<Key>, V::Error> {
    let mut secrets = Vec::new();
    for separator in MEMBER_SEPARATORS {
        let (prefix, mut after) = (format!("{}{separator}", outer.as_str()), None);
        while let Some(state) = view.next_key(namespace, &prefix, after.as_ref())? {
            after = Some(match state {
                KeyState::Deleted(tombstone) => tombstone.key,
                KeyState::Live(entry) => {
                    secrets.extend(entry.content.is_sealed.then(|| entry.key.clone()));
                    entry.key
                }
            });
        }
    }
    Ok(secrets)
}

/// The entries for which a writer has said `"secret":false`: in this write, or in the draft that it publishes. An edit
/// keeps that for the values that it does not change.
pub(super) fn declared_plain<V: View>(view: &V, write: &Write) -> Result<BTreeSet<(Namespace, Key)>, V::Error> {
    if view.level() < Level::KEPT_KINDS {
        return Ok(BTreeSet::new());
    }
    let mut plain = write.clearance.as_ref().map(|clearance| clearance.plain.clone()).unwrap_or_default();
    let Some(id) = write.op.published_change().or(write.op.edited_change()) else { return Ok(plain) };
    let change = view.resource(ChangeRequest::KIND.byte, id)?.map(|record| record.body::<ChangeRequest>());
    let Some(change) = change.filter(|change| change.state.is_pending()) else { return Ok(plain) };
    let edited = write.op.assignments();
    for (namespace, key, old) in assignments(change.draft.txn.ops()) {
        let name = (namespace.clone(), key.clone());
        let is_same = |new: &Assignment<'_>| new.0 == namespace && new.1 == key && new.2.value == old.value;
        if change.plain.contains(&name) && (write.op.draft().is_none() || edited.iter().any(is_same)) {
            plain.insert(name);
        }
    }
    Ok(plain)
}
