//! Links between nodes that can lose, delay, duplicate, reorder and hold messages, and be thin or cut.

mod conditions;
mod disturbed;
mod losses;
mod lots;
mod pipe;
mod traffic;
mod wire;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::poll_fn;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
pub use conditions::{Conditions, Disturbance, Effect, Frames, NetSettings};
use confman_core::base::LogId;
use confman_core::host::{BoxFuture, Link, PeerNet};
pub use disturbed::Disturbed;
pub use losses::{Losses, Lost};
pub use lots::Lot;
use lots::Lots;
use pipe::{End, Pipe, PipeReceiver, PipeSender};
use traffic::Traffic;
use wire::Wire;
pub use wire::transmission;

use crate::runtime::{elapsed, sleep};
use crate::schedule;
use crate::sometimes::Point;
use crate::trace::{Member, Trace};
use crate::world::{Incarnation, Stop};

/// A place on the network: a node, or a client with a number from [`FIRST_CLIENT`] on.
pub type Place = u64;

/// The lowest place of a client.
pub const FIRST_CLIENT: Place = 1_000;

/// Observes every frame that arrives at a running node.
pub trait FrameTap: Send + Sync {
    /// The kind of a frame, for the trace.
    fn what(&self, frame: &Bytes) -> &'static str;

    /// The most important content of a frame, for the trace. Empty for frames that only have a kind.
    fn says(&self, _frame: &Bytes) -> String {
        String::new()
    }

    /// The log entries in a frame that have a request, each with the ID of that request.
    fn entries(&self, _frame: &Bytes) -> Vec<(LogId, String)> {
        Vec::new()
    }

    /// A frame arrives.
    fn frame(&self, from: Place, to: Place, frame: &Bytes);

    /// A node sends a frame, which may still be lost. The number `link` is unique, and the same for both directions.
    /// Returns the point that the node reaches because of the content of the frame.
    fn sent(&self, _link: u64, _from: Place, _to: Place, _frame: &Bytes) -> Option<schedule::Point> {
        None
    }
}

/// The maximum number of links that wait to be accepted. Further connections are refused.
const BACKLOG_MAX: usize = 64;

/// The time between the attempts to connect to a machine that does not respond.
const KNOCK_AGAIN: Duration = Duration::from_secs(1);

/// The network of a run.
#[derive(Clone)]
pub struct Net(Arc<Mutex<Inner>>);

struct Inner {
    settings: NetSettings,
    lots: Lots,
    losses: Losses,
    trace: Trace,
    disturbances: BTreeMap<u64, Disturbance>,
    disturbed: Disturbed,
    /// See [`Net::report_resets`].
    resets_reads: bool,
    next_disturbance: u64,
    next_pipe: u64,
    /// Frames and links have numbers, so that the order of arrivals at the same time is defined.
    next_item: u64,
    addresses: BTreeMap<String, Place>,
    listeners: BTreeMap<Place, Listener>,
    /// Machines without power. They respond to nothing, and do not even refuse connections.
    dark: BTreeMap<Place, ()>,
    pipes: BTreeMap<u64, Weak<Pipe>>,
    /// The directions that have been thin.
    wires: BTreeMap<(Place, Place), Wire>,
    traffic: Traffic,
    tap: Option<Arc<dyn FrameTap>>,
}

struct Listener {
    process: Arc<Incarnation>,
    waiting: VecDeque<Link>,
    waker: Option<Waker>,
}

