//! Sends the appends for one follower, several at a time.
//!
//! **Entries** follow those in flight after a short pause. On a LAN the response comes first, so batches stay large.
//! The bytes in flight follow what the link carries, because all groups share it.
//!
//! **Commit notices** are the appends without entries that openraft sends after each commit. One costs as many frames as
//! the write itself. So it waits a moment for the next entries, which replace it, but only after many writes without a
//! pause: reads, watches and forwarded writes on the follower may be waiting for it.
//! While entries are in flight, no notice is taken until the log has more.

use std::collections::VecDeque;
use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use confman_core::base::limits::{APPEND_BYTES, BUSY_APPENDS, LINK_CALLS, limits};
use confman_core::base::{LogIndex, Monotonic};
use confman_core::host::BoxFuture;
use confman_storage::log::Replication;
use futures_util::future::{Either, FutureExt, select, try_join};
use futures_util::stream::{self, BoxStream, FuturesOrdered, StreamExt};
use openraft::raft::AppendEntriesRequest;
use openraft::{AsyncRuntime, LogIdOptionExt};

use super::network::{Appended, CallResult, Client};
use super::types::{AppendResponse, RaftLogId, Types};
use super::{codec, refusals};

limits! {
    /// How long a notice waits. Timers can add another millisecond. A longer time from a response to the next append is
    /// a pause.
    NOTICE_DELAY: Duration = Duration::from_millis(1);
    /// The greatest number of small appends in a round trip.
    APPENDS_PER_ROUND_TRIP: u32 = 20;
    /// Below this round trip, a late response means a busy node, which more appends would slow down...
    LAN_ROUND_TRIP: Duration = Duration::from_millis(10);
    /// ...so they follow each other only after this time.
    LAN_PACE: Duration = Duration::from_millis(25);
    IN_FLIGHT_MAX: usize = 32;
    WINDOW_BYTES_MAX: usize = 4 << 20;
    /// The window shrinks if a response takes this much longer than two round trips and the disk.
    QUEUE_DELAY_MAX: Duration = Duration::from_millis(200);
    /// An append of this size is worth a round trip that asks whether it is needed.
    ASK_FIRST_BYTES: usize = 16 << 10;
}

type Append<R> = AppendEntriesRequest<Types<R>>;

/// Sends the appends, and returns their results in order. If it ends early, openraft continues after the last result.
pub(super) fn run<'a, R: AsyncRuntime>(
    client: &'a Client<R>,
    appends: BoxStream<'static, Append<R>>,
) -> BoxStream<'a, Appended<R>> {
    let pipeline = Pipeline {
        client,
        appends: Some(appends),
        notice: None,
        in_flight: VecDeque::new(),
        responses: FuturesOrdered::new(),
        window_bytes: 0,
        last_event: client.host.clock.now(),
        without_pause: 0,
    };
    stream::unfold(pipeline, async |mut pipeline| Some((pipeline.next().await?, pipeline))).boxed()
}

struct Pipeline<'a, R: AsyncRuntime> {
    client: &'a Client<R>,
    /// `None` after their end.
    appends: Option<BoxStream<'static, Append<R>>>,
    /// A notice that was taken, and when it is due. Any later append replaces it.
    notice: Option<(Append<R>, Monotonic)>,
    in_flight: VecDeque<Sent>,
    responses: FuturesOrdered<BoxFuture<'a, CallResult<AppendResponse, R>>>,
    /// Zero until the follower has accepted an append.
    window_bytes: usize,
    last_event: Monotonic,
    without_pause: usize,
}

#[derive(Clone, Copy)]
struct Sent {
    prev: Option<RaftLogId>,
    last: Option<RaftLogId>,
    bytes: usize,
    at: Monotonic,
    /// The entries before it were still in flight.
    is_pipelined: bool,
}

enum Event<R: AsyncRuntime> {
    Response(CallResult<AppendResponse, R>),
    Taken(Option<Append<R>>),
    NoticeDue,
}

