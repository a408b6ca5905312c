//! What hooks need to know of the groups: where to begin, what to send next, and how much is waiting.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, MutexGuard, OnceLock};
use std::time::Duration;

use futures_util::future::try_join_all;

use crate::api::groups::inherited::Inheritors;
use crate::api::groups::replica::Question;
use crate::api::groups::{Groups, Wanted};
use crate::api::{ApiHandle, AuditRecord, Found, Moment, ReadError, Reader, ResourceFilter, ResourceQuery};
use crate::apply::model_view;
use crate::base::limits::limits;
use crate::base::{GroupId, LogId, LogIndex};
use crate::host::{Receivers, StoreError, Work};
use crate::keys::StateView;
use crate::metrics::Metrics;
use crate::model::{ApiKeyName, AuditEvent, Entry, EventFilter, Grants, Hook, Inheritance, Namespace, Role};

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

/// The next whole revisions after a position, for all hooks that are there.
pub(crate) struct NewEvents {
    events: Vec<AuditEvent>,
    /// Their namespaces that may have had heirs.
    parents: BTreeSet<Namespace>,
    /// See [`Pending`].
    pub end: Option<LogId>,
    pub applied: Option<LogId>,
    /// Whether there are no further events.
    pub is_all: bool,
}

impl NewEvents {
    fn inheritable<'a>(&'a self, filter: &'a EventFilter) -> impl Iterator<Item = &'a AuditEvent> {
        let of_parents =
            self.events.iter().filter(|it| it.namespace.as_ref().is_some_and(|it| self.parents.contains(it)));
        of_parents.filter(|it| it.is_inheritable() && filter.has_action(it.action.as_str()) && !filter.matches(it))
    }

    /// False if a hook gets none of them.
    pub fn may_concern(&self, filter: &EventFilter, is_effective: bool) -> bool {
        self.events.iter().any(|event| filter.matches(event))
            || (is_effective && self.inheritable(filter).next().is_some())
    }

    fn select(&self, is_wanted: impl Fn(&AuditEvent) -> bool) -> Vec<Vec<AuditEvent>> {
        let events = Vec::from_iter(self.events.iter().filter(|event| is_wanted(event)).cloned());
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
    let (mut parents, are_current) = (BTreeSet::new(), is_all && !events.iter().any(AuditEvent::is_of_parents));
    for namespace in BTreeSet::from_iter(events.iter().filter_map(|event| event.namespace.as_ref())) {
        if !are_current || !view.owns(namespace) || !Inheritance::children(&model_view(view), namespace, 1)?.is_empty()
        {
            parents.insert(namespace.clone());
        }
    }
    Ok(NewEvents { events, parents, end, applied: view.applied(), is_all })
}

impl ApiHandle {
    /// What a hook has to deliver next in this group, without what its namespaces inherit.
    pub async fn pending_events(&self, filter: EventFilter, position: LogId) -> Result<Pending, ReadError> {
        let new = self.new_events(position).await?;
        Ok(Pending { revisions: new.select(|event| filter.matches(event)), end: new.end, applied: new.applied })
    }

    pub(crate) async fn new_events(&self, position: LogId) -> Result<NewEvents, ReadError> {
        self.read_events(position, STEP_EVENTS.get()).await
    }

