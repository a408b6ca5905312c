//! What a new entry takes from the one that it overrides. Apply and the leader ask the same functions.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use super::{
    ChangeRequest, Content, Key, KeyState, Namespace, Op, Resource, Step, TxnOp, ValueType, View, Write, lineage_in,
};
use crate::base::Level;
use crate::base::limits::SECRET_BYTES_MAX;

/// The characters that begin a member of a `json` entry within a key, like `servers[1].tls` within `servers`.
pub const MEMBER_SEPARATORS: [char; 3] = ['.', ':', '['];

/// The new content of an entry, with its names.
pub type Assignment<'a> = (&'a Namespace, &'a Key, &'a Content);

/// The keys that may enclose a key, the nearest first. The first one that exists decides.
pub fn enclosing_keys(key: &str) -> impl Iterator<Item = &str> {
    key.rmatch_indices(MEMBER_SEPARATORS).map(|(at, _)| &key[..at]).filter(|outer| Key::parse(outer).is_ok())
}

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
    let is_from_state = write.op.assignments().is_empty();
    for (namespace, key, content) in plain {
        // Such a value is plain in the state already, and a timer must be able to write it.
        let cannot_be_secret = is_from_state && content.value.len() > SECRET_BYTES_MAX;
        if !cannot_be_secret && overrides_secret(view, (namespace, key), &ancestors[namespace], &sealed)? {
            found.insert((namespace.clone(), key.clone()));
        }
    }
    if found.is_empty() { Ok(found) } else { Ok(&found - &declared_plain(view, write)?) }
}

/// Whether an entry is new, and takes the place of an inherited secret or of a member of one. `sealed` has the secrets
/// of the same write.
fn overrides_secret<V: View>(
    view: &V,
    (namespace, key): (&Namespace, &Key),
    ancestors: &[Namespace],
    sealed: &BTreeSet<(&Namespace, &Key)>,
) -> Result<bool, V::Error> {
    if ancestors.is_empty() || stored(view, namespace, key)?.is_some() {
        return Ok(false);
    }
    for ancestor in ancestors {
        if sealed.contains(&(ancestor, key)) {
            return Ok(true);
        }
        if let Some(inherited) = stored(view, ancestor, key)? {
            return Ok(inherited.is_sealed);
        }
    }
    for outer in enclosing_keys(key.as_str()).flat_map(Key::parse) {
        if stored(view, namespace, &outer)?.is_some() {
            return Ok(false);
        }
        for ancestor in ancestors {
            if let Some(inherited) = stored(view, ancestor, &outer)? {
                return Ok(inherited.is_sealed && inherited.value_type == ValueType::Json);
            }
        }
    }
    Ok(false)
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
