//! Running applications: what they report, and which entries each of them gets (ADR 006).
//!
//! | file | content |
//! |---|---|
//! | `inventory` | the last report of each process that polls this node |
//! | `census` | the reports of all nodes, and what they say about an instance |
//! | `offers` | the published entries of a selection, and the same with the overlay of a rolling change |
//! | `waits` | the wait for a change of these, which all polls of a namespace share |
//! | `memo` | work that many polls need at the same moment |
//! | `canaries` | the instances that a change request has as canaries, or could have |

mod canaries;
mod census;
mod inventory;
mod memo;
mod offers;
mod waits;

use std::fmt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

pub(crate) use self::canaries::{Candidate, Health, RolloutView};
pub(crate) use self::census::{Census, CensusQuery, InstanceKey, Processes};
use self::inventory::Inventory;
pub(crate) use self::inventory::{End, Rejected, Report, Running};
use self::memo::Memo;
pub(crate) use self::offers::Followed;
pub(in crate::api) use self::offers::{Layer, Offer};
use super::Groups;
use crate::api::service::delivery::{Body, Digests};
use crate::base::Monotonic;
use crate::config::RolloutWaits;
use crate::metrics;

/// What a node keeps in memory about instances.
#[derive(Default)]
pub(in crate::api) struct InstanceTable {
    pub inventory: Inventory,
    pub waits: waits::Waits,
    offers: Memo<Offer>,
    pub bodies: Memo<Body>,
    /// Of the tags that clients may have. They stay until their space is needed.
    pub digests: Memo<Digests>,
    /// With the time from which the node takes reports.
    settings: OnceLock<(RolloutWaits, Monotonic)>,
    aborted: AtomicU64,
}

impl InstanceTable {
    /// Drops what is too old. To be called about every second.
    pub fn expire(&self, now: Monotonic) {
        self.inventory.expire(now);
        self.offers.expire(now);
        self.bodies.expire(now);
    }

    pub fn report(&self, report: &mut metrics::Report<'_>, now: Monotonic) -> fmt::Result {
        let (by_status, dropped) = self.inventory.counts(now);
        report.gauges(
            "confman_instance_processes",
            "Processes that have reported to this node within 30 seconds.",
            by_status.into_iter().map(|(status, count)| ([("status", status.as_str())], count as f64)),
        )?;
        report.counter(
            "confman_instance_reports_dropped",
            "Reports beyond the limits of this node.",
            dropped as f64,
        )?;
        let aborted = self.aborted.load(Ordering::Relaxed) as f64;
        report.counter("confman_rollouts_aborted", "Rollouts that this node has aborted as a leader.", aborted)
    }
}

impl Groups {
    pub(in crate::api) fn instance_table(&self) -> &InstanceTable {
        &self.table().instances
    }

    /// Has an effect only once.
    pub(crate) fn set_rollout_waits(&self, waits: RolloutWaits) {
        self.instance_table().settings.get_or_init(|| (waits, self.host().clock.now()));
    }

    pub(crate) fn rollout_waits(&self) -> RolloutWaits {
        self.instance_table().settings.get().map(|(waits, _)| *waits).unwrap_or_default()
    }

    pub(crate) fn count_aborted_rollout(&self) {
        self.instance_table().aborted.fetch_add(1, Ordering::Relaxed);
    }
}
