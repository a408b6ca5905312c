//! What a process makes of its entries. The next poll tells the cluster, and a poll that is waiting is sent again.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::host::InstanceName;
use confman_core::wire::instance::{ERROR_CHARS_MAX, RESTART_KEYS_MAX};
use confman_core::wire::{AppliedValues, Death, InstanceReport, Outcomes, Rejection};
use rand::RngExt;
use tokio::sync::watch;

use super::{LiveError, Selection, Update, poll};
use crate::cache::CacheWriter;
use crate::call::{Call, Confirmation};
use crate::{Client, Error};

/// How long a process that ends tries to say so.
const LAST_REPORT_TIMEOUT: Duration = Duration::from_secs(1);
/// A process that ends within this time after a panic has crashed, even if its other threads stop in good order.
const PANIC_SHUTDOWN_MAX: Duration = Duration::from_secs(30);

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
    /// It has an overlay that makes no difference to this process.
    pub(super) is_unaffected: bool,
    /// The keys whose values the application runs only after a restart.
    pub needs_restart: Vec<String>,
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
    /// The requests of the application, by their outcomes.
    ok: AtomicU64,
    failed: AtomicU64,
    death: OnceLock<Death>,
    log: OnceLock<fn(LiveError)>,
}

#[derive(Default)]
struct State {
    /// Has the name, the process, the labels and the last sequence number.
    own: InstanceReport,
    /// Of the last response.
    seen: Mark,
    /// The keys that the last overlay changes.
    overlay_keys: Vec<String>,
    /// What the application runs, and how it fares. `None` while that is unknown.
    held: Mark,
    verdict: Option<Result<(), String>>,
    /// What has last worked, and since when without a doubt.
    applied: Option<(Mark, Option<Monotonic>)>,
    rejected_published: Option<Rejection>,
    /// It is repeated after the abort, so that people can see it.
    rejected_overlay: Option<Rejection>,
    /// See [`Reporter::take_warning`].
    warning: Option<LiveError>,
    /// The last published entries that have proved usable, and whether the feed has gone back to them.
    usable: Option<Update>,
    has_retreated: bool,
    /// See [`Reporter::set_reload_time`].
    reload_time: Duration,
    /// Set until the held overlay has worked after this time.
    reloads_until: Option<Monotonic>,
    /// When a panic last dropped a view.
    panicked_at: Option<Monotonic>,
    has_ended: bool,
}

impl Mark {
    pub fn is_overlay(&self) -> bool {
        self.rollout.is_some()
    }

    /// Whether an overlay gives the process other values than it would have anyway.
    pub fn is_on_trial(&self) -> bool {
        self.is_overlay() && !self.is_unaffected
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
        let key = key.map(str::to_owned).or(mark.key.clone());
        let error = String::from_iter(error.chars().take(ERROR_CHARS_MAX));
        if let Some(rollout) = mark.rollout.clone()
            && self.rejection_of(mark).is_none()
        {
            let keys = key.clone().map_or_else(|| self.overlay_keys.clone(), |key| vec![key]);
            self.warning = Some(LiveError::Rejected { rollout, keys, reason: error.clone() });
        }
        let rejection = Some(Rejection { tag: mark.tag.clone(), rollout: mark.rollout.clone(), key, error });
        let slot = if mark.is_overlay() { &mut self.rejected_overlay } else { &mut self.rejected_published };
        // That of the newest entries must not give way to that of older ones.
        if slot.as_ref().is_none_or(|it| !self.seen.is(&it.tag, &it.rollout)) {
            *slot = rejection;
        }
    }

    fn hold(&mut self, mark: &Mark, now: Monotonic) {
        if self.held.rollout != mark.rollout || self.held.is_unaffected != mark.is_unaffected {
            self.reloads_until = mark.is_on_trial().then(|| now.after(self.reload_time));
            self.applied.take_if(|(old, _)| old.is_unaffected);
        }
        self.held = mark.clone();
    }

