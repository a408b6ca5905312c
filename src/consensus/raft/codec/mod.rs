//! Encodes what Raft stores and sends: one byte for the version, then postcard.
//!
//! openraft's own types are never written. [`forms`] has a separate type for each, so that a release of openraft cannot
//! change the format on disk.

mod forms;
#[cfg(test)]
mod tests;

use std::io;

use bytes::Bytes;
use confman_core::base::{Level, encode_versioned};
use confman_storage::log::LogEntry;
use openraft::EntryPayload;
use openraft::entry::RaftEntry as _;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::types::{Payload, RaftEntry, log_id_of, raft_log_id};

/// The version at [`Level::FIRST`]. Each level increases it by one.
const FIRST_VERSION: u8 = 3;

/// A value that Raft stores or sends.
pub(super) trait Coded: Sized {
    fn encode(&self) -> Bytes;
    fn decode(bytes: &[u8]) -> io::Result<Self>;
}

/// A type that is encoded as it is.
pub(super) trait Plain: Serialize + DeserializeOwned {}

impl<T: Plain> Coded for T {
    fn encode(&self) -> Bytes {
        write(Level::FIRST, self)
    }

    fn decode(bytes: &[u8]) -> io::Result<T> {
        read(bytes)
    }
}

pub(super) fn encode(value: &impl Coded) -> Bytes {
    value.encode()
}

pub(super) fn decode<T: Coded>(bytes: &[u8]) -> io::Result<T> {
    T::decode(bytes)
}

/// `level` is the lowest level whose nodes can read the value.
fn write(level: Level, value: &impl Serialize) -> Bytes {
    encode_versioned(level.version(FIRST_VERSION), value)
}

fn read<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    const NEWEST: u8 = Level::NEWEST.version(FIRST_VERSION);
    let invalid = |what: String| io::Error::new(io::ErrorKind::InvalidData, what);
    match bytes.split_first() {
        Some((found, body)) if (FIRST_VERSION..=NEWEST).contains(found) => {
            postcard::from_bytes(body).map_err(|e| invalid(e.to_string()))
        }
        Some((found, _)) if *found > NEWEST => Err(invalid(format!(
            "written by a newer version of confman in format {found}, but this version reads only up to {NEWEST}: \
             upgrade this node"
        ))),
        Some((found, _)) => Err(invalid(format!("unknown format {found}"))),
        None => Err(invalid("an empty message".to_owned())),
    }
}

/// The approximate length of an encoded entry.
pub(super) fn value_bytes(entry: &RaftEntry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(command) => command.value_bytes(),
        EntryPayload::Blank | EntryPayload::Membership(_) => 0,
    }
}

/// Converts a Raft log entry to an entry of the write-ahead log.
pub(super) fn log_entry(entry: &RaftEntry) -> LogEntry {
    LogEntry { id: log_id_of(&entry.log_id), payload: encode(&entry.payload) }
}

/// Converts an entry of the write-ahead log to a Raft log entry.
pub(super) fn raft_entry(entry: LogEntry) -> io::Result<RaftEntry> {
    let payload: Payload = decode(&entry.payload)?;
    Ok(RaftEntry::new(raft_log_id(entry.id), payload))
}
