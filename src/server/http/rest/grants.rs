//! The grants of the cluster. Who asks sees and changes only those that lie within its own grants of the role admin.

use axum::response::Response;
use confman_core::base::limits::limits;
use confman_core::model::{ApiKeyName, ClaimValue, ClusterGrant, Grants, Record, Role};
use confman_core::wire::{self, ResourceList, SetGrantRequest, Slug};
use confman_service::replica::Keys;
use confman_service::routing::Found;

use super::grant_forms::{parse_expiry, parse_grants, roles, secrets};
use super::resources::{self, Served};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, administers, answer, json, reads};
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::request::write::write;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

const GRANT: &str = "/api/v1/grants/{name}";
const MANAGES: Access = Access::Somewhere(Role::Admin);
/// The name of the issuer of `[auth.oidc]`.
const ISSUER_DEFAULT: &str = "oidc";
limits! {
    /// The same as in configuration files.
    ISSUER_BYTES_MAX: usize = 32;
    TEXT_CHARS_MAX: usize = 256;
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listGrants",
        summary: "List the grants of the cluster",
        description: "Those on whose namespaces the request has the role admin, by name.",
        parameters: &[LIMIT, CURSOR],
        answers: &[answer(200, "A page.", &[json::<ResourceList<wire::ClusterGrant>>()])],
        problems: &[Slug::InvalidCursor],
        ..reads("/api/v1/grants", MANAGES, |s, c| Box::pin(resources::list::<ClusterGrant>(s, c)))
    },
    Endpoint {
        id: "getGrant",
        summary: "Get a grant of the cluster",
        description: "With the reason if it is not in effect.",
        answers: &[answer(200, "The grant.", &[json::<wire::ClusterGrant>()]).with(&[shape::ETAG])],
        problems: &[Slug::NotFound],
        ..reads(GRANT, MANAGES, |s, c| Box::pin(resources::get::<ClusterGrant>(s, c)))
    },
    Endpoint {
        id: "setGrant",
        summary: "Set a grant of the cluster",
        description: "It applies to all tokens of the issuer that have the value in the claim, on all nodes at once. The \
                      request needs the role admin on all its namespaces, and on those of the grant that it replaces.",
        body: &[json::<SetGrantRequest>()],
        answers: &[
            answer(200, "The grant was replaced.", &[json::<wire::ClusterGrant>()])
                .with(&[shape::VERSION, shape::WARNING]),
            answer(201, "The new grant.", &[json::<wire::ClusterGrant>()]).with(&[shape::VERSION, shape::WARNING]),
        ],
        has_etag: true,
        ..administers("PUT", GRANT, MANAGES, |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deleteGrant",
        summary: "Delete a grant of the cluster",
        description: "It allows no write that begins later. Other nodes refuse its reads as soon as they have applied this.",
        answers: &[answer(204, "The grant was deleted.", &[]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound],
        has_etag: true,
        ..administers("DELETE", GRANT, MANAGES, |s, c| Box::pin(delete(s, c)))
    },
];

impl Served for ClusterGrant {
    type Wire = wire::ClusterGrant;

    fn name(call: &Call) -> Result<String, Problem> {
        let rule = "the name of a grant is a letter or digit, followed by up to 63 of A-Z a-z 0-9 . _ @ -";
        ApiKeyName::parse(call.param("name")).map(|name| name.to_string()).map_err(|_| Problem::invalid(rule))
    }

    fn show(state: &HttpState, _: &Keys, _: &Grants, found: Found) -> Option<wire::ClusterGrant> {
        if let Found::Record(record) = found { Some(of_wire(state, record)) } else { None }
    }
}

async fn put(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let example = r#"{"claim":"groups","value":"payments","grants":[{"role":"writer","prefix":"teams/payments"}]}"#;
    let (name, hop) = (ClusterGrant::name(&call)?, call.query.hop()?);
    let body = std::mem::take(&mut call.body);
    let asked: SetGrantRequest = body::json(state.host(), &call.headers, body, example).await?;
    let issuer = asked.issuer.unwrap_or_else(|| ISSUER_DEFAULT.to_owned());
    let grant = ClusterGrant {
        holders: parse_holders(ClaimValue { issuer, claim: asked.claim, value: asked.value })?,
        grants: parse_grants(asked.grants, &asked.secrets)?,
        expires_at: parse_expiry(&state, asked.expires_at.as_deref())?,
    };
    let context = call.context.clone();
    let applied = write(&state, &call.headers, call.context, call.caller, hop, grant.set(&name)).await?;
    let (status, record) = resources::was_set::<ClusterGrant>(applied)?;
    let revision = record.revision;
    let shown = of_wire(&state, record);
    context.warn(Vec::from_iter(shown.inactive.iter().map(|why| format!("the grant has no effect, because {why}"))));
    Ok(resources::tagged(shape::json(status, Some(revision), &shown), revision))
}

async fn delete(state: HttpState, call: Call) -> Result<Response, Problem> {
    ClusterGrant::name(&call)?;
    resources::delete::<ClusterGrant>(state, call).await
}

fn parse_holders(holders: ClaimValue) -> Result<ClaimValue, Problem> {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if !(1..=ISSUER_BYTES_MAX.get()).contains(&holders.issuer.len()) || !holders.issuer.bytes().all(is_plain) {
        return Err(Problem::invalid("the issuer is `oidc`, or the name of one of [[auth.issuers]], like github"));
    }
    let chars_max = TEXT_CHARS_MAX.get();
    let is_text = |text: &str| (1..=chars_max).contains(&text.chars().count()) && !text.contains(char::is_control);
    if !is_text(&holders.claim) || !is_text(&holders.value) {
        return Err(Problem::invalid(format!(
            "the claim and its value each have 1 to {chars_max} characters, on one line"
        )));
    }
    Ok(holders)
}

/// Why a grant gives nothing on this node.
pub(super) fn why_inactive(state: &HttpState, grant: &ClusterGrant) -> Option<String> {
    let ClaimValue { issuer, claim, .. } = &grant.holders;
    match state.issuers().find(|provider| provider.name() == issuer) {
        _ if state.main().has_expired(grant) => Some("it has expired".to_owned()),
        None if issuer == ISSUER_DEFAULT => Some("the node has no section [auth.oidc]".to_owned()),
        None => Some(format!("[[auth.issuers]] has no issuer with the name {issuer}")),
        Some(provider) if provider.has_grant_claim(claim) => None,
        Some(provider) if provider.is_main() => {
            Some(format!("the setting auth.oidc.grantClaims does not list {claim}"))
        }
        Some(_) => Some(format!("the setting grantClaims of the issuer {issuer} does not list {claim}")),
    }
}

fn of_wire(state: &HttpState, record: Record) -> wire::ClusterGrant {
    let grant: ClusterGrant = record.body();
    let inactive = why_inactive(state, &grant);
    let ClaimValue { issuer, claim, value } = grant.holders;
    wire::ClusterGrant {
        name: record.id.name,
        issuer,
        claim,
        value,
        grants: roles(&grant.grants),
        secrets: secrets(&grant.grants),
        expires_at: grant.expires_at.map(|time| time.to_string()),
        inactive,
        revision: record.revision.to_string(),
        updated_at: record.updated_at.to_string(),
        updated_by: record.updated_by,
    }
}
