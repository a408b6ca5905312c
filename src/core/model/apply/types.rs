//! Checks the types that the leader has given to [untyped values](crate::model::Untyped).

use super::{Transition, live_revision};
use crate::model::{Denial, Op, Outcome, View, kept_types};

impl<V: View> Transition<'_, V> {
    /// The outcome if a value does not fit the type that it must keep, or if that type has changed since its check.
    pub(super) fn refused_by_types(&self) -> Result<Option<Outcome>, V::Error> {
        let write = &self.command.write;
        let Some(untyped) = write.untyped() else { return Ok(None) };
        let assignments = write.op.assignments();
        for (position, kept) in kept_types(self.view, write)? {
            let (namespace, key, content) = assignments[position];
            let misfit = untyped.misfit.as_ref().filter(|misfit| misfit.namespace == *namespace && misfit.key == *key);
            if kept != misfit.map_or(content.value_type, |misfit| misfit.value_type) {
                return Ok(Some(Outcome::Unchecked));
            }
            if let Some(misfit) = misfit {
                return Ok(self.failed_condition()?.or_else(|| Some(Denial::Misfit(misfit.clone()).into())));
            }
        }
        Ok(None)
    }

    /// A client that expects another entry, or none, learns that first.
    fn failed_condition(&self) -> Result<Option<Outcome>, V::Error> {
        let write = &self.command.write;
        match &write.op {
            Op::Set { namespace, key, .. } => {
                let current = self.view.key(namespace, key)?.as_ref().and_then(live_revision);
                Ok((!write.condition.holds(current)).then_some(Outcome::PreconditionFailed { current }))
            }
            Op::Txn(txn) => self.failed_compare(txn),
            _ => Ok(None),
        }
    }
}
