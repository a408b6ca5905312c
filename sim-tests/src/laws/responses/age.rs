//! An eventual read has each write that was acknowledged more than `X-Confman-Stale-Ms` ago, or without that header more
//! than the stale limit ago.
//!
//! Source: "Stale data" in the guide on the REST API.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};

use super::Served;
pub use crate::laws::liveness::current::NAME;
use crate::laws::liveness::current::Staleness;
use crate::model::version_of;
use crate::runtime::elapsed;

/// The precision of the age that a node reports.
const PRECISION: Duration = Duration::from_millis(50);

/// For each group, the newest acknowledged write at each time.
#[derive(Default)]
pub struct Acknowledgments(BTreeMap<GroupId, Vec<(Duration, LogId)>>);

impl Acknowledgments {
    pub fn add(&mut self, revision: LogId) {
        let all = self.0.entry(revision.group()).or_default();
        if all.last().is_none_or(|(_, last)| *last < revision) {
            all.push((elapsed(), revision));
        }
    }

    pub(super) fn check(&self, served: &Served<'_>) -> Result<(), String> {
        // Later pages and reads of the past show the version that they ask for.
        let shows_the_present = served.parameter("cursor").is_none() && served.parameter("at").is_none();
        let is_entry_read = served.is_read() && served.path().starts_with("/api/v1/config/") && shows_the_present;
        let Some(version) = version_of(served.response).filter(|_| is_entry_read) else { return Ok(()) };
        if ![200, 304, 404].contains(&served.status()) {
            return Ok(());
        }
        let all = self.0.get(&version.group()).map_or(&[][..], Vec::as_slice);
        let Some((acknowledged, lacking)) = all.get(all.partition_point(|(_, it)| *it <= version)) else {
            return Ok(());
        };
        let timeout = Duration::from_millis(served.schedule.knobs.election_timeout_ms.1);
        let told = served.header("x-confman-stale-ms").and_then(|ms| ms.parse().ok()).map(Duration::from_millis);
        // A replica of group 0 is current by its monotonic clock. After a start, it takes its age from wall clocks.
        let clock_error = match told.is_none() && version.group() == GroupId::MAIN {
            true => served.world.nodes().into_iter().map(|node| served.world.clock(node).largest_drift()).sum(),
            false => served.world.clock_error(),
        };
        let age = served.began.saturating_sub(*acknowledged);
        let checked = Staleness::new(timeout, PRECISION.saturating_add(clock_error)).check_read(age, told);
        checked.map_err(|what| format!("{what}: it has {version}, and not {lacking}"))
    }
}
