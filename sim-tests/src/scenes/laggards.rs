//! A follower that lags or hangs keeps neither erased values nor old log entries on the other nodes.

use confman_core::base::limits::{APPEND_BYTES, LINK_CALLS};

use super::checked::{Checked, require, same};
use super::new_cluster::{self, SEGMENT_BYTES};
use super::requests::lead;
use super::space::{keep_history, large_write};
use super::stage::{CAUSE, SECOND, Stage, soon, with_low};
use crate::host::files::DiskFault;
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};

const VALUE: &str = "stored-by-mistake";
const HEALTHY: [u64; 2] = [1, 2];
const LAGGARD: u64 = 3;
/// The drill writes 10 MB. A log keeps 2 MB, 1 MB for each of two snapshots, 1.2 MB for four seconds, and three partly
/// used segments. The store is not counted: its old rows stay for a random time.
const LOG_BYTES_MAX: u64 = 28 * SEGMENT_BYTES;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    keep_history(stage, 86_400_000, 50_000).await;
    soon(async || stage.ok(1, lead(1)).await).await?;
    let slow = DiskFault::SlowSyncs(2_000);
    let fault = stage.pick([slow, slow, DiskFault::SlowIo(2_000), DiskFault::Stall(elapsed() + SECOND * 70)]);
    // The follower lacks fewer entries than a usual purge keeps, or more.
    let writes = stage.pick([80, 180]);
    stage.steps.push(format!("{fault:?} at node {LAGGARD}, and {writes} writes"));
    let disk = |node| stage.cluster.world().disk(node);
    disk(LAGGARD).disturb(CAUSE, fault);
    // The follower gets at most two entries with each sync.
    let lag = with_low(&APPEND_BYTES, 4 << 10, async {
        for value in [VALUE, "new"] {
            stage.ok(1, Plain::set("a/k", value)).await?;
        }
        stage.clients(1, (1, writes), &|_| Plain::set("a/other", &"x".repeat(5_000))).await?;
        require(!disk(1).paths_with(VALUE.as_bytes()).is_empty(), "the log must have the value before its erasure")?;
        stage.ok(1, Plain::post("/api/v1/config/a/k/erase", None)).await?;
        sleep(SECOND * 30).await;
        for node in HEALTHY {
            let files = disk(node).paths_with(VALUE.as_bytes());
            same(&format!("the files of node {node} with the value"), Vec::new(), files)?;
        }
        for n in 0..500 {
            stage.ok(1, large_write(n)).await?;
            sleep(SECOND / 15).await;
            let used = disk(1).paths().iter().filter(|path| path.ends_with(".seg")).count() as u64 * SEGMENT_BYTES;
            require(used <= LOG_BYTES_MAX, &format!("the log of the leader has {used} bytes"))?;
        }
        Ok(())
    });
    with_low(&LINK_CALLS, 8, lag).await?;
    disk(LAGGARD).mend(CAUSE);
    stage.caught_up(LAGGARD).await?;
    sleep(SECOND * 30).await;
    same("the files of the follower with the value", Vec::new(), disk(LAGGARD).paths_with(VALUE.as_bytes()))
}
