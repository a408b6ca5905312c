//! Whenever a node has all that it needs to answer a waiting request, it answers within a bounded time. This also holds
//! during faults, unless they affect what the request needs. The time of waits for stores does not count, nor that of
//! disks in a wait for a leader, nor that of questions to a group of which the node has no replica.
//!
//! Confman's own law. It detects a waiter that is not woken, even if a later write or a timeout ends its wait. The model
//! says what a request [needs](Needs), and this file says from when on the node had it.

mod questions;
mod replicas;
#[cfg(test)]
mod tests;

use std::time::Duration;

use confman_core::base::{GroupId, LogId};
pub use questions::Questions;
pub use replicas::{Leadership, Progress, Replicas};
use replicas::{REPORTS_WITHIN, Stretch};

use crate::exemptions::Exemption;
use crate::host::net::Disturbed;
use crate::model::{Answered, Exchange, Model, Needs, Op, Read};

pub const NAME: &str = "a node that can answer does so at once";

/// The limit if the node's own state is enough. The next write often comes soon after it, and would hide a delay.
const WITHIN: Duration = Duration::from_millis(50);
/// If a node asks a leader or all members once, each side has that time, and this many frames can travel in turn.
const FRAMES: u32 = 16;
/// The limit if a request needs several steps with leaders.
const WITHIN_STEPS: Duration = super::prompt::WITHIN;
/// The frames that travel one after the other if a node asks a leader for a read index again.
const FRAMES_PER_REPEAT: u32 = 4;
/// The time after a fault in which nodes connect again: an attempt that hangs, the longest pause, and a handshake.
pub(super) const RECONNECT: Duration = Duration::from_secs(4);

/// An extension of the response to a stream.
#[derive(Clone)]
pub struct Streamed {
    /// When the node sent the headers.
    pub head: Duration,
    /// When it sent each part of the body, with the [first change](first_change) in it.
    pub parts: Vec<(Duration, Option<LogId>)>,
}

