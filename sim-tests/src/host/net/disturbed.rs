//! When the links between places were disturbed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::Place;

/// The disturbances of a run by their numbers, including those that have ended.
#[derive(Clone, Default)]
pub struct Disturbed(BTreeMap<u64, Record>);

#[derive(Clone)]
struct Record {
    ends: [BTreeSet<Place>; 2],
    is_cut: bool,
    during: Range<Duration>,
}

impl Record {
    fn affects(&self, one: Place, other: Place) -> bool {
        let [from, to] = &self.ends;
        one != other && ((from.contains(&one) && to.contains(&other)) || (from.contains(&other) && to.contains(&one)))
    }
}

impl Disturbed {
    /// A disturbance of the links between two sets of places begins.
    pub fn begin(&mut self, number: u64, ends: [BTreeSet<Place>; 2], is_cut: bool, at: Duration) {
        self.0.insert(number, Record { ends, is_cut, during: at..Duration::MAX });
    }

    pub fn end(&mut self, number: u64, at: Duration) {
        if let Some(Record { during, .. }) = self.0.get_mut(&number) {
            during.end = during.end.min(at);
        }
    }

    /// Removes a disturbance from the record.
    pub fn forget(&mut self, number: u64) {
        self.0.remove(&number);
    }

    /// Whether a link was disturbed in either direction, at any of these times.
    pub fn between(&self, one: Place, other: Place, times: &Range<Duration>) -> bool {
        self.0.values().any(|it| it.during.start <= times.end && times.start <= it.during.end && it.affects(one, other))
    }

    /// Whether a link was cut in either direction, at all of these times.
    pub fn was_cut(&self, one: Place, other: Place, times: &Range<Duration>) -> bool {
        let mut cuts = self.0.values().filter(|it| it.is_cut && it.affects(one, other));
        cuts.any(|it| it.during.start < times.start && times.end < it.during.end)
    }
}
