//! The times that follow from the settings of `[raft]`. ADR 005 has the reasons.

use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::config::RaftConfig;

limits! {
    /// See [`Timing::stale_after`].
    STALE_AFTER_MIN: Duration = Duration::from_secs(3);
}

/// The times that follow from the settings.
pub trait Timing {
    /// How long the response to a heartbeat or a pre-vote may take.
    fn response_deadline(&self) -> Duration;

    /// A replica is stale if it has not been sure to be current for this long. An ordinary failover takes less.
    fn stale_after(&self) -> Duration;

    /// The longest round trip between voters that these settings are good for. A vote needs a round trip and a sync
    /// within the shortest election timeout. The lease of a leader must cover two heartbeats, one after the other.
    fn round_trip_max(&self) -> Duration;

    /// These settings, with election timeouts that are good for this round trip.
    fn for_round_trip(&self, round_trip: Duration) -> RaftConfig;
}

impl Timing for RaftConfig {
    fn response_deadline(&self) -> Duration {
        self.election_timeout_min
    }

    fn stale_after(&self) -> Duration {
        STALE_AFTER_MIN.get().max(self.election_timeout_max * 4)
    }

    fn round_trip_max(&self) -> Duration {
        (self.election_timeout_min * 11 / 20).min(self.election_timeout_max.saturating_sub(self.heartbeat) / 2)
    }

    fn for_round_trip(&self, round_trip: Duration) -> RaftConfig {
        let rounded =
            Duration::from_millis((round_trip.max(self.heartbeat).as_millis() as u64 + 1).next_multiple_of(50));
        let election_timeout_min = self.election_timeout_min.max(rounded * 2);
        let election_timeout_max = self.election_timeout_max.max(election_timeout_min + rounded);
        RaftConfig { election_timeout_min, election_timeout_max, ..self.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::test_cluster::default_config;

    #[test]
    fn the_defaults_are_good_for_200_ms_and_the_advice_for_its_round_trip() {
        assert_eq!(default_config().round_trip_max(), Duration::from_millis(220));
        for round_trip in (221..5_000).step_by(37).map(Duration::from_millis) {
            assert!(default_config().for_round_trip(round_trip).round_trip_max() > round_trip);
        }
    }
}
