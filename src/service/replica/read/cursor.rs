//! Cursors mark the end of a page, so that any node can return the next one.
//!
//! A cursor is the base64url encoding of a format byte, postcard data and an HMAC-SHA-256, truncated to 128 bits (RFC
//! 2104 section 5). The HMAC covers the format, the query and the position. Its key is the cluster's replicated cursor
//! key. The cursor does not contain the query, but its authentication fails with any other query.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_core::base::{LogId, LogIndex, WallTime};
use confman_core::model::{EventId, Key, LabelFilter, Namespace, ValueType};
use confman_storage::keys::StateView;
use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;

use super::ReadError;
use super::past::Moment;

const FORMAT: u8 = 1;
const MAC_BYTES: usize = 16;
/// Longer than any valid cursor, which holds a namespace, a key and a few numbers.
const CURSOR_CHARS_MAX: usize = 2048;

/// The query that a cursor is bound to.
#[derive(Serialize)]
pub(crate) enum Query<'a> {
    Entries {
        namespace: &'a Namespace,
        prefix: &'a str,
        value_type: Option<ValueType>,
        fields: &'a str,
        at: Option<Moment>,
        /// Omitted if empty. All nodes must sign the same bytes, so that cannot change.
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        labels: &'a [LabelFilter],
    },
    Audit {
        namespace: Option<&'a Namespace>,
    },
    Namespaces {
        prefix: &'a str,
    },
    History {
        namespace: &'a Namespace,
        key: &'a Key,
    },
    Diff {
        namespace: &'a Namespace,
        from: Moment,
        to: Option<Moment>,
    },
    Comparison([(&'a Namespace, Option<Moment>); 2]),
    Search(&'a str),
    Recent {
        namespace: Option<&'a Namespace>,
        since: Option<WallTime>,
    },
}

impl Query<'_> {
    /// The bytes that the HMAC covers.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("plain data into memory always encodes")
    }

    /// The same for a query that may include what a namespace inherits.
    pub fn encode_with(&self, is_effective: bool) -> Vec<u8> {
        // No encoded query ends with this.
        [&self.encode()[..], if is_effective { &[0xff] } else { &[] }].concat()
    }
}

/// The start of the next page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cursor {
    /// The revision that all pages show.
    pub revision: LogId,
    pub position: Position,
}

/// See [`Cursor`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Position {
    After(Key),
    Before(EventId),
    AfterNamespace(Namespace),
    BeforeIndex(LogIndex),
    /// The position in a diff between `from` and the cursor's revision.
    AfterDifference {
        key: Key,
        from: LogId,
    },
    /// The position in a list over several groups, which shows each of them at this log time.
    AfterNamespaceAt {
        namespace: Namespace,
        time: WallTime,
    },
    /// The position in the audit logs of several groups, which are complete up to `until`.
    BeforeInGroups {
        event: (WallTime, EventId),
        until: WallTime,
    },
    AfterEntry(Namespace, Key),
    /// The position in the recent revisions of all groups. `read` has the state of each that the last page has shown.
    BeforeRevision {
        time: WallTime,
        revision: LogId,
        read: Vec<LogId>,
    },
}

impl Cursor {
    /// The cursor of the next page, if there is one. The page begins at `next`. `query` is the result of
    /// [`Query::encode`].
    pub fn of_next_page(
        view: &StateView,
        revision: Option<LogId>,
        next: Option<Position>,
        query: &[u8],
    ) -> Result<Option<String>, ReadError> {
        let (Some(revision), Some(position)) = (revision, next) else { return Ok(None) };
        let key = view.cursor_key().ok_or(ReadError::NoCursorKey)?;
        Ok(Some(Cursor { revision, position }.seal(&key, query)))
    }

