//! The halves of a link that a process holds.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use confman_core::host::{BoxFuture, LinkReceiver, LinkSender};

use super::{Item, Message, Net, Pipe};
use crate::host::points;
use crate::runtime::{Sleep, cause, elapsed, sleep_until};
use crate::trace::Member;
use crate::world::Incarnation;

/// The end of a link in one process. It closes when both halves are dropped. Until then, received frames wait to be
/// read.
pub(in crate::host::net) struct End {
    net: Net,
    process: Arc<Incarnation>,
    inward: Arc<Pipe>,
}

impl End {
    pub(in crate::host::net) fn new(net: Net, process: Arc<Incarnation>, inward: Arc<Pipe>) -> Arc<End> {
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
pub(in crate::host::net) struct PipeSender {
    pipe: Arc<Pipe>,
    /// A send failed or was cancelled. The receiver would read the next frame as the rest of the incomplete one.
    torn: bool,
    end: Arc<End>,
}

impl PipeSender {
    pub(in crate::host::net) fn new(end: Arc<End>, pipe: Arc<Pipe>) -> PipeSender {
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
                }
                process.sends_entries(|| net.entries(&frame));
                if !process.is_alive() {
                    return Err(io::Error::other("this process is dead"));
                }
                let sum = xxhash_rust::xxh3::xxh3_64(&frame) as u32;
                let point = points::of_frame(&frame, true);
                let (number, kind, says) = (net.number(), net.what(&frame), net.says(&frame));
                net.lock().traffic.send(self.pipe.to(), kind, frame.len());
                let members = [
                    ("to", Member::Place(self.pipe.to())),
                    ("msg", Member::Number(number)),
                    ("link", Member::Number(self.pipe.number)),
                    ("what", Member::Text(kind)),
                    ("bytes", Member::Number(frame.len() as u64)),
                    ("says", Member::Text(&says)),
                ];
                let members = if says.is_empty() { &members[..5] } else { &members[..] };
                let sent = process.record("send", members, format_args!("{sum:08x}"));
                let by_content = net.tap_sent(self.pipe.link(), self.pipe.from(), self.pipe.to(), &frame);
                self.pipe
                    .put(net, Item::Frame(Message { frame, number, sent, sent_at: elapsed(), kind, again: false }));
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
pub(in crate::host::net) struct PipeReceiver {
    end: Arc<End>,
    on_partial: Box<dyn Fn() + Send + Sync>,
}

impl PipeReceiver {
    pub(in crate::host::net) fn new(end: Arc<End>) -> PipeReceiver {
        PipeReceiver { end, on_partial: Box::new(|| {}) }
    }
}

impl LinkReceiver for PipeReceiver {
    fn recv(&mut self, bytes_max: usize) -> BoxFuture<'_, io::Result<Option<Bytes>>> {
        Box::pin(Receive { receiver: self, bytes_max, timer: None })
    }

    fn on_partial_frame(&mut self, notify: Box<dyn Fn() + Send + Sync>) {
        self.on_partial = notify;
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
            if std::mem::take(&mut pipe.state().has_part) {
                (this.receiver.on_partial)();
                let kind = match pipe.state().queued.front() {
                    Some((_, Item::Frame(message))) => message.kind,
                    _ => "",
                };
                net.lock().traffic.receive_part(pipe.to(), kind);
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
                    let Item::Frame(Message { frame, number, sent, sent_at, kind, again }) = item else {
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
                    net.lock().traffic.receive(pipe.to(), kind, frame.len(), elapsed() - sent_at);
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
