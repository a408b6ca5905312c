//! A series: the writes of one command that does not fit into one transaction.
//!
//! The client names the series in each of its writes, and their audit events carry the id. So one revert can take back
//! exactly what the command wrote.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::Write;
use crate::base::sha256;

/// Text: 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SeriesId(pub u64);

impl SeriesId {
    /// The id covers the principal, so that nobody can add a write to the series of another.
    pub fn of(principal: &str, name: &str) -> SeriesId {
        let hash = sha256(&[&sha256(&[principal.as_bytes()]), name.as_bytes()]);
        SeriesId(u64::from_be_bytes(*hash.first_chunk().expect("a hash has 32 bytes")))
    }
}

impl Write {
    pub fn series(&self) -> Option<SeriesId> {
        self.findings.as_ref()?.series
    }
}

impl fmt::Display for SeriesId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// Text that is not the id of a series.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the id of a series has 16 hexadecimal digits")]
pub struct ParseSeriesIdError;

impl FromStr for SeriesId {
    type Err = ParseSeriesIdError;

    fn from_str(text: &str) -> Result<SeriesId, ParseSeriesIdError> {
        let mut bytes = [0; 8];
        hex::decode_to_slice(text, &mut bytes).map_err(|_| ParseSeriesIdError)?;
        Ok(SeriesId(u64::from_be_bytes(bytes)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_reads_back_and_other_text_is_refused() {
        for id in [SeriesId(7), SeriesId::of("ci", "build-42")] {
            assert_eq!(id.to_string().parse(), Ok(id));
        }
        for text in ["", "7", "+000000000000007", "00000000000000007", "000000000000000g"] {
            assert_eq!(text.parse::<SeriesId>(), Err(ParseSeriesIdError), "{text:?}");
        }
    }

    #[test]
    fn two_principals_never_share_a_series() {
        assert_ne!(SeriesId::of("ann", "x"), SeriesId::of("bob", "x"));
        assert_ne!(SeriesId::of("an", "nx"), SeriesId::of("ann", "x"));
    }
}
