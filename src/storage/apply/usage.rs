//! Counts the entries below a new quota.

use std::collections::BTreeSet;

use confman_core::base::limits::limits;
use confman_core::host::StoreError;
use confman_core::model::{Counted, Namespace, Usage};

use super::overlay::{Overlay, ROWS_COUNTED_AT_ONCE};
use crate::keys::{Steps, changes, config, history};

limits! {
    /// After more changes than these, an earlier count is not used. Both ways give the same usage. It is low in
    /// unit tests, so that they reach it.
    CHANGES_SINCE_COUNT_MAX: usize = if cfg!(test) { 12 } else { 20_000 };
}

impl Overlay<'_> {
    /// See [`View::usage`](confman_core::model::View::usage).
    pub(super) fn count(&self, prefix: &Namespace) -> Result<Usage, StoreError> {
        let mut used = Usage::default();
        let mut count = |row: &[u8]| {
            config::value_bytes(row).map_err(|e| e.in_store(self.store_name))?.inspect(|bytes| used.count(*bytes));
            Ok::<_, StoreError>(())
        };
        let own = self.rows.borrow();
        for mut range in config::ranges_with_below(self.group, prefix) {
            own.range(range.start.clone()..range.end.clone())
                .filter_map(|(_, row)| row.now().as_deref())
                .try_for_each(&mut count)?;
            while let Some(rows) = self.store.borrow_rows(&range, ROWS_COUNTED_AT_ONCE.get()) {
                let Some((last, _)) = rows.last() else { break };
                range.start = [last, &[0][..]].concat().into();
                for (key, row) in rows.into_iter().filter(|(key, _)| !own.contains_key(*key)) {
                    match row {
                        Some(row) => count(row)?,
                        None => self.store.get(key)?.map_or(Ok(()), |row| count(&row))?,
                    }
                }
            }
            // If the rows are not in memory.
            let mut steps = Steps::new(range);
            while !steps.is_done() {
                let rows = steps.next(self.store, usize::MAX)?;
                rows.iter().filter(|(key, _)| !own.contains_key(key)).try_for_each(|(_, row)| count(row))?;
            }
        }
        Ok(used)
    }

    /// See [`View::usage_since`](confman_core::model::View::usage_since).
    pub(super) fn count_since(&self, prefix: &Namespace, counted: Counted) -> Result<Option<Usage>, StoreError> {
        if self.summary.floor.is_some_and(|floor| floor.index > counted.upto) {
            return Ok(None);
        }
        let (group, changes_max) = (self.group, CHANGES_SINCE_COUNT_MAX.get());
        let rows = self.scan(&changes::range_after(group, counted.upto), changes_max + 1)?;
        if rows.len() > changes_max {
            return Ok(None);
        }
        let value_bytes = |row_key: &[u8]| match self.peek(row_key)? {
            Some(row) => config::value_bytes(&row).map_err(|e| e.in_store(self.store_name)),
            None => Ok(None),
        };
        let (mut used, mut seen) = (counted.used, BTreeSet::new());
        for (_, row) in rows {
            let (namespace, key, superseded) = changes::decode_whole(&row).map_err(|e| e.in_store(self.store_name))?;
            let current = config::key(group, &namespace, &key);
            // The first change of an entry has replaced the state that was counted.
            if namespace.is_within(prefix) && seen.insert(current.clone()) {
                let before =
                    superseded.replaced.map(|index| value_bytes(&history::key(group, &namespace, &key, index)));
                used = used.changed(before.transpose()?.flatten(), value_bytes(&current)?);
            }
        }
        Ok(Some(used))
    }
}
