//! The bytes of the errors that are sent with a sentinel.

use super::read::ReadError;
use super::write::WriteError;
use super::write::forward::ForwardReply;
use crate::released::encoding::errors::{forceable_text, parse_forceable};
use crate::released::encoding::{Sentinel, with_sentinels};

with_sentinels!(ReadError, WriteError, ForwardReply);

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
