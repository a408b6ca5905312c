//! Knows the oldest view of the tables of a store.
//!
//! Fjall knows it too, but looks for it only after a new table (fjall 3.1, `Ingestion::finish`). A full disk has no
//! room for that table.

use std::sync::{Arc, Mutex, PoisonError, Weak};

use fjall::{Database, Snapshot};

/// The snapshots of a database, each with its sequence number.
#[derive(Default)]
pub(super) struct Views(Mutex<Vec<(u64, Weak<Snapshot>)>>);

impl Views {
    /// The current tables, or `None` before the first one.
    pub fn open(&self, database: &Database) -> Option<Arc<Snapshot>> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let snapshot = Some(Arc::new(database.snapshot())).filter(|snapshot| snapshot.seqno() > 0)?;
        all.push((snapshot.seqno(), Arc::downgrade(&snapshot)));
        Some(snapshot)
    }

    /// The sequence number of the oldest view, or else of the next one. No view reads what was replaced before it.
    pub fn oldest(&self, database: &Database) -> u64 {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|(_, snapshot)| snapshot.strong_count() > 0);
        all.first().map_or_else(|| database.snapshot().seqno(), |(seqno, _)| *seqno)
    }
}
