use confman_core::host::Span;

/// The trace of a write has all its steps on all nodes, in one tree. Requests that are not sampled have no spans.
///
/// Source: "Traces" in the guide on monitoring.
pub const NAME: &str = "a trace has the steps of its request";

/// The trace of the only sampled request, and the span of its client.
pub const TRACE: (u128, u64) = (0x7ace, 0xc11e);

/// Checks all spans of all nodes, after a write that a follower has forwarded.
pub fn check(spans: &[Span]) -> Result<(), String> {
    for span in spans {
        let is_known = |parent| parent == TRACE.1 || spans.iter().any(|other| other.context.span == parent);
        let is_unique = spans.iter().filter(|other| other.context.span == span.context.span).count() == 1;
        let fits = span.context.trace == TRACE.0 && span.parent.is_some_and(is_known) && is_unique;
        if !fits || span.failed || span.end < span.begin {
            return Err(format!("a wrong span: {span:?}"));
        }
    }
    let steps = ["forward", "write", "queue", "log sync", "replicate", "apply"];
    match steps.iter().find(|step| spans.iter().all(|span| span.name != **step)) {
        Some(step) => Err(format!("{step} is not among {:?}", Vec::from_iter(spans.iter().map(|span| &span.name)))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::{Monotonic, TraceContext};
    use confman_core::host::SpanKind;

    use super::*;

    #[test]
    fn a_missing_step_and_a_span_without_its_parent_are_seen() {
        let span = |(name, span): (&str, u64)| Span {
            context: TraceContext { trace: TRACE.0, span, sampled: true },
            parent: Some(span - 1),
            name: name.to_owned(),
            kind: SpanKind::Internal,
            begin: Monotonic::default(),
            end: Monotonic::default(),
            attributes: Vec::new(),
            failed: false,
        };
        let names = ["request", "forward", "write", "queue", "log sync", "replicate", "apply"];
        let spans = Vec::from_iter(names.into_iter().zip(TRACE.1 + 1..).map(span));
        check(&spans).unwrap();
        assert!(check(&spans[1..]).is_err() && check(&spans[..6]).is_err());
    }
}
