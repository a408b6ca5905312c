//! `confman bench`: measures a cluster under load.
//!
//! | file | contents |
//! |---|---|
//! | here | options, the course of a measurement, output |
//! | `measure.rs` | one measurement |
//! | `load.rs` | the load, and its latencies |
//! | `fanout.rs` | the time until all watchers know a write |
//! | `processes.rs` | processor time, memory and disk writes of the nodes |
//! | `session.rs` | a client of the load |
//! | `requests.rs`, `connection.rs` | prepared requests, and connections for them |
//! | `namespace.rs` | the temporary namespace |
//! | `builds.rs` | the warning of unoptimised programs |

mod builds;
mod connection;
mod fanout;
mod load;
mod measure;
mod namespace;
mod processes;
mod requests;
mod session;

use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use clap::{ValueEnum, value_parser};
use confman_core::base::limits::VALUE_BYTES_MAX;
use confman_core::config::parse_duration;
use confman_core::wire::{Cluster, ClusterNode};
use confman_real::ClientTls;
use futures_util::future::{Either, select};

use self::builds::Builds;
use self::connection::Address;
use self::load::{Mix, Operation, Summary};
use self::measure::{Plan, Report, measure};
use self::namespace::Scratch;
use self::requests::KEYS_MAX;
use self::session::{Session, Stream, Target};
use crate::Failure;
use crate::access::secrets;
use crate::connection::{ConnectionOptions, Mode};
use crate::output::{self, Screen, Tone, plain};
use crate::signals::{self, Signals};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Of 100 requests, the number of writes.
    #[arg(long, value_name = "PERCENT", default_value_t = 20, value_parser = value_parser!(u32).range(0..=100))]
    writes: u32,
    /// Of 100 requests, the number of lists of up to 1000 entries. The others read one entry.
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = value_parser!(u32).range(0..=100))]
    lists: u32,
    /// The number of clients. Each sends its next request when it has the response to the last one.
    #[arg(long, value_name = "NUMBER", default_value_t = 64, value_parser = value_parser!(u32).range(0..=100_000))]
    connections: u32,
    /// Requests per second of all clients together [default: as many as possible].
    #[arg(long, value_name = "NUMBER", value_parser = value_parser!(u32).range(1..))]
    rate: Option<u32>,
    /// Watch one entry with this many clients, write it 10 times per second, and measure the time until all know it.
    #[arg(long, value_name = "NUMBER", default_value_t = 0, value_parser = value_parser!(u32).range(0..=100_000))]
    watchers: u32,
    /// The number of entries.
    #[arg(long, value_name = "NUMBER", default_value_t = 10_000,
        value_parser = value_parser!(u64).range(1..=KEYS_MAX))]
    keys: u64,
    /// The size of each value, in bytes.
    #[arg(long, value_name = "BYTES", default_value_t = 256,
        value_parser = value_parser!(u64).range(..=VALUE_BYTES_MAX as u64))]
    value_size: u64,
    /// How long the load runs before it is measured.
    #[arg(long, value_name = "DURATION", default_value = "1s", value_parser = duration)]
    warmup: Duration,
    /// How long to measure.
    #[arg(long, value_name = "DURATION", default_value = "10s", value_parser = duration)]
    duration: Duration,
    /// The nodes that are read. Writes go to the leader.
    #[arg(long, value_name = "NODES", value_enum, default_value = "all")]
    nodes: Nodes,
    /// eventual: the state of the node that responds. linearizable: the latest state, confirmed by a quorum.
    #[arg(long, value_name = "MODE", value_enum, default_value = "eventual")]
    consistency: Mode,
    /// Create the temporary namespace below this one, so that its policies and quotas apply.
    #[arg(long, value_name = "NAMESPACE")]
    below: Option<String>,
    /// Show the processor time, memory and disk writes of these processes on this machine, such as the nodes (Linux).
    #[arg(long, value_name = "PID", value_delimiter = ',')]
    processes: Vec<u32>,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Creates a namespace for the measurement, and deletes it at the end, also after Ctrl-C. Other namespaces are not touched,
but other users of the cluster will notice the load. A failed request is counted and not repeated.

For each kind of request, prints its name, the rate, the latencies p50, p99 and p99.9, the maximum, the longest time
without a success, and the number of errors. Latencies are in milliseconds.

