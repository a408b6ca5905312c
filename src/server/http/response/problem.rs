//! Error responses. Handlers return a [`Problem`], which travels as an extension of an empty response until `answer`
//! writes the body.

use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use confman_core::base::{LogId, with_short_quotes};
use confman_core::wire::Slug;
use confman_service::features::Refusal;
use confman_service::replica::{ReadError, WriteError};
use serde_json::{Map, Value};

use super::shape;
use crate::http::endpoint::Header;
use crate::http::rest::secrets;

pub(crate) const LOCATION: Header = Header {
    name: "Location",
    description: "Of 307 the same request at the leader. Otherwise where to look next.",
    example: "http://10.0.0.1:7400/api/v1/config/payments/db%2Furl?hop=1",
    required: true,
};

/// The time until a retry may succeed, in seconds: about as long as an election.
const RETRY_AFTER: HeaderValue = HeaderValue::from_static("1");

/// An error response without the data of its request.
#[derive(Clone, Debug)]
pub struct Problem {
    pub(crate) slug: Slug,
    /// Whether the type is `rollout-required`, which [`Slug`] lacks. The slug is then [`Slug::ChangeRequired`].
    pub(super) is_rollout_required: bool,
    /// Whether the request had no credential at all.
    pub(crate) lacks_credential: bool,
    pub(crate) detail: String,
    pub(crate) members: Map<String, Value>,
    headers: Vec<(HeaderName, HeaderValue)>,
    /// The cause, for the log. The client does not see it.
    pub(crate) reason: Option<String>,
}

impl Problem {
    /// `detail` tells the client what to do next.
    pub(crate) fn new(slug: Slug, detail: impl Into<String>) -> Problem {
        Problem {
            slug,
            is_rollout_required: false,
            lacks_credential: false,
            detail: with_short_quotes(&detail.into()),
            members: Map::new(),
            headers: Vec::new(),
            reason: None,
        }
    }

    /// The problem of an invalid request.
    pub(crate) fn invalid(detail: impl Into<String>) -> Problem {
        Problem::new(Slug::InvalidRequest, detail)
    }

    pub(crate) fn header(mut self, name: HeaderName, value: HeaderValue) -> Problem {
        self.headers.push((name, value));
        self
    }

    /// Adds the revision that this node had applied when it created the response.
    pub(crate) fn version(self, version: Option<LogId>) -> Problem {
        match version {
            Some(version) => self.header(shape::X_CONFMAN_VERSION, shape::version(version)),
            None => self,
        }
    }

    pub(crate) fn member(mut self, name: &str, value: impl Into<Value>) -> Problem {
        self.members.insert(name.to_owned(), value.into());
        self
    }

    /// Appends advice that names a header, a parameter or a path. The member `cause` keeps the text before it, for
    /// clients that give advice in their own terms.
    pub(crate) fn rest_advice(mut self, advice: &str) -> Problem {
        self.members.insert("cause".to_owned(), self.detail.as_str().into());
        self.detail.push_str(advice);
        self
    }

    /// Says what the same request does with `force=true`.
    pub(crate) fn if_forced(self, effect: &str) -> Problem {
        self.rest_advice(&format!(". force=true {effect}")).member("ifForced", effect)
    }

    /// Assigns the problem to an operation of a transaction.
    pub(crate) fn of_op(mut self, n: usize) -> Problem {
        if let Some(Value::String(cause)) = self.members.get_mut("cause") {
            *cause = format!("op {n}: {cause}");
        }
        Problem { detail: format!("op {n}: {}", self.detail), ..self }.member("op", n)
    }

    pub(crate) fn retry_later(self) -> Problem {
        self.header(header::RETRY_AFTER, RETRY_AFTER)
    }

    /// The problem for an error status that the framework returned.
    pub(super) fn of_status(status: StatusCode) -> Problem {
        let (slug, detail) = match status {
            StatusCode::NOT_FOUND => (Slug::NotFound, "there is no such path"),
            StatusCode::METHOD_NOT_ALLOWED => (Slug::MethodNotAllowed, "see the Allow header"),
            StatusCode::PAYLOAD_TOO_LARGE => (Slug::PayloadTooLarge, "send less"),
            StatusCode::UNSUPPORTED_MEDIA_TYPE => (Slug::UnsupportedMediaType, "send application/json"),
            StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE => (Slug::HeaderTooLarge, "send shorter headers"),
            status if status.is_client_error() => (Slug::InvalidRequest, "the request is malformed"),
            _ => (Slug::Internal, INTERNAL),
        };
        Problem::new(slug, detail)
    }

