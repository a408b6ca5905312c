//! Derives the state of a new group from that of group 0.
//!
//! At each entry up to the switch, the new group's state is a function of the state of group 0. So voters can begin at
//! different entries, even after the switch, and all get the same rows and the same log entries.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId};
use confman_core::host::{Direction, KeyRange, Row, StoreError, StoreView};
use confman_core::model::{Birth, Phase, Split};
use tokio::sync::mpsc;

use super::checked::CheckedView;
use super::{ApplyEntry, ApplyHandle, row_hash};
use crate::keys::meta::Summary;
use crate::keys::{Space, StateView, Steps, audit, everything, history_bytes, meta, split};

limits! {
    /// The batches that can wait for the log of the new group, which is on the same disk as that of group 0. It
    /// lags most while its first segment is created.
    FEED_BATCHES_MAX: usize = 16 << 10;
}

/// The state of group 0 during a split, and what follows it.
pub struct Fork<T> {
    pub base: ForkBase,
    /// The entries of the new group after the base, up to the switch. Closes early if the receiver is too slow, if the
    /// store is replaced, or if the split is cancelled.
    pub feed: mpsc::Receiver<T>,
}

/// Passes a batch to [`Fork::feed`]. Returns false if that is full or closed.
pub(super) type Feeder = Box<dyn Fn(Vec<ApplyEntry>) -> bool + Send + Sync>;

impl<T: Send + 'static> Fork<T> {
    /// Begins to derive the group of a split from group 0, and ends an earlier fork. `None` if that is not possible now.
    /// `wrap` makes an item of the feed from each batch.
    pub async fn start(main: &ApplyHandle, group: GroupId, wrap: fn(Vec<ApplyEntry>) -> T) -> Option<Fork<T>> {
        let (sender, feed) = mpsc::channel(FEED_BATCHES_MAX.get());
        let feeder = Box::new(move |batch| sender.try_send(wrap(batch)).is_ok());
        Some(Fork { base: main.fork_base(group, feeder).await?, feed })
    }
}

/// What the first snapshot of a new group is made from.
pub struct ForkBase {
    /// The last entry of the snapshot.
    pub last: LogId,
    /// The membership of group 0 at that entry.
    pub membership: (LogId, Bytes),
    /// See [`SnapshotMetaParts`](super::SnapshotMetaParts).
    pub store: String,
    pub damage: Arc<OnceLock<String>>,
    split: Split,
    summary: Summary,
    rows: Arc<dyn StoreView>,
    checked: CheckedView,
}

impl ForkBase {
    /// `None` if the rows of this group cannot be copied from the state.
    pub(super) fn new(group: GroupId, state: &StateView, membership: (LogId, Bytes)) -> Option<ForkBase> {
        let split = state.registry().split.clone().filter(|split| split.group == group)?;
        let Summary {
            applied, log_time, steady_time, cursor_key, receipts_from, floor, trimmed, level, restored, ..
        } = *state.summary();
        let summary = Summary {
            applied,
            log_time,
            steady_time,
            cursor_key,
            receipts_from,
            floor,
            trimmed,
            level,
            restored,
            ..Summary::default()
        };
        let (summary, membership) = match &split.phase {
            Phase::Preparing => (summary, membership),
            Phase::Switched(birth) => {
                let at_birth = Summary {
                    applied: Some(birth.anchor.id.revision),
                    log_time: birth.anchor.timestamp,
                    steady_time: birth.steady_time,
                    receipts_from: birth.receipts_from,
                    audit_head: birth.anchor.hash,
                    audit_events: 1,
                    registry: Arc::new(state.registry().of_new_group(group)),
                    ..summary
                };
                (at_birth, birth.membership.clone())
            }
            Phase::Sweeping { .. } => return None,
        };
        let (last, store, damage) = (summary.applied?, state.store_name().to_owned(), Arc::new(OnceLock::new()));
        let (rows, checked) = (state.stored(), CheckedView::new(GroupId::MAIN, state, damage.clone()));
        Some(ForkBase { last, membership, store, damage, split, summary, rows, checked })
    }

