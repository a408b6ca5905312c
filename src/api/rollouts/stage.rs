//! Decides from the reports of its canaries whether a stage waits, passes or fails.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::canaries::{Health, RolloutView};
use super::collected::CollectedReports;
use super::pick::PUNCTUAL_WITHIN;
use super::report::InstanceKey;
use crate::base::limits::limits;
use crate::base::{Monotonic, NodeId, WallTime};
use crate::config::RolloutWaits;
use crate::model::{Canaries, Namespace, Progress, RolloutAttempt};

limits! {
    /// A shorter extension of a deadline is not worth a log entry.
    EXTENSION_MIN: Duration = Duration::from_millis(250);
}

/// The election and the failures of nodes that a leader has seen. After each, instances need time to reconnect.
pub(super) struct Disruptions {
    elected_at: Monotonic,
    unreachable: BTreeSet<NodeId>,
    /// Until this time, instances may be moving between nodes.
    unsettled_until: Monotonic,
}

/// The times of one round of decisions.
pub(super) struct Timing {
    pub now: Monotonic,
    /// The time that the clocks of a majority have passed. `None` without a quorum.
    pub agreed: Option<WallTime>,
    /// The rest of the wait after an election.
    pub leader_wait: Duration,
    /// The rest of the wait after a node has failed or started.
    pub node_wait: Duration,
    /// The limit of such waits for one stage. A node that keeps failing must not hold it for ever.
    pub node_waits_max: Duration,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Wait,
    Abort { why: String },
    Amend { deadline: Option<WallTime>, goodbyes: Canaries },
    Pick { at: WallTime, is_patient: bool },
    Pass { at: WallTime, may_pick: bool },
}

/// What a leader has seen of a stage, either before or after the stage got its canaries.
pub(super) struct StageTracker {
    since: Monotonic,
    /// The end of the waits so far.
    held_until: Monotonic,
    /// The part of the waits that nodes have caused.
    node_waits: Duration,
    /// The deadline of the stage, extended by the waits.
    deadline: Option<WallTime>,
    /// When each canary came back after its goodbye.
    returned: BTreeMap<InstanceKey, Monotonic>,
}

/// The canaries of a stage by their health.
#[derive(Default)]
struct Tally<'a> {
    all: usize,
    healthy: usize,
    left: usize,
    /// The namespaces that have a healthy canary.
    namespaces: BTreeSet<&'a Namespace>,
}

impl Disruptions {
    pub fn new(elected_at: Monotonic) -> Disruptions {
        Disruptions { elected_at, unreachable: BTreeSet::new(), unsettled_until: Monotonic::default() }
    }

    /// Records a round without rollouts. When the next one begins, the leader cannot know how long a node has been away.
    pub fn skip_round(&mut self) {
        self.unreachable.clear();
    }

    /// Records which nodes have responded in a round, and returns the times of that round.
    pub fn observe(
        &mut self,
        collected: &CollectedReports,
        waits: RolloutWaits,
        now: Monotonic,
        agreed: Option<WallTime>,
    ) -> Timing {
        let settled_for = if self.unreachable == collected.unreachable { collected.uptime_min } else { Duration::ZERO };
        self.unreachable.clone_from(&collected.unreachable);
        self.unsettled_until = self.unsettled_until.max(now.after(waits.node.saturating_sub(settled_for)));
        Timing {
            now,
            agreed,
            leader_wait: self.elected_at.after(waits.leader).since(now),
            node_wait: self.unsettled_until.since(now),
            node_waits_max: 4 * waits.node,
        }
    }
}

impl StageTracker {
    pub fn new(now: Monotonic) -> StageTracker {
        StageTracker {
            since: now,
            held_until: now,
            node_waits: Duration::ZERO,
            deadline: None,
            returned: BTreeMap::new(),
        }
    }

