//! A watch over the groups that its filter concerns, with one watcher and one position for each.
//!
//! The watcher of a new group starts when that of group 0 has reached the split. So the changes of a namespace stay in
//! order, and a position after a split always names the new group.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use confman_consensus::raft::Age;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, Monotonic, VersionVector};
use confman_core::model::{GroupState, Registry};
use confman_storage::watch::{Filter, Revision, Step, Watcher};
use futures_util::FutureExt;
use futures_util::future::{Either, select};
use tokio::sync::futures::OwnedNotified;
use tokio::sync::oneshot;

use super::Wanted;
use super::changes::Watches;
use super::locator::is_watched;
use crate::replica::{ReadAnswer, ReadError};

limits! {
    /// How long a watch waits for the first changes of all groups. Otherwise the long polls of a client could always
    /// end with the changes of the fastest group.
    START_WAIT: Duration = Duration::from_secs(1);
    /// The pause before a group is tried again.
    RETRY_PAUSE: Duration = Duration::from_millis(100);
    /// How often a busy watch checks whether its replicas are still the right ones.
    CHECK_INTERVAL: Duration = Duration::from_secs(1);
}

/// See the module.
pub struct GroupWatcher {
    watches: Arc<Watches>,
    filter: Filter,
    registry: Arc<Registry>,
    /// The next one to be asked first.
    parts: VecDeque<Part>,
    /// The position that the client came with.
    from: VersionVector,
    next_check: Monotonic,
}

struct Part {
    group: GroupId,
    position: LogId,
    state: PartState,
}

enum PartState {
    Idle(Watcher),
    /// A task opens the watcher or reads for it, so that the other groups go on.
    Busy(oneshot::Receiver<Result<Watcher, ReadError>>),
    Failed(ReadError),
}

impl Watches {
    /// Watches the changes after `from`. In a group that `from` does not name, the watch begins at the split if `from`
    /// is older, and otherwise now.
    pub async fn watch(
        self: &Arc<Self>,
        from: VersionVector,
        filter: Filter,
        wanted: &Wanted,
    ) -> Result<ReadAnswer<GroupWatcher>, ReadError> {
        let began = self.groups.host().clock.now();
        self.groups.learn(&from, wanted.timeout).await?;
        let registry = self.groups.registry();
        let in_main = from.get(GroupId::MAIN);
        let mut watch = GroupWatcher {
            watches: self.clone(),
            filter: filter.clone(),
            registry: registry.clone(),
            parts: VecDeque::new(),
            from,
            next_check: self.groups.host().clock.now().after(CHECK_INTERVAL.get()),
        };
        for group in registry.ids().filter(|group| watch.concerns(*group)).collect::<Vec<_>>() {
            let inherited = in_main.filter(|position| registry.is_in_history(group, *position));
            let named = watch.from.get(group).map(|position| registry.resolve(position));
            let is_further = group != GroupId::MAIN && filter.namespace.is_none();
            let part = match named {
                Some(position) if is_further => watch.open(group, position, Duration::ZERO),
                None if is_further && inherited.is_some() => continue,
                _ => {
                    // A position is more exact than the versions of a session, and needs no quorum.
                    let from = named.or(inherited);
                    if from.is_none() && filter.namespace.is_some() {
                        // A position from a history that a restore has ended must not pass for the present.
                        for version in watch.from.iter() {
                            let wanted = Wanted { versions: [version].into_iter().collect(), ..wanted.only_timeout() };
                            self.gateway.head(version.group(), &self.groups.with_time_left(&wanted, began)).await?;
                        }
                    }
                    let wanted = if from.is_some() && !wanted.linearizable { &wanted.only_timeout() } else { wanted };
                    let wanted = self.groups.with_time_left(wanted, began);
                    let mut watcher = Box::pin(self.watch_group(group, from, filter.clone(), &wanted)).await?;
                    let position = watcher.position();
                    if watcher.starts_in_store() {
                        self.unless_stalled(group, watcher.read_store()).await??;
                    }
                    Part { group, position, state: PartState::Idle(watcher) }
                }
            };
            watch.parts.push_back(part);
        }
        watch.follow_splits();
        let deadline = self.groups.host().clock.now().after(START_WAIT.get());
        for part in &mut watch.parts {
            if let PartState::Busy(opened) = &mut part.state
                && !self.contacts.is_cut_off(part.group)
                && let Some(Ok(opened)) = self.groups.host().until(deadline, opened).await
            {
                part.state = match opened {
                    Err(error) if is_final(&error) => return Err(error),
                    opened => opened.map_or_else(PartState::Failed, PartState::Idle),
                };
            }
        }
        let first = watch.position().iter().next();
        let of_main = self.groups.main().view()?.applied().filter(|_| watch.concerns(GroupId::MAIN));
        Ok(ReadAnswer { applied: of_main.or(first), value: watch })
    }

