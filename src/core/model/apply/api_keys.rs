//! The commands that manage API keys, and the check of the credential that a write came with.

use std::time::Duration;

use super::{ChangeDetails, Transition};
use crate::model::makers::Makers;
use crate::model::{
    Action, ApiKeyName, ApiKeyState, Change, Credential, Digest, Key, NewApiKey, Origin, Outcome, SecretHash, View,
};

impl<V: View> Transition<'_, V> {
    /// Whether the credential of the request is still valid, and allows the operation.
    pub(super) fn authorize(&mut self) -> Result<bool, V::Error> {
        self.grants = match self.command.write.credential.as_deref() {
            None => return Ok(true),
            Some(Credential::Token(grants)) => grants.clone(),
            Some(Credential::Key { name, secret }) => {
                let key = self.view.api_key(name)?;
                let Some(key) = key.filter(|key| key.accepts(secret, self.effects.log_time)) else { return Ok(false) };
                key.grants
            }
        };
        Ok(self.grants.require_for(&self.command.write.op).is_ok())
    }

    pub(super) fn create_api_key(&mut self, new: &NewApiKey) -> Result<Outcome, V::Error> {
        if self.view.api_key(&new.name)?.is_some() {
            return Ok(Outcome::ApiKeyExists);
        }
        if let Some(refusal) = self.record_makers(Makers::id_of_key(&new.name), &new.grants, Vec::new())? {
            return Ok(refusal);
        }
        let key = ApiKeyState::new(new, &self.command.actor, self.effects.log_time, self.at);
        Ok(self.set_api_key(Action::ApiKeyCreate, None, key))
    }

    pub(super) fn rotate_api_key(
        &mut self,
        name: &ApiKeyName,
        secret: SecretHash,
        keep_old: Duration,
    ) -> Result<Outcome, V::Error> {
        let Some(before) = self.managed_api_key(name)? else { return Ok(Outcome::Absent) };
        // The earlier makers know only the old key strings.
        let kept = if keep_old.is_zero() { Vec::new() } else { Origin::of_key(self.view, &before)?.makers };
        if let Some(refusal) = self.record_makers(Makers::id_of_key(name), &before.grants, kept)? {
            return Ok(refusal);
        }
        let key = before.rotated(secret, keep_old, self.effects.log_time, self.at);
        Ok(self.set_api_key(Action::ApiKeyRotate, Some(&before), key))
    }

    fn set_api_key(&mut self, action: Action, before: Option<&ApiKeyState>, key: ApiKeyState) -> Outcome {
        self.record_api_key(action, before, Some(&key));
        self.effects.changes.push(Change::ApiKey(key.clone()));
        Outcome::ApiKeySet(Box::new(key))
    }

    pub(super) fn revoke_api_key(&mut self, name: &ApiKeyName) -> Result<Outcome, V::Error> {
        let Some(before) = self.managed_api_key(name)? else { return Ok(Outcome::Absent) };
        self.record_api_key(Action::ApiKeyRevoke, Some(&before), None);
        self.effects.changes.push(Change::RevokeApiKey(name.clone()));
        self.forget_makers(Makers::id_of_key(name));
        if self.has_teams() {
            self.void_approvals_of(&before)?;
        }
        Ok(Outcome::Deleted)
    }

    /// An API key that the request may manage. For all others, it does not learn whether they exist.
    fn managed_api_key(&self, name: &ApiKeyName) -> Result<Option<ApiKeyState>, V::Error> {
        let found = self.view.api_key(name)?;
        Ok(found.filter(|key| self.grants.require_management(&key.grants).is_ok()))
    }

    fn record_api_key(&mut self, action: Action, before: Option<&ApiKeyState>, after: Option<&ApiKeyState>) {
        let key = after.or(before).expect("an API key exists before or after its change");
        self.record(ChangeDetails {
            action,
            namespace: key.grants.common_prefix().as_ref(),
            key: Some(&Key::from(&key.name)),
            old_digest: before.map(Digest::of_api_key),
            new_digest: after.map(Digest::of_api_key),
            old_revision: before.map(|before| before.revision),
        });
    }
}
