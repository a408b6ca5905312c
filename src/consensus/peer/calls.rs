use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{LINK_CALLS, SEND_BYTES, limits};
use confman_core::base::{GroupId, Monotonic};
use tokio::sync::oneshot;

use super::frame::{Frame, FrameKind, FrameRole};
use super::{PeerError, text};

limits! {
    /// The size of the frames of a link that are queued or being sent. Two frames of the maximum size.
    QUEUE_BYTES_MAX: usize = 32 << 20;
    /// A link is considered dead after this many calls in a row without a response...
    TIMEOUTS_IN_A_ROW: u32 = 3;
    /// ...if nothing was received for this long and two round trips. Many calls may time out at the same time, which is
    /// not sufficient by itself.
    SILENCE: Duration = Duration::from_millis(500);
}

/// The result of a call.
pub(super) type CallResult = Result<Bytes, PeerError>;

/// The calls of an outgoing link, from the queue to the response, and the state of the peer.
///
/// A single lock protects the decision to send a call. A caller that stops waiting therefore knows whether its call may
/// have been sent.
pub(super) struct Calls(Mutex<Table>);

struct Table {
    next: u64,
    /// Calls that were not sent, in order.
    queued: BTreeMap<u64, Queued>,
    queued_bytes: usize,
    /// The size of the frames that are being sent.
    sending_bytes: usize,
    /// Calls that may have been sent.
    in_flight: BTreeMap<u64, oneshot::Sender<CallResult>>,
    /// After a failed attempt to connect, all calls fail with this error until this time.
    backoff: Option<(Monotonic, PeerError)>,
    timeouts_in_a_row: u32,
    heard: Monotonic,
    /// When the current link was opened.
    opened: Monotonic,
    /// When a slow frame last advanced, in either direction.
    advanced: Monotonic,
    /// The newest call that has a response.
    answered: u64,
}

struct Queued {
    kind: FrameKind,
    group: GroupId,
    body: Bytes,
    response: oneshot::Sender<CallResult>,
}

/// The state of a call when its caller stopped waiting.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum GiveUp {
    /// It was still queued, and will not be sent.
    NotSent,
    /// It may have been sent. If `link_is_dead`, the link should be opened again.
    MaybeSent { link_is_dead: bool },
    /// The response has arrived.
    Completed,
}

