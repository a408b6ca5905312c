//! What a node measures of the network to each peer: the round trip, and whether long transfers advance.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, NodeId};

limits! {
    /// The round trip is the least of this many samples. A busy node or a lost packet only makes a sample longer.
    SAMPLES: usize = 3;
    /// A round trip is not reported if its last sample is older.
    SAMPLE_AGE_MAX: Duration = Duration::from_secs(10);
    /// Pings give a sample each second. A longer gap than this is a loss of contact.
    GAP_MAX: Duration = Duration::from_millis(2_500);
    /// A link is unstable if the contact has returned this often...
    UNSTABLE_GAPS: usize = 3;
    /// ...within this time.
    UNSTABLE_WITHIN: Duration = Duration::from_secs(60);
}

/// The tasks of all links record here, and checks read it, so it has a lock.
#[derive(Default)]
pub(super) struct Qualities(Mutex<BTreeMap<NodeId, Quality>>);

#[derive(Default)]
struct Quality {
    samples: VecDeque<Duration>,
    sampled_at: Monotonic,
    /// When the last losses of contact have ended, newest first.
    gaps: VecDeque<Monotonic>,
    transfers: Transfers,
}

/// When a long transfer last advanced: a request that takes a while to arrive, or a snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Transfers {
    pub to_peer: Option<Monotonic>,
    pub from_peer: Option<Monotonic>,
    /// When a large forwarded write last got no response.
    pub failed: Option<Monotonic>,
}

impl Quality {
    fn round_trip(&self) -> Duration {
        self.samples.iter().copied().min().unwrap_or_default()
    }
}

impl Qualities {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Quality>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a message that the peer has answered without waiting for anything.
    pub fn sample(&self, node: NodeId, sent: Monotonic, answered: Monotonic) {
        let mut all = self.lock();
        let quality = all.entry(node).or_default();
        if !quality.samples.is_empty() && answered.since(quality.sampled_at) > GAP_MAX.get() {
            quality.gaps.push_front(answered);
            quality.gaps.truncate(UNSTABLE_GAPS.get());
        }
        quality.samples.push_front(answered.since(sent));
        quality.samples.truncate(SAMPLES.get());
        quality.sampled_at = answered;
    }

    /// For deadlines. Zero if it is unknown.
    pub fn round_trip(&self, node: NodeId) -> Duration {
        self.lock().get(&node).map(Quality::round_trip).unwrap_or_default()
    }

    /// For operators: the round trips that have enough recent samples.
    pub fn round_trips(&self, now: Monotonic) -> BTreeMap<NodeId, Duration> {
        let is_known =
            |it: &Quality| it.samples.len() == SAMPLES.get() && now.since(it.sampled_at) < SAMPLE_AGE_MAX.get();
        self.lock().iter().filter(|(_, it)| is_known(it)).map(|(node, it)| (*node, it.round_trip())).collect()
    }

    pub fn is_in_contact(&self, node: NodeId, now: Monotonic) -> bool {
        self.lock().get(&node).is_some_and(|it| now.since(it.sampled_at) <= GAP_MAX.get())
    }

    /// The peers with which this node keeps losing contact.
    pub fn unstable(&self, now: Monotonic) -> Vec<NodeId> {
        let recent = |it: &Quality| it.gaps.iter().filter(|at| now.since(**at) < UNSTABLE_WITHIN.get()).count();
        self.lock().iter().filter(|(_, it)| recent(it) == UNSTABLE_GAPS.get()).map(|(node, _)| *node).collect()
    }

    pub fn transfers(&self, node: NodeId) -> Transfers {
        self.lock().get(&node).map(|it| it.transfers).unwrap_or_default()
    }

    pub fn advanced_to(&self, node: NodeId, now: Monotonic) {
        self.lock().entry(node).or_default().transfers.to_peer = Some(now);
    }

    pub fn advanced_from(&self, node: NodeId, now: Monotonic) {
        self.lock().entry(node).or_default().transfers.from_peer = Some(now);
    }

    pub fn failed(&self, node: NodeId, now: Monotonic) {
        self.lock().entry(node).or_default().transfers.failed = Some(now);
    }

    pub fn retain(&self, members: &BTreeSet<NodeId>) {
        self.lock().retain(|node, _| members.contains(node));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_unstable_after_three_gaps_within_a_minute() {
        let qualities = Qualities::default();
        let at = |seconds| Monotonic(Duration::from_secs(seconds));
        let unstable = [5, 10, 11, 15, 20].map(|now| {
            qualities.sample(NodeId(2), at(now), at(now));
            qualities.unstable(at(now)).len()
        });
        assert_eq!(unstable, [0, 0, 0, 0, 1]);
        assert_eq!(qualities.unstable(at(70)), []);
    }

    #[test]
    fn a_round_trip_is_reported_once_it_is_steady_and_until_it_is_old() {
        let (qualities, ms) = (Qualities::default(), Duration::from_millis);
        let reported = |now| qualities.round_trips(Monotonic(ms(now))).get(&NodeId(2)).map(Duration::as_millis);
        let after = [900, 1, 300, 310, 320].map(|sample| {
            qualities.sample(NodeId(2), Monotonic::default(), Monotonic(ms(sample)));
            reported(1_000)
        });
        assert_eq!(after, [None, None, Some(1), Some(1), Some(300)]);
        assert_eq!((reported(11_000), qualities.round_trip(NodeId(2))), (None, ms(300)));
    }
}
