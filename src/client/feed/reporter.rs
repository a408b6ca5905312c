//! What a process makes of its entries. The next poll tells the cluster, and a poll that is waiting is sent again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;
use tokio::sync::watch;

use super::{LiveError, Selection, Update, poll};
use crate::base::Monotonic;
use crate::client::cache::CacheWriter;
use crate::client::call::{Call, Confirmation};
use crate::client::{Client, Error};
use crate::host::InstanceName;
use crate::wire::instance::ERROR_CHARS_MAX;
use crate::wire::{AppliedValues, Entry, InstanceReport, Rejection};

/// How long a process that ends tries to say so.
const LAST_REPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// Names an [`Update`] in reports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[doc(hidden)]
pub struct Mark {
    /// Empty unless it is from a poll.
    pub(super) tag: String,
    pub(super) revision: String,
    pub rollout: Option<String>,
    /// The one entry in which it differs from the last usable ones.
    pub(super) key: Option<String>,
}

/// Cheap to clone.
#[derive(Clone)]
#[doc(hidden)]
pub struct Reporter(Arc<Shared>);

struct Shared {
    client: Client,
    selection: Selection,
    cache: Option<CacheWriter>,
    state: watch::Sender<State>,
}

#[derive(Default)]
struct State {
    /// Has the name, the process, the labels and the last sequence number.
    own: InstanceReport,
    /// Of the last response.
    seen: Mark,
    /// What the application runs, and how it fares. `None` while that is unknown.
    held: Mark,
    verdict: Option<Result<(), String>>,
    /// What has last worked, and since when without a doubt.
    applied: Option<(Mark, Option<Monotonic>)>,
    rejected_published: Option<Rejection>,
    /// It is repeated after the abort, so that people can see it.
    rejected_overlay: Option<Rejection>,
    /// The last published entries that have proved usable, and whether the feed has gone back to them.
    usable: Option<Update>,
    has_retreated: bool,
}

impl Mark {
    pub fn is_overlay(&self) -> bool {
        self.rollout.is_some()
    }

    pub(super) fn is_polled(&self) -> bool {
        !self.tag.is_empty()
    }

    /// An overlay stays the same one while other entries change.
    fn is(&self, tag: &str, rollout: &Option<String>) -> bool {
        self.rollout == *rollout && (self.is_overlay() || self.tag == tag)
    }
}

impl State {
    fn rejection_of(&self, mark: &Mark) -> Option<&Rejection> {
        self.rejected_overlay.iter().chain(&self.rejected_published).find(|it| mark.is(&it.tag, &it.rollout))
    }

    fn reject(&mut self, mark: &Mark, key: Option<&str>, error: &str) {
        let (key, error) = (key.map(str::to_owned).or(mark.key.clone()), error.chars().take(ERROR_CHARS_MAX).collect());
        let rejection = Some(Rejection { tag: mark.tag.clone(), rollout: mark.rollout.clone(), key, error });
        let slot = if mark.is_overlay() { &mut self.rejected_overlay } else { &mut self.rejected_published };
        // That of the newest entries must not give way to that of older ones.
        if slot.as_ref().is_none_or(|it| !self.seen.is(&it.tag, &it.rollout)) {
            *slot = rejection;
        }
    }

    /// Applies the verdict to what is held.
    fn judge(&mut self, now: Monotonic) {
        let held = self.held.clone();
        match self.verdict.clone() {
            None => {}
            Some(Err(error)) => self.reject(&held, None, &error),
            Some(Ok(())) => {
                self.rejected_published.take_if(|it| it.tag == held.tag);
                let same = self.applied.take().filter(|(old, _)| old.is(&held.tag, &held.rollout));
                self.applied = Some((held, same.and_then(|(_, since)| since).or(Some(now))));
            }
        }
    }

    fn must_retreat(&self) -> bool {
        let is_rejected = |mark| self.rejection_of(mark).is_some();
        let has_overlay = self.seen.is_overlay() || self.held.is_overlay();
        has_overlay && is_rejected(&self.seen) && self.usable.is_some() && !self.has_retreated
    }

    fn report(&self, now: Monotonic) -> InstanceReport {
        let applied = self.applied.clone().filter(|(mark, _)| mark.is_polled()).map(|(mark, since)| {
            let time = since.filter(|_| self.verdict == Some(Ok(()))).map_or(Duration::ZERO, |since| now.since(since));
            AppliedValues {
                tag: mark.tag,
                revision: Some(mark.revision),
                rollout: mark.rollout,
                for_ms: time.as_millis() as u64,
            }
        });
        let rejected = self.rejection_of(&self.seen).or(self.rejected_overlay.as_ref()).filter(|it| !it.tag.is_empty());
        InstanceReport { applied, rejected: rejected.cloned(), ..self.own.clone() }
    }
}

impl Reporter {
    pub(super) fn new(client: &Client, selection: &Selection, cache: Option<CacheWriter>) -> Reporter {
        let state = watch::Sender::new(State::default());
        Reporter(Arc::new(Shared { client: client.clone(), selection: selection.clone(), cache, state }))
    }

    pub(super) fn name(&self, InstanceName { name, labels }: InstanceName) -> Result<(), Error> {
        let random: u64 = self.0.client.inner.rng.lock().expect("no holder of this lock can panic").random();
        let process = format!("{random:016x}");
        let own =
            InstanceReport { name: name.unwrap_or(process.clone()), process, labels, ..InstanceReport::default() };
        own.check().map_err(Error::Invalid)?;
        self.0.state.send_modify(|state| state.own = own);
        Ok(())
    }