Examples:
  confman bench
  confman bench --writes 100 --connections 1
  confman bench --rate 200 --duration 1m
  confman bench --writes 0 --consistency linearizable --nodes followers
  confman bench --writes 0 --lists 100 --connections 8 --output json
  confman bench --connections 0 --watchers 1000

Exit codes: 0 success, 1 no request succeeded, 2 usage, 3 refused, 4 unavailable, 130 and 143 interrupted.";

/// The default of `--timeout`, for each request.
const TIMEOUT_DEFAULT: Duration = Duration::from_secs(10);
/// Above this share of a core, the command itself limits the results.
const CLIENT_CPU_PERCENT_MAX: f64 = 90.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Nodes {
    All,
    Leader,
    Followers,
}

fn duration(text: &str) -> Result<Duration, String> {
    let duration = parse_duration(text).filter(|duration| !duration.is_zero());
    duration.ok_or_else(|| "expected a duration like 500ms, 10s or 5m".to_owned())
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { writes, lists, connection, .. } = arguments;
    if writes + lists > 100 {
        return Err(Failure::invalid("--writes and --lists are more than 100 percent together"));
    }
    let format = connection.format()?;
    let endpoints = connection.endpoints(TIMEOUT_DEFAULT)?;
    let is_encrypted = endpoints.addresses.iter().any(|address| address.starts_with("https://"));
    let tls = endpoints.tls.load()?;
    let key = endpoints.credential(None)?;
    // The requests of the measurement are encoded once, so they keep their token.
    if let Some(renewer) = &endpoints.renewer
        && Duration::from_secs(renewer.token(None)?.remaining_s()) < arguments.warmup.saturating_add(arguments.duration)
    {
        output::note("warning: your token expires during the measurement: use an API key, or a shorter --duration");
    }
    let builds = Builds { tls: tls.clone(), key: key.clone(), timeout: endpoints.timeout };
    let credentials = key.map(|key| format!("X-API-Key: {key}\r\n")).unwrap_or_default();
    let (report, warning) = connection.run_linearizable(async |client| {
        let cluster = client.survey().await?.cluster;
        if is_encrypted {
            refuse_plain_nodes(&cluster)?;
        }
        let target = arguments.target(&cluster, tls, credentials)?;
        let mut signals = Signals::catch().map_err(signals::unhandled)?;
        let keys = arguments.keys + u64::from(arguments.watchers > 0);
        let scratch = Scratch::create(client, target.namespace.clone(), keys).await?;
        let measured = async {
            scratch.fill(target.value_bytes).await?;
            let report = arguments.measure(Rc::new(target), endpoints.timeout).await.map_err(Failure::failed)?;
            Ok((report, builds.warning(&cluster).await))
        };
        let measured = match select(pin!(measured), pin!(signals.next_stop())).await {
            Either::Left((measured, _)) => measured,
            Either::Right((signal, _)) => Err(signals::interrupted(signal)),
        };
        // A second signal ends the cleaning up.
        let deleted = match select(pin!(scratch.delete()), pin!(signals.next_stop())).await {
            Either::Left((deleted, _)) => deleted.map_err(|error| error.to_string()),
            Either::Right((signal, _)) => Err(signal.to_owned()),
        };
        if let Err(error) = deleted {
            output::note(&format!("namespace {} was not deleted: {error}", scratch.namespace));
        }
        measured
    })?;
    output::print_painted_result(format, &report, &describe(&report, Screen::stdout()))?;
    if let Some(warning) = warning {
        output::note(&warning);
    }
    if report.client_cpu_percent.is_some_and(|percent| percent > CLIENT_CPU_PERCENT_MAX) {
        output::note("this command used a whole processor core: the cluster can do more");
    }
    match report.operations.values().chain(&report.watchers).any(|summary| summary.count > 0) {
        true => Ok(()),
        false => Err(Failure::failed("no request succeeded in this time")),
    }
}

/// Fails if the load would send the API key without TLS, although the user's addresses have it.
fn refuse_plain_nodes(cluster: &Cluster) -> Result<(), Failure> {
    match cluster.nodes.iter().find(|node| !node.url.starts_with("https://")) {
        Some(node) => {
            let what = format!("the cluster names {} for node {}, which is not HTTPS", node.url, node.node);
            Err(Failure::invalid(what).advise("See http.url and [[members]] in the configuration of the nodes"))
        }
        None => Ok(()),
    }
}

