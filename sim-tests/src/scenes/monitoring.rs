//! What an operator sees of a cluster at rest: metrics, alarms, traces, and the use of the disks.

use std::time::Duration;

use confman_core::base::GroupId;
use serde_json::{Value, json};

use super::checked::{Checked, needs};
use super::stage::{CAUSE, PLACE, Stage};
use crate::cluster::admin_key;
use crate::cluster::leaders::{group_now, newest_registry, replicas};
use crate::confidential::ADMIN_KEY;
use crate::host::files::DiskFault;
use crate::laws::prompt::{self, Prompt};
use crate::laws::reports::{check_has, samples};
use crate::laws::traces::{self, TRACE};
use crate::nodes::role_name;
use crate::plain::Plain;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{FollowerWrites, History};

/// The time in which a watch starts, and after which a trace is complete.
const MOMENT: Duration = Duration::from_millis(1_200);

pub(super) async fn idle_disks(stage: &mut Stage) -> Checked {
    let judged = needs_no_disk(stage).await;
    stage.without_election(judged)
}

async fn needs_no_disk(stage: &Stage) -> Result<(), String> {
    let (knobs, workload) = (&stage.schedule().knobs, &stage.schedule().workload);
    // History that expires is removed by writes.
    if !stage.becomes_quiet().await && knobs.history.retention_ms == History::default().retention_ms {
        return Err("the log keeps growing".to_owned());
    }
    let has_memory = knobs.memory_bytes.is_none() && knobs.limits.keys().all(|name| !name.starts_with("memory"));
    let is_small = workload.value_bytes <= 300 && workload.keys <= 50;
    if !has_memory || !is_small || group_now(&stage.cluster, "probe") != GroupId::MAIN {
        return Ok(());
    }
    let (disk, began) = (stage.cluster.world().disk(stage.follower), elapsed());
    disk.disturb(CAUSE, DiskFault::LateReads(prompt::WITHIN));
    let told = stage.ask(stage.follower, Plain::get(format!("/api/v1/config/probe/node.{}", stage.leader))).await;
    disk.mend(CAUSE);
    let judged = Prompt { within: prompt::WITHIN, took: elapsed() - began }.judge_status(told.map(|told| told.status));
    judged.map_err(|why| format!("a read at node {}, whose disk is slow: {why}", stage.follower))
}

pub(super) async fn metrics(stage: &mut Stage) -> Checked {
    let judged = has_true_metrics(stage).await;
    stage.without_election(judged)
}

/// Compares the metrics of the leader and the follower with their states, while the follower has a watch.
async fn has_true_metrics(stage: &Stage) -> Result<(), String> {
    let (cluster, follower) = (stage.cluster.clone(), stage.follower);
    let watch = Plain::get("/api/v1/watch?namespace=a/x").listening(MOMENT * 3).within(MOMENT * 4);
    spawn(async move { watch.send(&cluster, PLACE, follower, ADMIN_KEY).await });
    sleep(MOMENT).await;
    for node in [stage.follower, stage.leader] {
        let mut expected = metrics_of(stage, node).ok_or("a node does not run")?;
        let before = expected.clone();
        if stage.schedule().groups.is_none() {
            let quotas = get(stage, node, "/api/v1/quotas").await?;
            expected["confman_quota_used_ratio"] = json!(percent_used(&quotas));
        }
        let text = get(stage, node, "/metrics").await?;
        if metrics_of(stage, node) == Some(before) {
            let judged = check_has(&expected, &samples(text.as_str().unwrap_or_default()));
            judged.map_err(|what| format!("the metrics of node {node}: {what}"))?;
        }
    }
    Ok(())
}

