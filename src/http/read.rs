//! Finds the Raft group of a read, and calls its handler once that group is new enough.

use axum::http::HeaderMap;
use axum::response::Response;

use super::admit::Call;
use super::auth::Proof;
use super::endpoint::{Access, Effect, Endpoint};
use super::problem::Problem;
use super::query::Query;
use super::watch::WATCH;
use super::{HttpState, consistency, relay};
use crate::api::{Freshness, Wanted};
use crate::base::GroupId;

/// Whether the endpoint reads one namespace, in the group that has it.
pub(super) fn is_routed(endpoint: &Endpoint) -> bool {
    endpoint.effect == Effect::Read && matches!(endpoint.access, Access::Namespace(_)) && !endpoint.spans_groups
}

/// What a replica of a group must have applied.
pub(super) fn freshness<'a>(
    endpoint: &Endpoint,
    headers: &HeaderMap,
    query: &'a Query,
    wanted: &Wanted,
    group: GroupId,
) -> Result<Freshness<'a>, Problem> {
    let mut freshness = Freshness { cursor: query.get("cursor"), ..wanted.of(group) };
    for needs in endpoint.parameters.iter().filter_map(|parameter| parameter.needs) {
        needs(headers, query, group, &mut freshness)?;
    }
    Ok(freshness)
}

/// Serves a read. It is repeated if a split was applied in the meantime, because it may have seen sealed rows.
pub(super) async fn serve(
    endpoint: &Endpoint,
    state: &HttpState,
    call: Call,
    redirect: bool,
) -> Result<Response, Problem> {
    let groups = state.groups();
    groups.learn(&call.wanted.versions, call.wanted.timeout).await?;
    loop {
        let splits = groups.splits();
        let outcome = if splits == 0 {
            on_replica(endpoint, state.clone(), call.again(), redirect).await
        } else {
            Box::pin(route(endpoint, state, call.again(), redirect)).await
        };
        // A watch follows splits by itself.
        if groups.splits() == splits || endpoint.path == WATCH {
            return outcome;
        }
    }
}

async fn route(endpoint: &Endpoint, state: &HttpState, call: Call, redirect: bool) -> Result<Response, Problem> {
    let groups = state.groups();
    let group = if is_routed(endpoint) { groups.registry().routes.group_of(&call.namespace()?) } else { GroupId::MAIN };
    if group == GroupId::MAIN && !endpoint.spans_groups {
        return on_replica(endpoint, state.clone(), call, redirect).await;
    }
    // The routes and the API keys are in group 0. So is a version from before the split, which a restore may have lost.
    let Wanted { versions, timeout, linearizable } = &call.wanted;
    let has_cluster_key = call.caller.as_ref().is_some_and(|caller| matches!(caller.proof, Proof::KeyInCluster { .. }));
    let needs_main = has_cluster_key || endpoint.spans_groups || versions.get(group).is_none();
    let of_main = Freshness {
        min_version: versions.get(GroupId::MAIN).filter(|_| needs_main),
        linearizable: *linearizable && has_cluster_key,
        timeout: *timeout,
        ..Freshness::default()
    };
    consistency::reach(state, &of_main, redirect, &call.query, &call.context).await?;
    match groups.local(group) {
        _ if endpoint.spans_groups => (endpoint.handler)(state.clone(), call).await,
        Some(replica) => on_replica(endpoint, state.on_replica(replica), call, redirect).await,
        None => relay::send(state, group, call).await,
    }
}

/// Serves a read from the replica of `state`.
pub(super) async fn on_replica(
    endpoint: &Endpoint,
    state: HttpState,
    call: Call,
    redirect: bool,
) -> Result<Response, Problem> {
    let freshness = freshness(endpoint, &call.headers, &call.query, &call.wanted, state.api().identity().group)?;
    consistency::reach(&state, &freshness, redirect, &call.query, &call.context).await?;
    (endpoint.handler)(state, call).await
}
