//! Endpoints as data. Each endpoint is declared once, next to its handler. The router, the checks before the handler,
//! the OpenAPI document and the tests are derived from the declarations.

use axum::http::HeaderMap;
use axum::response::Response;
use confman_core::base::GroupId;
use confman_core::host::BoxFuture;
use confman_core::model::Role;
use confman_core::wire::Slug;
use confman_service::replica::Freshness;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::Value;

use super::HttpState;
use super::request::admit::Call;
use super::request::query::{HOP, Query};
use super::request::{consistency, write};
use super::response::problem::Problem;

/// An endpoint. Start with [`reads`], [`writes`], [`administers`] or [`local`], and set the fields that differ.
pub(super) struct Endpoint {
    /// `GET` includes `HEAD`.
    pub method: &'static str,
    /// In the syntax of axum. `{name}` is one segment, in which a slash is written `%2F`.
    pub path: &'static str,
    pub access: Access,
    pub effect: Effect,
    pub handler: Handler,
    /// The name of the operation in generated clients.
    pub id: &'static str,
    pub summary: &'static str,
    pub description: &'static str,
    /// In addition to the parameters of the effect.
    pub parameters: &'static [Parameter],
    /// Whether it accepts any query. Otherwise an unknown parameter is refused.
    pub ignores_query: bool,
    /// Whether the resource has an ETag. If so, the endpoint supports conditional requests.
    pub has_etag: bool,
    /// Whether a read combines several Raft groups. Its handler then waits until each is new enough.
    pub spans_groups: bool,
    /// Whether the response may contain a credential or a secret that no reader has revealed.
    pub discloses: bool,
    /// The accepted forms of the request body. Empty if the endpoint takes no body.
    pub body: &'static [Media],
    /// Whether a request may omit that body.
    pub is_body_optional: bool,
    /// All responses except problems and 304.
    pub answers: &'static [Answer],
    /// In addition to the problems that follow from the other fields.
    pub problems: &'static [Slug],
}

/// Returns the response, or the problem that prevented it.
pub(super) type Handler = fn(HttpState, Call) -> BoxFuture<'static, Result<Response, Problem>>;

/// The role that a caller needs. Higher roles are sufficient too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    Open,
    /// Any valid credential.
    Anyone,
    /// An admin on everything, or a key for backups.
    Backups,
    /// The role on the namespace in the path.
    Namespace(Role),
    /// The role on the parent of the namespace in the path. A namespace of one segment has no parent, and requires the
    /// role on everything.
    AboveNamespace(Role),
    /// The role on at least one prefix. The handler must show and change only what the grants of the key cover. This
    /// needs a test in `tests/grants.rs`.
    Somewhere(Role),
    /// The role on everything.
    Everything(Role),
    /// Like `Somewhere(Role::Reader)`, but a ticket can replace the key.
    ReaderOrTicket,
    /// Like `Somewhere(Role::Reader)`, but the setting `monitoring.metrics` can open the endpoint to everyone.
    ReaderUnlessOpened,
}

/// How an endpoint uses the replicated state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// Neither reads nor changes it.
    None,
    Read,
    Write,
    /// Changes the members of the cluster, its API keys or its quotas. Such a request does not support idempotency
    /// keys.
    Administer,
}

/// A parameter of a request.
pub(super) struct Parameter {
    /// `path`, `query` or `header`.
    pub place: &'static str,
    pub name: &'static str,
    pub schema: fn() -> Value,
    pub description: &'static str,
    pub required: bool,
    /// Whether it is required unless another one takes its place.
    pub is_usual: bool,
    /// Adds what the node must have applied before the handler runs.
    pub needs: Option<Needs>,
}

