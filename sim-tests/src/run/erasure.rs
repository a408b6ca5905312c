//! Searches the files and the stores of the members for erased values.

use std::time::Duration;

use super::Course;
use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::laws::erasure;
use crate::model::ErasedValue;
use crate::probes::Stopped;
use crate::runtime::{elapsed, sleep};

const PAUSE: Duration = Duration::from_secs(1);

impl Course {
    /// Waits until no member has one of these values. All members have applied their erasures.
    pub(super) async fn forgets(&self, cluster: &Cluster, values: &[ErasedValue]) -> Result<(), Stopped> {
        if values.is_empty() {
            return Ok(());
        }
        self.trace.count("runs whose files were searched for erased values");
        let give_up_at = elapsed() + erasure::WITHIN;
        for node in cluster.members() {
            while let Err(what) = search(cluster, node, values) {
                if elapsed() > give_up_at {
                    self.laws.judge(elapsed(), erasure::NAME, Err(what));
                    return Err(Stopped::Violation);
                }
                sleep(PAUSE).await;
                self.stop_if_violated()?;
            }
        }
        Ok(())
    }
}

fn search(cluster: &Cluster, node: u64, values: &[ErasedValue]) -> Result<(), String> {
    for (path, bytes) in cluster.world().disk(node).durable_files() {
        // A node keeps what is damaged, as evidence.
        if !path.contains(".bad") {
            erasure::check(node, &path, &bytes, values)?;
        }
    }
    let Some((_, serving)) = cluster.node(node) else { return Ok(()) };
    for group in newest_registry(cluster).ids() {
        let rows = Vec::from_iter(serving.rows(group).into_iter().flatten().map(|(_, row)| row));
        erasure::check(node, &format!("the rows of group {group}"), &rows.concat(), values)?;
    }
    Ok(())
}
