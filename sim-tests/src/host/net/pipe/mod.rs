//! The frames that travel in one direction of a connection.

mod ends;

use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
pub(super) use ends::{End, PipeReceiver, PipeSender};

use super::wire::PACKET_BYTES;
use super::{Lot, Net, Place, arrival};
use crate::runtime::{elapsed, within};
use crate::sometimes::Point;
use crate::trace::Member;
use crate::world::Incarnation;

/// How often a sender that waits for room checks that the receiving machine still exists.
const PROBE_EVERY: Duration = Duration::from_millis(200);
/// A connection fails if the receiver takes no data for this time. The real host sets the same limit.
const UNTAKEN_MAX: Duration = Duration::from_secs(12);

/// One direction of a link between two processes.
pub(super) struct Pipe {
    number: u64,
    from: Arc<Incarnation>,
    to: Arc<Incarnation>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Frames in transit, by the time of arrival and then by number.
    coming: BTreeMap<(Duration, u64), Item>,
    /// Frames that wait for a thin link, each with the number of its bytes that have not passed.
    queued: VecDeque<(u64, Item)>,
    /// A large frame is stuck, and so is all after it.
    stalled: bool,
    /// Frames that are held until the end of a cut.
    held: Vec<Item>,
    /// The size of all frames that are in transit or not yet read.
    unread: u64,
    /// The sender, if it waits for room.
    room: Option<Waker>,
    /// The latest arrival so far. Frames that are not reordered arrive after it.
    latest: Duration,
    /// The time at which the sender learns that the receiver is gone.
    broken_at: Option<Duration>,
    closed: bool,
    /// The receiver has dropped its end of the link.
    abandoned: bool,
    /// The connection was reset, so reads fail.
    reset: bool,
    /// If the connection has died silently: the times of the frames that were sent since then.
    unheard: Option<Vec<Duration>>,
    waker: Option<Waker>,
    /// A part of a frame has passed a thin link, and the receiver does not know it yet.
    has_part: bool,
}

#[derive(Clone)]
enum Item {
    Frame(Message),
    Close,
    Reset,
}

/// A frame in transit.
#[derive(Clone)]
struct Message {
    frame: Bytes,
    /// See [`Net::number`].
    number: u64,
    /// The event that sent the frame.
    sent: u64,
    sent_at: Duration,
    kind: &'static str,
    /// Whether this is the duplicate.
    again: bool,
}

impl Item {
    fn bytes(&self) -> u64 {
        match self {
            Item::Frame(message) => message.frame.len() as u64,
            Item::Close | Item::Reset => 0,
        }
    }
}

impl State {
    /// Whether the receiver knows that the connection has ended, or will learn it.
    fn ends(&self) -> bool {
        let mut items = self.coming.values().chain(&self.held).chain(self.queued.iter().map(|(_, item)| item));
        self.closed || self.reset || self.abandoned || items.any(|item| !matches!(item, Item::Frame(_)))
    }

    /// Releases the room of frames that were read or lost.
    fn taken(&mut self, bytes: u64) {
        self.unread -= bytes;
        if let Some(waker) = self.room.take() {
            waker.wake();
        }
    }
}

impl Pipe {
    pub(super) fn new(number: u64, from: Arc<Incarnation>, to: Arc<Incarnation>) -> Pipe {
        Pipe { number, from, to, state: Mutex::default() }
    }

    pub(super) fn from(&self) -> Place {
        self.from.node
    }

    pub(super) fn to(&self) -> Place {
        self.to.node
    }

    /// The number of the link. Its two pipes have successive numbers, starting at 1.
    fn link(&self) -> u64 {
        self.number.div_ceil(2)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic under this lock")
    }

    /// Sends a frame or the end of the connection, under the current conditions of the network.
    fn put(self: &Arc<Pipe>, net: &Net, item: Item) {
        let (conditions, mut state) = (net.conditions(self.from(), self.to()), self.state());
        if state.stalled || (conditions.stalls && item.bytes() > PACKET_BYTES) {
            state.stalled = true;
            state.unread += item.bytes();
            state.broken_at.get_or_insert(elapsed() + UNTAKEN_MAX);
            self.note("held", &item, None);
        } else if conditions.kbit_per_s.is_some() || !state.queued.is_empty() {
            if state.queued.is_empty() {
                net.lock().wires[&(self.from(), self.to())].send(self.clone()).ok();
            }
            state.unread += item.bytes();
            state.queued.push_back((item.bytes(), item));
        } else {
            drop(state);
            self.travel(net, item);
        }
    }

