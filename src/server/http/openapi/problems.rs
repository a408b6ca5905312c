//! The problems that an endpoint can return, with an example of each.

use std::collections::BTreeMap;

use confman_core::wire::problem::ROLLOUT_REQUIRED;
use confman_core::wire::{self, PROBLEM_CONTENT_TYPE, Slug};
use serde_json::{Map, Value, json};

use super::forms::reference;
use super::references;
use crate::http::endpoint::{Access, Effect, Endpoint, Header};
use crate::http::request::session;
use crate::http::response::problem::LOCATION;
use crate::http::response::shape::VERSION;
use crate::http::response::stale;

/// The status of a request that arrived too slowly. The server itself sends it, as a problem of type
/// `invalid-request`.
const TOO_SLOW: u16 = 408;

/// The meaning of `rollout-required`. An endpoint declares that problem as [`Slug::ChangeRequired`].
pub(super) const STAGES_REQUIRED: &str = "A policy requires stages that the request would skip. Nothing was written.";

/// The headers that only problems have.
pub(super) const HEADERS: &[Header] = &[
    ACCEPT_ENCODING,
    WWW_AUTHENTICATE,
    RETRY_AFTER,
    // This header needs its own name: the ETag of other responses is required.
    Header {
        name: "CurrentETag",
        description: "The current ETag. Absent if there is nothing.",
        example: "\"5:43\"",
        required: false,
    },
];

const WWW_AUTHENTICATE: Header = Header {
    name: "WWW-Authenticate",
    description: "How to authenticate.",
    example: "Bearer realm=\"confman\"",
    required: true,
};

const ACCEPT_ENCODING: Header = Header {
    name: "Accept-Encoding",
    description: "If the body was refused because it is compressed.",
    example: "identity",
    required: false,
};

const RETRY_AFTER: Header =
    Header { name: "Retry-After", description: "When to try again, in seconds.", example: "1", required: true };

/// All problems of an endpoint, by status.
pub(super) fn problems_of(endpoint: &Endpoint) -> BTreeMap<u16, Vec<Slug>> {
    let mut slugs = endpoint.problems.to_vec();
    slugs.extend([Slug::InvalidRequest, Slug::HeaderTooLarge, Slug::Overloaded, Slug::Internal]);
    if endpoint.access != Access::Open {
        slugs.extend([Slug::Unauthorized, Slug::Forbidden, Slug::NoLeader, Slug::RateLimited]);
        if !endpoint.media_types().is_empty() {
            slugs.push(Slug::NotAcceptable);
        }
    }
    match endpoint.effect {
        Effect::None => {}
        Effect::Read => slugs.extend([
            Slug::NoLeader,
            Slug::NotLeader,
            Slug::NotAMember,
            Slug::VersionNotReached,
            Slug::VersionUnknown,
        ]),
        Effect::Write | Effect::Administer => {
            slugs.extend([
                Slug::NoLeader,
                Slug::NotLeader,
                Slug::OutcomeUnknown,
                Slug::StorageFull,
                Slug::UpgradeInProgress,
            ]);
        }
    }
    if endpoint.effect == Effect::Write {
        slugs.push(Slug::IdempotencyMismatch);
    }
    if endpoint.has_etag {
        slugs.push(Slug::PreconditionFailed);
    }
    if !endpoint.body.is_empty() {
        slugs.extend([Slug::PayloadTooLarge, Slug::UnsupportedMediaType, Slug::NotImplemented]);
    }
    if slugs.contains(&Slug::ChangeRequired) {
        slugs.push(Slug::WeakSource);
    }
    slugs.sort();
    slugs.dedup();
    let mut by_status = BTreeMap::from([(TOO_SLOW, vec![Slug::InvalidRequest])]);
    for slug in slugs {
        by_status.entry(slug.status()).or_insert_with(Vec::new).push(slug);
    }
    by_status
}

