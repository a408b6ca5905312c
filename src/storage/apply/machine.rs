//! A store with the part of its state that is in memory. All of this but [`Machine::apply_at_once`] may wait for
//! the disk, so it runs as [`Work::Apply`](confman_core::host::Work).

use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::limits::{COMPUTE_HERE_BYTES, limits};
use confman_core::base::{GroupId, LogId};
use confman_core::host::{Batch, Direction, StoreError};
use confman_core::model::{Applied, CHAIN_START, Op, Phase};

use super::fork::Feeder;
use super::open::{OpenStore, Unusable};
use super::overlay::{Finished, Overlay};
use super::scrub::Pass;
use super::{ApplyEntry, ApplyPayload, ApplySettings, ForkBase};
use crate::keys::meta::{self, Summary};
use crate::keys::{ApiKeys, CurrentRows, MissedChanges, StateView, everything};

limits! {
    /// A batch with this many writes takes about half a millisecond. A larger one is worth a switch of threads.
    AT_ONCE_ENTRIES_MAX: usize = 32;
}

/// The state of a group as of the last commit.
pub(super) struct Machine {
    group: GroupId,
    store: Arc<OpenStore>,
    summary: Summary,
    memory: Memory,
    api_keys: ApiKeys,
    settings: ApplySettings,
    pass: Pass,
    /// The new group of a split, and the way to its log.
    feed: Option<(GroupId, Feeder)>,
}

/// The current rows in memory, which answer most reads. Without them, reads use the store.
enum Memory {
    /// They are being read from the store. The commits since then are added at the end.
    Loading(MissedChanges),
    Loaded(CurrentRows),
    /// They exceeded the limit, or could not be read.
    Unused,
}

impl Memory {
    fn rows(&self) -> Option<&CurrentRows> {
        if let Memory::Loaded(rows) = self { Some(rows) } else { None }
    }

    fn change(&mut self, batch: &Batch) {
        match self {
            Memory::Loading(missed) => missed.add(batch),
            Memory::Loaded(rows) => rows.change(batch),
            Memory::Unused => {}
        }
    }
}

/// A valid store that was opened.
pub(super) struct Loaded {
    pub machine: Box<Machine>,
    pub membership: Option<(LogId, Bytes)>,
}

/// The result of a batch.
pub(super) struct Committed {
    pub applied: Vec<Applied>,
    /// The last membership in the batch.
    pub membership: Option<(LogId, Bytes)>,
}

/// A batch that was not applied.
pub(super) enum Failed {
    /// A row could not be read. The store may be damaged.
    Read(StoreError),
    /// The store accepts no more commits. See [`Store::commit`](confman_core::host::Store::commit).
    Commit(StoreError),
}

impl Machine {
    /// Reads the metadata of a store, and makes some quick checks. The scrub checks the rest. Until
    /// [`Machine::set_memory`], all reads use the store.
    pub fn load(group: GroupId, store: Arc<OpenStore>, settings: ApplySettings) -> Result<Loaded, Unusable> {
        let rows = store.rows();
        match rows.get(&meta::format_key(group))? {
            Some(row) => meta::check_format(&row, settings.newest)?,
            None if rows.scan(&everything(), 1, Direction::Forward)?.is_empty() => {}
            None => return Err(Unusable::Damaged("it has rows but no format".to_owned())),
        }
        let view = StateView::open(group, &store.name, rows.clone())?;
        let last_event = view.audit_before(None, None, 1)?.pop();
        if last_event.map_or(CHAIN_START, |event| event.hash) != view.audit_head() {
            return Err(Unusable::Damaged("its last audit event does not match its summary".to_owned()));
        }
        let (summary, membership) = (view.summary().clone(), view.membership()?);
        let api_keys = view.api_keys().clone();
        let memory = Memory::Loading(MissedChanges::new(group));
        let machine = Machine { group, store, summary, memory, api_keys, settings, pass: Pass::new(), feed: None };
        Ok(Loaded { machine: Box::new(machine), membership })
    }

    pub fn store(&self) -> &Arc<OpenStore> {
        &self.store
    }

    pub fn summary(&self) -> &Summary {
        &self.summary
    }

    /// The state as of the last commit.
    pub fn state(&self) -> StateView {
        let (summary, current, api_keys) = (self.summary.clone(), self.memory.rows().cloned(), self.api_keys.clone());
        StateView::new(self.group, &self.store.name, self.store.rows(), summary, current, api_keys)
    }

    /// Applies the next log entries: all of them or none.
    pub fn apply(&mut self, batch: Vec<ApplyEntry>) -> Result<Committed, Failed> {
        self.apply_to(self.state(), batch)
    }

