//! The leader of a group sends its audit events to the hooks.
//!
//! One task reads new events for all hooks, and starts a courier for each hook that they concern. Another one records the
//! positions of all in group 0 now and then. The next leader repeats what was delivered after that.

mod courier;
mod upkeep;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, LogIndex};
use confman_core::model::{Hook, HookProgress, Op, Record};

use self::courier::Courier;
use crate::features::Hooks;
use crate::features::duties::{CHECK_INTERVAL, Duties};

limits! {
    /// The time between two reports of the positions.
    REPORT_INTERVAL: Duration = Duration::from_secs(1);
    /// The pause when all is delivered, so that hooks do not read the store for each write of a busy cluster.
    IDLE_PAUSE: Duration = Duration::from_millis(40);
}

/// The hooks that a replica serves, by name.
struct Deliveries {
    duties: Duties,
    /// Each courier is a task that updates its progress here, under the lock.
    served: Mutex<BTreeMap<String, Served>>,
}

struct Served {
    /// With the attempts since the last report.
    progress: HookProgress,
    reported: LogId,
    has_courier: bool,
}

impl Drop for Deliveries {
    fn drop(&mut self) {
        self.duties.services.hooks.hook_failures().retain(|(_, group), _| *group != self.duties.apply.group());
    }
}

/// Runs for as long as its replica does.
pub async fn run(duties: Duties) {
    let this = Arc::new(Deliveries { duties, served: Mutex::default() });
    let Duties { host, apply, .. } = &this.duties;
    host.spawn("hook-positions", this.clone().report_regularly());
    if apply.group() == GroupId::MAIN {
        host.spawn("hook-upkeep", upkeep::run(this.duties.clone()));
    }
    loop {
        let next = apply.status().applied.map_or(LogIndex(0), |applied| applied.index.next());
        let hooks = this.hooks().await;
        if hooks.is_empty() {
            host.clock.sleep_until(host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        } else if this.dispatch(hooks).await {
            host.sleep(IDLE_PAUSE.get()).await;
            host.until(host.clock.now().after(CHECK_INTERVAL.get()), apply.wait_applied(next)).await;
        }
    }
}

impl Deliveries {
    fn served(&self) -> MutexGuard<'_, BTreeMap<String, Served>> {
        self.served.lock().expect("no holder of this lock can panic")
    }

    /// The hooks to serve now. Forgets the others, once they have reported.
    async fn hooks(&self) -> Vec<Record> {
        let Duties { main, services, apply, .. } = &self.duties;
        let found = if self.duties.leads() { self.duties.records::<Hook>(main, usize::MAX).await } else { None };
        let mut hooks = found.unwrap_or_default();
        let restored = main.view().summary().restored;
        let all = hooks.len();
        hooks.retain(|record| !Hook::is_paused(record, restored));
        if apply.group() == main.group() {
            services.hooks.publish_paused(all - hooks.len());
        }
        let is_served = |name: &String| hooks.binary_search_by(|record| record.id.name.cmp(name)).is_ok();
        services.hooks.hook_failures().retain(|(name, group), _| *group != apply.group() || is_served(name));
        self.served().retain(|name, hook| is_served(name) || hook.has_courier || !hook.progress.attempts.is_empty());
        hooks
    }

    /// Moves each hook that has no courier past the next events, or starts one. Returns whether those were the last ones.
    async fn dispatch(self: &Arc<Self>, hooks: Vec<Record>) -> bool {
        let Duties { host, api, services, apply, .. } = &self.duties;
        let mut is_all = true;
        let mut waiting = BTreeMap::<LogId, Vec<_>>::new();
        for record in hooks {
            let hook: Hook = record.body();
            if hook.has_reached(apply.group(), &services.groups.registry())
                && let Some(position) = self.position(&record.id.name, &hook)
            {
                waiting.entry(position).or_default().push((record, hook.filter, hook.is_effective.is_some()));
            }
        }
        let mut read = Vec::new();
        for (position, hooks) in waiting {
            read.extend(
                Hooks::new_events(api, position).await.ok().filter(|new| new.end.is_some()).map(|new| (new, hooks)),
            );
        }
        // An old filter must not pass over the events after its replacement.
        let current = if read.is_empty() { Vec::new() } else { self.hooks().await };
        let current: BTreeMap<_, _> = current.iter().map(|record| (&record.id.name, record.revision)).collect();
        for (new, hooks) in read {
            is_all &= new.is_all;
            for (record, filter, is_effective) in hooks {
                let mut all = self.served();
                let is_current = current.get(&record.id.name) == Some(&record.revision);
                let Some(served) = all.get_mut(&record.id.name).filter(|_| is_current) else { continue };
                served.has_courier = new.may_concern(&filter, is_effective);
                if served.has_courier {
                    host.spawn("hook", Courier::new(self.clone(), record, served.progress.position).run());
                } else {
                    served.progress.position = new.end.unwrap_or_default();
                }
            }
        }
        is_all
    }

    /// `None` while it has a courier.
    fn position(&self, name: &str, hook: &Hook) -> Option<LogId> {
        let group = self.duties.apply.group();
        let mut all = self.served();
        let stored = hook.position(group);
        let served = match all.entry(name.to_owned()) {
            Entry::Occupied(known) if known.get().has_courier => return None,
            Entry::Occupied(known) if known.get().progress.nonce == hook.nonce => known.into_mut(),
            other => {
                let progress = HookProgress {
                    name: name.to_owned(),
                    nonce: hook.nonce,
                    group,
                    position: stored,
                    attempts: vec![],
                };
                other.insert_entry(Served { progress, reported: stored, has_courier: false }).into_mut()
            }
        };
        self.duties.services.hooks.hook_failures().insert((name.to_owned(), group), 0);
        served.progress.position = served.progress.position.max(stored);
        Some(served.progress.position)
    }

    async fn report_regularly(self: Arc<Self>) {
        let host = &self.duties.host;
        loop {
            host.clock.sleep_until(host.clock.now().next_multiple(REPORT_INTERVAL.get())).await;
            let take = |served: &mut Served| {
                let is_due = served.progress.position != served.reported || !served.progress.attempts.is_empty();
                is_due.then(|| HookProgress {
                    attempts: std::mem::take(&mut served.progress.attempts),
                    ..served.progress.clone()
                })
            };
            let due: Vec<_> = self.served().values_mut().filter_map(take).collect();
            if !due.is_empty() {
                self.report(&due).await;
            }
        }
    }

    async fn report(&self, all: &[HookProgress]) {
        let op = match all {
            [one] => Op::Delivered(Box::new(one.clone())),
            _ => Op::DeliveredMany(all.to_vec()),
        };
        if self.duties.write(self.duties.services.main(), op).await.is_ok() {
            for progress in all {
                self.served().entry(progress.name.clone()).and_modify(|served| served.reported = progress.position);
            }
        }
    }
}
