//! The API keys of the cluster. Who asks sees and changes only keys whose grants all lie within its own.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::LogId;
use confman_core::config::parse_duration;
use confman_core::model::{ApiKeyName, ApiKeyState, Applied, Grants, NewApiKey, Op, Outcome, Role};
use confman_core::wire::{self, ApiKeyList, ApiKeySecret, KeyLeftovers, RotateApiKeyRequest, Slug};

use super::grant_forms::{parse_expiry, parse_grants, roles};
use super::key_leftovers;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, administers, answer, json, reads};
use crate::http::request::admit::Call;
use crate::http::request::auth::SECRET_PREFIX;
use crate::http::request::body;
use crate::http::request::write::write;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

const KEYS: &str = "/api/v1/keys";
const KEY: &str = "/api/v1/keys/{name}";
/// The author of what the nodes themselves write.
const OWN_PRINCIPAL: &str = "confman";

const MANAGES: Access = Access::Somewhere(Role::Admin);

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listApiKeys",
        summary: "List the API keys of the cluster",
        description: "Those whose grants all lie within prefixes on which the request has the role admin. Keys in \
                      configuration files are not among them.",
        answers: &[answer(200, "The keys, without their secrets.", &[json::<ApiKeyList>()])],
        ..reads(KEYS, MANAGES, |s, c| Box::pin(list(s, c)))
    },
    Endpoint {
        id: "createApiKey",
        summary: "Create an API key",
        description: "The response is the only one that contains the secret. Every grant must lie within a prefix on \
                      which the request has the role admin. Only an admin on everything may choose a `principal`. The \
                      grants of a key never change: create another key.",
        body: &[json::<wire::NewApiKey>()],
        answers: &[answer(201, "The key, with its secret.", &[json::<ApiKeySecret>()]).with(&[shape::VERSION])],
        problems: &[Slug::ApiKeyExists],
        discloses: true,
        ..administers("POST", KEYS, MANAGES, |s, c| Box::pin(create(s, c)))
    },
    Endpoint {
        id: "createBackupKey",
        summary: "Create an API key for backups",
        description: "It can download backups, and has no grants. A backup has all values except the secrets in plain \
                      text. The key is listed, rotated and revoked like any other, by an admin on everything.",
        body: &[json::<wire::NewBackupKey>()],
        answers: &[answer(201, "The key, with its secret.", &[json::<ApiKeySecret>()]).with(&[shape::VERSION])],
        problems: &[Slug::ApiKeyExists],
        discloses: true,
        ..administers("POST", "/api/v1/backup-keys", Access::Everything(Role::Admin), |s, c| {
            Box::pin(create_for_backups(s, c))
        })
    },
    Endpoint {
        id: "getApiKey",
        summary: "Get an API key",
        description: "Without its secret.",
        answers: &[answer(200, "The key.", &[json::<wire::ApiKey>()])],
        problems: &[Slug::NotFound],
        ..reads(KEY, MANAGES, |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "getApiKeyLeftovers",
        summary: "List what revoking an API key leaves behind",
        description: "The keys, grants, hooks, scheduled changes and rollouts of its principal in all groups, as far as the \
                      request may read them.",
        answers: &[answer(200, "What stays in effect.", &[json::<KeyLeftovers>()])],
        problems: &[Slug::NotFound],
        ..reads("/api/v1/keys/{name}/leftovers", MANAGES, |s, c| Box::pin(leftovers(s, c)))
    },
    Endpoint {
        id: "revokeApiKey",
        summary: "Revoke an API key",
        description: "Writes with this key that come later in the log have no effect. Other nodes refuse its reads as \
                      soon as they have applied this.",
        answers: &[answer(204, "The key was revoked.", &[]).with(&[shape::VERSION, shape::WARNING])],
        problems: &[Slug::NotFound],
        ..administers("DELETE", KEY, MANAGES, |s, c| Box::pin(revoke(s, c)))
    },
    Endpoint {
        id: "rotateApiKey",
        summary: "Give an API key a new secret",
        description: "The old secret stays valid for `keepOld`, so that clients can change over.",
        body: &[json::<RotateApiKeyRequest>()],
        answers: &[answer(200, "The key, with its new secret.", &[json::<ApiKeySecret>()]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound],
        discloses: true,
        ..administers("POST", "/api/v1/keys/{name}/rotate", MANAGES, |s, c| Box::pin(rotate(s, c)))
    },
];

async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let found = state.api().api_keys()?;
    let managed = found.value.iter().filter(|key| manages(&call, key));
    let items = managed.map(|key| of_wire(key)).collect();
    let list = ApiKeyList { items, revision: found.applied.map(|applied| applied.to_string()) };
    Ok(shape::json(StatusCode::OK, found.applied, &list))
}

