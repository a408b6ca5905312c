use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The number of a node within its cluster. The operator chooses it, and never reuses it for another data directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NodeId(pub u64);

impl From<u64> for NodeId {
    fn from(id: u64) -> NodeId {
        NodeId(id)
    }
}

/// A Raft group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct GroupId(pub u32);

/// Each group has 2^40 terms of its own, so a version token identifies its group.
const TERM_BITS: u32 = 40;

impl GroupId {
    /// Group 0 has the registry of all groups, and the namespaces that no other group has.
    pub const MAIN: GroupId = GroupId(0);
    /// The terms of higher groups would be too large for numbers in JavaScript.
    pub const MAX: GroupId = GroupId((1 << (53 - TERM_BITS)) - 1);

    /// The start of the group's range of terms. All its leaders have higher terms.
    pub fn base_term(self) -> Term {
        Term(u64::from(self.0) << TERM_BITS)
    }
}

/// A Raft term (Raft, Ongaro and Ousterhout 2014, section 5.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Term(pub u64);

/// A position in the log. The first entry has index 0 (the bootstrap membership), as openraft counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LogIndex(pub u64);

impl LogIndex {
    /// The next index.
    pub fn next(self) -> LogIndex {
        LogIndex(self.0 + 1)
    }
}

/// The id of a log entry: the term of the leader that proposed it, and its index. Ordered by term, then index.
///
/// Its text form `{term}:{index}` is the version token that clients see.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogId {
    pub term: Term,
    pub index: LogIndex,
}

/// A [`LogId`] as clients see it: the revision of a write.
pub type Revision = LogId;

impl LogId {
    pub const fn new(term: u64, index: u64) -> LogId {
        LogId { term: Term(term), index: LogIndex(index) }
    }

    /// The group whose leader proposed the entry.
    pub fn group(self) -> GroupId {
        GroupId((self.term.0 >> TERM_BITS) as u32)
    }
}

/// A version token that is not `{term}:{index}` in plain decimal digits.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a version token is two decimal numbers, term and index, joined by a colon, like 5:42")]
pub struct ParseLogIdError;

impl FromStr for LogId {
    type Err = ParseLogIdError;

    fn from_str(text: &str) -> Result<LogId, ParseLogIdError> {
        fn number(text: &str) -> Result<u64, ParseLogIdError> {
            let plain =
                !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit()) && (text == "0" || !text.starts_with('0'));
            if plain { text.parse().map_err(|_| ParseLogIdError) } else { Err(ParseLogIdError) }
        }
        let (term, index) = text.split_once(':').ok_or(ParseLogIdError)?;
        Ok(LogId::new(number(term)?, number(index)?))
    }
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.term.0, self.index.0)
    }
}

/// The random identity of a data directory, created when it is first opened. If the data directory of a node is
/// deleted, the node gets a new identity, and its peers refuse it under its old [`NodeId`].
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct StorageId(pub u128);

impl fmt::Display for StorageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl fmt::Debug for StorageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The id of one client request. It appears in the response, the log lines, the audit event and the error.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(String);

impl RequestId {
    /// Accepts 1 to 128 visible ASCII characters.
    pub fn parse(text: &str) -> Option<RequestId> {
        let is_valid = (1..=128).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_graphic());
        is_valid.then(|| RequestId(text.to_owned()))
    }

    /// A request id from 128 random bits.
    pub fn from_random(bits: u128) -> RequestId {
        RequestId(format!("{bits:032x}"))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

macro_rules! display_number {
    ($($name:ident),*) => {$(
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, f)
            }
        }
    )*};
}

display_number!(NodeId, GroupId, Term, LogIndex);

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_token_reads_back_and_other_text_is_refused() {
        for id in [LogId::new(0, 0), LogId::new(5, 42), LogId::new(u64::MAX, u64::MAX)] {
            assert_eq!(id.to_string().parse(), Ok(id));
        }
        for bad in ["", ":", "5", "5:", ":42", "5:42:1", "+5:42", " 5:42", "5:-1", "05:42", "5:18446744073709551616"] {
            assert_eq!(bad.parse::<LogId>(), Err(ParseLogIdError), "{bad:?}");
        }
    }

    #[test]
    fn a_request_id_is_short_visible_ascii() {
        assert!(RequestId::parse("a").is_some());
        assert!(RequestId::parse(&"x".repeat(128)).is_some());
        for bad in ["", "a b", "ä", "a\n", &"x".repeat(129)] {
            assert!(RequestId::parse(bad).is_none(), "{bad:?}");
        }
    }
}
