//! The errors that nodes send as the text of another error.

use confman_consensus::raft::Forceable;
use confman_core::base::LogId;
use confman_core::model::codec::{Sentinel, with_sentinels};
use confman_core::model::{Key, Namespace};

use super::read::ReadError;
use super::write::WriteError;
use super::write::forward::ForwardReply;

with_sentinels!(ReadError, WriteError, ForwardReply);

/// In a conflict, this text separates the cause from the effect of a forced change.
const FORCE: &str = ". force=true ";

fn forceable_text(Forceable { why, effect }: &Forceable) -> String {
    format!("{why}{FORCE}{effect}")
}

fn parse_forceable(text: &str) -> Option<Forceable> {
    let (why, effect) = text.rsplit_once(FORCE)?;
    Some(Forceable { why: why.to_owned(), effect: effect.to_owned() })
}

/// No other failure begins with this text.
const ERASED: &str = "erased ";

fn erased_text(namespace: &Namespace, key: &Key, revision: LogId) -> String {
    format!("{ERASED}{revision} {namespace}/-/{key}")
}

fn parse_erased(text: &str) -> Option<ReadError> {
    let (revision, name) = text.strip_prefix(ERASED)?.split_once(' ')?;
    let (namespace, key) = name.split_once("/-/")?;
    Some(ReadError::Erased {
        namespace: Namespace::parse(namespace).ok()?,
        key: Key::parse(key).ok()?,
        revision: revision.parse().ok()?,
    })
}

impl Sentinel for ReadError {
    fn to_sentinel(&self) -> Option<ReadError> {
        let ReadError::Erased { namespace, key, revision } = self else { return None };
        Some(ReadError::Failed(erased_text(namespace, key, *revision)))
    }

    fn resolve_sentinel(self) -> ReadError {
        match &self {
            ReadError::Failed(text) => parse_erased(text).unwrap_or(self),
            _ => self,
        }
    }
}

impl Sentinel for WriteError {
    fn to_sentinel(&self) -> Option<WriteError> {
        let WriteError::Forceable(refusal) = self else { return None };
        Some(WriteError::Conflict(forceable_text(refusal)))
    }

    fn resolve_sentinel(self) -> WriteError {
        match &self {
            WriteError::Conflict(text) => parse_forceable(text).map_or(self, WriteError::Forceable),
            _ => self,
        }
    }
}

impl Sentinel for ForwardReply {
    fn to_sentinel(&self) -> Option<ForwardReply> {
        let ForwardReply::Forceable(refusal) = self else { return None };
        Some(ForwardReply::Conflict(forceable_text(refusal)))
    }

    fn resolve_sentinel(self) -> ForwardReply {
        match &self {
            ForwardReply::Conflict(text) => parse_forceable(text).map_or(self, ForwardReply::Forceable),
            _ => self,
        }
    }
}
