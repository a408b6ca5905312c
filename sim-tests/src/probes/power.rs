//! During the faults: opens copies of logs, as a power loss would leave them.
//!
//! A run has few power losses, and each has one of many possible results. Copies show more of them, and have no
//! consequences for the cluster.

use std::sync::Arc;
use std::time::Duration;

use confman::base::GroupId;
use confman::log::{LogError, Wal, WalSettings, survey};
use rand::RngExt;
use tokio::sync::oneshot;

use crate::cluster::Cluster;
use crate::host::files::Disk;
use crate::laws::{Laws, recovery};
use crate::runtime::cause::Caused;
use crate::runtime::{Guarded, elapsed, sleep, within};
use crate::schedule::{Point, Where, Whose};
use crate::seed::stream;
use crate::world::{COPIES, Stop, World};

/// How long to wait for a write to a log.
const WAIT: Duration = Duration::from_secs(3);
/// Larger disks are not copied, because reading them takes too much real time.
const BYTES_MAX: u64 = 3 << 20;

/// Opens copies until `until`.
pub fn try_losses(cluster: &Cluster, seed: u64, segment_bytes: u64, laws: &Laws, until: Duration) {
    let (cluster, world, laws) = (cluster.clone(), cluster.world().clone(), laws.clone());
    let mut rng = stream(seed, "copies");
    madsim::task::spawn(Caused::new(async move {
        for number in 1_u64.. {
            sleep(cluster.schedule().pause(rng.random_range(100..1_500))).await;
            if elapsed() >= until {
                return;
            }
            let (tell, told) = oneshot::channel();
            let (there, chance) = (world.clone(), stream(seed, &format!("copies/{number}")));
            let strike = Box::new(move |node: u64| {
                let disk = there.disk(node);
                if disk.damages().is_empty() && disk.used() <= BYTES_MAX {
                    // The receiver may have stopped waiting.
                    let _ = tell.send((node, disk.after_power_loss(chance)));
                }
            });
            let (point, any) = (Point::AfterAppendBeforeSync, Where::One(Whose::Any));
            let armed = world.points.arm(point, any, rng.random_range(1..=5), strike);
            match within(WAIT, told).await {
                Some(Ok((node, disk))) => try_loss(&world, node, disk, segment_bytes, &laws).await,
                _ => world.points.disarm(armed),
            }
        }
    }));
}

/// Checks that the log opens on a copy of the disk of a node.
pub async fn try_loss(world: &Arc<World>, node: u64, copy: Disk, segment_bytes: u64, laws: &Laws) {
    world.trace.count("copies of logs opened");
    let opened = recovery::check(Guarded::new(recover(world.clone(), copy, segment_bytes)).await);
    world.stop(COPIES, Stop::Crash);
    let opened = opened.map_err(|what| format!("a power loss of node {node} now: {what}"));
    laws.judge(elapsed(), recovery::NAME, opened);
}

/// Opens the log on a copy of a disk. Returns what an inspection finds there, before and after.
async fn recover(world: Arc<World>, disk: Disk, segment_bytes: u64) -> Result<[survey::LogContent; 2], LogError> {
    world.exchange_disk(COPIES, disk);
    let (_process, host) = world.boot(COPIES);
    let before = survey::read(&*host.files, GroupId::MAIN, None).await?;
    // With this reserve, the log prepares no new segment, which the inspection could find half done.
    let settings = WalSettings { segment_bytes, reserve_bytes: u64::MAX };
    drop(Wal::open(&host, GroupId::MAIN, settings, None).await?);
    let after = survey::read(&*host.files, GroupId::MAIN, None).await?;
    Ok([before, after])
}
