//! During the faults: opens copies of the logs of all groups, as a power loss would leave them.
//!
//! A run has few power losses, and each has one of many possible results. Copies show more of them, and have no
//! consequences for the cluster.

use std::sync::Arc;
use std::time::Duration;

use confman_core::base::GroupId;
use confman_core::host::Host;
use confman_storage::log::{LogError, Wal, WalSettings, survey};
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
/// The beginning of the record of a replica: its format, and the number of its variant.
const RUNNING: [u8; 2] = [1, 1];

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

/// Checks that the log of each group opens on a copy of the disk of a node.
pub async fn try_loss(world: &Arc<World>, node: u64, copy: Disk, segment_bytes: u64, laws: &Laws) {
    let paths = copy.paths();
    world.exchange_disk(COPIES, copy);
    let (_process, host) = world.boot(COPIES);
    let mut groups = vec![GroupId::MAIN];
    for path in &paths {
        groups.extend(replica_in(&host, path).await);
    }
    for group in groups {
        world.trace.count(if group == GroupId::MAIN {
            "copies of logs opened"
        } else {
            "copies of logs opened, of groups"
        });
        let opened = recovery::check(Guarded::new(recover(host.clone(), group, segment_bytes)).await);
        let opened = opened.map_err(|what| format!("a power loss of node {node} now, in group {group}: {what}"));
        laws.judge(elapsed(), recovery::NAME, opened);
    }
    world.stop(COPIES, Stop::Crash);
}

/// The group whose record a file is, if the record says that the node has a replica. A start removes other logs.
async fn replica_in(host: &Host, path: &str) -> Option<GroupId> {
    let group = GroupId(path.strip_prefix("groups/")?.parse().ok()?);
    let record = host.files.open(path).await.ok()?.read_at(0, RUNNING.len()).await.ok()?;
    (record[..] == RUNNING).then_some(group)
}

/// Opens the log of a group. Returns what an inspection finds there, before and after.
async fn recover(host: Host, group: GroupId, segment_bytes: u64) -> Result<[survey::LogContent; 2], LogError> {
    let before = survey::read(&*host.files, group, None).await?;
    // With this reserve, the log prepares no new segment, which the inspection could find half done.
    let settings = WalSettings { segment_bytes, reserve_bytes: u64::MAX };
    drop(Wal::open(&host, group, settings, None).await?);
    let after = survey::read(&*host.files, group, None).await?;
    Ok([before, after])
}
