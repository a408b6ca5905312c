//! The receivers of hooks. They record each message when it arrives. While they are disturbed, they are down for
//! seconds, refuse messages, respond late, and lose their responses.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::{Request, Response};
use bytes::Bytes;
use confman::base::LogId;
use confman::host::{BoxFuture, Receivers};
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;

use crate::runtime::{elapsed, sleep};
use crate::seed::stream;
use crate::world::Incarnation;

/// The only host that nodes may call. The first part of a path names a receiver there.
pub const HOST: &str = "receiver.test";
/// A receiver is up or down for whole periods of this length.
const PERIOD: Duration = Duration::from_secs(3);

/// A request that has reached a receiver.
#[derive(Clone, Debug)]
pub struct Message {
    pub node: u64,
    pub at: Duration,
    pub url: String,
    /// The header `webhook-id`.
    pub id: String,
    pub body: Value,
    /// Whether the receiver has processed it. The node may not learn that.
    pub is_accepted: bool,
}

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
    Accepted,
    Slow,
    Down,
    Refused,
    Busy,
    /// It is accepted, and the connection breaks.
    Broken,
    /// It is accepted, and the node waits until its timeout.
    Unanswered,
}

/// The [`Receivers`] of a process.
struct Line {
    inbox: Inbox,
    process: Arc<Incarnation>,
}

pub fn is_allowed(url: &str) -> bool {
    url.split('/').nth(2) == Some(HOST)
}

impl Message {
    pub fn revision(&self) -> LogId {
        self.body["data"]["revision"].as_str().and_then(|text| text.parse().ok()).unwrap_or_default()
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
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

    pub fn line(&self, process: &Arc<Incarnation>) -> Arc<dyn Receivers> {
        Arc::new(Line { inbox: self.clone(), process: process.clone() })
    }

    /// 0 ends the disturbance.
    pub fn disturb(&self, failing_percent: u32) {
        self.lock().failing_percent = failing_percent;
    }

    /// In the order of their arrival.
    pub fn messages(&self) -> Vec<Message> {
        self.lock().messages.clone()
    }

    fn draw(&self, receiver: &str) -> (Fate, Duration) {
        let Inner { seed, rng, failing_percent, .. } = &mut *self.lock();
        let period = format!("receivers/{receiver}/{}", elapsed().as_secs() / PERIOD.as_secs());
        let fate = match rng.random_range(0..20) {
            _ if stream(*seed, &period).random_ratio(*failing_percent, 100) => Fate::Down,
            // A hook sends dozens of messages in a second, and pauses after each failure.
            _ if !rng.random_ratio(*failing_percent, 500) => Fate::Accepted,
            0..8 => Fate::Slow,
            8..12 => Fate::Refused,
            12..14 => Fate::Busy,
            14..19 => Fate::Broken,
            _ => Fate::Unanswered,
        };
        (fate, Duration::from_micros(rng.random_range(200..if fate == Fate::Slow { 1_500_000 } else { 4_000 })))
    }
}

impl Receivers for Line {
    fn allows(&self, url: &str) -> BoxFuture<'_, Result<(), String>> {
        let allowed = if is_allowed(url) { Ok(()) } else { Err("the host is not allowed".to_owned()) };
        Box::pin(std::future::ready(allowed))
    }

    fn send(&self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<()>, String>> {
        Box::pin(async move {
            let (fate, takes) = self.inbox.draw(request.uri().path().split('/').nth(1).unwrap_or_default());
            let message = Message {
                node: self.process.node,
                at: elapsed(),
                url: request.uri().to_string(),
                id: request.headers().get("webhook-id").and_then(|id| id.to_str().ok()).unwrap_or_default().to_owned(),
                body: serde_json::from_slice(request.body()).unwrap_or_default(),
                is_accepted: !matches!(fate, Fate::Down | Fate::Refused | Fate::Busy),
            };
            self.process.event("hook", format_args!("{} to {}: {fate:?}", message.revision(), message.url));
            self.inbox.lock().messages.push(message);
            sleep(takes).await;
            let response = match fate {
                Fate::Accepted | Fate::Slow => Response::builder().status(204),
                Fate::Refused => Response::builder().status(500),
                Fate::Busy => Response::builder().status(429).header("retry-after", "2"),
                Fate::Down | Fate::Broken => return Err("the connection has failed".to_owned()),
                Fate::Unanswered => std::future::pending().await,
            };
            Ok(response.body(()).expect("made of sane parts"))
        })
    }
}
