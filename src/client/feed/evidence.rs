//! The members of a report that format levels 5 and 6 have added. Older nodes refuse a report that has them.

use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64};

use bytes::Bytes;
use http::{Response, StatusCode};

use crate::client::Error;
use crate::wire::instance::{Outcomes, REPORT_LEVEL};
use crate::wire::{Death, InstanceReport};

const LEVEL_MIN: u32 = 5;
const LEVEL_OF_DEATH: u32 = 6;
const LEVEL_OF_RESTARTS: u32 = 6;

#[derive(Default)]
pub(super) struct Evidence {
    ok: AtomicU64,
    failed: AtomicU64,
    death: OnceLock<Death>,
    /// The level whose members all nodes take, as the last response has said.
    level: AtomicU32,
}

impl Evidence {
    pub fn record(&self, ok: bool) {
        let counter = if ok { &self.ok } else { &self.failed };
        counter.fetch_add(1, Relaxed);
    }

    pub fn record_death(&self, death: Death) {
        self.death.get_or_init(|| death);
    }

    /// Adds the counters to a report, or removes what the nodes would refuse.
    pub fn adapt(&self, mut report: InstanceReport) -> InstanceReport {
        let level = self.level.load(Relaxed);
        // Older nodes must not count values that the process does not run.
        if level < LEVEL_OF_RESTARTS && !std::mem::take(&mut report.needs_restart).is_empty() {
            report.applied = None;
        }
        if level < LEVEL_MIN {
            return InstanceReport { unaffected: false, unchecked: false, ..report };
        }
        let outcomes = Outcomes { ok: self.ok.load(Relaxed), failed: self.failed.load(Relaxed) };
        let death = if level >= LEVEL_OF_DEATH { self.death.get().copied() } else { None };
        InstanceReport { outcomes: (outcomes != Outcomes::default()).then_some(outcomes), death, ..report }
    }

    /// Learns from the response to a report. Returns whether the report has to be repeated without these members.
    pub fn negotiate(&self, response: &Result<Response<Bytes>, Error>) -> bool {
        match response {
            Ok(response) if response.status().is_success() => {
                let level = response.headers().get(REPORT_LEVEL).and_then(|level| level.to_str().ok()?.parse().ok());
                self.level.store(level.unwrap_or_default(), Relaxed);
                false
            }
            Err(Error::Refused(refusal)) if refusal.status == StatusCode::BAD_REQUEST => {
                self.level.swap(0, Relaxed) >= LEVEL_MIN
            }
            _ => false,
        }
    }
}
