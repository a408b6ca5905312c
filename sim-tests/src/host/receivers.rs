//! The receivers of hooks. They record each message when it arrives. While they are disturbed, they are down for
//! seconds, refuse messages, respond late, and lose their responses.
//!
//! The path of a URL is `/{receiver}/{anything}`, or `/{receiver}/{limit}/{anything}` for a picky receiver. While that is
//! disturbed, it refuses large messages and some others for good, and responds with many statuses.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use axum::http::{Request, Response};
use bytes::Bytes;
use confman_core::base::WallTime;
use confman_core::host::{BoxFuture, Clock, Receivers};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use time::OffsetDateTime;

use crate::host::clock::true_wall;
use crate::receiver::{HOST, Message, Outcome, is_allowed};
use crate::runtime::{cause, elapsed, sleep};
use crate::seed::stream;
use crate::world::{Incarnation, World};

/// The limits of picky receivers, in bytes. Above `max` they respond with 413, and above `cut` they close the connection.
pub const LIMITS: [&str; 6] = ["max-1200", "max-1200", "max-2500", "max-30000", "max-1000000", "cut-66000"];
/// A receiver is up or down for whole periods of this length.
const PERIOD: Duration = Duration::from_secs(3);
/// A picky receiver never accepts one of this many messages.
const POISONED_ONE_IN: u32 = 40;

/// All receivers of a run. Cheap to clone.
#[derive(Clone)]
pub struct Inbox(Arc<Mutex<Inner>>);

struct Inner {
    seed: u64,
    rng: StdRng,
    /// The share of the periods with an outage, and of the other messages with a failure.
    failing_percent: u32,
    messages: Vec<Message>,
}

/// What a receiver does with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// With the status.
    Accepted(u16),
    Slow,
    Down,
    Refused(u16),
    /// With `Retry-After` in seconds.
    Busy,
    /// With `Retry-After` as a date.
    Closed,
    /// It is accepted, and the connection breaks.
    Broken,
    /// It is accepted, and the node waits until its timeout.
    Unanswered,
}

/// The [`Receivers`] of a process.
struct Line {
    inbox: Inbox,
    process: Arc<Incarnation>,
    clock: Arc<dyn Clock>,
    world: Weak<World>,
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((number, count)) = self.part() {
            write!(f, "part {number} of {count} of ")?;
        }
        write!(f, "the message about {} from node {} at {:?}", self.revision(), self.node, self.at)
    }
}