    pub fn decide(
        &mut self,
        rollout: &RolloutView,
        attempt: &RolloutAttempt,
        collected: &CollectedReports,
        timing: &Timing,
    ) -> Decision {
        let progress = &attempt.progress;
        let canaries = Vec::from_iter(rollout.canaries());
        for canary in &canaries {
            if let Some(rejected) = collected.processes(&canary.key).rejection_of(progress.stage.rollout) {
                return Decision::Abort { why: describe_rejection(rollout, &canary.key, rejected.key.as_deref()) };
            }
        }
        if rollout.is_stale {
            return Decision::Abort { why: "an entry has changed in the meantime".to_owned() };
        }
        let Some(at) = timing.agreed else { return Decision::Wait };
        let tracked_for = timing.now.since(self.since);
        // Clocks that were set back must not hold the stage.
        let now = at.max(progress.since.after(tracked_for));
        self.extend_deadline(progress, now, timing);

        let bake = attempt.plan.stage(progress.stage).and_then(|stage| stage.bake);
        let mut tally = Tally { all: canaries.len(), ..Tally::default() };
        let mut goodbyes = Canaries::new();
        for canary in &canaries {
            let key = &canary.key;
            let health = canary.health(collected.processes(key), attempt, now);
            let has_left = health == Health::Left;
            if has_left != canary.left_at.is_some() {
                goodbyes.entry(key.namespace.clone()).or_default().insert(key.id.clone(), has_left.then_some(now));
                if !has_left {
                    self.returned.insert(key.clone(), timing.now);
                }
            }
            let has_baked_again = |returned_at: &Monotonic| timing.now.since(*returned_at) >= bake.unwrap_or_default();
            if has_left {
                tally.left += 1;
            } else if health == Health::Healthy && self.returned.get(key).is_none_or(has_baked_again) {
                tally.healthy += 1;
                tally.namespaces.insert(&key.namespace);
            }
        }

        let may_pick = timing.now >= self.held_until;
        if bake.is_some() && timing.leader_wait.is_zero() && tally.passes(attempt) && goodbyes.is_empty() {
            Decision::Pass { at, may_pick }
        } else if self.deadline.is_some_and(|deadline| now > deadline) && !tally.passes(attempt) {
            Decision::Abort { why: tally.describe_failure(attempt) }
        } else if self.deadline > progress.deadline || !goodbyes.is_empty() {
            Decision::Amend { deadline: self.deadline, goodbyes }
        } else if !progress.is_picked && may_pick {
            let patience = PUNCTUAL_WITHIN.get().min(attempt.plan.timeout() / 2);
            Decision::Pick { at, is_patient: tracked_for < patience }
        } else {
            Decision::Wait
        }
    }

    /// Adds the new waits to the deadline. A deadline that has passed during an outage counts from now.
    fn extend_deadline(&mut self, progress: &Progress, now: WallTime, timing: &Timing) {
        let held = self.held_until.since(timing.now);
        let for_leader = timing.leader_wait.saturating_sub(held);
        let for_nodes = timing.node_wait.saturating_sub(held + for_leader).min(timing.node_waits_max - self.node_waits);
        let extension = for_leader + for_nodes;
        self.deadline = self.deadline.max(progress.deadline);
        if extension < EXTENSION_MIN.get() {
            return;
        }
        self.held_until = timing.now.after(held + extension);
        self.node_waits += for_nodes;
        if let Some(deadline) = self.deadline {
            // The round after the wait may still have to pick.
            let from = if deadline < now { now.after(PUNCTUAL_WITHIN.get()) } else { deadline };
            self.deadline = Some(from.after(extension));
        }
    }
}

impl Tally<'_> {
    fn passes(&self, attempt: &RolloutAttempt) -> bool {
        let staying = self.all - self.left;
        let has_majority = 2 * self.healthy > self.all;
        let is_tolerated = 100 * (staying - self.healthy) <= usize::from(attempt.plan.tolerate_percent) * staying;
        has_majority && is_tolerated && self.namespaces.len() == attempt.canaries.len()
    }

    fn describe_failure(&self, attempt: &RolloutAttempt) -> String {
        if !attempt.progress.is_picked {
            return "no instance could be picked as a canary before the deadline".to_owned();
        }
        let mut why = format!("{} of {} canaries were healthy at the deadline", self.healthy, self.all);
        if self.left > 0 {
            why += &format!(", and {} had left", self.left);
        }
        if self.healthy > 0 && self.namespaces.len() < attempt.canaries.len() {
            why += ". A namespace had none";
        }
        why
    }
}

/// A notice goes to hooks and the audit log. So it has no free text of a client, and nothing of another namespace.
fn describe_rejection(rollout: &RolloutView, canary: &InstanceKey, key: Option<&str>) -> String {
    let Some(only) = &rollout.only else { return "a canary rejected it".to_owned() };
    let name = &canary.id.name;
    let is_plain = name.len() <= 64 && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let what = key.filter(|key| only.keys.iter().any(|own| own.as_str() == *key)).unwrap_or("it");
    if only.namespace == canary.namespace && is_plain {
        format!("the canary {name} rejected {what}")
    } else {
        format!("a canary rejected {what}")
    }
}
