//! The healthy majority of a group serves within a bounded time, and then keeps its leader.
//!
//! A leader outside of the majority may stay while it commits. It may not reach each healthy node, so then it is enough
//! that one of them serves.

use std::time::Duration;

pub const SERVES: &str = "a healthy majority serves while other faults stay";
pub const KEEPS_LEADER: &str = "a healthy majority keeps its leader";

/// After temporary faults, nodes have connected again within this time.
pub const RECONNECT: Duration = Duration::from_secs(5);
/// All healthy nodes follow a new leader within this time.
const FOLLOW: Duration = Duration::from_secs(2);

/// The longest time without service.
pub fn bound(election_timeout_max: Duration) -> Duration {
    Duration::from_secs(10) + election_timeout_max * 10
}

/// The service of one group.
pub struct Service {
    /// From this time on, the majority is well connected.
    connected: Duration,
    served: Duration,
    last_failure: String,
    /// The term of a healthy leader, and when it first served.
    steady: Option<(u64, Duration)>,
    /// The last term that has served, and the number of such terms.
    terms: (u64, usize),
}

impl Service {
    pub fn new(now: Duration, connected: Duration) -> Service {
        Service { connected, served: now, last_failure: "no response".to_owned(), steady: None, terms: (0, 0) }
    }

    /// A healthy node has served a write in `term`, and then a linearizable read. Checks [`KEEPS_LEADER`]: each of the
    /// `outsiders` may lead twice before a healthy node does.
    pub fn served(&mut self, now: Duration, term: u64, is_healthy: bool, outsiders: usize) -> Result<(), String> {
        self.served = now;
        if now < self.connected {
            return Ok(());
        }
        if term > self.terms.0 {
            self.terms = (term, self.terms.1 + 1);
        }
        match self.steady {
            Some((kept, since)) if term > kept => {
                return Err(format!(
                    "a healthy leader served in term {kept} at {since:.3?}, and now the term is {term}"
                ));
            }
            None if is_healthy => self.steady = Some((term, now)),
            None if self.terms.1 > 2 * outsiders + 1 => return Err(format!("it has had {} leaders", self.terms.1)),
            _ => {}
        }
        Ok(())
    }

    pub fn failed(&mut self, why: &str) {
        why.clone_into(&mut self.last_failure);
    }

    /// Whether each healthy node must serve a request that begins at this time.
    pub fn is_steady(&self, at: Duration) -> bool {
        self.steady.is_some_and(|(_, since)| since + FOLLOW <= at)
    }

    /// Checks [`SERVES`].
    pub fn check(&self, now: Duration, bound: Duration) -> Result<(), String> {
        if now > self.served + bound {
            return Err(format!("no healthy node has served for {bound:?}. Last: {}", self.last_failure));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: Duration = Duration::from_secs(1);

    #[test]
    fn only_an_outsider_may_lose_the_leadership_and_gaps_are_bounded() {
        let mut service = Service::new(S, S);
        service.served(S * 2, 1, false, 1).unwrap();
        service.check(S * 12, S * 10).unwrap();
        assert!(service.check(S * 13, S * 10).is_err() && !service.is_steady(S * 13));
        service.served(S * 14, 2, true, 1).unwrap();
        assert!(service.is_steady(S * 16) && service.served(S * 17, 3, true, 1).is_err());
        let mut restless = Service::new(S, S);
        assert_eq!((1..9).find(|term| restless.served(S, *term, false, 1).is_err()), Some(4));
    }
}
