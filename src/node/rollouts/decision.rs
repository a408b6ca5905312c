//! What the reports of instances mean for a stage, and which instances become its canaries. Without I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::api::{Candidate, Census, Health, InstanceKey, RolloutView};
use crate::base::limits::limits;
use crate::base::{Monotonic, WallTime, sha256};
use crate::model::{CANARIES_MAX, Canaries, Namespace, Progress, RolloutAttempt, StageId};
use crate::wire::InstanceStatus;

limits! {
    /// Clients poll every five seconds. An instance that has missed a poll may be dead, and is picked last.
    PUNCTUAL_WITHIN: Duration = Duration::from_secs(8);
    /// A shorter extension of a deadline is not worth a log entry.
    EXTENSION_MIN: Duration = Duration::from_millis(250);
}

/// The times of a round.
pub(super) struct Moment {
    pub now: Monotonic,
    /// What the clocks of a majority have passed. `None` without a quorum.
    pub agreed: Option<WallTime>,
    /// What remains of the wait after an election, and of that after a node has failed or started.
    pub leader_wait: Duration,
    pub node_wait: Duration,
    /// For one stage. A node that keeps failing must not hold it for ever.
    pub node_waits_max: Duration,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Wait,
    Abort(String),
    Amend(Option<WallTime>, Canaries),
    Pick { at: WallTime, is_patient: bool },
    Pass { at: WallTime, may_pick: bool },
}

/// What a leader has seen of a stage, either before or after it got its canaries.
pub(super) struct Memory {
    since: Monotonic,
    /// The end of the waits so far, the part of them that nodes have caused, and the deadline with all of them.
    held_until: Monotonic,
    node_waits: Duration,
    deadline: Option<WallTime>,
    /// The canaries that have come back after a goodbye.
    returned: BTreeMap<InstanceKey, Monotonic>,
}

/// The canaries of a stage by their health.
#[derive(Default)]
struct Tally<'a> {
    all: usize,
    healthy: usize,
    left: usize,
    /// Those with a healthy canary.
    namespaces: BTreeSet<&'a Namespace>,
}

impl Memory {
    pub fn new(now: Monotonic) -> Memory {
        Memory { since: now, held_until: now, node_waits: Duration::ZERO, deadline: None, returned: BTreeMap::new() }
    }

    pub fn decide(
        &mut self,
        rollout: &RolloutView,
        attempt: &RolloutAttempt,
        census: &Census,
        moment: &Moment,
    ) -> Decision {
        let (RolloutAttempt { plan, progress, .. }, canaries) = (attempt, Vec::from_iter(rollout.canaries()));
        let rejection = |key| Some((key, census.processes(key).rejection_of(progress.stage.rollout)?));
        if let Some((canary, rejected)) = canaries.iter().find_map(|(key, _)| rejection(key)) {
            return Decision::Abort(rejected_by(rollout, canary, rejected.key.as_deref()));
        } else if rollout.is_stale {
            return Decision::Abort("an entry has changed in the meantime".to_owned());
        }
        let Some(at) = moment.agreed else { return Decision::Wait };
        // Clocks that were set back must not hold the stage.
        let now = at.max(progress.since.after(moment.now.since(self.since)));
        self.extend(progress, now, moment);

        let bake = plan.stage(progress.stage).and_then(|stage| stage.bake);
        let (mut tally, mut goodbyes) = (Tally { all: canaries.len(), ..Tally::default() }, Canaries::new());
        for (key, left_at) in &canaries {
            let health = census.processes(key).health(attempt, *left_at, now);
            if (health == Health::Left) != left_at.is_some() {
                goodbyes.entry(key.0.clone()).or_default().insert(key.1.clone(), left_at.xor(Some(now)));
                self.returned.extend(left_at.map(|_| (key.clone(), moment.now)));
            }
            tally.left += usize::from(health == Health::Left);
            if health == Health::Healthy && self.returned.get(key).is_none_or(|at| Some(moment.now.since(*at)) >= bake)
            {
                tally.healthy += 1;
                tally.namespaces.insert(&key.0);
            }
        }

        let may_pick = moment.now >= self.held_until;
        if bake.is_some() && moment.leader_wait.is_zero() && tally.passes(attempt) && goodbyes.is_empty() {
            Decision::Pass { at, may_pick }
        } else if self.deadline.is_some_and(|deadline| now > deadline) && !tally.passes(attempt) {
            Decision::Abort(tally.why_not(attempt))
        } else if self.deadline > progress.deadline || !goodbyes.is_empty() {
            Decision::Amend(self.deadline, goodbyes)
        } else if !progress.is_picked && may_pick {
            Decision::Pick {
                at,
                is_patient: moment.now.since(self.since) < PUNCTUAL_WITHIN.get().min(plan.timeout() / 2),
            }
        } else {
            Decision::Wait
        }
    }