impl Arguments {
    /// The nodes to measure, and a new namespace.
    fn target(&self, cluster: &Cluster, tls: Option<ClientTls>, credentials: String) -> Result<Target, Failure> {
        let role = |node: &ClusterNode| node.groups.first().map(|group| group.role.clone()).unwrap_or_default();
        let reachable = || cluster.nodes.iter().filter(|node| node.reachable);
        let address = |node: &ClusterNode| {
            Address::of(&node.url).ok_or_else(|| Failure::failed(format!("the address {} is invalid", node.url)))
        };
        let nodes = reachable().map(address).collect::<Result<Vec<_>, _>>()?;
        let leader = reachable().position(|node| role(node) == "leader");
        let leader = leader.ok_or_else(|| Failure::unavailable("the cluster has no leader now"))?;
        Ok(Target {
            nodes,
            leader,
            tls,
            credentials,
            namespace: format!(
                "{}bench-{}",
                self.below.as_ref().map_or_else(String::new, |it| format!("{it}/")),
                secrets::name()?
            ),
            consistency: self.consistency.name(),
            value_bytes: self.value_size as usize,
        })
    }

    async fn measure(&self, target: Rc<Target>, timeout: Duration) -> Result<Report, String> {
        let interval = self.rate.map(|rate| Duration::from_secs(1) * self.connections / rate);
        let mix = Mix {
            writes: self.writes,
            lists: self.lists,
            keys: self.keys,
            value_bytes: target.value_bytes,
            timeout,
            interval,
        };
        let read: Vec<usize> = (0..target.nodes.len())
            .filter(|node| match self.nodes {
                Nodes::All => true,
                Nodes::Leader => *node == target.leader,
                Nodes::Followers => *node != target.leader,
            })
            .collect();
        if read.is_empty() {
            return Err("the cluster has no followers".to_owned());
        }
        let node = |number: u32| read[number as usize % read.len()];
        let sessions = (0..self.connections).map(|number| Session::new(target.clone(), node(number))).collect();
        let watchers = (0..self.watchers).map(|number| Stream::new(target.clone(), node(number), self.keys)).collect();
        let writer = Session::new(target.clone(), target.leader);
        let plan = Plan { mix, warmup: self.warmup, duration: self.duration, processes: self.processes.clone() };
        measure(plan, sessions, watchers, writer).await
    }
}

fn describe(report: &Report, screen: Screen) -> String {
    let heading = ["REQUEST", "PER SECOND", "P50 MS", "P99 MS", "P99.9 MS", "MAX MS", "PAUSE MS", "ERRORS"];
    let row = |name: &str, summary: &Summary| {
        let Summary { per_second, p50_ms, p99_ms, p999_ms, max_ms, longest_pause_ms, .. } = summary;
        let errors: u64 = summary.errors.values().sum();
        let mut row = vec![plain(name), plain(format!("{per_second:.0}"))];
        row.extend([p50_ms, p99_ms, p999_ms, max_ms, longest_pause_ms].map(|ms| plain(format!("{ms:.2}"))));
        row.push((errors.to_string(), if errors == 0 { Tone::Plain } else { Tone::Bad }));
        row
    };
    let name = |operation: &Operation| match operation {
        Operation::Get => "get",
        Operation::Put => "put",
        Operation::List => "list",
    };
    let mut rows: Vec<_> = report.operations.iter().map(|(operation, summary)| row(name(operation), summary)).collect();
    rows.extend(report.watchers.iter().map(|summary| row("watchers", summary)));
    let mut text = screen.table(&heading, &rows);
    for (reason, count) in report.operations.values().chain(&report.watchers).flat_map(|summary| &summary.errors) {
        text += &format!("{count} failed: {reason}\n");
    }
    if let Some(used) = &report.processes {
        let megabytes: Vec<_> = used.memory_bytes.iter().map(|bytes| format!("{:.0}", *bytes as f64 / 1e6)).collect();
        text += &format!(
            "processes: {:.0} µs of processor time and {:.0} bytes written per request; memory {} MB\n",
            used.cpu_micros_per_operation,
            used.written_bytes_per_operation,
            megabytes.join(", ")
        );
    }
    text
}
