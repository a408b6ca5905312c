//! The REST API. Each endpoint is declared next to its handler.
//!
//! A request passes these steps:
//!
//! 1. `response::answer` assigns the request id and makes the path canonical. It also completes the response with the
//!    standard headers and the bodies of errors, and writes the log line.
//! 2. The router of axum matches the path.
//! 3. `request::admit` checks authentication, grants, `Accept` and the query parameters.
//! 4. For a read, `request::read` finds the Raft group and waits until that is new enough. `request::relay` sends it to
//!    another node if this one has no replica.
//! 5. The handler in `rest` converts between wire types and domain types, and leaves the rest to `service`. It
//!    reads with a `Reader`, and writes with a `Submission`.
//!
//! For the protocols of other products, `protocol` takes the place of steps 3 and 4.

mod console;
mod consul;
mod endpoint;
pub mod manual;
mod openapi;
mod protocol;
mod request;
mod response;
mod rest;
mod routes;
mod spring;
mod starting;
mod swagger;
#[cfg(test)]
mod tests;

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::response::Response;
use confman_core::base::RequestId;
use confman_core::config::{ApiKey, FollowerWrites, IssuerConfig, MonitoringConfig, ProtocolsConfig, SignInConfig};
use confman_core::host::{BoxFuture, Host, SharedRng};
use confman_core::metrics::Metrics;
use confman_service::features::{Caller, Client, Journal, Reader, Services};
use confman_service::oidc::IdentityProvider;
use confman_service::replica::ApiHandle;
use confman_service::routing::{Locator, RelayedReads};
use rand::RngExt;
pub use request::auth::KeyRing;
pub use starting::{Entrance, Progress};
use tokio::sync::Semaphore;
use tower::Service;

use self::request::rate::Rates;
use self::request::{auth, relay};
use self::response::answer;
use self::response::cache::Cache;
use self::rest::metrics;

/// The shared state of all handlers. Cheap to clone.
#[derive(Clone)]
pub struct HttpState(
    Arc<Inner>,
    /// The replica for this request, unless it is that of group 0.
    Option<ApiHandle>,
);

/// The settings of the REST interface that do not concern connections.
pub struct Options {
    pub follower_writes: FollowerWrites,
    /// The maximum number of requests per second of each principal. 0 means no maximum.
    pub per_second_max: u32,
    pub monitoring: MonitoringConfig,
    /// Whose tokens clients can use instead of API keys.
    pub issuers: Vec<IdentityProvider>,
    pub sign_in: Option<SignInConfig>,
    pub protocols: ProtocolsConfig,
    /// The source of bug reports.
    pub journal: Journal,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            follower_writes: FollowerWrites::Auto,
            per_second_max: 0,
            monitoring: MonitoringConfig::default(),
            issuers: Vec::new(),
            sign_in: None,
            protocols: ProtocolsConfig::default(),
            journal: Journal::default(),
        }
    }
}

struct Inner {
    services: Arc<Services>,
    host: Host,
    keys: KeyRing,
    options: Options,
    rates: Rates,
    cache: Cache,
    spring_watches: consul::SpringWatches,
    metrics: Metrics,
    requests: Arc<metrics::Requests>,
    request_ids: SharedRng,
    secrets: SharedRng,
    new_key_waits: Semaphore,
    plans: Semaphore,
    checks: Arc<Semaphore>,
}

impl HttpState {
    /// Serves `metrics`, and adds those of HTTP to them.
    pub fn serving(
        host: &Host,
        services: Arc<Services>,
        keys: Vec<ApiKey>,
        options: Options,
        metrics: Metrics,
    ) -> HttpState {
        let requests = Arc::new(metrics::Requests::new());
        let measured = requests.clone();
        metrics.register(move |report| measured.report(report));
        let request_ids = SharedRng::new(host.entropy.fork("request-id"));
        let secrets = SharedRng::new(host.entropy.fork("api-key"));
        let keys = KeyRing::new(keys);
        let state = HttpState(
            Arc::new(Inner {
                services,
                host: host.clone(),
                keys,
                rates: Rates::new(options.per_second_max),
                cache: Cache::new(host),
                spring_watches: consul::SpringWatches::default(),
                options,
                metrics,
                requests,
                request_ids,
                secrets,
                plans: Semaphore::new(rest::plans::PLANS_MAX.get()),
                checks: Arc::new(Semaphore::new(rest::checks::CHECKS_MAX.get())),
                new_key_waits: Semaphore::new(auth::NEW_KEY_WAITS_MAX.get()),
            }),
            None,
        );
        state.publish_key_set();
        state
    }

    fn protocols(&self) -> &ProtocolsConfig {
        &self.0.options.protocols
    }

