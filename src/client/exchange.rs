//! Executes one operation: asks nodes until one responds or the deadline has passed.

use std::time::Duration;

use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue, IF_MATCH, IF_NONE_MATCH};
use http::{Method, Request, Response, StatusCode};
use rand::RngExt;

use super::settings::{Consistency, Credentials};
use super::verdict::{Kind, Verdict, is_unusable_redirect, judge, refuses_session, unknown_version};
use super::{Client, Error, Session};
use crate::base::{Monotonic, RequestId, SessionToken, WallTime};
use crate::host::{Connection, SendError, until};

const X_API_KEY: HeaderName = HeaderName::from_static("x-api-key");
const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
const X_CONFMAN_VERSION: HeaderName = HeaderName::from_static("x-confman-version");
const X_CONFMAN_MIN_VERSION: HeaderName = HeaderName::from_static("x-confman-min-version");
const X_CONFMAN_CONSISTENCY: HeaderName = HeaderName::from_static("x-confman-consistency");
const X_CONFMAN_SESSION: HeaderName = HeaderName::from_static("x-confman-session");
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// Maximum number of redirects per attempt. Working nodes never send more than two in a row.
const REDIRECTS_MAX: usize = 3;
/// The paths whose leaders a client remembers.
const LEADERS_MAX: usize = 1024;
/// The pause after the first unsuccessful round. It doubles after each further round.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);
const NO_CONNECTION_IN_TIME: &str = "no connection in time";
/// A write is not repeated after this time, whatever its timeout is: nodes forget idempotency keys after 24 hours of
/// their time, and would then execute the write again.
const WRITE_RETRY_MAX: Duration = Duration::from_secs(12 * 60 * 60);

/// A request that is not addressed to a node yet.
#[derive(Clone)]
pub(super) struct Call {
    pub method: Method,
    /// Path and query.
    pub path: String,
    /// JSON. Empty if there is no body.
    pub body: Bytes,
    pub kind: Kind,
    /// How long the node may hold the request before it responds (long polling).
    long_poll: Duration,
    /// The request reads replicated state: the node accepts a `timeout` for waiting until it is new enough.
    reads_state: bool,
    condition: Option<(HeaderName, String)>,
}

impl Call {
    pub fn get(path: String) -> Call {
        Call::new(Method::GET, path, Bytes::new(), Kind::Read)
    }

    /// A read of replicated state.
    pub fn read_state(path: String) -> Call {
        Call { reads_state: true, ..Call::get(path) }
    }

    /// Lets the node hold the request for this time.
    pub fn with_long_poll(self, long_poll: Duration) -> Call {
        Call { long_poll, ..self }
    }

    pub fn with_path(self, path: String) -> Call {
        Call { path, ..self }
    }

    /// A write with an idempotency key.
    pub fn write(method: Method, path: String, body: impl Into<Bytes>) -> Call {
        Call::new(method, path, body.into(), Kind::Write)
    }

    /// Executes the write only if the current revision is this one, or, with `None`, if nothing exists.
    pub fn if_revision(self, revision: Option<&str>) -> Call {
        let condition = match revision {
            Some(revision) => (IF_MATCH, format!("\"{revision}\"")),
            None => (IF_NONE_MATCH, "*".to_owned()),
        };
        Call { condition: Some(condition), ..self }
    }

    /// A cluster change. It has no idempotency key.
    pub fn cluster_change(method: Method, path: String, body: impl Into<Bytes>) -> Call {
        Call::new(method, path, body.into(), Kind::ClusterChange)
    }

    /// The path without its last segment. For an entry, that names its namespace.
    fn parent(&self) -> &str {
        self.path.rsplit_once('/').map_or("", |(parent, _)| parent)
    }

    fn new(method: Method, path: String, body: Bytes, kind: Kind) -> Call {
        Call { method, path, body, kind, long_poll: Duration::ZERO, reads_state: false, condition: None }
    }
}