    /// Wakes the feed if the change concerns it.
    fn change(&self, change: impl FnOnce(&mut State, Monotonic)) {
        let now = self.0.client.inner.host.clock.now();
        self.0.state.send_if_modified(|state| {
            let before = (state.report(now), state.must_retreat());
            change(state, now);
            before != (state.report(now), state.must_retreat())
        });
    }

    /// The application gets other values. Whether they work is not known yet.
    pub fn starts(&self, mark: &Mark) {
        self.change(|state, _| {
            (state.held, state.verdict) = (mark.clone(), None);
            // After an abort, the old tag would make it look current.
            state.applied.take_if(|(old, _)| old.rollout != mark.rollout);
        });
    }

    /// These entries give the application the values that it has.
    pub fn continues(&self, mark: &Mark) {
        self.change(|state, now| {
            state.held = mark.clone();
            state.judge(now);
        });
    }

    /// Says how the application fares with the values that it has. The error must quote no secret.
    pub fn judges(&self, verdict: Result<(), &str>) {
        self.change(|state, now| {
            state.verdict = Some(verdict.map_err(str::to_owned));
            state.judge(now);
        });
    }

    /// The application may be failing. A canary has to bake again.
    pub fn doubts(&self) {
        self.change(|state, _| {
            state.verdict.take_if(|verdict| verdict.is_ok());
            state.applied.iter_mut().for_each(|(_, since)| *since = None);
        });
    }

    /// The application cannot get these entries. The error must quote no secret.
    pub fn rejects(&self, mark: &Mark, key: Option<&str>, error: &str) {
        self.change(|state, _| state.reject(mark, key, error));
    }

    pub fn has_rejected(&self, mark: &Mark) -> bool {
        self.0.state.borrow().rejection_of(mark).is_some()
    }

    /// Whether the newest entries are published and rejected.
    pub(in crate::client) fn is_stuck(&self) -> bool {
        let state = self.0.state.borrow();
        !state.seen.is_overlay() && state.rejection_of(&state.seen).is_some()
    }

    pub fn holds_overlay(&self) -> bool {
        self.0.state.borrow().held.is_overlay()
    }

    /// Records that published entries have proved usable, and writes the cache. An error is a warning.
    pub async fn keep(&self, update: &Update) -> Result<(), LiveError> {
        assert!(!update.mark.is_overlay(), "an overlay is never kept");
        self.change(|state, _| state.usable = Some(Update { origin: None, ..update.clone() }));
        let Shared { client, selection, cache, .. } = &*self.0;
        let Some((cache, origin)) = cache.as_ref().zip(update.origin.clone()) else { return Ok(()) };
        cache.write(client, selection, &update.entries, origin).await
    }

    /// The last entries that were kept.
    pub fn usable(&self) -> Option<Update> {
        self.0.state.borrow().usable.clone()
    }

    pub(in crate::client) fn is_panicking(&self) -> bool {
        self.0.client.inner.host.transport.is_panicking()
    }

    /// Sends the last report. Without one, the process counts as silent after a while.
    pub async fn ends(&self, is_clean: bool) {
        let Some(seen) = self.seen() else { return };
        let report = InstanceReport { seen: Some(seen), leaving: is_clean, crashed: !is_clean, ..self.next_report().0 };
        if let Ok(call) = poll::call(&self.0.selection, &report, Duration::ZERO, false) {
            let _ =
                self.0.client.exchange(&Call { confirmation: Confirmation::Probe(LAST_REPORT_TIMEOUT), ..call }).await;
        }
    }

    /// The tag of the last response, if that was of a poll.
    pub(super) fn seen(&self) -> Option<String> {
        Some(self.0.state.borrow().seen.tag.clone()).filter(|tag| !tag.is_empty())
    }

    /// Takes note of a response, and names the entry that it changes.
    pub(super) fn receive(&self, update: &mut Update, problem: Option<&LiveError>) {
        self.change(|state, _| {
            let before = update.published.as_deref().or(state.usable.as_ref()).filter(|_| problem.is_none());
            let changed = before.and_then(|before| only_difference(&before.entries, &update.entries));
            update.mark.key = update.mark.key.take().or(changed);
            (state.seen, state.has_retreated) = (update.mark.clone(), false);
            problem.iter().for_each(|problem| state.reject(&update.mark, None, &problem.to_string()));
        });
    }

    /// Waits until an overlay is rejected, or is followed by rejected entries. Returns the last usable ones.
    pub async fn retreat(&self) -> Update {
        drop(self.0.state.subscribe().wait_for(State::must_retreat).await);
        self.change(|state, _| state.has_retreated = true);
        self.usable().expect("a retreat waits for usable entries")
    }

    /// A report, and a future that completes when it is outdated.
    pub(super) fn next_report(&self) -> (InstanceReport, impl Future<Output = ()> + Send + use<>) {
        self.0.state.send_if_modified(|state| {
            state.own.sequence += 1;
            false
        });
        let mut changes = self.0.state.subscribe();
        let report = changes.borrow_and_update().report(self.0.client.inner.host.clock.now());
        (report, async move { drop(changes.changed().await) })
    }
}

fn only_difference(before: &[Entry], after: &[Entry]) -> Option<String> {
    let [before, after] = [before, after].map(|all| BTreeSet::from_iter(all.iter().map(|it| (&it.key, &it.value))));
    let mut keys = BTreeSet::from_iter(before.symmetric_difference(&after).map(|(key, _)| *key));
    keys.pop_first().filter(|_| keys.is_empty()).cloned()
}
