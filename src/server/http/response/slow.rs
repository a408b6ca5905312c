//! One log line for each slow request, with the duration of each step.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::http::Method;
use confman_core::base::{LogId, Monotonic};
use confman_core::wire::Slug;

use super::answer::Context;
use crate::http::HttpState;
use crate::http::rest::watch::WATCH;

/// The progress of a request. Its handler writes it, and the outermost layer reads it.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// How long a read waited until this node was fresh enough, in microseconds.
    waited_us: AtomicU64,
    /// How long a blocking query waited for a change, in microseconds.
    blocked_us: AtomicU64,
    /// When a write was passed to the API actor, in microseconds.
    write_began_us: AtomicU64,
    /// The log entry of a write.
    written: OnceLock<LogId>,
}

impl Progress {
    pub fn waited(&self, time: Duration) {
        self.waited_us.fetch_add(time.as_micros() as u64, Ordering::Relaxed);
    }

    pub fn blocked(&self, time: Duration) {
        self.blocked_us.store(time.as_micros() as u64, Ordering::Relaxed);
    }

    /// The part of the whole time that the client has not asked for.
    pub fn without_blocking(&self, time: Duration) -> Duration {
        time.saturating_sub(Duration::from_micros(self.blocked_us.load(Ordering::Relaxed)))
    }

    pub fn write_begins(&self, now: Monotonic) {
        self.write_began_us.store(now.0.as_micros() as u64, Ordering::Relaxed);
    }

    pub fn written(&self, at: LogId) {
        self.written.set(at).ok();
    }
}

/// A completed request.
pub(crate) struct Answered<'a> {
    pub context: &'a Context,
    pub method: &'a Method,
    /// The template of the path. The path itself may contain confidential names.
    pub path: &'static str,
    pub status: u16,
    pub problem: Option<Slug>,
    pub began: Monotonic,
    pub time: Duration,
}

/// Logs the request if it was slow. Watches are not logged, because they wait for changes.
pub(super) fn log_if_slow(state: &HttpState, answered: &Answered<'_>) {
    let Answered { context, method, path, status, problem, began, time } = answered;
    if *time < state.slow_request() || *path == WATCH {
        return;
    }
    let progress = &context.progress;
    let written = progress.written.get();
    let steps = written.and_then(|at| state.groups().local(at.group())?.steps(at.index)).unwrap_or_default();
    let write_began = Monotonic(Duration::from_micros(progress.write_began_us.load(Ordering::Relaxed)));
    let between = |from: Option<Monotonic>, to: Option<Monotonic>| Some(millis(to?.since(from?)));
    let waited = Duration::from_micros(progress.waited_us.load(Ordering::Relaxed));
    // On a follower, the response can be ready before the step is recorded.
    let ended = began.after(*time);
    let applied = steps.applied.map_or(ended, |applied| applied.min(ended));
    let identity = state.api().identity();
    tracing::warn!(
        request_id = context.request_id.as_str(),
        node = identity.node.0,
        group = identity.group.0,
        %method,
        path,
        status,
        problem = problem.map(Slug::as_str),
        total_ms = millis(*time),
        wait_ms = (!waited.is_zero()).then(|| millis(waited)),
        receive_ms = steps.appended.map(|_| millis(write_began.since(*began))),
        queue_ms = between(Some(write_began), steps.appended),
        log_sync_ms = between(steps.appended, steps.synced),
        commit_ms = between(steps.appended, steps.committed),
        apply_ms = between(steps.committed, Some(applied)),
        "slow request"
    );
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
