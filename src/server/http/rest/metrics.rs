//! `GET /metrics`, and the metrics of all HTTP requests.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::{array, fmt};

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use confman_core::host::Work;
use confman_core::metrics::{CONTENT_TYPE, Durations, Metrics, Report};
use confman_core::wire::Slug;

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, answer, local, text};
use crate::http::request::admit::Call;
use crate::http::response::problem::Problem;
use crate::http::response::shape;
use crate::http::routes::names;

pub(crate) const METRICS: &str = "/metrics";

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "getMetrics",
    summary: "Read the metrics of this node",
    description: "In the text format of Prometheus. This needs no leader, and asks no other node. The setting \
                  `monitoring.metrics` opens it to clients without a key.",
    answers: &[answer(200, "The metrics.", &[text("text/plain")])],
    ..local("GET", METRICS, Access::ReaderUnlessOpened, |s, c| Box::pin(get(s, c)))
}];

pub(crate) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    state.services().health.measure_quotas().await;
    let reader = call.caller.is_some().then(|| call.reader(&state));
    let instances = state.services().rollouts.instance_metrics().await;
    let hooks = state.services().hooks.hook_metrics(reader.as_ref()).await;
    let all = [state.metrics().clone(), instances, hooks];
    Ok(respond(state.host().offload(Work::Compute, move || all.iter().map(Metrics::text).collect()).await))
}

pub(crate) fn respond(text: String) -> Response {
    let mut response = shape::empty(StatusCode::OK, None);
    *response.body_mut() = Body::from(text);
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(CONTENT_TYPE));
    response
}

/// The maximum number of measured statuses per endpoint. No endpoint has that many.
const STATUSES_MAX: usize = 24;

/// Durations and problems of all requests. Recording takes no lock.
pub(crate) struct Requests {
    /// In the order of [`names`]. The last one is for requests that match no endpoint.
    routes: Vec<Route>,
    refused: [AtomicU64; Slug::ALL.len()],
}

struct Route {
    method: &'static str,
    path: &'static str,
    /// In the order in which the statuses first occurred.
    by_status: [OnceLock<Box<(u16, Durations)>>; STATUSES_MAX],
}

impl Route {
    /// The durations for each status, with their labels.
    fn times(&self) -> impl Iterator<Item = ([(&'static str, String); 3], &Durations)> {
        self.by_status.iter().map_while(OnceLock::get).map(|seen| {
            let (status, times) = &**seen;
            let (method, route) = (self.method.to_owned(), self.path.to_owned());
            ([("method", method), ("route", route), ("status", status.to_string())], times)
        })
    }
}

impl Requests {
    pub fn new() -> Requests {
        // The method of an unknown request can be any text, so it must not become a label.
        let routes = names().chain([("_OTHER", "-")]).map(|(method, path)| {
            let by_status = array::from_fn(|_| OnceLock::new());
            Route { method, path, by_status }
        });
        Requests { routes: routes.collect(), refused: array::from_fn(|_| AtomicU64::new(0)) }
    }

    /// Records a response. `endpoint` is the position in [`names`] of the one that the request matched, and `refused`
    /// is the problem in the response.
    pub fn record(&self, endpoint: Option<usize>, status: u16, refused: Option<Slug>, time: Duration) {
        let route = &self.routes[endpoint.unwrap_or(self.routes.len() - 1)];
        for slot in &route.by_status {
            let (of, times) = &**slot.get_or_init(|| Box::new((status, Durations::default())));
            if *of == status {
                times.record(time);
                break;
            }
        }
        if let Some(slug) = refused {
            self.refused[slug as usize].fetch_add(1, Ordering::Relaxed);
        }
    }

    pub fn report(&self, report: &mut Report<'_>) -> fmt::Result {
        report.all_durations(
            "http_server_request_duration_seconds",
            "Time until a response begins. Long polls wait for a change.",
            self.routes.iter().flat_map(Route::times),
        )?;
        let refused = Slug::ALL.iter().zip(&self.refused);
        report.counters(
            "confman_requests_refused",
            "Requests that got this problem.",
            refused.map(|(slug, count)| ([("problem", slug.as_str())], count.load(Ordering::Relaxed) as f64)),
        )
    }
}
