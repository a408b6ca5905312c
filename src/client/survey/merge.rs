//! Merges the views of several nodes into one report. The result does not depend on their order.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use confman_core::base::AlarmName;
use confman_core::wire::diagnosis::{self, diagnose, log_id};
use confman_core::wire::{Alarm, AlarmKind, Cluster, ClusterNode, Formats, Warning};

const IF_MAJORITY_IS_SILENT: &str =
    "They may still serve in another part of the network. Only if they are lost for good, see `confman restore`";
const NOT_FORMED: &str = "a new cluster forms only when all of its members run and are connected. The log of the member \
    with the lowest id names those that are missing";

fn is_member(view: &Cluster) -> bool {
    view.member(view.node).is_some() && !view.has_alarm(AlarmKind::NotAMember, view.node)
}

/// Whether the node has no data, and no member has refused it.
fn is_new(view: &Cluster) -> bool {
    view.nodes.is_empty() && !view.has_alarm(AlarmKind::NotAMember, view.node)
}

/// Whether the node reaches its leader, and gets its changes.
pub(super) fn is_current(view: &Cluster) -> bool {
    let own = view.replica(view.node, 0).filter(|own| own.caught_up);
    let has_leader = own.and_then(|own| own.leader).is_some_and(|leader| view.reaches(leader));
    let is_stalled = view.warnings.iter().any(|it| it.kind == AlarmName::NoProgress && it.nodes == [view.node]);
    is_member(view) && has_leader && !is_stalled
}

/// Less for a node that knows more about the cluster.
pub(super) fn rank(view: &Cluster) -> impl Ord + use<> {
    let own = view.replica(view.node, 0);
    let leadership = own.filter(|_| is_current(view)).map(|own| (own.term, own.leader == Some(view.node)));
    let applied = own.and_then(|own| log_id(own.applied.as_deref()));
    let storage = view.member(view.node).map(|own| own.storage.clone());
    (Reverse((is_member(view), leadership, applied)), view.node, storage)
}

/// Less for a node that knows more about an upgrade. A node of the old version knows of none.
pub(super) fn rank_for_upgrade(view: &Cluster) -> impl Ord + use<> {
    let known = |it: &Formats| (it.level, it.next, Reverse(it.waits_for.len()));
    Reverse(view.formats.as_ref().map(known))
}

/// Whether `report` has the node of `view` as a member, with the same data directory.
pub(super) fn includes(report: &Cluster, view: &Cluster) -> bool {
    report.member(view.node).zip(view.member(view.node)).is_some_and(|(known, own)| known.storage == own.storage)
}

/// `None` without views.
pub(super) fn merge(mut all: Vec<&Cluster>) -> Option<Cluster> {
    all.sort_by_key(|view| rank(view));
    let best = *all.first()?;
    let (mut views, strangers): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|view| *view == best || (is_member(view) && includes(best, view)));
    let mut report = best.clone();
    report.nodes = best.nodes.iter().map(|member| best_report_of(member, &views).clone()).collect();
    update_lags(&mut report);
    report.formats.clone_from(&views.iter().min_by_key(|view| rank_for_upgrade(view))?.formats);
    views.sort_by_key(|view| Reverse(view.nodes.iter().filter(|member| member.reachable).count()));
    for (member, known) in report.nodes.iter_mut().zip(&best.nodes) {
        // The node that has reached it may have an old membership.
        member.voter = known.voter;
    }
    report.alarms = alarms(&views);
    report.alarms.extend(of_strangers(&report, strangers));
    report.alarms.dedup();
    report.groups = best.groups.iter().map(|group| report.update(group.clone())).collect();
    report.warnings = diagnose(&report, &views, IF_MAJORITY_IS_SILENT);
    report.warnings.extend(reported_warnings(&views));
    Some(report)
}

fn best_report_of<'a>(member: &'a ClusterNode, views: &[&'a Cluster]) -> &'a ClusterNode {
    views.iter().filter_map(|view| view.member(member.node)).find(|seen| seen.reachable).unwrap_or(member)
}

/// A node that is cut off does not know what it lacks.
fn update_lags(report: &mut Cluster) {
    let entries = |id: &Option<String>| log_id(id.as_deref()).map_or(0, |id| id.index.0 + 1);
    let all = report.clone();
    for replica in report.nodes.iter_mut().flat_map(|member| &mut member.groups) {
        let committed = all.replicas(replica.group).map(|other| entries(&other.committed)).max();
        replica.lag = committed.unwrap_or_default().saturating_sub(entries(&replica.applied));
    }
}

/// The first view reaches the most nodes.
fn alarms(views: &[&Cluster]) -> Vec<Alarm> {
    let mut all = views[0].alarms.clone();
    for mut alarm in views[1..].iter().flat_map(|view| view.alarms.clone()) {
        // A node that sees only two clocks names both.
        if matches!(alarm.kind, AlarmKind::ClocksDiffer | AlarmKind::ApiKeysDiffer | AlarmKind::HistoryDiffers) {
            alarm.nodes.retain(|node| !views[0].reaches(*node));
        }
        if !alarm.nodes.is_empty() && !all.iter().any(|known| known.kind == alarm.kind && known.nodes == alarm.nodes) {
            all.push(alarm);
        }
    }
    all
}

fn of_strangers(report: &Cluster, strangers: Vec<&Cluster>) -> Vec<Alarm> {
    let (new, others): (Vec<_>, Vec<_>) =
        strangers.into_iter().partition(|view| is_new(view) && view.cluster == report.cluster);
    let mut alarms = Vec::from_iter(others.into_iter().map(not_a_member));
    if is_new(report) {
        let nodes = BTreeSet::from_iter(new.iter().map(|view| view.node).chain([report.node]));
        alarms.push(Alarm { kind: AlarmKind::NotAMember, nodes: Vec::from_iter(nodes), detail: NOT_FORMED.to_owned() });
    } else {
        // One that the members reach is about to get its first log entry.
        alarms.extend(new.into_iter().filter(|view| !report.reaches(view.node)).map(not_a_member));
    }
    alarms
}

fn not_a_member(view: &Cluster) -> Alarm {
    let own = view.alarms.iter().find(|alarm| alarm.kind == AlarmKind::NotAMember).cloned();
    own.unwrap_or_else(|| Alarm {
        kind: AlarmKind::NotAMember,
        nodes: vec![view.node],
        detail: format!(
            "one address leads to a node {} of cluster {} that was removed, or belongs to another cluster. Correct the \
             addresses, or stop that node",
            view.node, view.cluster
        ),
    })
}

/// What the nodes report about themselves. Most views repeat it, with other measurements in the text.
fn reported_warnings(views: &[&Cluster]) -> Vec<Warning> {
    let mut all: Vec<Warning> = Vec::new();
    for view in views {
        let is_new = |warning: &&Warning| {
            let covers = |it: &Warning| it.kind == warning.kind && warning.nodes.iter().all(|n| it.nodes.contains(n));
            diagnosis::KINDS.iter().all(|name| warning.kind != *name) && !all.iter().any(covers)
        };
        let new = Vec::from_iter(view.warnings.iter().filter(is_new).cloned());
        all.extend(new);
    }
    all
}
