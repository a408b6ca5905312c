//! How to sign in, and who has signed in.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::limits::PAGE_ITEMS_MAX;
use confman_core::model::Role;
use confman_core::wire::{self, NamesRequest, SignIn};
use confman_service::features::Proof;

use super::access;
use super::grant_forms::{roles, secrets};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, answer, json, local};
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getMe",
        summary: "Show who you are",
        description: "The principal and the grants of the API key, the certificate or the token of this request. A token \
                      without grants is 403.",
        answers: &[answer(200, "The caller.", &[json::<wire::Identity>()])],
        ..local("GET", "/api/v1/me", Access::Anyone, |s, c| Box::pin(me(s, c)))
    },
    Endpoint {
        id: "findNames",
        summary: "Find the readable names of principals",
        description: "Each is from the token with which the principal has last written. It changes nothing.",
        body: &[json::<NamesRequest>()],
        answers: &[answer(200, "The names that this node knows.", &[json::<wire::Names>()])],
        ..local("POST", "/api/v1/names", Access::Somewhere(Role::Reader), |s, c| Box::pin(names(s, c)))
    },
    Endpoint {
        id: "getSignIn",
        summary: "Show how to sign in",
        description: "The identity provider for people, if `auth.oidc.clientId` is set. API keys are always accepted.",
        answers: &[answer(200, "The ways to sign in.", &[json::<SignIn>()])],
        ..local("GET", "/api/v1/sign-in", Access::Open, |s, _| Box::pin(sign_in(s)))
    },
];

async fn me(state: HttpState, call: Call) -> Result<Response, Problem> {
    let caller = call.caller();
    let mut me = wire::Identity {
        principal: caller.principal.clone(),
        grants: roles(&caller.rights),
        secrets: secrets(&caller.rights),
        ..wire::Identity::default()
    };
    match &caller.proof {
        Proof::KeyInFile { name, .. } => me.key = Some(name.clone()),
        Proof::KeyInCluster { name, .. } => me.key = Some(name.to_string()),
        Proof::Token(session) => {
            let (person, rights) = (session.person(), state.main().rights_of(session));
            me.name = person.name.clone();
            me.sources.extend(rights.of_cluster.iter().map(|named| access::of_cluster_grant(named)));
            me.sources.extend(person.file_grants.iter().map(|section| access::of_file_grant(&person.issuer, section)));
            me.ignored_grants = rights.ignored;
        }
    }
    Ok(shape::json(StatusCode::OK, None, &me))
}

async fn names(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let asked: NamesRequest = body::json(state.host(), &call.headers, body, r#"{"principals":["oidc:1"]}"#).await?;
    if asked.principals.len() > PAGE_ITEMS_MAX {
        return Err(Problem::invalid(format!("a request has at most {PAGE_ITEMS_MAX} principals")));
    }
    let keys = state.api().api_keys()?.value;
    let mut found = wire::Names::default();
    for principal in asked.principals {
        if let Some(name) = keys.people().name_of(&principal) {
            found.names.insert(principal, name.to_owned());
        }
    }
    Ok(shape::json(StatusCode::OK, None, &found))
}

async fn sign_in(state: HttpState) -> Result<Response, Problem> {
    let identity_provider = state.identity_provider().and_then(|provider| {
        let (config, sign_in) = (provider.config(), state.sign_in()?);
        Some(wire::IdentityProvider {
            issuer: config.issuer.clone(),
            audience: config.audience.clone(),
            client_id: sign_in.client_id.clone(),
            scope: sign_in.scope.clone(),
        })
    });
    let send_audience = state.sign_in().and_then(|it| it.sends_audience.then_some(true));
    Ok(shape::json(StatusCode::OK, None, &SignIn { identity_provider, send_audience }))
}
