//! A machine without a node, for the log and the snapshots alone.
//!
//! Raft uses few of the orders of operations that they allow, and a run has few power losses and damaged files. Here
//! they cost a millisecond each.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::host::{Host, Lifeline};
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::checked::Checked;
use super::stage::{CAUSE, Stage};
use crate::host::files::{Disk, DiskSettings};
use crate::seed::stream;
use crate::world::{COPIES, Stop, World};

pub(super) const GROUP: GroupId = GroupId(3);
/// Without a fault, all work in the background ends within this time.
pub(super) const SETTLES: Duration = Duration::from_millis(100);

/// The machine [`COPIES`], with a fast and empty disk.
pub(super) struct Machine<'a> {
    pub stage: &'a mut Stage,
    pub world: Arc<World>,
    pub host: Host,
    fatal: Arc<Fatal>,
}

/// Only notes that the node would stop, so that the failures after it can be checked.
#[derive(Default)]
struct Fatal(AtomicBool);

impl Lifeline for Fatal {
    fn fatal(&self, _reason: &str) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Machine<'_> {
    pub fn new<'a>(stage: &'a mut Stage, name: &str) -> Machine<'a> {
        let world = stage.cluster.world().clone();
        let settings = DiskSettings { sync_us: (50, 300), access_us: (10, 50), ..DiskSettings::default() };
        world.stop(COPIES, Stop::Crash);
        world.exchange_disk(COPIES, Disk::new(settings, stream(world.seed, &format!("storage/{name}/disk"))));
        let fatal = Arc::<Fatal>::default();
        let host = Host { lifeline: fatal.clone(), ..world.boot(COPIES).1 };
        Machine { stage, world, host, fatal }
    }

    pub fn disk(&self) -> Disk {
        self.world.disk(COPIES)
    }

    pub fn restart(&mut self, how: Stop) {
        self.stage.steps.push(format!("{how:?}"));
        self.world.stop(COPIES, Stop::Crash);
        if how == Stop::PowerLoss {
            self.disk().power_loss();
        }
        self.disk().mend(CAUSE);
        self.fatal = Arc::default();
        self.host = Host { lifeline: self.fatal.clone(), ..self.world.boot(COPIES).1 };
    }

    pub fn has_stopped_itself(&self) -> bool {
        self.fatal.0.load(Ordering::Relaxed)
    }

    pub fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices.choose(&mut self.stage.rng).expect("there are choices").clone()
    }

    /// Some are only zeros, like a sector that was never written.
    pub fn bytes(&mut self, lengths: &[usize]) -> Bytes {
        let (most, byte) =
            (self.pick(lengths), if self.stage.rng.random_ratio(1, 6) { 0 } else { self.stage.rng.random() });
        vec![byte; self.stage.rng.random_range(0..=most)].into()
    }

    pub async fn read(&self, path: &str) -> Checked<Vec<u8>> {
        let file = self.host.files.open(path).await?;
        Ok(file.read_at(0, file.len().await? as usize).await?.into())
    }

    /// Replaces the content of a file, durably.
    pub async fn write(&self, path: &str, content: Vec<u8>) -> Checked {
        let (file, length) = (self.host.files.open(path).await?, content.len() as u64);
        file.write_at(0, content.into()).await?;
        file.truncate(length).await?;
        Ok(file.sync().await?)
    }
}