async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let name = name(&call)?;
    let found = state.api().api_keys()?;
    let key = found.value.get(&name).filter(|key| manages(&call, key)).ok_or_else(|| absent(found.applied))?;
    Ok(shape::json(StatusCode::OK, found.applied, &of_wire(key)))
}

async fn leftovers(state: HttpState, call: Call) -> Result<Response, Problem> {
    let name = name(&call)?;
    let found = state.api().api_keys()?;
    let managed = Vec::from_iter(found.value.iter().filter(|key| manages(&call, key)).map(|key| of_wire(key)));
    let key = managed.iter().find(|key| key.name == name.as_str()).ok_or_else(|| absent(found.applied))?;
    let mut left = key_leftovers::of_key(&call.reader(&state), key, &managed).await?;
    let created = managed.iter().filter(|key| left.created_keys.contains(&key.name));
    let principals = Vec::from_iter(created.chain([key]).map(|key| key.principal.as_str()));
    left.grants = key_leftovers::grants(found.value.people(), call.caller(), &principals);
    Ok(shape::json(StatusCode::OK, found.applied, &left))
}

async fn create(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let example = r#"{"name":"payments-ci","grants":[{"role":"writer","prefix":"teams/payments"}]}"#;
    let asked: wire::NewApiKey = body::json(state.host(), &call.headers, body, example).await?;
    let grants = parse_grants(asked.grants, &asked.secrets)?;
    let (name, principal, expires_at) = (asked.name, asked.principal, asked.expires_at);
    create_with(state, call, wire::NewBackupKey { name, principal, expires_at }, grants).await
}

async fn create_for_backups(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let asked = body::json(state.host(), &call.headers, body, r#"{"name":"nightly"}"#).await?;
    create_with(state, call, asked, Grants::none()).await
}

async fn create_with(
    state: HttpState,
    call: Call,
    asked: wire::NewBackupKey,
    grants: Grants,
) -> Result<Response, Problem> {
    let name = ApiKeyName::parse(&asked.name).map_err(|error| Problem::invalid(error.to_string()))?;
    let principal = asked.principal.unwrap_or(asked.name);
    // The same rule as in configuration files.
    if !(1..=128).contains(&principal.len()) || !principal.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(Problem::invalid("a principal is 1 to 128 visible ASCII characters, like ci@example.org"));
    }
    let expires_at = parse_expiry(&state, asked.expires_at.as_deref())?;
    let secret = Secret::new(&state);
    let new = NewApiKey { name, principal, grants, expires_at, secret: secret.hash };
    if call.caller().grants.require(Role::Admin, None).is_err() {
        may_have_principal(&state, &call.caller().grants, &new).await?;
    }
    let applied = change(&state, call, Op::CreateApiKey(Box::new(new))).await?;
    match applied.outcome {
        Outcome::ApiKeySet(key) => Ok(secret.show(StatusCode::CREATED, applied.revision, &key)),
        Outcome::ApiKeyExists => {
            let detail =
                "nothing was written: there is an API key with this name. Use another name, or rotate that key";
            Err(Problem::new(Slug::ApiKeyExists, detail).version(Some(applied.revision)))
        }
        _ => Err(Problem::internal("the creation of an API key had an outcome of another operation")),
    }
}

/// A principal is an author, and has idempotency keys and a rate. The admin of a prefix must not get that of others.
async fn may_have_principal(state: &HttpState, grants: &Grants, new: &NewApiKey) -> Result<(), Problem> {
    if new.principal != new.name.as_str() {
        let detail = "choosing a principal requires admin on everything: omit it, and the name of the key is used";
        return Err(Problem::new(Slug::Forbidden, detail));
    }
    state.main().catch_up().await?;
    let keys = state.api().api_keys()?;
    let is_foreign = |key: &ApiKeyState| {
        key.principal == new.principal && key.name != new.name && grants.require_management(&key.grants).is_err()
    };
    let is_used = new.principal == OWN_PRINCIPAL
        || state.keys().has_principal(&new.principal)
        || keys.value.iter().any(|key| is_foreign(key));
    if is_used {
        let detail = "nothing was written: this name is the principal of another API key. Use another name";
        return Err(Problem::new(Slug::ApiKeyExists, detail).version(keys.applied));
    }
    Ok(())
}