    /// The size of the next packet on a thin link. A connection that has ended needs no bandwidth.
    pub(super) fn next_packet(&self) -> u64 {
        let mut state = self.state();
        if state.reset || state.abandoned || !self.to.is_alive() {
            state.queued.iter_mut().for_each(|(left, _)| *left = 0);
        }
        state.queued.iter().map(|(left, _)| left).sum::<u64>().min(PACKET_BYTES)
    }

    /// So many bytes have passed a thin link. Returns whether more are waiting.
    pub(super) fn transmit(&self, net: &Net, mut bytes: u64) -> bool {
        let is_cut = net.conditions(self.from(), self.to()).cut;
        loop {
            let mut state = self.state();
            let Some((left, item)) = state.queued.pop_front() else { return false };
            if left > bytes {
                state.queued.push_front((left - bytes, item));
                state.has_part = !is_cut && state.unheard.is_none();
                state.waker.iter().for_each(Waker::wake_by_ref);
                return true;
            }
            bytes -= left;
            state.taken(item.bytes());
            drop(state);
            self.travel(net, item);
        }
    }

    /// Cuts, loses, delays, duplicates or reorders what has left the sender.
    fn travel(&self, net: &Net, item: Item) {
        let (from, to) = (self.from(), self.to());
        let is_dead = self.state().unheard.as_mut().map(|unheard| unheard.push(elapsed())).is_some();
        if is_dead {
            net.note_disturbed([[from].into(), [to].into()]);
            return self.note("lost", &item, Some("cut"));
        }
        let conditions = match &item {
            Item::Frame(message) => net.conditions(from, to).of_frame(&message.frame),
            Item::Close | Item::Reset => net.conditions(from, to),
        };
        if conditions.cut {
            if conditions.holds {
                self.note("held", &item, None);
                let mut state = self.state();
                state.unread += item.bytes();
                state.held.push(item);
            } else {
                self.note("lost", &item, Some("cut"));
                net.sometimes(Point::FrameCutOff);
            }
            return;
        }
        if net.loses(from, to, &conditions) {
            self.note("lost", &item, Some("loss"));
            net.sometimes(Point::FrameLost);
            return;
        }
        if !self.to.is_alive() || self.state().abandoned {
            self.reset_reads(net);
        }
        if !self.to.is_alive() {
            self.note("lost", &item, Some("dead"));
            net.sometimes(Point::FrameToDeadProcess);
            // An idle connection can outlive a power loss of its other end for any time.
            if net.listens(to) == Some(true) {
                net.note_disturbed([[from].into(), [to].into()]);
            }
            self.refuse(net);
            return;
        }
        let copies = if net.chance(from, to, Lot::Duplication, conditions.duplication) { 2 } else { 1 };
        for copy in 0..copies {
            let overtakes = net.chance(from, to, Lot::Reordering, conditions.reordering);
            let mut at = arrival(net.delay(from, to, &conditions));
            let number = net.number();
            let mut state = self.state();
            let mut item = item.clone();
            if !overtakes && copy == 0 {
                at = at.max(state.latest);
                state.latest = at;
            } else if copy == 0 {
                net.sometimes(Point::FrameReordered);
                self.note("overtakes", &item, None);
            } else {
                net.sometimes(Point::FrameRepeated);
                if let Item::Frame(message) = &mut item {
                    message.again = true;
                }
            }
            state.unread += item.bytes();
            state.coming.insert((at, number), item);
            let waker = state.waker.take();
            drop(state);
            if let Some(waker) = waker {
                waker.wake();
            }
        }
    }

