//! `confman serve`: runs one node until a signal stops it.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_core::base::AlarmName;
use confman_core::base::limits::THREAD_STACK_BYTES;
use confman_core::config::{IssuerConfig, Loaded, NodeConfig, TlsConfig, Unencrypted};
use confman_core::host::{BoxFuture, Host, Transport};
use confman_real::{Finding, OpenError, PeerTls, Port, PortTls, RealHost, TlsError, TlsOptions};
use confman_server::node::{LocalAlarm, Metrics, Node, StartError, Startup};
use futures_util::future::{self, Either};
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Handle};

use super::configuration::ConfigArguments;
use super::reload::{Reloader, detach};
use super::{journal, logging, nearby};
use crate::Failure;
use crate::signals::{self, Signals};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    config: ConfigArguments,
}

const EXAMPLES: &str = "\
Examples:
  confman serve --config /etc/confman/node.toml
  CONFMAN_RAFT_HEARTBEAT=100ms confman serve --config node.toml --log debug

Most settings can also be set with environment variables. Options override variables, and variables override the file.
`confman config check` shows the result. SIGTERM and SIGINT stop the node gracefully. SIGHUP reloads API keys,
master keys and the log level, and reads the TLS certificates again.";

/// The actors have threads of their own, so that thousands of clients do not delay a heartbeat. They have few, because a
/// message between two actors on one thread wakes no other thread.
const PROCESSORS_PER_ACTOR_THREAD: usize = 4;

/// [`Node::start`] on the real runtime. The crate that names the runtime compiles all of Raft, and must be optimised
/// for speed. So the root package does that.
pub type StartNode = fn(Host, NodeConfig, Startup) -> BoxFuture<'static, Result<Node, StartError>>;

pub(crate) fn run(arguments: &Arguments, on_runtime: StartNode) -> Result<(), Failure> {
    logging::detach()?;
    let loaded = arguments.config.load()?;
    nearby::check_node(&loaded.node, &arguments.config.config)?;
    confman_real::create_only_private_files();
    let logging = logging::start(&loaded.log, journal::begin(&loaded))?;
    if !loaded.ignored.is_empty() {
        tracing::warn!(variables = loaded.ignored.join(", "), "ignoring unknown environment variables");
    }
    let start = |threads: &mut Builder| {
        threads.thread_stack_size(THREAD_STACK_BYTES);
        threads.enable_all().build().map_err(|error| Failure::failed(format!("cannot start threads: {error}")))
    };
    let clients = start(Builder::new_multi_thread().thread_name("http"))?;
    let actor_threads = clients.metrics().num_workers().div_ceil(PROCESSORS_PER_ACTOR_THREAD);
    let actors = start(Builder::new_multi_thread().thread_name("actors").worker_threads(actor_threads))?;
    let outcome = clients.block_on(async {
        let mut signals = Signals::catch().map_err(signals::unhandled)?;
        let files = loaded.clone();
        let Some(tls) = unless_stopped(&mut signals, detach(move || Tls::open(&files))).await else { return Ok(()) };
        run_node(Reloader::new(&arguments.config, logging, loaded, tls?), signals, actors.handle(), on_runtime).await
    });
    // The remaining tasks have been told to stop, or are no longer needed.
    clients.shutdown_timeout(Duration::from_secs(1));
    actors.shutdown_timeout(Duration::from_secs(1));
    outcome
}

/// TLS of both ports, and to the identity providers. `None` where it is not used.
#[derive(Clone)]
pub(crate) struct Tls {
    http: Option<PortTls>,
    peer: Option<PeerTls>,
    issuers: Vec<(IssuerConfig, Arc<dyn Transport>)>,
}

impl Tls {
    /// Reads the certificates that the configuration names.
    pub fn open(Loaded { node: config, .. }: &Loaded) -> Result<Tls, Failure> {
        let open = |port: Port, config: &Option<TlsConfig>| {
            config.as_ref().map(|config| PortTls::open(port, config)).transpose()
        };
        let invalid = |error: TlsError| Failure::invalid(error.to_string());
        let http = open(Port::Clients, &config.http.tls).map_err(invalid)?;
        let peer = open(Port::Peers, &config.peer.tls).map_err(invalid)?;
        let peer = peer.map(|port| PeerTls { port, connects: config.peer.connects_with_tls });
        let mut issuers = Vec::new();
        for issuer in &config.issuers {
            let options = TlsOptions { authority: issuer.oidc.authority.clone(), ..TlsOptions::default() };
            let mut transport =
                confman_real::transport_by_proxy(&options).map_err(|error| Failure::invalid(error.to_string()))?;
            if let Some(file) = &issuer.token_file {
                transport = confman_real::with_token_file(transport, issuer.url(), file);
            }
            issuers.push((issuer.clone(), transport));
        }
        Ok(Tls { http, peer, issuers })
    }

