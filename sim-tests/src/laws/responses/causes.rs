//! A node blames only what has happened.

use std::time::Duration;

use serde_json::{Value, json};

use super::Served;
use crate::host::files::DiskFault;
use crate::laws::Laws;
use crate::model::items;
use crate::runtime::elapsed;
use crate::schedule::{Expect, Scene, Schedule};
use crate::world::{RESTORED, World};

/// Source: the guide on errors, and "Full disk" in the one on failures.
pub const REFUSALS: &str = "a refusal names its true cause";
/// Source: the guide on alarms.
pub const ALARMS: &str = "an alarm names only what has happened";

/// Whether these had a cause is known only at the end of a run, from the samples of all nodes.
const OF_OUTAGES: [&str; 7] =
    ["no-majority", "no-leader", "no-progress", "catching-up", "unreachable", "cut-off", "link-broken"];

pub(super) fn check_refusal(served: &Served<'_>, slug: &str) -> Result<(), String> {
    let past = Past { world: served.world, schedule: served.schedule };
    let machines = past.machines();
    let (has_cause, missing) = match slug {
        "storage-full" => (past.lacked_space(&machines), "no disk has lacked space"),
        "internal" => (past.had_disk_error(&machines), "no disk has had an error"),
        "secret-unavailable" => (past.has_scene(Scene::Settings), "all nodes have the master key"),
        "not-a-member" => (past.has_outsiders(), "all nodes are members"),
        "upgrade-in-progress" => (past.is_upgraded(), "all nodes have begun with this version"),
        "rate-limited" => (false, "the clients are far below the limit"),
        _ => return Ok(()),
    };
    if has_cause { Ok(()) } else { Err(format!("it is refused with {slug}, and {missing}")) }
}

impl Laws {
    /// Checks the alarms and the warnings in a response to `GET /cluster`, which was requested at `began`.
    pub fn report(&self, world: &World, schedule: &Schedule, began: Duration, report: &Value) {
        let past = Past { world, schedule };
        for alarm in alarms(report) {
            let kind = alarm["kind"].as_str().unwrap_or_default();
            if OF_OUTAGES.contains(&kind) {
                let node = report["node"].as_u64().unwrap_or_default();
                self.lock().circumstances.outages.push((node, began..elapsed(), alarm.to_string()));
            } else if !past.explains(kind, &numbers(&alarm["nodes"])) {
                self.judge(elapsed(), ALARMS, Err(format!("nothing has happened that explains {alarm}")));
            }
        }
        self.judge(elapsed(), ALARMS, check_leaders(report));
    }
}

fn alarms(report: &Value) -> impl Iterator<Item = &Value> {
    items(&report["alarms"]).iter().chain(items(&report["warnings"]))
}

fn numbers(list: &Value) -> Vec<u64> {
    items(list).iter().filter_map(Value::as_u64).collect()
}

/// A group without a leader has the alarm `no-leader` if a majority of its voters responds, and else `no-majority`.
fn check_leaders(report: &Value) -> Result<(), String> {
    let has = |kind: &str, node: &Value| {
        alarms(report).any(|alarm| alarm["kind"] == kind && items(&alarm["nodes"]).contains(node))
    };
    // The members refuse such a node, so it knows nothing about them.
    if has("not-a-member", &report["node"]) {
        return Ok(());
    }
    let members = items(&report["nodes"]);
    let voters: Vec<&Value> = members.iter().filter(|it| it["voter"] == true).map(|it| &it["node"]).collect();
    let only_group = [json!({ "group": 0, "voters": voters })];
    let groups = report["groups"].as_array().map_or(&only_group[..], Vec::as_slice);
    let mut expected = Vec::new();
    for group in groups.iter().filter(|group| group["state"] != "preparing") {
        let replica_of = |node: &Value| {
            let member = members.iter().find(|member| member["node"] == *node)?;
            items(&member["groups"]).iter().find(|replica| replica["group"] == group["group"])
        };
        let has_leader = members.iter().filter_map(|it| replica_of(&it["node"])).any(|it| it["leader"].is_u64());
        let voters = items(&group["voters"]);
        let responding = voters.iter().filter(|voter| replica_of(voter).is_some() && !has("state-damaged", voter));
        if !has_leader && !voters.is_empty() {
            expected.push(if 2 * responding.count() > voters.len() { "no-leader" } else { "no-majority" });
        }
    }
    let kinds = alarms(report).filter_map(|alarm| alarm["kind"].as_str());
    let found: Vec<&str> = kinds.filter(|kind| ["no-leader", "no-majority"].contains(kind)).collect();
    if found == expected {
        Ok(())
    } else {
        Err(format!("its alarms must be {expected:?}, and are {found:?}: {report}"))
    }
}