    /// Records what happened to a message. The cause is the event that sent it.
    fn note(&self, kind: &'static str, item: &Item, why: Option<&'static str>) {
        let Item::Frame(message) = item else { return };
        let to = [("to", Member::Place(self.to())), ("msg", Member::Number(message.number))];
        match why {
            None => self.from.follow_up(Some(message.sent), kind, &to, format_args!("")),
            Some(why) => {
                let members = [to[0], to[1], ("why", Member::Text(why))];
                self.from.follow_up(Some(message.sent), kind, &members, format_args!(""))
            }
        };
    }

    /// The receiving process is gone. Its operating system reports that to the sender, if the machine has power and
    /// can reach it.
    fn refuse(&self, net: &Net) {
        let back = net.conditions(self.to(), self.from());
        if net.listens(self.to()).is_some() && !back.cut {
            let at = arrival(net.delay(self.to(), self.from(), &back) * 2);
            let mut state = self.state();
            state.broken_at.get_or_insert(at);
            if let Some(waker) = state.room.take() {
                waker.wake();
            }
        }
    }

    /// A frame has met no receiver. If the sender was not told before, the reset also ends its reads.
    fn reset_reads(&self, net: &Net) {
        let conditions = net.conditions(self.to(), self.from());
        let other = if self.number % 2 == 1 { self.number + 1 } else { self.number - 1 };
        let is_reported = net.lock().resets_reads && net.listens(self.to()).is_some() && !conditions.cut;
        let back = net.lock().pipes.get(&other).and_then(Weak::upgrade);
        let Some(back) = back.filter(|back| is_reported && !back.state().ends()) else { return };
        let (at, number) = (arrival(net.delay(self.to(), self.from(), &conditions) * 2), net.number());
        let mut state = back.state();
        state.coming.insert((at, number), Item::Reset);
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Sends the held frames after the end of a cut.
    pub(super) fn release(&self, net: &Net) {
        let held = {
            let mut state = self.state();
            let held = std::mem::take(&mut state.held);
            state.taken(held.iter().map(Item::bytes).sum());
            held
        };
        for item in held {
            net.sometimes(Point::FrameHeld);
            self.travel(net, item);
        }
    }

    /// A process at one end has stopped, and its operating system still runs.
    pub(super) fn end_of_process(self: &Arc<Pipe>, net: &Net, process: &Arc<Incarnation>) {
        if Arc::ptr_eq(&self.from, process) {
            self.put(net, Item::Close);
        } else if Arc::ptr_eq(&self.to, process) {
            self.refuse(net);
        }
    }

    /// From now on, everything that is sent is lost.
    pub(super) fn silence(&self) {
        self.state().unheard = Some(Vec::new());
    }

    /// The times of the frames that were sent since [`silence`](Self::silence).
    pub(super) fn unheard(&self) -> Vec<Duration> {
        self.state().unheard.clone().unwrap_or_default()
    }

    /// Resets the connection while both processes run. Frames in transit are lost.
    pub(super) fn reset(&self) {
        let mut state = self.state();
        let lost = std::mem::take(&mut state.coming).into_values().chain(std::mem::take(&mut state.held));
        let lost: Vec<Item> = lost.collect();
        state.taken(lost.iter().map(Item::bytes).sum());
        state.reset = true;
        state.broken_at = Some(elapsed());
        let waker = state.waker.take();
        drop(state);
        lost.iter().for_each(|item| self.note("lost", item, Some("reset")));
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Waits until there is room for `bytes` more. Fails if the connection ends.
    async fn room(&self, net: &Net, bytes: u64) -> io::Result<()> {
        let window = net.window_bytes();
        let began = elapsed();
        loop {
            let room = poll_fn(|cx| {
                let mut state = self.state();
                if !self.from.is_alive() || state.broken_at.is_some_and(|at| at <= elapsed()) {
                    return Poll::Ready(Err(io::Error::new(io::ErrorKind::BrokenPipe, "the other side is gone")));
                }
                if state.unread == 0 || state.unread + bytes <= window {
                    return Poll::Ready(Ok(()));
                }
                state.room = Some(cx.waker().clone());
                Poll::Pending
            });
            if let Some(room) = within(PROBE_EVERY, room).await {
                return room;
            }
            net.sometimes(Point::SenderWaited);
            if !self.to.is_alive() {
                self.refuse(net);
            }
            if elapsed() - began >= UNTAKEN_MAX {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
    }
}
