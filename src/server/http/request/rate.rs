//! How many requests a principal may send per second.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::base::limits::limits;
use confman_core::wire::Slug;
use confman_service::features::Caller;

use crate::http::response::problem::Problem;

limits! {
    /// Principals are forgotten from this number on, if they could send at the full rate again.
    PRINCIPALS_KEPT: usize = 1024;
}
const SECOND: Duration = Duration::from_secs(1);

/// The requests of each principal on this node. A second's worth of them may come at once (the generic cell rate
/// algorithm of ITU-T I.371).
pub(crate) struct Rates {
    /// 0 is no maximum.
    per_second_max: u32,
    /// When each principal would have sent all its requests at exactly the maximum rate. A lock is cheaper than a
    /// message for each request.
    paid_until: Mutex<BTreeMap<Payer, Monotonic>>,
}

/// A principal, and whether its key is one of the cluster. A team that creates keys also names their principals. It must
/// not use up the rate of the operators, whose keys are in configuration files.
type Payer = (bool, String);

impl Rates {
    pub fn new(per_second_max: u32) -> Rates {
        Rates { per_second_max, paid_until: Mutex::default() }
    }

    /// Counts a request. Fails if the principal has sent too many.
    pub fn admit(&self, caller: &Caller, now: Monotonic) -> Result<(), Problem> {
        let Some(interval) = SECOND.checked_div(self.per_second_max) else { return Ok(()) };
        let (is_of_cluster, principal) = (caller.has_key_in_cluster(), &caller.principal);
        let payer = (is_of_cluster, principal.clone());
        let mut paid_until = self.paid_until.lock().expect("no holder of this lock can panic");
        if paid_until.len() >= PRINCIPALS_KEPT.get() && !paid_until.contains_key(&payer) {
            paid_until.retain(|_, until| *until > now);
        }
        let next = paid_until.get(&payer).map_or(now, |until| now.max(*until)).after(interval);
        if next.since(now) > SECOND {
            let max = self.per_second_max;
            let detail = format!(
                "{principal} has sent more than {max} requests to this node within a second, all its API keys \
                 together"
            );
            return Err(Problem::new(Slug::RateLimited, detail)
                .rest_advice(": try again after the time in Retry-After")
                .retry_later());
        }
        paid_until.insert(payer, next);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use confman_core::model::{ApiKeyName, Grants, Role};
    use confman_service::features::Proof;

    use super::*;

    fn caller(principal: &str, is_of_cluster: bool) -> Caller {
        let (name, sha256) = ("key", [0; 32]);
        let proof = if is_of_cluster {
            Proof::KeyInCluster { name: ApiKeyName::parse(name).expect("a name"), sha256 }
        } else {
            Proof::KeyInFile { name: name.to_owned(), sha256 }
        };
        Caller {
            rights: Grants::everywhere(Role::Reader).into(),
            principal: principal.to_owned(),
            grants: Grants::everywhere(Role::Reader).into(),
            proof,
            until: None,
        }
    }

    #[test]
    fn each_principal_has_the_rate_for_itself() {
        let rates = Rates::new(3);
        let send = |caller: Caller, at_ms: u64| {
            (0..9).filter(|_| rates.admit(&caller, Monotonic(Duration::from_millis(at_ms))).is_ok()).count()
        };
        let sent = |principal: &str, at_ms: u64| send(caller(principal, false), at_ms);
        assert_eq!([sent("a", 0), sent("a", 10), sent("b", 10)], [3, 0, 3]);
        assert_eq!([sent("a", 400), sent("a", 600), sent("a", 9000)], [1, 0, 3]);
        assert_eq!([sent("a", 9000), send(caller("a", true), 9000)], [0, 3], "a key of the cluster with its principal");
        let off = Rates::new(0);
        assert!((0..10_000).all(|_| off.admit(&caller("a", false), Monotonic::default()).is_ok()));
    }

    #[test]
    fn idle_principals_are_forgotten() {
        let rates = Rates::new(1);
        for n in 0..3 * PRINCIPALS_KEPT.get() as u64 {
            let now = Monotonic(Duration::from_secs(n));
            assert!(rates.admit(&caller(&format!("p{n}"), false), now).is_ok());
        }
        assert!(rates.paid_until.lock().unwrap().len() <= PRINCIPALS_KEPT.get());
    }
}