    /// Applies the verdict to what is held.
    fn judge(&mut self, now: Monotonic) {
        let held = self.held.clone();
        match self.verdict.clone() {
            // The overlay is not at fault, and the leader has to learn that it needs another canary.
            None | Some(Err(_)) if held.is_unaffected => self.applied = Some((held, None)),
            None => {}
            Some(Err(error)) => self.reject(&held, None, &error),
            Some(Ok(())) => {
                self.reloads_until.take_if(|end| *end <= now);
                self.rejected_published.take_if(|it| it.tag == held.tag);
                let same = self.applied.take().filter(|(old, _)| {
                    old.is(&held.tag, &held.rollout) && old.needs_restart.is_empty() == held.needs_restart.is_empty()
                });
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
        let applied = self.applied.clone().filter(|(mark, _)| mark.is_polled() && self.reloads_until.is_none());
        let unaffected = applied.as_ref().is_some_and(|(mark, _)| mark.is_unaffected);
        // An application that runs an aborted value may go on rejecting what it holds.
        let is_rejecting = matches!(self.verdict, Some(Err(_)));
        let waiting = if is_rejecting { Some(&self.held) } else { applied.as_ref().map(|(mark, _)| mark) };
        let needs_restart = waiting.iter().flat_map(|it| &it.needs_restart).take(RESTART_KEYS_MAX).cloned().collect();
        let applied = applied.map(|(mark, since)| {
            let time = since.filter(|_| self.verdict == Some(Ok(()))).map_or(Duration::ZERO, |since| now.since(since));
            AppliedValues {
                tag: mark.tag,
                revision: Some(mark.revision),
                rollout: mark.rollout,
                for_ms: time.as_millis() as u64,
            }
        });
        let rejected = self.rejection_of(&self.seen).or(self.rejected_overlay.as_ref()).filter(|it| !it.tag.is_empty());
        InstanceReport { applied, rejected: rejected.cloned(), unaffected, needs_restart, ..self.own.clone() }
    }
}

impl Reporter {
    pub(super) fn new(client: &Client, selection: &Selection, cache: Option<CacheWriter>) -> Reporter {
        let state = watch::Sender::new(State::default());
        Reporter(Arc::new(Shared {
            client: client.clone(),
            selection: selection.clone(),
            cache,
            state,
            ok: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            death: OnceLock::new(),
            log: OnceLock::new(),
        }))
    }

    /// `log` gets a warning for each rollout that this process rejects.
    pub fn log_rejections(&self, log: fn(LiveError)) {
        self.0.log.get_or_init(|| log);
    }

    /// The process checks nothing but that it has written a file.
    pub fn set_unchecked(&self) {
        self.change(|state, _| state.own.unchecked = true);
    }

    /// The application may keep its old values for this long. An overlay counts as applied only if it works after that.
    pub fn set_reload_time(&self, time: Duration) {
        self.change(|state, _| state.reload_time = time);
    }

    /// Counts a request of the application. This sends no report.
    pub fn record(&self, ok: bool) {
        let counter = if ok { &self.0.ok } else { &self.0.failed };
        counter.fetch_add(1, Relaxed);
    }

    pub(super) fn name(&self, InstanceName { name, labels, .. }: InstanceName) -> Result<(), Error> {
        let random: u64 = self.0.client.inner.rng.lock().random();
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
        if let Some(log) = self.0.log.get() {
            self.take_warning().into_iter().for_each(log);
        }
    }

    /// The rejection of a rollout that has not been logged yet.
    pub(crate) fn take_warning(&self) -> Option<LiveError> {
        let mut warning = None;
        self.0.state.send_if_modified(|state| {
            warning = state.warning.take();
            false
        });
        warning
    }

    /// The application gets other values. Whether they work is not known yet.
    pub fn starts(&self, mark: &Mark) {
        self.change(|state, now| {
            state.hold(mark, now);
            state.verdict = None;
            // After an abort, the old tag would make it look current.
            state.applied.take_if(|(old, _)| old.rollout != mark.rollout);
            state.judge(now);
        });
    }

    /// These entries give the application the values that it has.
    pub fn continues(&self, mark: &Mark) {
        self.change(|state, now| {
            state.hold(mark, now);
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

    /// The program that this process runs has ended for good.
    pub fn dies(&self, death: Death) {
        self.0.death.get_or_init(|| death);
    }

    /// The application may be failing. A canary has to bake again.
    pub fn doubts(&self) {
        self.change(|state, _| {
            state.verdict.take_if(|verdict| verdict.is_ok());
            // The leader counts the time of the whole instance, so a process that reports an overlay vouches for it.
            state.applied.take_if(|(mark, _)| mark.is_on_trial());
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
    pub(crate) fn is_stuck(&self) -> bool {
        let state = self.0.state.borrow();
        !state.seen.is_overlay() && state.rejection_of(&state.seen).is_some()
    }

    /// The keys whose values the application has, and runs only after a restart.
    pub fn needs_restart(&self) -> Vec<String> {
        self.0.state.borrow().held.needs_restart.clone()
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
        cache.write(client, selection, update, origin).await
    }

    /// The last entries that were kept.
    pub fn usable(&self) -> Option<Update> {
        self.0.state.borrow().usable.clone()
    }

    /// Takes note if the current thread is panicking.
    pub(crate) fn notice_panic(&self) {
        if self.0.client.inner.host.transport.is_panicking() {
            self.change(|state, now| state.panicked_at = Some(now));
        }
    }

    /// Sends the last report, once. Without one, the process counts as silent after a while.
    pub async fn ends(&self, mut is_clean: bool) {
        let Some(seen) = self.seen() else { return };
        if self.0.state.borrow().has_ended {
            return;
        }
        self.change(|state, now| {
            state.has_ended = true;
            is_clean &= state.panicked_at.is_none_or(|at| now.since(at) > PANIC_SHUTDOWN_MAX);
        });
        let report = InstanceReport { seen: Some(seen), leaving: is_clean, crashed: !is_clean, ..self.next_report().0 };
        let Ok(call) = poll::call(&self.0.selection, &report, Duration::ZERO, false) else { return };
        let call = Call { confirmation: Confirmation::Probe(LAST_REPORT_TIMEOUT), ..call };
        // The process ends, whatever the response is.
        drop(self.0.client.exchange(&call).await);
    }

    /// The tag of the last response, if that was of a poll.
    pub(super) fn seen(&self) -> Option<String> {
        Some(self.0.state.borrow().seen.tag.clone()).filter(|tag| !tag.is_empty())
    }

    /// Takes note of a response, and names the entry that it changes.
    pub(super) fn receive(&self, update: &mut Update, problem: Option<&LiveError>) {
        self.change(|state, _| {
            let before = update.published.as_deref().or(state.usable.as_ref()).filter(|_| problem.is_none());
            let changed = before.map(|before| before.changed_keys(update)).unwrap_or_default();
            if let [only] = &changed[..] {
                update.mark.key.get_or_insert_with(|| only.clone());
            }
            if update.mark.is_overlay() {
                state.overlay_keys = changed;
            }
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
        let outcomes = Outcomes { ok: self.0.ok.load(Relaxed), failed: self.0.failed.load(Relaxed) };
        let outcomes = (outcomes != Outcomes::default()).then_some(outcomes);
        let report = InstanceReport { outcomes, death: self.0.death.get().copied(), ..report };
        (report, async move { drop(changes.changed().await) })
    }
}