    fn sign_in(&self) -> Option<&SignInConfig> {
        self.0.options.sign_in.as_ref()
    }

    fn journal(&self) -> &Journal {
        &self.0.options.journal
    }

    /// Replaces the API keys of the configuration file.
    pub fn reload_keys(&self, keys: Vec<ApiKey>) {
        self.0.keys.replace(keys);
        self.publish_key_set();
    }

    /// Replaces those of them that are for backups.
    pub(crate) fn reload_backup_keys(&self, keys: Vec<ApiKey>) {
        self.0.keys.replace_for_backups(keys);
        self.publish_key_set();
    }

    /// Replaces the grants of the tokens of all issuers.
    pub(crate) fn reload_issuers(&self, issuers: &[IssuerConfig]) {
        self.issuers().for_each(|provider| provider.reload(issuers));
        self.publish_key_set();
    }

    fn publish_key_set(&self) {
        let of_tokens = self.issuers().fold(0, |all, provider| all ^ provider.digest());
        self.services().health.publish_key_set(self.0.keys.digest() ^ of_tokens);
    }

    fn issuers(&self) -> impl Iterator<Item = &IdentityProvider> {
        self.0.options.issuers.iter()
    }

    /// The provider of `[auth.oidc]`.
    fn identity_provider(&self) -> Option<&IdentityProvider> {
        self.issuers().find(|provider| provider.is_main())
    }

    fn api(&self) -> &ApiHandle {
        self.1.as_ref().unwrap_or(self.main())
    }

    /// The replica of group 0.
    fn main(&self) -> &ApiHandle {
        self.0.services.main()
    }

    fn groups(&self) -> &Locator {
        &self.0.services.groups
    }

    fn services(&self) -> &Services {
        &self.0.services
    }

    /// An eventual reader. A handler of the REST API gets its reader from the call.
    fn reader<'a>(&'a self, caller: &'a Caller, context: &'a answer::Context) -> Reader<'a> {
        Reader::new(self.services(), Client::Own(caller, self), &context.disclosed)
    }

    fn on_replica(&self, replica: ApiHandle) -> HttpState {
        HttpState(self.0.clone(), Some(replica))
    }

    fn plans(&self) -> &Semaphore {
        &self.0.plans
    }

    fn checks(&self) -> &Arc<Semaphore> {
        &self.0.checks
    }

    fn rates(&self) -> &Rates {
        &self.0.rates
    }

    fn spring_watches(&self) -> &consul::SpringWatches {
        &self.0.spring_watches
    }

    fn cache(&self) -> &Cache {
        &self.0.cache
    }

    fn host(&self) -> &Host {
        &self.0.host
    }

    fn keys(&self) -> &KeyRing {
        &self.0.keys
    }

    fn follower_writes(&self) -> FollowerWrites {
        self.0.options.follower_writes
    }

    fn metrics(&self) -> &Metrics {
        &self.0.metrics
    }

    fn metrics_open(&self) -> bool {
        self.0.options.monitoring.metrics_open
    }

    fn slow_request(&self) -> Duration {
        self.0.options.monitoring.slow_request
    }

    fn requests(&self) -> &metrics::Requests {
        &self.0.requests
    }

    fn random_secret(&self) -> [u8; 32] {
        self.0.secrets.lock().random()
    }

    fn new_request_id(&self) -> RequestId {
        RequestId::from_random(self.0.request_ids.lock().random())
    }
}

/// The REST API of a node. Cheap to clone.
///
/// It is a service around the router instead of one with layers: each layer of the framework costs as much as a tenth
/// of a read.
#[derive(Clone)]
pub struct RestApi {
    state: HttpState,
    endpoints: Router,
}

impl RestApi {
    pub fn new(state: HttpState) -> RestApi {
        let endpoints = routes::table(state.clone());
        RestApi { state, endpoints }
    }

    fn answer(&self, request: Request) -> BoxFuture<'static, Result<Response, Infallible>> {
        let RestApi { state, endpoints } = self.clone();
        Box::pin(async move { Ok(answer::answer(&state, &endpoints, request).await) })
    }

    /// Executes the reads that other nodes relay to the replicas of this one. Runs as long as the node.
    pub async fn serve_relayed(self, reads: RelayedReads) {
        let host = self.state.host().clone();
        reads.serve(host, move |(replica, request)| relay::serve(self.clone(), replica, request)).await;
    }
}

impl Service<Request> for RestApi {
    type Response = Response;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request) -> Self::Future {
        self.answer(request)
    }
}

/// The REST API as a router.
pub fn router(state: HttpState) -> Router {
    Router::new().fallback_service(RestApi::new(state))
}