/// The response with this status. It has an example of each of its problems. They share one schema, because generators
/// of clients would make a type for each narrower one.
pub(super) fn response(status: u16, slugs: &[Slug]) -> Value {
    let own: &[Header] = match status {
        307 => &[LOCATION],
        401 => &[WWW_AUTHENTICATE],
        400 | 403 | 404 | 409 | 410 | 412 | 413 | 422 => &[VERSION, session::HEADER, stale::HEADER],
        415 => &[ACCEPT_ENCODING],
        429 => &[RETRY_AFTER],
        503 => &[RETRY_AFTER, VERSION, session::HEADER],
        _ => &[],
    };
    let mut headers = references(own);
    if status == 412 {
        headers["ETag"] = json!({ "$ref": "#/components/headers/CurrentETag" });
    }

    let example = |slug: &Slug| {
        (slug.to_string(), json!({ "$ref": format!("#/components/examples/{}", example_name(status, *slug)) }))
    };
    let mut examples: Map<String, Value> = slugs.iter().map(example).collect();
    let mut meanings: Vec<String> = slugs.iter().map(|slug| format!("`{slug}`: {}", meaning(status, *slug))).collect();
    if slugs.contains(&Slug::ChangeRequired) {
        let example = json!({ "$ref": format!("#/components/examples/{ROLLOUT_REQUIRED}") });
        examples.insert(ROLLOUT_REQUIRED.to_owned(), example);
        meanings.push(format!("`{ROLLOUT_REQUIRED}`: {STAGES_REQUIRED}"));
    }

    json!({
        "description": meanings.join(" "),
        "headers": headers,
        "content": { PROBLEM_CONTENT_TYPE: { "schema": reference("Problem"), "examples": examples } }
    })
}

fn example_name(status: u16, slug: Slug) -> String {
    if status == TOO_SLOW { "too-slow".to_owned() } else { slug.to_string() }
}

/// An example of every problem.
pub(super) fn examples() -> Value {
    let mut examples: Map<String, Value> =
        Slug::ALL.iter().map(|slug| (slug.to_string(), example(slug.status(), *slug))).collect();
    examples.insert(example_name(TOO_SLOW, Slug::InvalidRequest), example(TOO_SLOW, Slug::InvalidRequest));
    let mut stages = problem(403, Slug::ChangeRequired).into_rollout_required();
    stages.detail = stages.detail.replace("approvals", "stages");
    examples.insert(ROLLOUT_REQUIRED.to_owned(), json!({ "summary": STAGES_REQUIRED, "value": stages.with_docs() }));
    Value::Object(examples)
}

fn example(status: u16, slug: Slug) -> Value {
    json!({ "summary": meaning(status, slug), "value": problem(status, slug).with_docs() })
}

fn problem(status: u16, slug: Slug) -> wire::Problem {
    let mut members = Map::new();
    match slug {
        Slug::NotLeader => drop(members.insert("leader".to_owned(), "http://10.0.0.1:7400".into())),
        Slug::Compacted => {
            members.insert("oldest".to_owned(), "5:42".into());
            members.insert("current".to_owned(), "7:97".into());
        }
        Slug::StorageFull => drop(members.insert("freeBytes".to_owned(), 1_048_576.into())),
        Slug::QuotaExceeded => drop(members.insert("quota".to_owned(), "teams".into())),
        Slug::VersionUnknown => drop(members.insert("version".to_owned(), "5:42".into())),
        Slug::PreconditionFailed => drop(members.insert("current".to_owned(), "5:43".into())),
        Slug::InvalidValue => {
            members.insert("line".to_owned(), 2.into());
            members.insert("column".to_owned(), 5.into());
        }
        _ => {}
    }
    let (instance, request_id) = ("/api/v1/config/payments/db%2Furl", "0d6f6f2b0f9a4c3e8b7a6d5c4b3a2910");
    let detail = detail(status, slug).to_owned();
    let mut problem = wire::Problem::new(slug, detail, instance.to_owned(), request_id.to_owned(), members);
    if status == TOO_SLOW {
        problem.status = status;
    }
    problem
}

/// What the problem means for the client.
fn meaning(status: u16, slug: Slug) -> &'static str {
    if status == TOO_SLOW { "The request did not arrive in time." } else { slug.meaning() }
}

