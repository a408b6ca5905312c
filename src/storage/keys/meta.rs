//! Metadata of the state: a few rows by name. They are replicated, and are part of a snapshot. They are not part of the
//! state hash, because one of them contains it, so they end with a checksum of their own.

use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::{GroupId, Level, LogId, LogIndex, SteadyTime, WallTime};
use confman_core::model::{CHAIN_START, ChainHash, CursorKey, Registry};
use serde::{Deserialize, Serialize};

use super::key::KeyWriter;
use super::record::{self, RowError};
use super::space::Space;

/// The format of the whole store at [`Level::FIRST`]. Each level has the next format, so that a node detects whether it
/// can read all rows when it opens the store.
const FIRST_STORE_FORMAT: u8 = 5;
/// Format 5 has the level after the fields of format 4, format 6 also the registry, and format 7 also the restore.
const SUMMARY_FORMAT: u8 = 7;
const MEMBERSHIP_FORMAT: u8 = 1;

/// A summary of the state, written with every batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// The last log entry applied.
    pub applied: Option<LogId>,
    /// Log time: the highest time stamp of all applied commands.
    pub log_time: WallTime,
    /// Log time without its jumps.
    pub steady_time: SteadyTime,
    /// The sum of the hashes of all rows in all other spaces.
    pub state_hash: u128,
    /// The hash of the last audit event.
    pub audit_head: ChainHash,
    pub audit_events: u64,
    /// The secret that authenticates cursors. `None` until a leader has created one.
    pub cursor_key: Option<CursorKey>,
    /// No receipt of a request with an idempotency key is older. `None` if there are no receipts.
    pub receipts_from: Option<SteadyTime>,
    /// The history floor: the state at this revision and at all later ones is kept. `None` if all history is kept.
    pub floor: Option<LogId>,
    /// How far the rows below the floor have been removed.
    pub trimmed: Trimmed,
    /// The size of all rows that only exist for history, keys and values, in bytes.
    pub history_bytes: u64,
    /// The format level of the cluster. Written after the other fields, and only above [`Level::FIRST`].
    #[serde(skip)]
    pub level: Level,
    /// Written after the level, and only once a split has begun.
    #[serde(skip)]
    pub registry: Arc<Registry>,
    /// See [`View::restored`](confman_core::model::View::restored). Written last, and only from [`Level::REVIEWS`] on.
    #[serde(skip)]
    pub restored: Option<LogIndex>,
}

/// The progress of trimming: there are no rows of [`changes`](super::changes) before the first index, and none of
/// [`namespace_changes`](super::namespace_changes) before the second. A scan from there on does not have to skip rows
/// that the store has deleted but not compacted yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trimmed {
    pub changes: LogIndex,
    pub namespace_changes: LogIndex,
}

impl Default for Summary {
    /// Before the first log entry.
    fn default() -> Summary {
        Summary {
            applied: None,
            log_time: WallTime::default(),
            steady_time: SteadyTime::default(),
            state_hash: 0,
            audit_head: CHAIN_START,
            audit_events: 0,
            cursor_key: None,
            receipts_from: None,
            floor: None,
            trimmed: Trimmed::default(),
            history_bytes: 0,
            level: Level::FIRST,
            registry: Arc::default(),
            restored: None,
        }
    }
}

impl Summary {
    /// Whether there are still rows below the floor to remove.
    pub fn is_trimming(&self) -> bool {
        let Trimmed { changes, namespace_changes } = self.trimmed;
        self.floor.is_some_and(|floor| changes.min(namespace_changes) <= floor.index)
    }
}

fn key(group: GroupId, name: &str) -> Bytes {
    KeyWriter::new(Space::Meta, group).name(name).done()
}

/// The key of the row that names the format of the store.
pub fn format_key(group: GroupId) -> Bytes {
    key(group, "format")
}

/// The row with the format of the store. From the second level on, it also contains the version of confman that raised
/// the level.
pub fn format_row(level: Level, by: &str) -> Bytes {
    let format = level.version(FIRST_STORE_FORMAT);
    if level == Level::FIRST { record::encode(format, &()) } else { with_checksum(record::encode(format, &by)) }
}

/// Refuses a store with a newer format than that of `newest`, and names the version that can read it.
pub fn check_format(value: &[u8], newest: Level) -> Result<(), RowError> {
    match value {
        [FIRST_STORE_FORMAT] => Ok(()),
        [0..=FIRST_STORE_FORMAT, ..] | [] => Err(RowError::damaged(Space::Meta, "its format is unknown")),
        [found, ..] => {
            // Every later version reads this row, so its layout stays.
            let record = check_checksum(u8::MAX, value)?;
            let by = record::decode(Space::Meta, u8::MAX, record)?;
            if *found <= newest.version(FIRST_STORE_FORMAT) {
                Ok(())
            } else {
                Err(RowError::NewerStore { found: *found, by })
            }
        }
    }
}

/// The key of the [`Summary`].
pub fn summary_key(group: GroupId) -> Bytes {
    key(group, "summary")
}

