//! The pauses of a leader between attempts to replicate to a node that has failed.

use std::time::Duration;

use confman_core::base::limits::limits;
use openraft::network::Backoff;

limits! {
    /// The first pause. Each attempt reads and encodes entries, even if the node cannot be reached.
    PAUSE_MIN: Duration = Duration::from_millis(200);
    PAUSE_MAX: Duration = Duration::from_secs(1);
}

/// Pauses that double. After a new handshake with the node, there is one attempt without a pause, and they begin again.
pub(super) fn pauses(handshakes: impl Fn() -> u64 + Send + 'static) -> Backoff {
    let (mut known, mut last) = (handshakes(), Duration::ZERO);
    Backoff::new(std::iter::repeat_with(move || {
        let before = std::mem::replace(&mut known, handshakes());
        last = if known == before { (last * 2).clamp(PAUSE_MIN.get(), PAUSE_MAX.get()) } else { Duration::ZERO };
        last
    }))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[test]
    fn pauses_grow_until_the_node_has_connected_again() {
        let handshakes = Arc::new(AtomicU64::new(3));
        let counted = handshakes.clone();
        let mut pauses = pauses(move || counted.load(Ordering::Relaxed)).map(|pause| pause.as_millis());
        assert_eq!(Vec::from_iter(pauses.by_ref().take(5)), [200, 400, 800, 1_000, 1_000]);
        handshakes.store(5, Ordering::Relaxed);
        assert_eq!(Vec::from_iter(pauses.take(3)), [0, 200, 400]);
    }
}
