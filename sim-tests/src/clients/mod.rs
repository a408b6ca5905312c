//! The clients of a run, and the history of their requests and responses.

mod answer;
mod auditor;
mod copies;
pub mod groups;
mod library;
mod memory;
mod namespaces;
mod operations;
mod outcome;
mod plain;
mod reader;
mod record;
mod regular;
mod reports;
mod request;
mod scan;
mod sender;
mod single;
mod stream;
mod transport;
mod turns;
mod user;
mod watcher;
mod words;
mod worker;

use std::sync::{Arc, Mutex, MutexGuard};

pub use answer::DIFFERENT_GROUPS;
pub use auditor::verify_audits;
pub use namespaces::namespace_is_shown;
pub use operations::Issued;
pub use outcome::{Became, Changed, Differs, Heard, Outcome, Shown, Unlike};
pub use plain::{Answered, Plain};
pub use reader::IndexReader;
pub use record::{Record, Told, Write};
pub use regular::Regular;
pub use reports::check_reports;
pub use request::{Change, Compare, Last, Moment, MustBe, Name, PageEnd, Request, Terms, Was, Watched};
pub use scan::{AuditEvent, Scan, Seen, audited, scan};
pub use single::{ask_once, probe};
pub use stream::{changed_revisions, listen};
pub use transport::{Reply, call};
pub use turns::Turns;
pub use user::User;
pub use watcher::Watcher;
pub use worker::Worker;

use crate::laws::Laws;
use crate::runtime::elapsed;

/// All operations of a run, in the order of their invocations. The laws check each one when it starts and when it
/// ends.
#[derive(Clone, Default)]
pub struct History {
    records: Arc<Mutex<Vec<Record>>>,
    laws: Laws,
}

impl History {
    /// Creates a history that these laws check.
    pub fn judged_by(laws: Laws) -> History {
        History { records: Arc::default(), laws }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Record>> {
        self.records.lock().expect("no panic under this lock")
    }

    /// Records the start of an operation. The returned number is for [`end`](Self::end).
    pub fn begin(&self, record: Record) -> usize {
        self.laws.operation_began(&record);
        let mut records = self.lock();
        records.push(record);
        records.len() - 1
    }

    /// Records the end of an operation. `told` is the event of the response.
    pub fn end(&self, number: usize, told: u64, node: u64, outcome: Outcome) {
        let mut records = self.lock();
        let record = &mut records[number];
        (record.returned, record.node, record.outcome) = (Some(elapsed()), node, outcome);
        record.events.push(told);
        self.laws.operation_ended(record);
        if let Some(revision) = record.acknowledged() {
            self.laws.acknowledged(revision);
        }
    }

    pub fn records(&self) -> Vec<Record> {
        self.lock().clone()
    }
}
