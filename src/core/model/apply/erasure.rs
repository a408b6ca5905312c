//! Decides whether the earlier values of an entry are erased.

use super::{ChangeDetails, Transition};
use crate::model::resource::encode;
use crate::model::{Assessment, Change, Denial, Erasure, Key, Namespace, Outcome, Resource, ResourceId, View};

impl<V: View> Transition<'_, V> {
    /// Refuses secrets from the history that may have been erased since they were copied.
    pub(super) fn refused_copies(&self) -> Result<Option<Denial>, V::Error> {
        let Some(Assessment::Copied { at }) = self.command.write.assessment.as_deref() else { return Ok(None) };
        let last = self.view.resource(Erasure::KIND.byte, Erasure::NAME)?;
        let is_later = last.is_some_and(|erasure| erasure.revision.index > at.index);
        Ok(is_later.then(|| Denial::change_conflict("a value was erased during the request. Send it again")))
    }

    /// Without `has_entry`, another group has the entry and the audit event.
    pub(super) fn erase(&mut self, namespace: &Namespace, key: &Key, has_entry: bool) -> Result<Outcome, V::Error> {
        if self.view.registry().split.is_some() {
            let why = "nothing was erased: a split is in progress, and may copy the values. Wait until it has ended";
            return Ok(Outcome::GroupRefused(why.to_owned()));
        }
        if has_entry {
            if self.view.key(namespace, key)?.is_none() {
                let changes = self.view.proposals(namespace, key)?;
                if changes.is_empty() {
                    return Ok(Outcome::Absent);
                }
                if let Some((id, _)) = changes.iter().find(|(_, state)| state.is_pending()) {
                    let why = format!("nothing was erased: the change {id} still proposes this entry. Reject it first");
                    return Ok(Denial::change_conflict(why).into());
                }
            }
            if let Some(id) = self.unconfirmed_change_of(&[(namespace, key)].into())? {
                let why =
                    format!("the unconfirmed change {id} could not be reverted afterwards. Confirm or revert it first");
                return Ok(Denial::change_conflict(why).into());
            }
            self.record(ChangeDetails::bare(Erasure::KIND.action("config.erase"), Some(namespace), Some(key)));
        }
        let body = encode(&Erasure { namespace: namespace.clone(), key: key.clone() });
        let record = self.new_record(ResourceId::of::<Erasure>(Erasure::NAME), [].into(), body);
        self.effects.changes.push(Change::Resource(record));
        Ok(Outcome::Deleted)
    }
}
