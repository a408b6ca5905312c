//! Detects members with wrong clocks, and a log time that is ahead of the clocks. See log time in ARCHITECTURE.md.

use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, NodeId, WallTime};
use confman_core::wire::{AlarmKind, Warning};

use super::{Alarm, MemberView};

limits! {
    /// How far a clock may be from the others. A report may be as old as its deadline, half a second.
    pub(super) OFF_MAX: Duration = Duration::from_secs(60);
    /// Log time evidently runs if it is this close to the clock that is furthest ahead.
    RUNS_WITHIN: Duration = Duration::from_secs(3);
}

/// An alarm for the members whose clocks are far from the median of all that responded. It names all that responded if
/// no majority agrees.
pub(super) fn that_differ(members: &[MemberView]) -> Option<Alarm> {
    let known = members.iter().filter_map(|member| Some((member.node, member.report.as_ref().ok()?.clock)));
    let clocks: Vec<(NodeId, WallTime)> = known.collect();
    let mut sorted: Vec<WallTime> = clocks.iter().map(|(_, clock)| *clock).collect();
    sorted.sort();
    let median = *sorted.get(sorted.len() / 2)?;
    let mut off: Vec<(NodeId, WallTime)> = clocks.iter().copied().filter(|(_, clock)| is_far(*clock, median)).collect();
    if off.is_empty() {
        return None;
    }
    let majority_agrees = off.len() * 2 < clocks.len();
    if !majority_agrees {
        off = clocks;
    }
    let each: Vec<String> = off.iter().map(|(node, clock)| format!("node {node} has {clock}")).collect();
    let others = if majority_agrees { format!(", the others have about {median}") } else { String::new() };
    let detail = format!(
        "clocks differ: {}{others}. Set the clock right there, and keep it right with NTP (chronyc tracking, timedatectl \
         status). Until then, the cluster goes by the time that a majority of the clocks has passed",
        each.join(", ")
    );
    Some(Alarm { kind: AlarmKind::ClocksDiffer, nodes: off.into_iter().map(|(node, _)| node).collect(), detail })
}

/// A warning if log time is far ahead of the clocks of a majority of the voters. No node is to blame for that any more.
pub(super) fn behind_log_time(members: &[MemberView], log_time: WallTime) -> Option<Warning> {
    let voters = members.iter().filter(|member| member.voter);
    let mut clocks: Vec<_> = voters.clone().filter_map(|voter| Some(voter.report.as_ref().ok()?.clock)).collect();
    clocks.sort_unstable();
    let most = *clocks.get(voters.count() / 2)?;
    if log_time <= most.after(OFF_MAX.get()) {
        return None;
    }
    let detail = format!(
        "log time is {log_time}, which is ahead of the clocks ({most}). Until they reach it, it stands still, API \
         keys that expire earlier are refused, and new timers of changes and rollouts wait. If the clocks are wrong, \
         correct them. Otherwise wait, or copy the entries to a new cluster, because a restore keeps log time"
    );
    Some(Warning::new(AlarmName::LogTimeAhead, [], detail))
}

/// A warning if log time waits for a slow clock. Call it if too few clocks are known to outvote that one.
pub(super) fn that_stop_log_time(members: &[MemberView], log_time: WallTime) -> Option<Warning> {
    let voters = members.iter().filter(|member| member.voter);
    let clocks: Vec<_> = voters.filter_map(|voter| Some((voter.node.0, voter.report.as_ref().ok()?.clock))).collect();
    let (ahead, latest) = clocks.iter().copied().max_by_key(|(_, clock)| *clock)?;
    let earlier_than = |time| {
        clocks.iter().filter(|(_, clock)| clock.after(OFF_MAX.get()) < time).map(|(node, _)| *node).collect::<Vec<_>>()
    };
    // A leader may know more clocks than this node.
    if log_time.after(RUNS_WITHIN.get()) > latest || earlier_than(latest).is_empty() {
        return None;
    }
    // Otherwise the other clock may be the wrong one.
    let certainly_slow = earlier_than(log_time);
    let names = earlier_than(latest).iter().map(|node| format!("node {node}")).collect::<Vec<_>>().join(" and ");
    let cause = if certainly_slow.is_empty() {
        format!("log time goes by the clock of {names}, which is much earlier than that of node {ahead}")
    } else {
        format!("log time stands still at {log_time}: the clock of {names} is earlier than that")
    };
    let detail = format!(
        "{cause}, and too few other voters respond to outvote that. With a slow clock, API keys do not expire, and timers \
         wait. Correct the wrong clock, or start the other voters"
    );
    Some(Warning::new(AlarmName::LogTimeStopped, certainly_slow, detail))
}

