//! The log and the snapshots without a node, each against a model of its own.
//!
//! Raft uses few of the orders of operations that they allow, and a run has few power losses and damaged files. Here
//! they cost a millisecond each.

mod log;
mod log_damage;
mod snapshots;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use confman::base::GroupId;
use confman::host::{Host, Lifeline};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::Course;
use super::checks::{Checked, guarded, require, same, with_steps};
use crate::cluster::Cluster;
use crate::host::files::{Disk, DiskSettings};
use crate::laws::storage;
use crate::runtime::elapsed;
use crate::seed::stream;
use crate::world::{COPIES, Stop, World};

const GROUP: GroupId = GroupId(3);
/// The cause of all faults of this disk.
const CAUSE: u64 = 0;
/// Without a fault, all work in the background ends within this time.
const SETTLES: Duration = Duration::from_millis(100);
const PATIENCE: Duration = Duration::from_secs(100);

/// The machine [`COPIES`], with a fast and empty disk.
struct Machine {
    world: Arc<World>,
    host: Host,
    fatal: Arc<Fatal>,
    rng: StdRng,
    /// What was done, for the report of a violation.
    steps: Vec<String>,
}

/// Only notes that the node would stop, so that the failures after it can be checked.
#[derive(Default)]
struct Fatal(AtomicBool);

impl Lifeline for Fatal {
    fn fatal(&self, _reason: &str) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Course {
    pub(super) async fn tries_the_storage(&self, cluster: &Cluster) {
        self.phase("log and snapshots alone");
        let judged = Machine::new(cluster.world(), "log").judge(log::check).await;
        self.laws.judge(elapsed(), storage::LOG, judged);
        let judged = Machine::new(cluster.world(), "snapshots").judge(snapshots::check).await;
        self.laws.judge(elapsed(), storage::SNAPSHOTS, judged);
    }
}

impl Machine {
    fn new(world: &Arc<World>, name: &str) -> Machine {
        let settings = DiskSettings { sync_us: (50, 300), access_us: (10, 50), ..DiskSettings::default() };
        world.stop(COPIES, Stop::Crash);
        world.exchange_disk(COPIES, Disk::new(settings, stream(world.seed, &format!("storage/{name}/disk"))));
        let (fatal, rng) = (Arc::<Fatal>::default(), stream(world.seed, &format!("storage/{name}")));
        let host = Host { lifeline: fatal.clone(), ..world.boot(COPIES).1 };
        Machine { world: world.clone(), host, fatal, rng, steps: Vec::new() }
    }

    async fn judge(mut self, check: impl AsyncFnOnce(&mut Machine) -> Checked) -> Result<(), String> {
        let checked = guarded(PATIENCE, check(&mut self)).await;
        checked.map_err(|what| with_steps(&what, &self.steps))
    }

    fn disk(&self) -> Disk {
        self.world.disk(COPIES)
    }

    fn restart(&mut self, how: Stop) {
        self.steps.push(format!("{how:?}"));
        self.world.stop(COPIES, Stop::Crash);
        if how == Stop::PowerLoss {
            self.disk().power_loss();
        }
        self.disk().mend(CAUSE);
        self.fatal = Arc::default();
        self.host = Host { lifeline: self.fatal.clone(), ..self.world.boot(COPIES).1 };
    }

    fn has_stopped_itself(&self) -> bool {
        self.fatal.0.load(Ordering::Relaxed)
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices.choose(&mut self.rng).expect("there are choices").clone()
    }

    /// Some are only zeros, like a sector that was never written.
    fn bytes(&mut self, lengths: &[usize]) -> Bytes {
        let (most, byte) = (self.pick(lengths), if self.rng.random_ratio(1, 6) { 0 } else { self.rng.random() });
        vec![byte; self.rng.random_range(0..=most)].into()
    }

    async fn read(&self, path: &str) -> Checked<Vec<u8>> {
        let file = self.host.files.open(path).await?;
        Ok(file.read_at(0, file.len().await? as usize).await?.into())
    }

    /// Replaces the content of a file, durably.
    async fn write(&self, path: &str, content: Vec<u8>) -> Checked {
        let (file, length) = (self.host.files.open(path).await?, content.len() as u64);
        file.write_at(0, content.into()).await?;
        file.truncate(length).await?;
        Ok(file.sync().await?)
    }
}
