//! The leader of group 0 encrypts the credentials of older hooks, and tells deleted ones of their end.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogIndex, Pauses};
use confman_core::host::Work;
use confman_core::model::{EndedHook, Hook, Op, Record};
use confman_storage::audit::AuditRecord;

use super::courier::BACKOFF_MIN;
use crate::features::duties::{CHECK_INTERVAL, Duties};
use crate::features::hooks::{self, Message};

limits! {
    /// A hook is often deleted because its receiver is gone.
    LAST_MESSAGE_ATTEMPTS: usize = 4;
    /// The longest pause while its record cannot be deleted, as on a full disk.
    DELETE_RETRY_MAX: Duration = Duration::from_secs(10);
}

pub(super) async fn run(duties: Duties) {
    let (Duties { host, main, services, api, .. }, mut running) = (&duties, BTreeMap::<String, Weak<Record>>::new());
    loop {
        host.clock.sleep_until(host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        if !duties.leads() {
            continue;
        }
        running.retain(|_, task| task.strong_count() > 0);
        for ended in duties.records::<EndedHook>(main, usize::MAX).await.into_iter().flatten().map(Arc::new) {
            running.entry(ended.id.name.clone()).or_insert_with(|| {
                host.spawn("hook", end(duties.clone(), ended.clone()));
                Arc::downgrade(&ended)
            });
        }
        for record in duties.records::<Hook>(main, usize::MAX).await.into_iter().flatten() {
            if !Hook::is_paused(&record, services.hooks.restored())
                && let Some(op) = services.hook_credentials.sealing(&record).await
            {
                drop(duties.write(api, op).await);
            }
        }
    }
}

async fn end(duties: Duties, ended: Arc<Record>) {
    let Duties { host, main, services, api, .. } = &duties;
    let revision = ended.revision;
    let EndedHook(record) = ended.body();
    let view = main.view();
    let before = (LogIndex(revision.index.0 - 1), u32::MAX);
    let Ok(events) = host.offload(Work::Read, move || view.audit_after(Some(before), 1)).await else { return };
    let records = events.into_iter().map(AuditRecord::bare).collect();
    let message = Message { revision, records, ..Message::default() };
    // A restore fires nothing.
    let attempts =
        if Hook::is_paused(&ended, services.hooks.restored()) { 0 } else { LAST_MESSAGE_ATTEMPTS.get() as u32 };
    for number in 0..attempts {
        let hook = services.hook_credentials.open_hook(&record).await;
        let message = Message { level: api.level(), ..message.clone() };
        if hooks::send_message(host, services.hooks.receivers(), hook, message).await.0.is_delivered() {
            break;
        }
        host.sleep(BACKOFF_MIN.get() * (1 << number)).await;
    }
    // A new task would send the message again.
    let mut pauses = Pauses::new(CHECK_INTERVAL.get(), DELETE_RETRY_MAX.get());
    while duties.write(api, Op::delete_resource::<EndedHook>(&ended.id.name)).await.is_err() {
        host.sleep(pauses.after_failure()).await;
        let all = duties.records::<EndedHook>(main, usize::MAX).await;
        if !duties.leads() || !all.is_some_and(|all| all.contains(&ended)) {
            return;
        }
    }
}
