//! Raft groups: list, split, move.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::http::{StatusCode, header};
use axum::response::Response;
use confman_core::base::limits::{ROUTED_PREFIXES_MAX, limits};
use confman_core::base::{GroupId, LogId, NodeId};
use confman_core::model::{Applied, Grants, GroupOp, Namespace, Outcome, Phase, Role, Slots, Take};
use confman_core::wire;
use confman_core::wire::Slug;
use confman_service::health::{GroupView, MemberView};

use super::members::known_members;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, administers, answer, in_path, json, local};
use crate::http::request::admit::Call;
use crate::http::request::write::write;
use crate::http::request::{body, session};
use crate::http::response::problem::{LOCATION, Problem};
use crate::http::response::shape;

const GROUPS: &str = "/api/v1/groups";
const GROUP: &str = "/api/v1/groups/{group}";
const NUMBER: Parameter =
    in_path("group", || serde_json::json!({ "type": "integer", "minimum": 0, "maximum": u32::MAX, "examples": [0] }));
limits! {
    /// How long a request waits for the end of its change.
    WAIT: Duration = Duration::from_secs(3);
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listGroups",
        summary: "List the Raft groups",
        description: "With their routes and members. All nodes are asked at once. Only prefixes that the key may read \
                      are shown.",
        answers: &[answer(200, "The groups.", &[json::<wire::GroupList>()])],
        problems: &[Slug::NotAMember],
        ..local("GET", GROUPS, Access::Somewhere(Role::Reader), |s, c| Box::pin(list(s, c)))
    },
    Endpoint {
        id: "splitGroup",
        summary: "Split a new group off group 0",
        description: "Its namespaces keep their entries, history and revisions, and stay available. A split cannot be \
                      undone, and a transaction or a quota cannot cover several groups: try `dryRun` first. Only one \
                      split runs at a time.",
        body: &[json::<wire::SplitRequest>()],
        answers: &[
            answer(200, "The result of a dry run.", &[json::<wire::SplitPreview>()]),
            answer(201, "The split has ended.", &[json::<wire::Group>()]).with(&[
                LOCATION,
                shape::VERSION,
                session::HEADER,
            ]),
            answer(202, "The split has begun, and the cluster completes it.", &[json::<wire::Group>()]).with(&[
                LOCATION,
                shape::VERSION,
                session::HEADER,
            ]),
        ],
        problems: &[Slug::GroupConflict],
        ..administers("POST", GROUPS, Access::Everything(Role::Admin), |s, c| Box::pin(split(s, c)))
    },
    Endpoint {
        id: "getGroup",
        summary: "Get a Raft group",
        description: "As in the list.",
        parameters: &[NUMBER],
        answers: &[answer(200, "The group.", &[json::<wire::Group>()])],
        problems: &[Slug::NotFound, Slug::NotAMember],
        ..local("GET", GROUP, Access::Somewhere(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "cancelSplit",
        summary: "Cancel a split",
        description: "This is possible while the state of the group is `preparing`.",
        parameters: &[NUMBER],
        answers: &[answer(204, "The split was cancelled.", &[]).with(&[shape::VERSION, session::HEADER])],
        problems: &[Slug::NotFound, Slug::GroupConflict],
        ..administers("DELETE", GROUP, Access::Everything(Role::Admin), |s, c| Box::pin(cancel(s, c)))
    },
    Endpoint {
        id: "moveGroup",
        summary: "Move a group to other nodes",
        description: "Each new node joins as a learner, catches up and is promoted. Then the old ones leave, and delete \
                      their replicas. A later move replaces one that has not ended.",
        parameters: &[NUMBER],
        body: &[json::<wire::MoveRequest>()],
        answers: &[
            answer(200, "The group has these voters.", &[json::<wire::Group>()])
                .with(&[shape::VERSION, session::HEADER]),
            answer(202, "The move has begun, and the cluster completes it.", &[json::<wire::Group>()])
                .with(&[shape::VERSION, session::HEADER]),
        ],
        problems: &[Slug::NotFound, Slug::GroupConflict],
        ..administers("POST", "/api/v1/groups/{group}/move", Access::Everything(Role::Admin), |s, c| {
            Box::pin(move_group(s, c))
        })
    },
];

async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    known_members(&state)?;
    let items = describe(&state, &call.caller().grants, &state.services().health.cluster().await.members);
    Ok(shape::json(StatusCode::OK, None, &wire::GroupList { items }))
}