async fn rotate(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (name, body) = (name(&call)?, std::mem::take(&mut call.body));
    let asked: RotateApiKeyRequest = body::json(state.host(), &call.headers, body, r#"{"keepOld":"24h"}"#).await?;
    let keep_old = asked.keep_old.map_or(Some(std::time::Duration::ZERO), |text| parse_duration(&text));
    let keep_old = keep_old.ok_or_else(|| Problem::invalid("keepOld is a number and a unit: 30m, 24h, 7d"))?;
    let secret = Secret::new(&state);
    let applied = change(&state, call, Op::RotateApiKey { name, secret: secret.hash, keep_old }).await?;
    match applied.outcome {
        Outcome::ApiKeySet(key) => Ok(secret.show(StatusCode::OK, applied.revision, &key)),
        Outcome::Absent => Err(absent(Some(applied.revision))),
        _ => Err(Problem::internal("the rotation of an API key had an outcome of another operation")),
    }
}

async fn revoke(state: HttpState, call: Call) -> Result<Response, Problem> {
    let name = name(&call)?;
    let principal = state.api().api_keys().ok().and_then(|keys| Some(keys.value.get(&name)?.principal.clone()));
    // A revocation must not wait for other groups, so its response cannot name the changes.
    let mut left = KeyLeftovers::default();
    if let (Some(principal), Ok(keys)) = (principal, state.api().api_keys()) {
        left.grants = key_leftovers::grants(keys.value.people(), call.caller(), &[&principal]);
        left.hooks = key_leftovers::hooks(&call.reader(&state), &principal).await.unwrap_or_default();
    }
    let warnings = left.warnings(name.as_str());
    let context = call.context.clone();
    let applied = change(&state, call, Op::RevokeApiKey { name }).await?;
    match applied.outcome {
        Outcome::Deleted => {
            context.warn(warnings);
            Ok(shape::empty(StatusCode::NO_CONTENT, Some(applied.revision)))
        }
        Outcome::Absent => Err(absent(Some(applied.revision))),
        _ => Err(Problem::internal("the revocation of an API key had an outcome of another operation")),
    }
}

async fn change(state: &HttpState, call: Call, op: Op) -> Result<Applied, Problem> {
    let hop = call.query.hop()?;
    write(state, &call.headers, call.context, call.caller, hop, op).await
}

fn name(call: &Call) -> Result<ApiKeyName, Problem> {
    ApiKeyName::parse(call.param("name")).map_err(|error| Problem::invalid(error.to_string()))
}

fn manages(call: &Call, key: &ApiKeyState) -> bool {
    call.caller().grants.require_management(&key.grants).is_ok()
}

/// The same for a key that the request may not manage.
fn absent(version: Option<LogId>) -> Problem {
    let detail = "no API key with this name that you may manage";
    Problem::new(Slug::NotFound, detail).rest_advice(": GET /api/v1/keys lists those that you may").version(version)
}

/// A new secret of 256 random bits. Nobody can guess it, so a plain hash is enough to store it.
struct Secret {
    text: String,
    hash: [u8; 32],
}

impl Secret {
    fn new(state: &HttpState) -> Secret {
        let text = format!("{SECRET_PREFIX}{}", hex::encode(state.random_secret()));
        let hash = crate::http::request::auth::hash_of(text.as_bytes());
        Secret { text, hash }
    }

    fn show(self, status: StatusCode, revision: LogId, key: &ApiKeyState) -> Response {
        shape::json(status, Some(revision), &ApiKeySecret { api_key: of_wire(key), secret: self.text })
    }
}

fn of_wire(key: &ApiKeyState) -> wire::ApiKey {
    wire::ApiKey {
        name: key.name.to_string(),
        principal: key.principal.clone(),
        grants: roles(&key.grants),
        secrets: key.grants.secrets().map(str::to_owned).collect(),
        created_at: key.created_at.to_string(),
        created_by: key.created_by.clone(),
        expires_at: key.expires_at.map(|time| time.to_string()),
        revision: key.revision.to_string(),
    }
}