    /// Waits for a read of the store. A store that hangs stalls its replica, and the client must then go to another node.
    pub(super) async fn unless_stalled<T>(
        &self,
        group: GroupId,
        read: impl Future<Output = T> + Send,
    ) -> Result<T, ReadError> {
        let host = self.groups.host();
        let mut read = Box::pin(read);
        loop {
            if let Some(done) = host.until(host.clock.now().after(CHECK_INTERVAL.get()), read.as_mut()).await {
                return Ok(done);
            }
            if self.contacts.is_stalled(group) {
                return Err(ReadError::NoLeader);
            }
        }
    }
}

impl GroupWatcher {
    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    /// Where a new watch of one namespace begins. If a split took the namespace while it was opened, that is the split.
    pub(crate) fn start(&self) -> LogId {
        self.parts.front().map(|part| part.position).unwrap_or_default()
    }

    /// See [`Watcher::position`]. In a watch of one namespace, this is a single version.
    pub fn position(&self) -> VersionVector {
        let token = |part: &Part| {
            if self.parts.len() == 1 { part.position } else { self.registry.to_token(part.group, part.position) }
        };
        self.parts.iter().map(token).collect()
    }

    /// Whether this node may be missing changes.
    pub fn is_cut_off(&self) -> bool {
        self.deciding().any(|group| self.watches.contacts.is_cut_off(group))
    }

    /// The age of the watch. It goes on without a further group that it gets from no replica, but is then as old as that.
    pub(crate) fn age(&self) -> Age {
        let lost =
            self.parts.iter().map(|part| part.group).filter(|group| self.watches.contacts.is_out_of_reach(*group));
        Age::oldest(self.deciding().chain(lost).map(|group| self.watches.contacts.age(group)))
    }

    /// It helps to go to another node only if a fault concerns all groups of the watch, or the registry.
    fn deciding(&self) -> impl Iterator<Item = GroupId> {
        self.parts.iter().map(|part| part.group).filter(|group| self.parts.len() == 1 || *group == GroupId::MAIN)
    }

    /// See [`Watcher::next`]. Instead of waiting on a node that has stalled, it fails with [`ReadError::NoLeader`].
    pub async fn next(&mut self, deadline: Monotonic) -> Result<Option<Arc<Revision>>, ReadError> {
        let mut is_late = false;
        loop {
            let mut split = pin!(self.watches.groups.split_or_stall().clone().notified_owned());
            let mut wakeups = Vec::new();
            if let Some(revision) = self.step(&mut wakeups)? {
                return Ok(Some(revision));
            }
            if is_late {
                return Ok(None);
            }
            if self.deciding().any(|group| self.watches.contacts.is_stalled(group))
                && self.watches.groups.host().clock.now() < deadline
            {
                return Err(ReadError::NoLeader);
            }
            let woken = poll_fn(|cx| {
                let mut is_woken = split.as_mut().poll(cx).is_ready()
                    || wakeups.iter_mut().any(|wakeup| wakeup.poll_unpin(cx).is_ready());
                for part in &mut self.parts {
                    if let PartState::Busy(done) = &mut part.state
                        && let Poll::Ready(done) = done.poll_unpin(cx)
                    {
                        part.state =
                            done.unwrap_or(Err(ReadError::Stopping)).map_or_else(PartState::Failed, PartState::Idle);
                        is_woken = true;
                    }
                }
                if is_woken { Poll::Ready(()) } else { Poll::Pending }
            });
            self.watches.groups.host().until(deadline, woken).await;
            is_late = self.watches.groups.host().clock.now() >= deadline;
        }
    }

    /// The next revision for a page that already has one. A client derives the positions within a page from the one
    /// that it sent, so there is none if that lacks a group.
    pub fn next_ready(&mut self) -> Option<Arc<Revision>> {
        for _ in 0..self.parts.len() {
            if self.parts.len() > 1 && self.parts.iter().any(|part| self.from.get(part.group).is_none()) {
                return None;
            }
            self.parts.rotate_left(1);
            if let Some(Part { state: PartState::Idle(watcher), position, .. }) = self.parts.back_mut() {
                let next = watcher.next_ready();
                *position = watcher.position();
                self.follow_splits();
                if next.is_some() {
                    return next;
                }
            }
        }
        None
    }

