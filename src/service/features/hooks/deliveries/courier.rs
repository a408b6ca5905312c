//! Delivers the messages of one hook, in their order.

use std::sync::Arc;
use std::time::Duration;

use confman_core::base::LogId;
use confman_core::base::limits::limits;
use confman_core::host::Work;
use confman_core::model::{AuditEvent, Hook, HookFormat, Record, Resource, View};
use confman_storage::apply::model_view;
use confman_storage::audit::AuditRecord;

use super::{Deliveries, Served};
use crate::features::Hooks;
use crate::features::duties::{CHECK_INTERVAL, Duties};
use crate::features::hooks::{self, Message};

limits! {
    /// The pause after a failure. It doubles with each further one.
    pub(super) BACKOFF_MIN: Duration = Duration::from_secs(1);
    BACKOFF_MAX: Duration = Duration::from_secs(300);
    /// The longest pause that a receiver can ask for with `Retry-After`.
    RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);
    /// The size of the parts of a message that is too large. Each further refusal halves it.
    PART_BYTES: usize = 64 << 10;
    /// Some receivers close the connection instead of responding with 413. After so many failures, that is assumed.
    SILENT_FAILURES_MAX: u32 = 3;
}

/// It ends when all is delivered, when its hook is set again or deleted, or when this node loses the leadership.
pub(super) struct Courier {
    deliveries: Arc<Deliveries>,
    record: Record,
    hook: Hook,
    position: LogId,
}

/// How the attempts to send one message have ended.
enum Sent {
    Delivered,
    /// With the size of each event.
    TooLarge(Vec<usize>),
}

impl Courier {
    pub fn new(deliveries: Arc<Deliveries>, record: Record, position: LogId) -> Courier {
        Courier { deliveries, hook: record.body(), record, position }
    }

    pub async fn run(mut self) {
        if self.serve().await.is_none() {
            self.deliveries.duties.host.sleep(CHECK_INTERVAL.get()).await;
        }
        self.update(|served| served.has_courier = false);
    }

    fn update(&self, change: impl FnOnce(&mut Served)) {
        change(self.deliveries.served().get_mut(&self.record.id.name).expect("a hook with a courier stays"));
    }

    fn advance(&mut self, position: LogId) {
        self.position = position;
        self.update(|served| served.progress.position = position);
    }

    async fn serve(&mut self) -> Option<()> {
        let Duties { api, services, .. } = self.deliveries.duties.clone();
        let is_effective = self.record.body::<Hook>().is_effective.is_some();
        loop {
            let new = Hooks::new_events(&api, self.position).await.ok()?;
            self.checkpoint().await?;
            let messages = services.hooks.messages(&new, &self.hook.filter, is_effective).await.ok()?;
            for events in &messages {
                self.deliver(events).await?;
                self.advance(events[0].id.revision);
            }
            self.advance(new.end.unwrap_or(self.position));
            if messages.is_empty() && new.is_all {
                return Some(());
            }
        }
    }

    /// Sends a revision whole, or else in ever smaller parts. Smaller ones begin again with the first event.
    async fn deliver(&self, events: &[AuditEvent]) -> Option<()> {
        let Sent::TooLarge(sizes) = self.send(events, None).await? else { return Some(()) };
        let mut bytes_max = PART_BYTES.get().min(sizes.iter().sum::<usize>() / 2);
        'again: loop {
            let parts = split(events, &sizes, bytes_max);
            for (number, part) in (1..).zip(&parts) {
                if let Sent::TooLarge(_) = self.send(part, Some((number, parts.len()))).await? {
                    bytes_max /= 2;
                    continue 'again;
                }
            }
            return Some(());
        }
    }

    /// Repeats a message until its receiver accepts it. A single event that is too large loses its values.
    async fn send(&self, events: &[AuditEvent], part: Option<(usize, usize)>) -> Option<Sent> {
        let Duties { host, api, services, .. } = &self.deliveries.duties;
        let revision = events[0].id.revision;
        let name = &self.record.id.name;
        let mut has_values = self.hook.has_values;
        let mut failures = 0;
        let mut backoff = BACKOFF_MIN.get();
        loop {
            self.checkpoint().await?;
            let (records, is_trimmed) = match has_values {
                true => services.hooks.with_public_values(api, events).await.ok()?,
                false => (events.iter().cloned().map(AuditRecord::bare).collect(), self.hook.has_values),
            };
            let sizes: Vec<_> = records.iter().map(AuditRecord::bytes).collect();
            let console_page = services.hooks.console_page();
            let message = Message { revision, records, part, is_trimmed, console_page, level: api.level() };
            let is_large = message.bytes() > PART_BYTES.get() && self.hook.format == HookFormat::Json;
            let hook = services.hook_credentials.open_hook(&self.record).await;
            let (attempt, retry_after) = hooks::send_message(host, services.hooks.receivers(), hook, message).await;
            failures = if attempt.is_delivered() { 0 } else { failures + 1 };
            services.hooks.hook_failures().insert((name.clone(), revision.group()), failures);
            let is_refused = attempt.result == Ok(413);
            let result = attempt.result.clone();
            self.update(|served| attempt.add_to(&mut served.progress.attempts));
            if failures == 0 {
                return Some(Sent::Delivered);
            }
            if events.len() > 1
                && (is_refused || (is_large && result.is_err() && failures >= SILENT_FAILURES_MAX.get()))
            {
                return Some(Sent::TooLarge(sizes));
            }
            if is_refused && std::mem::take(&mut has_values) {
                continue;
            }
            if backoff == BACKOFF_MIN.get() {
                let host = &self.hook.url;
                tracing::warn!(hook = name, %host, ?result, "a hook fails: its events wait, and are sent again");
            }
            let again = host.clock.now().after(retry_after.unwrap_or_default().min(RETRY_AFTER_MAX.get()).max(backoff));
            backoff = BACKOFF_MAX.get().min(backoff * 2);
            while host.clock.now() < again {
                self.checkpoint().await?;
                host.clock.sleep_until(again.min(host.clock.now().after(CHECK_INTERVAL.get()))).await;
            }
        }
    }

    /// `None` if this task must end. That includes a message that an admin has skipped.
    async fn checkpoint(&self) -> Option<()> {
        let duties = &self.deliveries.duties;
        let view = duties.main.view();
        let name = self.record.id.name.clone();
        let read = move || model_view(&view).resource(Hook::KIND.byte, &name);
        let record = duties.host.offload(Work::Read, read).await.ok()??;
        let is_overtaken = record.body::<Hook>().position(duties.apply.group()) > self.position;
        (record.revision == self.record.revision && !is_overtaken && duties.leads()).then_some(())
    }
}

/// Each part has at least one event.
fn split<'a>(events: &'a [AuditEvent], sizes: &[usize], bytes_max: usize) -> Vec<&'a [AuditEvent]> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut bytes = 0;
    for (n, size) in sizes.iter().enumerate() {
        if n > start && bytes + size > bytes_max {
            parts.push(&events[start..n]);
            (start, bytes) = (n, 0);
        }
        bytes += size;
    }
    parts.push(&events[start..]);
    parts
}
