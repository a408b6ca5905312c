//! Checks the decisions of the leader about canaries against the polls that the nodes had got by then.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::LogId;
use serde_json::{Value, json};

use super::items;
use super::rollouts::{Decision, bake, fate, stage};
use crate::lookup::Lookup;
use crate::model::request::{Op, Read};
use crate::model::state::text;
use crate::model::{Answered, Exchange, Model};

/// An instance can count towards a share for this long after its last poll: 30 s, and the delays of a leader.
const COUNTED_FOR: Duration = Duration::from_secs(60);

/// The polls of a run.
#[derive(Default)]
pub struct Polls<'a> {
    /// By namespace and name, in the order of their arrival.
    all: BTreeMap<&'a str, BTreeMap<&'a str, Vec<Poll<'a>>>>,
    /// The version and the rollout of the first response with each tag.
    tags: Lookup<String, (LogId, Value)>,
}

pub(super) struct Poll<'a> {
    pub exchange: &'a Exchange,
    pub report: &'a Value,
    /// The rollout of its response.
    pub given: Value,
    /// Whether its response shows that the node has taken the report.
    pub is_served: bool,
}

impl Poll<'_> {
    pub fn has_labels(&self, stage: &Value) -> bool {
        stage["labels"].as_object().into_iter().flatten().all(|(name, value)| self.report["labels"][name] == *value)
    }
}

/// What the polls of one process show about one rollout. No time is from a report.
#[derive(Default)]
struct Process {
    first_poll: Duration,
    last_poll: Duration,
    given_at: Option<Duration>,
    /// The last time at which it said that it runs the overlay.
    ran_at: Duration,
    has_left: bool,
}

impl<'a> Polls<'a> {
    pub fn new(exchanges: &'a [Exchange]) -> Polls<'a> {
        let mut polls = Polls::default();
        for exchange in exchanges {
            let Op::Read(Read::Poll { namespace, report, .. }) = &exchange.request.op else { continue };
            let mut poll = Poll { exchange, report, given: Value::Null, is_served: false };
            if let Some((_, response)) = &exchange.response {
                let Answered { status, version, body, .. } = Answered::of(0, response);
                poll.given = body["rollout"].clone();
                poll.is_served = status.is_success() || (body["tag"].is_string() && status != 413);
                for (member, rollout) in [("tag", &poll.given), ("publishedTag", &Value::Null)] {
                    if let Some((tag, version)) = body[member].as_str().zip(version) {
                        polls.tags.entry(tag.to_owned()).or_insert_with(|| (version, rollout.clone()));
                    }
                }
            }
            polls.all.entry(namespace).or_default().entry(text(&report["name"])).or_default().push(poll);
        }
        polls
    }

    /// The version and the rollout for which a tag stands.
    pub(super) fn origin(&self, tag: &str) -> Option<&(LogId, Value)> {
        self.tags.get(tag)
    }

    pub(super) fn namespaces(&self) -> impl Iterator<Item = &'a str> {
        self.all.keys().copied()
    }

