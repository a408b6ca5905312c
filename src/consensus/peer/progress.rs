//! Notices that a frame is slow to arrive, but still advances.
//!
//! On a thin link, one frame can take minutes. While a request arrives, its receiver sends progress notices, and the
//! caller keeps waiting. A notice is a response to the call 0, which does not exist.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{FRAME_BYTES_MAX, limits};
use confman_core::base::{GroupId, Monotonic};
use confman_core::host::{Clock, LinkReceiver};

use super::{Frame, FrameKind, FrameRole};

limits! {
    /// How often the progress of a frame is reported. A faster frame causes no report.
    INTERVAL: Duration = Duration::from_millis(250);
}

pub(super) fn notice() -> Bytes {
    Frame { kind: FrameKind::Probe, role: FrameRole::Response, call: 0, group: GroupId::MAIN, body: Bytes::new() }
        .encode()
}

pub(super) fn is_notice(response: &Frame) -> bool {
    response.call == 0
}

/// Receives the frames of a link, and reports the progress of slow ones.
pub(super) struct Receiver {
    link: Box<dyn LinkReceiver>,
    /// When the current frame began to arrive, or was last reported. The reader of the socket sets it, hence the lock.
    since: Arc<Mutex<Option<Monotonic>>>,
}

impl Receiver {
    pub fn new(
        mut link: Box<dyn LinkReceiver>,
        clock: Arc<dyn Clock>,
        report: impl Fn(Monotonic) + Send + Sync + 'static,
    ) -> Receiver {
        let since = Arc::new(Mutex::new(None));
        let shared = since.clone();
        link.on_partial_frame(Box::new(move || {
            let (now, mut since) = (clock.now(), shared.lock().unwrap_or_else(PoisonError::into_inner));
            if now.since(*since.get_or_insert(now)) >= INTERVAL.get() {
                *since = Some(now);
                report(now);
            }
        }));
        Receiver { link, since }
    }

    /// See [`LinkReceiver::recv`].
    pub async fn recv(&mut self) -> io::Result<Option<Bytes>> {
        *self.since.lock().unwrap_or_else(PoisonError::into_inner) = None;
        self.link.recv(FRAME_BYTES_MAX).await
    }
}
