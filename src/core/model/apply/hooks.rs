//! What happens to a hook besides being set: progress, skipped messages, new secrets, and its end.

use std::time::Duration;

use super::{ChangeDetails, Transition};
use crate::base::LogId;
use crate::model::resource::encode;
use crate::model::{
    Change, EndedHook, Hook, HookProgress, Key, Outcome, Record, Resource, ResourceId, SigningSecret, View,
};

impl<V: View> Transition<'_, V> {
    /// A hook that the request may change.
    fn hook(&self, name: &str) -> Result<Option<(Record, Hook)>, V::Error> {
        let record = self.view.resource(Hook::KIND.byte, name)?.filter(|record| record.is_readable(&self.grants));
        Ok(record.map(|record| {
            let hook = record.body();
            (record, hook)
        }))
    }

    fn store_hook(&mut self, record: Record, hook: &Hook) -> Outcome {
        let record = Record { body: encode(hook), ..record };
        self.effects.changes.push(Change::Resource(record.clone()));
        Outcome::ResourceSet { record: Box::new(record), created: false }
    }

    fn record_hook(&mut self, record: &Record, action: &str, detail: String) {
        self.notes.detail = Some(detail);
        let name = Key::parse(&record.id.name).ok();
        self.record(ChangeDetails::bare(Hook::KIND.action(action), record.namespaces.first(), name.as_ref()));
    }

    /// It has no audit event: the hooks would have to deliver that too.
    pub(super) fn advance_hooks(&mut self, all: &[HookProgress]) -> Result<Outcome, V::Error> {
        for progress in all {
            let found = self.hook(&progress.name)?.filter(|(_, hook)| hook.nonce == progress.nonce);
            let Some((record, mut hook)) = found else { continue };
            let failure = hook.failures().next_back().filter(|it| it.revision.group() != progress.group).cloned();
            hook.advance(progress);
            // The deliveries of one group must not hide that another one is stuck.
            if let Some(failure) = failure.filter(|failure| self.has_teams() && !hook.attempts.contains(failure)) {
                hook.attempts[0] = failure;
            }
            self.store_hook(record, &hook);
        }
        Ok(Outcome::None)
    }

    /// A message that has failed is the next one of its group, so no other is lost.
    pub(super) fn skip_message(&mut self, name: &str, revision: Option<LogId>) -> Result<Outcome, V::Error> {
        let Some((record, mut hook)) = self.hook(name)? else { return Ok(Outcome::Absent) };
        let failed = hook.failures().map(|it| it.revision).rfind(|failed| revision.is_none_or(|it| it == *failed));
        let Some(failed) = failed else { return Ok(Outcome::NoSuchRevision) };
        hook.positions.insert(failed.group(), failed);
        self.record_hook(&record, "hook.skip", format!("revision: {failed}"));
        Ok(self.store_hook(record, &hook))
    }

    pub(super) fn rotate_hook(
        &mut self,
        name: &str,
        secret: SigningSecret,
        keep_old: Duration,
    ) -> Result<Outcome, V::Error> {
        let Some((mut record, mut hook)) = self.hook(name)? else { return Ok(Outcome::Absent) };
        let old = hook.signing_secrets().into_iter().next();
        let until = self.effects.log_time.after(keep_old);
        hook.overlap_until = (!keep_old.is_zero()).then_some(until);
        hook.set_secrets([secret].into_iter().chain(hook.overlap_until.and(old)).collect());
        // A new revision would resume it.
        if !Hook::is_paused(&record, self.view.restored()) {
            record.revision = self.at;
        }
        self.record_hook(&record, "hook.rotate", format!("the old secret signs until {until}"));
        Ok(self.store_hook(record, &hook))
    }

    pub(super) fn seal_hook(
        &mut self,
        name: &str,
        revision: LogId,
        url: String,
        secrets: Vec<SigningSecret>,
    ) -> Result<Outcome, V::Error> {
        if let Some((record, mut hook)) = self.hook(name)?.filter(|(record, ..)| record.revision == revision) {
            hook.seal(url, secrets);
            self.store_hook(record, &hook);
        }
        Ok(Outcome::None)
    }

    pub(super) fn keep_ended_hook(&mut self, record: &Record) -> Result<(), V::Error> {
        let max = EndedHook::KIND.count_max.unwrap_or_default();
        if self.has_teams()
            && !Hook::is_paused(record, self.view.restored())
            && record.body::<Hook>().filter.has_action("hook.delete")
            && self.view.resources(EndedHook::KIND.byte, max)?.len() < max
        {
            let (id, body) =
                (ResourceId::of::<EndedHook>(&self.at.index.to_string()), encode(&EndedHook(record.clone())));
            self.effects.changes.push(Change::Resource(self.new_record(id, [].into(), body)));
        }
        Ok(())
    }
}
