//! Finds the Raft group of a read, and calls its handler once that group is new enough.

use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use confman_core::base::GroupId;
use confman_core::base::limits::limits;
use confman_core::model::Namespace;
use confman_core::wire::Slug;
use confman_service::replica::{Age, Freshness};
use confman_service::routing::Wanted;

use super::admit::Call;
use super::query::Query;
use super::{consistency, relay};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Effect, Endpoint};
use crate::http::response::problem::Problem;
use crate::http::response::stale;
use crate::http::rest::diff::AGAINST;
use crate::http::rest::watch::WATCH;

/// The parameters with which a read asks for an earlier state.
const OF_THE_PAST: [&str; 4] = ["at", "from", "to", "cursor"];

limits! {
    /// How often a read of the current state begins, if the history loses its revision each time.
    ATTEMPTS_MAX: usize = 3;
}

/// Whether the endpoint reads one namespace, in the group that has it.
pub(super) fn is_routed(endpoint: &Endpoint) -> bool {
    endpoint.effect == Effect::Read && matches!(endpoint.access, Access::Namespace(_)) && !endpoint.spans_groups
}

/// What a replica of a group must have applied.
pub(crate) fn freshness<'a>(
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

/// Serves a read.
pub(crate) async fn serve(
    endpoint: &Endpoint,
    state: &HttpState,
    mut call: Call,
    redirect: bool,
) -> Result<Response, Problem> {
    // The report of a poll must arrive before any wait, and its body cannot be read twice.
    if !endpoint.body.is_empty() {
        let (query, context) = (call.query.clone(), call.context.clone());
        return consistency::or_redirect(
            state,
            (endpoint.handler)(state.clone(), call).await,
            redirect,
            &query,
            &context,
        );
    }
    let (groups, asked) = (state.groups(), &mut call);
    let outcome = match groups.learn(&asked.wanted.versions, asked.wanted.timeout).await {
        Err(error) => Err(error.into()),
        // A watch follows splits by itself.
        Ok(()) if endpoint.path == WATCH => route(endpoint, state, asked.again(), redirect).await,
        Ok(()) => route_until_stable(endpoint, state, asked, redirect).await,
    };
    // These tell something about the state without a read of the reader: a refusal, and members, groups or API keys.
    if outcome.is_err() || !(is_routed(endpoint) || endpoint.spans_groups) {
        call.reader(state).confirm_after_read()?;
    }
    outcome
}

/// A read of the current state can take several steps at one revision. It starts again if the history has lost that
/// revision meanwhile, and any read does after a split. All attempts share one timeout.
async fn route_until_stable(
    endpoint: &Endpoint,
    state: &HttpState,
    call: &mut Call,
    redirect: bool,
) -> Result<Response, Problem> {
    let began = state.host().clock.now();
    let mut attempts = 0;
    loop {
        attempts += 1;
        let asked = &mut *call;
        let attempt = move || {
            let mut call = asked.again();
            call.wanted = state.groups().with_time_left(&call.wanted, began);
            route(endpoint, state, call, redirect)
        };
        let outcome = state.groups().between_splits(attempt).await;
        let is_lost = match &outcome {
            Ok(relayed) => relayed.status() == StatusCode::GONE,
            Err(problem) => problem.slug == Slug::Compacted,
        };
        if !is_lost || attempts >= ATTEMPTS_MAX.get() || OF_THE_PAST.iter().any(|name| call.query.get(name).is_some()) {
            return outcome;
        }
    }
}

async fn route(endpoint: &Endpoint, state: &HttpState, mut call: Call, redirect: bool) -> Result<Response, Problem> {
    let groups = state.groups();
    let began = state.host().clock.now();
    if endpoint.spans_groups || call.query.get(AGAINST).is_some() {
        // With one group, one round with its quorum serves all steps of the read. Otherwise the handler asks each quorum.
        let asks_once = call.wanted.linearizable && groups.splits() == 0 && endpoint.path != WATCH;
        let of_main = freshness(endpoint, &call.headers, &call.query, &call.wanted, GroupId::MAIN)?;
        let of_main = Freshness { linearizable: asks_once || call.reader(state).needs_newest_keys(), ..of_main };
        consistency::reach(state, &of_main, redirect, &call.query, &call.context).await?;
        call.wanted = groups.with_time_left(&call.wanted, began);
        let (query, context) = (call.query.clone(), call.context.clone());
        let dated = dated_groups(endpoint, state, &call);
        if asks_once && groups.splits() == 0 {
            call.wanted.linearizable = false;
        }
        let (outcome, age) = state.services().contacts.with_age(&dated, (endpoint.handler)(state.clone(), call)).await;
        let outcome = stale::mark(outcome, age);
        return consistency::or_redirect(state, outcome, redirect, &query, &context);
    }
    if !is_routed(endpoint) {
        return on_replica(endpoint, state.clone(), call, redirect).await;
    }
    let group = groups.group_of(&call.namespace()?);
    if group == GroupId::MAIN {
        return on_replica(endpoint, state.clone(), call, redirect).await;
    }
    let of_main = call.reader(state).of_main(group);
    consistency::reach(state, &of_main, redirect, &call.query, &call.context).await?;
    call.wanted = groups.with_time_left(&call.wanted, began);
    match groups.local(group) {
        Some(replica) => on_replica(endpoint, state.on_replica(replica), call, redirect).await,
        None => Box::pin(relay::send(state, group, call)).await,
    }
}

/// The groups whose age is that of a read over several groups.
fn dated_groups(endpoint: &Endpoint, state: &HttpState, call: &Call) -> Vec<GroupId> {
    let groups = state.groups();
    // A watch has its age when it responds.
    if call.wanted.linearizable || endpoint.path == WATCH {
        return Vec::new();
    }
    match call.query.get(AGAINST) {
        Some(other) => {
            let both = call.namespace().into_iter().chain(Namespace::parse(other));
            both.map(|namespace| groups.group_of(&namespace)).collect()
        }
        None => groups.listed_groups("", &call.caller().grants),
    }
}

/// Serves a read from the replica of `state`.
pub(crate) async fn on_replica(
    endpoint: &Endpoint,
    state: HttpState,
    mut call: Call,
    redirect: bool,
) -> Result<Response, Problem> {
    let freshness = freshness(endpoint, &call.headers, &call.query, &call.wanted, state.api().identity().group)?;
    let began = state.host().clock.now();
    consistency::reach(&state, &freshness, redirect, &call.query, &call.context).await?;
    if !is_routed(endpoint) {
        // Its handler may ask the leader again.
        call.wanted = state.groups().with_time_left(&call.wanted, began);
    }
    let age = if freshness.linearizable { Age::default() } else { state.api().age() };
    call.is_routed = is_routed(endpoint);
    stale::mark((endpoint.handler)(state, call).await, age)
}
