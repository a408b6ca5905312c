//! Health checks for load balancers and supervisors.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::GroupId;
use confman_core::wire::{Health, Ready, Slug};
use confman_service::health::outdated_advice;
use confman_service::replica::{ReadError, Readiness};

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, answer, json, local};
use crate::http::request::admit::Call;
use crate::http::response::problem::{Problem, no_leader};
use crate::http::response::{shape, stale};

pub(crate) const HEALTH: &str = "/health";
pub(crate) const READY: &str = "/health/ready";

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getHealth",
        summary: "Check whether the process can serve",
        description: "This says nothing about the cluster.",
        answers: &[answer(200, "It can.", &[json::<Health>()])],
        ..local("GET", HEALTH, Access::Open, |s, c| Box::pin(health(s, c)))
    },
    Endpoint {
        id: "getReady",
        summary: "Check whether this node can be sent requests",
        description: "It can once it has caught up after its start, knows a leader, and is current or is catching up. \
                      A new cluster first settles its format level and creates its secrets.",
        answers: &[answer(200, "It can.", &[json::<Ready>()])],
        problems: &[Slug::NoLeader, Slug::VersionNotReached, Slug::NotAMember],
        ..local("GET", READY, Access::Open, |s, c| Box::pin(ready(s, c)))
    },
];

/// Reports that the process can serve. This says nothing about the cluster.
pub(crate) async fn health(_: HttpState, _: Call) -> Result<Response, Problem> {
    Ok(shape::json(StatusCode::OK, None, &Health { status: "healthy".to_owned() }))
}

/// Reports whether clients can use this node.
pub(crate) async fn ready(state: HttpState, _: Call) -> Result<Response, Problem> {
    let leader = leader_if_ready(&state)?;
    Ok(shape::json(StatusCode::OK, None, &Ready { status: "ready".to_owned(), leader }))
}

/// Refuses a client while the state is below [`Level::OLDEST_SERVED`](confman_core::base::Level::OLDEST_SERVED).
pub(crate) fn refuse_if_outdated(state: &HttpState) -> Result<(), Problem> {
    match state.main().outdated_level() {
        Some(_) => leader_if_ready(state).map(drop),
        None => Ok(()),
    }
}

/// The URL of the leader, or the reason why this node is not ready.
fn leader_if_ready(state: &HttpState) -> Result<String, Problem> {
    match state.services().status.ready() {
        Readiness::Ready { leader_url } => Ok(leader_url),
        Readiness::Outdated(level) => Err(Problem::new(Slug::VersionNotReached, outdated_advice(level)).retry_later()),
        Readiness::Damaged => Err(ReadError::Damaged("the state is damaged".to_owned()).into()),
        Readiness::NotCaughtUp => {
            let detail = if state.api().is_initialized() {
                "this node has just started and is still catching up: use another node"
            } else {
                "this node is still catching up, or the cluster is new and needs a response from each member: try again"
            };
            Err(Problem::new(Slug::VersionNotReached, detail).retry_later())
        }
        Readiness::NotAMember { detail } => Err(Problem::new(Slug::NotAMember, detail).retry_later()),
        Readiness::NoLeader if state.services().contacts.is_stalled(GroupId::MAIN) => Err(stale::stalled()),
        Readiness::NoLeader => Err(no_leader("this node is running, but cannot accept or forward writes")),
    }
}
