//! Watches whose events contain released entries.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::{LogId, LogIndex, Monotonic};
use crate::host::{BoxFuture, Host, StoreError};
use crate::model::{Key, Namespace};
use crate::released::convert::{Convert, twin_enums};
use crate::released::keys::{ChangedPage, KeyChange};
use crate::watch::{self as latest, Ended, Filter};

pub type EncodeEvent = fn(&KeyChange) -> Vec<u8>;

#[derive(Serialize, Deserialize)]
pub enum Since {
    Changed(ChangedPage),
    Elsewhere,
    Compacted { oldest: LogId, current: LogId },
}

twin_enums!(Since { Changed(it: convert), Elsewhere, Compacted { oldest, current } });

pub trait Source: Send + Sync {
    fn changed_since(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<Since, StoreError>;
    fn before_last(&self, entries: u64) -> Result<LogId, StoreError>;
    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool>;
    fn last_erasure(&self) -> Result<Option<LogId>, StoreError> {
        Ok(None)
    }

    fn fetch(&self, _after: LogIndex, _filter: Filter) -> BoxFuture<'static, Result<Since, Ended>> {
        Box::pin(std::future::ready(Ok(Since::Elsewhere)))
    }
}

/// A released source as a current one.
struct AsLatest(Arc<dyn Source>);

impl latest::Source for AsLatest {
    fn changed_since(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<latest::Since, StoreError> {
        Ok(self.0.changed_since(after, wanted, bytes_max)?.convert())
    }

    fn before_last(&self, entries: u64) -> Result<LogId, StoreError> {
        self.0.before_last(entries)
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        self.0.wait_applied(index)
    }

    fn last_erasure(&self) -> Result<Option<LogId>, StoreError> {
        self.0.last_erasure()
    }

    fn fetch(&self, after: LogIndex, filter: Filter) -> BoxFuture<'static, Result<latest::Since, Ended>> {
        let fetched = self.0.fetch(after, filter);
        Box::pin(async move { Ok(fetched.await?.convert()) })
    }
}

#[derive(Clone)]
pub struct Hub(latest::Hub);

impl Hub {
    pub fn new(host: &Host, source: Arc<dyn Source>, encode: EncodeEvent) -> Hub {
        Hub(latest::Hub::new(host, Arc::new(AsLatest(source)), move |change| encode(&change.converted())))
    }

    pub async fn watch(&self, from: LogId, applied: LogId, filter: Filter) -> Result<Watcher, StoreError> {
        self.0.watch(from, applied, filter).await.map(Watcher)
    }

    pub fn serves(&self, watcher: &Watcher) -> bool {
        self.0.serves(&watcher.0)
    }

    pub fn watchers(&self) -> usize {
        self.0.watchers()
    }

    pub fn end(&self) {
        self.0.end();
    }
}

pub struct Watcher(latest::Watcher);

pub enum Step {
    Found(Arc<Revision>),
    ReadStore,
    Wait(std::pin::Pin<Box<tokio::sync::futures::OwnedNotified>>),
}

impl Watcher {
    #[doc(hidden)]
    pub fn of(current: latest::Watcher) -> Watcher {
        Watcher(current)
    }

    pub fn filter(&self) -> &Filter {
        self.0.filter()
    }

    pub fn position(&self) -> LogId {
        self.0.position()
    }

    pub async fn next(&mut self, deadline: Monotonic) -> Result<Option<Arc<Revision>>, Ended> {
        Ok(self.0.next(deadline).await?.map(Revision::of))
    }

    pub fn next_ready(&mut self) -> Option<Arc<Revision>> {
        self.0.next_ready().map(Revision::of)
    }

    pub fn step(&mut self) -> Result<Step, Ended> {
        Ok(match self.0.step()? {
            latest::Step::Found(revision) => Step::Found(Revision::of(revision)),
            latest::Step::ReadStore => Step::ReadStore,
            latest::Step::Wait(woken) => Step::Wait(woken),
        })
    }

    pub fn starts_in_store(&self) -> bool {
        self.0.starts_in_store()
    }

    pub fn advance_to(&mut self, applied: LogId) {
        self.0.advance_to(applied);
    }

    pub async fn read_store(&mut self) -> Result<(), Ended> {
        self.0.read_store().await
    }
}

/// The released type has this trait. The current watcher does the work.
impl Drop for Watcher {
    fn drop(&mut self) {}
}

#[derive(Debug)]
pub struct Revision {
    pub id: LogId,
    latest: Arc<latest::Revision>,
    /// The changes that [`Event::Secret`] borrows, by their numbers.
    secrets: BTreeMap<u32, KeyChange>,
}

pub enum Event<'a> {
    Encoded(Bytes),
    Secret(&'a KeyChange),
}

impl Revision {
    #[doc(hidden)]
    pub fn of(latest: Arc<latest::Revision>) -> Arc<Revision> {
        let secrets = latest.secrets().map(|change| (change.n, change.converted())).collect();
        Arc::new(Revision { id: latest.id, latest, secrets })
    }

    pub fn each<'a>(&'a self, filter: &'a Filter) -> impl Iterator<Item = (&'a Key, Event<'a>)> {
        self.latest.each(filter).map(|(key, event)| match event {
            latest::Event::Encoded(bytes) => (key, Event::Encoded(bytes)),
            latest::Event::Secret(change) => (key, Event::Secret(&self.secrets[&change.n])),
        })
    }

    pub fn names(&self) -> impl Iterator<Item = (&Namespace, Option<&Key>)> {
        self.latest.names()
    }

    pub fn has_secrets(&self) -> bool {
        self.latest.has_secrets()
    }

    pub fn is_of_parents(&self) -> bool {
        self.latest.is_of_parents()
    }

    pub fn events(&self, filter: &Filter) -> Vec<Bytes> {
        self.latest.events(filter)
    }
}
