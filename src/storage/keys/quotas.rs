//! The quotas: `namespace` to the limits, and how much of them is used.

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::model::{Namespace, QuotaState};

use super::key::{KeyReader, KeyWriter};
use super::record::{self, RowError};
use super::space::Space;

const FORMAT: u8 = 1;

/// The row's key.
pub fn key(group: GroupId, prefix: &Namespace) -> Bytes {
    KeyWriter::new(Space::Quotas, group).name(prefix.as_str()).done()
}

/// The row's value.
pub fn encode(quota: &QuotaState) -> Bytes {
    record::encode(FORMAT, quota)
}

/// The namespace in the row's key.
pub fn decode_key(group: GroupId, row_key: &[u8]) -> Result<Namespace, RowError> {
    let read = || {
        let mut reader = KeyReader::new(Space::Quotas, group, row_key)?;
        let prefix = reader.namespace()?;
        reader.end().map(|()| prefix)
    };
    read().ok_or_else(|| RowError::key(Space::Quotas))
}

/// Decodes a quota.
pub fn decode(value: &[u8]) -> Result<QuotaState, RowError> {
    record::decode(Space::Quotas, FORMAT, value)
}