    /// What would make handshakes fail.
    pub fn check(&self, config: &NodeConfig) -> Vec<Finding> {
        let for_clients = host_for_clients(config);
        let mut findings = Vec::from_iter(self.http.iter().flat_map(|port| port.check(for_clients.as_deref())));
        findings.extend(self.peer.iter().flat_map(|peer| peer.port.check(host(&config.peer.address).as_deref())));
        for (issuer, _) in &self.issuers {
            if issuer.oidc.authority.is_none() && issuer.url().starts_with("https://") {
                let table = if issuer.is_main() { "auth.oidc" } else { "auth.issuers" };
                let found = confman_real::check_system_authorities();
                findings.extend(found.map(|it| Finding { what: it.what.replace("auth.oidc", table), ..it }));
            }
            let unreadable = issuer.token_file.as_ref().and_then(|file| confman_real::read_token_file(file).err());
            findings.extend(unreadable.map(|what| Finding { what, is_certain: false }));
        }
        findings
    }

    /// Reports a certificate that no client accepts, like an expired one.
    fn register(&self, metrics: &Metrics, config: &NodeConfig) {
        let Some((port, host)) = self.http.clone().zip(host_for_clients(config)) else { return };
        metrics.register_check(move || {
            let Finding { what, .. } = port.check(Some(&host)).into_iter().find(|finding| finding.is_certain)?;
            let detail = format!("has a certificate that clients refuse: {what}. Replace it, or correct the clock");
            Some(LocalAlarm::new(AlarmName::PortDead, detail))
        });
    }

    pub(super) fn ports(&self) -> impl Iterator<Item = &PortTls> {
        self.http.iter().chain(self.peer.as_ref().map(|peer| &peer.port))
    }
}

fn host(address: &str) -> Option<String> {
    Some(address.parse::<http::Uri>().ok()?.host()?.to_owned())
}

/// The name that clients expect in the certificate, if they use TLS.
fn host_for_clients(config: &NodeConfig) -> Option<String> {
    if config.http.url.starts_with("https://") { host(&config.http.url) } else { None }
}

/// Waits for files or for the resolver before the node starts. `None` if a signal stops it first.
async fn unless_stopped<T>(signals: &mut Signals, step: impl Future<Output = T>) -> Option<T> {
    match future::select(pin!(step), pin!(signals.next_stop())).await {
        Either::Left((done, _)) => Some(done),
        Either::Right((signal, _)) => {
            tracing::info!(signal, "stopped during startup");
            None
        }
    }
}

/// Opens ports and files, starts the node, and serves until a signal asks to stop.
async fn run_node(
    mut reloader: Reloader<'_>,
    mut signals: Signals,
    actors: &Handle,
    on_runtime: StartNode,
) -> Result<(), Failure> {
    let config = reloader.loaded.node.clone();
    let failed = |error: &dyn std::fmt::Display| Failure::failed(error.to_string());
    let client_tls = reloader.tls.http.clone();
    let opened = unless_stopped(&mut signals, open_host(&config, reloader.tls.peer.clone(), actors)).await;
    let Some((http, host, peers)) = opened.transpose()? else { return Ok(()) };
    for port in reloader.tls.ports() {
        tokio::spawn(port.clone().follow_files());
    }
    tracing::info!(
        node = config.node.0,
        cluster = config.cluster,
        version = env!("CARGO_PKG_VERSION"),
        http = config.http.listen,
        peer = %peers,
        data = %config.data_dir.display(),
        "starting"
    );
    warn_if_unencrypted(&config);
    let (tls, checked) = (reloader.tls.clone(), config.clone());
    // The check reads token files, which the start does not need.
    let check = tokio::time::timeout(confman_real::STUCK_AFTER, detach(move || Ok(tls.check(&checked))));
    let read = unless_stopped(&mut signals, future::join(check, reloader.first_master_keys())).await;
    let Some((findings, master_keys)) = read else { return Ok(()) };
    for Finding { what, .. } in findings.unwrap_or(Ok(Vec::new()))? {
        tracing::warn!("{what}");
    }
    let mut http_config = config.http.clone();
    let connections_max = confman_real::connections_within_file_limit(http_config.connections_max);
    if connections_max < http_config.connections_max {
        tracing::warn!(
            connections = connections_max,
            "accepting fewer connections than http.connectionsMax, because the limit of open files is too low: raise \
             it (LimitNOFILE=65536 in systemd, ulimit -n 65536 in a shell), or lower http.connectionsMax"
        );
        http_config.connections_max = connections_max;
    }
    let startup = Startup::new(&host, config.storage.reserve_bytes);
    let journal = reloader.logging.journal.clone();
    let startup = startup.with_journal(journal.clone());
    logging::register(startup.metrics());
    confman_real::register_process_metrics(startup.metrics());
    let among_actors = actors.enter();
    confman_real::watch_runtime(startup.metrics());
    drop(among_actors);
    let authorities = reloader.tls.issuers.iter().filter_map(|(issuer, _)| issuer.oidc.authority.as_deref());
    let provider_authority = confman_real::first_to_expire(authorities);
    confman_real::register_expiry_metrics(
        startup.metrics(),
        reloader.tls.ports().cloned().collect(),
        provider_authority,
    );
    let startup = match &config.monitoring.traces {
        Some(traces) => {
            let node = [
                ("service.version", env!("CARGO_PKG_VERSION").to_owned()),
                ("service.namespace", config.cluster.clone()),
                ("service.instance.id", config.node.to_string()),
            ];
            startup.with_traces(confman_real::export_traces(&traces.endpoint, &node).map_err(|error| failed(&error))?)
        }
        None => startup,
    };
    let startup = startup.with_issuers(reloader.tls.issuers.clone());
    let targets = reloader.loaded.hooks.clone();
    let startup =
        if targets.is_empty() { startup } else { startup.with_receivers(confman_real::hook_receivers(targets)) };
    let startup = startup.with_master_keys(master_keys);
    reloader.register(startup.metrics());
    reloader.tls.register(startup.metrics(), &config);
    confman_real::watch_resolver(startup.metrics());
    let watchdog = confman_real::Watchdog::default();
    let address = http.local_addr().map_err(|error| failed(&error))?;
    actors.spawn(watchdog.clone().run(address, startup.metrics().clone()));
    let mut outcome = Ok(None);
    confman_real::serve_http(http, startup.service(), &http_config, client_tls, &watchdog, async {
        // The start may take long: it waits for the disk, or reads a long log. In the meantime the server responds to
        // clients, and a signal can stop the node.
        let starting = actors.spawn(start_node(on_runtime, host, config, startup.clone()));
        let node = match future::select(starting, pin!(signals.next_stop())).await {
            Either::Left((Ok(Ok(node)), _)) => node,
            Either::Left((Ok(Err(failure)), _)) => return outcome = Err(failure),
            Either::Left((Err(lost), _)) => return outcome = Err(failed(&lost)),
            Either::Right((signal, starting)) => {
                starting.abort();
                return tracing::info!(signal, "stopped during startup");
            }
        };
        journal::keep_in(&reloader.loaded.node.data_dir, journal.clone());
        tracing::info!(url = http_config.url, "serving");
        let signal = reloader.serve(&node, &mut signals).await;
        node.end_watches();
        tracing::info!(signal, "stopping: finishing requests in flight, accepting no new ones");
        outcome = Ok(Some(node));
    })
    .await;
    if let Some(node) = outcome? {
        node.stop().await;
        journal::stopped(&journal);
        tracing::info!("stopped");
    }
    Ok(())
}

