//! Each response 307, 503, 504 and 507 has its documented cause near the time of its request.
//!
//! Source: "Consistency", "Writes on a follower" and "Errors" in the guide on the REST API, and the guides on failures
//! and on groups. The law is checked at the end of a run, when the model can say what each request has needed. A node's
//! own claim that it has no leader does not count as a cause.

mod demand;
mod obstacles;
mod samples;
mod slugs;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use confman_core::base::GroupId;
use demand::Demand;
use obstacles::Obstacles;
pub use samples::{Members, NodeState, ReplicaState, Sample, Samples};

use super::waiting::RECONNECT;
use crate::exemptions::{Excuses, Exemption};
use crate::host::net::Disturbed;
use crate::model::{Answered, Exchange, Model};
use crate::trace::Trace;

pub const NAME: &str = "a node that can serve a request does not refuse it";

/// A sample shows each change within this time.
const SAMPLED_WITHIN: Duration = Duration::from_millis(25);
/// A node can need this long to replace a connection that a fault has silently broken.
const AFTERMATH_MAX: Duration = Duration::from_secs(12);

/// A response 307, 503, 504 or 507.
#[derive(Default)]
pub struct Failure {
    pub node: u64,
    pub began: Duration,
    pub ended: Duration,
    pub is_write: bool,
    pub is_stopping: bool,
    pub status: u16,
    /// Empty for `HEAD`, Consul and Spring.
    pub slug: String,
    /// The node in its `Location`.
    pub target: Option<u64>,
    /// Whether it has a token, and says that this cannot be verified, or has no body that could say so. The law of
    /// tokens checks that the node lacks the key.
    pub may_blame_token: bool,
    /// Whether it says that the node is stopping.
    pub blames_stop: bool,
    /// Whether it says that the cluster has just been formed.
    pub blames_new_cluster: bool,
    /// Whether it asks for a verification of the audit log.
    pub is_verification: bool,
    /// The shortest timeout that applies to the request.
    pub timeout: Duration,
    /// The number of waiting requests that can fill a node or a link.
    pub room: usize,
    /// The request and the response, for messages.
    pub text: String,
}

/// What has happened during a run.
#[derive(Default)]
pub struct Circumstances {
    pub samples: Samples,
    pub disturbed: Disturbed,
    /// The failures that are not checked yet, by the IDs of their requests.
    pub failures: BTreeMap<String, Failure>,
    /// The node and the time of each verification of the audit log.
    pub verifications: Vec<(u64, Range<Duration>)>,
    /// The alarms that say that a node or a leader is missing, each with the node and the time of its report.
    pub outages: Vec<(u64, Range<Duration>, String)>,
}