/// The state of an operation, across its attempts.
struct Operation<'a> {
    call: &'a Call,
    request_id: RequestId,
    idempotency_key: Option<HeaderValue>,
    /// The deadline. Time that nodes spend in long polling is added to it.
    deadline: Monotonic,
    /// Set if an attempt may have been executed: the reason why its outcome is unknown.
    in_doubt: Option<String>,
    /// The reason that the last responding node gave for refusing the request.
    refused: Option<String>,
    /// Set if a node has redirected to an address that this client cannot use. From then on, the client asks nodes to
    /// forward the request.
    needs_forwarding: bool,
}

/// The result of an attempt: one node, and those that it redirects to.
enum Attempt {
    Done(Result<Response<Bytes>, Error>),
    Retry {
        /// Includes the address of the node.
        why: String,
        after: Option<Duration>,
        in_doubt: bool,
        /// Whether the reason comes from a node.
        from_node: bool,
    },
}

impl Operation<'_> {
    /// The error at the deadline.
    fn timed_out(self, mut reasons: Vec<String>) -> Error {
        let is_in_doubt = self.in_doubt.is_some();
        for earlier in self.refused.into_iter().chain(self.in_doubt) {
            if !reasons.contains(&earlier) {
                reasons.insert(0, earlier);
            }
        }
        let why = reasons.join("; ");
        if is_in_doubt { Error::OutcomeUnknown { why } } else { Error::Unavailable { why } }
    }
}

impl Client {
    /// Executes a call. Returns a successful response, or a 404 of Confman.
    pub(super) async fn exchange(&self, call: &Call) -> Result<Response<Bytes>, Error> {
        let clock = &self.inner.host.clock;
        let mut operation = self.operation(call)?;
        let mut pause = PAUSE_MIN;
        let mut earlier_reasons = None;
        loop {
            let (mut reasons, mut not_before) = (Vec::new(), Duration::ZERO);
            for base in self.nodes_in_order(call) {
                match self.attempt(&mut operation, base).await {
                    Attempt::Done(result) => return result,
                    Attempt::Retry { why, after, in_doubt, from_node } => {
                        if from_node {
                            operation.refused = Some(why.clone());
                        }
                        if in_doubt {
                            operation.in_doubt.get_or_insert_with(|| why.clone());
                        }
                        reasons.push(why);
                        not_before = not_before.max(after.unwrap_or_default());
                    }
                }
                if clock.now() >= operation.deadline {
                    break;
                }
            }
            let wait = not_before.max(self.jittered(pause));
            pause = (pause * 2).min(PAUSE_MAX);
            let next_round = clock.now().after(wait);
            if next_round >= operation.deadline {
                // If the deadline has interrupted a connect, the round before it says more, like an invalid certificate.
                let is_cut_short = clock.now() >= operation.deadline
                    && reasons.last().is_some_and(|why| why.ends_with(NO_CONNECTION_IN_TIME));
                return Err(operation.timed_out(earlier_reasons.filter(|_| is_cut_short).unwrap_or(reasons)));
            }
            earlier_reasons = Some(reasons);
            clock.sleep_until(next_round).await;
        }
    }

