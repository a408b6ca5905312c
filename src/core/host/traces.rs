use crate::base::{Monotonic, TraceContext};

/// A step of a request that has ended.
#[derive(Clone, Debug)]
pub struct Span {
    /// Its trace, and its own id.
    pub context: TraceContext,
    pub parent: Option<u64>,
    pub name: String,
    pub kind: SpanKind,
    pub begin: Monotonic,
    pub end: Monotonic,
    /// Never keys, values or secrets.
    pub attributes: Vec<(&'static str, String)>,
    pub failed: bool,
}

/// The side of a request that a span shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpanKind {
    Server,
    /// A request to another node.
    Client,
    Internal,
}

/// Sends spans to a system that shows traces.
pub trait Traces: Send + Sync {
    /// Never waits: spans are dropped if too many are waiting. `now` is the time of the clock that the spans are from.
    fn export(&self, spans: Vec<Span>, now: Monotonic);

    /// How many spans have not reached the system.
    fn dropped(&self) -> u64 {
        0
    }
}