    fn seal(&self, key: &[u8; 32], query: &[u8]) -> String {
        let mut bytes = postcard::to_vec(&(FORMAT, self)).expect("plain data into memory always encodes");
        let mac = mac(key, query, &bytes).finalize().into_bytes();
        bytes.extend_from_slice(&mac[..MAC_BYTES]);
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// The latest revision that a cursor needs, read without authentication. Use it only to wait for that revision.
    pub fn unproven_revision(text: &str) -> Option<LogId> {
        let bytes = bytes(text)?;
        decode(body_and_tag(&bytes)?.0).map(|cursor| cursor.furthest())
    }

    /// The latest revision that the page needs.
    pub fn furthest(&self) -> LogId {
        match &self.position {
            Position::AfterDifference { from, .. } if from.index > self.revision.index => *from,
            _ => self.revision,
        }
    }

    /// The earliest revision that the page needs.
    pub fn earliest(&self) -> LogId {
        match &self.position {
            Position::AfterDifference { from, .. } if from.index < self.revision.index => *from,
            _ => self.revision,
        }
    }

    /// Authenticates and decodes a cursor. `None` if it was not created with this key for this query.
    pub fn open(text: &str, key: &[u8; 32], query: &[u8]) -> Option<Cursor> {
        let bytes = bytes(text)?;
        let (body, tag) = body_and_tag(&bytes)?;
        mac(key, query, body).verify_truncated_left(tag).ok()?;
        decode(body)
    }
}

fn bytes(text: &str) -> Option<Vec<u8>> {
    if text.len() > CURSOR_CHARS_MAX { None } else { URL_SAFE_NO_PAD.decode(text).ok() }
}

fn body_and_tag(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    bytes.split_at_checked(bytes.len().checked_sub(MAC_BYTES)?)
}

fn decode(body: &[u8]) -> Option<Cursor> {
    let (&format, encoded) = body.split_first()?;
    if format != FORMAT {
        return None;
    }
    postcard::from_bytes_exact(encoded).ok()
}

fn mac(key: &[u8; 32], query: &[u8], body: &[u8]) -> Hmac<Sha256> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes a key of any length");
    // The length separates the query from the body.
    mac.update(&(query.len() as u64).to_be_bytes());
    mac.update(query);
    mac.update(body);
    mac
}

#[cfg(test)]
mod tests {
    use super::*;

    fn namespace(text: &str) -> Namespace {
        Namespace::parse(text).expect("a namespace")
    }

    #[test]
    fn a_cursor_opens_for_its_query_and_key_alone() {
        let a = namespace("a");
        let b = namespace("b");
        let longest = Key::parse(&"k".repeat(512)).expect("a key");
        let cursor = Cursor { revision: LogId::new(5, u64::MAX), position: Position::After(longest) };
        let whole = |namespace, prefix, value_type, fields, at| Query::Entries {
            namespace,
            prefix,
            value_type,
            fields,
            at,
            labels: &[],
        };
        let of = |namespace, prefix| whole(namespace, prefix, None, "", None);
        let query = of(&a, "p").encode();
        let text = cursor.seal(&[1; 32], &query);
        assert_eq!(Cursor::open(&text, &[1; 32], &query), Some(cursor));
        assert_eq!(Cursor::open(&text, &[2; 32], &query), None);
        for other in [
            of(&b, "p"),
            of(&a, ""),
            whole(&a, "p", Some(ValueType::String), "", None),
            whole(&a, "p", None, "key", None),
            whole(&a, "p", None, "", Some(Moment::Revision(LogId::new(5, 1)))),
            Query::Audit { namespace: Some(&a) },
            Query::Audit { namespace: None },
            Query::Namespaces { prefix: "p" },
        ] {
            assert_eq!(Cursor::open(&text, &[1; 32], &other.encode()), None);
        }
    }

    #[test]
    fn no_changed_character_passes() {
        let query = Query::Audit { namespace: None }.encode();
        let id = EventId { revision: LogId::new(1, 2), n: 3 };
        let text = Cursor { revision: LogId::new(1, 2), position: Position::Before(id) }.seal(&[7; 32], &query);
        for at in 0..text.len() {
            let mut changed = text.clone().into_bytes();
            changed[at] = if changed[at] == b'A' { b'B' } else { b'A' };
            let changed = String::from_utf8(changed).expect("ASCII");
            assert_eq!(Cursor::open(&changed, &[7; 32], &query), None, "at {at}");
            assert_eq!(Cursor::open(&text[..at], &[7; 32], &query), None, "cut at {at}");
        }
        assert_eq!(Cursor::open(&"A".repeat(CURSOR_CHARS_MAX + 4), &[7; 32], &query), None);
    }
}