/// The latest time that the clocks of a majority of `voters` have passed. A single clock that runs ahead does not
/// change it. `None` if too few clocks are known.
pub(super) fn that_most_have_passed(mut clocks: Vec<WallTime>, voters: usize) -> Option<WallTime> {
    clocks.sort_unstable_by(|one, other| other.cmp(one));
    clocks.get(voters / 2).copied()
}

fn is_far(a: WallTime, b: WallTime) -> bool {
    u128::from(a.0.abs_diff(b.0)) > OFF_MAX.get().as_millis()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::NodeReport;
    use crate::testing::member;

    const NOW: u64 = 1_700_000_000_000;
    const YEAR: u64 = 365 * 24 * 3_600_000;

    fn members(clocks: &[Option<u64>]) -> Vec<MemberView> {
        let view = |(at, clock): (usize, &Option<u64>)| {
            let report = clock.map(|clock| NodeReport {
                version: String::new(),
                key_set: 0,
                clock: WallTime(clock),
                history: Default::default(),
                groups: Vec::new(),
                reads: Default::default(),
                unencrypted: Default::default(),
            });
            let node = NodeId(at as u64 + 1);
            MemberView { node, member: member(node.0), voter: true, report: report.ok_or("down".to_owned().into()) }
        };
        clocks.iter().enumerate().map(view).collect()
    }

    fn off(clocks: &[Option<u64>]) -> Vec<u64> {
        that_differ(&members(clocks)).into_iter().flat_map(|alarm| alarm.nodes).map(|node| node.0).collect()
    }

    #[test]
    fn a_clock_is_blamed_for_log_time_only_if_it_is_earlier() {
        let now = Some(NOW);
        let slow = Some(NOW - YEAR);
        let blamed = |clocks: &[Option<u64>], log_time| {
            that_stop_log_time(&members(clocks), WallTime(log_time)).map(|warning| warning.nodes)
        };
        assert_eq!(blamed(&[now, slow, None], NOW - 10_000), Some(vec![2]));
        assert_eq!(blamed(&[now, slow, None], NOW - YEAR), Some(vec![]), "log time follows a clock that hardly runs");
        assert_eq!(blamed(&[now, slow, None], NOW - 1_000), None, "log time runs");
        assert_eq!(blamed(&[None, slow, None], NOW - YEAR), None);
    }

    #[test]
    fn log_time_is_ahead_only_if_a_majority_of_the_clocks_says_so() {
        let warns = |clocks: &[Option<u64>], log_time| behind_log_time(&members(clocks), WallTime(log_time)).is_some();
        let now = Some(NOW);
        assert!(warns(&[now], NOW + 61_000) && !warns(&[now], NOW + 60_000));
        assert!(warns(&[now, Some(NOW + YEAR), now], NOW + YEAR));
        assert!(warns(&[now, None, now], NOW + YEAR));
        assert!(!warns(&[Some(NOW - YEAR), None, now], NOW));
        assert!(!warns(&[Some(NOW - YEAR), None, None], NOW));
    }

    #[test]
    fn no_single_clock_says_how_late_it_is() {
        let passed = |clocks: &[u64], voters| {
            that_most_have_passed(clocks.iter().copied().map(WallTime).collect(), voters).map(|time| time.0)
        };
        assert_eq!(passed(&[5], 1), Some(5));
        assert_eq!(passed(&[NOW, NOW + YEAR, NOW + 1], 3), Some(NOW + 1));
        assert_eq!(passed(&[NOW, NOW + YEAR], 3), Some(NOW), "two of three answer: both must have passed it");
        assert_eq!(passed(&[NOW + YEAR], 3), None);
        assert_eq!(passed(&[NOW, NOW + YEAR], 2), Some(NOW));
        assert_eq!(passed(&[], 0), None);
    }

    #[test]
    fn those_far_from_the_others_are_named() {
        let now = Some(NOW);
        assert!(off(&[]).is_empty() && off(&[now]).is_empty() && off(&[None, now]).is_empty());
        assert!(off(&[now, Some(NOW + 59_000), Some(NOW - 59_000)]).is_empty());
        assert_eq!(off(&[now, now, Some(NOW + YEAR)]), [3]);
        assert_eq!(off(&[Some(NOW - YEAR), now, None, now]), [1]);
        assert_eq!(off(&[now, Some(NOW + YEAR)]), [1, 2], "of two, who is right?");
        assert_eq!(off(&[now, Some(NOW + YEAR), Some(NOW - YEAR)]), [1, 2, 3]);
    }
}