impl Calls {
    pub fn new() -> Calls {
        Calls(Mutex::new(Table {
            next: 1,
            queued: BTreeMap::new(),
            queued_bytes: 0,
            sending_bytes: 0,
            in_flight: BTreeMap::new(),
            backoff: None,
            timeouts_in_a_row: 0,
            heard: Monotonic::default(),
            opened: Monotonic::default(),
            advanced: Monotonic::default(),
            answered: 0,
        }))
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        // No code panics while it holds the lock. A panic would also stop the node.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues a call. Fails immediately during a backoff, or if too much is queued.
    pub fn enqueue(
        &self,
        now: Monotonic,
        group: GroupId,
        kind: FrameKind,
        body: Bytes,
    ) -> Result<(u64, oneshot::Receiver<CallResult>), PeerError> {
        let mut table = self.table();
        if let Some((until, error)) = &table.backoff {
            if now < *until {
                return Err(error.clone());
            }
            table.backoff = None;
        }
        let bytes = table.queued_bytes + table.sending_bytes + body.len();
        if table.queued.len() + table.in_flight.len() >= LINK_CALLS.get() || bytes > QUEUE_BYTES_MAX.get() {
            return Err(PeerError::Unreachable("queue full".to_owned()));
        }
        let call = table.next;
        table.next += 1;
        table.queued_bytes += body.len();
        let (response, result) = oneshot::channel();
        table.queued.insert(call, Queued { kind, group, body, response });
        Ok((call, result))
    }

    pub fn has_queued(&self) -> bool {
        !self.table().queued.is_empty()
    }

    /// Takes the oldest queued calls to send them together. From now on they may have been sent.
    pub fn take_batch(&self) -> Vec<Frame> {
        let mut table = self.table();
        let mut frames = Vec::new();
        let mut bytes = 0;
        while let Some(oldest) = table.queued.first_entry() {
            if !frames.is_empty() && bytes + oldest.get().body.len() > SEND_BYTES.get() {
                break;
            }
            let (call, Queued { kind, group, body, response }) = oldest.remove_entry();
            bytes += body.len();
            table.in_flight.insert(call, response);
            frames.push(Frame { kind, role: FrameRole::Request, call, group, body });
        }
        table.queued_bytes -= bytes;
        table.sending_bytes = bytes;
        frames
    }

    /// The last batch was sent.
    pub fn sent(&self) {
        self.table().sending_bytes = 0;
    }

    /// Handles a response. It is ignored if no call waits for it, because it is late or repeated.
    pub fn handle_response(&self, now: Monotonic, frame: Frame) {
        let message = |body: &[u8]| text::one_line(&String::from_utf8_lossy(body), MESSAGE_BYTES_MAX);
        let result = match frame.role {
            FrameRole::Response => Ok(frame.body),
            FrameRole::Failure => Err(PeerError::Remote(message(&frame.body))),
            FrameRole::Rejection => Err(PeerError::Unreachable(message(&frame.body))),
            FrameRole::Request => unreachable!("`read_responses` returns no requests"),
        };
        let mut table = self.table();
        table.heard = now;
        table.timeouts_in_a_row = 0;
        table.answered = table.answered.max(frame.call);
        if let Some(response) = table.in_flight.remove(&frame.call) {
            // Sent while the lock is held, so that a caller whose call is not in the table finds the response. The
            // caller may have left.
            let _ = response.send(result);
        }
    }

    /// A slow frame has advanced.
    pub fn frame_advanced(&self, now: Monotonic) {
        let mut table = self.table();
        (table.heard, table.advanced, table.timeouts_in_a_row) = (now, now, 0);
    }

    /// When the link last carried something that this call may have had to wait for.
    pub fn last_progress(&self, call: u64) -> Monotonic {
        let table = self.table();
        if table.answered < call { table.heard } else { table.advanced }
    }

    /// When the current link was opened.
    pub fn opened(&self) -> Monotonic {
        self.table().opened
    }

    /// Handles a call that has reached its deadline.
    pub fn give_up(&self, now: Monotonic, call: u64, round_trip: Duration) -> GiveUp {
        let mut table = self.table();
        if let Some(queued) = table.queued.remove(&call) {
            table.queued_bytes -= queued.body.len();
            return GiveUp::NotSent;
        }
        if table.in_flight.remove(&call).is_none() {
            return GiveUp::Completed;
        }
        table.timeouts_in_a_row += 1;
        let link_is_dead = table.timeouts_in_a_row >= TIMEOUTS_IN_A_ROW.get()
            && now.since(table.heard) >= SILENCE.get() + round_trip * 2;
        GiveUp::MaybeSent { link_is_dead }
    }

    /// Handles a call whose future was dropped.
    pub fn forget(&self, call: u64) {
        let mut table = self.table();
        if let Some(queued) = table.queued.remove(&call) {
            table.queued_bytes -= queued.body.len();
        }
        table.in_flight.remove(&call);
    }

    /// A new link is open.
    pub fn link_opened(&self, now: Monotonic) {
        let mut table = self.table();
        table.backoff = None;
        table.timeouts_in_a_row = 0;
        table.heard = now;
        table.opened = now;
    }

    /// The link has failed. Calls that may have been sent will get no response. Queued calls can use the next link.
    pub fn link_lost(&self, why: &str) {
        let mut table = self.table();
        table.sending_bytes = 0;
        for (_, response) in std::mem::take(&mut table.in_flight) {
            let _ = response.send(Err(PeerError::Broken(why.to_owned())));
        }
    }

    /// Connecting has failed: fails all queued calls, and new ones until `until`.
    pub fn fail_until(&self, until: Monotonic, error: PeerError) {
        debug_assert!(error.is_not_executed(), "queued calls were not sent");
        let mut table = self.table();
        table.queued_bytes = 0;
        for (_, queued) in std::mem::take(&mut table.queued) {
            let _ = queued.response.send(Err(error.clone()));
        }
        table.backoff = Some((until, error));
    }

    /// The peer is running again: the next call may try to connect.
    pub fn end_backoff(&self) {
        self.table().backoff = None;
    }
}

/// The maximum size of an error message between nodes.
pub(super) const MESSAGE_BYTES_MAX: usize = 1024;

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Monotonic = Monotonic(Duration::ZERO);

    fn queue(calls: &Calls, body: &'static [u8]) -> (u64, oneshot::Receiver<CallResult>) {
        calls.enqueue(NOW, GroupId::MAIN, FrameKind::Append, Bytes::from_static(body)).expect("room")
    }

    fn response(call: u64, role: FrameRole) -> Frame {
        Frame { kind: FrameKind::Append, role, call, group: GroupId::MAIN, body: Bytes::from_static(b"so") }
    }

    #[test]
    fn each_call_gets_one_response_in_any_order() {
        let calls = Calls::new();
        let (first, mut first_answer) = queue(&calls, b"1");
        let (second, mut second_answer) = queue(&calls, b"2");
        calls.handle_response(NOW, response(first, FrameRole::Response)); // Not sent yet.
        let bodies: Vec<_> = calls.take_batch().into_iter().map(|frame| frame.body).collect();
        assert_eq!(bodies, ["1", "2"]);
        calls.handle_response(NOW, response(second, FrameRole::Failure));
        calls.handle_response(NOW, response(second, FrameRole::Response));
        calls.handle_response(NOW, response(first, FrameRole::Response));
        calls.handle_response(NOW, response(99, FrameRole::Response));
        assert_eq!(first_answer.try_recv(), Ok(Ok(Bytes::from_static(b"so"))));
        assert_eq!(second_answer.try_recv(), Ok(Err(PeerError::Remote("so".into()))));
        assert_eq!(calls.give_up(NOW, first, Duration::ZERO), GiveUp::Completed);
    }