/// What the law has found for a failure.
#[derive(Debug, PartialEq, Eq)]
enum Finding {
    /// The cause, with the name under which it is counted.
    Cause(&'static str),
    /// It may have a cause that the samples do not show.
    Undecided,
    /// It has no cause, for this reason.
    Groundless(&'static str),
}

impl Circumstances {
    /// Checks a response that the model knows. `all` are the exchanges of the run.
    pub fn check(
        &mut self,
        trace: &Trace,
        model: &Model,
        exchange: &Exchange,
        told: &Answered,
        all: &[Exchange],
    ) -> Result<(), String> {
        let Some(failure) = self.failures.remove(&exchange.id) else { return Ok(()) };
        let demand = Demand::of(&failure, &self.samples, model, exchange, told, all);
        self.conclude(&failure, &demand, trace, model.excuses())
    }

    /// Checks the remaining failures, such as those of operators and health checks.
    pub fn check_rest(&self, trace: &Trace) -> Result<(), String> {
        for failure in self.failures.values() {
            let excuses = Excuses::default();
            self.conclude(failure, &Demand::of_unknown(failure, &self.samples), trace, &excuses)?;
            trace.count_response(format!("status {}", failure.status), &excuses.take());
        }
        Ok(())
    }

    /// Checks that no alarm of an outage is from a time in which all members were healthy and connected.
    pub fn check_outages(&self) -> Result<(), String> {
        match self.outages.iter().find(|(node, during, _)| self.reachable(during.clone()).contains(node)) {
            Some((node, during, alarm)) => {
                Err(format!("at {during:.3?}, all members are healthy, and node {node} reports {alarm}"))
            }
            None => Ok(()),
        }
    }

    /// Records a failure, unless nobody samples its cluster, as in a drill.
    pub fn add(&mut self, id: &str, failure: Failure) {
        if !self.samples.is_empty() {
            self.failures.insert(id.to_owned(), failure);
        }
    }

    /// The members that the leaders of all groups could ask during all of a time. It is empty near an election or a
    /// fault of any member.
    pub fn reachable(&self, during: Range<Duration>) -> BTreeSet<u64> {
        if self.samples.is_empty() {
            return BTreeSet::new();
        }
        let reaches_all = |&node: &u64| {
            let failure = Failure { node, began: during.start, ended: during.end, ..Failure::default() };
            let obstacles = Obstacles { run: self, failure: &failure, aftermath: AFTERMATH_MAX };
            obstacles.of_groups(&demand::all_groups(&failure, &self.samples), true).is_none()
        };
        let members = self.samples.at(during.end).leader(GroupId::MAIN).and_then(|it| it.members.as_ref());
        members.filter(|it| it.all.iter().all(reaches_all)).map(|it| it.all.clone()).unwrap_or_default()
    }

    fn conclude(&self, failure: &Failure, demand: &Demand, trace: &Trace, excuses: &Excuses) -> Result<(), String> {
        match self.judge(failure, demand) {
            Finding::Cause(name) => trace.count(name),
            Finding::Undecided => excuses.grant(Exemption::Unavailable),
            Finding::Groundless(why) => {
                let Failure { began, ended, text, .. } = failure;
                return Err(format!("from {began:.3?} to {ended:.3?}, {why}\n  {text}"));
            }
        }
        Ok(())
    }

    fn judge(&self, failure: &Failure, demand: &Demand) -> Finding {
        let within = |aftermath| self.find(&Obstacles { run: self, failure, aftermath }, demand);
        match within(RECONNECT) {
            Finding::Groundless(_) if !matches!(within(AFTERMATH_MAX), Finding::Groundless(_)) => Finding::Undecided,
            finding => finding,
        }
    }

    fn find(&self, obstacles: &Obstacles<'_>, demand: &Demand) -> Finding {
        let failure = obstacles.failure;
        let may_go_to = |target| demand.groups().iter().any(|group| obstacles.may_redirect(*group, target));
        match failure.status {
            307 if !failure.target.is_some_and(may_go_to) => {
                Finding::Groundless("the node had no reason to take the one in its Location for the leader")
            }
            307 if failure.is_write => Finding::Cause("redirects of writes to a leader"),
            507 if obstacles.lacks_space(&demand.groups()) => Finding::Cause("failures for lack of disk space"),
            507 => Finding::Groundless("the leader and a majority had disk space"),
            504 if !failure.is_write || demand.is_read => {
                Finding::Groundless("the request was a read, which has no outcome")
            }
            _ => self.find_lack(obstacles, demand),
        }
    }

    /// The cause of a 503, a 504, or the redirect of a read.
    fn find_lack(&self, obstacles: &Obstacles<'_>, demand: &Demand) -> Finding {
        let failure = obstacles.failure;
        if failure.may_be("overloaded") && failure.may_blame_token {
            return Finding::Cause("failures for lack of the key of a token");
        }
        if failure.may_be("overloaded") && self.meets_verification(failure) {
            return Finding::Cause("failures during another verification");
        }
        if let Some(why) = slugs::find_mismatch(obstacles, demand) {
            return Finding::Groundless(why);
        }
        if let Some(cause) = obstacles.of_node() {
            return Finding::Cause(cause);
        }
        let has_timed_out = failure.ended - failure.began >= failure.timeout;
        let blames_version = failure.status == 307 || failure.may_be("version-not-reached");
        if has_timed_out && blames_version && self.lacks_version(failure, demand) {
            return Finding::Cause("failures for lack of a version");
        }
        let needs_others = self.needs_others(obstacles, demand);
        if needs_others && let Some(cause) = obstacles.of_groups(&demand.groups(), demand.asks_all) {
            return Finding::Cause(cause);
        }
        if needs_others && demand.rivals >= failure.room {
            return Finding::Cause("failures for lack of room");
        }
        // The law of waiting limits the time that a healthy cluster may take.
        if has_timed_out || (failure.may_be("overloaded") && self.may_be_overtaken(failure, demand)) {
            return Finding::Undecided;
        }
        Finding::Groundless(if needs_others {
            "the node had no fault, and could reach a steady leader with a majority in each group of the request"
        } else {
            "the node had no fault and needed no other node, and the timeout had not passed"
        })
    }

    /// A node runs one verification of the audit log at a time.
    fn meets_verification(&self, failure: &Failure) -> bool {
        let mut others = self.verifications.iter().filter(|(node, _)| *node == failure.node);
        failure.is_verification && others.any(|(_, time)| time.start <= failure.ended && failure.began <= time.end)
    }

    /// Whether the node still lacked an entry at the timeout. A read that asks a leader needs all that was committed.
    fn lacks_version(&self, failure: &Failure, demand: &Demand) -> bool {
        let first = self.samples.at(failure.began + SAMPLED_WITHIN);
        let last = self.samples.at(failure.began + failure.timeout);
        let committed = demand.leaders.iter().map(|group| (*group, first.head(*group)));
        let mut needed = demand.entries.iter().map(|(group, index)| (*group, *index)).chain(committed);
        needed.any(|(group, index)| match last.replica(failure.node, group) {
            Some(own) => own.applied < index,
            None => last.group(group).any(|it| it.applied < index),
        })
    }

    fn needs_others(&self, obstacles: &Obstacles<'_>, demand: &Demand) -> bool {
        let Failure { node, began, ended, .. } = *obstacles.failure;
        let groups = demand.groups();
        // A secret in another group can need a key that the node has not applied in group 0.
        let lags = self.samples.at(began).applied(node, GroupId::MAIN) < self.samples.at(ended).head(GroupId::MAIN);
        let is_local = groups.iter().all(|group| obstacles.has_replica(*group));
        !demand.leaders.is_empty() || !is_local || (groups.len() > 1 && lags)
    }

    fn may_be_overtaken(&self, failure: &Failure, demand: &Demand) -> bool {
        let before = self.samples.at(failure.began);
        let after = self.samples.at(failure.ended + SAMPLED_WITHIN);
        demand.can_be_overtaken && demand.groups().iter().any(|group| before.head(*group) < after.head(*group))
    }
}

impl Failure {
    /// Whether it is this kind of 503, or one that does not name its kind.
    fn may_be(&self, slug: &str) -> bool {
        self.status == 503 && (self.slug == slug || self.slug.is_empty())
    }
}
