//! Reads the configuration and the key files again, at SIGHUP. They may be on a disk that hangs, so the node never
//! waits for them: it goes on with what it has, and reports that.

use std::pin::pin;
use std::sync::{Arc, Mutex};

use confman_core::base::AlarmName;
use confman_core::config::Loaded;
use confman_real::{Detached, PortTls, STUCK_AFTER};
use confman_server::node::{LocalAlarm, MasterKeys, Metrics, Node};
use futures_util::future::{Either, select};
use tokio::time::timeout;

use super::configuration::ConfigArguments;
use super::journal;
use super::logging::Logging;
use super::serve::Tls;
use crate::Failure;
use crate::access::keyring;
use crate::signals::{Request, Signals};

/// The configuration of the running node, and how to reload it.
pub(super) struct Reloader<'a> {
    arguments: &'a ConfigArguments,
    pub logging: Logging,
    pub loaded: Loaded,
    pub tls: Tls,
    /// Why the last read has failed, or has not ended.
    failure: Arc<Mutex<Option<String>>>,
    is_due: bool,
}

impl<'a> Reloader<'a> {
    pub fn new(arguments: &'a ConfigArguments, logging: Logging, loaded: Loaded, tls: Tls) -> Reloader<'a> {
        Reloader { arguments, logging, loaded, tls, failure: Arc::default(), is_due: false }
    }

    /// Reports the files that cannot be used.
    pub fn register(&self, metrics: &Metrics) {
        let failure = self.failure.clone();
        let ports = Vec::from_iter(self.tls.ports().cloned());
        metrics.register_check(move || {
            let own = failure.lock().expect("no holder of this lock can panic").clone();
            let causes = Vec::from_iter(own.into_iter().chain(ports.iter().filter_map(PortTls::file_error))).join("; ");
            let detail = || format!("cannot use a file: {causes}. Repair it before a restart, and send SIGHUP");
            (!causes.is_empty()).then(|| LocalAlarm::new(AlarmName::KeyFile, detail()))
        });
    }

    /// The master keys for the start. If their file is slow, the node starts without them, and reloads them.
    pub async fn first_master_keys(&mut self) -> MasterKeys {
        let read = timeout(STUCK_AFTER, read_master_keys(self.loaded.clone())).await;
        self.is_due = read.is_err();
        let keys = read.unwrap_or_else(|_| Err("reading secrets.keyFile hangs".to_owned()));
        keys.unwrap_or_else(|why| {
            tracing::warn!(why, "starting without master keys, and so without secrets");
            self.report(Some(why));
            MasterKeys::default()
        })
    }

    /// Reloads at each SIGHUP, until a signal asks to stop. Returns its name. Any signal ends a reload that still waits.
    pub async fn serve(&mut self, node: &Node, signals: &mut Signals) -> &'static str {
        let mut request = if self.is_due { Request::Reload } else { signals.next().await };
        loop {
            if let Request::Stop(signal) = request {
                return signal;
            }
            request = match select(pin!(self.reload(node)), pin!(signals.next())).await {
                Either::Left(((), next)) => next.await,
                Either::Right((next, _)) => next,
            };
        }
    }

    /// Applies the settings that can change without a restart. An invalid configuration changes nothing. API keys do
    /// not wait for certificates or master keys: one may have been revoked.
    async fn reload(&mut self, node: &Node) {
        for port in self.tls.ports() {
            let port = port.clone();
            tokio::spawn(async move { port.read_again(true).await });
        }
        let arguments = self.arguments.clone();
        let file = format!("{} or a file that it names", arguments.config.display());
        let loaded = self.wait_for(&file, detach(move || arguments.load())).await;
        let loaded = match loaded.and_then(|loaded| self.logging.change(&loaded.log).map(|()| loaded)) {
            Ok(loaded) => loaded,
            Err(failure) => {
                tracing::error!(why = failure.what, "SIGHUP: invalid configuration, nothing was changed");
                // The reason may quote the file, and every client can read the report.
                return self.report(Some(format!("{file} is invalid, and `confman config check` says why")));
            }
        };
        node.reload_access(&loaded.node);
        let master_keys = self.wait_for("secrets.keyFile", read_master_keys(loaded.clone())).await;
        self.report(master_keys.as_ref().err().cloned());
        match master_keys {
            Ok(keys) => node.reload_master_keys(keys),
            Err(why) => tracing::error!(why, "SIGHUP: the master keys were not changed"),
        }
        let need_restart = loaded.settings_that_need_a_restart(&self.loaded);
        journal::reloaded(&self.logging.journal, &loaded, &need_restart);
        let keys = loaded.node.api_keys.len() + loaded.node.backup_keys.len();
        tracing::info!(keys, log = loaded.log, "SIGHUP: reloaded API keys and log level");
        if !need_restart.is_empty() {
            tracing::warn!(settings = need_restart.join(", "), "SIGHUP: these changed settings need a restart");
        }
        // The other settings stay those of the running node, for the comparison at the next reload.
        self.loaded.log = loaded.log;
    }

    /// Waits for a read without a limit, and reports it if it is stuck.
    async fn wait_for<T>(&self, file: &str, read: impl Future<Output = T>) -> T {
        let mut read = pin!(read);
        if let Ok(result) = timeout(STUCK_AFTER, read.as_mut()).await {
            return result;
        }
        tracing::error!("SIGHUP: reading {file} hangs");
        self.report(Some(format!("reading {file} hangs")));
        read.await
    }

    fn report(&self, failure: Option<String>) {
        *self.failure.lock().expect("no holder of this lock can panic") = failure;
    }
}

async fn read_master_keys(loaded: Loaded) -> Result<MasterKeys, String> {
    detach(move || keyring::read_file(&loaded).map_err(Failure::invalid)).await.map_err(|failure| failure.what)
}

/// Reads files on a thread of their own.
pub(super) async fn detach<T: Clone + Send + Sync + 'static>(
    read: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    Detached::start(read).result().await.map_err(|error| Failure::failed(error.to_string()))?
}