impl Inbox {
    pub fn new(seed: u64) -> Inbox {
        let rng = stream(seed, "receivers");
        Inbox(Arc::new(Mutex::new(Inner { seed, rng, failing_percent: 0, messages: Vec::new() })))
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    pub fn line(&self, process: &Arc<Incarnation>, clock: Arc<dyn Clock>, world: &Arc<World>) -> Arc<dyn Receivers> {
        Arc::new(Line { inbox: self.clone(), process: process.clone(), clock, world: Arc::downgrade(world) })
    }

    /// 0 ends the disturbance.
    pub fn disturb(&self, failing_percent: u32) {
        self.lock().failing_percent = failing_percent;
    }

    /// In the order of their arrival.
    pub fn messages(&self) -> Vec<Message> {
        self.lock().messages.clone()
    }

    /// Returns the number of the message.
    fn add(&self, message: Message) -> usize {
        let messages = &mut self.lock().messages;
        messages.push(message);
        messages.len() - 1
    }

    /// The fate of a message, and the time until its response.
    fn draw(&self, message: &Message) -> (Fate, Duration) {
        let inner = &mut *self.lock();
        let mut path = message.url.split('/').skip(3);
        let period =
            format!("receivers/{}/{}", path.next().unwrap_or_default(), elapsed().as_secs() / PERIOD.as_secs());
        let Inner { seed, rng, failing_percent, .. } = inner;
        let mut fate = match rng.random_range(0..20) {
            _ if stream(*seed, &period).random_ratio(*failing_percent, 100) => Fate::Down,
            // A hook sends dozens of messages in a second, and pauses after each failure.
            _ if !rng.random_ratio(*failing_percent, 500) => Fate::Accepted(204),
            0..8 => Fate::Slow,
            8..12 => Fate::Refused(500),
            12..14 => Fate::Busy,
            14..19 => Fate::Broken,
            _ => Fate::Unanswered,
        };
        let takes = Duration::from_micros(rng.random_range(200..if fate == Fate::Slow { 1_500_000 } else { 4_000 }));
        if let Some(limit) = path.next().filter(|limit| LIMITS.contains(limit))
            && inner.failing_percent > 0
        {
            fate = inner.be_picky(fate, limit, message);
        }
        (fate, takes)
    }
}

impl Inner {
    fn be_picky(&mut self, usual: Fate, limit: &str, message: &Message) -> Fate {
        let (how, bytes_max) = limit.split_once('-').expect("it is one of the limits");
        let is_large = bytes_max.parse().is_ok_and(|bytes_max: usize| message.bytes.len() > bytes_max);
        let is_poisoned = stream(self.seed, &format!("receivers/{}", message.id)).random_ratio(1, POISONED_ONE_IN);
        let mut pick = |statuses: &[u16]| *statuses.choose(&mut self.rng).expect("there are choices");
        match usual {
            Fate::Down => Fate::Down,
            _ if is_large && how == "cut" => Fate::Down,
            _ if is_large => Fate::Refused(413),
            _ if is_poisoned => Fate::Refused(400),
            Fate::Accepted(_) => Fate::Accepted(pick(&[200, 200, 202, 204, 299])),
            Fate::Refused(_) => Fate::Refused(pick(&[301, 307, 401, 404, 410, 502])),
            Fate::Slow if self.rng.random_bool(0.5) => Fate::Closed,
            _ => usual,
        }
    }
}

/// A time as HTTP writes it (RFC 9110, section 5.6.7).
fn http_date(time: WallTime) -> String {
    let time = OffsetDateTime::from_unix_timestamp(time.0 as i64 / 1_000).expect("no clock is that far ahead");
    let (hour, minute, second) = time.to_hms();
    let weekday = time.weekday().to_string();
    let month = time.month().to_string();
    format!("{weekday:.3}, {:02} {month:.3} {} {hour:02}:{minute:02}:{second:02} GMT", time.day(), time.year())
}

impl Line {
    fn message(&self, request: Request<Bytes>) -> Message {
        let (parts, bytes) = request.into_parts();
        let error = self.world.upgrade().map(|world| world.clock_error()).unwrap_or_default();
        let lag = self.world.upgrade().map(|world| world.clock_lag()).unwrap_or_default();
        let message = Message {
            node: self.process.node,
            task: cause::task(),
            at: elapsed(),
            local: self.clock.now().0,
            earliest: WallTime(true_wall().0.saturating_sub(lag.as_millis() as u64)),
            latest: true_wall().after(error),
            method: parts.method,
            url: parts.uri.to_string(),
            headers: parts.headers,
            body: serde_json::from_slice(&bytes).unwrap_or_default(),
            bytes,
            ..Message::default()
        };
        Message { id: message.header("webhook-id").to_owned(), ..message }
    }
}

impl Receivers for Line {
    fn allows(&self, url: &str) -> BoxFuture<'_, Result<(), String>> {
        let allowed = if is_allowed(url) { Ok(()) } else { Err("the host is not allowed".to_owned()) };
        Box::pin(std::future::ready(allowed))
    }

    fn send(&self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<()>, String>> {
        Box::pin(async move {
            let mut message = self.message(request);
            let (fate, takes) = self.inbox.draw(&message);
            message.is_accepted = !matches!(fate, Fate::Down | Fate::Refused(_) | Fate::Busy | Fate::Closed);
            self.process.event("hook", format_args!("{} to {}: {fate:?}", message.revision(), message.url));
            let sent = WallTime(message.header("webhook-timestamp").parse().unwrap_or(0) * 1_000);
            let number = self.inbox.add(message);
            sleep(takes).await;
            let (status, pause) = match fate {
                Fate::Accepted(status) | Fate::Refused(status) => (Some(status), Duration::ZERO),
                Fate::Slow => (Some(204), Duration::ZERO),
                Fate::Busy => (Some(429), Duration::from_secs(2)),
                Fate::Closed => (Some(503), Duration::from_secs(3)),
                Fate::Down | Fate::Broken => (None, Duration::ZERO),
                Fate::Unanswered => std::future::pending().await,
            };
            self.inbox.lock().messages[number].outcome = Some(Outcome { local: self.clock.now().0, status, pause });
            let response = Response::builder().status(status.ok_or("the connection has failed")?);
            let response = match fate {
                Fate::Busy => response.header("retry-after", pause.as_secs()),
                Fate::Closed => response.header("retry-after", http_date(sent.after(pause))),
                Fate::Refused(300..400) => response.header("location", format!("http://{HOST}/moved")),
                _ => response,
            };
            Ok(response.body(()).expect("made of sane parts"))
        })
    }
}