fn metrics_of(stage: &Stage, node: u64) -> Option<Value> {
    let (serving, registry) = (stage.cluster.node(node)?.1, newest_registry(&stage.cluster));
    let history = registry.ids().filter_map(|group| Some(serving.history(group, u64::MAX)?.bytes)).sum::<u64>();
    let mut metrics = json!({
        "confman_ready": 1, "confman_storage_full": 0, "confman_history_bytes": history,
        "confman_watchers": u64::from(node == stage.follower), "confman_raft_has_leader": 1,
    });
    for kind in ["state-hash-mismatch", "state-damaged", "api-keys-differ", "history-differs", "not-a-member"] {
        metrics[format!("confman_alarms{{kind=\"{kind}\"}}")] = 0.into();
    }
    for group in registry.groups.keys() {
        let Some(report) = replicas(&stage.cluster, *group).remove(&node) else { continue };
        let leads = u64::from(role_name(report.role) == "leader");
        for (name, value) in [("has_leader", 1), ("is_leader", leads), ("applied_index", report.applied?.index.0)] {
            metrics[format!("confman_group_{name}{{group=\"{group}\"}}")] = value.into();
        }
    }
    Some(metrics)
}

pub(super) async fn reloaded_keys(stage: &mut Stage) -> Checked {
    let judged = reloads_keys(stage).await;
    stage.without_election(judged)
}

/// The follower gets one more API key, and loses it again. The leader has an alarm in between.
async fn reloads_keys(stage: &Stage) -> Result<(), String> {
    let (_, serving) = stage.cluster.node(stage.follower).ok_or("the follower does not run")?;
    let keys = [admin_key("simulated", ADMIN_KEY), admin_key("second", "second-key")];
    for (count, status) in [(2, 200), (1, 401)] {
        serving.reload_keys(keys[..count].to_vec());
        let told = Plain::get("/api/v1/keys").send(&stage.cluster, PLACE, stage.follower, "second-key").await;
        let alarms = get(stage, stage.leader, "/api/v1/cluster").await?["alarms"].take();
        let differ = alarms.as_array().into_iter().flatten().any(|alarm| alarm["kind"] == "api-keys-differ");
        if told.as_ref().is_none_or(|told| told.status != status) || differ != (count == 2) {
            return Err(format!("with {count} keys, the second one gets {told:?}, and the alarms are {alarms}"));
        }
    }
    Ok(())
}

pub(super) async fn traced_write(stage: &mut Stage) -> Checked {
    let schedule = stage.schedule();
    needs(schedule.has_traces(), "nodes that export traces")?;
    needs(schedule.knobs.follower_writes != FollowerWrites::Redirect, "followers that forward")?;
    needs(schedule.groups.is_none(), "one group")?;
    let judged = traces_a_write(stage).await;
    stage.without_election(judged)
}

async fn traces_a_write(stage: &Stage) -> Result<(), String> {
    let write = Plain::set("probe/traced", "").with("traceparent", format!("00-{:032x}-{:016x}-01", TRACE.0, TRACE.1));
    write.with_key(ADMIN_KEY, true).send(&stage.cluster, PLACE, stage.follower, "").await;
    sleep(MOMENT).await;
    let nodes = stage.cluster.members().into_iter().filter_map(|node| stage.cluster.node(node));
    traces::check(&Vec::from_iter(nodes.flat_map(|(_, serving)| serving.spans())))
}

/// The highest share of a limit that is used.
fn percent_used(quotas: &Value) -> u64 {
    let share = |quota: &Value, (used, limit): (&str, &str)| {
        Some((quota[used].as_f64()? / quota[limit].as_f64().filter(|limit| *limit > 0.0)? * 100.0) as u64)
    };
    let shares = |quota| [("entries", "maxEntries"), ("bytes", "maxBytes")].map(|members| share(quota, members));
    quotas["items"].as_array().into_iter().flatten().flat_map(shares).flatten().max().unwrap_or(0)
}

/// The body of a successful response.
async fn get(stage: &Stage, node: u64, path: &str) -> Result<Value, String> {
    stage.ok(node, Plain::get(path)).await.map(|told| told.body).map_err(|error| error.to_string())
}
