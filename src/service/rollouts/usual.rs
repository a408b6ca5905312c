//! The requests of a namespace on published values, without the failures of single hosts.

use confman_core::model::InstanceId;

use super::history::Requests;

#[derive(Default)]
pub(super) struct Usual {
    pub requests: Requests,
    /// The instance that fails most, and the share of its requests that fails only there.
    pub sickest: Option<(InstanceId, f64)>,
}

impl Usual {
    /// The sum for some instances. Neither a host that was sick nor one that breaks now may hide harm (B7). So the first
    /// one counts without its own failures, and the worst of three or more is left out.
    pub fn typical<'a>(&self, instances: impl Iterator<Item = (&'a InstanceId, Requests)>) -> Requests {
        let served = instances.filter(|(_, requests)| requests.total() > 0);
        let all: Vec<_> = served.map(|(id, requests)| self.without_sickness(id, requests)).collect();
        let sum: Requests = all.iter().copied().sum();
        let excess = |requests: &Requests| requests.failed as f64 - sum.rate() * requests.total() as f64;
        match all.iter().max_by(|a, b| excess(a).total_cmp(&excess(b))) {
            Some(worst) if all.len() >= 3 => sum.since(*worst),
            _ => sum,
        }
    }

    fn without_sickness(&self, id: &InstanceId, requests: Requests) -> Requests {
        let Some((_, share)) = self.sickest.as_ref().filter(|(sickest, _)| sickest == id) else { return requests };
        let own = ((share * requests.total() as f64) as u64).min(requests.failed);
        Requests { ok: requests.ok + own, failed: requests.failed - own }
    }
}