async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    known_members(&state)?;
    Ok(shape::json(StatusCode::OK, None, &find(&state, &call.caller().grants, number(&call)?).await?))
}

async fn split(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (body, example) = (std::mem::take(&mut call.body), r#"{"take":["teams/payments"]}"#);
    let request: wire::SplitRequest = body::json(state.host(), &call.headers, body, example).await?;
    let take = take_of(&request)?;
    if request.dry_run {
        return preview(&state, take).await;
    }
    let (group, revision) = change(&state, call.again(), GroupOp::Prepare(take)).await?;
    let has_ended = state.groups().wait_until(WAIT.get(), |registry| registry.phase(group).is_none()).await;
    let found = find(&state, &call.caller().grants, group).await.map_err(|_| conflict("the split was cancelled"))?;
    let mut response =
        shape::json(if has_ended { StatusCode::CREATED } else { StatusCode::ACCEPTED }, Some(revision), &found);
    response.headers_mut().insert(header::LOCATION, format!("{GROUPS}/{group}").try_into().expect("a path is ASCII"));
    Ok(response)
}

fn take_of(request: &wire::SplitRequest) -> Result<Take, Problem> {
    if request.take.len() > ROUTED_PREFIXES_MAX {
        return Err(Problem::invalid(format!("take has at most {ROUTED_PREFIXES_MAX} namespaces: split by slots")));
    }
    if request.take.is_empty() && request.slots.is_none() {
        return Err(Problem::invalid("say what the new group takes: namespaces in take, or hash slots in slots"));
    }
    let prefixes = request.take.iter().map(|text| Namespace::parse(text)).collect::<Result<_, _>>();
    let slots = request.slots.as_deref().map_or(Some(Slots::default()), Slots::parse);
    Ok(Take {
        prefixes: prefixes.map_err(|error| Problem::invalid(format!("take: {error}")))?,
        slots: slots.ok_or_else(|| Problem::invalid("slots are numbers and ranges from 0 to 255, like 7,128-255"))?,
    })
}

async fn preview(state: &HttpState, take: Take) -> Result<Response, Problem> {
    state.main().catch_up().await?;
    let found = state.services().status.preview(take).await?.map_err(conflict)?;
    let transactions = found.newest.iter().map(|(revision, namespaces)| wire::SplitTransaction {
        revision: revision.to_string(),
        namespaces: namespaces.iter().map(Namespace::to_string).collect(),
    });
    let preview = wire::SplitPreview {
        namespaces: found.namespaces,
        entries: found.entries,
        transaction_count: found.transactions,
        transactions: transactions.collect(),
    };
    Ok(shape::json(StatusCode::OK, None, &preview))
}

async fn cancel(state: HttpState, call: Call) -> Result<Response, Problem> {
    let group = existing(&state, number(&call)?).await?;
    let (_, revision) = change(&state, call, GroupOp::Cancel { group }).await?;
    Ok(shape::empty(StatusCode::NO_CONTENT, Some(revision)))
}

async fn move_group(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (group, body) = (number(&call)?, std::mem::take(&mut call.body));
    let wire::MoveRequest { voters } = body::json(state.host(), &call.headers, body, r#"{"voters":[3,4,5]}"#).await?;
    let target = BTreeSet::from_iter(voters.iter().take(5).copied().map(NodeId));
    if target.len() != voters.len() || ![3, 5].contains(&target.len()) {
        return Err(Problem::invalid("a group has three or five different voters"));
    }
    if existing(&state, group).await? == GroupId::MAIN {
        return Err(conflict("group 0 is on all nodes: change its voters with `confman cluster`"));
    }
    let main = state.api().members().settled_members();
    let main = main.ok_or_else(|| conflict("the members of the cluster are changing: try again"))?;
    let (_, revision) = change(&state, call.again(), GroupOp::Move { group, target, main }).await?;
    let has_ended = state.groups().wait_until(WAIT.get(), |registry| !registry.groups[&group].is_moving()).await;
    let found = find(&state, &call.caller().grants, group).await?;
    Ok(shape::json(if has_ended { StatusCode::OK } else { StatusCode::ACCEPTED }, Some(revision), &found))
}

async fn change(state: &HttpState, call: Call, op: GroupOp) -> Result<(GroupId, LogId), Problem> {
    match write(state, &call.headers, call.context, call.caller, call.query.hop()?, op.into()).await {
        Ok(Applied { revision, outcome: Outcome::GroupChanged(group) }) => Ok((group, revision)),
        Ok(_) => Err(Problem::internal("a change of groups had an outcome of another operation")),
        Err(problem) if problem.slug == Slug::OutcomeUnknown => {
            Err(Problem::new(problem.slug, "the outcome of the change is unknown")
                .rest_advice(": see GET /api/v1/groups, and repeat the request if necessary"))
        }
        Err(problem) => Err(problem),
    }
}

fn number(call: &Call) -> Result<GroupId, Problem> {
    let text = call.param("group");
    let number = text.parse().ok().filter(|_| !text.starts_with('+'));
    number.map(GroupId).ok_or_else(|| Problem::invalid("a group is named by its number, from 0"))
}

/// Fails if the newest registry does not have the group.
async fn existing(state: &HttpState, group: GroupId) -> Result<GroupId, Problem> {
    state.main().catch_up().await?;
    let registry = state.groups().registry();
    if registry.has(group) || registry.phase(group).is_some() { Ok(group) } else { Err(absent(group)) }
}

async fn find(state: &HttpState, grants: &Grants, group: GroupId) -> Result<wire::Group, Problem> {
    if group > state.groups().registry().last_group {
        // The split may have begun a moment ago. Without a quorum, this node shows what it knows.
        state.main().catch_up().await.ok();
    }
    let all = describe(state, grants, &state.services().health.cluster().await.members);
    all.into_iter().find(|found| found.group == group.0).ok_or_else(|| absent(group))
}

fn absent(group: GroupId) -> Problem {
    Problem::new(Slug::NotFound, format!("there is no group {group}")).rest_advice(": see GET /api/v1/groups")
}

fn conflict(detail: impl Into<String>) -> Problem {
    Problem::new(Slug::GroupConflict, detail)
}

/// All groups, with the prefixes that these grants allow to read.
pub(crate) fn describe(state: &HttpState, grants: &Grants, members: &[MemberView]) -> Vec<wire::Group> {
    let numbers = |nodes: &BTreeSet<NodeId>| nodes.iter().map(|node| node.0).collect();
    let of_wire = |view: GroupView| wire::Group {
        group: view.group.0,
        state: match (&view.phase, &view.target) {
            (Some(Phase::Preparing), _) => "preparing",
            (Some(Phase::Switched(_)), _) => "starting",
            (Some(Phase::Sweeping { .. }), _) => "cleaning",
            (None, Some(_)) => "moving",
            (None, None) => "active",
        }
        .to_owned(),
        prefixes: view
            .routes
            .prefixes
            .iter()
            .filter(|it| grants.allow(Role::Reader, it))
            .map(Namespace::to_string)
            .collect(),
        slots: view.routes.slots.to_string(),
        split_at: view.birth.map(|birth| birth.to_string()),
        voters: numbers(&view.voters),
        learners: numbers(&view.learners),
        target: view.target.as_ref().map(numbers),
        leader: view.leader.map(|leader| leader.0),
        applied: view.applied.map(|applied| applied.to_string()),
        down: numbers(&view.down),
    };
    state.services().health.describe(members).into_iter().map(of_wire).collect()
}
