//! What hooks need to know of the groups: where to begin, what to send next, and how much is waiting.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, MutexGuard, OnceLock};
use std::time::Duration;

use futures_util::future::try_join_all;

use crate::api::groups::replica::Question;
use crate::api::groups::{Groups, Wanted};
use crate::api::{ApiHandle, AuditRecord, ReadError, Reader, ResourceFilter};
use crate::base::limits::limits;
use crate::base::{GroupId, LogId, LogIndex};
use crate::host::{Receivers, StoreError, Work};
use crate::keys::StateView;
use crate::metrics::Metrics;
use crate::model::{AuditEvent, EventFilter, Hook, Role};

limits! {
    /// The number of events that are read at once. A revision can have more.
    STEP_EVENTS: usize = 256;
    /// The number of events that are read to count what is waiting.
    COUNTED_EVENTS_MAX: usize = 10_000;
    /// How long a scrape waits to learn which hooks its key may see.
    VISIBLE_WAIT: Duration = Duration::from_millis(500);
}

/// The label for all hooks that a key may not see. No name of a hook begins with an underscore.
const OTHER_HOOKS: &str = "_OTHER";

/// What the hooks of a node share.
#[derive(Default)]
pub(in crate::api) struct HookTable {
    receivers: OnceLock<Arc<dyn Receivers>>,
    /// For each hook and group that this node serves, the number of failed attempts since the last delivery.
    failures: std::sync::Mutex<BTreeMap<(String, GroupId), u32>>,
}

/// The next revisions for a hook.
pub struct Pending {
    /// The events of each. None is empty.
    pub revisions: Vec<Vec<AuditEvent>>,
    /// The last revision that was looked at. `None` if there was none.
    pub end: Option<LogId>,
    /// The last entry in the state that was read.
    pub applied: Option<LogId>,
}

/// Reads whole revisions after a position, until it has seen at least so many events.
fn pending(view: &StateView, filter: &EventFilter, position: LogId, count: usize) -> Result<Pending, StoreError> {
    let mut after = position.index;
    // The backup of this group may end before the position, and its indexes are then used again.
    if let Some(restored) = view.summary().restored.filter(|restored| *restored < after)
        && view.term_at(restored.next())?.is_some_and(|term| term > position.term)
    {
        after = restored;
    }
    let (mut events, mut after): (Vec<AuditEvent>, _) = (Vec::new(), (after, u32::MAX));
    loop {
        let step = view.audit_after(Some(after), STEP_EVENTS.get())?;
        let Some(last) = step.last().map(|last| last.id) else { break };
        after = (last.revision.index, last.n);
        events.extend(step);
        if events.len() >= count && events[0].id.revision != last.revision {
            events.retain(|event| event.id.revision != last.revision);
            break;
        }
    }
    let end = events.last().map(|last| last.id.revision);
    // Group 0 delivers the event of a split.
    events.retain(|event| filter.matches(event) && event.id.revision.group() == view.group());
    let revisions = events.chunk_by(|one, next| one.id.revision == next.id.revision).map(<[_]>::to_vec).collect();
    Ok(Pending { revisions, end, applied: view.applied() })
}

impl ApiHandle {
    /// What a hook has to deliver next in this group.
    pub async fn pending_events(&self, filter: EventFilter, position: LogId) -> Result<Pending, ReadError> {
        self.read_pending(filter, position, STEP_EVENTS.get()).await
    }

    pub(in crate::api) async fn lag(&self, filter: EventFilter, position: LogId) -> Result<u64, ReadError> {
        Ok(self.read_pending(filter, position, COUNTED_EVENTS_MAX.get()).await?.revisions.len() as u64)
    }

    async fn read_pending(&self, filter: EventFilter, position: LogId, count: usize) -> Result<Pending, ReadError> {
        let view = self.view()?;
        Ok(self.shared.host.offload(Work::Read, move || pending(&view, &filter, position, count)).await?)
    }
}

impl Groups {
    /// Lets hooks call receivers. Without it, they are off.
    pub fn set_receivers(&self, receivers: Arc<dyn Receivers>) {
        self.table().hooks.receivers.get_or_init(|| receivers);
    }

    pub fn receivers(&self) -> Option<&dyn Receivers> {
        self.table().hooks.receivers.get().map(|receivers| &**receivers)
    }

    /// The failed attempts since the last delivery, for each hook and group that this node serves.
    pub fn hook_failures(&self) -> MutexGuard<'_, BTreeMap<(String, GroupId), u32>> {
        self.table().hooks.failures.lock().expect("no holder of this lock can panic")
    }

    /// The failures of hooks, as one scrape sees them. Hooks that it may not see are summed under one label, so that an
    /// alert still fires. Without a reader, those are all.
    pub(crate) async fn hook_metrics(&self, reader: Option<&Reader<'_>>) -> Metrics {
        let failures = self.hook_failures().clone();
        let sees_all = reader.is_some_and(|reader| reader.grants().require(Role::Admin, None).is_ok());
        let mut visible = Vec::new();
        if let Some(reader) = reader.filter(|reader| reader.grants().allow_somewhere(Role::Admin))
            && !sees_all
            && !failures.is_empty()
        {
            let hooks = reader.resources::<Hook>(ResourceFilter::default(), None, usize::MAX);
            let hooks = self.host().until(self.host().clock.now().after(VISIBLE_WAIT.get()), hooks).await;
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

    /// See [`View::restored`](crate::model::View::restored), of group 0.
    pub fn restored(&self) -> Option<LogIndex> {
        self.main.shared.backend.state.view().summary().restored
    }

    /// The newest entry of each group. A new hook begins there.
    pub async fn heads(&self) -> Result<BTreeMap<GroupId, LogId>, ReadError> {
        let newest = Wanted { linearizable: true, ..Wanted::default() };
        let main = self.head(GroupId::MAIN, &newest).await?;
        let others = BTreeSet::from_iter(self.registry().groups.keys().copied());
        let heads = try_join_all(others.iter().map(|group| self.head(*group, &newest))).await?;
        Ok(others.into_iter().zip(heads).chain([(GroupId::MAIN, main)]).collect())
    }

    /// The number of revisions that a hook has not delivered yet.
    pub async fn hook_lag(&self, hook: &Hook) -> Result<u64, ReadError> {
        let (registry, any) = (self.registry(), Wanted::default());
        let ask = |group| self.ask::<u64>(group, &any, Question::Lag(hook.filter.clone(), hook.position(group)));
        Ok(try_join_all(registry.ids().map(ask)).await?.into_iter().sum())
    }

    /// Adds the values to events of a replica, if they are kept and fit on a page.
    pub async fn with_values(&self, replica: &ApiHandle, events: &[AuditEvent]) -> Result<Vec<AuditRecord>, ReadError> {
        let mut records = replica.audit_values(events.to_vec()).await?;
        self.add_moved_values(&self.registry(), &mut records).await?;
        let rest = events[records.len()..].iter().cloned();
        records.extend(rest.map(|event| AuditRecord { event, old_value: None, new_value: None }));
        Ok(records)
    }
}
