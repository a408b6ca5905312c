//! Records the makers of API keys and grants, and the parties to change requests.

use std::collections::BTreeSet;

use super::Transition;
use super::inheritance::Checked;
use crate::base::Level;
use crate::model::makers::{MAKERS_MAX, Makers, Party, add};
use crate::model::resource::encode;
use crate::model::{
    Change, ChangeRequest, Credential, Denial, Grants, Maker, Namespace, Origin, ResourceId, Role, View,
};

impl<V: View> Transition<'_, V> {
    pub(super) fn has_makers(&self) -> bool {
        self.view.level() >= Level::MAKERS
    }

    /// The actor, with the makers of its role on these prefixes.
    fn party(&self, role: Role, prefixes: &[Option<&Namespace>]) -> Result<Party, V::Error> {
        let write = &self.command.write;
        let origins = match write.credential.as_deref() {
            Some(Credential::Key { name, .. }) => {
                let key = self.view.api_key(name)?.expect("the key has authorized the command");
                vec![Origin::of_key(self.view, &key)?]
            }
            _ => write.findings.as_ref().map(|found| found.origins.clone()).unwrap_or_default(),
        };
        let mut makers = Vec::new();
        for prefix in prefixes {
            add(&mut makers, Origin::makers_behind(&origins, role, *prefix));
        }
        // A token can have a thousand grants.
        let needed = self.grants.iter().filter(|grant| {
            let top = grant.prefix.as_ref();
            top.is_none_or(|top| prefixes.iter().flatten().any(|prefix| prefix.is_within(top)))
        });
        let own = Maker::new(&self.command.actor, &Grants::union(needed.cloned()));
        Ok(Party { own, makers, is_person: write.findings.as_ref().is_some_and(|found| found.is_person) })
    }

    /// The actor as a writer or an approver of a change request.
    pub(super) fn party_to(&self, change: &ChangeRequest, role: Role) -> Result<Party, V::Error> {
        let changed = change.draft.changed();
        self.party(role, &changed.iter().map(Some).collect::<Vec<_>>())
    }

    /// Records that the actor has written the present draft of a change request.
    pub(super) fn record_writer(&self, change: &mut ChangeRequest) -> Result<(), V::Error> {
        if self.has_makers() {
            let party = self.party_to(change, Role::Writer)?;
            add(&mut change.parties.writers, [party]);
            change.parties.approvers.clear();
        }
        Ok(())
    }

    /// Records that the actor has made a key or a grant with these grants. `kept` are its earlier makers that remain.
    pub(super) fn record_makers(&mut self, id: ResourceId, grants: &Grants, kept: Vec<Maker>) -> Checked<V> {
        if !self.has_makers() {
            return Ok(None);
        }
        let prefixes: Vec<_> = grants.iter().map(|grant| grant.prefix.as_ref()).collect();
        let actor = self.party(Role::Admin, &prefixes)?;
        let mut makers = kept;
        add(&mut makers, [actor.own]);
        // The makers of an admin on everything are such admins too, whom no policy binds.
        if !actor.is_person && self.grants.require(Role::Admin, None).is_err() {
            add(&mut makers, actor.makers);
        }
        if makers.len() > MAKERS_MAX {
            let what = "admins behind one key or grant".to_owned();
            return Ok(Some(Denial::TooMany { what, max: MAKERS_MAX }.into()));
        }
        let record = self.new_record(id, BTreeSet::new(), encode(&Makers(makers)));
        self.effects.changes.push(Change::Resource(record));
        Ok(None)
    }

    pub(super) fn forget_makers(&mut self, id: ResourceId) {
        if self.has_makers() {
            self.effects.changes.push(Change::DeleteResource(id));
        }
    }
}