/// What has happened to the machines so far, and what the schedule does to them.
struct Past<'a> {
    world: &'a World,
    schedule: &'a Schedule,
}

impl Past<'_> {
    fn explains(&self, kind: &str, named: &[u64]) -> bool {
        let each = |has_cause: &dyn Fn(u64) -> bool| named.iter().all(|node| has_cause(*node));
        match kind {
            "disk-full" | "disk-tight" => each(&|node| self.lacked_space(&[node])),
            "disk-slow" | "disk-stuck" | "store-slow" | "store-stuck" => {
                each(&|node| !self.world.disk(node).past_faults().is_empty() || self.world.paused_until(node).is_some())
            }
            "state-damaged" => each(&|node| self.had_disk_error(&[node])),
            "state-hash-mismatch" => named.iter().any(|node| self.world.shelf(*node).has_changed_row()),
            "clocks-differ" | "log-time-ahead" | "log-time-stopped" => {
                self.machines().into_iter().any(|node| !self.world.clock(node).largest_error().is_zero())
            }
            "api-keys-differ" => self.has_scene(Scene::Settings) || self.has_scene(Scene::ReloadedKeys),
            "history-differs" => [Scene::Settings, Scene::Space, Scene::Laggards].iter().any(|it| self.has_scene(*it)),
            "master-key-missing" => self.lacks_master_keys(),
            "handover-postponed" => self.lacks_master_keys() || each(&|node| self.world.issuer.has_ever_failed(node)),
            "snapshot-failing" | "erasure-unfinished" => {
                each(&|node| !self.world.disk(node).past_faults().is_empty()) || self.had_disk_error(&self.machines())
            }
            "replica-failing" | "split-waits" | "move-waits" => {
                self.schedule.groups.is_some() || self.schedule.scenes.iter().any(|scene| scene.is_drill())
            }
            "hooks-failing" => self.schedule.workload.has_reviews(),
            "upgrade-unfinished" => self.is_upgraded(),
            "not-a-member" => self.has_outsiders(),
            "hooks-paused" => self.world.incarnation(RESTORED) > 0,
            "link-unstable" | "link-mtu" | "slow-link" => self.had_trouble_between(named),
            "issuer-keys-missing" => each(&|node| self.world.issuer.has_ever_failed(node)),
            // The model checks the changes.
            "change-failed" | "change-overdue" => self.schedule.workload.has_reviews(),
            _ => false,
        }
    }

    fn machines(&self) -> Vec<u64> {
        self.world.nodes()
    }

    fn has_scene(&self, scene: Scene) -> bool {
        self.schedule.scenes.contains(&scene)
    }

    fn lacks_master_keys(&self) -> bool {
        let pair = self.schedule.liveness.as_ref().and_then(|plan| plan.pair);
        self.has_scene(Scene::Settings) || pair.is_some_and(|pair| pair.second.is_none())
    }

    fn lacked_space(&self, nodes: &[u64]) -> bool {
        let mut faults = nodes.iter().flat_map(|node| self.world.disk(*node).past_faults());
        faults.any(|fault| matches!(fault, DiskFault::Free(_) | DiskFault::Scarce(_)))
    }

    fn had_disk_error(&self, nodes: &[u64]) -> bool {
        let has_error = |node: &u64| {
            let disk = self.world.disk(*node);
            let was_hurt = (0..=self.world.incarnation(*node)).any(|number| disk.has_hurt(number));
            was_hurt || self.world.shelf(*node).has_changed_row()
        };
        matches!(self.schedule.expect, Expect::DetectAndStop { node } if nodes.contains(&node))
            || nodes.iter().any(has_error)
    }

    /// Whether a fault or a removal has delayed or broken a link between two of these nodes.
    fn had_trouble_between(&self, nodes: &[u64]) -> bool {
        let (world, disturbed) = (self.world, self.world.net.disturbed());
        let was_silent = |node: u64| {
            let has_stopped = world.boots(node).len() > 1 || world.running(node).is_none();
            has_stopped || world.paused_until(node).is_some() || world.logged("was removed from the cluster") > 0
        };
        let is_disturbed =
            |node| nodes.iter().any(|other| disturbed.between(node, *other, &(Duration::ZERO..elapsed())));
        nodes.iter().any(|node| was_silent(*node) || is_disturbed(*node))
    }

    fn has_outsiders(&self) -> bool {
        self.schedule.changes_members() || self.schedule.spares > 0 || self.has_scene(Scene::EmptyMember)
    }

    fn is_upgraded(&self) -> bool {
        self.schedule.knobs.upgrade_after_ms.is_some()
    }
}