    async fn read_events(&self, position: LogId, count: usize) -> Result<NewEvents, ReadError> {
        let view = self.view()?;
        Ok(self.shared.host.offload(Work::Read, move || new_events(&view, position, count)).await?)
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

    /// The hooks that the principal of an API key has set last, as far as this node knows and these grants may see.
    pub(crate) async fn hooks_of_key(&self, name: &ApiKeyName, grants: Arc<Grants>) -> Vec<String> {
        let principal = self.main.view().ok().and_then(|view| Some(view.api_keys().get(name)?.principal.clone()));
        let all = self.main.resources(ResourceQuery::all::<Hook>(grants, usize::MAX)).await.unwrap_or_default().1.found;
        let is_own =
            |found: &&Found| matches!(found, Found::Record(hook) if Some(&hook.updated_by) == principal.as_ref());
        all.iter().filter(is_own).map(|hook| hook.name().to_owned()).collect()
    }

    /// The newest entry of each group. A new hook begins there.
    pub async fn heads(&self) -> Result<BTreeMap<GroupId, LogId>, ReadError> {
        let newest = Wanted { linearizable: true, ..Wanted::default() };
        let main = self.head(GroupId::MAIN, &newest).await?;
        let others = BTreeSet::from_iter(self.registry().groups.keys().copied());
        let heads = try_join_all(others.iter().map(|group| self.head(*group, &newest))).await?;
        Ok(others.into_iter().zip(heads).chain([(GroupId::MAIN, main)]).collect())
    }

    /// The events of each message that a hook gets.
    pub(crate) async fn messages(
        &self,
        new: &NewEvents,
        filter: &EventFilter,
        is_effective: bool,
    ) -> Result<Vec<Vec<AuditEvent>>, ReadError> {
        let mut inherited = BTreeSet::new();
        if let Some(top) = filter.namespace.clone().filter(|_| is_effective) {
            let events = Vec::from_iter(new.inheritable(filter).cloned());
            inherited = self.inherited_events(&Inheritors::Within(top), &events).await?;
        }
        Ok(new.select(|event| filter.matches(event) || inherited.contains(&event.id)))
    }

    pub(in crate::api) async fn lag(
        &self,
        replica: &ApiHandle,
        filter: &EventFilter,
        is_effective: bool,
        position: LogId,
    ) -> Result<u64, ReadError> {
        let new = replica.read_events(position, COUNTED_EVENTS_MAX.get()).await?;
        Ok(self.messages(&new, filter, is_effective).await?.len() as u64)
    }

    /// The number of revisions that a hook has not delivered yet.
    pub async fn hook_lag(&self, hook: &Hook) -> Result<u64, ReadError> {
        self.lag_in_all_groups(hook, false).await
    }

    pub(crate) async fn lag_in_all_groups(&self, hook: &Hook, is_effective: bool) -> Result<u64, ReadError> {
        let (registry, any) = (self.registry(), Wanted::default());
        let question = if is_effective { Question::EffectiveLag } else { Question::Lag };
        let ask = |group| self.ask::<u64>(group, &any, question(hook.filter.clone(), hook.position(group)));
        Ok(try_join_all(registry.ids().map(ask)).await?.into_iter().sum())
    }

    /// Like [`Groups::with_values`], without any value of an entry that is a secret now. Also returns whether other
    /// values are missing.
    pub(crate) async fn with_public_values(
        &self,
        replica: &ApiHandle,
        events: &[AuditEvent],
    ) -> Result<(Vec<AuditRecord>, bool), ReadError> {
        let (mut records, mut is_trimmed, any) = (self.with_values(replica, events).await?, false, Wanted::default());
        for AuditRecord { event, old_value, new_value } in &mut records {
            let Some(name) = event.namespace.as_ref().zip(event.key.as_ref()).filter(|_| event.is_inheritable()) else {
                continue;
            };
            let is_secret = |entry: Entry| entry.content.is_sealed && !entry.content.is_erased();
            if self.entry(name, (None, false), &any).await?.value.is_some_and(is_secret) {
                (*old_value, *new_value) = (None, None);
                continue;
            }
            for (revision, value) in
                [(event.old_revision, old_value), (event.new_digest.map(|_| event.id.revision), new_value)]
            {
                if let (Some(revision), None, false) = (revision, value, is_trimmed) {
                    let then = self.entry(name, (Some(Moment::Revision(revision)), false), &any).await;
                    is_trimmed = !then.is_ok_and(|then| then.value.is_some_and(is_secret));
                }
            }
        }
        Ok((records, is_trimmed))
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