    /// The rows of the new group with this membership, to be scanned once and forward, and their size in bytes.
    ///
    /// This first reads all rows of group 0, and fails if they do not match its state hash. A damaged row would
    /// otherwise get a valid hash in the new group.
    pub fn into_rows(
        mut self,
        membership: &[u8],
        is_wanted: impl Fn() -> bool,
    ) -> Result<(Arc<dyn StoreView>, KeyRange, u64), StoreError> {
        let group = self.split.group;
        let mut own = BTreeMap::new();
        if let Phase::Switched(Birth { anchor, .. }) = &self.split.phase {
            let (key, value) = (audit::key(group, audit::position(anchor.id)), audit::encode(anchor));
            self.summary.state_hash = row_hash(&key, &value);
            own.insert(key, value);
        }
        let (mut steps, mut bytes) = (Steps::new(everything()), 0);
        while !steps.is_done() {
            if !is_wanted() {
                return Err(StoreError::new(&self.store, "the copy was cancelled"));
            }
            for (key, value) in self.inherited(steps.next(&self.checked, usize::MAX)?)? {
                self.summary.state_hash = self.summary.state_hash.wrapping_add(row_hash(&key, &value));
                bytes += (key.len() + value.len()) as u64;
                self.summary.history_bytes += history_bytes(group, &key, &value);
            }
        }
        own.extend(self.rows.get(&meta::format_key(GroupId::MAIN))?.map(|format| (meta::format_key(group), format)));
        own.insert(meta::membership_key(group), meta::encode_membership(self.membership.0, membership));
        own.insert(meta::summary_key(group), meta::encode_summary(&self.summary));
        let progress = Mutex::new(Progress { spaces: Space::ALL.iter(), steps: None, ready: VecDeque::new() });
        Ok((Arc::new(NewRows { base: self, own, progress }), everything(), bytes))
    }

    fn inherited(&self, rows: Vec<Row>) -> Result<Vec<Row>, StoreError> {
        let rows = rows.into_iter().filter_map(|row| split::inherited(&self.split, self.last.index, row).transpose());
        rows.collect::<Result<_, _>>().map_err(|error| error.in_store(&self.store))
    }
}

/// See [`ForkBase::into_rows`].
struct NewRows {
    base: ForkBase,
    /// The rows that are not copies.
    own: BTreeMap<Bytes, Bytes>,
    /// Only one scan uses the lock: a view must be `Sync`.
    progress: Mutex<Progress>,
}

struct Progress {
    spaces: std::slice::Iter<'static, Space>,
    steps: Option<Steps>,
    ready: VecDeque<Row>,
}

impl StoreView for NewRows {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, StoreError> {
        Err(StoreError::new(&self.base.store, "the rows of a new group can only be scanned"))
    }

    fn scan(&self, _: &KeyRange, limit: usize, _: Direction) -> Result<Vec<Row>, StoreError> {
        let Progress { spaces, steps, ready } =
            &mut *self.progress.lock().expect("nothing panics while it holds this lock");
        while ready.len() < limit {
            if let Some(steps) = steps.as_mut().filter(|steps| !steps.is_done()) {
                ready.extend(self.base.inherited(steps.next(&*self.base.rows, usize::MAX)?)?);
                continue;
            }
            let Some(space) = spaces.next() else { break };
            let is_copied = split::MOVED.contains(space) || split::SHARED.contains(space);
            *steps = is_copied.then(|| Steps::new(space.range(GroupId::MAIN)));
            let KeyRange { start, end } = space.range(self.base.split.group);
            ready.extend(self.own.range(start..end).map(|(key, value)| (key.clone(), value.clone())));
        }
        Ok(ready.drain(..limit.min(ready.len())).collect())
    }
}