    /// Adds the new waits to the deadline. One that has passed during an outage counts from now.
    fn extend(&mut self, progress: &Progress, now: WallTime, moment: &Moment) {
        let held = self.held_until.since(moment.now);
        let for_leader = moment.leader_wait.saturating_sub(held);
        let for_nodes = moment.node_wait.saturating_sub(held + for_leader).min(moment.node_waits_max - self.node_waits);
        self.deadline = self.deadline.max(progress.deadline);
        if for_leader + for_nodes >= EXTENSION_MIN.get() {
            self.held_until = moment.now.after(held + for_leader + for_nodes);
            self.node_waits += for_nodes;
            // The round after the wait may still have to pick.
            let earliest = now.after(PUNCTUAL_WITHIN.get());
            self.deadline = self.deadline.map(|it| if it < now { earliest } else { it }.after(for_leader + for_nodes));
        }
    }
}

impl Tally<'_> {
    fn passes(&self, attempt: &RolloutAttempt) -> bool {
        let staying = self.all - self.left;
        2 * self.healthy > self.all
            && 100 * (staying - self.healthy) <= usize::from(attempt.plan.tolerate_percent) * staying
            && self.namespaces.len() == attempt.canaries.len()
    }

    fn why_not(&self, attempt: &RolloutAttempt) -> String {
        if !attempt.progress.is_picked {
            return "no instance could be picked as a canary before the deadline".to_owned();
        }
        let mut why = format!("{} of {} canaries were healthy at the deadline", self.healthy, self.all);
        why.extend((self.left > 0).then(|| format!(", and {} had left", self.left)));
        why.extend((1..attempt.canaries.len()).contains(&self.namespaces.len()).then_some(". A namespace had none"));
        why
    }
}

/// A notice goes to hooks and the audit log. So it has no free text of a client, and nothing of another namespace.
fn rejected_by(rollout: &RolloutView, (namespace, id): &InstanceKey, key: Option<&str>) -> String {
    let Some((only, keys)) = &rollout.only else { return "a canary rejected it".to_owned() };
    let is_plain =
        id.name.len() <= 64 && id.name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let who = if only == namespace && is_plain { format!("the canary {}", id.name) } else { "a canary".to_owned() };
    format!("{who} rejected {}", key.filter(|key| keys.iter().any(|own| own.as_str() == *key)).unwrap_or("it"))
}

/// The new canaries of a stage. `None` if it would have none at all, not even earlier ones. With `is_patient`, also if
/// it needs outdated instances for its share: they may just be restarting.
///
/// A canary is never replaced, so those that are silent or have left count towards the share. Otherwise a fatal value
/// would move through the fleet.
pub(super) fn pick(
    rollout: &RolloutView,
    id: StageId,
    candidates: &[Candidate<'_>],
    census: &Census,
    is_patient: bool,
) -> Option<Canaries> {
    let stage = rollout.plan.as_ref()?.stage(id)?;
    let earlier = BTreeSet::from_iter(rollout.canaries().map(|(key, _)| key));
    let mut namespaces = BTreeMap::<&Namespace, (usize, Vec<&Candidate<'_>>)>::new();
    for key in earlier.iter().filter(|key| census.processes(key).have_labels(&stage.labels)) {
        namespaces.entry(&key.0).or_default().0 += 1;
    }
    for new in candidates.iter().filter(|it| !earlier.contains(it.key) && it.processes.have_labels(&stage.labels)) {
        namespaces.entry(&new.key.0).or_default().1.push(new);
    }
    let has_earlier = namespaces.values().any(|(counted, _)| *counted > 0);
    let (seed, mut picked) = (id.rollout.to_string(), Vec::new());
    for (counted, mut others) in namespaces.into_values() {
        let share = ((counted + others.len()) * usize::from(stage.percent)).div_ceil(100);
        others.retain(|it| it.status != InstanceStatus::Outdated);
        if is_patient && counted + others.len() < share {
            return None;
        }
        others.sort_by_cached_key(|it| {
            let is_late = it.processes.newest().is_none_or(|report| report.age > PUNCTUAL_WITHIN.get());
            (is_late, sha256(&[seed.as_bytes(), it.key.1.name.as_bytes()]))
        });
        picked.extend((counted..share).zip(others.into_iter().map(|it| it.key)));
    }
    // At the limit, each namespace gets its first canaries.
    picked.sort();
    let mut canaries = Canaries::new();
    for (_, (namespace, id)) in picked.into_iter().take(CANARIES_MAX.saturating_sub(earlier.len())) {
        canaries.entry(namespace.clone()).or_default().insert(id.clone(), None);
    }
    (has_earlier || !canaries.is_empty()).then_some(canaries)
}
