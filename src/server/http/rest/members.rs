//! The members of the cluster, and changes of the membership.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use confman_core::base::NodeId;
use confman_core::config::{is_base_url, is_peer_address};
use confman_core::model::Role;
use confman_core::wire::{
    self, AddMemberRequest, MemberChanged, PromoteMemberRequest, ReplaceMemberRequest, Slug, TransferRequest,
};
use confman_service::features::Credentials;
use confman_service::replica::{
    Changed, Freshness, LeaderRequest, MemberChange, MembershipRequest, RaftStatus, Readiness, WriteError,
};

use crate::http::HttpState;
use crate::http::endpoint::{Access, Answer, Endpoint, Parameter, administers, answer, in_query, json, local};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::write::{on_follower, or_redirect};
use crate::http::response::problem::{LOCATION, Problem, no_leader};
use crate::http::response::shape;

const MEMBERS: &str = "/api/v1/cluster/members";
const MEMBER: &str = "/api/v1/cluster/members/{node}";

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listMembers",
        summary: "List the members",
        description: "As this node knows them. No other node is asked.",
        answers: &[answer(200, "The members, sorted by id.", &[json::<wire::MemberList>()])],
        problems: &[Slug::NotAMember],
        ..local("GET", MEMBERS, Access::Somewhere(Role::Reader), |s, c| Box::pin(list(s, c)))
    },
    Endpoint {
        id: "addMember",
        summary: "Add a node",
        description: "The node must run with an empty data directory. It joins as a learner, and becomes a voter once \
                      it has caught up. Only one change of members runs at a time. A change that is already in effect \
                      is not repeated.",
        parameters: &[FORCE],
        body: &[json::<AddMemberRequest>()],
        answers: CAME_IN,
        problems: &[Slug::MembershipConflict, Slug::NotFound],
        ..administers("POST", MEMBERS, Access::Everything(Role::Admin), |s, c| Box::pin(add(s, c)))
    },
    Endpoint {
        id: "getMember",
        summary: "Get a member",
        description: "As this node knows it.",
        answers: &[answer(200, "The member.", &[json::<wire::Member>()])],
        problems: &[Slug::NotFound, Slug::NotAMember],
        ..local("GET", MEMBER, Access::Somewhere(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "promoteMember",
        summary: "Promote a learner to voter",
        description: "Refused if the learner does not catch up within some seconds.",
        parameters: &[FORCE],
        body: &[json::<PromoteMemberRequest>()],
        answers: &[answer(200, "The node is a voter.", &[json::<MemberChanged>()]).with(&[shape::VERSION])],
        problems: &[Slug::MembershipConflict, Slug::NotFound],
        ..administers("PUT", MEMBER, Access::Everything(Role::Admin), |s, c| Box::pin(promote(s, c)))
    },
    Endpoint {
        id: "removeMember",
        summary: "Remove a node",
        description: "A leader first transfers its leadership. Stop the node afterwards: it serves nothing any more.",
        parameters: &[FORCE],
        answers: &[answer(204, "The node was removed.", &[]).with(&[shape::VERSION])],
        problems: &[Slug::MembershipConflict, Slug::NotFound],
        ..administers("DELETE", MEMBER, Access::Everything(Role::Admin), |s, c| Box::pin(remove(s, c)))
    },
    Endpoint {
        id: "replaceMember",
        summary: "Replace a node",
        description: "The new node joins as a learner. Once it has caught up, it becomes a voter in place of the old \
                      node, in one change.",
        parameters: &[FORCE],
        body: &[json::<ReplaceMemberRequest>()],
        answers: CAME_IN,
        problems: &[Slug::MembershipConflict, Slug::NotFound],
        ..administers("POST", "/api/v1/cluster/members/{node}/replace", Access::Everything(Role::Admin), |s, c| {
            Box::pin(replace(s, c))
        })
    },
    Endpoint {
        id: "transferLeader",
        summary: "Transfer the leadership",
        description: "The next leader must be a reachable voter.",
        body: &[json::<TransferRequest>()],
        answers: &[answer(200, "The node is the leader.", &[json::<wire::Leader>()])],
        problems: &[Slug::MembershipConflict, Slug::NotFound],
        ..administers("POST", "/api/v1/cluster/leader", Access::Everything(Role::Admin), |s, c| {
            Box::pin(transfer(s, c))
        })
    },
];

const FORCE: Parameter =
    in_query("force", forms::flag, "Allow a change that leaves too few reachable voters for a majority.");

/// The responses of [`came_in`].
const CAME_IN: &[Answer] = &[
    answer(201, "The node is a voter.", &[json::<MemberChanged>()]).with(&[LOCATION, shape::VERSION]),
    answer(
        202,
        "The node is a learner and is catching up. The leader promotes it afterwards.",
        &[json::<MemberChanged>()],
    )
    .with(&[LOCATION, shape::VERSION]),
];

pub(crate) async fn list(state: HttpState, _: Call) -> Result<Response, Problem> {
    let status = known_members(&state)?;
    let list = wire::MemberList {
        items: status.members.keys().filter_map(|id| member(&status, *id)).collect(),
        revision: status.members_at.map(|at| at.to_string()),
        changing: status.joint,
    };
    Ok(shape::json(StatusCode::OK, None, &list))
}

pub(crate) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let node = call.node()?;
    let found = member(&known_members(&state)?, node).ok_or(WriteError::NoSuchMember(node))?;
    Ok(shape::json(StatusCode::OK, None, &found))
}

