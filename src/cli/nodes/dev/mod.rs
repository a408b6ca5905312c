//! `confman dev`: runs a cluster on this machine.
//!
//! Each node is a real node: a child process (`confman serve`) with its own configuration file, data directory and log.
//! A killed node is not restarted automatically, as in production; `confman dev` only reports it.
//!
//! | file | contents |
//! |---|---|
//! | here | start, watch and stop the cluster |
//! | `folder.rs` | the `--data` folder: keys, configuration files |
//! | `ports.rs` | chooses and reserves ports |
//! | `children.rs` | the child processes |
//! | `probe.rs` | health checks over HTTP |
//! | `demo/` | the data and the instances of `--demo` |
//! | `screen.rs` | the output |

mod children;
mod demo;
mod folder;
mod ports;
mod probe;
mod screen;

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use self::children::Children;
use self::demo::Demo;
use self::folder::Cluster;
pub(crate) use self::folder::{Access, access, is_cluster};
use self::probe::Probe;
use self::screen::Screen;
use super::nearby;
use crate::{Failure, connection, detached, signals};

/// The default of `--data`.
pub(crate) const FOLDER_DEFAULT: &str = "confman-data";
/// How often nodes are checked until all are ready.
const START_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How often nodes are checked after that.
const WATCH_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// After this time without a ready cluster, a note is printed, and again each time it passes.
const SLOW_START: Duration = Duration::from_secs(10);

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Number of nodes: 1, 3 or 5 [default: that of the existing cluster, or 3].
    #[arg(long, value_parser = ["1", "3", "5"])]
    nodes: Option<String>,
    /// The folder for the ports, keys and data of the cluster. The next start reuses them [env: CONFMAN_DEV] [default:
    /// confman-data].
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// The first port to try for a new cluster. Nodes talk to each other on ports that are 100 higher.
    #[arg(long, value_name = "PORT", default_value_t = 7400, value_parser = clap::value_parser!(u16).range(1024..=60_000))]
    port: u16,
    /// Use TLS. A new cluster gets a certificate authority in the folder, which later commands find there.
    #[arg(long)]
    tls: bool,
    /// Fill an empty cluster with the data of a small company, and run instances that report.
    #[arg(long)]
    demo: bool,
    /// Print one line of JSON when the cluster is ready, and nothing else on standard output.
    #[arg(long)]
    json: bool,
}

const EXAMPLES: &str = "\
Examples:
  confman dev
  confman dev --demo
  confman dev --nodes 5 --data another-cluster --port 7600
  confman dev --tls --data secure
  confman get demo greeting     in the same folder: uses this cluster and its admin key";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let started_at = Instant::now();
    detached::start_stderr(detached::note_dropped)?;
    detached::start_stdout()?;
    let stops = signals::on_thread().map_err(signals::unhandled)?;
    let count = arguments.nodes.as_ref().and_then(|nodes| nodes.parse().ok());
    let named = arguments.data.clone().or_else(|| connection::variable(connection::DEV).map(PathBuf::from));
    let folder = named.clone().unwrap_or_else(|| FOLDER_DEFAULT.into());
    nearby::check_dev(&folder, named.is_some())?;
    confman_real::create_only_private_files();
    let cluster = Cluster::open(&folder, count, arguments.port, arguments.tls)?;
    let probe = Probe::new(cluster.client_tls()?).map_err(|error| Failure::failed(format!("cannot start: {error}")))?;
    let screen = Screen::new(arguments.json);
    let mut dev = Dev { children: Children::start(&cluster)?, probe, cluster: &cluster, screen, leader: None };
    let outcome = dev.start(&stops).and_then(|is_ready| {
        if is_ready {
            cluster.mark_formed();
            let demo = arguments.demo.then(|| Demo::start(&cluster)).transpose()?;
            if !confman_core::base::IS_OPTIMISED {
                dev.screen.note("This is an unoptimised build. To measure or deploy, use `cargo build --release`.");
            }
            dev.screen.ready(&cluster, &dev.children, dev.leader, started_at.elapsed());
            demo.iter().for_each(|demo| dev.screen.note(demo.note));
            dev.watch(&stops);
        }
        Ok(())
    });
    dev.screen.note("Stopping all nodes...");
    dev.children.stop(&stops);
    for id in dev.children.started_manually() {
        dev.screen.note(&format!("node {id} was started manually and keeps running. Stop it in its terminal."));
    }
    outcome
}

