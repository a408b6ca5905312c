//! The metrics of a node and its replicas.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use confman_consensus::raft::{RaftRole, RaftStatus, Standing};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, LogId};
use confman_core::metrics::Report;
use confman_core::model::{Grants, QuotaState, Role};
use confman_core::wire::AlarmKind;

use super::HealthHandle;

limits! {
    /// How long a scrape waits for the stores.
    QUOTAS_WAIT: Duration = Duration::from_millis(500);
}

impl HealthHandle {
    /// Writes the metrics of this node and its Raft groups. The arguments cover all groups.
    pub(crate) fn report_metrics(&self, report: &mut Report<'_>, ready: bool, watchers: usize) -> fmt::Result {
        let status = self.main().members();
        self.report_node(report, &status, ready, watchers)?;
        self.report_raft(report, &status)?;
        self.report_groups(report)?;
        self.report_health(report)?;
        self.report_tenants(report)?;
        self.report_alarms(report, &status)
    }

    /// Reads the quotas of all replicas for the next report. If a store is slow, the last result stays.
    pub async fn measure_quotas(&self) {
        let host = self.host();
        let everything = Arc::new(Grants::everywhere(Role::Reader));
        let deadline = host.clock.now().after(QUOTAS_WAIT.get());
        let mut highest = 0.0_f64;
        for api in self.groups.all_replicas() {
            let Some(quotas) = host.until(deadline, api.quotas(everything.clone())).await else { return };
            for QuotaState { limits, used, .. } in quotas.map(|quotas| quotas.value).unwrap_or_default() {
                // A limit of 0 is meant to be reached.
                let share = |used: u64, limit: Option<u64>| {
                    limit.filter(|limit| *limit > 0).map_or(0.0, |limit| used as f64 / limit as f64)
                };
                highest = highest.max(share(used.entries, limits.entries)).max(share(used.bytes, limits.bytes));
            }
        }
        self.gauges.quota_used.store(highest.to_bits(), Ordering::Relaxed);
    }

    fn report_health(&self, report: &mut Report<'_>) -> fmt::Result {
        let conditions = self.conditions();
        let oldest = self.groups.all_replicas().iter().map(|api| api.age().time).max();
        report.gauge(
            "confman_age_seconds",
            "How long ago all replicas on this node were last sure to be current.",
            oldest.unwrap_or_default().as_secs_f64(),
        )?;
        report.gauge(
            "confman_stalled_replicas",
            "Replicas on this node that are stale and make no progress.",
            conditions.stalled.len() as f64,
        )?;
        report.gauge(
            "confman_master_key_missing",
            "1 if this node lacks the master key of the cluster.",
            f64::from(conditions.missing_key.is_some()),
        )?;
        report.gauge(
            "confman_changes_failed",
            "Changes that were not published or reverted at their time, in the groups that this node leads.",
            conditions.timers.failed.len() as f64,
        )?;
        report.gauge(
            "confman_changes_overdue",
            "Changes that still wait after their time, in the groups that this node leads.",
            conditions.timers.overdue.len() as f64,
        )?;
        // With one kind that is always there, a healthy node has the metric too.
        let mut alarms = BTreeMap::from([(AlarmName::DiskFull.as_str().to_owned(), 0.0)]);
        for warning in self.own_warnings() {
            *alarms.entry(warning.kind).or_default() += 1.0;
        }
        report.gauges(
            "confman_troubles",
            "Conditions that this node has found, and that need an operator.",
            alarms.iter().map(|(kind, count)| ([("kind", kind.as_str())], *count)),
        )?;
        let round_trips = self.main().shared.backend.peers.round_trips();
        report.gauges(
            "confman_link_round_trip_seconds",
            "The steady round trip to another node.",
            round_trips.iter().map(|(node, time)| ([("peer", node.0)], time.as_secs_f64())),
        )?;
        report.gauges(
            "confman_link_slow",
            "1 if the round trip to another node is too long for the election timeouts.",
            round_trips.keys().map(|node| ([("peer", node.0)], flag(conditions.slow_links.contains_key(node)))),
        )
    }

    fn report_tenants(&self, report: &mut Report<'_>) -> fmt::Result {
        let view = self.main().shared.backend.state.view();
        let next = view.api_keys().iter().filter_map(|key| key.expires_at).filter(|end| *end > view.log_time()).min();
        report.gauge(
            "confman_api_key_expiry_timestamp_seconds",
            "When the next API key of the cluster expires, as Unix time. 0 if none does.",
            next.unwrap_or_default().0 as f64 / 1000.0,
        )?;
        report.gauge(
            "confman_quota_used_ratio",
            "The highest share of a quota that is used, in the groups on this node.",
            f64::from_bits(self.gauges.quota_used.load(Ordering::Relaxed)),
        )
    }