/// The revision of the first event in the response to a long poll, or in a part of a stream.
pub fn first_change(body: &[u8]) -> Option<LogId> {
    std::str::from_utf8(body).ok()?.split_once(r#""revision":""#)?.1.split('"').next()?.parse().ok()
}

/// What nodes and network could do during a run.
#[derive(Default)]
pub struct Abilities {
    pub replicas: Replicas,
    pub disturbed: Disturbed,
    pub questions: Questions,
    /// The longest time of a frame without faults.
    pub frame: Duration,
    /// From this time on, checks and trials disturb the cluster in ways that are not recorded here.
    pub calm_from: Duration,
}

/// The wait for one response, or for one part of a stream.
#[derive(Clone, Copy)]
struct Wait {
    node: u64,
    /// When the request arrived.
    began: Duration,
    since: Duration,
    until: Duration,
}

impl Abilities {
    /// Fails if a response was late. Otherwise returns the kinds of its long waits that this law could judge.
    pub fn check(&self, model: &Model, exchange: &Exchange, told: &Answered) -> Result<Vec<&'static str>, String> {
        let (Some(node), Some((ended, response))) = (exchange.node, &exchange.response) else { return Ok(Vec::new()) };
        let (began, streamed) = (exchange.began, response.extensions().get::<Streamed>());
        if *ended <= began + WITHIN {
            return Ok(Vec::new());
        }
        let applied = |at| self.replicas.of(node, GroupId::MAIN, at).map(|it| it.at(at).applied.index.0);
        let known = applied(began).unwrap_or(0);
        let mut waits = Vec::new();
        let mut wait = Wait { node, began, since: began, until: streamed.map_or(*ended, |it| it.head) };
        wait.until = wait.until.saturating_sub(model.hold(exchange)).max(began);
        let mut needs = model.needs(exchange, told, known);
        if streamed.is_none() && matches!(exchange.request.op, Op::Read(Read::Watch { .. })) {
            // A long poll without a change waits as long as it was asked to.
            let change = first_change(response.body()).map(|change| model.needs_for_change(exchange, change, known));
            needs = needs.zip(change).map(|(needs, change)| needs.with_entries_of(&change));
        }
        waits.push((wait, needs));
        for (at, change) in streamed.into_iter().flat_map(|it| &it.parts) {
            wait = Wait { since: wait.until, until: *at, ..wait };
            waits.push((wait, change.map(|change| model.needs_for_change(exchange, change, known))));
        }
        let mut judged = Vec::new();
        for (wait, needs) in waits {
            let Some(needs) = needs.filter(|_| wait.until > wait.since + WITHIN) else { continue };
            let Some(last) = applied(wait.until + REPORTS_WITHIN) else { continue };
            let what = match self.judge(wait, &needs) {
                Ok(Some(kind)) => {
                    judged.push(kind);
                    continue;
                }
                Ok(None) => {
                    model.excuses().grant(Exemption::WaitNearFault);
                    continue;
                }
                Err(what) => what,
            };
            let born = model.splits_between(known, last);
            // After a split, a request begins again in the new group, which must first elect a leader.
            let is_starting = |group| self.replicas.leader(group, wait.until.saturating_sub(WITHIN_STEPS)).is_none();
            let waits_for_start = |after: Needs| born.iter().any(|group| after.uses(*group) && is_starting(*group));
            let has_ticket_or_token = exchange.request.ticket.is_some() || !exchange.request.clocks.is_empty();
            if has_ticket_or_token && wait.since == began {
                model.excuses().grant(Exemption::WaitForCredential);
            } else if !born.is_empty() {
                if !model.needs(exchange, told, last).is_some_and(waits_for_start) {
                    model.excuses().grant(Exemption::WaitAcrossSplit);
                }
            } else if wait.until > self.calm_from && !self.has_led(wait, &needs) && !needs.leaders.is_empty() {
                model.excuses().grant(Exemption::WaitAfterClients);
            } else {
                let status = told.status;
                return Err(format!("{what}\n  {}\n  node {node} responds: {status}", exchange.asked()));
            }
        }
        Ok(judged)
    }

    /// Whether a node could ask another one, or itself, during all of a time. Neither has restarted.
    pub fn could_ask(&self, node: u64, other: u64, during: std::ops::Range<Duration>) -> bool {
        let since = if node == other { during.start } else { during.start.saturating_sub(RECONNECT) };
        let works = |node| self.replicas.of(node, GroupId::MAIN, during.end).is_some_and(|it| it.began() <= since);
        let are_voters = |at| {
            let leader = self.replicas.leader(GroupId::MAIN, at);
            leader.is_some_and(|(.., it)| it.voters.contains(&node) && it.voters.contains(&other))
        };
        let is_linked = !self.disturbed.between(node, other, &(since..during.end));
        let knows_it = node == other || (is_linked && are_voters(since) && are_voters(during.end));
        during.end <= self.calm_from && works(node) && works(other) && knows_it
    }

    /// Whether the node has proposed the entry of a write, and still leads.
    fn has_led(&self, wait: Wait, needs: &Needs) -> bool {
        needs.proposed.is_some_and(|entry| {
            let leader = self.replicas.leader(entry.group(), wait.until);
            leader.is_some_and(|(node, _, leadership)| node == wait.node && leadership.term == entry.term.0)
        })
    }

    /// `None` if the node may have lacked something until it responded.
    fn judge(&self, wait: Wait, needs: &Needs) -> Result<Option<&'static str>, String> {
        let has_led = self.has_led(wait, needs);
        let leaders = if has_led { &[][..] } else { &needs.leaders };
        let mut steps = Vec::new();
        for (group, index) in needs.entries.iter().filter(|(group, _)| !leaders.contains(group)) {
            let is_used = |(_, it): &(_, &Stretch)| !needs.avoids_cut_off || !it.was_cut_off(wait.began..wait.until);
            let Some(step) = self.applied(wait, *group, *index).filter(is_used) else { return Ok(None) };
            steps.push(step);
        }
        for group in leaders {
            let index = needs.entries.get(group).copied().unwrap_or(0);
            let Some(of_quorum) = self.confirmed(wait, *group, index) else { return Ok(None) };
            steps.extend(of_quorum);
        }
        for member in needs.members.iter().filter(|_| !has_led) {
            let Some(step) = self.reachable(wait, *member) else { return Ok(None) };
            steps.push(step);
        }
        let ready = steps.iter().map(|(at, _)| *at).fold(wait.since, Duration::max);
        // A follower confirms its leader only after the syncs of the entries that it has received before.
        let delay = |it: &Progress| if leaders.is_empty() { it.read_for } else { it.read_for + it.busy_for };
        let delayed = |it: &Stretch| delay(it.at(wait.until + REPORTS_WITHIN)).saturating_sub(delay(it.at(ready)));
        let excused = steps.iter().map(|(_, stretch)| delayed(stretch)).max().unwrap_or_default();
        // The number of pieces in which a node reads from another one depends on the data.
        let is_remote = |group: &GroupId| self.replicas.of(wait.node, *group, wait.began).is_none();
        let remote = Vec::from_iter(leaders.iter().copied().filter(is_remote));
        let excused = excused + self.questions.travel(wait.node, &remote, ready..wait.until, self.frame);
        let (within, kind) = match leaders {
            [] if !has_led && !needs.members.is_empty() => {
                (WITHIN * 2 + self.frame * FRAMES, "long waits for several steps, checked")
            }
            [] => (WITHIN, "long waits for the node's own state, checked"),
            [_] if needs.asks_once => (WITHIN * 2 + self.frame * FRAMES, "long waits for a leader, checked"),
            _ => {
                (WITHIN_STEPS + self.frame * FRAMES_PER_REPEAT * needs.repeats, "long waits for several steps, checked")
            }
        };
        let waited = wait.until.saturating_sub(ready);
        if waited > within + excused {
            return Err(format!("node {} had {needs} at {ready:.3?}, and responded {waited:.3?} later", wait.node));
        }
        Ok(Some(kind))
    }

    /// From when on the node itself had applied an entry, and could work.
    fn applied(&self, wait: Wait, group: GroupId, index: u64) -> Option<(Duration, &Stretch)> {
        let stretch = self.replicas.of(wait.node, group, wait.until)?;
        // A request that came before the replica has gone to another node.
        (group == GroupId::MAIN || stretch.began() <= wait.began).then_some((stretch.reached(index)?, stretch))
    }

    /// `None` if a fault has affected another node, or the link to it.
    fn reachable(&self, wait: Wait, other: u64) -> Option<(Duration, &Stretch)> {
        let during = wait.began.saturating_sub(RECONNECT)..wait.until;
        let stretch = self.replicas.of(other, GroupId::MAIN, wait.until).filter(|it| it.began() <= during.start)?;
        (!self.disturbed.between(wait.node, other, &during)).then_some((wait.began, stretch))
    }

    /// When the node and each member of a majority had applied an entry, and all that the leader had at the beginning.
    /// `None` if the leader changed, or a fault affected these nodes or their links.
    fn confirmed(&self, wait: Wait, group: GroupId, index: u64) -> Option<Vec<(Duration, &Stretch)>> {
        let during = wait.began.saturating_sub(RECONNECT)..wait.until;
        let (leader, of_leader, leadership) = self.replicas.leader(group, wait.until)?;
        let first = of_leader.at(wait.began);
        let is_elected = first.leads.as_ref() == Some(leadership) && first.applied.term.0 == leadership.term;
        if !is_elected {
            return None;
        }
        let reached = |node| {
            let stretch = self.replicas.of(node, group, wait.until).filter(|it| it.began() <= during.start)?;
            let is_linked = [leader, wait.node].iter().all(|to| !self.disturbed.between(node, *to, &during));
            // A removed node can believe that it leads, and has no links to those that know better.
            let follows = stretch.at(wait.until).applied.term.0 <= leadership.term;
            (is_linked && follows).then_some((stretch.reached(index.max(first.applied.index.0))?, stretch))
        };
        let mut voters = Vec::from_iter(leadership.voters.iter().filter_map(|node| reached(*node)));
        voters.sort_by_key(|(at, _)| *at);
        let mut steps = vec![reached(leader)?];
        if group == GroupId::MAIN || leadership.voters.contains(&wait.node) {
            steps.push(reached(wait.node)?);
            steps.extend(voters.get(..=leadership.voters.len() / 2)?);
        } else {
            // A node without a replica can ask any voter.
            steps.extend(Some(voters).filter(|it| !it.is_empty() && it.len() == leadership.voters.len())?);
        }
        Some(steps)
    }
}
