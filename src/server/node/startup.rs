use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use confman_core::base::LogIndex;
use confman_core::config::{IssuerConfig, NodeConfig};
use confman_core::host::{Host, Receivers, Traces, Transport};
use confman_core::metrics::Metrics;
use confman_service::features::Journal;
use confman_service::secrets::MasterKeys;
use confman_storage::apply::ApplyHandle;

use crate::http::{Entrance, RestApi};

/// A node that is starting. It accepts requests from the beginning, and responds with its progress.
///
/// It also carries all that a node gets besides its [`Host`] and its [`NodeConfig`].
#[derive(Clone)]
pub struct Startup {
    /// Requests read it before any actor runs, so it has a lock.
    stage: Arc<Mutex<Stage>>,
    entrance: Entrance,
    metrics: Metrics,
    is_done: Arc<AtomicBool>,
    traces: Option<Arc<dyn Traces>>,
    pub(super) issuers: Vec<(IssuerConfig, Arc<dyn Transport>)>,
    pub(super) receivers: Option<Arc<dyn Receivers>>,
    pub(super) master_keys: MasterKeys,
    pub(super) journal: Journal,
}

/// The stages of a start.
#[derive(Clone)]
pub(super) enum Stage {
    Store,
    Snapshot,
    Log,
    Replay { apply: ApplyHandle, upto: Option<LogIndex> },
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Stage::Store => f.write_str("opening its store"),
            Stage::Snapshot => f.write_str("verifying its snapshot"),
            Stage::Log => f.write_str("reading its log"),
            Stage::Replay { apply, upto } => {
                let (applied, upto) = (apply.status().applied.map_or(0, |at| at.index.0), upto.map_or(0, |at| at.0));
                write!(f, "applied log entry {applied} of {upto}")
            }
        }
    }
}

impl Startup {
    /// `reserve_bytes` is the free disk space that a node needs.
    pub fn new(host: &Host, reserve_bytes: u64) -> Startup {
        let stage = Arc::new(Mutex::new(Stage::Store));
        let (said, files) = (stage.clone(), host.files.clone());
        let progress = move || {
            let (stage, free) = (lock(&said).to_string(), files.free_bytes());
            let text = async move {
                match free.await {
                    Ok(free) if free < reserve_bytes => format!("{stage}. The disk has only {free} bytes free"),
                    _ => stage,
                }
            };
            Box::pin(text) as confman_core::host::BoxFuture<'static, String>
        };
        let (metrics, is_done) = (Metrics::default(), Arc::new(AtomicBool::new(false)));
        let done = is_done.clone();
        metrics.register(move |report| {
            let is_starting = u8::from(!done.load(Ordering::Relaxed));
            report.gauge("confman_starting", "1 while this node starts.", is_starting.into())
        });
        let entrance = Entrance::new(host, Arc::new(progress));
        Startup {
            stage,
            entrance,
            metrics,
            is_done,
            traces: None,
            issuers: Vec::new(),
            receivers: None,
            master_keys: MasterKeys::default(),
            journal: Journal::default(),
        }
    }

    /// The node exports its traces to this, if its configuration says so.
    pub fn with_traces(self, traces: Arc<dyn Traces>) -> Startup {
        let counted = traces.clone();
        self.metrics.register(move |report| {
            let help = "Spans that were dropped, because the collector is down or too slow.";
            report.counter("confman_trace_spans_dropped", help, counted.dropped() as f64)
        });
        Startup { traces: Some(traces), ..self }
    }

    pub(super) fn traces(&self) -> Option<Arc<dyn Traces>> {
        self.traces.clone()
    }

    /// All identity providers, each with its connection.
    pub fn with_issuers(self, issuers: Vec<(IssuerConfig, Arc<dyn Transport>)>) -> Startup {
        Startup { issuers, ..self }
    }

    /// The node calls the receivers of hooks with this. Without it, hooks are off.
    pub fn with_receivers(self, receivers: Arc<dyn Receivers>) -> Startup {
        Startup { receivers: Some(receivers), ..self }
    }

    /// Without them, the node can neither read nor write secrets.
    pub fn with_master_keys(self, master_keys: MasterKeys) -> Startup {
        Startup { master_keys, ..self }
    }

    /// Without this call, a bug report has no settings, no warnings, and only the events since the start.
    pub fn with_journal(self, journal: Journal) -> Startup {
        Startup { journal, ..self }
    }

    /// The metrics of the node. They can be read as soon as it begins to start.
    pub fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    pub(super) fn begin(&self, config: &NodeConfig) {
        let keys = (!config.monitoring.metrics_open).then(|| config.api_keys.clone());
        self.entrance.serve_metrics(self.metrics.clone(), keys);
    }

    /// Serves clients: first the progress, then the API of the node.
    pub fn service(&self) -> Entrance {
        self.entrance.clone()
    }

    pub(super) fn enter(&self, stage: Stage) {
        *lock(&self.stage) = stage;
    }

    pub(super) fn done(&self, node: RestApi) {
        self.is_done.store(true, Ordering::Relaxed);
        self.entrance.open(node);
    }
}

fn lock(stage: &Mutex<Stage>) -> std::sync::MutexGuard<'_, Stage> {
    stage.lock().expect("nothing panics while it holds this lock")
}