impl Net {
    pub fn new(settings: NetSettings, seed: u64, trace: Trace) -> Net {
        Net(Arc::new(Mutex::new(Inner {
            settings,
            lots: Lots::new(seed),
            losses: Losses::default(),
            trace,
            disturbances: BTreeMap::new(),
            disturbed: Disturbed::default(),
            resets_reads: false,
            next_disturbance: 0,
            next_pipe: 0,
            next_item: 0,
            addresses: BTreeMap::new(),
            listeners: BTreeMap::new(),
            dark: BTreeMap::new(),
            pipes: BTreeMap::new(),
            wires: BTreeMap::new(),
            traffic: Traffic::default(),
            tap: None,
        })))
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// Sets the address of a machine.
    pub fn name(&self, address: &str, place: Place) {
        self.lock().addresses.insert(address.to_owned(), place);
    }

    /// Removes an address.
    pub fn forget(&self, address: &str) {
        self.lock().addresses.remove(address);
    }

    /// Sets the observer of all frames.
    pub fn set_tap(&self, tap: Arc<dyn FrameTap>) {
        self.lock().tap = Some(tap);
    }

    /// Sets which messages are lost while a fault loses messages.
    pub fn set_losses(&self, losses: Losses) {
        self.lock().losses = losses;
    }

    /// Starts a disturbance. The returned number ends it.
    pub fn disturb(&self, disturbance: Disturbance) -> u64 {
        let mut inner = self.lock();
        inner.next_disturbance += 1;
        let number = inner.next_disturbance;
        let is_cut = matches!(disturbance.effect, Effect::Cut { .. });
        inner.disturbed.begin(number, [disturbance.from.clone(), disturbance.to.clone()], is_cut, elapsed());
        if let Effect::Thin { .. } = disturbance.effect {
            for (from, to) in disturbance.from.iter().flat_map(|from| disturbance.to.iter().map(|to| (*from, *to))) {
                inner.wires.entry((from, to)).or_insert_with(|| wire::lay(self.clone(), from, to));
            }
        }
        inner.disturbances.insert(number, disturbance);
        number
    }

    /// Ends a disturbance. Messages that a cut held are sent.
    pub fn calm(&self, number: u64) {
        self.lock().disturbances.remove(&number);
        self.lock().disturbed.end(number, elapsed());
        self.release();
    }

    /// From now on, a frame that meets no receiver makes the reads of its sender fail after a round trip, as in TCP.
    /// Until then only the next send fails, so that nodes must also rely on their timeouts.
    pub fn report_resets(&self) {
        self.lock().resets_reads = true;
    }

    /// All disturbances so far.
    pub fn disturbed(&self) -> Disturbed {
        self.lock().disturbed.clone()
    }

    /// Records a fault of this moment on the links between two sets of places.
    fn note_disturbed(&self, ends: [BTreeSet<Place>; 2]) {
        let inner = &mut *self.lock();
        inner.next_disturbance += 1;
        inner.disturbed.begin(inner.next_disturbance, ends, false, elapsed());
        inner.disturbed.end(inner.next_disturbance, elapsed());
    }

    /// Resets all connections of these nodes. The processes continue, and notice it.
    pub fn reset(&self, nodes: &[Place]) {
        let all = self.lock().addresses.values().copied().collect();
        self.note_disturbed([nodes.iter().copied().collect(), all]);
        let pipes: Vec<Arc<Pipe>> = self.lock().pipes.values().filter_map(Weak::upgrade).collect();
        pipes
            .iter()
            .filter(|pipe| nodes.contains(&pipe.from()) || nodes.contains(&pipe.to()))
            .for_each(|pipe| pipe.reset());
    }

    /// All current connections of a node die, and neither end is told, as when a firewall forgets them. New connections
    /// work.
    pub fn silence(&self, node: Place) -> DeadLinks {
        let mut pipes: Vec<Arc<Pipe>> = self.lock().pipes.values().filter_map(Weak::upgrade).collect();
        pipes.retain(|pipe| pipe.from() == node || pipe.to() == node);
        pipes.iter().for_each(|pipe| pipe.silence());
        DeadLinks(pipes)
    }

    fn release(&self) {
        let pipes: Vec<Arc<Pipe>> = self.lock().pipes.values().filter_map(Weak::upgrade).collect();
        for pipe in pipes {
            if !self.conditions(pipe.from(), pipe.to()).cut {
                pipe.release(self);
            }
        }
    }

    /// The conditions that apply now to a message between two places.
    pub fn conditions(&self, from: Place, to: Place) -> Conditions {
        let inner = self.lock();
        Conditions::of(&inner.settings, inner.disturbances.values(), from, to)
    }

    /// Draws the delay of a message under these conditions.
    pub fn delay(&self, from: Place, to: Place, conditions: &Conditions) -> Duration {
        self.lock().lots.delay(from, to, conditions.delay_us)
    }

    /// Draws whether an event with this probability happens to a message.
    pub fn chance(&self, from: Place, to: Place, lot: Lot, probability: f64) -> bool {
        probability > 0.0 && self.lock().lots.chance(from, to, lot, probability)
    }

    /// Whether the next message between two places is lost under these conditions.
    pub fn loses(&self, from: Place, to: Place, conditions: &Conditions) -> bool {
        let mut inner = self.lock();
        let Inner { lots, losses, .. } = &mut *inner;
        conditions.loss > 0.0 && losses.take(from, to, || lots.chance(from, to, Lot::Loss, conditions.loss))
    }

    /// Whether a process on this machine listens. `None` if the machine has no power.
    pub fn listens(&self, place: Place) -> Option<bool> {
        let inner = self.lock();
        (!inner.dark.contains_key(&place)).then(|| inner.listeners.contains_key(&place))
    }

    fn window_bytes(&self) -> u64 {
        self.lock().settings.window_bytes
    }

    /// A new unique number for a message or a copy of one.
    pub fn number(&self) -> u64 {
        let mut inner = self.lock();
        inner.next_item += 1;
        inner.next_item
    }

    fn tap(&self, from: Place, to: Place, frame: &Bytes) {
        let tap = self.lock().tap.clone();
        if let Some(tap) = tap {
            tap.frame(from, to, frame);
        }
    }

    fn what(&self, frame: &Bytes) -> &'static str {
        let tap = self.lock().tap.clone();
        tap.map_or("frame", |tap| tap.what(frame))
    }

