//! How to sign in, and who has signed in.

use axum::http::StatusCode;
use axum::response::Response;

use super::api_keys;
use crate::api::Proof;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, answer, json, local};
use crate::http::request::admit::Call;
use crate::http::response::problem::Problem;
use crate::http::response::shape;
use crate::model::Role;
use crate::wire;

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getMe",
        summary: "Show who you are",
        description: "The principal and the grants of the API key, the certificate or the token of this request.",
        answers: &[answer(200, "The caller.", &[json::<wire::Me>()])],
        ..local("GET", "/api/v1/me", Access::Somewhere(Role::Reader), |_, c| Box::pin(me(c)))
    },
    Endpoint {
        id: "getSignIn",
        summary: "Show how to sign in",
        description: "The identity provider for browsers, if `auth.oidc.clientId` is set. API keys are always accepted.",
        answers: &[answer(200, "The ways to sign in.", &[json::<SignIn>()])],
        ..local("GET", "/api/v1/sign-in", Access::Open, |s, _| Box::pin(sign_in(s)))
    },
];

/// How a browser can sign in, besides with an API key.
// `wire::SignIn` is released, and cannot get a field.
#[derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase")]
struct SignIn {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    identity_provider: Option<wire::IdentityProvider>,
    /// True if the authorization request needs the parameter `audience`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    send_audience: Option<bool>,
}

async fn me(call: Call) -> Result<Response, Problem> {
    let caller = call.caller();
    let key = match &caller.proof {
        Proof::KeyInFile { name, .. } => Some(name.clone()),
        Proof::KeyInCluster { name, .. } => Some(name.to_string()),
        Proof::Token(_) => None,
    };
    let secrets = caller.rights.secrets().map(str::to_owned).collect();
    let me = wire::Me { principal: caller.principal.clone(), key, grants: api_keys::roles(&caller.grants), secrets };
    Ok(shape::json(StatusCode::OK, None, &me))
}

async fn sign_in(state: HttpState) -> Result<Response, Problem> {
    let identity_provider = state.identity_provider().and_then(|provider| {
        let (config, sign_in) = (provider.config(), state.interfaces().sign_in.as_ref()?);
        Some(wire::IdentityProvider {
            issuer: config.issuer.clone(),
            audience: config.audience.clone(),
            client_id: sign_in.client_id.clone(),
            scope: sign_in.scope.clone(),
        })
    });
    let send_audience = state.interfaces().sign_in.as_ref().and_then(|it| it.sends_audience.then_some(true));
    Ok(shape::json(StatusCode::OK, None, &SignIn { identity_provider, send_audience }))
}
