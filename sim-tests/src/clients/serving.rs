//! The task of a node that serves one request, and sends its response.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::ready;
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::http::{Request, Response};
use bytes::Bytes;
use http_body_util::BodyExt;
use tower::ServiceExt;

use crate::cluster::SimNode;
use crate::host::flights::{Flight, Progress};
use crate::host::points::Points;
use crate::laws::waiting::{Streamed, first_change};
use crate::model::version_of;
use crate::plain::Listens;
use crate::runtime::{elapsed, within};
use crate::schedule::Point;

/// The maximum length of a body under the REST contract.
const BODY_BYTES_MAX: usize = 64 << 20;

/// See the module.
pub(super) struct Serving {
    pub points: Points,
    /// `None` if the request is not one of the workload.
    pub flight: Option<Arc<Flight>>,
}

impl Serving {
    /// The complete response of a node, or `None` if its body fails.
    pub async fn respond(&self, sim_node: &dyn SimNode, request: Request<Bytes>) -> Option<Response<Bytes>> {
        self.note(|progress| progress.has_arrived = true);
        let listens = request.extensions().get().copied();
        // The error type of a router has no values.
        let Ok(response) = self.unless_held(sim_node.router().oneshot(request.map(Body::from))).await;
        let (mut parts, body) = response.into_parts();
        let head = Response::from_parts(parts.clone(), Bytes::new());
        self.note(|progress| {
            progress.status = Some(head.status());
            progress.version = version_of(&head);
        });
        let body = match listens.filter(|_| parts.status.is_success()) {
            Some(Listens(listens)) => {
                let (streamed, heard) = self.stream(body, listens).await;
                parts.extensions.insert(streamed);
                Some(heard)
            }
            None => self.whole(body).await,
        };
        self.note(|progress| progress.ended = Some(elapsed()));
        Some(Response::from_parts(parts, body?))
    }

    /// Reads a stream for some time. That in which the request is held does not count.
    async fn stream(&self, mut body: Body, listens: Duration) -> (Streamed, Bytes) {
        let mut streamed = Streamed { head: elapsed(), parts: Vec::new() };
        let mut heard = Vec::new();
        let mut until = streamed.head + listens;
        while let Some(Some(Ok(frame))) = within(until.saturating_sub(elapsed()), body.frame()).await {
            let part = frame.into_data().unwrap_or_default();
            streamed.parts.push((elapsed(), first_change(&part)));
            if memchr::memmem::find(&part, b"event: reset\n").is_some() {
                self.note(|progress| progress.is_reset = true);
            }
            heard.extend(part);
            let sent = elapsed();
            self.sends_part().await;
            until += elapsed() - sent;
        }
        (streamed, heard.into())
    }

    async fn whole(&self, mut body: Body) -> Option<Bytes> {
        let has_parts = body.size_hint().exact().is_none();
        self.note(|progress| progress.has_parts = has_parts);
        let mut whole = Vec::new();
        while let Some(frame) = body.frame().await {
            whole.extend_from_slice(&frame.ok()?.into_data().unwrap_or_default());
            if whole.len() > BODY_BYTES_MAX {
                return None;
            }
            if has_parts {
                self.sends_part().await;
            }
        }
        Some(whole.into())
    }

    /// A held request has a client that reads slowly.
    async fn sends_part(&self) {
        if let Some(flight) = &self.flight {
            self.points.reach_with(flight.node, Point::PartSent, Some(flight));
            flight.released().await;
        }
    }

    /// Polls a handler, except while a fault holds its request.
    async fn unless_held<T>(&self, handler: impl Future<Output = T>) -> T {
        let Some(flight) = &self.flight else { return handler.await };
        let mut handler = std::pin::pin!(handler);
        let polled = poll_fn(|cx| {
            ready!(flight.poll_released(cx));
            let polled = handler.as_mut().poll(cx);
            if polled.is_pending() {
                self.points.reach_with(flight.node, Point::RequestWaits, Some(flight));
            }
            polled
        });
        polled.await
    }

    fn note(&self, change: impl FnOnce(&mut Progress)) {
        if let Some(flight) = &self.flight {
            flight.note(change);
        }
    }
}
