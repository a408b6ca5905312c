//! Checks a drill like any run: its disks, each response against the model, and what its nodes keep.

use std::sync::Arc;

use super::{Drill, soon};
use crate::clients::Scan;
use crate::laws::{AfterViolation, Laws, durable, renames};
use crate::run::checks::Checked;
use crate::run::ending::ending_of;
use crate::run::reports::{check_leftovers, check_rows};
use crate::runtime::elapsed;
use crate::schedule::Knobs;
use crate::trace::Trace;
use crate::world::World;

/// The laws for the cluster of a drill. Its nodes have the numbers of those of the run, so they need their own.
pub(super) fn laws_of(world: &World, knobs: &Knobs) -> Laws {
    let laws = Laws::new(Trace::default(), AfterViolation::GoOn);
    laws.election_timeout(std::time::Duration::from_millis(knobs.election_timeout_ms.1));
    for node in world.nodes() {
        world.disk(node).set_tap(Arc::new(durable::Tap::new(node, laws.clone())));
    }
    laws
}

impl Drill {
    /// Judges all that has happened so far. These members run, and each group has a majority among them.
    pub(super) async fn obeys_the_laws(&self, members: impl IntoIterator<Item = u64>) -> Checked {
        let (cluster, members) = (&self.cluster, Vec::from_iter(members));
        let events = Scan { cluster, node: members[0] }.audit().await?;
        self.own_laws.judge_history(&Trace::default(), cluster.history(), ending_of(cluster, &events));
        for violation in self.own_laws.violations() {
            self.laws.judge(elapsed(), violation.law, Err(format!("in the drill: {}", violation.what)));
        }
        cluster.world().check_exposed()?;
        for node in members {
            check_rows(cluster, node)?;
            soon(async || Ok(check_leftovers(cluster, node, super::LOG_ENTRIES_KEPT)?)).await?;
            soon(async || Ok(renames::check(node, &cluster.world().disk(node))?)).await?;
        }
        Ok(())
    }
}
