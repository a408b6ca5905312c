//! Hooks: receivers of audit events.

use std::time::Duration;

use axum::http::{StatusCode, Uri};
use axum::response::Response;

use super::resources::{self, Served};
use crate::api::Found;
use crate::base::VersionVector;
use crate::base::limits::limits;
use crate::hooks;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, administers, answer, json, reads};
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::response::problem::Problem;
use crate::http::response::shape;
use crate::model::{
    Action, ApiKeyName, Attempt, EventFilter, Grants, Hook, HookFormat, HookSecret, HookUrl, Namespace, Record, Role,
    key_matches,
};
use crate::wire::{self, HookResponse, ResourceList, SetHookRequest, Slug};

const HOOK: &str = "/api/v1/hooks/{name}";
const MANAGES: Access = Access::Somewhere(Role::Admin);
limits! {
    URL_BYTES_MAX: usize = 2008;
    ACTIONS_MAX: usize = 64;
    /// How long a new hook waits for the addresses of its receiver. Each call checks them again.
    RESOLVE_WAIT: Duration = Duration::from_secs(2);
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listHooks",
        summary: "List the hooks",
        description: "Those on whose namespaces the key has the role admin, by name.",
        parameters: &[LIMIT, CURSOR],
        answers: &[answer(200, "A page.", &[json::<ResourceList<wire::Hook>>()])],
        problems: &[Slug::InvalidCursor],
        // The URL of a hook may be a credential.
        discloses: true,
        ..reads("/api/v1/hooks", MANAGES, |s, c| Box::pin(resources::list::<Hook>(s, c)))
    },
    Endpoint {
        id: "getHook",
        summary: "Get a hook",
        description: "With its position, its lag and the last responses of its receiver.",
        answers: &[answer(200, "The hook.", &[json::<wire::Hook>()])],
        problems: &[Slug::NotFound],
        discloses: true,
        ..reads(HOOK, MANAGES, |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "setHook",
        summary: "Set a hook",
        description: "A new hook gets all audit events from now on, at least once and in the order of their group. A hook \
                      that is set again keeps its secret and its position, and resumes if it was paused.",
        body: &[json::<SetHookRequest>()],
        answers: &[
            answer(200, "The hook was replaced.", &[json::<wire::Hook>()]).with(&[shape::VERSION]),
            answer(201, "The hook, with its secret.", &[json::<wire::Hook>()]).with(&[shape::VERSION]),
        ],
        problems: &[Slug::HookNotAllowed, Slug::QuotaExceeded, Slug::UpgradeInProgress],
        discloses: true,
        ..administers("PUT", HOOK, MANAGES, |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deleteHook",
        summary: "Delete a hook",
        description: "Events that wait for delivery are not sent.",
        answers: &[answer(204, "The hook was deleted.", &[]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound, Slug::UpgradeInProgress],
        ..administers("DELETE", HOOK, MANAGES, |s, c| Box::pin(resources::delete::<Hook>(s, c)))
    },
    Endpoint {
        id: "testHook",
        summary: "Send a test message",
        description: "This node sends one signed message of the type `hook.test`, without events.",
        answers: &[answer(200, "What the receiver has responded.", &[json::<HookResponse>()])],
        problems: &[Slug::NotFound],
        ..administers("POST", "/api/v1/hooks/{name}/test", MANAGES, |s, c| Box::pin(test(s, c)))
    },
];

impl Served for Hook {
    type Wire = wire::Hook;

    fn name(call: &Call) -> Result<String, Problem> {
        let rule = "the name of a hook is a letter or digit, followed by up to 63 of A-Z a-z 0-9 . _ @ -";
        ApiKeyName::parse(call.param("name")).map(|name| name.to_string()).map_err(|_| Problem::invalid(rule))
    }

    fn show(state: &HttpState, _: &Grants, found: Found) -> Option<wire::Hook> {
        if let Found::Record(record) = found { Some(of_wire(state, record)) } else { None }
    }
}

async fn get(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (version, record) = resources::record::<Hook>(&state, &mut call).await?;
    let lag = state.groups().hook_lag(&record.body()).await.ok();
    Ok(shape::json(StatusCode::OK, version, &wire::Hook { lag, ..of_wire(&state, record) }))
}

async fn put(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (body, example) =
        (std::mem::take(&mut call.body), r#"{"url":"https://ci.example.org/confman","namespace":"a"}"#);
    Hook::name(&call)?;
    let SetHookRequest { url, namespace, actions, format, values } =
        body::json(state.host(), &call.headers, body, example).await?;
    let namespace = namespace.as_deref().map(Namespace::parse).transpose();
    let namespace = namespace.map_err(|error| Problem::invalid(error.to_string()))?;
    call.caller().require(Role::Admin, namespace.as_ref())?;
    if actions.len() > ACTIONS_MAX.get() {
        return Err(Problem::invalid(format!(
            "a hook has at most {} actions: use patterns like change.*",
            ACTIONS_MAX.get()
        )));
    }
    let is_known = |pattern: &str| pattern.len() <= 64 && Action::names().any(|name| key_matches(pattern, name));
    if let Some(unknown) = actions.iter().find(|pattern| !is_known(pattern)) {
        let all = Vec::from_iter(Action::names()).join(", ");
        return Err(Problem::invalid(format!(
            "unknown action {unknown:?}: use a pattern like change.*, or one of {all}"
        )));
    }
    check_url(&state, &url).await?;
    resources::require_level(&state).await?;
    let hook = Hook {
        url: HookUrl(url),
        filter: EventFilter { namespace: namespace.clone(), actions: actions.into_iter().collect() },
        format: if format == wire::HookFormat::Slack { HookFormat::Slack } else { HookFormat::Json },
        has_values: values,
        secret: HookSecret(state.random_secret()),
        nonce: u128::from_be_bytes(*state.random_secret().first_chunk().expect("it has 32 bytes")),
        positions: state.groups().heads().await?,
        attempts: Vec::new(),
    };
    let (status, record) = resources::set(&state, call, namespace, &hook).await?;
    // A hook that was replaced has its old secret.
    let secret = (status == StatusCode::CREATED).then(|| hooks::secret_text(&hook.secret));
    Ok(shape::json(status, Some(record.revision), &wire::Hook { secret, ..of_wire(&state, record) }))
}

/// No error quotes the URL, because it may be a credential.
async fn check_url(state: &HttpState, url: &str) -> Result<(), Problem> {
    let is_plain = url.len() <= URL_BYTES_MAX.get() && url.bytes().all(|byte| byte.is_ascii_graphic());
    let is_valid = url.parse::<Uri>().is_ok_and(|uri| {
        let host = uri.host().unwrap_or_default();
        let port = uri.port_u16().map_or(String::new(), |port| format!(":{port}"));
        !host.is_empty() && uri.authority().is_some_and(|authority| authority.as_str() == format!("{host}{port}"))
    });
    if !is_plain || !is_valid || !(url.starts_with("http://") || url.starts_with("https://")) {
        return Err(Problem::invalid(
            "url is an http:// or https:// URL of up to 2000 characters, without a user name",
        ));
    }
    let refuse =
        |why: &str| Problem::new(Slug::HookNotAllowed, format!("nothing was written: {why}. Ask the operator"));
    let (host, receivers) = (state.host(), state.groups().receivers().ok_or_else(|| refuse(hooks::OFF))?);
    let allowed = host.until(host.clock.now().after(RESOLVE_WAIT.get()), receivers.allows(url)).await;
    allowed.unwrap_or(Ok(())).map_err(|why| refuse(&why))
}

async fn test(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    body::none(std::mem::take(&mut call.body), "the message is always the same").await?;
    call.wanted.linearizable = true;
    let (version, record) = resources::record::<Hook>(&state, &mut call).await?;
    let (receivers, hook) = (state.groups().receivers(), record.body());
    let (attempt, _) = hooks::send(state.host(), receivers, &hook, version.unwrap_or_default(), Vec::new()).await;
    Ok(shape::json(StatusCode::OK, None, &response(attempt)))
}

fn response(attempt: Attempt) -> HookResponse {
    HookResponse {
        timestamp: attempt.at.to_string(),
        revision: attempt.revision.to_string(),
        delivered: attempt.is_delivered(),
        status: attempt.result.as_ref().ok().copied(),
        error: attempt.result.err(),
    }
}

fn of_wire(state: &HttpState, record: Record) -> wire::Hook {
    let (hook, registry): (Hook, _) = (record.body(), state.groups().registry());
    let positions = hook.positions.iter().map(|(group, position)| registry.to_token(*group, *position));
    wire::Hook {
        paused: Hook::is_paused(&record, state.groups().restored()),
        name: record.id.name,
        position: VersionVector::from_iter(positions).to_string(),
        url: hook.url.0,
        namespace: hook.filter.namespace.map(|namespace| namespace.to_string()),
        actions: hook.filter.actions.into_iter().collect(),
        format: if hook.format == HookFormat::Slack { wire::HookFormat::Slack } else { wire::HookFormat::Json },
        values: hook.has_values,
        secret: None,
        lag: None,
        responses: hook.attempts.into_iter().rev().map(response).collect(),
        updated_at: record.updated_at.to_string(),
        updated_by: record.updated_by,
        revision: record.revision.to_string(),
    }
}