    #[test]
    fn giving_up_removes_a_queued_call_and_reports_a_sent_one() {
        let calls = Calls::new();
        let (first, _answer) = queue(&calls, b"1");
        calls.take_batch();
        let (second, _answer) = queue(&calls, b"2");
        assert_eq!(calls.give_up(NOW, first, Duration::ZERO), GiveUp::MaybeSent { link_is_dead: false });
        assert_eq!(calls.give_up(NOW, second, Duration::ZERO), GiveUp::NotSent);
        assert_eq!(calls.take_batch(), []);
    }

    #[test]
    fn a_link_is_dead_after_several_timeouts_and_a_silence() {
        let calls = Calls::new();
        calls.link_opened(NOW);
        let late = NOW.after(SILENCE.get());
        let give_up = |at| {
            let (call, _answer) = queue(&calls, b"x");
            calls.take_batch();
            calls.give_up(at, call, Duration::ZERO)
        };
        for _ in 0..TIMEOUTS_IN_A_ROW.get() * 2 {
            assert_eq!(give_up(NOW), GiveUp::MaybeSent { link_is_dead: false }, "many timeouts at once are not enough");
        }
        calls.handle_response(late, response(1, FrameRole::Response)); // Late, but the peer is alive.
        let later = late.after(SILENCE.get());
        let verdicts: Vec<_> = (0..TIMEOUTS_IN_A_ROW.get()).map(|_| give_up(later)).collect();
        assert_eq!(verdicts[1], GiveUp::MaybeSent { link_is_dead: false });
        assert_eq!(verdicts[2], GiveUp::MaybeSent { link_is_dead: true });
    }

    #[test]
    fn the_number_of_calls_is_limited() {
        let calls = Calls::new();
        let _answers: Vec<_> = (0..LINK_CALLS.get()).map(|_| queue(&calls, b"x")).collect();
        let full = Err(PeerError::Unreachable("queue full".into()));
        let one_more = || calls.enqueue(NOW, GroupId::MAIN, FrameKind::Vote, Bytes::new()).map(|(call, _)| call);
        assert_eq!(one_more(), full);
        calls.take_batch();
        assert_eq!(one_more(), full, "sent calls count until they end");
        calls.forget(7);
        assert!(one_more().is_ok());
    }

    #[test]
    fn the_size_of_unsent_calls_is_limited() {
        let calls = Calls::new();
        let half = Bytes::from(vec![0; QUEUE_BYTES_MAX.get() / 2]);
        let enqueue = || calls.enqueue(NOW, GroupId::MAIN, FrameKind::Append, half.clone());
        let (_one, _two) = (enqueue().unwrap(), enqueue().unwrap());
        assert!(enqueue().is_err());
        assert_eq!(calls.take_batch().len(), 1, "a batch has few large frames");
        assert!(enqueue().is_err(), "still being sent");
        calls.sent();
        let (three, _answer) = enqueue().expect("there is space again");
        assert!(enqueue().is_err());
        calls.forget(three);
        assert!(enqueue().is_ok());
    }

    #[test]
    fn a_lost_link_fails_sent_calls_and_a_backoff_fails_queued_ones() {
        let calls = Calls::new();
        let (_, mut in_flight) = queue(&calls, b"1");
        calls.take_batch();
        let (_, mut queued) = queue(&calls, b"2");
        calls.link_lost("cut");
        assert_eq!(in_flight.try_recv(), Ok(Err(PeerError::Broken("cut".into()))));
        assert!(queued.try_recv().is_err(), "it can go over the next link");
        let gone = PeerError::Unreachable("gone".into());
        calls.fail_until(NOW.after(SILENCE.get()), gone.clone());
        assert_eq!(queued.try_recv(), Ok(Err(gone.clone())));
        let enqueue = |at| calls.enqueue(at, GroupId::MAIN, FrameKind::Vote, Bytes::new()).map(|(call, _)| call);
        assert_eq!(enqueue(NOW), Err(gone));
        assert!(enqueue(NOW.after(SILENCE.get())).is_ok(), "the backoff is over");
        calls.fail_until(NOW.after(SILENCE.get() * 3), PeerError::Unreachable("gone".into()));
        calls.end_backoff();
        assert!(enqueue(NOW.after(SILENCE.get())).is_ok(), "the backoff was ended");
    }
}
