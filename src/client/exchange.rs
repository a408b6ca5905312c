//! Executes one operation: asks nodes until one responds or the deadline has passed.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{Monotonic, RequestId, SessionToken, WallTime};
use confman_core::host::{BoxFuture, Connection, SendError, until};
use http::header::{AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue};
use http::{Request, Response, StatusCode};
use rand::RngExt;

use super::call::Call;
use super::settings::{Consistency, Credentials};
use super::staleness::StaleResponse;
use super::transfer::transfer;
use super::verdict::{Kind, Verdict, is_unusable_redirect, judge, refuses_session, unknown_version};
use super::{Client, Error, Session};

const X_API_KEY: HeaderName = HeaderName::from_static("x-api-key");
const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
pub(super) const X_CONFMAN_VERSION: HeaderName = HeaderName::from_static("x-confman-version");
const X_CONFMAN_MIN_VERSION: HeaderName = HeaderName::from_static("x-confman-min-version");
const X_CONFMAN_CONSISTENCY: HeaderName = HeaderName::from_static("x-confman-consistency");
const X_CONFMAN_SESSION: HeaderName = HeaderName::from_static("x-confman-session");
const X_CONFMAN_ROLLOUT: HeaderName = HeaderName::from_static("x-confman-rollout");
const X_CONFMAN_SERIES: HeaderName = HeaderName::from_static("x-confman-series");
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// Maximum number of redirects per attempt. Working nodes never send more than two in a row.
const REDIRECTS_MAX: usize = 3;
/// The paths whose leaders a client remembers.
const LEADERS_MAX: usize = 1024;
/// The pause after the first unsuccessful round. It doubles after each further round.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The timeout for connecting to a node, with TLS. It grows on a slow link.
const CONNECT_TIMEOUT_MIN: Duration = Duration::from_secs(2);
const CONNECT_TIMEOUT_MAX: Duration = Duration::from_secs(8);
const NO_CONNECTION_IN_TIME: &str = "no connection in time";
const NOT_SENT_IN_TIME: &str = "the timeout passed before it was sent";
/// A write is not repeated after this time, whatever its timeout is: nodes forget idempotency keys after 24 hours of
/// their time, and would then execute the write again.
const WRITE_RETRY_MAX: Duration = Duration::from_secs(12 * 60 * 60);

/// The state of an operation, across its attempts.
#[derive(Clone)]
pub(super) struct Operation<'a> {
    pub call: &'a Call,
    request_id: RequestId,
    idempotency_key: Option<HeaderValue>,
    /// No attempt begins after this time. Only a long poll, or a transfer that makes progress, ends after it.
    pub deadline: Monotonic,
    pub timeout: Duration,
    connect_timeout: Duration,
    /// The number of rounds that have failed.
    pub failed_rounds: u32,
    /// How long a node may wait until its state is new enough.
    pub node_timeout: Duration,
    pub is_linearizable: bool,
    /// The node may lack what the session has seen.
    pub is_outside_session: bool,
    /// Decided once: what the session learns during the operation confirms no other node.
    pub prefers_confirmation: bool,
    /// The node has failed to confirm that it is current, so its response counts as stale.
    pub is_unconfirmed: bool,
    /// Set when the transfer of any attempt makes progress.
    pub has_progress: Arc<AtomicBool>,
    /// Set if an attempt may have been executed: the reason why its outcome is unknown.
    in_doubt: Option<String>,
    /// The reason that the last responding node gave for refusing the request.
    refused: Option<String>,
    /// Set if a node has redirected to an address that this client cannot use, or a write got no response. From then
    /// on, the client asks nodes to forward the request.
    needs_forwarding: bool,
}

/// The result of an attempt: one node, and those that it redirects to.
pub(super) enum Attempt {
    Done(Result<Response<Bytes>, Error>),
    Stale(StaleResponse),
    Retry(Retry),
}

/// Why an attempt has no result.
pub(super) struct Retry {
    /// Includes the address of the node.
    pub why: String,
    after: Option<Duration>,
    in_doubt: bool,
    /// The status of the response, if there was one.
    pub status: Option<StatusCode>,
}

