//! The commands that set and delete namespaces, and the count of their entries.

use super::{ChangeDetails, NamespaceChange, Transition};
use crate::base::LogId;
use crate::model::{
    Action, Denial, Digest, Missing, Namespace, NamespaceRecord, NamespaceState, Outcome, Role, Settings, View,
};

impl<V: View> Transition<'_, V> {
    pub(super) fn set_namespace(&mut self, settings: &Settings) -> Result<Outcome, V::Error> {
        let before = self.namespace(&settings.namespace)?;
        let live = before.clone().and_then(NamespaceRecord::live);
        let current = live.as_ref().map(|row| row.revision);
        if !self.command.write.condition.holds(current) {
            return Ok(Outcome::PreconditionFailed { current });
        }
        let old = live.as_ref().map_or(&[][..], |row| &row.parents);
        if let Some(refusal) = self.reparent(&settings.namespace, old, settings.parents.as_deref().unwrap_or(old))? {
            return Ok(refusal);
        }
        let namespace = self.write_namespace(before, settings.clone(), 0);
        Ok(Outcome::NamespaceSet { namespace, created: live.is_none() })
    }

    pub(super) fn delete_namespace(&mut self, namespace: &Namespace) -> Result<Outcome, V::Error> {
        let Some(NamespaceRecord::Live(before)) = self.namespace(namespace)? else {
            return Ok(Outcome::Absent);
        };
        if let Some(refusal) = self.refused_as_parent(namespace)? {
            return Ok(refusal);
        }
        if let (false, Err(Missing(grant))) =
            (before.parents.is_empty(), self.grants.require(Role::Admin, Some(namespace)))
        {
            return Ok(Denial::Forbidden(grant).into());
        }
        if before.entries > 0 {
            return Ok(Outcome::NamespaceNotEmpty);
        }
        let current = Some(before.revision);
        if !self.command.write.condition.holds(current) {
            return Ok(Outcome::PreconditionFailed { current });
        }
        if let Some(refusal) = self.reparent(namespace, &before.parents, &[])? {
            return Ok(refusal);
        }
        self.record(ChangeDetails {
            action: Action::NamespaceDelete,
            namespace: Some(namespace),
            key: None,
            old_digest: Some(Digest::of_settings(&before)),
            new_digest: None,
            old_revision: Some(before.revision),
        });
        let record = NamespaceRecord::Deleted { path: namespace.clone(), revision: self.at };
        self.change_namespace(record, Some(before.revision));
        Ok(Outcome::Deleted)
    }

    /// Counts a new live entry. Its namespace is created with its first entry, and is owned by the author.
    pub(super) fn count_new_entry(&mut self, namespace: &Namespace) -> Result<(), V::Error> {
        match self.namespace(namespace)? {
            Some(NamespaceRecord::Live(mut row)) => {
                row.entries += 1;
                self.change_namespace(NamespaceRecord::Live(row), None);
            }
            absent => {
                let settings = Settings { namespace: namespace.clone(), description: None, owner: None, parents: None };
                self.write_namespace(absent, settings, 1);
            }
        }
        Ok(())
    }

    fn write_namespace(
        &mut self,
        before: Option<NamespaceRecord>,
        Settings { namespace, description, owner, parents }: Settings,
        entries_added: u64,
    ) -> NamespaceState {
        let replaces = before.as_ref().map(NamespaceRecord::revision);
        let before = before.and_then(NamespaceRecord::live);
        let (digest, old) = (Digest::of_settings, before.as_ref());
        let row = NamespaceState {
            path: namespace,
            description: description.or_else(|| Some(old?.description.clone())).unwrap_or_default(),
            owner: owner.unwrap_or_else(|| old.map_or(&self.command.actor, |row| &row.owner).clone()),
            created_at: old.map_or(self.effects.log_time, |row| row.created_at),
            revision: self.at,
            entries: old.map_or(0, |row| row.entries) + entries_added,
            parents: parents.or_else(|| Some(old?.parents.clone())).unwrap_or_default(),
        };
        self.record(ChangeDetails {
            action: Action::NamespaceSet,
            namespace: Some(&row.path),
            key: None,
            old_digest: before.as_ref().map(digest),
            new_digest: Some(digest(&row)),
            old_revision: before.as_ref().map(|row| row.revision),
        });
        self.change_namespace(NamespaceRecord::Live(row.clone()), replaces);
        row
    }

    /// A namespace, as changed so far by this command.
    pub(super) fn namespace(&self, namespace: &Namespace) -> Result<Option<NamespaceRecord>, V::Error> {
        match self.namespaces.get(namespace) {
            Some(changed) => Ok(Some(changed.record.clone())),
            None => self.view.namespace(namespace),
        }
    }

    pub(super) fn change_namespace(&mut self, record: NamespaceRecord, replaces: Option<LogId>) {
        let path = record.path().clone();
        // If this command created the namespace, it still replaces the state before the command, however often its
        // entries are counted.
        let replaces = self.namespaces.get(&path).and_then(|changed| changed.replaces).or(replaces);
        self.namespaces.insert(path, NamespaceChange { record, replaces });
    }
}
