//! The state of the cluster, as its members report it.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::{GroupId, LogId, NodeId};
use confman_core::config::Unencrypted;
use confman_core::model::Role;
use confman_core::wire::diagnosis::diagnose;
use confman_core::wire::{self, Slug};
use confman_service::health::{Alarm, ClusterView, MemberView, Waits, raise_level};
use confman_service::replica::{GroupReport, RaftRole};

use super::groups;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, administers, answer, json, local};
use crate::http::request::admit::Call;
use crate::http::request::write::write;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getCluster",
        summary: "Show the cluster as this node sees it now",
        description: "All members are asked at once. One that does not answer within half a second is shown as \
                      unreachable.",
        answers: &[answer(200, "The members, and alarms that need an operator.", &[json::<wire::Cluster>()])],
        ..local("GET", "/api/v1/cluster", Access::Somewhere(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "finishUpgrade",
        summary: "Finish the upgrade of the cluster",
        description: "The cluster uses the new formats from now on: you cannot go back to the old version. All members \
                      must run the new one. Without this request the upgrade finishes by itself, after \
                      `upgrade.finishAfter`.",
        answers: &[answer(200, "The upgrade is finished, now or earlier.", &[json::<wire::Formats>()])],
        problems: &[Slug::UpgradeInProgress],
        ..administers("POST", "/api/v1/cluster/finish-upgrade", Access::Everything(Role::Admin), |s, c| {
            Box::pin(finish_upgrade(s, c))
        })
    },
];

pub(crate) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let view = state.services().health.cluster().await;
    let identity = state.api().identity();
    let mut body = wire::Cluster {
        cluster: identity.cluster.clone(),
        node: identity.node.0,
        nodes: view.members.iter().map(|member| node(member, &view)).collect(),
        formats: Some(formats(&view)),
        groups: Some(groups::describe(&state, &call.caller().grants, &view.members))
            .filter(|groups| groups.len() > 1)
            .unwrap_or_default(),
        alarms: view.alarms.iter().map(alarm).collect(),
        warnings: state.services().health.warnings(&view),
    };
    if !call.reader(&state).recipient().may_see_hashes() {
        body.nodes.iter_mut().flat_map(|node| &mut node.groups).for_each(|group| group.state_hash.clear());
    }
    let of_connections = diagnose(&body, &[&body], "This node may be cut off: `confman status` asks the others too");
    body.warnings.splice(..0, of_connections);
    Ok(shape::json(StatusCode::OK, None, &body))
}

pub(super) async fn finish_upgrade(state: HttpState, call: Call) -> Result<Response, Problem> {
    let hop = call.query.hop()?;
    let upgrade = state.services().health.upgrade().await;
    match &upgrade.waits {
        Some(Waits::For(members)) => {
            let members = members.iter().map(waits_for).collect::<Vec<_>>().join("; ");
            let detail = format!("all members must run the new version first: {members}");
            return Err(Problem::new(Slug::UpgradeInProgress, detail));
        }
        Some(Waits::Still(_)) => {
            write(&state, &call.headers, call.context, call.caller, hop, raise_level(upgrade.next)).await?;
        }
        None => {}
    }
    Ok(shape::json(StatusCode::OK, None, &wire::Formats { level: upgrade.next.0, ..wire::Formats::default() }))
}

fn formats(view: &ClusterView) -> wire::Formats {
    let upgrade = &view.upgrade;
    let (waits_for, finishes_in_ms) = match &upgrade.waits {
        Some(Waits::For(members)) => (members.iter().map(waits_for).collect(), None),
        Some(Waits::Still(time)) => (Vec::new(), Some(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))),
        None => (Vec::new(), None),
    };
    let next = upgrade.waits.as_ref().map(|_| upgrade.next.0);
    let is_outdated = |member: &&MemberView| {
        member.report.as_ref().is_ok_and(|report| next.is_some_and(|next| report.reads.newest.0 < next))
    };
    let outdated = view.members.iter().filter(is_outdated).map(|member| member.node.0).collect();
    wire::Formats { level: upgrade.level.0, next, waits_for, outdated, finishes_in_ms }
}

fn waits_for((node, why): &(NodeId, String)) -> String {
    format!("node {node} {why}")
}

fn node(member: &MemberView, view: &ClusterView) -> wire::ClusterNode {
    let report = member.report.as_ref();
    wire::ClusterNode {
        node: member.node.0,
        address: member.member.peer.clone(),
        url: member.member.url.clone(),
        storage: member.member.storage.to_string(),
        voter: member.voter,
        reachable: report.is_ok(),
        error: report.err().map(ToString::to_string),
        error_kind: report.err().map(|error| error.kind),
        version: report.ok().map(|report| report.version.clone()),
        unencrypted: report.map_or_else(|_| Vec::new(), |report| unencrypted(report.unencrypted)),
        groups: report.map_or_else(|_| Vec::new(), |report| report.groups.iter().map(|one| group(one, view)).collect()),
    }
}

fn unencrypted(ports: Unencrypted) -> Vec<String> {
    let names = [("http", ports.http), ("peer", ports.peer)];
    names.iter().filter(|(_, is_open)| *is_open).map(|(name, _)| (*name).to_owned()).collect()
}

fn group(report: &GroupReport, view: &ClusterView) -> wire::ClusterGroup {
    let text = |id: Option<LogId>| id.map(|id| id.to_string());
    wire::ClusterGroup {
        group: report.group.0,
        role: match report.role {
            RaftRole::Leader => "leader",
            RaftRole::Follower => "follower",
            RaftRole::Candidate => "candidate",
            RaftRole::Learner | RaftRole::Stopped => "learner",
        }
        .to_owned(),
        leader: report.leader.map(|leader| leader.0),
        term: report.term.0,
        last_log_index: report.last_log.map(|index| index.0),
        committed: text(report.committed),
        applied: text(report.applied),
        snapshot: text(report.snapshot),
        purged: text(report.purged),
        state_hash: format!("{:032x}", report.state_hash),
        lag: entries_upto(highest_committed(view, report.group)).saturating_sub(entries_upto(report.applied)),
        caught_up: report.caught_up,
    }
}

fn highest_committed(view: &ClusterView, group: GroupId) -> Option<LogId> {
    let reports = view.members.iter().filter_map(|member| member.report.as_ref().ok());
    reports.flat_map(|report| &report.groups).filter(|one| one.group == group).filter_map(|one| one.committed).max()
}

/// The number of log entries up to and including `id`.
fn entries_upto(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.index.0 + 1)
}

fn alarm(alarm: &Alarm) -> wire::Alarm {
    wire::Alarm {
        kind: alarm.kind,
        nodes: alarm.nodes.iter().map(|node| node.0).collect(),
        detail: alarm.detail.clone(),
    }
}