/// Fails on a node that knows no members. An empty list would mean that all were removed.
pub(super) fn known_members(state: &HttpState) -> Result<RaftStatus, Problem> {
    let status = state.api().members();
    match state.api().ready() {
        _ if !status.members.is_empty() => Ok(status),
        Readiness::NotAMember { detail } => Err(Problem::new(Slug::NotAMember, detail).retry_later()),
        _ => Err(no_leader("this node does not know the members yet")),
    }
}

fn member(status: &RaftStatus, id: NodeId) -> Option<wire::Member> {
    let member = status.members.get(&id)?;
    Some(wire::Member {
        id: id.0,
        peer: member.peer.clone(),
        url: member.url.clone(),
        storage: member.storage.to_string(),
        voter: status.is_voter(id),
        leader: status.leader == Some(id),
    })
}

pub(crate) async fn add(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let example = r#"{"id":4,"peer":"10.0.0.4:7500","url":"http://10.0.0.4:7400"}"#;
    let AddMemberRequest { id, peer, url, promote } = body::json(state.host(), &call.headers, body, example).await?;
    let (node, url) = new_node(id, &peer, url)?;
    came_in(node, change(&state, call, MemberChange::Add { node, peer, url, promote }).await?)
}

pub(crate) async fn replace(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (old, body) = (call.node()?, std::mem::take(&mut call.body));
    let example = r#"{"id":4,"peer":"10.0.0.4:7500","url":"http://10.0.0.4:7400"}"#;
    let ReplaceMemberRequest { id, peer, url } = body::json(state.host(), &call.headers, body, example).await?;
    let (node, url) = new_node(id, &peer, url)?;
    came_in(node, change(&state, call, MemberChange::Replace { old, node, peer, url }).await?)
}

pub(crate) async fn promote(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (node, body) = (call.node()?, std::mem::take(&mut call.body));
    let PromoteMemberRequest { voter } = body::json(state.host(), &call.headers, body, r#"{"voter":true}"#).await?;
    if !voter {
        return Err(Problem::invalid("a voter cannot become a learner again: remove it, or leave it unchanged"));
    }
    let changed = change(&state, call, MemberChange::Promote { node }).await?;
    Ok(shape::json(StatusCode::OK, changed.at, &shape_of(node, changed)))
}

pub(crate) async fn remove(state: HttpState, call: Call) -> Result<Response, Problem> {
    let node = call.node()?;
    let changed = change(&state, call, MemberChange::Remove { node }).await?;
    Ok(shape::empty(StatusCode::NO_CONTENT, changed.at))
}

pub(crate) async fn transfer(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let TransferRequest { node } = body::json(state.host(), &call.headers, body, r#"{"node":2}"#).await?;
    change(&state, call, MemberChange::Lead { node: NodeId(node) }).await?;
    Ok(shape::json(StatusCode::OK, None, &wire::Leader { node }))
}

/// Changes the members. A follower forwards the request to the leader, or returns a redirect to it.
async fn change(state: &HttpState, call: Call, change: MemberChange) -> Result<Changed, Problem> {
    let (force, hop) = (call.query.is_true("force")?, call.query.hop()?);
    if call.caller().follows_cluster() {
        // The log entry of the change does not contain the API key, so apply cannot check it. This node first catches
        // up, so that it knows whether the key was revoked.
        let freshness = Freshness { linearizable: true, ..Freshness::default() };
        state.api().fresh(&freshness).await.map_err(|_| no_leader("nothing was changed"))?;
        state.confirm(call.caller())?;
    }
    let request = LeaderRequest {
        operation: MembershipRequest { change, force },
        actor: call.caller().principal.clone(),
        request_id: call.context.request_id.clone(),
        on_follower: on_follower(state, &call.headers),
        trace: call.context.trace,
    };
    state.api().change_members(request).await.map_err(|error| match error {
        WriteError::OutcomeUnknown => Problem::new(
            Slug::OutcomeUnknown,
            "the outcome of the change is unknown, and it may still be applied, or in part",
        )
        .rest_advice(": see GET /api/v1/cluster/members, and repeat the request if necessary"),
        other => or_redirect(other, &call.context, hop),
    })
}

/// Validates the id and the addresses of a new node.
fn new_node(id: u64, peer: &str, url: String) -> Result<(NodeId, String), Problem> {
    if id == 0 {
        return Err(Problem::invalid("id is a number from 1 that was never used in this cluster"));
    }
    if !is_peer_address(peer) {
        return Err(Problem::invalid("peer is where other nodes reach the node, host and port like 10.0.0.4:7500"));
    }
    let url = url.trim_end_matches('/').to_owned();
    if !is_base_url(&url) {
        return Err(Problem::invalid("url is where clients reach the node, like http://10.0.0.4:7400"));
    }
    Ok((NodeId(id), url))
}

fn came_in(node: NodeId, changed: Changed) -> Result<Response, Problem> {
    let status = if changed.pending { StatusCode::ACCEPTED } else { StatusCode::CREATED };
    let mut response = shape::json(status, changed.at, &shape_of(node, changed));
    let location = HeaderValue::from_str(&format!("/api/v1/cluster/members/{node}")).expect("a path is ASCII");
    response.headers_mut().insert(header::LOCATION, location);
    Ok(response)
}

fn shape_of(node: NodeId, changed: Changed) -> MemberChanged {
    MemberChanged { id: node.0, pending: changed.pending, revision: changed.at.map(|at| at.to_string()) }
}
