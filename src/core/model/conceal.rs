//! Decides which plain values belong to the past of a secret. They read like secrets ([`Content::conceal`]).
//!
//! A plain value is concealed if its entry has been a secret at any later time. So deleting the secret uncovers nothing.
//!
//! [`Content::conceal`]: super::Content::conceal

use std::collections::BTreeSet;

use super::{ChangeRequest, Entry, Key, KeyState, Namespace, Op, TxnOp, View};
use crate::base::{Level, LogIndex};

/// Whether the entry is a secret now.
pub(super) fn is_secret<V: View>(view: &V, namespace: &Namespace, key: &Key) -> Result<bool, V::Error> {
    Ok(matches!(view.key(namespace, key)?, Some(KeyState::Live(now)) if now.content.is_sealed))
}

impl Op {
    /// Whether it is a rollback to a concealed value, which must return as a secret.
    pub fn restores_concealed_value<V: View>(&self, view: &V) -> Result<bool, V::Error> {
        let Op::Rollback { namespace, key, revision } = self else { return Ok(false) };
        view.has_secret_after(namespace, key, revision.index)
    }
}

impl ChangeRequest {
    /// The entries for which the values that it proposes are concealed.
    pub(super) fn concealed_proposals<V: View>(&self, view: &V) -> Result<BTreeSet<(Namespace, Key)>, V::Error> {
        let published = self.published.map(|(revision, _)| revision.index);
        // A pending change may create a plain entry in the place of a deleted secret. Its reviewers must see the value.
        let of_new_entry = (!self.state.is_pending()).then_some(LogIndex(0));
        let mut names = BTreeSet::new();
        for (op, base) in self.draft.txn.ops().iter().zip(&self.base) {
            let (namespace, key) = op.name();
            let since = published.or(base.as_ref().map(|entry| entry.revision.index)).or(of_new_entry);
            let has_been_secret = since.map_or(Ok(false), |since| view.has_secret_after(namespace, key, since))?;
            if has_been_secret || is_secret(view, namespace, key)? {
                names.insert((namespace.clone(), key.clone()));
            }
        }
        Ok(names)
    }

    /// Whether its revert would create a plain entry with a concealed value.
    pub(super) fn reverts_to_concealed_value<V: View>(&self, view: &V) -> Result<bool, V::Error> {
        for Entry { namespace, key, content, revision, .. } in self.base.iter().flatten() {
            if !content.is_sealed
                && view.has_secret_after(namespace, key, revision.index)?
                && view.key(namespace, key)?.and_then(KeyState::live).is_none()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether its digest covers a value that is concealed or erased. Such a change cannot be published.
    pub(super) fn has_private_digest<V: View>(&self, view: &V) -> Result<bool, V::Error> {
        if view.level() < Level::PRIVATE_PAST {
            return Ok(false);
        }
        let concealed = self.concealed_proposals(view)?;
        Ok(self.draft.txn.ops().iter().any(|op| match op {
            TxnOp::Set { content, .. } if content.is_sealed => content.is_erased(),
            TxnOp::Set { namespace, key, .. } => concealed.contains(&(namespace.clone(), key.clone())),
            TxnOp::Delete { .. } => false,
        }))
    }
}
