//! What an operator sees of a cluster at rest: metrics, alarms, traces, and the use of the disks.

use std::time::Duration;

use confman::base::GroupId;
use serde_json::{Value, json};

use super::{AtRest, PLACE};
use crate::clients::Plain;
use crate::cluster::{ADMIN_KEY, admin_key};
use crate::host::files::DiskFault;
use crate::laws::prompt::{self, Prompt};
use crate::laws::reports::{check_has, samples};
use crate::laws::traces::{self, TRACE};
use crate::nodes::role_name;
use crate::run::leaders::{group_now, newest_registry, replicas};
use crate::run::spawn;
use crate::runtime::{elapsed, sleep};
use crate::schedule::History;

/// The cause of the fault. Those of the schedule have smaller numbers.
const CAUSE: u64 = u64::MAX - 5;
/// The time in which a watch starts, and after which a trace is complete.
const MOMENT: Duration = Duration::from_millis(1_200);

impl AtRest<'_> {
    pub(super) async fn needs_no_disk(&self) -> Result<(), String> {
        let (knobs, workload) = (&self.course.schedule.knobs, &self.course.schedule.workload);
        // History that expires is removed by writes.
        if !self.becomes_quiet().await && knobs.history.retention_ms == History::default().retention_ms {
            return Err("the log keeps growing".to_owned());
        }
        let has_memory = knobs.memory_bytes.is_none() && knobs.limits.keys().all(|name| !name.starts_with("memory"));
        let is_small = workload.value_bytes <= 300 && workload.keys <= 50;
        if !has_memory || !is_small || group_now(self.cluster, "probe") != GroupId::MAIN {
            return Ok(());
        }
        let (disk, began) = (self.cluster.world().disk(self.follower), elapsed());
        disk.disturb(CAUSE, DiskFault::LateReads(prompt::WITHIN));
        let told = self.ask(self.follower, Plain::get(format!("/api/v1/config/probe/node.{}", self.leader))).await;
        disk.mend(CAUSE);
        let judged = Prompt { within: prompt::WITHIN, took: elapsed() - began }.judge(told.as_ref());
        judged.map_err(|why| format!("a read at node {}, whose disk is slow: {why}", self.follower))
    }

    /// Compares the metrics of the leader and the follower with their states, while the follower has a watch.
    pub(super) async fn has_true_metrics(&self) -> Result<(), String> {
        let (cluster, follower) = (self.cluster.clone(), self.follower);
        let watch = Plain::get("/api/v1/watch?namespace=a/x").listening(MOMENT * 3).within(MOMENT * 4);
        spawn(async move { watch.send(&cluster, PLACE, follower, ADMIN_KEY).await });
        sleep(MOMENT).await;
        for node in [self.follower, self.leader] {
            let mut expected = self.metrics_of(node).ok_or("a node does not run")?;
            let before = expected.clone();
            if self.course.schedule.groups.is_none() {
                let quotas = self.get(node, "/api/v1/quotas").await?;
                expected["confman_quota_used_ratio"] = json!(percent_used(&quotas));
            }
            let text = self.get(node, "/metrics").await?;
            if self.metrics_of(node) == Some(before) {
                let judged = check_has(&expected, &samples(text.as_str().unwrap_or_default()));
                judged.map_err(|what| format!("the metrics of node {node}: {what}"))?;
            }
        }
        Ok(())
    }

    fn metrics_of(&self, node: u64) -> Option<Value> {
        let (serving, registry) = (self.cluster.node(node)?.1, newest_registry(self.cluster));
        let seen = serving.observe();
        let [committed, applied] = [seen.committed?, seen.applied?].map(|id| id.index.0 + 1);
        let history = registry.ids().filter_map(|group| Some(serving.history(group, u64::MAX)?.bytes)).sum::<u64>();
        let mut metrics = json!({
            "confman_starting": 0, "confman_ready": 1, "confman_storage_full": 0, "confman_history_bytes": history,
            "confman_watchers": u64::from(node == self.follower), "confman_raft_has_leader": 1,
            "confman_raft_is_leader": u64::from(seen.leads), "confman_raft_committed_entries": committed,
            "confman_raft_applied_entries": applied, "confman_raft_apply_lag_entries": committed.saturating_sub(applied),
        });
        for kind in ["state-hash-mismatch", "state-damaged", "api-keys-differ", "history-differs", "not-a-member"] {
            metrics[format!("confman_alarms{{kind=\"{kind}\"}}")] = 0.into();
        }
        for group in registry.groups.keys() {
            let Some(report) = replicas(self.cluster, *group).remove(&node) else { continue };
            let leads = u64::from(role_name(report.role) == "leader");
            for (name, value) in [("has_leader", 1), ("is_leader", leads), ("applied_index", report.applied?.index.0)] {
                metrics[format!("confman_group_{name}{{group=\"{group}\"}}")] = value.into();
            }
        }
        Some(metrics)
    }

    /// The follower gets one more API key, and loses it again. The leader has an alarm in between.
    pub(super) async fn reloads_keys(&self) -> Result<(), String> {
        let (_, serving) = self.cluster.node(self.follower).ok_or("the follower does not run")?;
        let keys = [admin_key("simulated", ADMIN_KEY), admin_key("second", "second-key")];
        for (count, status) in [(2, 200), (1, 401)] {
            serving.reload_keys(keys[..count].to_vec());
            let told = Plain::get("/api/v1/keys").send(self.cluster, PLACE, self.follower, "second-key").await;
            let alarms = self.get(self.leader, "/api/v1/cluster").await?["alarms"].take();
            let differ = alarms.as_array().into_iter().flatten().any(|alarm| alarm["kind"] == "api-keys-differ");
            if told.as_ref().is_none_or(|told| told.status != status) || differ != (count == 2) {
                return Err(format!("with {count} keys, the second one gets {told:?}, and the alarms are {alarms}"));
            }
        }
        Ok(())
    }

    pub(super) async fn traces_a_write(&self) -> Result<(), String> {
        let schedule = &self.course.schedule;
        let redirects = schedule.knobs.follower_writes == crate::schedule::FollowerWrites::Redirect;
        if !schedule.has_traces() || redirects || schedule.groups.is_some() {
            return Ok(());
        }
        let write =
            Plain::set("probe/traced", "").with("traceparent", format!("00-{:032x}-{:016x}-01", TRACE.0, TRACE.1));
        write.with_key(ADMIN_KEY, true).send(self.cluster, PLACE, self.follower, "").await;
        sleep(MOMENT).await;
        let nodes = self.cluster.members().into_iter().filter_map(|node| self.cluster.node(node));
        traces::check(&Vec::from_iter(nodes.flat_map(|(_, serving)| serving.spans())))
    }
}

/// The highest share of a limit that is used.
fn percent_used(quotas: &Value) -> u64 {
    let share = |quota: &Value, (used, limit): (&str, &str)| {
        Some((quota[used].as_f64()? / quota[limit].as_f64().filter(|limit| *limit > 0.0)? * 100.0) as u64)
    };
    let shares = |quota| [("entries", "maxEntries"), ("bytes", "maxBytes")].map(|members| share(quota, members));
    quotas["items"].as_array().into_iter().flatten().flat_map(shares).flatten().max().unwrap_or(0)
}
