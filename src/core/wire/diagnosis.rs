//! The warnings that follow from who reaches whom. A node derives them from its own view of the cluster, and a client
//! from the views of all nodes.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{AlarmKind, Cluster, ClusterGroup, ClusterNode, Group, Warning};
use crate::base::{AlarmName, Level, LogId};

/// The kinds that [`diagnose`] returns.
pub const KINDS: [AlarmName; 6] = [
    AlarmName::NoMajority,
    AlarmName::NoLeader,
    AlarmName::Unreachable,
    AlarmName::CutOff,
    AlarmName::LinkBroken,
    AlarmName::UpgradeUnfinished,
];

/// Why a call between nodes has failed. The most specific causes come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum CallFailure {
    Secret,
    OtherDirectory,
    Versions,
    Starting,
    Identity,
    Tls,
    HostName,
    NoDescriptors,
    NotListening,
    #[serde(other)]
    Other,
}

impl CallFailure {
    fn next_step(self) -> &'static str {
        match self {
            CallFailure::Secret => "Give all nodes the same peer.secret, and restart those that had another",
            CallFailure::OtherDirectory => "Its data directory was deleted or exchanged: use `confman cluster replace`",
            CallFailure::Versions => "Install the newer version on all nodes",
            CallFailure::Starting => "Wait for its start",
            CallFailure::Identity => "Correct the cluster name, the node id or the address in the configuration",
            CallFailure::Tls => "Correct or renew the files of peer.tls, and check the clocks",
            CallFailure::HostName => "Check the host name in its address, and the name service (DNS)",
            CallFailure::NoDescriptors => "Raise the limit of open files of the node that calls",
            CallFailure::NotListening => {
                "Nothing listens at that address: start the node, or correct the address or the firewall. If its data \
                 is lost, use `confman cluster replace`"
            }
            CallFailure::Other => {
                "Check the network and the firewall for the peer port, and that no machine is off or paused"
            }
        }
    }
}

/// One node cannot reach another. The order is from the most specific cause to the least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct FailedCall<'a> {
    /// Sorts the calls of nodes that name no cause last.
    has_no_cause: bool,
    cause: Option<CallFailure>,
    from: u64,
    to: u64,
    error: &'a str,
}

impl<'a> FailedCall<'a> {
    fn new(from: u64, to: &'a ClusterNode) -> FailedCall<'a> {
        let error = to.error.as_deref().unwrap_or("no response").trim_start_matches("the peer cannot be reached: ");
        FailedCall { has_no_cause: to.error_kind.is_none(), cause: to.error_kind, from, to: to.node, error }
    }

    fn describe(&self) -> String {
        let next_step = self.cause.map(|cause| format!(". {}", cause.next_step())).unwrap_or_default();
        format!("node {} cannot reach node {}: {}{next_step}", self.from, self.to, self.error)
    }
}

impl Warning {
    #[doc(hidden)]
    pub fn new(kind: AlarmName, nodes: impl IntoIterator<Item = u64>, detail: String) -> Warning {
        Warning { kind: kind.as_str().to_owned(), nodes: nodes.into_iter().collect(), detail }
    }
}

impl Cluster {
    #[doc(hidden)]
    pub fn member(&self, node: u64) -> Option<&ClusterNode> {
        self.nodes.iter().find(|member| member.node == node)
    }

    #[doc(hidden)]
    pub fn reaches(&self, node: u64) -> bool {
        self.member(node).is_some_and(|member| member.reachable)
    }

    #[doc(hidden)]
    pub fn replica(&self, node: u64, group: u32) -> Option<&ClusterGroup> {
        self.member(node)?.groups.iter().find(|replica| replica.group == group)
    }

    #[doc(hidden)]
    pub fn replicas(&self, group: u32) -> impl Iterator<Item = &ClusterGroup> {
        self.nodes.iter().flat_map(|member| &member.groups).filter(move |replica| replica.group == group)
    }

    #[doc(hidden)]
    pub fn has_alarm(&self, kind: AlarmKind, node: u64) -> bool {
        self.alarms.iter().any(|alarm| alarm.kind == kind && alarm.nodes.contains(&node))
    }

    /// Sets the leader, the progress and the missing voters of a group from the replicas in this report.
    #[doc(hidden)]
    pub fn update(&self, group: Group) -> Group {
        if group.state == "preparing" {
            return group;
        }
        let claims = self.replicas(group.group).filter_map(|replica| Some((replica.term, replica.leader?)));
        let leader = claims.max().map(|(_, leader)| leader);
        let works = |replica: &ClusterGroup| leader.is_none() || (replica.caught_up && replica.leader.is_some());
        let is_down = |voter: &u64| {
            let is_damaged = group.down.contains(voter) && self.has_alarm(AlarmKind::StateDamaged, *voter);
            is_damaged || !self.replica(*voter, group.group).is_some_and(works)
        };
        let down = group.voters.iter().copied().filter(is_down).collect();
        let applied = self.replicas(group.group).filter_map(|replica| log_id(replica.applied.as_deref())).max();
        Group { leader, down, applied: applied.map(|id| id.to_string()), ..group }
    }

    /// Set if only nodes of the old version were asked, and they reach one of a newer version.
    #[doc(hidden)]
    pub fn unknown_upgrade(&self) -> Option<Warning> {
        let release = |member: &ClusterNode| {
            let mut numbers = member.version.as_ref()?.split('.').map(|number| number.parse::<u64>().ok());
            Some([numbers.next()??, numbers.next()??])
        };
        let newest = self.nodes.iter().filter_map(release).max()?;
        let old = self.nodes.iter().filter(|member| release(member).is_some_and(|release| release < newest));
        let detail = "the members run different versions. Run the new version on all of them".to_owned();
        let warning = Warning::new(AlarmName::UpgradeUnfinished, old.map(|member| member.node), detail);
        let is_known = self.formats.as_ref().is_some_and(|formats| formats.next.is_some());
        (!is_known && !warning.nodes.is_empty()).then_some(warning)
    }

