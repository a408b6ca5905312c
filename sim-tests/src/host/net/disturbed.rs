//! When the links between places were disturbed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::Place;

/// The disturbances of a run by their numbers, including those that have ended.
#[derive(Clone, Default)]
pub struct Disturbed(BTreeMap<u64, ([BTreeSet<Place>; 2], Range<Duration>)>);

impl Disturbed {
    /// A disturbance of the links between two sets of places begins.
    pub fn begin(&mut self, number: u64, ends: [BTreeSet<Place>; 2], at: Duration) {
        self.0.insert(number, (ends, at..Duration::MAX));
    }

    pub fn end(&mut self, number: u64, at: Duration) {
        if let Some((_, during)) = self.0.get_mut(&number) {
            during.end = during.end.min(at);
        }
    }

    /// Removes a disturbance from the record.
    pub fn forget(&mut self, number: u64) {
        self.0.remove(&number);
    }

    /// Whether a link was disturbed in either direction, at any of these times.
    pub fn between(&self, one: Place, other: Place, times: &Range<Duration>) -> bool {
        let mut then = self.0.values().filter(|(_, during)| during.start <= times.end && times.start <= during.end);
        let links = |from: &BTreeSet<Place>, to: &BTreeSet<Place>| from.contains(&one) && to.contains(&other);
        one != other && then.any(|([from, to], _)| links(from, to) || links(to, from))
    }
}
