//! Decides whether a write is a repair, before it is proposed. `model/repair/` says what apply does with the verdict.
//!
//! | file | content |
//! |---|---|
//! | here | asks the group and the nodes, and weighs their responses |
//! | `request` | finds the operations of a write |
//! | `history` | whether they take back whole revisions |
//! | `effects` | whether each namespace gets the values that it had |
//! | `earlier` | reads the secrets that a draft restores |
//! | `default_stages` | whether a write would skip the default stages that its client asks for |
//!
//! The command carries the verdict, and apply checks that no key was written since. A mark for each reverted entry keeps its old
//! value from returning as a repair.

mod default_stages;
mod earlier;
mod effects;
mod history;
mod request;

use confman_core::base::LogId;
use confman_core::model::{Assessment, Flaw, Key, Namespace, Op, Verdict};

pub(super) use self::default_stages::FindDefaultStages;
pub use self::earlier::EarlierValue;
pub(super) use self::earlier::GetEarlierValues;
pub(super) use self::request::ExamineWrite;
use self::request::Examined;
use crate::replica::ReadError;
use crate::rollouts::{FleetCounts, Rollouts};
use crate::routing::Wanted;

pub(crate) struct Repairs {
    rollouts: Rollouts,
}

impl Repairs {
    pub(super) fn new(rollouts: &Rollouts) -> Repairs {
        Repairs { rollouts: rollouts.clone() }
    }

    /// The verdict on an operation. `None` if it needs none.
    pub(super) async fn judge(&self, op: &Op) -> Result<Option<Assessment>, ReadError> {
        let Some((home, request)) = ExamineWrite::of(op) else { return Ok(None) };
        let Some(examined) = self.rollouts.ask_owner(home, &newest(), request).await? else { return Ok(None) };
        Ok(Some(Assessment::Judged { at: examined.at, verdict: self.weigh(&examined).await? }))
    }

    /// The verdict of the history, and of the reports if they can change it.
    async fn weigh(&self, examined: &Examined) -> Result<Verdict, ReadError> {
        let needs_reports =
            if examined.flaw.is_some() { examined.has_earlier_values } else { examined.unstaged.is_some() };
        let counts = match needs_reports && !examined.guards.is_empty() {
            true => self.rollouts.count_instances(&examined.guards, examined.unstaged).await?,
            false => FleetCounts::default(),
        };
        Ok(verdict(examined, &counts))
    }

    /// The revision that was read, and what each entry got at its revision. All entries must be in the group of the first.
    pub(super) async fn earlier_values(
        &self,
        wanted: Vec<(Namespace, Key, LogId)>,
    ) -> Result<(LogId, Vec<EarlierValue>), ReadError> {
        let Some((home, ..)) = wanted.first().cloned() else { return Ok(Default::default()) };
        self.rollouts.ask_owner(&home, &newest(), GetEarlierValues { wanted }).await
    }
}

fn newest() -> Wanted {
    Wanted { linearizable: true, ..Wanted::default() }
}

/// The history decides. Reports can only show that the instances have never run the earlier state, or that they fail.
fn verdict(examined: &Examined, counts: &FleetCounts) -> Verdict {
    let mut fleets = counts.by_policy.values();
    let is_before_fleet = fleets.clone().any(|fleet| fleet.healthy > 0 && !fleet.has_earlier_process);
    let Some(flaw) = examined.flaw.or(is_before_fleet.then_some(Flaw::BeforeFleet)) else { return Verdict::Repair };
    let do_most_fail = fleets.len() > 0 && fleets.all(|fleet| 2 * fleet.failing > fleet.instances);
    if examined.has_earlier_values && do_most_fail {
        Verdict::Emergency { flaw, failing: counts.all.failing, instances: counts.all.instances }
    } else {
        Verdict::NoRepair(flaw)
    }
}
