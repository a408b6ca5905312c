//! Resources of all kinds: `kind, name` to a record.

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::host::KeyRange;
use confman_core::model::Record;
use serde::Deserialize;

use super::key::{KeyReader, KeyWriter};
use super::record::{self, RowError};
use super::space::Space;

const FORMAT: u8 = 1;

fn of_kind(group: GroupId, kind: u8) -> KeyWriter {
    KeyWriter::new(Space::Resources, group).u32(kind.into())
}

/// The row's key.
pub fn key(group: GroupId, kind: u8, name: &str) -> Bytes {
    of_kind(group, kind).name(name).done()
}

/// All rows of a kind.
pub fn range(group: GroupId, kind: u8) -> KeyRange {
    of_kind(group, kind).range_under()
}

/// The rows of a kind whose names begin with this.
pub fn range_named(group: GroupId, kind: u8, prefix: &str) -> KeyRange {
    of_kind(group, kind).name_prefix(prefix).range_under()
}

/// The row's value.
pub fn encode(record: &Record) -> Bytes {
    record::encode(FORMAT, record)
}

/// The kind and the name in the row's key.
pub fn decode_key(group: GroupId, row_key: &[u8]) -> Result<(u8, String), RowError> {
    let read = || {
        let mut reader = KeyReader::new(Space::Resources, group, row_key)?;
        let fields = (u8::try_from(reader.u32()?).ok()?, reader.text()?.to_owned());
        reader.end().map(|()| fields)
    };
    read().ok_or_else(|| RowError::key(Space::Resources))
}

/// The first fields of a [`Record`]. A list reads them to skip a row without decoding its body.
#[derive(Deserialize)]
pub struct Heading<'a> {
    _kind: u8,
    pub name: &'a str,
    _home: Option<&'a str>,
    pub namespaces: Vec<&'a str>,
}

/// Decodes the start of a record.
pub fn decode_heading(value: &[u8]) -> Result<Heading<'_>, RowError> {
    let heading = value.strip_prefix(&[FORMAT]).and_then(|fields| postcard::from_bytes(fields).ok());
    heading.ok_or_else(|| decode(value).expect_err("a record begins with its heading"))
}

/// Decodes a record, and checks its body.
pub fn decode(value: &[u8]) -> Result<Record, RowError> {
    let record: Record = record::decode(Space::Resources, FORMAT, value)?;
    if record.is_valid() { Ok(record) } else { Err(RowError::damaged(Space::Resources, "its body is not of its kind")) }
}
