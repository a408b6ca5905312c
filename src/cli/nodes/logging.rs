//! The log on stderr: text on a terminal, otherwise JSON. No task waits for it.

use std::io::{self, IsTerminal};
use std::time::Duration;

use confman_core::base::AlarmName;
use confman_core::config::LOG_DEFAULT;
use confman_real::output::{OutputHealth, STDERR};
use confman_server::node::{Journal, LocalAlarm, Metrics};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Registry, fmt, reload};

use super::journal::WarningLayer;
use crate::{Failure, detached};

/// How long a node has a warning after it has dropped a line.
const WARN_AFTER_DROP: Duration = Duration::from_secs(60);
/// A write that takes this long is a warning too, before any line is dropped.
const BLOCKED_MAX: Duration = Duration::from_secs(5);

/// The running log. Its level can be changed.
pub(super) struct Logging {
    filter: reload::Handle<EnvFilter, Registry>,
    /// Gets a copy of each warning.
    pub journal: Journal,
}

/// Passes each line to the thread that writes it.
struct Queue;

impl io::Write for Queue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        STDERR.push(line.to_vec());
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// From now on, nothing waits for stderr. Call it before anything can fail.
pub(super) fn detach() -> Result<(), Failure> {
    detached::start_stderr(|lines| tracing::warn!(lines, "dropped log lines that could not be written"))
}

/// Starts logging. Must be called only once.
pub(super) fn start(log: &str, journal: Journal) -> Result<Logging, Failure> {
    let (layer, filter) = reload::Layer::new(filter(log)?);
    let subscriber = tracing_subscriber::registry().with(layer).with(WarningLayer(journal.clone()));
    // Internal errors would be printed directly.
    let lines = fmt::layer().with_writer(|| Queue).log_internal_errors(false);
    if io::stderr().is_terminal() {
        subscriber.with(lines.compact()).init();
    } else {
        // Message and fields at the top level of each JSON object, as log collectors expect.
        subscriber.with(lines.json().flatten_event(true).with_span_list(false)).init();
    }
    Ok(Logging { filter, journal })
}

impl Logging {
    /// Changes the level or filter.
    pub fn change(&self, log: &str) -> Result<(), Failure> {
        let changed = self.filter.reload(filter(log)?);
        changed.map_err(|error| Failure::failed(format!("cannot change the log level: {error}")))
    }
}

/// Adds the metric and the warning about dropped lines.
pub(super) fn register(metrics: &Metrics) {
    metrics.register(|report| {
        let help = "Log lines that were dropped, because standard error was blocked or could not be written.";
        report.counter("confman_log_lines_dropped", help, STDERR.health().dropped as f64)
    });
    metrics.register_check(|| alarm(&STDERR.health()));
}

fn alarm(health: &OutputHealth) -> Option<LocalAlarm> {
    let cause = match health.last_drop.filter(|(ago, _)| *ago < WARN_AFTER_DROP) {
        _ if health.blocked_for >= BLOCKED_MAX => "is blocked".to_owned(),
        Some((_, Some(error))) => format!("cannot be written ({error})"),
        Some((_, None)) => "is read too slowly".to_owned(),
        None => return None,
    };
    let detail = format!(
        "cannot write its log output, because its standard error {cause}. It serves as usual, and has dropped {} lines \
         so far. Repair what takes its log: journald, the log driver, or the disk of the log file",
        health.dropped
    );
    Some(LocalAlarm::new(AlarmName::LogDropped, detail))
}

pub(super) fn filter(log: &str) -> Result<EnvFilter, Failure> {
    // A single level applies to Confman. It makes no library log more.
    let text = match log.parse::<tracing::Level>() {
        Ok(level) if level > tracing::Level::INFO => format!("{LOG_DEFAULT},confman={level}"),
        Ok(_) => LOG_DEFAULT.replacen("info", log, 1),
        Err(_) => log.to_owned(),
    };
    let cannot = |error| Failure::invalid(format!("invalid log filter {text:?}: {error}"));
    let directives: Vec<String> = text.split(',').flat_map(in_each_crate).collect();
    EnvFilter::try_new(directives.join(",")).map_err(cannot)
}

/// An operator names a module without its crate: `confman::raft` stands for `confman_consensus::raft`, and
/// `confman::real` for the crate `confman_real`.
fn in_each_crate(directive: &str) -> Vec<String> {
    const CRATES: [&str; 7] = ["", "core::", "plans::", "storage::", "consensus::", "service::", "server::"];
    match directive.trim().strip_prefix("confman::") {
        Some(module) => CRATES.iter().map(|name| format!("confman_{name}{module}")).collect(),
        None => vec![directive.to_owned()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_level_and_a_filter_are_accepted() {
        let hint = |log| filter(log).expect("a filter").max_level_hint();
        assert_eq!(hint(LOG_DEFAULT), Some(tracing::Level::INFO.into()));
        assert_eq!(hint("debug"), Some(tracing::Level::DEBUG.into()));
        assert!(filter("warn,confman::raft=trace").is_ok());
        assert!(filter("confman=loud").is_err());
    }

    #[test]
    fn a_single_level_makes_no_library_log_more() {
        let subscriber = tracing_subscriber::registry().with(filter("trace").expect("a filter"));
        tracing::subscriber::with_default(subscriber, || {
            assert!(tracing::enabled!(target: "confman_consensus::raft", tracing::Level::TRACE));
            assert!(!tracing::enabled!(target: "sfa", tracing::Level::DEBUG));
        });
    }
}
