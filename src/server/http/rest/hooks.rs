//! Hooks: receivers of audit events.

use std::time::Duration;

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::limits::limits;
use confman_core::base::{HttpUrl, VersionVector};
use confman_core::config::parse_duration;
use confman_core::model::{
    Action, ApiKeyName, Attempt, EventFilter, Grants, Hook, HookFormat, HookSecret, HookUrl, Namespace, Op, Outcome,
    Record, Role, SigningSecret, key_matches,
};
use confman_core::wire::{
    self, HookResponse, ResourceList, RotateHookRequest, SetHookRequest, SkipMessageRequest, Slug,
};
use confman_service::features::hooks;
use confman_service::features::hooks::Message;
use confman_service::replica::Keys;
use confman_service::routing::Found;

use super::resources::{self, Served};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, administers, answer, json, reads};
use crate::http::request::admit::Call;
use crate::http::request::auth::Authorize;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::request::write::{refused, write};
use crate::http::response::problem::Problem;
use crate::http::response::shape;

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
        answers: &[answer(200, "The hook.", &[json::<wire::Hook>()]).with(&[shape::ETAG])],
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
        problems: &[Slug::HookNotAllowed, Slug::QuotaExceeded, Slug::SecretUnavailable],
        discloses: true,
        has_etag: true,
        ..administers("PUT", HOOK, MANAGES, |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deleteHook",
        summary: "Delete a hook",
        description: "Events that wait for delivery are not sent. The receiver gets only `hook.delete`.",
        answers: &[answer(204, "The hook was deleted.", &[]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound],
        has_etag: true,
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
    Endpoint {
        id: "skipHookMessage",
        summary: "Skip a message that fails",
        description: "The hook continues with the next revision. 412 if the message has not failed, or no longer waits.",
        body: &[json::<SkipMessageRequest>()],
        answers: &[answer(200, "The hook at its new position.", &[json::<wire::Hook>()]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound, Slug::PreconditionFailed],
        discloses: true,
        ..administers("POST", "/api/v1/hooks/{name}/skip", MANAGES, |s, c| Box::pin(skip(s, c)))
    },
    Endpoint {
        id: "rotateHookSecret",
        summary: "Give a hook a new signing secret",
        description: "For some time, each message has two signatures, so the receiver can change its secret at any moment.",
        body: &[json::<RotateHookRequest>()],
        answers: &[answer(200, "The hook, with its new secret.", &[json::<wire::Hook>()]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound, Slug::SecretUnavailable],
        discloses: true,
        ..administers("POST", "/api/v1/hooks/{name}/rotate", MANAGES, |s, c| Box::pin(rotate(s, c)))
    },
];

impl Served for Hook {
    type Wire = wire::Hook;

    fn name(call: &Call) -> Result<String, Problem> {
        let rule = "the name of a hook is a letter or digit, followed by up to 63 of A-Z a-z 0-9 . _ @ -";
        ApiKeyName::parse(call.param("name")).map(|name| name.to_string()).map_err(|_| Problem::invalid(rule))
    }

    fn show(state: &HttpState, keys: &Keys, _: &Grants, found: Found) -> Option<wire::Hook> {
        if let Found::Record(record) = found { Some(of_wire(state, keys, record)) } else { None }
    }
}

async fn get(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (version, record) = resources::record::<Hook>(&state, &mut call).await?;
    let (hook, revision, mut shown) = (record.body(), record.revision, shown(&state, record, None).await);
    shown.lag = state.services().hooks.lag_in_all_groups(&hook, shown.effective.is_some()).await.ok();
    Ok(resources::tagged(shape::json(StatusCode::OK, version, &shown), revision))
}

async fn put(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (body, example) =
        (std::mem::take(&mut call.body), r#"{"url":"https://ci.example.org/confman","namespace":"a"}"#);
    let (name, hop) = (Hook::name(&call)?, call.query.hop()?);
    let SetHookRequest { url, namespace, actions, format, values, effective, .. } =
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
    let secret = HookSecret(state.random_secret());
    let mut hook = Hook {
        url: HookUrl(url),
        filter: EventFilter { namespace: namespace.clone(), actions: actions.into_iter().collect() },
        format: match format {
            wire::HookFormat::Json => HookFormat::Json,
            wire::HookFormat::Slack => HookFormat::Slack,
        },
        has_values: values,
        secret,
        nonce: u128::from_be_bytes(*state.random_secret().first_chunk().expect("it has 32 bytes")),
        positions: state.services().hooks.heads().await?,
        attempts: Vec::new(),
        sealed_url: None,
        secrets: Vec::new(),
        overlap_until: None,
        is_effective: effective,
    };
    let sealer = state.services().hook_credentials.hook_sealer(&call.context.request_id).await;
    if let Some(sealer) = sealer.map_err(|error| refused(error, call.caller(), &call.headers, &call.context, hop))? {
        let url = sealer.text(&name, &hook.url.0);
        hook.seal(url, vec![sealer.secret(&name, SigningSecret::Plain(secret))]);
    }
    let op = Op::set_resource(&name, namespace, &hook);
    let (status, record) =
        resources::was_set::<Hook>(write(&state, &call.headers, call.context, call.caller, hop, op).await?)?;
    // A hook that was replaced has its old secret.
    let (revision, secret) = (record.revision, (status == StatusCode::CREATED).then_some(secret));
    Ok(resources::tagged(shape::json(status, Some(revision), &shown(&state, record, secret).await), revision))
}

async fn skip(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (hook, body) = (Hook::name(&call)?, std::mem::take(&mut call.body));
    let SkipMessageRequest { revision, .. } =
        body::json(state.host(), &call.headers, body, r#"{"revision":"5:42"}"#).await?;
    let revision = revision.map(|text| text.parse()).transpose();
    let revision = revision.map_err(|_| Problem::invalid("revision is that of a response of the hook, like 5:42"))?;
    change(&state, call, Op::SkipMessage { hook, revision }, None).await
}

async fn rotate(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (hook, body, hop) = (Hook::name(&call)?, std::mem::take(&mut call.body), call.query.hop()?);
    let RotateHookRequest { keep_old, .. } =
        body::json(state.host(), &call.headers, body, r#"{"keepOld":"24h"}"#).await?;
    let keep_old = parse_duration(keep_old.as_deref().unwrap_or("24h"));
    let keep_old = keep_old.ok_or_else(|| Problem::invalid("keepOld is a number and a unit: 30m, 24h, 7d"))?;
    let (plain, sealer) = (
        HookSecret(state.random_secret()),
        state.services().hook_credentials.hook_sealer(&call.context.request_id).await,
    );
    let secret = match sealer.map_err(|error| refused(error, call.caller(), &call.headers, &call.context, hop))? {
        Some(sealer) => sealer.secret(&hook, SigningSecret::Plain(plain)),
        None => SigningSecret::Plain(plain),
    };
    change(&state, call, Op::RotateHook { hook, secret, keep_old }, Some(plain)).await
}

async fn change(state: &HttpState, call: Call, op: Op, secret: Option<HookSecret>) -> Result<Response, Problem> {
    let applied = write(state, &call.headers, call.context, call.caller, call.query.hop()?, op).await?;
    let version = Some(applied.revision);
    match applied.outcome {
        Outcome::ResourceSet { record, .. } => {
            Ok(shape::json(StatusCode::OK, version, &shown(state, *record, secret).await))
        }
        Outcome::NoSuchRevision => {
            let detail =
                "nothing was skipped: no such message has failed and still waits. See the responses of the hook";
            Err(Problem::new(Slug::PreconditionFailed, detail).version(version))
        }
        _ => Err(resources::absent::<Hook>(version)),
    }
}

/// No error quotes the URL, because it may be a credential.
async fn check_url(state: &HttpState, url: &str) -> Result<(), Problem> {
    let is_plain = url.len() <= URL_BYTES_MAX.get() && url.bytes().all(|byte| byte.is_ascii_graphic());
    if !is_plain || HttpUrl::parse(url).is_none() {
        return Err(Problem::invalid(
            "url is an http:// or https:// URL of up to 2000 characters, without a user name",
        ));
    }
    let refuse =
        |why: &str| Problem::new(Slug::HookNotAllowed, format!("nothing was written: {why}. Ask the operator"));
    let (host, receivers) = (state.host(), state.services().hooks.receivers().ok_or_else(|| refuse(hooks::OFF))?);
    let allowed = host.until(host.clock.now().after(RESOLVE_WAIT.get()), receivers.allows(url)).await;
    allowed.unwrap_or(Ok(())).map_err(|why| refuse(&why))
}

async fn test(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    body::none(std::mem::take(&mut call.body), "the message is always the same").await?;
    call.wanted.linearizable = true;
    let (version, record) = resources::record::<Hook>(&state, &mut call).await?;
    let (receivers, hook) =
        (state.services().hooks.receivers(), state.services().hook_credentials.open_hook(&record).await);
    let message = Message { revision: version.unwrap_or_default(), ..Message::default() };
    let (attempt, _) = hooks::send_message(state.host(), receivers, hook, message).await;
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

async fn shown(state: &HttpState, record: Record, secret: Option<HookSecret>) -> wire::Hook {
    let mut shown = of_wire(state, &state.main().vault().current_keys().await.unwrap_or(Keys::Unused), record);
    shown.secret = secret.as_ref().map(hooks::secret_text);
    shown
}

fn of_wire(state: &HttpState, keys: &Keys, record: Record) -> wire::Hook {
    let hook: Hook = record.body();
    let registry = state.groups().registry();
    // A client that sends this back is refused, because of the spaces.
    let url = keys.hook_url(&record).map_or_else(|why| format!("{} (unreadable: {why})", hook.url.0), |url| url.0);
    let positions = hook.positions.iter().map(|(group, position)| registry.to_token(*group, *position));
    wire::Hook {
        paused: Hook::is_paused(&record, state.services().hooks.restored()),
        name: record.id.name,
        position: VersionVector::from_iter(positions).to_string(),
        url,
        namespace: hook.filter.namespace.map(|namespace| namespace.to_string()),
        actions: hook.filter.actions.into_iter().collect(),
        format: match hook.format {
            HookFormat::Json => wire::HookFormat::Json,
            HookFormat::Slack => wire::HookFormat::Slack,
        },
        values: hook.has_values,
        secret: None,
        lag: None,
        responses: hook.attempts.into_iter().rev().map(response).collect(),
        updated_at: record.updated_at.to_string(),
        updated_by: record.updated_by,
        revision: record.revision.to_string(),
        effective: hook.is_effective,
    }
}
