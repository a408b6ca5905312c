//! A node blames only what has happened.

use serde_json::Value;

use super::Served;
use crate::host::files::DiskFault;
use crate::schedule::{Expect, Scene, Schedule};
use crate::world::{RESTORED, World};

/// Source: the guide on errors, and "Full disk" in the one on failures.
pub const REFUSALS: &str = "a refusal names its true cause";
/// Source: the guide on alarms.
pub const ALARMS: &str = "an alarm names only what has happened";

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

pub(super) fn check_response(served: &Served<'_>) -> Result<(), String> {
    if served.path() != "/api/v1/cluster" {
        return Ok(());
    }
    let report = serde_json::from_slice(served.response.body()).unwrap_or_default();
    check_alarms(served.world, served.schedule, &report)
}

/// Checks the alarms and the warnings in a response to `GET /cluster`.
pub fn check_alarms(world: &World, schedule: &Schedule, report: &Value) -> Result<(), String> {
    let past = Past { world, schedule };
    for alarm in ["alarms", "warnings"].into_iter().filter_map(|list| report[list].as_array()).flatten() {
        let named = Vec::from_iter(alarm["nodes"].as_array().into_iter().flatten().filter_map(Value::as_u64));
        if !past.explains(alarm["kind"].as_str().unwrap_or_default(), &named) {
            return Err(format!("nothing has happened that explains {alarm}"));
        }
    }
    Ok(())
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
            // Any fault can lead to these. Liveness mode checks whom they name.
            "no-majority" | "no-leader" | "no-progress" | "catching-up" | "unreachable" | "cut-off" => true,
            "link-broken" | "link-unstable" | "link-mtu" | "slow-link" => true,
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
        self.schedule.expect != Expect::Holds || nodes.iter().any(has_error)
    }

    fn has_outsiders(&self) -> bool {
        self.schedule.changes_members() || self.schedule.spares > 0 || self.has_scene(Scene::EmptyMember)
    }

    fn is_upgraded(&self) -> bool {
        self.schedule.knobs.upgrade_after_ms.is_some()
    }
}