    /// An internal error of this node. `reason` appears only in the log.
    pub(crate) fn internal(reason: &str) -> Problem {
        Problem { reason: Some(reason.to_owned()), ..Problem::new(Slug::Internal, INTERNAL) }
    }
}

const INTERNAL: &str = "internal error: see the log of the node for this request id, or try another node";

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let mut response = Response::new(Body::empty());
        *response.status_mut() =
            StatusCode::from_u16(self.slug.status()).expect("the table of slugs has valid status codes");
        for (name, value) in &self.headers {
            response.headers_mut().append(name, value.clone());
        }
        response.extensions_mut().insert(self);
        response
    }
}

impl From<WriteError> for Problem {
    fn from(error: WriteError) -> Problem {
        match error {
            WriteError::NotLeader { leader_url } => Problem::new(
                Slug::NotLeader,
                format!("nothing was written: send the request to the leader at {leader_url}"),
            )
            .rest_advice(", or follow the Location")
            .member("leader", leader_url),
            WriteError::NoLeader => no_leader("nothing was written"),
            WriteError::OutcomeUnknown => Problem::new(
                Slug::OutcomeUnknown,
                "the outcome of the write is unknown, and it may still be applied: read the entry before you write \
                 again",
            ),
            WriteError::Overloaded => {
                Problem::new(Slug::Overloaded, "nothing was written: too many requests are waiting")
                    .rest_advice(". Try again after the time in Retry-After")
                    .retry_later()
            }
            WriteError::StorageFull { free_bytes } => Problem::new(
                Slug::StorageFull,
                format!(
                    "nothing was written: only {free_bytes} bytes of disk are free, less than the reserve. `confman status` \
                     names the nodes: free space there, or keep less history; writes then resume by themselves"
                ),
            )
            .member("freeBytes", free_bytes),
            WriteError::UpgradeInProgress => Problem::new(
                Slug::UpgradeInProgress,
                "nothing was written: this request uses features that need the new version on all nodes. See `confman \
                 status` for what the upgrade waits for",
            ),
            WriteError::Conflict(why) => Problem::new(Slug::MembershipConflict, why),
            WriteError::Forceable(refusal) => {
                Problem::new(Slug::MembershipConflict, refusal.why).if_forced(&refusal.effect)
            }
            WriteError::NoSuchMember(node) => {
                Problem::new(Slug::NotFound, format!("node {node} is not a member of the cluster"))
                    .rest_advice(": see GET /api/v1/cluster/members")
            }
            WriteError::Stopping => Problem::new(
                Slug::Overloaded,
                "nothing was written: this node is stopping. Send the request to another node",
            )
            .retry_later(),
        }
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Problem {
        match refusal {
            Refusal::Forbidden(detail) => Problem::new(Slug::Forbidden, detail),
            Refusal::Ended(ended) => ended.into(),
            Refusal::Hidden(key, why) => secrets::hidden(key.as_str(), why),
            Refusal::Failed(error) => error.into(),
        }
    }
}

impl From<ReadError> for Problem {
    fn from(error: ReadError) -> Problem {
        match error {
            ReadError::NotCaughtUp { leader_known: false } => {
                no_leader("this node has just started and is still catching up")
            }
            ReadError::NotCaughtUp { leader_known: true } => {
                Problem::new(Slug::VersionNotReached, "this node has just started and is still catching up")
                    .rest_advice(": try again after the time in Retry-After, or use another node")
                    .retry_later()
            }
            ReadError::NotAMember => Problem::new(
                Slug::NotAMember,
                "this node is not a member of the cluster, and its data is stale: use another node",
            )
            .retry_later(),
            ReadError::InvalidCursor => Problem::new(
                Slug::InvalidCursor,
                "the cursor belongs to another query: start again without it, and use the same path and query for all \
                 pages",
            ),
            ReadError::Damaged(reason) => Problem {
                reason: Some(reason),
                ..Problem::new(
                    Slug::Internal,
                    "the state of this node is damaged, and it refuses to serve it: use another node. For the repair \
                     see its log",
                )
                .rest_advice(" and GET /api/v1/cluster")
            },
            ReadError::VersionNotReached(version) => {
                Problem::new(Slug::VersionNotReached, format!("this node has not applied version {version} yet"))
                    .rest_advice(": try again after the time in Retry-After, use another node, or add onStale=redirect")
                    .retry_later()
            }
            ReadError::UnknownVersion(version) => Problem::new(
                Slug::VersionUnknown,
                format!(
                    "{version} is not in the history of this cluster: a backup was restored since, or the version \
                     belongs to another cluster. Read again without it"
                ),
            )
            .member("version", version.to_string()),
            ReadError::Compacted { oldest, current } => compacted(oldest, current),
            ReadError::NoCursorKey => {
                Problem::new(Slug::VersionNotReached, "the cluster has just been formed and cannot create cursors yet")
                    .rest_advice(": try again after the time in Retry-After")
                    .retry_later()
            }
            ReadError::CursorExpired { current } => {
                Problem::new(Slug::CursorExpired, "the cursor has expired: start again without it")
                    .version(Some(current))
            }
            ReadError::NoLeader => no_leader("nothing was done"),
            ReadError::BehindTime { log_time } => Problem::new(
                Slug::VersionNotReached,
                format!(
                    "the cluster's time is {log_time}, and the requested time is later: use an earlier time, or omit \
                     it to read the current state"
                ),
            )
            .retry_later(),
            ReadError::Stopping => {
                Problem::new(Slug::Overloaded, "this node is stopping: use another node").retry_later()
            }
            ReadError::Overloaded => Problem::new(Slug::Overloaded, "too many reads are waiting")
                .rest_advice(": try again after the time in Retry-After, or with a lower limit")
                .retry_later(),
            ReadError::StorageFull { free_bytes } => Problem::new(
                Slug::StorageFull,
                format!("a node has only {free_bytes} bytes free, too few for this read: free disk space there"),
            )
            .member("freeBytes", free_bytes),
            ReadError::StoreClosed => {
                Problem::new(Slug::Overloaded, "this node is reopening its store, probably because its disk was full")
                    .rest_advice(": try again after the time in Retry-After, or use another node")
                    .retry_later()
            }
            ReadError::OtherGroup { revision, group } => Problem::new(
                Slug::DifferentGroups,
                format!(
                    "{revision} is a revision of group {}, but the namespace is in group {group}: use a revision of \
                     that group, or a time",
                    revision.group()
                ),
            )
            .member("groups", vec![revision.group().0, group.0]),
            ReadError::UpgradeInProgress => Problem::new(
                Slug::UpgradeInProgress,
                "this read needs the new version on all nodes. See `confman status` for what the upgrade waits for",
            ),
            ReadError::GroupUnavailable(group) => Problem::new(
                Slug::NoLeader,
                format!("nothing was done: group {group} has no leader, or does not respond"),
            )
            .rest_advice(". Try again after the time in Retry-After. If this persists, see GET /api/v1/groups")
            .retry_later(),
            ReadError::Erased { namespace, key, revision } => {
                erased(&format!("{namespace}/-/{key}"), &revision.to_string())
            }
            ReadError::Failed(reason) => Problem::internal(&reason),
        }
    }
}

/// The requested revision is older than `oldest`, where history begins.
pub(crate) fn compacted(oldest: LogId, current: LogId) -> Problem {
    let detail = format!(
        "history before {oldest} is no longer kept: use that revision or a later one, or read the current state, which \
         is at {current}"
    );
    Problem::new(Slug::Compacted, detail)
        .member("oldest", oldest.to_string())
        .member("current", current.to_string())
        .version(Some(current))
}

/// The request needs the value that an entry got at this revision. A watch can continue from there.
pub(crate) fn erased(name: &str, revision: &str) -> Problem {
    let detail = format!("the value that {name} got at {revision} was erased: use a later state");
    Problem::new(Slug::Compacted, detail).member("erased", name).member("oldest", revision)
}

/// `what` states the effect on the request.
pub(crate) fn no_leader(what: &str) -> Problem {
    Problem::new(
        Slug::NoLeader,
        format!(
            "{what}: the cluster has no leader. If this persists, no majority of the nodes is running and connected"
        ),
    )
    .rest_advice(". Try again after the time in Retry-After, and see GET /api/v1/cluster")
    .retry_later()
}
