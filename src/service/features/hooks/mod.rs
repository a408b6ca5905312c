//! Hooks send audit events to receivers. `model/` has their replicated state.
//!
//! | file | content |
//! |---|---|
//! | here | what hooks need to know of the groups: where to begin, what to send next, and how much is waiting |
//! | `deliveries` | the tasks of a leader that send the events in order |
//! | `message`, `slack` | the two formats of a message, and its signature |
//! | `credentials` | encrypts the URL and the signing secrets |

pub(crate) mod credentials;
pub mod deliveries;
mod message;
mod slack;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, GroupId, LogId, LogIndex};
use confman_core::host::{Receivers, StoreError, Work};
use confman_core::metrics::{LocalAlarm, Metrics, Subject};
use confman_core::model::{AuditEvent, Entry, EventFilter, Hook, Inheritance, Namespace, Role};
use confman_storage::apply::model_view;
use confman_storage::audit::{AuditRecord, AuditValue};
use confman_storage::keys::StateView;
use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};

pub use self::message::{Message, OFF, secret_text, send_message};
use crate::features::{Reader, ResourceFilter};
use crate::replica::{ApiHandle, Moment, ReadError};
use crate::routing::Wanted;
use crate::routing::audit::{AuditLog, audit_values};
use crate::routing::gateway::Gateway;
use crate::routing::inherited::{InheritedEvents, Inheritors};
use crate::routing::locator::Locator;
use crate::routing::read::EntryReads;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving};

limits! {
    /// With the pauses between them, so many failures of one message take some minutes.
    ALARM_AFTER_FAILURES: u32 = 10;
    /// The number of events that are read at once. A revision can have more.
    STEP_EVENTS: usize = 256;
    /// The number of events that are read to count what is waiting.
    COUNTED_EVENTS_MAX: usize = 10_000;
    /// How long a scrape waits to learn which hooks its key may see.
    VISIBLE_WAIT: Duration = Duration::from_millis(500);
}

/// The label for all hooks that a key may not see. No name of a hook begins with an underscore.
const OTHER_HOOKS: &str = "_OTHER";

/// The next whole revisions after a position, for all hooks that are there.
pub struct NewEvents {
    events: Vec<AuditEvent>,
    /// Their namespaces that may have had descendants.
    parents: BTreeSet<Namespace>,
    /// The last revision that was looked at. `None` if there was none.
    pub end: Option<LogId>,
    /// The last entry in the state that was read.
    pub applied: Option<LogId>,
    /// Whether there are no further events.
    pub is_all: bool,
}

impl NewEvents {
    fn inheritable<'a>(&'a self, filter: &'a EventFilter) -> impl Iterator<Item = &'a AuditEvent> {
        let of_parents = self
            .events
            .iter()
            .filter(|event| event.namespace.as_ref().is_some_and(|namespace| self.parents.contains(namespace)));
        of_parents.filter(|event| {
            event.is_inheritable() && filter.has_action(event.action.as_str()) && !filter.matches(event)
        })
    }

    /// False if a hook gets none of them.
    pub fn may_concern(&self, filter: &EventFilter, is_effective: bool) -> bool {
        self.events.iter().any(|event| filter.matches(event))
            || (is_effective && self.inheritable(filter).next().is_some())
    }

    pub fn select(&self, is_wanted: impl Fn(&AuditEvent) -> bool) -> Vec<Vec<AuditEvent>> {
        let events: Vec<_> = self.events.iter().filter(|event| is_wanted(event)).cloned().collect();
        events.chunk_by(|one, next| one.id.revision == next.id.revision).map(<[_]>::to_vec).collect()
    }
}