    /// The name and the polls of each instance in the namespace of a canary, until a time.
    fn beside(&self, canary: &Value, at: Duration) -> impl Iterator<Item = (&str, &[Poll<'a>])> {
        self.within(text(&canary[0]), at)
    }

    /// The same for any namespace.
    pub(super) fn within(&self, namespace: &str, at: Duration) -> impl Iterator<Item = (&str, &[Poll<'a>])> {
        let all = self.all.get(namespace).into_iter().flatten();
        all.map(move |(name, polls)| (*name, &polls[..polls.partition_point(|it| it.exchange.began <= at)]))
    }

    pub(super) fn of(&self, canary: &Value, at: Duration) -> &[Poll<'a>] {
        self.beside(canary, at).find(|(name, _)| canary[1] == *name).map_or(&[], |(_, polls)| polls)
    }

    /// Whether a canary has run an overlay for a time. A process passes its time on if it has said goodbye, or if
    /// processes end without one on published values too.
    fn has_run(&self, canary: &Value, rollout: &Value, time: Duration, at: Duration) -> bool {
        let is_silence_usual = self.beside(canary, at).any(|(_, polls)| {
            let all = processes(polls, rollout);
            let is_replaced = |it: &&Process| all.iter().any(|next| next.first_poll > it.last_poll);
            all.iter().filter(|it| !it.has_left && it.ran_at.is_zero()).filter(is_replaced).count() > 1
        });
        let all = processes(self.of(canary, at), rollout);
        let last_ran_at = all.iter().map(|it| it.ran_at).max().unwrap_or_default();
        all.iter().any(|it| {
            let ran_at = if it.has_left || is_silence_usual { last_ran_at } else { it.ran_at };
            it.given_at.is_some_and(|given_at| given_at + time <= ran_at)
        })
    }

    fn check_pass(&self, attempt: &Value, at: Duration) -> Result<(), String> {
        let bake = bake(attempt).ok_or_else(|| format!("the leader has passed a stage without a time: {attempt}"))?;
        let (rollout, canaries) = (&attempt["progress"]["rollout"], placed(attempt));
        let (mut healthy, mut failed) = (Vec::new(), 0);
        for canary in &canaries {
            let is_active = fate(attempt, canary).is_none();
            if is_active && self.has_run(canary, rollout, bake, at) {
                healthy.push(canary);
            } else if !is_active || self.of(canary, at).iter().all(|poll| poll.report["leaving"] != true) {
                failed += 1;
            }
        }
        if 2 * healthy.len() <= canaries.len()
            || Some(100 * failed) > attempt["plan"]["toleratePercent"].as_u64().map(|it| it * canaries.len() as u64)
            || canaries.iter().any(|canary| healthy.iter().all(|it| it[0] != canary[0]))
        {
            return Err(format!("a stage has passed at {at:.3?}, and only {} had run it: {attempt}", json!(healthy)));
        }
        Ok(())
    }

    /// Most fates need a report with a certain member. `reports/fates.rs` checks the others.
    fn check_fate(&self, canary: &Value, attempt: &Value, at: Duration) -> Result<(), String> {
        let fate = fate(attempt, canary);
        let member = match fate {
            Some(fate @ ("rejected" | "crashed" | "unaffected")) => fate,
            Some("restarted") => "leaving",
            _ => return Ok(()),
        };
        let is_cause = |poll: &Poll<'_>| match member {
            "rejected" => poll.report[member]["rollout"] == attempt["progress"]["rollout"],
            "unaffected" if poll.report["applied"]["rollout"] != attempt["progress"]["rollout"] => false,
            _ => poll.report[member] == true,
        };
        if !self.of(canary, at).iter().any(is_cause) {
            return Err(format!("{canary} has the fate {fate:?} at {at:.3?}, and has never reported {member}"));
        }
        Ok(())
    }

    /// A new canary has polled with the labels of its stage, and has room in the share of the instances that have.
    fn check_added(
        &self,
        canary: &Value,
        Decision { before, after, bound, .. }: &Decision,
        at: Duration,
    ) -> Result<(), String> {
        let labels = Vec::from_iter(stage(after)["labels"].as_object().into_iter().flatten());
        let is_bound = canary[0].as_str().is_some_and(|namespace| bound.contains(namespace));
        let matches = |poll: &Poll<'_>| is_bound || poll.has_labels(stage(after));
        if !self.of(canary, at).iter().any(matches) {
            return Err(format!("{canary} becomes a canary at {at:.3?}, and has not polled with its labels: {after}"));
        }
        let mut canaries = placed(after);
        canaries.retain(|it| it[0] == canary[0]);
        let mut instances = 0;
        for (name, polls) in self.beside(canary, at) {
            // Each credential may be of another principal.
            let mut credentials = Vec::new();
            for poll in polls.iter().filter(|it| matches(it) && it.exchange.began + COUNTED_FOR > at) {
                let credential = &poll.exchange.request.credential;
                credentials.extend((!credentials.contains(&credential)).then_some(credential));
            }
            instances += credentials.len().max(canaries.iter().filter(|it| it[1] == name).count());
        }
        // A leader may not know the labels of an earlier canary.
        canaries.retain(|it| labels.is_empty() || !placed(before).contains(it));
        let share = (instances * stage(after)["percent"].as_u64().unwrap_or(0) as usize).div_ceil(100);
        if canaries.len() > share {
            return Err(format!(
                "at {at:.3?}, the share of {instances} instances in {} is {share}: {after}",
                canary[0]
            ));
        }
        Ok(())
    }
}

/// The canaries that count towards the share.
pub(super) fn placed(attempt: &Value) -> Vec<&Value> {
    items(&attempt["canaries"]).iter().filter(|it| !matches!(fate(attempt, it), Some("left" | "unaffected"))).collect()
}

fn processes(polls: &[Poll<'_>], rollout: &Value) -> Vec<Process> {
    let mut all = BTreeMap::new();
    for Poll { exchange, report, given, .. } in polls {
        let first = Process { first_poll: exchange.began, ..Process::default() };
        let process = all.entry(text(&report["process"])).or_insert(first);
        process.last_poll = exchange.began;
        process.has_left |= report["leaving"] == true;
        let runs_it = report["applied"]["rollout"] == *rollout && report["rejected"]["rollout"] != *rollout;
        if runs_it && report["unaffected"] != true && report["needsRestart"].is_null() {
            process.ran_at = exchange.began;
        }
        if given == rollout {
            process.given_at = Some(exchange.ended().min(process.given_at.unwrap_or(Duration::MAX)));
        }
    }
    all.into_values().collect()
}

impl Model {
    /// Checks each stage that a leader has passed, and each fate that it has recorded.
    pub fn judge_evidence(&self, polls: &Polls<'_>, count_pass: impl Fn()) -> Result<(), String> {
        for (at, Decision { before, after, has_passed, .. }) in &self.executions.decisions {
            items(&after["canaries"]).iter().try_for_each(|it| polls.check_fate(it, after, *at))?;
            if *has_passed {
                polls.check_pass(before, *at)?;
                count_pass();
            }
        }
        Ok(())
    }

    /// Checks each canary that a leader has added.
    pub fn judge_shares(&self, polls: &Polls<'_>) -> Result<(), String> {
        for (at, decision) in &self.executions.decisions {
            let earlier = placed(&decision.before);
            let is_added = |it: &&Value| !earlier.contains(it) && fate(&decision.after, it).is_none();
            for canary in placed(&decision.after).into_iter().filter(is_added) {
                polls.check_added(canary, decision, *at)?;
            }
        }
        Ok(())
    }
}
