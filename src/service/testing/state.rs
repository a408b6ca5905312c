use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Poll, Waker};

use bytes::Bytes;
use confman_core::base::{GroupId, Level, LogId, LogIndex, RequestId, Term, WallTime};
use confman_core::host::fake::FakeStores;
use confman_core::host::{Batch, BoxFuture, Direction, KeyRange, Row, Store, StoreError, StoreView, Stores};
use confman_core::model::{Applied, Command, CursorKey, Key, Namespace, Op, Write};
use confman_storage::apply::{self, ApplyEntry, ApplyPayload, ApplyStatus};
use confman_storage::keys::meta::Summary;
use confman_storage::keys::{ApiKeys, StateView, audit, config};
use futures_util::FutureExt;

use super::LOG_TIME;
use crate::replica::State;

/// The in-memory state of a node, applied in term 5. Tests can make it damaged or unreadable.
#[derive(Clone)]
pub struct FakeState(Arc<Mutex<Inner>>);

struct Inner {
    store: Arc<dyn Store>,
    summary: Summary,
    /// The hash in the status. It does not depend on the rows, so that tests can make two nodes differ.
    state_hash: u128,
    alarm: Option<String>,
    /// Whether all reads of rows fail.
    is_broken: bool,
    waiting: Vec<Waker>,
}

impl FakeState {
    /// Creates a state with one applied entry: `5:0`, the blank entry of a new leader.
    pub(crate) fn new() -> FakeState {
        let store = FakeStores::new().open("fake").now_or_never().expect("it is there at once").expect("a store");
        let summary = Summary {
            level: Level::NEWEST,
            log_time: LOG_TIME,
            cursor_key: Some(CursorKey([9; 32])),
            ..Summary::default()
        };
        let inner = Inner { store, summary, state_hash: 0, alarm: None, is_broken: false, waiting: Vec::new() };
        let state = FakeState(Arc::new(Mutex::new(inner)));
        state.touch();
        state
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap()
    }

    pub fn applied(&self) -> Option<LogId> {
        self.lock().summary.applied
    }

    pub fn set_hash(&self, hash: u128) {
        self.lock().state_hash = hash;
    }

    /// Sets or clears the alarm for a damaged state.
    pub fn set_alarm(&self, alarm: Option<&str>) {
        self.lock().alarm = alarm.map(str::to_owned);
    }

    /// Sets the log time of the next entries.
    pub fn set_log_time(&self, time: WallTime) {
        self.lock().summary.log_time = time;
    }

    pub fn set_level(&self, level: Level) {
        self.lock().summary.level = level;
    }

    /// Sets the oldest revision that history keeps.
    pub fn set_floor(&self, floor: LogId) {
        self.lock().summary.floor = Some(floor);
    }

    /// Removes the cursor key, as if the first leader had not written it yet.
    pub fn take_cursor_key(&self) {
        self.lock().summary.cursor_key = None;
    }

    /// Makes all later reads of rows fail.
    pub fn break_store(&self) {
        self.lock().is_broken = true;
    }

    /// Makes the row of an entry unreadable.
    pub fn break_entry(&self, namespace: &Namespace, key: &Key) {
        let mut batch = Batch::default();
        batch.put(config::key(GroupId::MAIN, namespace, key), Bytes::new());
        self.lock().store.commit(batch).unwrap();
    }

    /// Alters the last audit event.
    pub fn break_audit(&self) {
        let inner = self.lock();
        let mut last = inner.view().audit_before(None, None, 1).unwrap().remove(0);
        last.actor.push('!');
        let mut batch = Batch::default();
        batch.put(audit::key(GroupId::MAIN, audit::position(last.id)), audit::encode(&last));
        inner.store.commit(batch).unwrap();
    }

    /// Applies a log entry that changes nothing.
    pub fn touch(&self) {
        self.lock().next(ApplyPayload::Blank);
    }

    pub fn apply(&self, write: impl Into<Write>, actor: String, request_id: RequestId) -> Applied {
        let mut inner = self.lock();
        let write = write.into();
        let stamp = WallTime(inner.summary.log_time.0 + u64::from(write.op == Op::Tick));
        inner.summary.cursor_key.get_or_insert(CursorKey([9; 32]));
        inner.next(ApplyPayload::Command(Arc::new(Command { stamp, actor, request_id, write })))
    }

    /// Completes once `is_reached` returns true.
    fn wait(&self, is_reached: impl Fn(&Summary) -> bool + Send + 'static) -> BoxFuture<'static, bool> {
        let state = self.clone();
        Box::pin(poll_fn(move |cx| {
            let mut inner = state.lock();
            if is_reached(&inner.summary) {
                return Poll::Ready(true);
            }
            inner.waiting.push(cx.waker().clone());
            Poll::Pending
        }))
    }
}

impl Inner {
    fn next(&mut self, payload: ApplyPayload) -> Applied {
        let index = self.summary.applied.map_or(LogIndex(0), |applied| applied.index.next());
        let entry = ApplyEntry { id: LogId { term: Term(5), index }, payload };
        let applied = apply::apply_one(&*self.store, &mut self.summary, entry);
        self.waiting.drain(..).for_each(Waker::wake);
        applied
    }

    fn view(&self) -> StateView {
        let rows = if self.is_broken { Arc::new(Broken) } else { self.store.view() };
        let api_keys = ApiKeys::load(GroupId::MAIN, "fake", &*self.store.view()).unwrap();
        StateView::new(GroupId::MAIN, "fake", rows, self.summary.clone(), None, api_keys)
    }
}

impl State for FakeState {
    fn status(&self) -> ApplyStatus {
        let inner = self.lock();
        let Summary { applied, log_time, audit_head, audit_events, .. } = inner.summary;
        let state_hash = inner.state_hash;
        let alarm = inner.alarm.clone();
        ApplyStatus { applied, state_hash, log_time, audit_head, audit_events, alarm }
    }

    fn view(&self) -> StateView {
        self.lock().view()
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        self.wait(move |summary| summary.applied.is_some_and(|applied| applied.index >= index))
    }

    fn wait_log_time(&self, time: WallTime) -> BoxFuture<'static, bool> {
        self.wait(move |summary| summary.log_time >= time)
    }
}

struct Broken;

impl StoreView for Broken {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, StoreError> {
        Err(StoreError::new("fake", "a flipped bit"))
    }

    fn scan(&self, _: &KeyRange, _: usize, _: Direction) -> Result<Vec<Row>, StoreError> {
        Err(StoreError::new("fake", "a flipped bit"))
    }
}