    fn operation<'a>(&self, call: &'a Call) -> Result<Operation<'a>, Error> {
        let timeout = self.inner.config.timeout;
        let (idempotency_key, timeout) = match call.kind {
            Kind::Write => (Some(self.idempotency_key()?), timeout.min(WRITE_RETRY_MAX)),
            Kind::Read | Kind::ClusterChange => (None, timeout),
        };
        Ok(Operation {
            call,
            request_id: self.request_id.clone().unwrap_or_else(|| self.new_request_id()),
            idempotency_key,
            deadline: self.inner.host.clock.now().after(timeout),
            in_doubt: None,
            refused: None,
            needs_forwarding: false,
        })
    }

    /// The idempotency key of the caller, or a random one.
    fn idempotency_key(&self) -> Result<HeaderValue, Error> {
        let random =
            || format!("{:032x}", self.inner.rng.lock().expect("no holder of this lock can panic").random::<u128>());
        let key = self.idempotency_key.clone().unwrap_or_else(random);
        let invalid = || "the idempotency key contains a character that is not allowed in a header".to_owned();
        HeaderValue::from_str(&key).map_err(|_| Error::Invalid(invalid()))
    }

    /// Sends the request to one node, and follows its redirects.
    async fn attempt(&self, operation: &mut Operation<'_>, first: String) -> Attempt {
        let call = operation.call;
        let (mut base, mut path) = (first.clone(), self.path(call));
        // Names the node that failed, which may be another one than the first, and who redirected to it.
        let with_address = |base: &str, why: String| {
            let source = if base == first { String::new() } else { format!(" (the leader according to {first})") };
            format!("{base}{source}: {why}")
        };
        for _ in 0..=REDIRECTS_MAX {
            let key = self.key();
            let request = match self.request(operation, &path, key.as_ref()) {
                Ok(request) => request,
                Err(error) => return Attempt::Done(Err(error)),
            };
            let outcome = self.send(&base, request, operation).await;
            if let Ok(response) = &outcome {
                self.learn_version(response);
                // Another key may have another principal, for which the idempotency key is new.
                if response.status() == StatusCode::UNAUTHORIZED && operation.in_doubt.is_none() && self.renew_key(key)
                {
                    continue;
                }
            }
            match judge(call.kind, operation.in_doubt.is_some(), &base, &outcome) {
                Verdict::Done => {
                    self.prefer(&base);
                    self.remember_leader(call, &base);
                    if call.kind.is_write() {
                        self.session(|session| session.written_to = Some(base.clone()));
                    }
                    let unavailable = |error: SendError| Error::Unavailable { why: error.to_string() };
                    return Attempt::Done(outcome.map_err(unavailable));
                }
                Verdict::Follow { base: leader, path: new_path } => {
                    if call.kind.is_write() {
                        self.session(|session| session.leader = Some(leader.clone()));
                    }
                    (base, path) = (leader, new_path);
                }
                Verdict::Retry { .. } if is_unusable_redirect(&base, &outcome) && !operation.needs_forwarding => {
                    operation.needs_forwarding = true;
                }
                Verdict::Retry { why, after, in_doubt } => {
                    self.avoid(&base);
                    return Attempt::Retry {
                        why: with_address(&base, why),
                        after,
                        in_doubt,
                        from_node: outcome.is_ok(),
                    };
                }
                Verdict::Failed(error) => {
                    if error.may_have_happened() {
                        self.avoid(&base);
                    }
                    return Attempt::Done(Err(error));
                }
            }
        }
        self.avoid(&base);
        let why = with_address(&first, "redirect loop between nodes".to_owned());
        Attempt::Retry { why, after: None, in_doubt: false, from_node: false }
    }

    fn key(&self) -> Option<String> {
        self.session(|session| session.renewed_key.clone()).or_else(|| self.inner.config.key.clone())
    }

    /// Returns whether there is another key than the one that was refused.
    fn renew_key(&self, refused: Option<String>) -> bool {
        let renewed = self.inner.config.renew_key.as_ref().and_then(|renew| renew());
        let Some(renewed) = renewed.filter(|key| Some(key) != refused.as_ref()) else { return false };
        self.session(|session| session.renewed_key = Some(renewed));
        true
    }

    /// Path and query for the first node. Its timeout is shorter than that of the client, so that the client gets its
    /// explanation.
    fn path(&self, call: &Call) -> String {
        let separator = if call.path.contains('?') { '&' } else { '?' };
        if let Some(reason) = self.override_reason.as_ref().filter(|_| call.kind == Kind::Write) {
            return format!("{}{separator}override={}", call.path, super::path::escaped(reason));
        }
        if !call.reads_state {
            return call.path.clone();
        }
        let timeout = self.attempt_timeout().mul_f64(0.8);
        format!("{}{separator}timeout={}ms", call.path, timeout.as_millis().max(1))
    }

    /// The timeout for one node. A node that hangs must not use up the whole timeout of the operation.
    fn attempt_timeout(&self) -> Duration {
        self.inner.config.timeout / 2
    }

    /// Sends a request to one node, over an idle connection or a new one.
    async fn send(
        &self,
        base: &str,
        request: Request<Bytes>,
        operation: &mut Operation<'_>,
    ) -> Result<Response<Bytes>, SendError> {
        let or_timeout =
            |outcome: Option<_>| outcome.unwrap_or_else(|| Err(SendError::Broken("no response in time".to_owned())));
        if let Some(idle) = self.inner.pool.take(base) {
            match self.send_over(base, idle, request.clone(), operation).await {
                // The node has closed the idle connection. It may still accept a new one.
                Some(Err(SendError::NotSent(_))) => {}
                Some(Err(SendError::Broken(_))) if operation.call.kind == Kind::Read => {}
                outcome => return or_timeout(outcome),
            }
        }
        let clock = &*self.inner.host.clock;
        let config = &self.inner.config;
        let connect_deadline = clock.now().after(config.connect_timeout).min(operation.deadline);
        let connecting = self.inner.host.transport.connect(base);
        match until(clock, connect_deadline, connecting).await {
            Some(Ok(connection)) => or_timeout(self.send_over(base, connection, request, operation).await),
            Some(Err(why)) => Err(SendError::NotSent(why)),
            None => Err(SendError::NotSent(NO_CONNECTION_IN_TIME.to_owned())),
        }
    }

    /// Returns `None` if the node does not respond in time.
    async fn send_over(
        &self,
        base: &str,
        mut connection: Box<dyn Connection>,
        request: Request<Bytes>,
        operation: &mut Operation<'_>,
    ) -> Option<Result<Response<Bytes>, SendError>> {
        let (call, deadline) = (operation.call, operation.deadline);
        let clock = &*self.inner.host.clock;
        let now = clock.now();
        if now >= deadline {
            return Some(Err(SendError::NotSent("the timeout passed before it was sent".to_owned())));
        }
        let attempt_deadline = match call.kind {
            Kind::Read | Kind::Write => now.after(self.attempt_timeout()).min(deadline),
            // It is not retried on another node, so it gets all the remaining time.
            Kind::ClusterChange => deadline,
        };
        let outcome = until(clock, attempt_deadline.after(call.long_poll), connection.send(request)).await;
        operation.deadline = deadline.after(clock.now().since(now).min(call.long_poll));
        if matches!(outcome, Some(Ok(_))) {
            self.inner.pool.give_back(base, connection);
        }
        outcome
    }

    fn request(&self, operation: &Operation<'_>, path: &str, key: Option<&String>) -> Result<Request<Bytes>, Error> {
        let (config, call) = (&self.inner.config, operation.call);
        let request = Request::builder().method(call.method.clone()).uri(path);
        let mut request = request.header(X_REQUEST_ID, operation.request_id.as_str());
        if let Some(key) = &operation.idempotency_key {
            request = request.header(IDEMPOTENCY_KEY, key);
        }
        if let Some(key) = key {
            // Followers redirect clients with X-API-Key, and forward requests with Authorization: many clients drop
            // that header when they follow a redirect.
            let (name, value) = match config.credentials {
                Credentials::ApiKey if !operation.needs_forwarding => (X_API_KEY, key.clone()),
                Credentials::ApiKey | Credentials::Bearer => (AUTHORIZATION, format!("Bearer {key}")),
            };
            let mut value = HeaderValue::from_str(&value).map_err(|_| {
                Error::Invalid("the API key contains a character that is not allowed in a header".to_owned())
            })?;
            value.set_sensitive(true);
            request = request.header(name, value);
        }
        let seen = self.session(|session| session.seen.clone());
        // Only a cluster with several groups sends a time.
        let has_time = seen.time != WallTime(0);
        if has_time && (call.kind.is_write() || config.consistency != Consistency::Eventual) {
            request = request.header(X_CONFMAN_SESSION, seen.to_string());
        }
        if !call.kind.is_write() && config.consistency != Consistency::Eventual {
            if let Some(version) = Some(seen.versions).filter(|versions| !versions.is_empty() && !has_time) {
                request = request.header(X_CONFMAN_MIN_VERSION, version.to_string());
            }
            if config.consistency == Consistency::Linearizable {
                request = request.header(X_CONFMAN_CONSISTENCY, "linearizable");
            }
        }
        if let Some((name, value)) = &call.condition {
            request = request.header(name, value);
        }
        if !call.body.is_empty() {
            request = request.header(CONTENT_TYPE, "application/json");
        }
        let request = request.body(call.body.clone());
        request.map_err(|error| Error::Invalid(format!("invalid request: {error}")))
    }

    /// Remembers the newest version of the session. If that version no longer exists after a restore, starts a new
    /// session.
    fn learn_version(&self, response: &Response<Bytes>) {
        let header = response.headers().get(X_CONFMAN_SESSION).or(response.headers().get(X_CONFMAN_VERSION));
        let told: SessionToken = header.and_then(|value| value.to_str().ok()?.parse().ok()).unwrap_or_default();
        let unknown = unknown_version(response);
        self.session(|session| {
            // The request may have asked for another version than that of the session, like a past revision.
            let is_lost = session.seen.versions.iter().any(|version| Some(version) == unknown);
            if is_lost || refuses_session(response) {
                session.seen = SessionToken::default();
            } else {
                session.seen.merge(&told);
            }
        });
    }

    /// The nodes, in the order in which to ask them. Writes go to the leader first.
    fn nodes_in_order(&self, call: &Call) -> Vec<String> {
        let addresses = &self.inner.config.addresses;
        self.session(|session| {
            let leader = session
                .leaders
                .get(call.parent())
                .or(session.leader.as_ref())
                .filter(|_| call.kind.is_write())
                .cloned();
            let (before, from) = addresses.split_at(session.preferred);
            let others = from.iter().chain(before).filter(|base| Some(*base) != leader.as_ref());
            leader.iter().chain(others).cloned().collect()
        })
    }

    fn remember_leader(&self, call: &Call, base: &str) {
        self.session(|session| {
            if call.kind.is_write() && session.seen.time != WallTime(0) {
                if session.leaders.len() >= LEADERS_MAX {
                    session.leaders.clear();
                }
                session.leaders.insert(call.parent().to_owned(), base.to_owned());
            }
        });
    }

    /// The next operation starts with this node.
    fn prefer(&self, base: &str) {
        let index = self.inner.config.addresses.iter().position(|address| address == base);
        self.session(|session| session.preferred = index.unwrap_or(session.preferred));
    }

    /// The next operation starts with another node.
    pub(super) fn prefer_next_node(&self) {
        let count = self.inner.config.addresses.len();
        self.session(|session| session.preferred = (session.preferred + 1) % count);
    }

    /// The next operation does not start with this node.
    fn avoid(&self, base: &str) {
        let count = self.inner.config.addresses.len();
        self.session(|session| {
            session.leaders.retain(|_, leader| leader != base);
            if session.leader.as_deref() == Some(base) {
                session.leader = None;
            }
            if self.inner.config.addresses[session.preferred] == base {
                session.preferred = (session.preferred + 1) % count;
            }
        });
    }

    pub(super) fn session<T>(&self, access: impl FnOnce(&mut Session) -> T) -> T {
        access(&mut self.inner.session.lock().expect("no holder of this lock can panic"))
    }

    fn new_request_id(&self) -> RequestId {
        RequestId::from_random(self.inner.rng.lock().expect("no holder of this lock can panic").random())
    }

    /// Between half of the pause and all of it, so that clients that failed at the same time do not retry at the same
    /// time.
    fn jittered(&self, pause: Duration) -> Duration {
        let factor = self.inner.rng.lock().expect("no holder of this lock can panic").random_range(0.5..1.0);
        pause.mul_f64(factor)
    }
}