type Needs = fn(&HeaderMap, &Query, GroupId, &mut Freshness<'_>) -> Result<(), Problem>;

/// A media type of a body, with its schema.
pub(super) struct Media {
    pub media_type: &'static str,
    pub schema: fn(&mut SchemaGenerator) -> Schema,
}

/// A response that is not a problem.
pub(super) struct Answer {
    pub status: u16,
    pub description: &'static str,
    pub content: &'static [Media],
    /// In addition to the headers of every response, the version and the ETag.
    pub headers: &'static [Header],
}

/// A response header.
pub(super) struct Header {
    pub name: &'static str,
    pub description: &'static str,
    pub example: &'static str,
    /// Whether every such response has it.
    pub required: bool,
}

/// An endpoint that reads the replicated state.
pub(super) const fn reads(path: &'static str, access: Access, handler: Handler) -> Endpoint {
    endpoint("GET", path, access, Effect::Read, handler)
}

/// An endpoint that writes entries or namespaces.
pub(super) const fn writes(method: &'static str, path: &'static str, access: Access, handler: Handler) -> Endpoint {
    endpoint(method, path, access, Effect::Write, handler)
}

/// An endpoint that changes the members of the cluster, its API keys or its quotas.
pub(super) const fn administers(
    method: &'static str,
    path: &'static str,
    access: Access,
    handler: Handler,
) -> Endpoint {
    endpoint(method, path, access, Effect::Administer, handler)
}

/// An endpoint that does not use the replicated state.
pub(super) const fn local(method: &'static str, path: &'static str, access: Access, handler: Handler) -> Endpoint {
    endpoint(method, path, access, Effect::None, handler)
}

const fn endpoint(
    method: &'static str,
    path: &'static str,
    access: Access,
    effect: Effect,
    handler: Handler,
) -> Endpoint {
    Endpoint {
        method,
        path,
        access,
        effect,
        handler,
        id: "",
        summary: "",
        description: "",
        parameters: &[],
        ignores_query: false,
        has_etag: false,
        spans_groups: false,
        discloses: false,
        body: &[],
        is_body_optional: false,
        answers: &[],
        problems: &[],
    }
}

pub(super) const fn in_path(name: &'static str, schema: fn() -> Value) -> Parameter {
    Parameter { place: "path", required: true, ..in_query(name, schema, "") }
}

pub(super) const fn in_query(name: &'static str, schema: fn() -> Value, description: &'static str) -> Parameter {
    Parameter { place: "query", name, schema, description, required: false, is_usual: false, needs: None }
}

pub(super) const fn in_header(name: &'static str, schema: fn() -> Value, description: &'static str) -> Parameter {
    Parameter { place: "header", ..in_query(name, schema, description) }
}

pub(super) const JSON: &str = "application/json";

/// A JSON body with the schema of a wire type.
pub(super) const fn json<T: JsonSchema>() -> Media {
    Media { media_type: JSON, schema: SchemaGenerator::subschema_for::<T> }
}

pub(super) const fn text(media_type: &'static str) -> Media {
    Media { media_type, schema: |_| json_schema!({ "type": "string" }) }
}

pub(super) const fn answer(status: u16, description: &'static str, content: &'static [Media]) -> Answer {
    Answer { status, description, content, headers: &[] }
}

impl Answer {
    pub const fn with(mut self, headers: &'static [Header]) -> Answer {
        self.headers = headers;
        self
    }
}

impl Access {
    /// The lowest role that is sufficient.
    pub fn role(self) -> Option<Role> {
        match self {
            Access::Open => None,
            Access::Anyone => Some(Role::Reader),
            Access::Backups => Some(Role::Admin),
            Access::Namespace(role)
            | Access::AboveNamespace(role)
            | Access::Somewhere(role)
            | Access::Everything(role) => Some(role),
            Access::ReaderOrTicket | Access::ReaderUnlessOpened => Some(Role::Reader),
        }
    }

    /// The required grant, for the OpenAPI document.
    pub fn describe(self) -> String {
        match self {
            Access::Open => "none".to_owned(),
            Access::Anyone => "any, or a key for backups".to_owned(),
            Access::Backups => "admin on everything, or a key for backups".to_owned(),
            Access::Namespace(role) => format!("{} on the namespace", role.as_str()),
            Access::AboveNamespace(role) => {
                format!("{} on the namespace above, or on everything if there is none", role.as_str())
            }
            Access::Somewhere(role) => format!("{} on what the request is about", role.as_str()),
            Access::ReaderOrTicket | Access::ReaderUnlessOpened => Access::Somewhere(Role::Reader).describe(),
            Access::Everything(role) => format!("{} on everything", role.as_str()),
        }
    }
}

impl Endpoint {
    /// Whether operators need it to finish an upgrade, or it shows nothing of the state.
    pub fn is_served_at_any_level(&self) -> bool {
        const FOR_OPERATORS: [&str; 5] =
            ["/api/v1/cluster", "/api/v1/groups", "/api/v1/debug", "/api/v1/me", "/metrics"];
        self.access == Access::Open || FOR_OPERATORS.iter().any(|start| self.path.starts_with(start))
    }

    /// The parameters of the endpoint and of its effect.
    pub fn parameters_with_effect(&self) -> impl Iterator<Item = &'static Parameter> + use<> {
        let of_effect = match self.effect {
            Effect::None => &[],
            Effect::Read => consistency::PARAMETERS,
            Effect::Write => write::PARAMETERS,
            Effect::Administer => &[HOP],
        };
        self.parameters.iter().chain(of_effect)
    }

    /// The media types of all responses except problems. The first one is the default.
    pub fn media_types(&self) -> Vec<&'static str> {
        let mut all: Vec<&str> = self.answers.iter().flat_map(|it| it.content).map(|it| it.media_type).collect();
        all.dedup();
        all
    }
}
