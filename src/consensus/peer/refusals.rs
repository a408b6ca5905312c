use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, NodeId};

use super::Refusal;

limits! {
    /// The number of unknown callers that are remembered and logged. Callers can claim any node id.
    UNKNOWN_CALLERS_MAX: usize = 64;
    /// The interval at which the same refusal is logged again.
    LOG_AGAIN: Duration = Duration::from_secs(60);
    /// The minimum interval between log lines about the same peer, even if its refusals change.
    LOG_PAUSE: Duration = Duration::from_secs(1);
}

/// The node that opened a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Caller {
    /// This node called the peer.
    Us,
    /// The peer, or a node that claims to be it, called this node.
    Them,
}

/// The last refused handshake with a peer. Removed after a successful one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerRefusal {
    pub node: NodeId,
    pub caller: Caller,
    /// The reason, and what to do.
    pub refusal: Refusal,
    pub at: Monotonic,
}

/// The last refusal for each peer and direction. The tasks of all links record here, so it has a lock.
#[derive(Default)]
pub(super) struct LastRefusals(Mutex<BTreeMap<(NodeId, Caller), Recorded>>);

struct Recorded {
    refusal: Refusal,
    at: Monotonic,
    logged: Monotonic,
}

impl LastRefusals {
    /// Records a refusal. Returns whether it should be logged.
    pub fn record(&self, node: NodeId, caller: Caller, refusal: &Refusal, now: Monotonic) -> bool {
        let mut refusals = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // Nodes that are called from here are members, so they are always recorded.
        let room = caller == Caller::Us || refusals.len() < UNKNOWN_CALLERS_MAX.get();
        match refusals.get_mut(&(node, caller)) {
            Some(recorded) => {
                let since = now.since(recorded.logged);
                let worth_it = since >= LOG_AGAIN.get() || (since >= LOG_PAUSE.get() && recorded.refusal != *refusal);
                let logged = if worth_it { now } else { recorded.logged };
                *recorded = Recorded { refusal: refusal.clone(), at: now, logged };
                worth_it
            }
            None if room => {
                refusals.insert((node, caller), Recorded { refusal: refusal.clone(), at: now, logged: now });
                true
            }
            None => false,
        }
    }

    /// Removes the refusal after a successful handshake.
    pub fn clear(&self, node: NodeId, caller: Caller) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(&(node, caller));
    }

    /// All refusals, sorted.
    pub fn all(&self) -> Vec<PeerRefusal> {
        let refusals = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        refusals
            .iter()
            .map(|(&(node, caller), recorded)| PeerRefusal {
                node,
                caller,
                refusal: recorded.refusal.clone(),
                at: recorded.at,
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peer::RefusalCode;

    #[test]
    fn unknown_callers_fill_neither_the_memory_nor_the_log() {
        let refusals = LastRefusals::default();
        let refusal = Refusal::new(RefusalCode::WrongSecret, "no");
        let lines =
            (0..1000).filter(|n| refusals.record(NodeId(*n), Caller::Them, &refusal, Monotonic::default())).count();
        assert_eq!((lines, refusals.all().len()), (UNKNOWN_CALLERS_MAX.get(), UNKNOWN_CALLERS_MAX.get()));
    }

    #[test]
    fn a_refusal_is_logged_when_it_is_new_or_changes_and_at_intervals() {
        let refusals = LastRefusals::default();
        let at = |secs| Monotonic(Duration::from_secs(secs));
        let [a, b] = ["a", "b"].map(|message| Refusal::new(RefusalCode::WrongNode, message));
        let logged = [(0, &a), (1, &a), (2, &b), (2, &a), (61, &a), (62, &a), (121, &a)]
            .map(|(secs, refusal)| refusals.record(NodeId(1), Caller::Us, refusal, at(secs)));
        assert_eq!(logged, [true, false, true, false, false, true, false]);
        refusals.clear(NodeId(1), Caller::Us);
        assert_eq!(refusals.all(), []);
    }
}
