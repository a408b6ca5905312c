//! What the nodes keep in their stores, files and memory.

use super::{Stopped, stop_if_violated};
use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::laws::{Laws, leftovers, reports, rows};
use crate::runtime::elapsed;

/// Checks a node without requests, if it runs. `kept` is its `raft.logEntriesKept`.
pub fn check_leftovers(cluster: &Cluster, node: u64, kept: u64) -> Result<(), String> {
    let (world, Some((process, serving))) = (cluster.world(), cluster.node(node)) else { return Ok(()) };
    let (stores, tasks) = (world.shelf(node).names(), process.running_tasks());
    leftovers::check_replicas(&tasks, stores.len())
        .and(leftovers::check_files(&[world.disk(node).paths(), stores].concat()))
        .and(leftovers::check_log(&serving.observe(), kept))
        .and(leftovers::check_memory(&reports::samples(&serving.metrics()), &tasks, world.nodes().len()))
        .map_err(|what| format!("node {node}: {what}"))
}

/// Checks the rows of all replicas of a node, as far as they can be read.
pub fn check_rows(cluster: &Cluster, node: u64) -> Result<(), String> {
    let of_group = |group| Some(rows::check(node, group, &cluster.node(node)?.1.rows(group)?));
    newest_registry(cluster).ids().filter_map(of_group).collect()
}

/// Checks the rows of all members.
pub fn judge_rows(cluster: &Cluster, laws: &Laws) -> Result<(), Stopped> {
    for node in cluster.members() {
        laws.judge(elapsed(), rows::NAME, check_rows(cluster, node));
    }
    stop_if_violated(laws)
}
