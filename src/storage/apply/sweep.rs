//! Removes the rows that a split has moved to another group.

use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::limits::{TRIMMED_BYTES_MAX, TRIMMED_CHANGES, limits};
use confman_core::host::StoreError;
use confman_core::model::{Phase, Registry, Routes, Split};

use super::overlay::Overlay;
use crate::keys::split;

limits! {
    /// The rows that are in memory at a time. All nodes must use the same number.
    ROWS_AT_ONCE: usize = 32;
}

impl Overlay<'_> {
    /// Removes the next sealed rows, and ends the split after the last one.
    pub(super) fn sweep(&mut self) -> Result<(), StoreError> {
        let mut registry = Registry::clone(&self.summary.registry);
        let Some(Split { phase: Phase::Sweeping { from }, .. }) = &mut registry.split else { return Ok(()) };
        match self.sweep_from(from, &registry.routes)? {
            Some(next) => *from = next,
            None => registry.split = None,
        }
        self.summary.registry = Arc::new(registry);
        Ok(())
    }

    /// Returns the key to continue with, if there may be more rows.
    fn sweep_from(&mut self, from: &Bytes, routes: &Routes) -> Result<Option<Bytes>, StoreError> {
        // This takes as long as a step of trimming, which has to look up each row.
        let (mut rows_left, mut bytes_left) = (TRIMMED_CHANGES.get() * 8, TRIMMED_BYTES_MAX);
        for space in split::MOVED {
            let mut range = space.range(self.group);
            range.start = range.start.max(from.clone());
            while range.start < range.end {
                if rows_left == 0 || bytes_left == 0 {
                    return Ok(Some(range.start));
                }
                let rows = self.scan(&range, ROWS_AT_ONCE.get().min(rows_left))?;
                if rows.is_empty() {
                    break;
                }
                rows_left -= rows.len();
                for row in rows {
                    bytes_left = bytes_left.saturating_sub(row.1.len());
                    range.start = [&row.0[..], &[0]].concat().into();
                    match split::namespace_of(space, &row).map_err(|e| e.in_store(self.store_name))? {
                        Some(namespace) if routes.group_of(&namespace) != self.group => self.remove_scanned(row)?,
                        Some(kept) => range.start = split::after_namespace(space, &kept).unwrap_or(range.start),
                        None => {}
                    }
                }
            }
        }
        Ok(None)
    }
}
