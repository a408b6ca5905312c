//! Errors that nodes send as the text of another error.

pub(crate) use confman_consensus::released::encoding::{forceable_text, parse_forceable};

use super::Sentinel;
use crate::api::{ReadError, WriteError};
use crate::base::LogId;
use crate::model::{Key, Namespace};

/// No other failure begins with this text.
const ERASED: &str = "erased ";

pub(in crate::released) fn erased_text(namespace: &Namespace, key: &Key, revision: LogId) -> String {
    format!("{ERASED}{revision} {namespace}/-/{key}")
}

pub(in crate::released) fn parse_erased(text: &str) -> Option<ReadError> {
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