    fn says(&self, frame: &Bytes) -> String {
        let tap = self.lock().tap.clone();
        tap.map_or_else(String::new, |tap| tap.says(frame))
    }

    fn entries(&self, frame: &Bytes) -> Vec<(LogId, String)> {
        let tap = self.lock().tap.clone();
        tap.map_or_else(Vec::new, |tap| tap.entries(frame))
    }

    fn tap_sent(&self, link: u64, from: Place, to: Place, frame: &Bytes) -> Option<schedule::Point> {
        let tap = self.lock().tap.clone();
        tap.and_then(|tap| tap.sent(link, from, to, frame))
    }

    fn sometimes(&self, point: Point) {
        self.lock().trace.sometimes(point);
    }

    /// A process has started to listen.
    pub fn started(&self, process: &Arc<Incarnation>) {
        let mut inner = self.lock();
        inner.dark.remove(&process.node);
        let listener = Listener { process: process.clone(), waiting: VecDeque::new(), waker: None };
        inner.listeners.insert(process.node, listener);
    }

    /// A process has stopped. Its operating system closes its links, unless the machine lost power.
    pub fn stopped(&self, process: &Arc<Incarnation>, how: Stop) {
        let mut inner = self.lock();
        let listener = inner.listeners.remove(&process.node);
        if how == Stop::PowerLoss {
            inner.dark.insert(process.node, ());
        }
        inner.pipes.retain(|_, pipe| pipe.strong_count() > 0);
        let pipes: Vec<Arc<Pipe>> = inner.pipes.values().filter_map(Weak::upgrade).collect();
        drop(inner);
        drop(listener);
        if how == Stop::Crash {
            for pipe in pipes {
                pipe.end_of_process(self, process);
            }
        }
    }

    /// A machine without a process lost power.
    pub fn darken(&self, place: Place) {
        self.lock().dark.insert(place, ());
    }

    fn pipe(&self, from: &Arc<Incarnation>, to: &Arc<Incarnation>) -> Arc<Pipe> {
        let mut inner = self.lock();
        inner.next_pipe += 1;
        let number = inner.next_pipe;
        let pipe = Arc::new(Pipe::new(number, from.clone(), to.clone()));
        inner.pipes.insert(number, Arc::downgrade(&pipe));
        pipe
    }

    fn link(&self, process: &Arc<Incarnation>, out: &Arc<Pipe>, inward: &Arc<Pipe>, remote: Place) -> Link {
        let end = End::new(self.clone(), process.clone(), inward.clone());
        Link {
            sender: Box::new(PipeSender::new(end.clone(), out.clone())),
            receiver: Box::new(PipeReceiver::new(end)),
            remote: format!("node {remote}"),
        }
    }

