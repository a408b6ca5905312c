//! Old data says that it is old. The *age* of a state is the time since the first write that it lacks was acknowledged.

use std::time::Duration;

pub const NAME: &str = "a node is current, or says that it is not";

/// A stale node that makes no progress notices that within this time, and ends its watches within as much again.
pub const NOTICE: Duration = Duration::from_secs(2);

/// The bounds on the age.
#[derive(Clone, Copy)]
pub struct Staleness {
    pub limit: Duration,
    /// A node cannot know for how long the word of its leader has travelled.
    pub travel: Duration,
}

impl Staleness {
    pub fn new(election_timeout_max: Duration, travel: Duration) -> Staleness {
        Staleness { limit: Duration::from_secs(3).max(election_timeout_max * 4), travel }
    }

    /// `told` is the header `X-Confman-Stale-Ms` of an eventual read.
    pub fn check_read(self, age: Duration, told: Option<Duration>) -> Result<(), String> {
        if age > told.unwrap_or(self.limit) + self.travel {
            let told = told.map_or("absent".to_owned(), |told| told.as_millis().to_string());
            return Err(format!("a read lacks a write of {age:.3?} ago, and X-Confman-Stale-Ms is {told}"));
        }
        Ok(())
    }

    /// `stuck` is the time for which a node has lacked a write of group 0, and has made no progress. `waiting` is the
    /// time for which its oldest watch has been open.
    pub fn check_stuck(self, stuck: Duration, is_ready: bool, waiting: Duration) -> Result<(), String> {
        let overdue = stuck.saturating_sub(self.limit + self.travel + NOTICE);
        if is_ready && !overdue.is_zero() {
            return Err(format!("it is ready after it has lacked a write for {stuck:.3?}, without progress"));
        }
        if overdue.min(waiting) > NOTICE {
            return Err(format!("a watch still waits after it has lacked a write for {stuck:.3?}, without progress"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: Duration = Duration::from_secs(1);

    #[test]
    fn old_data_needs_its_true_age_and_a_stuck_node_turns_clients_away() {
        let bounds = Staleness::new(S / 2, S);
        let reads = [(4, None), (5, None), (9, Some(S * 8)), (9, Some(S * 7))];
        assert_eq!(reads.map(|(age, told)| bounds.check_read(S * age, told).is_ok()), [true, false, true, false]);
        let nodes = [(6, true, 9), (7, true, 0), (9, false, 1), (9, false, 3)];
        let judged = nodes.map(|(stuck, ready, waiting)| bounds.check_stuck(S * stuck, ready, S * waiting).is_ok());
        assert_eq!(judged, [true, false, true, false]);
    }
}
