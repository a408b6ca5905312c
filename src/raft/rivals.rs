//! Avoids split votes on slow networks.
//!
//! Two nodes whose timeouts expire within half a round trip both pass the pre-vote, and both vote for themselves. With a
//! round trip of 200 ms, that is the usual case. But each gets the pre-vote of the other during its own, so one of them
//! can withdraw.

use std::cmp::Reverse;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::base::{LogId, NodeId};

/// Counts the pre-votes that this node has granted to candidates that go before it.
#[derive(Default)]
pub(super) struct Rivals(AtomicU64);

/// Of two candidates, the one with the longer log goes first, and then the one with the lower id.
pub(super) type Rank = (Option<LogId>, Reverse<NodeId>);

impl Rivals {
    pub fn granted(&self, candidate: Rank, own: Rank) {
        self.0.fetch_add(u64::from(candidate > own), Ordering::Relaxed);
    }

    pub fn count(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