/// Reads whole revisions after a position, until it has seen at least so many events.
fn new_events(view: &StateView, position: LogId, count: usize) -> Result<NewEvents, StoreError> {
    let mut after = position.index;
    // The backup of this group may end before the position, and its indexes are then used again.
    if let Some(restored) = view.summary().restored.filter(|restored| *restored < after)
        && view.term_at(restored.next())?.is_some_and(|term| term > position.term)
    {
        after = restored;
    }
    let (mut events, mut after): (Vec<AuditEvent>, _) = (Vec::new(), (after, u32::MAX));
    let is_all = loop {
        let step = view.audit_after(Some(after), STEP_EVENTS.get())?;
        let Some(last) = step.last().map(|last| last.id) else { break true };
        after = (last.revision.index, last.n);
        events.extend(step);
        if events.len() >= count && events[0].id.revision != last.revision {
            events.retain(|event| event.id.revision != last.revision);
            break false;
        }
    };
    let end = events.last().map(|last| last.id.revision);
    // Group 0 delivers the event of a split.
    events.retain(|event| event.id.revision.group() == view.group());
    // A new namespace has had no parents before, so it has left none.
    let moved = events.iter().filter(|event| event.is_of_parents() && event.old_digest.is_some());
    let moved: BTreeSet<_> = moved.filter_map(|event| event.namespace.as_ref()).collect();
    let mut parents = BTreeSet::new();
    for namespace in events.iter().filter_map(|event| event.namespace.as_ref()).collect::<BTreeSet<_>>() {
        let may_have_lost_child = !is_all || moved.iter().any(|other| *other != namespace);
        if may_have_lost_child
            || !view.owns(namespace)
            || !Inheritance::children_of(&model_view(view), namespace, 1)?.is_empty()
        {
            parents.insert(namespace.clone());
        }
    }
    Ok(NewEvents { events, parents, end, applied: view.applied(), is_all })
}

/// The settings of a node for hooks.
#[derive(Default)]
pub struct HookOptions {
    /// Without them, hooks are off.
    pub receivers: Option<Arc<dyn Receivers>>,
    /// The URL of the console, for links in messages.
    pub console_page: Option<String>,
}

/// Reads the events for hooks, and counts their failures.
pub struct Hooks {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
    entries: Arc<EntryReads>,
    audit: Arc<AuditLog>,
    inherited: Arc<InheritedEvents>,
    options: HookOptions,
    /// For each hook and group that this node serves, the number of failed attempts since the last delivery. A check
    /// reads it and must not wait, hence the lock.
    failures: Mutex<BTreeMap<(String, GroupId), u32>>,
    /// The number of paused hooks, if this node leads group 0.
    paused: AtomicUsize,
}

impl Hooks {
    pub(crate) fn new(
        groups: &Arc<Locator>,
        gateway: &Arc<Gateway>,
        entries: &Arc<EntryReads>,
        audit: &Arc<AuditLog>,
        inherited: &Arc<InheritedEvents>,
        options: HookOptions,
    ) -> Arc<Hooks> {
        Arc::new(Hooks {
            groups: groups.clone(),
            gateway: gateway.clone(),
            entries: entries.clone(),
            audit: audit.clone(),
            inherited: inherited.clone(),
            options,
            failures: Mutex::default(),
            paused: AtomicUsize::default(),
        })
    }

    /// The URL of the console, for links in messages.
    pub fn console_page(&self) -> Option<String> {
        self.options.console_page.clone()
    }

    pub fn receivers(&self) -> Option<&dyn Receivers> {
        self.options.receivers.as_deref()
    }