/// The result of asking each node once.
pub(super) enum Round {
    Done(Result<Response<Bytes>, Error>),
    Failed(Vec<Retry>),
}

impl Operation<'_> {
    /// The timeout for one node. A node that hangs must not use up the whole timeout of the operation.
    fn attempt_timeout(&self) -> Duration {
        self.timeout / 2
    }

    /// The result of an attempt for which the token source has no token.
    fn without_token(&self, error: Error) -> Attempt {
        let why = match error {
            Error::Unavailable { why } => why,
            // The error says nothing about the earlier attempt.
            error if self.in_doubt.is_some() => error.to_string(),
            error => return Attempt::Done(Err(error)),
        };
        Attempt::Retry(Retry { why, after: None, in_doubt: false, status: None })
    }

    /// The error at the deadline.
    fn timed_out(self, mut reasons: Vec<String>) -> Error {
        reasons.dedup();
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
    ///
    /// The future is boxed, because each crate that awaits an `async fn` compiles its body again.
    pub(super) fn exchange<'a>(&'a self, call: &'a Call) -> BoxFuture<'a, Result<Response<Bytes>, Error>> {
        Box::pin(self.run_rounds(call))
    }

    async fn run_rounds(&self, call: &Call) -> Result<Response<Bytes>, Error> {
        let clock = &self.inner.host.clock;
        let mut operation = self.operation(call)?;
        let mut pause = PAUSE_MIN;
        let mut earlier_reasons = None;
        loop {
            let round = match call.kind {
                Kind::Read => self.read_round(&operation).await,
                Kind::Write | Kind::ClusterChange => self.write_round(&mut operation).await,
            };
            let retries = match round {
                Round::Done(result) => return result.inspect(|response| self.note_warnings(response)),
                Round::Failed(retries) => retries,
            };
            if let Some(refusal) = retries.iter().rfind(|retry| retry.status.is_some()) {
                operation.refused = Some(refusal.why.clone());
            }
            let not_before = retries.iter().filter_map(|retry| retry.after).max().unwrap_or_default();
            let reasons = Vec::from_iter(retries.into_iter().map(|retry| retry.why));
            operation.failed_rounds += 1;
            // If no node can be reached in time, the link may be slow.
            if operation.refused.is_none() && reasons.iter().any(|why| why.ends_with(NO_CONNECTION_IN_TIME)) {
                operation.connect_timeout = (operation.connect_timeout * 2).min(CONNECT_TIMEOUT_MAX);
            }
            let wait = not_before.max(self.jittered(pause));
            pause = (pause * 2).min(PAUSE_MAX);
            let next_round = clock.now().after(wait);
            if next_round >= operation.deadline || call.probe_limit().is_some() {
                // If the deadline has interrupted a connect, the round before it says more, like an invalid certificate.
                let is_cut_short = clock.now() >= operation.deadline
                    && reasons
                        .last()
                        .is_some_and(|why| why.ends_with(NO_CONNECTION_IN_TIME) || why.ends_with(NOT_SENT_IN_TIME));
                return Err(operation.timed_out(earlier_reasons.filter(|_| is_cut_short).unwrap_or(reasons)));
            }
            earlier_reasons = Some(reasons);
            clock.sleep_until(next_round).await;
        }
    }

    /// Asks one node after the other.
    async fn write_round(&self, operation: &mut Operation<'_>) -> Round {
        let mut retries = Vec::new();
        for base in self.nodes_in_order(operation.call) {
            match self.attempt(operation, base).await {
                Attempt::Done(result) => return Round::Done(result),
                Attempt::Stale(_) => unreachable!("only the response to a read is stale"),
                Attempt::Retry(retry) => {
                    if retry.in_doubt {
                        operation.in_doubt.get_or_insert_with(|| retry.why.clone());
                    }
                    retries.push(retry);
                }
            }
            if self.inner.host.clock.now() >= operation.deadline {
                break;
            }
        }
        Round::Failed(retries)
    }

    pub(super) fn operation<'a>(&self, call: &'a Call) -> Result<Operation<'a>, Error> {
        let timeout = self.timeout;
        let (idempotency_key, timeout) = match call.kind {
            Kind::Write => (Some(self.idempotency_key()?), timeout.min(WRITE_RETRY_MAX)),
            Kind::Read | Kind::ClusterChange => (None, timeout),
        };
        let connect_timeout =
            self.session(|session| session.connect_time * 2).clamp(CONNECT_TIMEOUT_MIN, CONNECT_TIMEOUT_MAX);
        Ok(Operation {
            call,
            request_id: self.request_id.clone().unwrap_or_else(|| self.new_request_id()),
            idempotency_key,
            deadline: self.inner.host.clock.now().after(call.probe_limit().unwrap_or(timeout)).after(call.long_poll),
            timeout,
            connect_timeout: call.probe_limit().unwrap_or(connect_timeout),
            failed_rounds: 0,
            // Less than the timeout of an attempt, so that the client gets the node's explanation.
            node_timeout: timeout / 5 * 2,
            is_linearizable: call.kind == Kind::Read && self.inner.config.consistency == Consistency::Linearizable,
            prefers_confirmation: self.prefers_confirmation(call),
            is_unconfirmed: false,
            is_outside_session: false,
            has_progress: Arc::default(),
            in_doubt: None,
            refused: None,
            needs_forwarding: false,
        })
    }

    /// The idempotency key of the caller, or a random one.
    fn idempotency_key(&self) -> Result<HeaderValue, Error> {
        let random = || format!("{:032x}", self.inner.rng.lock().random::<u128>());
        let key = self.idempotency_key.clone().unwrap_or_else(random);
        let invalid = || "the idempotency key contains a character that is not allowed".to_owned();
        HeaderValue::from_str(&key).map_err(|_| Error::Invalid(invalid()))
    }

    /// Sends the request to one node, and follows its redirects.
    pub(super) async fn attempt(&self, operation: &mut Operation<'_>, first: String) -> Attempt {
        let call = operation.call;
        let (mut base, mut path) = (first.clone(), self.path(operation));
        // Names the node that failed, which may be another one than the first, and who redirected to it.
        let with_address = |base: &str, why: String| {
            let source = if base == first { String::new() } else { format!(" (the leader according to {first})") };
            format!("{base}{source}: {why}")
        };
        let mut refused_token = None;
        for _ in 0..=REDIRECTS_MAX {
            let key = match &self.inner.config.token_source {
                None => self.key(),
                Some(source) => match source(refused_token.clone()).await {
                    Ok(token) => Some(token),
                    Err(error) => return operation.without_token(error),
                },
            };
            let request = match self.request(operation, &path, key.as_ref()) {
                Ok(request) => request,
                Err(error) => return Attempt::Done(Err(error)),
            };
            let outcome = self.send(&base, request, operation).await;
            let verdict = judge(call.kind, operation.in_doubt.is_some(), &base, &outcome);
            // The session learns nothing from a response that may be discarded.
            if let (Verdict::Done, Ok(response)) = (&verdict, &outcome)
                && let Some(stale) = StaleResponse::detect(operation, &base, response, self.inner.host.clock.now())
            {
                return Attempt::Stale(stale);
            }
            if let Ok(response) = &outcome {
                self.learn_version(response);
                let is_refused = response.status() == StatusCode::UNAUTHORIZED;
                if is_refused && self.inner.config.token_source.is_some() && refused_token.is_none() {
                    refused_token = key;
                    continue;
                }
                // Another key may have another principal, for which the idempotency key is new.
                if is_refused && operation.in_doubt.is_none() && self.renew_key(key) {
                    continue;
                }
            }
            match verdict {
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
                    let status = outcome.ok().map(|response| response.status());
                    // The port of the leader may be dead for this client, while the other nodes reach it.
                    operation.needs_forwarding |=
                        call.kind.is_write() && status.is_none() && (base != first || in_doubt);
                    return Attempt::Retry(Retry { why: with_address(&base, why), after, in_doubt, status });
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
        Attempt::Retry(Retry { why, after: None, in_doubt: false, status: None })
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

    /// Path and query for the first node.
    fn path(&self, operation: &Operation<'_>) -> String {
        let call = operation.call;
        let separator = if call.path.contains('?') { '&' } else { '?' };
        if let Some(reason) = self.override_reason.as_ref().filter(|_| call.kind == Kind::Write) {
            return format!("{}{separator}override={}", call.path, super::path::escaped(reason));
        }
        if !call.reads_state {
            return call.path.clone();
        }
        format!("{}{separator}timeout={}ms", call.path, operation.node_timeout.as_millis().max(1))
    }

    /// Sends a request to one node, over an idle connection or a new one.
    async fn send(
        &self,
        base: &str,
        request: Request<Bytes>,
        operation: &Operation<'_>,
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
        let began = clock.now();
        let connect_deadline = began.after(operation.connect_timeout).min(operation.deadline);
        let connecting = self.inner.host.transport.connect(base);
        match until(clock, connect_deadline, connecting).await {
            Some(Ok(connection)) => {
                self.session(|session| session.connect_time = clock.now().since(began));
                or_timeout(self.send_over(base, connection, request, operation).await)
            }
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
        operation: &Operation<'_>,
    ) -> Option<Result<Response<Bytes>, SendError>> {
        let (call, deadline) = (operation.call, operation.deadline);
        let clock = &*self.inner.host.clock;
        let now = clock.now();
        if now >= deadline {
            return Some(Err(SendError::NotSent(NOT_SENT_IN_TIME.to_owned())));
        }
        let attempt_deadline = match call.kind {
            Kind::Read | Kind::Write => now.after(operation.attempt_timeout()).min(deadline),
            // It is not retried on another node, so it gets all the remaining time.
            Kind::ClusterChange => deadline,
        };
        let attempt_deadline = attempt_deadline.after(call.long_poll);
        let outcome = transfer(clock, &mut *connection, request, attempt_deadline, &operation.has_progress).await;
        match outcome {
            Some(Ok(_)) => self.inner.pool.give_back(base, connection),
            Some(Err(_)) => {}
            // The other connections to this node are probably silent, too.
            None => self.inner.pool.close(base),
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
        if self.uses_default_stages && call.kind == Kind::Write {
            request = request.header(X_CONFMAN_ROLLOUT, "default");
        }
        if let (Some(series), Kind::Write) = (&self.series, call.kind) {
            request = request.header(X_CONFMAN_SERIES, series.as_str());
        }
        if let Some(key) = key {
            // Followers redirect clients with X-API-Key, and forward requests with Authorization: many clients drop
            // that header when they follow a redirect.
            let (name, value) = match config.credentials {
                Credentials::ApiKey if !operation.needs_forwarding => (X_API_KEY, key.clone()),
                Credentials::ApiKey | Credentials::Bearer => (AUTHORIZATION, format!("Bearer {key}")),
            };
            let mut value = HeaderValue::from_str(&value)
                .map_err(|_| Error::Invalid("the API key contains a character that is not allowed".to_owned()))?;
            value.set_sensitive(true);
            request = request.header(name, value);
        }
        let seen = self.session(|session| session.seen.clone());
        // Only a cluster with several groups sends a time.
        let has_time = seen.time != WallTime(0);
        let follows_session =
            !operation.is_outside_session && (call.follows_session || config.consistency != Consistency::Eventual);
        if has_time && (call.kind.is_write() || follows_session) {
            request = request.header(X_CONFMAN_SESSION, seen.to_string());
        }
        if !call.kind.is_write() && follows_session && !seen.versions.is_empty() && !has_time {
            request = request.header(X_CONFMAN_MIN_VERSION, seen.versions.to_string());
        }
        if operation.is_linearizable {
            request = request.header(X_CONFMAN_CONSISTENCY, "linearizable");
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
    pub(super) fn learn_version(&self, response: &Response<Bytes>) {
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
    pub(super) fn nodes_in_order(&self, call: &Call) -> Vec<String> {
        if let Some(chosen) = &self.chosen_nodes {
            return chosen.to_vec();
        }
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
    pub(super) fn prefer(&self, base: &str) {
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
        RequestId::from_random(self.inner.rng.lock().random())
    }

    /// Between half of the pause and all of it, so that clients that failed at the same time do not retry at the same
    /// time.
    pub(super) fn jittered(&self, pause: Duration) -> Duration {
        let factor = self.inner.rng.lock().random_range(0.5..1.0);
        pause.mul_f64(factor)
    }
}
