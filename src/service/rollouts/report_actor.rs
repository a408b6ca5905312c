//! The Report actor. It owns the reports of the processes that poll this node.
//!
//! A report does not wake the actor, because a switch of threads would be a large part of the cost of a poll. Reports wait
//! in a queue of their own, which the actor empties before it handles any message. So whoever asks sees each report that
//! was accepted before.

use std::sync::Arc;

use confman_core::base::limits::limits;
use confman_core::base::{LogId, Monotonic};
use confman_core::model::Grants;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};

use super::report::{ProcessKey, Report};
use super::store::ReportStore;

limits! {
    /// The reports that the actor adds at once. That takes about a millisecond, on a thread that also sends heartbeats.
    ARRIVALS_MAX: usize = 256;
    /// The size of the inbox. The actor waits for nothing, so this has to cover one scheduling delay. Further polls wait.
    REPORT_INBOX_MAX: usize = 1024;
}

/// The handle of the Report actor. Cheap to clone. The actor ends only with its node, and then has no reports.
#[derive(Clone)]
pub(crate) struct ReportHandle {
    arrivals: mpsc::Sender<Arrival>,
    inbox: mpsc::Sender<Msg>,
}

/// A report that waits for the actor.
pub(super) struct Arrival {
    pub key: ProcessKey,
    pub report: Report,
    /// The rights with which the process has polled.
    pub rights: Arc<Grants>,
    pub at: Monotonic,
}

enum Msg {
    /// The queue of reports is full.
    MakeRoom(oneshot::Sender<()>),
    Give {
        key: ProcessKey,
        rollout: LogId,
        reply: oneshot::Sender<bool>,
    },
    Forget(ProcessKey),
    Expire(Monotonic),
    Snapshot(oneshot::Sender<ReportStore>),
}

impl ReportHandle {
    /// Creates the actor. The caller spawns [`ReportActor::run`].
    pub(crate) fn new() -> (ReportHandle, ReportActor) {
        let (arrivals, arrived) = mpsc::channel(ARRIVALS_MAX.get());
        let (inbox, messages) = mpsc::channel(REPORT_INBOX_MAX.get());
        (ReportHandle { arrivals, inbox }, ReportActor { arrived, messages, store: ReportStore::default() })
    }

    /// See [`ReportStore::add`].
    pub(super) async fn add(&self, mut arrival: Arrival) {
        while let Err(TrySendError::Full(refused)) = self.arrivals.try_send(arrival) {
            arrival = refused;
            let (reply, has_room) = oneshot::channel();
            self.send(Msg::MakeRoom(reply)).await;
            let _ = has_room.await;
        }
    }

    /// See [`ReportStore::give`].
    pub(super) async fn give(&self, key: ProcessKey, rollout: LogId) -> bool {
        let (reply, response) = oneshot::channel();
        self.send(Msg::Give { key, rollout, reply }).await;
        response.await.unwrap_or(false)
    }

    pub(super) async fn forget(&self, key: ProcessKey) {
        self.send(Msg::Forget(key)).await;
    }

    /// See [`ReportStore::expire`].
    pub(super) async fn expire(&self, now: Monotonic) {
        self.send(Msg::Expire(now)).await;
    }

    /// An immutable view of all reports. A reader can take its time with it, and delays no poll.
    pub(super) async fn snapshot(&self) -> ReportStore {
        let (reply, response) = oneshot::channel();
        self.send(Msg::Snapshot(reply)).await;
        response.await.unwrap_or_default()
    }

    async fn send(&self, message: Msg) {
        let _ = self.inbox.send(message).await;
    }
}

/// Keeps the last report of each process.
pub struct ReportActor {
    arrived: mpsc::Receiver<Arrival>,
    messages: mpsc::Receiver<Msg>,
    store: ReportStore,
}

impl ReportActor {
    /// Runs until all handles are gone.
    pub async fn run(mut self) {
        while let Some(message) = self.messages.recv().await {
            self.add_arrivals();
            match message {
                Msg::MakeRoom(reply) => {
                    let _ = reply.send(());
                }
                Msg::Give { key, rollout, reply } => {
                    let _ = reply.send(self.store.give(&key, rollout));
                }
                Msg::Forget(key) => self.store.remove(&key),
                Msg::Expire(now) => self.store.expire(now),
                Msg::Snapshot(reply) => {
                    let _ = reply.send(self.store.clone());
                }
            }
        }
    }

    fn add_arrivals(&mut self) {
        // Reports that keep coming must not delay the message. All earlier ones fit into the queue.
        for _ in 0..ARRIVALS_MAX.get() {
            let Ok(Arrival { key, report, rights, at }) = self.arrived.try_recv() else { return };
            self.store.add(key, report, rights, at);
        }
    }
}