    fn report_node(&self, report: &mut Report<'_>, status: &RaftStatus, ready: bool, watchers: usize) -> fmt::Result {
        let optimised = if confman_core::base::IS_OPTIMISED { "true" } else { "false" };
        let build = [("version", &*self.main().shared.identity.version), ("optimised", optimised)];
        report.gauges("confman_build_info", "The version and the build of this node, as labels.", [(build, 1.0)])?;
        report.gauge("confman_ready", "1 if clients can use this node, like /health/ready.", flag(ready))?;
        report.durations(
            "confman_write_duration_seconds",
            "Time of writes that clients sent to this node, until they are applied here or fail.",
            &self.main().shared.write_times,
        )?;
        report.gauge(
            "confman_storage_free_bytes",
            "Free space on the disk of the data directory.",
            status.disk_free as f64,
        )?;
        report.gauge(
            "confman_storage_full",
            "1 if this node refuses writes, because less than storage.reserveBytes are free.",
            flag(status.storage_full),
        )?;
        let history: u64 =
            self.groups.all_replicas().iter().map(|api| api.shared.backend.state.view().history_bytes()).sum();
        report.gauge("confman_history_bytes", "Size of the old revisions.", history as f64)?;
        report.gauge("confman_watchers", "Watches on this node.", watchers as f64)
    }

    fn report_raft(&self, report: &mut Report<'_>, status: &RaftStatus) -> fmt::Result {
        let entries = |id: Option<LogId>| id.map_or(0, |id| id.index.0 + 1);
        let committed = entries(status.committed);
        let applied = entries(self.main().shared.backend.state.status().applied);
        let has_leader = flag(status.leader.is_some());
        report.gauge("confman_raft_has_leader", "1 if this node knows a leader that responds.", has_leader)?;
        // An isolated leader keeps its role until it hears of another leader.
        let is_leader = flag(status.role == RaftRole::Leader && status.leader.is_some());
        report.gauge("confman_raft_is_leader", "1 if this node leads.", is_leader)?;
        report.counter(
            "confman_raft_leader_changes",
            "Leaders that this node has seen since it started.",
            status.leader_changes as f64,
        )?;
        report.gauge("confman_raft_committed_entries", "Length of the committed log.", committed as f64)?;
        report.gauge(
            "confman_raft_applied_entries",
            "Log entries that are in the state of this node.",
            applied as f64,
        )?;
        report.gauge(
            "confman_raft_apply_lag_entries",
            "Log entries that this node knows to be committed, but has not applied.",
            committed.saturating_sub(applied) as f64,
        )
    }

    /// The replicas of the other groups on this node.
    fn report_groups(&self, report: &mut Report<'_>) -> fmt::Result {
        let replicas = self.groups.replicas();
        if replicas.is_empty() {
            return Ok(());
        }
        let mut gauges = |name, help, value: fn(RaftStatus) -> f64| {
            report.gauges(
                name,
                help,
                replicas.iter().map(|api| ([("group", api.identity().group.0)], value(api.members()))),
            )
        };
        gauges("confman_group_has_leader", "1 if this replica knows a leader that responds.", |status| {
            flag(status.leader.is_some())
        })?;
        gauges("confman_group_is_leader", "1 if this replica leads.", |status| {
            flag(status.leader == Some(status.node))
        })?;
        gauges("confman_group_applied_index", "The last log entry in this replica.", |status| {
            status.applied.unwrap_or_default().index.0 as f64
        })
    }

    /// The alarms of `GET /api/v1/cluster`: those of this node, and on the leader also those of the last comparison of
    /// the members. A scrape does not contact other nodes.
    fn report_alarms(&self, report: &mut Report<'_>, status: &RaftStatus) -> fmt::Result {
        let mut alarms = BTreeMap::new();
        if status.role == RaftRole::Leader {
            for alarm in &self.view().comparison.alarms {
                *alarms.entry(alarm.kind).or_insert(0_u32) += 1;
            }
        }
        if self.groups.all_replicas().iter().any(|api| api.shared.backend.state.status().alarm.is_some()) {
            alarms.entry(AlarmKind::StateDamaged).or_insert(1);
        }
        if status.standing != Standing::Member {
            alarms.insert(AlarmKind::NotAMember, 1);
        }
        let by_kind = AlarmKind::ALL.map(|kind| {
            let count = alarms.get(&kind).copied().unwrap_or(0);
            ([("kind", kind.name().as_str())], f64::from(count))
        });
        report.gauges("confman_alarms", "Conditions that need an operator.", by_kind)
    }
}

fn flag(is_set: bool) -> f64 {
    f64::from(u8::from(is_set))
}
