//! Puts the load of `confman bench` on etcd, over gRPC, its native protocol. `scripts/bench` runs it.
//!
//! The load, the latencies and the output are the code of `confman bench`. Only the requests differ.

#[path = "../../../src/cli/cluster/bench/fanout.rs"]
mod fanout;
mod grpc;
#[path = "../../../src/cli/cluster/bench/load.rs"]
mod load;
#[path = "../../../src/cli/cluster/bench/measure.rs"]
mod measure;
mod messages;
#[path = "../../../src/cli/cluster/bench/processes.rs"]
mod processes;
mod session;

use std::rc::Rc;
use std::time::Duration;

use clap::Parser;
use rand::SeedableRng;
use rand::rngs::StdRng;

use self::grpc::Channel;
use self::load::{Mix, Values};
use self::measure::{Plan, measure};
use self::messages::{PutRequest, RequestOp, TxnRequest};
use self::session::{Session, Stream, Target, key};

/// The limit of etcd (`--max-txn-ops`).
const TXN_OPS_MAX: u64 = 128;

/// Measures etcd. The options mean the same as those of `confman bench`.
#[derive(Parser)]
struct Arguments {
    /// `host:port` of the nodes that the clients are connected to.
    #[arg(long, value_delimiter = ',', required = true)]
    endpoints: Vec<String>,
    /// Set all keys, and end.
    #[arg(long)]
    fill: bool,
    #[arg(long, default_value_t = 20)]
    writes: u32,
    #[arg(long, default_value_t = 0)]
    lists: u32,
    #[arg(long, default_value_t = 64)]
    connections: usize,
    #[arg(long, default_value_t = 0)]
    watchers: usize,
    #[arg(long, default_value_t = 10_000)]
    keys: u64,
    #[arg(long, default_value_t = 256)]
    value_size: usize,
    /// In seconds.
    #[arg(long, default_value_t = 10.0)]
    duration: f64,
    /// In seconds, for each request.
    #[arg(long, default_value_t = 10.0)]
    timeout: f64,
    /// Linearizable reads instead of serializable ones, which etcd answers from the state of one node.
    #[arg(long)]
    linearizable: bool,
    #[arg(long, value_delimiter = ',')]
    processes: Vec<u32>,
}

fn main() -> Result<(), String> {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| error.to_string())?;
    runtime.block_on(async { if arguments.fill { fill(&arguments).await } else { run(arguments).await } })
}

async fn fill(arguments: &Arguments) -> Result<(), String> {
    let mut channel = Channel::open(&arguments.endpoints[0]).await?;
    let values = Values::new(arguments.value_size);
    let mut rng = StdRng::seed_from_u64(0);
    for first in (0..arguments.keys).step_by(TXN_OPS_MAX as usize) {
        let mut put = |number| RequestOp {
            request_put: Some(PutRequest { key: key(number), value: values.next(&mut rng).into() }),
        };
        let success = (first..arguments.keys.min(first + TXN_OPS_MAX)).map(&mut put).collect();
        channel.call("/etcdserverpb.KV/Txn", &TxnRequest { success }).await?;
    }
    Ok(())
}

async fn run(arguments: Arguments) -> Result<(), String> {
    let Arguments { writes, lists, keys, value_size, processes, .. } = arguments;
    let target = Rc::new(Target { endpoints: arguments.endpoints, serializable: !arguments.linearizable });
    let timeout = Duration::from_secs_f64(arguments.timeout);
    let mix = Mix { writes, lists, keys, value_bytes: value_size, timeout, interval: None };
    let sessions = (0..arguments.connections).map(|number| Session::new(target.clone(), number)).collect();
    let watchers = (0..arguments.watchers).map(|number| Stream::new(target.clone(), number, keys)).collect();
    let writer = Session::new(target.clone(), 0);
    let (warmup, duration) = (Duration::from_secs(1), Duration::from_secs_f64(arguments.duration));
    let plan = Plan { mix, warmup, duration, processes };
    let report = measure(plan, sessions, watchers, writer).await?;
    println!("{}", serde_json::to_string(&report).map_err(|error| error.to_string())?);
    Ok(())
}