impl<R: AsyncRuntime> Pipeline<'_, R> {
    async fn next(&mut self) -> Option<Appended<R>> {
        while self.appends.is_some() || self.notice.is_some() || !self.in_flight.is_empty() {
            match self.next_event().await {
                Event::Response(response) => {
                    if let Some(result) = self.complete(response) {
                        return Some(result);
                    }
                }
                Event::Taken(Some(append)) => self.take(append).await,
                Event::Taken(None) => self.appends = None,
                Event::NoticeDue => {
                    self.without_pause = 0;
                    let (notice, _) = self.notice.take().expect("it was due");
                    self.send(notice).await;
                }
            }
        }
        None
    }

    /// The newest append in flight that has entries.
    fn last_entries(&self) -> Option<Sent> {
        self.in_flight.iter().rfind(|sent| sent.prev != sent.last).copied()
    }

    fn has_room(&self) -> bool {
        let bytes: usize = self.in_flight.iter().map(|sent| sent.bytes).sum();
        let appends_max = IN_FLIGHT_MAX.get().min(LINK_CALLS.get() / 4);
        self.in_flight.is_empty() || (self.in_flight.len() < appends_max && bytes < self.window_bytes)
    }

    async fn next_event(&mut self) -> Event<R> {
        let (client, entries, has_room) = (self.client, self.last_entries(), self.has_room());
        let Pipeline { appends, responses, notice, .. } = self;
        let taken = async {
            let Some(appends) = appends.as_mut().filter(|_| has_room) else { return pending().await };
            if let Some(Sent { at, last, bytes, .. }) = entries {
                if bytes < APPEND_BYTES.get() / 2 {
                    let far = Some(client.round_trip()).filter(|round_trip| *round_trip >= LAN_ROUND_TRIP.get());
                    let pace = far.map_or(LAN_PACE.get(), |round_trip| round_trip / APPENDS_PER_ROUND_TRIP.get());
                    let pace = pace.max(client.disk_wait() / APPENDS_PER_ROUND_TRIP.get());
                    client.host.clock.sleep_until(at.after(pace)).await;
                }
                // A failed sync stops the node.
                client.wal.wait_synced(LogIndex(last.next_index())).await.ok();
            }
            Event::Taken(appends.next().await)
        };
        let response = async {
            match responses.next().await {
                Some(response) => Event::Response(response),
                None => pending().await,
            }
        };
        let (response, taken) = (pin!(response), pin!(taken));
        let event = select(response, taken).map(|(Either::Left((event, _)) | Either::Right((event, _)))| event);
        match notice {
            Some((_, due)) if entries.is_none() => client.host.until(*due, event).await.unwrap_or(Event::NoticeDue),
            _ => event.await,
        }
    }

    async fn take(&mut self, append: Append<R>) {
        let (now, replaced) = (self.client.host.clock.now(), self.notice.take());
        if replaced.is_none() {
            let is_pause = self.in_flight.is_empty() && now.since(self.last_event) > NOTICE_DELAY.get();
            self.without_pause = if is_pause { 0 } else { self.without_pause + 1 };
        }
        if append.entries.is_empty() && (self.without_pause > BUSY_APPENDS.get() || self.last_entries().is_some()) {
            self.notice = Some((append, replaced.map_or(now.after(NOTICE_DELAY.get()), |(_, due)| due)));
            return;
        }
        self.send(append).await;
    }

    async fn send(&mut self, append: Append<R>) {
        let client = self.client;
        client.silence.ended(append.vote, &*client.host.clock).await;
        let Append { vote, prev_log_id: prev, leader_commit, .. } = append;
        let (last, at) = (append.entries.last().map(|entry| entry.log_id).or(prev), client.host.clock.now());
        let value_bytes = append.entries.iter().map(codec::value_bytes).sum();
        let body = client.host.compute(value_bytes, move || codec::encode(&append)).await;
        let (bytes, is_pipelined) = (body.len(), self.last_entries().is_some());
        self.in_flight.push_back(Sent { prev, last, bytes, at, is_pipelined });
        let check = super::rollbacks::check(client, vote, prev);
        if self.window_bytes > 0 || bytes < ASK_FIRST_BYTES.get() {
            return self.responses.push_back(Box::pin(client.append(body).map(check)));
        }
        // openraft searches for the end of the follower's log with full appends, and repeats one whose response was lost.
        let has = move |prev_log_id| {
            client.append(codec::encode(&Append::<R> { vote, prev_log_id, entries: Vec::new(), leader_commit }))
        };
        let is_committed = leader_commit.next_index() > prev.next_index();
        self.responses.push_back(Box::pin(async move {
            match try_join(has(prev), has(last)).await? {
                (AppendResponse::Success, AppendResponse::Conflict) if is_committed => {
                    refusals::append(client, body).await
                }
                (AppendResponse::Success, AppendResponse::Conflict) => client.append(body).await,
                (AppendResponse::Success, of_last) => Ok(of_last),
                (of_prev, _) => check(Ok(of_prev)),
            }
        }));
    }

    /// Handles the response to the oldest append. Returns what openraft must learn of it.
    fn complete(&mut self, response: CallResult<AppendResponse, R>) -> Option<Appended<R>> {
        let sent = self.in_flight.pop_front().expect("each response has its append");
        self.last_event = self.client.host.clock.now();
        if matches!(response, Ok(AppendResponse::Success)) {
            self.accepted(sent);
            return Some(Ok(Ok(sent.last)));
        }
        (self.appends, self.notice) = (None, None);
        self.in_flight.clear();
        match response {
            // It has overtaken the append before it. openraft would conclude that the follower has lost entries.
            Ok(AppendResponse::Conflict) if sent.is_pipelined => None,
            response => Some(response.map(|response| response.result(sent.prev, sent.last))),
        }
    }

    fn accepted(&mut self, Sent { prev, last, bytes, at, .. }: Sent) {
        let (client, now) = (self.client, self.last_event);
        let took = now.since(at);
        let is_late =
            took > QUEUE_DELAY_MAX.get() && took > QUEUE_DELAY_MAX.get() + client.round_trip() * 2 + client.disk_wait();
        let window = if is_late { self.window_bytes / 2 } else { self.window_bytes + bytes };
        self.window_bytes = window.min(WINDOW_BYTES_MAX.get()).max(APPEND_BYTES.get());
        if let Some(last) = last.filter(|_| last != prev) {
            let (to, first, last) = (client.target.node, LogIndex(prev.next_index()), LogIndex(last.index));
            client.wal.timeline().record_replication(Replication { to, first, last, sent: at, acknowledged: now });
        }
    }
}
