//! Finds out whether an application works with its values: `--health` and `--health-url` of `run` and `render`.

mod command;
mod history;
mod url;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_client::Reporter;
use confman_core::config::parse_duration;
use confman_real::{ClientTls, TlsOptions};
use tokio::time::{Instant, sleep};

use self::history::{History, Verdict};
use self::url::HealthUrl;
use super::feed::Task;
use super::run::Variables;
use crate::{Failure, output};

/// The time before each check. A command without checks works if it survives this long.
const INTERVAL: Duration = Duration::from_secs(1);
/// The time between the successful requests of a canary. A supervisor can restart an application within a second.
const CANARY_INTERVAL: Duration = Duration::from_millis(250);
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(clap::Args, Clone)]
#[command(group(clap::ArgGroup::new("health_check").multiple(true)))]
pub(super) struct HealthOptions {
    /// Run this shell command every second. The values count as applied once it succeeds, and as rejected if it fails
    /// three times in a row.
    #[arg(long, value_name = "COMMAND", requires = "watch", group = "health_check")]
    health: Option<String>,
    /// Like --health, with a GET request to this http or https URL. A status from 200 to 399 is a success.
    #[arg(long, value_name = "URL", requires = "watch", group = "health_check", value_parser = HealthUrl::parse)]
    health_url: Option<HealthUrl>,
    /// The certificate authority of --health-url, as a PEM file [default: those of the system].
    #[arg(long, value_name = "FILE", requires = "health_url")]
    health_ca: Option<PathBuf>,
    /// How long the application may take to start or reload. Within this time, a failed health check rejects nothing.
    #[arg(long, value_name = "DURATION", requires = "health_check", default_value = "10s", value_parser = duration)]
    pub health_grace: Duration,
}

pub(crate) fn duration(text: &str) -> Result<Duration, &'static str> {
    parse_duration(text).ok_or("expected a duration like 500ms, 10s or 5m")
}

impl HealthOptions {
    pub fn has_check(&self) -> bool {
        self.health.is_some() || self.health_url.is_some()
    }
}

/// The health checks of one application.
#[derive(Clone)]
pub(super) struct HealthChecks {
    options: HealthOptions,
    tls: Option<ClientTls>,
    history: Arc<Mutex<History>>,
}

impl HealthChecks {
    pub fn new(options: &HealthOptions) -> Result<HealthChecks, Failure> {
        let trust = |file| ClientTls::new(&TlsOptions { authority: Some(file), ..TlsOptions::default() });
        let tls = options.health_ca.clone().map(trust).transpose();
        let tls = tls.map_err(|error| Failure::invalid(format!("--health-ca: {error}")))?;
        let history = History::new(options.health_grace, Instant::now());
        Ok(HealthChecks { options: options.clone(), tls, history: Arc::new(Mutex::new(history)) })
    }

    /// Judges an application that has just got new values. The command of `--health` gets these variables.
    pub fn watch(&self, reporter: &Reporter, variables: &Variables) -> Task {
        self.history().restart(Instant::now());
        Task(tokio::spawn(self.clone().judge(reporter.clone(), variables.clone())))
    }

    async fn judge(self, reporter: Reporter, variables: Variables) {
        sleep(INTERVAL).await;
        if !self.options.has_check() {
            return reporter.judges(Ok(()));
        }
        let mut has_rejected = false;
        loop {
            let checked = self.check(&variables).await;
            let is_canary = reporter.holds_overlay();
            let is_frequent = is_canary && checked.is_ok() && self.options.health.is_none();
            let verdict = self.history().add(checked, is_canary, Instant::now());
            match verdict {
                Verdict::Healthy => {
                    if std::mem::take(&mut has_rejected) {
                        let check = if self.options.health.is_some() { command::NAME } else { url::NAME };
                        output::note(&format!("{check} succeeds again"));
                    }
                    reporter.judges(Ok(()));
                }
                Verdict::Failed(error) if !has_rejected => {
                    has_rejected = true;
                    output::note(&error);
                    reporter.doubts();
                    reporter.judges(Err(&error));
                }
                Verdict::Unknown | Verdict::Failed(_) => reporter.doubts(),
            }
            sleep(if is_frequent { CANARY_INTERVAL } else { INTERVAL }).await;
        }
    }

    async fn check(&self, variables: &Variables) -> Result<(), String> {
        if let Some(url) = &self.options.health_url {
            url.check(self.tls.as_ref()).await.map_err(|why| format!("{} failed: {why}", url::NAME))?;
        }
        if let Some(script) = &self.options.health {
            command::check(script, variables).await.map_err(|why| format!("{} failed: {why}", command::NAME))?;
        }
        Ok(())
    }

    fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().expect("no holder of this lock can panic")
    }
}
