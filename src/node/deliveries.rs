//! The leader of a group sends its audit events to the hooks, each in a task of its own.
//!
//! A task records its position in group 0 now and then. The next leader repeats what was delivered after that.

use std::time::Duration;

use super::duties::{CHECK_INTERVAL, Duties};
use crate::api::{AuditRecord, Groups};
use crate::apply::model_view;
use crate::base::limits::limits;
use crate::base::{GroupId, LogId, Monotonic};
use crate::hooks;
use crate::host::Work;
use crate::model::{Attempt, AuditEvent, Hook, HookProgress, Op, Resource, View};

limits! {
    /// The minimum time between two reports of a position.
    REPORT_INTERVAL: Duration = Duration::from_secs(1);
    /// The pause after a failure. It doubles with each further one.
    BACKOFF_MIN: Duration = Duration::from_secs(1);
    BACKOFF_MAX: Duration = Duration::from_secs(300);
    RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);
    /// The pause when all is delivered, so that a hook does not read the store for each write of a busy cluster.
    IDLE_PAUSE: Duration = Duration::from_millis(20);
}

pub(super) async fn run(duties: Duties) {
    loop {
        duties.host.clock.sleep_until(duties.host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        if !duties.leads() {
            continue;
        }
        let restored = duties.main.view().summary().restored;
        for record in duties.records::<Hook>(&duties.main, usize::MAX).await.unwrap_or_default() {
            let key = (record.id.name.clone(), duties.apply.group());
            if Hook::is_paused(&record, restored) || duties.groups.hook_failures().contains_key(&key) {
                continue;
            }
            let hook: Hook = record.body();
            if !hook.has_reached(key.1, &duties.groups.registry()) {
                continue;
            }
            duties.groups.hook_failures().insert(key.clone(), 0);
            let (position, running) = (hook.position(key.1), Running { groups: duties.groups.clone(), key });
            let courier = Courier {
                duties: duties.clone(),
                running,
                set_at: record.revision,
                hook,
                position,
                reported: position,
                attempts: Vec::new(),
                next_report: Monotonic::default(),
            };
            duties.host.spawn("hook", courier.run());
        }
    }
}

/// Marks a hook as served in a group, until it is dropped.
struct Running {
    groups: Groups,
    key: (String, GroupId),
}

impl Drop for Running {
    fn drop(&mut self) {
        self.groups.hook_failures().remove(&self.key);
    }
}

/// Serves one hook, until that is set again or deleted, or this node loses the leadership.
struct Courier {
    duties: Duties,
    running: Running,
    /// The revision of the hook.
    set_at: LogId,
    hook: Hook,
    position: LogId,
    reported: LogId,
    /// Since the last report.
    attempts: Vec<Attempt>,
    next_report: Monotonic,
}

impl Courier {
    async fn run(mut self) {
        self.serve().await;
        self.report().await;
    }

    async fn serve(&mut self) -> Option<()> {
        let Duties { host, api, apply, .. } = self.duties.clone();
        loop {
            self.checkpoint().await?;
            let Ok(pending) = api.pending_events(self.hook.filter.clone(), self.position).await else {
                host.sleep(CHECK_INTERVAL.get()).await;
                continue;
            };
            for events in &pending.revisions {
                self.deliver(events).await?;
            }
            match pending.end {
                Some(end) => self.position = end,
                None => {
                    host.sleep(IDLE_PAUSE.get()).await;
                    let next = apply.wait_applied(pending.applied.unwrap_or_default().index.next());
                    host.until(host.clock.now().after(CHECK_INTERVAL.get()), next).await;
                }
            }
        }
    }

    /// Repeats a message until its receiver accepts it.
    async fn deliver(&mut self, events: &[AuditEvent]) -> Option<()> {
        let (Duties { host, api, groups, .. }, revision) = (self.duties.clone(), events[0].id.revision);
        let bare = |event: &AuditEvent| AuditRecord { event: event.clone(), old_value: None, new_value: None };
        let (mut failures, mut backoff) = (0, BACKOFF_MIN.get());
        loop {
            self.checkpoint().await?;
            let records = match self.hook.has_values {
                true => groups.with_values(&api, events).await.ok(),
                false => Some(events.iter().map(bare).collect()),
            };
            let Some(records) = records else {
                host.sleep(CHECK_INTERVAL.get()).await;
                continue;
            };
            let (attempt, retry_after) = hooks::send(&host, groups.receivers(), &self.hook, revision, records).await;
            failures = if attempt.is_delivered() { 0 } else { failures + 1 };
            groups.hook_failures().insert(self.running.key.clone(), failures);
            if failures == 1 {
                let (hook, host, result) = (&self.running.key.0, &self.hook.url, &attempt.result);
                tracing::warn!(hook, %host, ?result, "a hook fails: its events wait, and are sent again");
            }
            attempt.add_to(&mut self.attempts);
            if failures == 0 {
                self.position = revision;
                return Some(());
            }
            let again = host.clock.now().after(retry_after.unwrap_or_default().min(RETRY_AFTER_MAX.get()).max(backoff));
            backoff = BACKOFF_MAX.get().min(backoff * 2);
            while host.clock.now() < again {
                self.checkpoint().await?;
                host.clock.sleep_until(again.min(host.clock.now().after(CHECK_INTERVAL.get()))).await;
            }
        }
    }

    /// Reports if that is due. `None` if this task must end.
    async fn checkpoint(&mut self) -> Option<()> {
        if self.duties.host.clock.now() >= self.next_report {
            self.report().await;
        }
        let (view, name) = (self.duties.main.view(), self.running.key.0.clone());
        let read = move || model_view(&view).resource(Hook::KIND.byte, &name);
        let record = self.duties.host.offload(Work::Read, read).await.ok()??;
        (record.revision == self.set_at && self.duties.leads()).then_some(())
    }

    async fn report(&mut self) {
        if self.position == self.reported && self.attempts.is_empty() {
            return;
        }
        let ((name, group), attempts) = (self.running.key.clone(), std::mem::take(&mut self.attempts));
        let progress = HookProgress { name, nonce: self.hook.nonce, group, position: self.position, attempts };
        if self.duties.write(self.duties.groups.main(), Op::Delivered(Box::new(progress))).await.is_ok() {
            self.reported = self.position;
        }
        self.next_report = self.duties.host.clock.now().after(REPORT_INTERVAL.get());
    }
}