/// A running cluster.
struct Dev<'a> {
    cluster: &'a Cluster,
    children: Children,
    probe: Probe,
    screen: Screen,
    leader: Option<u64>,
}

impl Dev<'_> {
    /// Waits until all running nodes are ready and agree on a leader. Returns false if a signal arrives first.
    fn start(&mut self, stops: &Receiver<&'static str>) -> Result<bool, Failure> {
        let (started_at, mut noted_after) = (Instant::now(), Duration::ZERO);
        loop {
            self.report_stopped_nodes();
            let running = self.children.running();
            if running.len() < self.cluster.nodes_needed() {
                let node = self.cluster.nodes.iter().find(|node| !running.contains(&node.id));
                let log = node.map(|node| format!("See the log: {}", node.log.display())).unwrap_or_default();
                return Err(Failure::failed("too few nodes are running to form a cluster").advise(log));
            }
            let leaders: Vec<Option<u64>> = running.iter().map(|id| self.leader_seen_by(*id)).collect();
            if let Some(Some(leader)) = leaders.first()
                && leaders.iter().all(|other| *other == Some(*leader))
            {
                self.leader = Some(*leader);
                return Ok(true);
            }
            if started_at.elapsed() > noted_after + SLOW_START {
                noted_after = started_at.elapsed();
                let not_ready: Vec<String> = running
                    .iter()
                    .zip(&leaders)
                    .filter(|(_, leader)| leader.is_none())
                    .map(|(id, _)| id.to_string())
                    .collect();
                self.screen.note(&format!(
                    "Still waiting for node {} after {} s.",
                    not_ready.join(", "),
                    noted_after.as_secs()
                ));
            }
            if is_stopped_within(stops, START_POLL_INTERVAL) {
                return Ok(false);
            }
        }
    }

    /// Reports changes of the cluster until a signal arrives.
    fn watch(&mut self, stops: &Receiver<&'static str>) {
        while !is_stopped_within(stops, WATCH_POLL_INTERVAL) {
            self.report_stopped_nodes();
            for node in &self.cluster.nodes {
                if self.children.is_stopped(node.id) && self.probe.is_healthy(&node.url) {
                    self.children.mark_started_manually(node.id);
                    self.screen.note(&format!("node {} responds again.", node.id));
                } else if self.children.is_started_manually(node.id) && !self.probe.is_healthy(&node.url) {
                    self.children.mark_stopped(node.id);
                    self.screen.unresponsive(node);
                }
            }
            self.report_leader_change();
        }
    }

    fn report_stopped_nodes(&mut self) {
        for (id, pid, how) in self.children.newly_stopped() {
            if let Some(node) = self.cluster.node(id) {
                self.screen.stopped(node, pid, &how);
            }
        }
    }

    fn report_leader_change(&mut self) {
        let mut serving = self.children.serving().into_iter();
        let leader = serving.find_map(|id| self.leader_seen_by(id));
        if leader != self.leader {
            match leader {
                Some(leader) => self.screen.note(&format!("node {leader} is the leader.")),
                None => self.screen.note("no leader: writes fail until a majority of the nodes is running."),
            }
            self.leader = leader;
        }
    }

    fn leader_seen_by(&self, id: u64) -> Option<u64> {
        let url = self.probe.leader(&self.cluster.node(id)?.url)?;
        self.cluster.nodes.iter().find(|node| node.url == url).map(|node| node.id)
    }
}

/// Waits up to `wait` for a signal that asks to stop.
fn is_stopped_within(stops: &Receiver<&'static str>, wait: Duration) -> bool {
    match stops.recv_timeout(wait) {
        Ok(_) | Err(RecvTimeoutError::Disconnected) => true,
        Err(RecvTimeoutError::Timeout) => false,
    }
}
