//! Sends traces to a collector by OTLP over HTTP.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};
use std::{fmt, thread};

use bytes::Bytes;
use confman_core::base::Monotonic;
use confman_core::host::{Connection, Span, SpanKind, Traces, Transport};
use hyper::{Request, Response};
use opentelemetry::trace::{SpanContext, SpanKind as OtelKind, Status, TraceFlags, TraceState};
use opentelemetry::{InstrumentationScope, KeyValue};
use opentelemetry_http::{HttpClient, HttpError};
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig, WithHttpConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{SpanData, SpanEvents, SpanExporter as _, SpanLinks};
use tokio::sync::{Mutex, mpsc};

use super::HttpTransport;

/// Exports that wait for the collector. If it is slower than that, or down, spans are dropped.
const QUEUE_MAX: usize = 4096;
/// The maximum number of exports in one request, and how long the first of them waits for others.
const EXPORTS_PER_REQUEST_MAX: usize = 512;
const EXPORT_PAUSE: Duration = Duration::from_millis(500);
const EXPORT_TIMEOUT: Duration = Duration::from_secs(10);

/// Starts to send traces to the collector at a base URL like `http://10.0.0.9:4318`. `attributes` describe this node.
pub fn export_traces(endpoint: &str, attributes: &[(&'static str, String)]) -> Result<Arc<dyn Traces>, String> {
    let client = Client { base: endpoint.to_owned(), connection: Mutex::new(None) };
    let mut exporter = SpanExporter::builder()
        .with_http()
        .with_http_client(client)
        .with_protocol(Protocol::HttpBinary)
        .with_endpoint(format!("{}/v1/traces", endpoint.trim_end_matches('/')))
        .build()
        .map_err(|error| format!("cannot export traces to {endpoint}: {error}"))?;
    let attributes = attributes.iter().map(|(name, value)| KeyValue::new(*name, value.clone()));
    exporter.set_resource(&Resource::builder_empty().with_service_name("confman").with_attributes(attributes).build());
    let (queue, spans) = mpsc::channel(QUEUE_MAX);
    let dropped = Arc::new(AtomicU64::new(0));
    let failed = |error| format!("cannot start the export of traces: {error}");
    // The exporter blocks its thread while it waits for a retry, for as long as the collector asks.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
    let exporting = run(exporter, spans, dropped.clone());
    thread::Builder::new().name("traces".to_owned()).spawn(move || runtime.block_on(exporting)).map_err(failed)?;
    Ok(Arc::new(Queue { queue, dropped }))
}

struct Queue {
    queue: mpsc::Sender<Vec<SpanData>>,
    dropped: Arc<AtomicU64>,
}

impl Traces for Queue {
    fn export(&self, spans: Vec<Span>, now: Monotonic) {
        let wall = SystemTime::now();
        let at = |time: Monotonic| wall.checked_sub(now.since(time)).unwrap_or(wall);
        match self.queue.try_reserve() {
            Ok(place) => place.send(spans.into_iter().map(|span| span_data(span, at)).collect()),
            Err(_) => _ = self.dropped.fetch_add(spans.len() as u64, Ordering::Relaxed),
        }
    }

    fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }
}

fn span_data(span: Span, at: impl Fn(Monotonic) -> SystemTime) -> SpanData {
    let context = span.context;
    SpanData {
        span_context: SpanContext::new(
            context.trace.into(),
            context.span.into(),
            TraceFlags::SAMPLED,
            false,
            TraceState::default(),
        ),
        parent_span_id: span.parent.unwrap_or(0).into(),
        parent_span_is_remote: span.kind == SpanKind::Server,
        span_kind: match span.kind {
            SpanKind::Server => OtelKind::Server,
            SpanKind::Client => OtelKind::Client,
            SpanKind::Internal => OtelKind::Internal,
        },
        name: span.name.into(),
        start_time: at(span.begin),
        end_time: at(span.end),
        attributes: span.attributes.into_iter().map(attribute).collect(),
        dropped_attributes_count: 0,
        events: SpanEvents::default(),
        links: SpanLinks::default(),
        status: if span.failed { Status::error("") } else { Status::Unset },
        instrumentation_scope: InstrumentationScope::builder("confman").build(),
    }
}

/// OpenTelemetry defines the status as an integer. All other attributes are text.
fn attribute((name, value): (&'static str, String)) -> KeyValue {
    match value.parse::<i64>() {
        Ok(status) if name == "http.response.status_code" => KeyValue::new(name, status),
        _ => KeyValue::new(name, value),
    }
}

async fn run(exporter: SpanExporter, mut spans: mpsc::Receiver<Vec<SpanData>>, dropped: Arc<AtomicU64>) {
    let mut is_failing = false;
    let mut exports = Vec::new();
    while let Some(first) = spans.recv().await {
        exports.push(first);
        tokio::time::sleep(EXPORT_PAUSE).await;
        while exports.len() < EXPORTS_PER_REQUEST_MAX
            && let Ok(next) = spans.try_recv()
        {
            exports.push(next);
        }
        let batch = Vec::from_iter(exports.drain(..).flatten());
        let count = batch.len() as u64;
        let exported = exporter.export(batch).await;
        if exported.is_err() {
            dropped.fetch_add(count, Ordering::Relaxed);
        }
        match &exported {
            Ok(()) if is_failing => tracing::info!("traces are exported again"),
            Err(error) if !is_failing => tracing::warn!(%error, "cannot export traces: dropping them until it works"),
            _ => {}
        }
        is_failing = exported.is_err();
    }
}

/// The exporter's requests over our own connections.
struct Client {
    base: String,
    connection: Mutex<Option<Box<dyn Connection>>>,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.base)
    }
}

impl HttpClient for Client {
    // As the macro `async_trait` writes it.
    fn send_bytes<'a, 'async_trait>(
        &'a self,
        request: Request<Bytes>,
    ) -> Pin<Box<dyn Future<Output = Result<Response<Bytes>, HttpError>> + Send + 'async_trait>>
    where
        'a: 'async_trait,
        Self: 'async_trait,
    {
        Box::pin(async move { tokio::time::timeout(EXPORT_TIMEOUT, self.send(request)).await? })
    }
}

impl Client {
    async fn send(&self, mut request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let path = request.uri().path_and_query().map_or("/", |path| path.as_str()).parse()?;
        *request.uri_mut() = path;
        let mut held = self.connection.lock().await;
        let mut connection = match held.take().filter(|connection| connection.is_open()) {
            Some(connection) => connection,
            None => HttpTransport.connect(&self.base).await?,
        };
        let response = connection.send(request).await?;
        *held = Some(connection);
        Ok(response)
    }
}