pub fn encode_summary(summary: &Summary) -> Bytes {
    with_checksum(match summary.level {
        level if let Some(restored) = summary.restored => {
            record::encode(SUMMARY_FORMAT, &(summary, level, &summary.registry, restored))
        }
        level if !summary.registry.is_unused() => record::encode(6, &(summary, level, &summary.registry)),
        Level::FIRST => record::encode(4, summary),
        level => record::encode(5, &(summary, level)),
    })
}

pub fn decode_summary(value: &[u8]) -> Result<Summary, RowError> {
    let record = check_checksum(SUMMARY_FORMAT, value)?;
    match record.first() {
        None | Some(..=4) => record::decode(Space::Meta, SUMMARY_FORMAT, record),
        Some(5) => {
            record::decode(Space::Meta, SUMMARY_FORMAT, record).map(|(summary, level)| Summary { level, ..summary })
        }
        Some(6) => {
            let (summary, level, registry) = record::decode(Space::Meta, SUMMARY_FORMAT, record)?;
            Ok(Summary { level, registry, ..summary })
        }
        Some(_) => {
            let (summary, level, registry, restored) = record::decode(Space::Meta, SUMMARY_FORMAT, record)?;
            Ok(Summary { level, registry, restored: Some(restored), ..summary })
        }
    }
}

/// The key of the last applied membership.
pub fn membership_key(group: GroupId) -> Bytes {
    key(group, "membership")
}

/// `membership` is in the encoding of the consensus layer. `at` is the log entry that contained it.
pub fn encode_membership(at: LogId, membership: &[u8]) -> Bytes {
    with_checksum(record::encode(MEMBERSHIP_FORMAT, &(at, membership)))
}

pub fn decode_membership(value: &[u8]) -> Result<(LogId, Bytes), RowError> {
    let record = check_checksum(MEMBERSHIP_FORMAT, value)?;
    let (at, membership): (LogId, &[u8]) = record::decode(Space::Meta, MEMBERSHIP_FORMAT, record)?;
    Ok((at, Bytes::copy_from_slice(membership)))
}

/// Appends a CRC-32C to a record.
fn with_checksum(record: Bytes) -> Bytes {
    [&record[..], &crc32c::crc32c(&record).to_be_bytes()].concat().into()
}

/// Checks the CRC-32C, and returns the record before it. A record of a newer format is returned unchecked, because its
/// end may differ, and is refused later.
fn check_checksum(known: u8, value: &[u8]) -> Result<&[u8], RowError> {
    match value.split_last_chunk() {
        _ if value.first().is_some_and(|format| *format > known) => Ok(value),
        Some((record, crc)) if crc32c::crc32c(record).to_be_bytes() == *crc => Ok(record),
        _ => Err(RowError::damaged(Space::Meta, "its checksum is invalid")),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::keys::config::tests::log_id;

    proptest! {
        #[test]
        fn rows_read_back(
            applied in proptest::option::of(log_id()),
            numbers in any::<(u64, u128, u64)>(),
            audit_head in any::<[u8; 32]>(),
            cursor_key in any::<Option<[u8; 32]>>(),
            (steady_time, receipts_from) in any::<(u64, Option<u64>)>(),
            floor in proptest::option::of(log_id()),
            (changes, namespace_changes, history_bytes) in any::<(u64, u64, u64)>(),
            level in 1..=Level::NEWEST.0,
            membership in any::<Vec<u8>>(),
            at in log_id(),
        ) {
            let (log_time, state_hash, audit_events) = (WallTime(numbers.0), numbers.1, numbers.2);
            let cursor_key = cursor_key.map(CursorKey);
            let (steady_time, receipts_from) = (SteadyTime(steady_time), receipts_from.map(SteadyTime));
            let trimmed = Trimmed { changes: LogIndex(changes), namespace_changes: LogIndex(namespace_changes) };
            let summary = Summary {
                applied, log_time, steady_time, state_hash, audit_head, audit_events, cursor_key, receipts_from, floor, trimmed,
                history_bytes, level: Level(level), registry: Arc::default(), restored: None,
            };
            prop_assert_eq!(decode_summary(&encode_summary(&summary)), Ok(summary));
            let row = encode_membership(at, &membership);
            prop_assert_eq!(decode_membership(&row), Ok((at, membership.into())));
        }
    }

    #[test]
    fn a_flipped_bit_is_detected() {
        let row = encode_summary(&Summary { cursor_key: Some(CursorKey([7; 32])), ..Summary::default() });
        for bit in 0..row.len() * 8 {
            let mut flipped = row.to_vec();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(decode_summary(&flipped).is_err(), "bit {bit}");
        }
    }

    #[test]
    fn a_newer_store_is_refused_with_the_version_that_can_read_it() {
        for level in 1..=Level::NEWEST.0 {
            assert_eq!(check_format(&format_row(Level(level), "0.2.0"), Level::NEWEST), Ok(()));
        }
        let newer = format_row(Level(Level::NEWEST.0 + 1), "7.8.9");
        let error = check_format(&newer, Level::NEWEST).unwrap_err();
        assert!(error.to_string().contains("start confman 7.8.9 or later"), "{error}");
        assert!(matches!(check_format(&[FIRST_STORE_FORMAT - 1], Level::NEWEST), Err(RowError::Damaged { .. })));
    }
}
