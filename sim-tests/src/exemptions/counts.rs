//! Counts the responses that the rows of the table have excused.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Exemption, Row, TABLE};

/// The excuses of the response that is being checked.
#[derive(Default)]
pub struct Excuses(RefCell<BTreeSet<Exemption>>);

impl Excuses {
    /// Records that the response is accepted without being computed.
    pub fn grant(&self, exemption: Exemption) {
        self.0.borrow_mut().insert(exemption);
    }

    /// Returns the excuses, and begins the next response.
    pub fn take(&self) -> BTreeSet<Exemption> {
        self.0.take()
    }
}

/// The responses of one or more runs, by their kind.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Counts(pub BTreeMap<String, Cases>);

/// The responses of one kind.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Cases {
    pub all: u64,
    /// The number of responses with at least one excuse.
    pub excused: u64,
    /// The number of responses that each row has excused.
    pub rows: BTreeMap<String, u64>,
}

impl Counts {
    /// Counts one response.
    pub fn count(&mut self, kind: String, excuses: &BTreeSet<Exemption>) {
        let cases = self.0.entry(kind).or_default();
        cases.all += 1;
        cases.excused += u64::from(!excuses.is_empty());
        for exemption in excuses {
            *cases.rows.entry(TABLE[*exemption as usize].name.to_owned()).or_default() += 1;
        }
    }

    /// Adds the responses of another run.
    pub fn add(&mut self, other: &Counts) {
        for (kind, added) in &other.0 {
            let cases = self.0.entry(kind.clone()).or_default();
            cases.all += added.all;
            cases.excused += added.excused;
            for (row, count) in &added.rows {
                *cases.rows.entry(row.clone()).or_default() += count;
            }
        }
    }

    /// The number of responses that a row has excused.
    pub fn of_row(&self, row: &Row) -> u64 {
        self.0.values().filter_map(|cases| cases.rows.get(row.name)).sum()
    }
}
