use std::sync::Arc;
use std::time::Duration;

use confman_consensus::raft::Member;
use confman_core::base::limits::limits;
use confman_core::base::{LogIndex, Monotonic, NodeId, TraceContext};
use confman_core::host::{Host, SharedRng, Span, SpanKind, Traces};
use confman_core::model::Write;
use rand::RngExt;

use super::{Attempt, Done, LeaderRequest, Operation, WritePath};
use crate::replica::backend::Consensus;

limits! {
    /// How long after a write its trace is exported. Slow followers respond after the client got its response.
    FOLLOWERS_WAIT: Duration = Duration::from_secs(1);
}

/// Creates the spans of this node. Does nothing if the node exports none.
pub struct Tracer {
    host: Host,
    active: Option<Active>,
}

/// Where the spans of a node go.
pub struct TraceExport {
    pub traces: Arc<dyn Traces>,
    /// The percentage of requests that are traced if their clients make no sampling decision.
    pub sample_percent: u64,
}

struct Active {
    traces: Arc<dyn Traces>,
    sample_percent: u64,
    rng: SharedRng,
}

/// A span that has not ended.
pub struct OpenSpan {
    pub context: TraceContext,
    parent: Option<u64>,
    kind: SpanKind,
    begin: Monotonic,
}

impl Tracer {
    pub(crate) fn new(host: &Host, export: Option<TraceExport>) -> Tracer {
        let active = export.map(|TraceExport { traces, sample_percent }| Active {
            traces,
            sample_percent,
            rng: SharedRng::new(host.entropy.fork("trace")),
        });
        Tracer { host: host.clone(), active }
    }

    /// Begins the span of a client's request. `None` if it is not recorded.
    pub fn begin_request(&self, parent: Option<TraceContext>) -> Option<OpenSpan> {
        let active = self.active.as_ref()?;
        if parent.is_some() {
            return self.begin(parent, SpanKind::Server);
        }
        let mut rng = active.rng.lock();
        let context = TraceContext { trace: rng.random(), span: rng.random(), sampled: true };
        let is_sampled = rng.random_range(0..100) < active.sample_percent;
        let begin = self.host.clock.now();
        is_sampled.then_some(OpenSpan { context, parent: None, kind: SpanKind::Server, begin })
    }

    /// Begins a span within another one. `None` if that one is not recorded.
    pub(crate) fn begin(&self, parent: Option<TraceContext>, kind: SpanKind) -> Option<OpenSpan> {
        let active = self.active.as_ref()?;
        let parent = parent.filter(|parent| parent.sampled)?;
        let span = active.rng.lock().random();
        let context = TraceContext { span, ..parent };
        Some(OpenSpan { context, parent: Some(parent.span), kind, begin: self.host.clock.now() })
    }

    /// Ends a span, and exports it.
    pub fn end(&self, span: OpenSpan, name: String, attributes: Vec<(&'static str, String)>, failed: bool) {
        let end = self.host.clock.now();
        self.export(vec![closed(&span, name, end, attributes, failed)]);
    }

    /// Ends the span of a write on the leader. `written` is its log entry, if the write succeeded. The steps of the
    /// entry become spans within it.
    pub(super) fn end_write(&self, span: OpenSpan, written: Option<LogIndex>, consensus: Arc<dyn Consensus>) {
        let end = self.host.clock.now();
        let Some(active) = self.active.as_ref() else { return };
        let mut spans = vec![closed(&span, "write".to_owned(), end, Vec::new(), written.is_none())];
        let Some(index) = written else { return self.export(spans) };
        let host = self.host.clone();
        let traces = active.traces.clone();
        // The steps have consecutive ids.
        let first_id: u64 = active.rng.lock().random();
        self.host.spawn("trace-write", async move {
            host.sleep(FOLLOWERS_WAIT.get()).await;
            let steps = consensus.steps(index).unwrap_or_default();
            let mut add = |name: &str, from: Option<Monotonic>, to: Option<Monotonic>, attributes| {
                let (Some(begin), Some(end)) = (from, to) else { return };
                let context = TraceContext { span: first_id.wrapping_add(spans.len() as u64).max(1), ..span.context };
                let step = OpenSpan { context, parent: Some(span.context.span), kind: SpanKind::Internal, begin };
                spans.push(closed(&step, name.to_owned(), end, attributes, false));
            };
            add("queue", Some(span.begin), steps.appended, Vec::new());
            add("log sync", steps.appended, steps.synced, Vec::new());
            for sent in consensus.replications(index) {
                add("replicate", Some(sent.sent), Some(sent.acknowledged), vec![("confman.peer", sent.to.to_string())]);
            }
            add("apply", steps.committed, steps.applied, Vec::new());
            traces.export(spans, host.clock.now());
        });
    }

    fn export(&self, spans: Vec<Span>) {
        if let Some(active) = self.active.as_ref() {
            active.traces.export(spans, self.host.clock.now());
        }
    }
}

impl WritePath {
    /// [`WritePath::propose`] in a span.
    pub(super) async fn propose_traced(
        &self,
        request: &LeaderRequest<Operation>,
        write: &Arc<Write>,
        deadline: Monotonic,
    ) -> Attempt {
        let span = self.tracer.begin(request.trace, SpanKind::Internal);
        let attempt = self.propose(request, write, deadline).await;
        if let Some(span) = span {
            let written = match &attempt {
                Attempt::Ended(Ok(Done::Written(applied))) => Some(applied.revision.index),
                _ => None,
            };
            self.tracer.end_write(span, written, self.backend.consensus.clone());
        }
        attempt
    }

    /// [`WritePath::forward`] in a span. The leader adds its own spans to it.
    pub(super) async fn forward_traced(
        &self,
        request: &LeaderRequest<Operation>,
        leader: NodeId,
        member: &Member,
        deadline: Monotonic,
    ) -> Attempt {
        let span = self.tracer.begin(request.trace, SpanKind::Client);
        let trace = span.as_ref().map(|span| span.context).or(request.trace);
        let attempt = self.forward(request, trace, leader, member, deadline).await;
        if let Some(span) = span {
            let failed = !matches!(attempt, Attempt::Ended(Ok(_)));
            self.tracer.end(span, "forward".to_owned(), vec![("confman.peer", leader.to_string())], failed);
        }
        attempt
    }
}

fn closed(
    span: &OpenSpan,
    name: String,
    end: Monotonic,
    attributes: Vec<(&'static str, String)>,
    failed: bool,
) -> Span {
    let OpenSpan { context, parent, kind, begin } = *span;
    // The times of steps are rounded down to microseconds.
    Span { context, parent, name, kind, begin, end: end.max(begin), attributes, failed }
}