    /// Asks each part once, until one has a revision.
    fn step(&mut self, wakeups: &mut Vec<Pin<Box<OwnedNotified>>>) -> Result<Option<Arc<Revision>>, ReadError> {
        self.follow_splits();
        let mut next = Ok(None);
        let now = self.watches.groups.host().clock.now();
        if now >= self.next_check {
            self.next_check = now.after(CHECK_INTERVAL.get());
            for part in &mut self.parts {
                if matches!(&part.state, PartState::Idle(watcher) if self.watches.must_reopen(part.group, watcher)) {
                    part.state = PartState::Failed(ReadError::GroupUnavailable(part.group));
                }
            }
        }
        for _ in 0..self.parts.len() {
            let Some(Part { group, mut position, state }) = self.parts.pop_front() else { break };
            let state = match state {
                PartState::Idle(mut watcher) => {
                    let step = watcher.step();
                    position = watcher.position();
                    match step {
                        Ok(Step::Found(revision)) => {
                            next = Ok(Some(revision));
                            PartState::Idle(watcher)
                        }
                        Ok(Step::Wait(woken)) => {
                            wakeups.push(woken);
                            PartState::Idle(watcher)
                        }
                        Ok(Step::ReadStore) => {
                            self.spawn(async move { Ok(watcher.read_store().await.map(|()| watcher)?) })
                        }
                        Err(ended) => PartState::Failed(ended.into()),
                    }
                }
                other => other,
            };
            let part = match &state {
                PartState::Failed(error) if group == GroupId::MAIN || is_final(error) || self.has_ended() => {
                    next = Err(error.clone());
                    Part { group, position, state }
                }
                // For example, the group has moved away from this node.
                PartState::Failed(_) => self.open(group, position, RETRY_PAUSE.get()),
                _ => Part { group, position, state },
            };
            self.parts.push_back(part);
            if !matches!(next, Ok(None)) {
                break;
            }
        }
        self.follow_splits();
        next
    }

    fn has_ended(&self) -> bool {
        self.watches.have_ended()
    }

    fn concerns(&self, group: GroupId) -> bool {
        is_watched(&self.registry, &self.filter, group)
    }

    /// Adds the groups whose splits the watcher of group 0 has reached. To be called after each of its steps.
    fn follow_splits(&mut self) {
        if self.registry.groups.len() != self.watches.groups.splits() {
            self.registry = self.watches.groups.registry();
        }
        if self.parts.len() > self.registry.groups.len() {
            return;
        }
        for (&group, &GroupState { birth, .. }) in &self.registry.clone().groups {
            if self.parts.iter().any(|part| part.group == group) || !self.concerns(group) {
                continue;
            }
            match self.parts.iter_mut().find(|part| part.group == GroupId::MAIN) {
                Some(main) if main.position.index >= birth.index => {
                    if self.filter.namespace.is_some() {
                        self.parts.clear();
                    }
                    self.parts.push_back(self.open(group, birth, Duration::ZERO));
                }
                Some(Part { state: PartState::Idle(watcher), .. }) => watcher.advance_to(birth),
                _ => {}
            }
        }
    }

    fn open(&self, group: GroupId, position: LogId, pause: Duration) -> Part {
        let watches = self.watches.clone();
        let filter = self.filter.clone();
        let state = self.spawn(async move {
            if !pause.is_zero() {
                watches.groups.host().sleep(pause).await;
            }
            let mut watcher = watches.watch_group(group, Some(position), filter, &Wanted::default()).await?;
            if watcher.starts_in_store() {
                watcher.read_store().await?;
            }
            Ok(watcher)
        });
        Part { group, position, state }
    }

    fn spawn(&self, work: impl Future<Output = Result<Watcher, ReadError>> + Send + 'static) -> PartState {
        let (mut done, outcome) = oneshot::channel();
        self.watches.groups.host().spawn("group-watch", async move {
            let watcher = match select(pin!(work), pin!(done.closed())).await {
                Either::Left((watcher, _)) => watcher,
                Either::Right(_) => return,
            };
            drop(done.send(watcher));
        });
        PartState::Busy(outcome)
    }
}

/// Whether every replica would give this error.
fn is_final(error: &ReadError) -> bool {
    matches!(error, ReadError::Compacted { .. } | ReadError::UnknownVersion(_) | ReadError::OtherGroup { .. })
}