/// An example of `detail`, which tells the client what to do.
fn detail(status: u16, slug: Slug) -> &'static str {
    match slug {
        Slug::NotFound => "the entry does not exist: create it with PUT, or list the keys of the namespace with GET",
        Slug::MethodNotAllowed => "this path accepts GET, HEAD, PUT, DELETE",
        Slug::Unauthorized => "missing API key: send it as 'X-API-Key: ...' or 'Authorization: Bearer ...'",
        Slug::Forbidden => "requires role admin: the API key 'dashboard' has the role reader",
        Slug::InvalidRequest if status == TOO_SLOW => "timeout while reading the request body: send the request again",
        Slug::InvalidRequest => {
            "unknown query parameter \"colour\": this path accepts at, format, consistency, minVersion, timeout, \
             onStale"
        }
        Slug::InvalidCursor => {
            "the cursor belongs to another query: start again without it, and use the same path and query for all pages"
        }
        Slug::CursorExpired => "the cursor has expired: start again without it",
        Slug::InvalidValue => {
            "invalid json: expected value (line 2, column 5). Correct the value, or set it with the type string"
        }
        Slug::PayloadTooLarge => "the value has 1048577 bytes, the limit is 1048576",
        Slug::HeaderTooLarge => "a request's line and headers have at most 32768 bytes and 100 headers: send less",
        Slug::UnsupportedMediaType => {
            "the body came as a form, which is what curl -d sends: add -H 'Content-Type: application/json'"
        }
        Slug::NotAcceptable => "the response is application/json: send Accept: application/json, or no Accept header",
        Slug::PreconditionFailed => "nothing was written: the current revision is 5:43. Read it again before you write",
        Slug::IdempotencyMismatch => {
            "nothing was written: this idempotency key was used for a different request within the last 24 hours. Use \
             a new key for each request, and the same key only to repeat a request"
        }
        Slug::NamespaceNotEmpty => {
            "the namespace is not empty, nothing was deleted: delete its entries first (GET /api/v1/config/payments)"
        }
        Slug::ApiKeyExists => {
            "nothing was written: there is an API key with this name. Use another name, or rotate that key"
        }
        Slug::DifferentGroups => {
            "nothing was written: the namespaces are in groups 0 and 1. Send one request for each group"
        }
        Slug::GroupConflict => "the split of group 1 is in progress: wait until it has ended",
        Slug::QuotaExceeded => {
            "nothing was written: the quota of teams, together with all namespaces below it, is 10000 entries. Delete \
             entries there, or ask for a higher quota"
        }
        Slug::RateLimited => {
            "ci@example.org has sent more than 100 requests to this node within a second, all its API keys together: \
             try again after the time in Retry-After"
        }
        Slug::UpgradeInProgress => {
            "nothing was written: this request uses features that need the new version on all nodes. See `confman \
             status` for what the upgrade waits for"
        }
        Slug::MembershipConflict => {
            "of the 2 voters after it only 1 would answer, and a majority is 2: node 3 does not answer. Bring them \
             back, or remove or replace those first. force=true makes the change anyway; the cluster then accepts no \
             writes until enough voters respond"
        }
        Slug::NotAMember => "this node is not a member of the cluster, and its data is stale: use another node",
        Slug::VersionNotReached => {
            "this node has just started and is still catching up: try again after the time in Retry-After, or use \
             another node"
        }
        Slug::VersionUnknown => {
            "5:42 is not in the history of this cluster: a backup was restored since, or the version belongs to \
             another cluster. Read again without it"
        }
        Slug::Compacted => "the requested history is no longer kept: use a later revision",
        Slug::NoLeader => {
            "nothing was written: the cluster has no leader. If this persists, no majority of the nodes is running \
             and connected. Try again after the time in Retry-After, and see GET /api/v1/cluster"
        }
        Slug::NotLeader => {
            "nothing was written: send the request to the leader at http://10.0.0.1:7400, or follow the Location"
        }
        Slug::OutcomeUnknown => {
            "the outcome of the write is unknown, and it may still be applied: read the entry before you write again"
        }
        Slug::Overloaded => {
            "nothing was written: too many requests are waiting. Try again after the time in Retry-After"
        }
        Slug::StorageFull => {
            "nothing was written: only 1048576 bytes of disk are free, less than the reserve. `confman status` names the \
             nodes: free space there, or keep less history; writes then resume by themselves"
        }
        Slug::NotImplemented => {
            "send the body without Transfer-Encoding \"gzip, chunked\": chunked is the only one that this takes"
        }
        Slug::ChangeRequired => "nothing was written: the policy of payments requires approvals. Propose a change",
        Slug::SchemaViolation => "nothing was written: a schema refuses payments/-/db.port. Correct the values",
        Slug::ApprovalMissing => "nothing was written: the change has 0 of the 1 approvals that it needs",
        Slug::ChangeStale => "nothing was written: somebody has changed payments/-/db.port in the meantime",
        Slug::ChangeConflict => {
            "nothing was written: the state of the change is rejected, which does not allow this step"
        }
        Slug::HookNotAllowed => "nothing was written: the setting hooks.allow allows no address of ci.example.org",
        Slug::InheritanceConflict => "nothing was written: the parent base does not exist. Create it first",
        Slug::WeakSource => "nothing was written: Spring applications that read shop/prod also get the values of shop",
        Slug::SecretConflict => "nothing was written: payments/-/db.password is a secret, and cannot become plain",
        Slug::SecretUnavailable => "the request had no effect: a node lacks the master key 5f0c2b7e9a41d863",
        Slug::Internal => "internal error: see the log of the node for this request id, or try another node",
    }
}
