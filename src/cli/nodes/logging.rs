//! The log on stderr: text on a terminal, otherwise JSON.

use std::io::IsTerminal;

use tracing_subscriber::EnvFilter;

use crate::cli::Failure;
use crate::config::LOG_DEFAULT;

/// The running log. Its level can be changed.
pub(super) struct Logging(Box<dyn Fn(EnvFilter) -> Result<(), String> + Send>);

/// Starts logging. Must be called only once.
pub(super) fn start(log: &str) -> Result<Logging, Failure> {
    let filter = filter(log)?;
    // Lines that cannot be written (full disk, closed pipe) are dropped. The default, which reports the error on the
    // same stderr, would panic in the task that logs.
    let builder =
        tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).log_internal_errors(false);
    if std::io::stderr().is_terminal() {
        let builder = builder.compact().with_filter_reloading();
        let handle = builder.reload_handle();
        builder.init();
        Ok(Logging(Box::new(move |filter| handle.reload(filter).map_err(|error| error.to_string()))))
    } else {
        // Message and fields at the top level of each JSON object, as log collectors expect.
        let builder = builder.json().flatten_event(true).with_span_list(false).with_filter_reloading();
        let handle = builder.reload_handle();
        builder.init();
        Ok(Logging(Box::new(move |filter| handle.reload(filter).map_err(|error| error.to_string()))))
    }
}

impl Logging {
    /// Changes the level or filter.
    pub fn change(&self, log: &str) -> Result<(), Failure> {
        (self.0)(filter(log)?).map_err(|error| Failure::failed(format!("cannot change the log level: {error}")))
    }
}

pub(super) fn filter(log: &str) -> Result<EnvFilter, Failure> {
    // A single level applies to Confman only; the levels of libraries stay unchanged.
    let text = match log.parse::<tracing::Level>() {
        Ok(_) => LOG_DEFAULT.replacen("info", log, 1),
        Err(_) => log.to_owned(),
    };
    let cannot = |error| Failure::invalid(format!("invalid log filter {text:?}: {error}"));
    EnvFilter::try_new(&text).map_err(cannot)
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
}