    /// Like [`Machine::apply`] for a few small writes, on any thread. `None`, without an effect, if that needs the disk.
    pub fn apply_at_once(&mut self, batch: &[ApplyEntry]) -> Option<Result<Committed, Failed>> {
        let bytes = batch.iter().map(|entry| match &entry.payload {
            ApplyPayload::Command(it) if matches!(it.write.op, Op::Set { .. } | Op::Delete { .. }) => {
                Some(it.value_bytes())
            }
            _ => None,
        });
        let is_small =
            batch.len() <= AT_ONCE_ENTRIES_MAX.get() && bytes.sum::<Option<usize>>()? <= COMPUTE_HERE_BYTES.get();
        if !is_small || self.summary.applied.is_none() || !self.store.store.commits_at_once() {
            return None;
        }
        self.state().read_in_memory(|state| self.apply_to(state.clone(), batch.to_vec()))
    }

    /// Changes nothing until all rows are read.
    fn apply_to(&mut self, state: StateView, batch: Vec<ApplyEntry>) -> Result<Committed, Failed> {
        for entry in &batch {
            if let ApplyPayload::Command(command) = &entry.payload {
                let (needs, newest) = (command.write.level(), self.settings.newest);
                assert!(
                    needs <= newest,
                    "entry {} has format level {needs}, but this node reads only up to {newest}",
                    entry.id
                );
            }
        }
        let mut overlay = Overlay::new(self.group, &self.store.name, state.raw(), self.summary.clone());
        overlay.inherited = self.feed.as_ref().map(|_| Vec::new());
        let applied = batch.into_iter().map(|entry| overlay.apply(entry));
        let applied = applied.collect::<Result<_, _>>().map_err(Failed::Read)?;
        let inherited = overlay.inherited.take().unwrap_or_default();
        let Finished { batch, summary, membership } = overlay.finish(|key, delta| self.pass.row_changed(key, delta));
        drop(state);
        // If the commit fails, this state is not used any more.
        self.memory.change(&batch);
        let mut api_keys = self.api_keys.clone();
        api_keys.change(self.group, &batch);
        self.store.store.commit(batch).map_err(Failed::Commit)?;
        // After a crash too, the store must show that the node had a log, and which version can read its data.
        if self.summary.applied.is_none() || summary.level != self.summary.level {
            self.store.store.persist().map_err(Failed::Commit)?;
        }
        self.api_keys = api_keys;
        self.summary = summary;
        self.limit_memory();
        self.send_inherited(inherited);
        Ok(Committed { applied, membership })
    }

    /// See `Fork::start`.
    pub fn fork(&mut self, group: GroupId, feed: Feeder) -> Option<ForkBase> {
        let state = self.state();
        let base = ForkBase::new(group, &state, state.membership().ok()??)?;
        let is_preparing = state.registry().phase(group) == Some(&Phase::Preparing);
        self.feed = is_preparing.then_some((group, feed));
        Some(base)
    }

    fn send_inherited(&mut self, mut entries: Vec<ApplyEntry>) {
        let Some((group, feed)) = self.feed.take() else { return };
        let registry = &self.summary.registry;
        let is_preparing = registry.phase(group) == Some(&Phase::Preparing);
        // The batch may also contain a part of the next split.
        entries.retain(|entry| is_preparing || Some(entry.id) <= registry.birth(group));
        if feed(entries) && is_preparing {
            self.feed = Some((group, feed));
        }
    }

    /// Uses the result of [`CurrentRows::load`] for the view right after [`Machine::load`].
    pub fn set_memory(&mut self, rows: Result<Option<CurrentRows>, StoreError>) {
        let Memory::Loading(missed) = std::mem::replace(&mut self.memory, Memory::Unused) else {
            unreachable!("the rows are loaded once");
        };
        match rows {
            Ok(Some(mut rows)) => {
                rows.catch_up(missed);
                self.memory = Memory::Loaded(rows);
                self.limit_memory();
            }
            Ok(None) => self.log_too_large(),
            // The scrub finds out whether the store is damaged.
            Err(error) => tracing::warn!(
                group = %self.group,
                %error,
                "cannot read the current state into memory: all reads use the disk until the node is restarted"
            ),
        }
    }

    /// Checks the next rows of the store. Returns `Some` at the end of a pass, with the problem if there is one.
    pub fn scrub(&mut self) -> Option<Result<(), String>> {
        let sum = match self.pass.step(self.group, &*self.store.rows()) {
            Ok(None) => return None,
            Ok(Some(sum)) => sum,
            Err(error) => return Some(Err(error.to_string())),
        };
        self.pass = Pass::new();
        let expected = self.summary.state_hash;
        let at = self.summary.applied.map(|at| at.to_string()).unwrap_or_default();
        let wrong = || format!("at {at} the state hash of its rows is {sum:032x}, but should be {expected:032x}");
        Some(if sum == expected { Ok(()) } else { Err(wrong()) })
    }

    fn limit_memory(&mut self) {
        let bytes_max = self.settings.memory_bytes_max;
        if self.memory.rows().is_some_and(|rows| rows.bytes() > bytes_max) {
            self.memory = Memory::Unused;
            self.log_too_large();
        }
    }

    fn log_too_large(&self) {
        tracing::warn!(
            group = %self.group,
            bytes_max = self.settings.memory_bytes_max,
            "the current state needs more memory than storage.memoryBytes: all reads use the disk until the node is \
             restarted"
        );
    }
}
