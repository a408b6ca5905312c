use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use confman::host::{BoxFuture, LinkReceiver, LinkSender};

use super::{Lot, Net, Place, arrival};
use crate::coverage::Point;
use crate::host::meter::Cost;
use crate::host::points;
use crate::runtime::{Sleep, cause, elapsed, sleep_until, within};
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
        let mut items = self.coming.values().chain(&self.held);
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
    fn put(&self, net: &Net, item: Item) {
        let (from, to) = (self.from(), self.to());
        let is_dead = self.state().unheard.as_mut().map(|unheard| unheard.push(elapsed())).is_some();
        if is_dead {
            return self.note("lost", &item, Some("cut"));
        }
        let conditions = net.conditions(from, to);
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
            self.put(net, item);
        }
    }

    /// A process at one end has stopped, and its operating system still runs.
    pub(super) fn end_of_process(&self, net: &Net, process: &Arc<Incarnation>) {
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

/// The end of a link in one process. It closes when both halves are dropped. Until then, received frames wait to be
/// read.
pub(super) struct End {
    net: Net,
    process: Arc<Incarnation>,
    inward: Arc<Pipe>,
}

impl End {
    pub(super) fn new(net: Net, process: Arc<Incarnation>, inward: Arc<Pipe>) -> Arc<End> {
        Arc::new(End { net, process, inward })
    }
}

impl Drop for End {
    fn drop(&mut self) {
        if self.process.is_alive() {
            self.inward.state().abandoned = true;
            self.inward.refuse(&self.net);
        }
    }
}

/// The sending half of a link.
pub(super) struct PipeSender {
    pipe: Arc<Pipe>,
    /// A send failed or was cancelled. The receiver would read the next frame as the rest of the incomplete one.
    torn: bool,
    end: Arc<End>,
}

impl PipeSender {
    pub(super) fn new(end: Arc<End>, pipe: Arc<Pipe>) -> PipeSender {
        PipeSender { pipe, torn: false, end }
    }
}

impl LinkSender for PipeSender {
    fn send(&mut self, frames: Vec<Bytes>) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async move {
            let End { net, process, .. } = &*self.end;
            if std::mem::replace(&mut self.torn, true) {
                return Err(io::Error::new(
                    io::ErrorKind::BrokenPipe,
                    "an earlier send ended in the middle of a frame",
                ));
            }
            for frame in frames {
                self.pipe.room(net, frame.len() as u64).await?;
                if let Some(point) = points::before_frame(&frame) {
                    process.reach(point);
                    if !process.is_alive() {
                        return Err(io::Error::other("this process is dead"));
                    }
                }
                let sum = xxhash_rust::xxh3::xxh3_64(&frame) as u32;
                let point = points::of_frame(&frame, true);
                let (number, says) = (net.number(), net.says(&frame));
                let members = [
                    ("to", Member::Place(self.pipe.to())),
                    ("msg", Member::Number(number)),
                    ("link", Member::Number(self.pipe.number)),
                    ("what", Member::Text(net.what(&frame))),
                    ("bytes", Member::Number(frame.len() as u64)),
                    ("says", Member::Text(&says)),
                ];
                let members = if says.is_empty() { &members[..5] } else { &members[..] };
                Cost::FrameBytes.add(frame.len());
                let sent = process.record("send", members, format_args!("{sum:08x}"));
                let by_content = net.tap_sent(self.pipe.link(), self.pipe.from(), self.pipe.to(), &frame);
                self.pipe.put(net, Item::Frame(Message { frame, number, sent, again: false }));
                cause::follow(sent);
                for point in point.into_iter().chain(by_content) {
                    process.reach(point);
                    if !process.is_alive() {
                        return Err(io::Error::other("this process is dead"));
                    }
                }
            }
            self.torn = false;
            Ok(())
        })
    }
}

impl Drop for PipeSender {
    fn drop(&mut self) {
        if self.end.process.is_alive() {
            self.pipe.put(&self.end.net, Item::Close);
        }
    }
}

/// The receiving half of a link.
pub(super) struct PipeReceiver {
    end: Arc<End>,
}

impl PipeReceiver {
    pub(super) fn new(end: Arc<End>) -> PipeReceiver {
        PipeReceiver { end }
    }
}

impl LinkReceiver for PipeReceiver {
    fn recv(&mut self, bytes_max: usize) -> BoxFuture<'_, io::Result<Option<Bytes>>> {
        Box::pin(Receive { receiver: self, bytes_max, timer: None })
    }
}

struct Receive<'a> {
    receiver: &'a mut PipeReceiver,
    bytes_max: usize,
    timer: Option<(Duration, Sleep)>,
}

impl Future for Receive<'_> {
    type Output = io::Result<Option<Bytes>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        loop {
            let this = &mut *self;
            let End { net, process, inward: pipe } = &*this.receiver.end;
            if !process.is_alive() {
                return Poll::Ready(Err(io::Error::other("this process is dead")));
            }
            let mut state = pipe.state();
            if state.closed {
                return Poll::Ready(Ok(None));
            }
            if state.reset {
                return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
            }
            let next = state.coming.first_key_value().map(|((at, number), _)| (*at, *number));
            match next {
                Some(key) if key.0 <= elapsed() => {
                    let item = state.coming.remove(&key).expect("it was there, under this lock");
                    state.taken(item.bytes());
                    let Item::Frame(Message { frame, number, sent, again }) = item else {
                        (state.closed, state.reset) = (matches!(item, Item::Close), matches!(item, Item::Reset));
                        continue;
                    };
                    drop(state);
                    if frame.len() > this.bytes_max {
                        let what = format!("a frame of {} bytes where {} are the most", frame.len(), this.bytes_max);
                        return Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, what)));
                    }
                    let members = [
                        ("from", Member::Place(pipe.from())),
                        ("msg", Member::Number(number)),
                        ("link", Member::Number(pipe.number)),
                        ("again", Member::Flag(true)),
                    ];
                    let members = if again { &members[..] } else { &members[..3] };
                    process.follow_up(Some(sent), "receive", members, format_args!(""));
                    process.hears(points::of_frame(&frame, false));
                    if !process.is_alive() {
                        return Poll::Ready(Err(io::Error::other("this process is dead")));
                    }
                    net.tap(pipe.from(), pipe.to(), &frame);
                    return Poll::Ready(Ok(Some(frame)));
                }
                Some((at, _)) => {
                    state.waker = Some(cx.waker().clone());
                    drop(state);
                    if this.timer.as_ref().is_none_or(|(armed, _)| *armed != at) {
                        this.timer = Some((at, sleep_until(at)));
                    }
                    let (_, timer) = this.timer.as_mut().expect("armed just now");
                    if Pin::new(timer).poll(cx).is_pending() {
                        return Poll::Pending;
                    }
                }
                None => {
                    state.waker = Some(cx.waker().clone());
                    return Poll::Pending;
                }
            }
        }
    }
}