    /// The failed attempts since the last delivery, for each hook and group that this node serves.
    pub fn hook_failures(&self) -> MutexGuard<'_, BTreeMap<(String, GroupId), u32>> {
        self.failures.lock().expect("no holder of this lock can panic")
    }

    pub fn publish_paused(&self, count: usize) {
        self.paused.store(count, Ordering::Relaxed);
    }

    /// They name no hook, because all readers see them.
    pub(super) fn alarms(&self) -> Vec<LocalAlarm> {
        self.paused_alarm().into_iter().chain(self.failing_alarm()).collect()
    }

    fn failing_alarm(&self) -> Option<LocalAlarm> {
        let has_one = self.hook_failures().values().any(|failures| *failures >= ALARM_AFTER_FAILURES.get());
        let detail = "cannot deliver the events of a hook, and keeps trying. `confman hook list` shows which one";
        has_one.then(|| LocalAlarm::new(AlarmName::HooksFailing, detail))
    }

    fn paused_alarm(&self) -> Option<LocalAlarm> {
        let count = Some(self.paused.load(Ordering::Relaxed)).filter(|count| *count > 0)?;
        let detail = format!(
            "the restore has paused {count} of the hooks, and they send nothing. `confman hook list` shows them: set each \
             one again, or delete it"
        );
        Some(LocalAlarm::new(AlarmName::HooksPaused, detail).about(Subject::Cluster))
    }

    /// The failures of hooks, as one scrape sees them. Hooks that it may not see are summed under one label, so that an
    /// alert still fires. Without a reader, those are all.
    pub async fn hook_metrics(&self, reader: Option<&Reader<'_>>) -> Metrics {
        let failures = self.hook_failures().clone();
        let sees_all = reader.is_some_and(|reader| reader.grants().require(Role::Admin, None).is_ok());
        let mut visible = Vec::new();
        if let Some(reader) = reader.filter(|reader| reader.grants().allow_somewhere(Role::Admin))
            && !sees_all
            && !failures.is_empty()
        {
            let hooks = reader.resources::<Hook>(ResourceFilter::default(), None, usize::MAX);
            let hooks = self.groups.host().until(self.groups.host().clock.now().after(VISIBLE_WAIT.get()), hooks).await;
            visible = hooks.and_then(Result::ok).map(|(_, page)| page.found).unwrap_or_default();
        }
        let mut sums = BTreeMap::<String, f64>::new();
        for ((hook, _), count) in failures {
            let is_visible = sees_all || visible.iter().any(|found| found.name() == hook);
            *sums.entry(if is_visible { hook } else { OTHER_HOOKS.to_owned() }).or_default() += f64::from(count);
        }
        let metrics = Metrics::default();
        metrics.register(move |report| {
            report.gauges(
                "confman_hook_failures",
                "Failed attempts of a hook since its last delivery, in the groups that this node leads.",
                sums.iter().map(|(hook, count)| ([("hook", hook.as_str())], *count)),
            )
        });
        metrics
    }

    /// See [`View::restored`](confman_core::model::View::restored), of group 0.
    pub fn restored(&self) -> Option<LogIndex> {
        self.groups.main().shared.backend.state.view().summary().restored
    }

    /// The newest entry of each group. A new hook begins there.
    pub async fn heads(&self) -> Result<BTreeMap<GroupId, LogId>, ReadError> {
        let newest = Wanted { linearizable: true, ..Wanted::default() };
        let main = self.gateway.head(GroupId::MAIN, &newest).await?;
        let others: BTreeSet<_> = self.groups.registry().groups.keys().copied().collect();
        let heads = try_join_all(others.iter().map(|group| self.gateway.head(*group, &newest))).await?;
        Ok(others.into_iter().zip(heads).chain([(GroupId::MAIN, main)]).collect())
    }

    /// The events of each message that a hook gets.
    pub async fn messages(
        &self,
        new: &NewEvents,
        filter: &EventFilter,
        is_effective: bool,
    ) -> Result<Vec<Vec<AuditEvent>>, ReadError> {
        let mut inherited = BTreeSet::new();
        if let Some(top) = filter.namespace.clone().filter(|_| is_effective) {
            let events: Vec<_> = new.inheritable(filter).cloned().collect();
            inherited = self.inherited.inherited_events(&Inheritors::Within(top), &events, &Wanted::default()).await?;
        }
        Ok(new.select(|event| filter.matches(event) || inherited.contains(&event.id)))
    }

    async fn lag(
        &self,
        replica: &ApiHandle,
        filter: &EventFilter,
        is_effective: bool,
        position: LogId,
    ) -> Result<u64, ReadError> {
        let new = read_events(replica, position, COUNTED_EVENTS_MAX.get()).await?;
        Ok(self.messages(&new, filter, is_effective).await?.len() as u64)
    }

    /// The number of revisions that a hook has not delivered yet.
    pub async fn lag_in_all_groups(&self, hook: &Hook, is_effective: bool) -> Result<u64, ReadError> {
        let registry = self.groups.registry();
        let any = &Wanted::default();
        let ask = |group| {
            let lag = HookLag { filter: hook.filter.clone(), position: hook.position(group) };
            async move {
                if is_effective {
                    self.gateway.ask_with(self, group, any, EffectiveHookLag { lag }).await
                } else {
                    self.gateway.ask_with(self, group, any, lag).await
                }
            }
        };
        Ok(try_join_all(registry.ids().map(ask)).await?.into_iter().sum())
    }

    /// Like [`Hooks::with_values`], without any earlier value of a secret. Also returns whether other
    /// values are missing.
    pub async fn with_public_values(
        &self,
        replica: &ApiHandle,
        events: &[AuditEvent],
    ) -> Result<(Vec<AuditRecord>, bool), ReadError> {
        let mut records = self.with_values(replica, events).await?;
        let mut is_trimmed = false;
        let any = Wanted::default();
        for AuditRecord { event, old_value, new_value } in &mut records {
            let Some(name) = event.namespace.as_ref().zip(event.key.as_ref()).filter(|_| event.is_inheritable()) else {
                continue;
            };
            let is_secret = |entry: Entry| entry.content.is_sealed && !entry.content.is_erased();
            let is_secret_now = self.entries.entry(name, (None, false), &any).await?.value.is_some_and(is_secret);
            for (revision, value) in
                [(event.old_revision, old_value), (event.new_digest.map(|_| event.id.revision), new_value)]
            {
                match (revision, &*value) {
                    (_, AuditValue::Concealed(_)) => *value = AuditValue::Absent,
                    (_, AuditValue::Plain(_)) if is_secret_now => *value = AuditValue::Absent,
                    (Some(revision), AuditValue::Absent) if !is_secret_now && !is_trimmed => {
                        let then = self.entries.entry(name, (Some(Moment::Revision(revision)), false), &any).await;
                        is_trimmed = !then.is_ok_and(|then| then.value.is_some_and(is_secret));
                    }
                    _ => {}
                }
            }
        }
        Ok((records, is_trimmed))
    }

    /// Adds the values to events of a replica, if they are kept and fit on a page.
    pub async fn with_values(&self, replica: &ApiHandle, events: &[AuditEvent]) -> Result<Vec<AuditRecord>, ReadError> {
        let mut records = audit_values(replica, events.to_vec()).await?;
        self.audit.add_moved_values(&self.groups.registry(), &mut records, &Wanted::default()).await?;
        let rest = events[records.len()..].iter().cloned();
        records.extend(rest.map(AuditRecord::bare));
        Ok(records)
    }

    /// The next revisions of a replica after a position.
    pub async fn new_events(replica: &ApiHandle, position: LogId) -> Result<NewEvents, ReadError> {
        read_events(replica, position, STEP_EVENTS.get()).await
    }
}

async fn read_events(replica: &ApiHandle, position: LogId, count: usize) -> Result<NewEvents, ReadError> {
    let view = replica.view()?;
    Ok(replica.shared.host.offload(Work::Read, move || new_events(&view, position, count)).await?)
}

/// Requests the number of revisions after a position that a hook has to deliver.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct HookLag {
    filter: EventFilter,
    position: LogId,
}

impl Rpc<Hooks> for HookLag {
    const KIND: RpcKind = RpcKind::Lag;
    type Response = u64;

    async fn serve(self, on: Serving<'_, Hooks>) -> Served<Self::Response> {
        Ok(Encoded::new(&on.state.lag(on.replica, &self.filter, false, self.position).await?))
    }
}

/// Like [`HookLag`], with inherited events.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct EffectiveHookLag {
    lag: HookLag,
}

impl Rpc<Hooks> for EffectiveHookLag {
    const KIND: RpcKind = RpcKind::EffectiveLag;
    type Response = u64;

    async fn serve(self, on: Serving<'_, Hooks>) -> Served<Self::Response> {
        Ok(Encoded::new(&on.state.lag(on.replica, &self.lag.filter, true, self.lag.position).await?))
    }
}