    /// Also the only group, which a report does not list.
    fn all_groups(&self) -> Vec<Group> {
        if !self.groups.is_empty() {
            return self.groups.clone();
        }
        let voters = Vec::from_iter(self.nodes.iter().filter(|member| member.voter).map(|member| member.node));
        vec![self.update(Group { down: voters.clone(), voters, ..Group::default() })]
    }
}

pub fn log_id(text: Option<&str>) -> Option<LogId> {
    text?.parse().ok()
}

/// The warnings for a report that was merged from these views. `if_majority_is_silent` is the last advice for a group
/// whose majority no view reaches.
pub fn diagnose(report: &Cluster, views: &[&Cluster], if_majority_is_silent: &str) -> Vec<Warning> {
    // The members refuse such a node, so it knows nothing about them.
    if views.iter().all(|view| view.has_alarm(AlarmKind::NotAMember, view.node)) {
        return Vec::new();
    }
    let mut warnings = Vec::new();
    for group in report.all_groups() {
        if group.leader.is_none() && !group.voters.is_empty() && group.state != "preparing" {
            let writes =
                if report.groups.is_empty() { "writes".to_owned() } else { format!("writes to group {}", group.group) };
            warnings.push(without_leader(&group, &writes, views, if_majority_is_silent));
        }
    }
    warnings.extend(of_connections(report, views));
    warnings.extend(of_upgrade(report).or_else(|| report.unknown_upgrade()));
    warnings
}

fn without_leader(group: &Group, writes: &str, views: &[&Cluster], if_majority_is_silent: &str) -> Warning {
    let working = Vec::from_iter(group.voters.iter().filter(|voter| !group.down.contains(voter)));
    let all = group.voters.len();
    let majority = all / 2 + 1;
    if views.iter().any(|view| working.iter().filter(|voter| view.reaches(***voter)).count() >= majority) {
        let detail = format!(
            "{writes} wait for an election, which takes a few seconds. If it lasts, repair what the other alarms name, \
             and check the disks of the voters and the network between them"
        );
        return Warning::new(AlarmName::NoLeader, [], detail);
    }
    let count = working.len();
    let detail = if count >= majority {
        format!(
            "{writes} are impossible: {count} of {all} voters run, but no {majority} are connected. Repair their links"
        )
    } else {
        format!(
            "{writes} are impossible at the nodes that respond, because they reach only {count} of {all} voters and a \
             majority is {majority}. Start the others or repair the network. {if_majority_is_silent}"
        )
    };
    Warning::new(AlarmName::NoMajority, group.down.iter().copied(), detail)
}

/// Names a node that nobody reaches, a node that has lost all its links, and both ends of each other broken link.
fn of_connections(report: &Cluster, views: &[&Cluster]) -> Vec<Warning> {
    let mut calls = BTreeSet::new();
    for view in views {
        let silent = view.nodes.iter().filter(|member| !member.reachable && report.member(member.node).is_some());
        calls.extend(silent.map(|member| FailedCall::new(view.node, member)));
    }
    let ends = |one: u64, other: u64| [one.min(other), one.max(other)];
    let mut silent = BTreeMap::new();
    let mut links = BTreeMap::new();
    for call in calls {
        if report.reaches(call.to) {
            links.entry(ends(call.from, call.to)).or_insert(call);
        } else {
            silent.entry(call.to).or_insert(call);
        }
    }
    let running = Vec::from_iter(report.nodes.iter().filter(|member| member.reachable).map(|member| member.node));
    let is_alone = |node: &u64| running.iter().all(|other| other == node || links.contains_key(&ends(*node, *other)));
    let mut alone = Vec::from_iter(running.iter().copied().filter(is_alone));
    // If no link works, the fault can be at any end.
    if alone == running {
        alone.clear();
    }
    let mut warnings =
        Vec::from_iter(silent.values().map(|call| Warning::new(AlarmName::Unreachable, [call.to], call.describe())));
    for node in &alone {
        let own = links.iter().filter(|(ends, _)| ends.contains(node)).map(|(_, call)| call);
        let cause = own.min().map(FailedCall::describe).unwrap_or_default();
        let detail = format!("node {node} runs, but is cut off from all other nodes. For example, {cause}");
        warnings.push(Warning::new(AlarmName::CutOff, [*node], detail));
    }
    for (ends, call) in links.iter().filter(|(ends, _)| !ends.iter().any(|end| alone.contains(end))) {
        warnings.push(Warning::new(AlarmName::LinkBroken, *ends, format!("both nodes run, but {}", call.describe())));
    }
    warnings
}

fn of_upgrade(report: &Cluster) -> Option<Warning> {
    let formats = report.formats.as_ref().filter(|formats| formats.next.is_some() && !report.nodes.is_empty())?;
    let served = Level::OLDEST_SERVED;
    let is_served = formats.level >= served.0;
    let step = match formats.finishes_in_ms {
        Some(_) if !is_served => "Run `confman cluster finish-upgrade`".to_owned(),
        Some(_) => "Wait, or run `confman cluster finish-upgrade`".to_owned(),
        None => format!("Run the new version on all members: {}", formats.waits_for.join("; ")),
    };
    let detail = if is_served {
        format!("writes that need the new version are refused until the upgrade is finished. {step}")
    } else {
        let version = env!("CARGO_PKG_VERSION");
        format!("nodes of version {version} serve no client below format level {served}. {step}")
    };
    Some(Warning::new(AlarmName::UpgradeUnfinished, formats.outdated.iter().copied(), detail))
}
