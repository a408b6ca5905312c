//! Responses while a node starts, which may take minutes: its health, its metrics, and its progress.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::task::{self, Poll};
use std::time::Duration;

use axum::extract::Request;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use confman_core::base::RequestId;
use confman_core::base::limits::limits;
use confman_core::config::ApiKey;
use confman_core::host::{BoxFuture, Host, SharedRng};
use confman_core::metrics::Metrics;
use confman_core::wire::{Health, Slug};
use futures_util::future::select;
use tokio::sync::SetOnce;
use tower::Service;

use super::RestApi;
use super::request::auth::KeyRing;
use super::response::answer::{self, Context};
use super::response::problem::Problem;
use super::response::shape;
use super::rest::health::{HEALTH, READY};
use super::rest::metrics::{self, METRICS};

limits! {
    /// How long a request waits for the node to start. Most starts take less time, so clients hardly notice them.
    PATIENCE: Duration = Duration::from_secs(2);
}

/// Describes what a starting node is doing.
pub type Progress = Arc<dyn Fn() -> BoxFuture<'static, String> + Send + Sync>;

/// Accepts requests while the node starts, and passes them to its REST API as soon as that exists.
#[derive(Clone)]
pub struct Entrance(Arc<Inner>);

struct Inner {
    node: SetOnce<RestApi>,
    host: Host,
    progress: Progress,
    metrics: OnceLock<MetricsOfStart>,
    request_ids: SharedRng,
}

struct MetricsOfStart {
    metrics: Metrics,
    /// `None` if the metrics are open to everyone.
    keys: Option<KeyRing>,
}

impl MetricsOfStart {
    /// Whether the request may read the metrics. Only keys of the configuration file are accepted, because those of
    /// the cluster are not known yet.
    fn opens_to(&self, headers: &HeaderMap) -> bool {
        self.keys.as_ref().is_none_or(|keys| keys.knows(headers))
    }
}

impl Entrance {
    pub fn new(host: &Host, progress: Progress) -> Entrance {
        let request_ids = SharedRng::new(host.entropy.fork("request-id-starting"));
        Entrance(Arc::new(Inner {
            node: SetOnce::new(),
            host: host.clone(),
            progress,
            metrics: OnceLock::new(),
            request_ids,
        }))
    }

    /// Serves the metrics while the node starts. `keys` are the accepted API keys, or `None` if the metrics are open
    /// to everyone.
    pub fn serve_metrics(&self, metrics: Metrics, keys: Option<Vec<ApiKey>>) {
        let _ = self.0.metrics.set(MetricsOfStart { metrics, keys: keys.map(KeyRing::new) });
    }

    /// Passes all further requests to this node.
    pub fn open(&self, node: RestApi) {
        assert!(self.0.node.set(node).is_ok(), "a node starts once");
    }
}

impl Service<Request> for Entrance {
    type Response = Response;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut task::Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request) -> Self::Future {
        match self.0.node.get() {
            Some(node) => node.answer(request),
            None => Box::pin(serve(self.0.clone(), request)),
        }
    }
}

/// Responds to a request that arrived while the node was starting.
async fn serve(inner: Arc<Inner>, request: Request) -> Result<Response, Infallible> {
    let path = request.uri().path();
    if ![HEALTH, READY, METRICS].contains(&path) && inner.node.get().is_none() {
        let (opened, patience) = (pin!(inner.node.wait()), inner.host.sleep(PATIENCE.get()));
        select(opened, patience).await;
    }
    if let Some(node) = inner.node.get() {
        return node.clone().call(request).await;
    }
    let (method, uri) = (request.method().clone(), request.uri().clone());
    let request_id = answer::given_id(request.headers())
        .unwrap_or_else(|| RequestId::from_random(rand::RngExt::random(&mut *inner.request_ids.lock())));
    let reads = |path: &str| uri.path() == path && matches!(method, Method::GET | Method::HEAD);
    let mut response = if reads(HEALTH) {
        shape::json(StatusCode::OK, None, &Health { status: "healthy".to_owned() })
    } else if let Some(found) = inner.metrics.get().filter(|found| reads(METRICS) && found.opens_to(request.headers()))
    {
        metrics::respond(found.metrics.text())
    } else {
        let detail = format!("this node is starting: {}. Send requests to another", (inner.progress)().await);
        Problem::new(Slug::VersionNotReached, detail).retry_later().into_response()
    };
    answer::complete(&mut response, &Context::new(request_id, uri, None), &method);
    Ok(response)
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use confman_core::host::fake;

    use super::*;
    use crate::http::tests::Rest;

    fn ask(entrance: &Entrance, path: &str) -> impl Future<Output = StatusCode> + use<> {
        let request = Request::get(path).body(Body::empty()).expect("a request");
        let answer = entrance.clone().call(request);
        async { answer.await.expect("it always answers").status() }
    }

    #[tokio::test(start_paused = true)]
    async fn who_asks_while_a_node_starts_hardly_notices() {
        let host = fake::host().host;
        let entrance = Entrance::new(&host, Arc::new(|| Box::pin(async { "opening the store".to_owned() })));
        assert_eq!(ask(&entrance, HEALTH).await, StatusCode::OK);
        assert_eq!(ask(&entrance, READY).await, StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(host.clock.now().0, Duration::ZERO, "both are told at once");
        assert_eq!(ask(&entrance, "/nothing").await, StatusCode::SERVICE_UNAVAILABLE, "a long start is told");
        let opens = async {
            host.sleep(PATIENCE.get() / 2).await;
            entrance.open(RestApi::new(Rest::node(1).state));
        };
        let (status, ()) = futures_util::future::join(ask(&entrance, "/nothing"), opens).await;
        assert_eq!(status, StatusCode::NOT_FOUND, "this is from the node");
    }
}
