//! Follows an outage of the instances on published values, so that it still explains failures in a stage of 100 % (G7).
//!
//! Only an outage that lasts does that. A short one is probably over by then, and would excuse a bad value (B7).

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::base::limits::limits;
use confman_core::model::InstanceId;

use super::history::Requests;
use super::sample::{exceeds, likely_max};
use super::usual::Usual;

limits! {
    /// Each instance reports once in a batch. A batch is longer if it has too few requests.
    BATCH_TIME: Duration = Duration::from_secs(5);
    BATCH_REQUESTS_MIN: u64 = 10;
    /// An outage lasts if it has raised the failures of this many batches.
    BATCHES_MIN: usize = 4;
}

/// An outage is over when the rate of failures falls below this part of its own.
const RECOVERED: f64 = 0.75;

#[derive(Default)]
pub(super) struct Outage {
    batch: BTreeMap<InstanceId, Requests>,
    batch_since: Monotonic,
    bad_batches: usize,
    /// Without the first batch, which the outage has filled only in part.
    requests: Requests,
}

impl Outage {
    pub fn add(&mut self, id: &InstanceId, requests: Requests) {
        *self.batch.entry(id.clone()).or_default() += requests;
    }

    /// Ends the batch if it is due.
    pub fn observe(&mut self, usual: &Usual, now: Monotonic) {
        let batch = usual.typical(self.batch.iter().map(|(id, requests)| (id, *requests)));
        if now.since(self.batch_since) < BATCH_TIME.get() || batch.total() < BATCH_REQUESTS_MIN.get() {
            return;
        }
        self.batch.clear();
        self.batch_since = now;
        if !exceeds(batch, usual.requests) {
            return self.end_if_recovered(batch);
        }
        if self.bad_batches > 0 {
            self.requests += batch;
        }
        self.bad_batches += 1;
    }

    pub fn end_if_recovered(&mut self, requests: Requests) {
        if self.requests.total() == 0 || likely_max(requests) < RECOVERED * self.requests.rate() {
            self.bad_batches = 0;
            self.requests = Requests::default();
        }
    }

    /// The rate of failures, if the outage lasts.
    pub fn rate(&self) -> Option<f64> {
        (self.bad_batches >= BATCHES_MIN.get()).then(|| likely_max(self.requests))
    }
}
