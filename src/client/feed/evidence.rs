//! The members of a report that format level 5 has added. Older nodes refuse a report that has them.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

use bytes::Bytes;
use http::{Response, StatusCode};

use crate::base::literal;
use crate::client::Error;
use crate::wire::InstanceReport;
use crate::wire::instance::{Outcomes, REPORT_LEVEL};

const LEVEL_MIN: u32 = 5;

#[derive(Default)]
pub(super) struct Evidence {
    ok: AtomicU64,
    failed: AtomicU64,
    /// Whether the last response has said that all nodes take these members.
    is_accepted: AtomicBool,
}

impl Evidence {
    pub fn record(&self, ok: bool) {
        let counter = if ok { &self.ok } else { &self.failed };
        counter.fetch_add(1, Relaxed);
    }

    /// Adds the counters to a report, or removes what the nodes would refuse.
    pub fn adapt(&self, report: InstanceReport) -> InstanceReport {
        if !self.is_accepted.load(Relaxed) {
            return literal!(InstanceReport { unaffected: false, unchecked: false, ..report });
        }
        let outcomes = literal!(Outcomes { ok: self.ok.load(Relaxed), failed: self.failed.load(Relaxed) });
        literal!(InstanceReport { outcomes: (outcomes != Outcomes::default()).then_some(outcomes), ..report })
    }

    /// Learns from the response to a report. Returns whether the report has to be repeated without these members.
    pub fn negotiate(&self, response: &Result<Response<Bytes>, Error>) -> bool {
        match response {
            Ok(response) if response.status().is_success() => {
                let level = response.headers().get(REPORT_LEVEL).and_then(|level| level.to_str().ok()?.parse().ok());
                self.is_accepted.store(level >= Some(LEVEL_MIN), Relaxed);
                false
            }
            Err(Error::Refused(refusal)) if refusal.status == StatusCode::BAD_REQUEST => {
                self.is_accepted.swap(false, Relaxed)
            }
            _ => false,
        }
    }
}