/// Opens the port for clients, and the host with its port for other nodes.
async fn open_host(
    config: &NodeConfig,
    peer_tls: Option<PeerTls>,
    actors: &Handle,
) -> Result<(TcpListener, Host, SocketAddr), Failure> {
    // The port is checked first, because it fails fast.
    let http =
        once_released(async || confman_real::listen("http.listen", &config.http.listen, CLIENT_BACKLOG).await).await?;
    let (host, peers) = once_released(async || {
        let (dir, listen, tls) = (config.data_dir.clone(), config.peer.listen.clone(), peer_tls.clone());
        let opened = actors.spawn(async move { RealHost::open(&dir, &listen, tls).await });
        opened.await.unwrap_or_else(|lost| Err(OpenError::System(lost.into())))
    })
    .await?;
    Ok((http, host, peers))
}

/// How long a start waits for a port or for the data directory, and how often it tries.
const RELEASE_WAIT: Duration = Duration::from_secs(3);
const RELEASE_INTERVAL: Duration = Duration::from_millis(50);

/// Opens what an earlier process may still hold. After `kill -9`, the system needs a moment to end it.
async fn once_released<T>(open: impl AsyncFn() -> Result<T, OpenError>) -> Result<T, Failure> {
    let begun = Instant::now();
    loop {
        match open().await {
            Err(OpenError::PortTaken { .. } | OpenError::DataDirLocked { .. }) if begun.elapsed() < RELEASE_WAIT => {
                tokio::time::sleep(RELEASE_INTERVAL).await;
            }
            opened => return opened.map_err(|error| Failure::failed(error.to_string())),
        }
    }
}

fn warn_if_unencrypted(config: &NodeConfig) {
    let Unencrypted { http, peer } = config.unencrypted();
    let ports = [("http", http, &config.http.listen), ("peer", peer, &config.peer.listen)];
    let ports: Vec<String> =
        ports.iter().filter(|(_, is_open, _)| *is_open).map(|(name, _, at)| format!("{name}.listen {at}")).collect();
    if !ports.is_empty() {
        tracing::warn!(
            ports = ports.join(", "),
            "accepting connections from other machines without TLS: keys and values can be read on the network. \
             `confman tls new` creates certificates"
        );
    }
}

/// Connections that the kernel queues until they are accepted. Further clients get no response, and retry after a
/// second.
const CLIENT_BACKLOG: u32 = 4096;

/// Starts the node. It runs in its own tasks.
async fn start_node(on_runtime: StartNode, host: Host, config: NodeConfig, startup: Startup) -> Result<Node, Failure> {
    let data = config.data_dir.clone();
    let refused = |error: StartError| {
        Failure::failed(error.to_string())
            .advise(format!("File names are relative to the data directory, {}", data.display()))
    };
    on_runtime(host, config, startup).await.map_err(refused)
}
