//! Avoids split votes on slow networks.
//!
//! Two nodes whose timeouts expire within half a round trip both pass the pre-vote, and both vote for themselves. With a
//! round trip of 200 ms, that is the usual case. But each gets the pre-vote of the other during its own, so one of them
//! can withdraw. It does so once for each rival and term, because the rival may be unable to win.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use confman_core::base::{LogId, NodeId};

/// The candidates that go before this node, each with the last term for which this node has granted its pre-vote. Each
/// request for a vote has its own task, so it has a lock.
#[derive(Default)]
pub(super) struct Rivals(Mutex<BTreeMap<NodeId, u64>>);

/// Of two candidates, the one with the longer log goes first, and then the one with the lower id.
pub(super) type Rank = (Option<LogId>, Reverse<NodeId>);

impl Rivals {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, u64>> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    pub fn granted(&self, term: u64, candidate @ (_, Reverse(node)): Rank, own: Rank) {
        if candidate > own {
            self.lock().insert(node, term);
        }
    }

    pub fn count(&self, term: u64) -> usize {
        self.lock().values().filter(|granted| **granted >= term).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_candidate_with_a_longer_log_or_a_lower_id_counts_once_in_its_term() {
        let (rivals, rank) = (Rivals::default(), |index, node| (Some(LogId::new(1, index)), Reverse(NodeId(node))));
        let counts = [rank(5, 3), rank(5, 1), rank(5, 1), rank(6, 4)].map(|candidate| {
            rivals.granted(2, candidate, rank(5, 2));
            rivals.count(2)
        });
        assert_eq!((counts, rivals.count(3)), ([0, 1, 1, 2], 0));
    }
}
