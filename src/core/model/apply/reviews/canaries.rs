//! Stores what the leader has found out about the canaries of a rollout.

use super::Subject;
use crate::model::apply::Transition;
use crate::model::{Canaries, CanaryRecords, View};

impl<V: View> Transition<'_, V> {
    /// Replaces the records of some canaries. An instance that is not a canary yet becomes one.
    pub(super) fn revise_canaries(&mut self, subject: &mut Subject, records: CanaryRecords) -> Result<(), V::Error> {
        // A namespace is in this map if one of its instances gets other values now, so that its mark wakes the polls.
        let mut added = Canaries::new();
        for (namespace, records) in &records {
            for (id, record) in records {
                let before = subject.change.canary_records.get(namespace).and_then(|records| records.get(id));
                let was_retired = before.is_some_and(|before| before.retirement.is_some());
                let is_known = subject.attempt().canaries.get(namespace).is_some_and(|known| known.contains_key(id));
                let had_overlay = is_known && !was_retired;
                if record.retirement.is_none() && !had_overlay {
                    added.entry(namespace.clone()).or_default().insert(id.clone(), None);
                } else if record.retirement.is_some() && had_overlay {
                    added.entry(namespace.clone()).or_default();
                }
            }
        }
        self.add_canaries(subject, added)?;
        subject.keep_records(records);
        Ok(())
    }
}

impl Subject {
    /// Ignores the records of instances that are not canaries.
    pub(super) fn keep_records(&mut self, records: CanaryRecords) {
        for (namespace, mut records) in records {
            let Some(known) = self.attempt().canaries.get(&namespace) else { continue };
            records.retain(|id, _| known.contains_key(id));
            self.change.canary_records.entry(namespace).or_default().append(&mut records);
        }
    }
}