    /// Connects two processes. The remote process must accept the link.
    fn join(&self, near: &Arc<Incarnation>, to: Place) -> io::Result<Link> {
        let refused = |why: &str| io::Error::new(io::ErrorKind::ConnectionRefused, why.to_owned());
        let far = {
            let inner = self.lock();
            let listener = inner.listeners.get(&to).ok_or_else(|| refused("nobody listens"))?;
            if listener.waiting.len() >= BACKLOG_MAX {
                return Err(refused("too many links wait to be accepted"));
            }
            listener.process.clone()
        };
        let (out, back) = (self.pipe(near, &far), self.pipe(&far, near));
        let theirs = self.link(&far, &back, &out, near.node);
        let waker = {
            let mut inner = self.lock();
            let listener = inner.listeners.get_mut(&to).expect("it was there, and nothing ran since");
            listener.waiting.push_back(theirs);
            listener.waker.take()
        };
        if let Some(waker) = waker {
            waker.wake();
        }
        Ok(self.link(near, &out, &back, to))
    }
}

/// Connections that have died silently.
pub struct DeadLinks(Vec<Arc<Pipe>>);

impl DeadLinks {
    /// Resets them, as TCP does when its probes get no response. Returns the sender and the receiver of each direction,
    /// and the times of the frames that were lost.
    pub fn reset(self) -> Vec<(Place, Place, Vec<Duration>)> {
        self.0.iter().for_each(|pipe| pipe.reset());
        self.0.iter().map(|pipe| (pipe.from(), pipe.to(), pipe.unheard())).collect()
    }
}

/// The [`PeerNet`] of an incarnation.
pub struct SimNet {
    net: Net,
    process: Arc<Incarnation>,
}

impl SimNet {
    pub fn new(net: Net, process: Arc<Incarnation>) -> SimNet {
        SimNet { net, process }
    }
}

impl PeerNet for SimNet {
    fn connect(&self, addr: &str) -> BoxFuture<'static, io::Result<Link>> {
        let (net, process, addr) = (self.net.clone(), self.process.clone(), addr.to_owned());
        Box::pin(async move {
            let Some(to) = net.lock().addresses.get(&addr).copied() else {
                return Err(io::Error::new(io::ErrorKind::NotFound, format!("{addr}: no such host")));
            };
            loop {
                let there = net.conditions(process.node, to);
                let back = net.conditions(to, process.node);
                let near = process.node;
                let lost = there.cut || back.cut || net.loses(near, to, &there) || net.loses(to, near, &back);
                if !lost && net.listens(to).is_some() {
                    sleep(net.delay(near, to, &there) + net.delay(to, near, &back)).await;
                    break;
                }
                // Neither a response nor a refusal arrives, so the attempts continue until the caller gives up, as
                // with TCP.
                sleep(KNOCK_AGAIN).await;
            }
            let joined = net.join(&process, to);
            let how = joined.as_ref().map_or_else(|error| error.to_string(), |_| "joined".to_owned());
            process.record("connect", &[("to", Member::Place(to))], format_args!("{how}"));
            joined
        })
    }

    fn accept(&self) -> BoxFuture<'static, io::Result<Link>> {
        let (net, process) = (self.net.clone(), self.process.clone());
        process.accepts();
        Box::pin(poll_fn(move |cx| {
            let mut inner = net.lock();
            let listener = inner.listeners.get_mut(&process.node).filter(|l| Arc::ptr_eq(&l.process, &process));
            let Some(listener) = listener else {
                return Poll::Ready(Err(io::Error::other("this process is dead")));
            };
            match listener.waiting.pop_front() {
                Some(link) => Poll::Ready(Ok(link)),
                None => {
                    listener.waker = Some(cx.waker().clone());
                    Poll::Pending
                }
            }
        }))
    }
}

/// The time of arrival of a message that is sent now.
fn arrival(after: Duration) -> Duration {
    elapsed() + after
}
