//! Audit events, and the hash that chains them.
//!
//! `hash = SHA-256(previousHash || canonical)`: `previousHash` as 32 raw bytes ([`CHAIN_START`] for the first event),
//! `canonical` the event as canonical JSON (RFC 8785) without `oldValue`, `newValue`, `previousHash` and `hash`, and
//! without members that are null. The hash only covers the digests of values, so that a value can be deleted later
//! while the chain stays valid.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::{ApiKeyState, Content, Key, Limits, Namespace, NamespaceState, ResourceKind, SeriesId, Take};
use crate::base::{JsonObject, JsonValue, LogId, RequestId, WallTime, sha256, write_joined, write_quoted};

/// The hash of one event. It covers all events before it.
pub type ChainHash = [u8; 32];

/// The previous hash of the first event.
pub const CHAIN_START: ChainHash = [0; 32];

/// One change that had an effect. It is the same on every node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "EventForm", into = "EventForm")]
pub struct AuditEvent {
    pub id: EventId,
    /// Log time.
    pub timestamp: WallTime,
    pub action: Action,
    /// The principal that asked.
    pub actor: String,
    pub request_id: RequestId,
    /// The namespace of the action. For an API key, the innermost one that contains all its grants. `None` if there is
    /// none.
    pub namespace: Option<Namespace>,
    /// The key, if the action is on an entry. For an API key, its name.
    pub key: Option<Key>,
    /// The state before the change, if there was one.
    pub old_digest: Option<Digest>,
    /// The state after the change, if there is one.
    pub new_digest: Option<Digest>,
    /// The revision that wrote the old value, to look it up while it is kept. Not part of the hash.
    pub old_revision: Option<LogId>,
    pub notes: Option<Box<Notes>>,
    pub previous_hash: ChainHash,
    pub hash: ChainHash,
}

/// What an event says besides its action.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notes {
    /// The id of the change request that it belongs to.
    pub change: Option<String>,
    /// Why an admin wrote without approvals.
    pub override_reason: Option<String>,
    /// The settings of a resource, the reason of a change request, a comment, or why a timer has failed.
    pub detail: Option<String>,
    /// Only the events of entries and namespaces have it. [`Trailer`] encodes this field.
    #[serde(skip)]
    pub series: Option<SeriesId>,
}

/// The encoding of the old revision and the notes of an event. The first two variants have the bytes of an optional
/// revision, so that older versions can read an event without notes.
#[derive(Serialize, Deserialize)]
pub enum Trailer {
    Neither,
    Revision(LogId),
    Notes(Option<LogId>, Box<Notes>),
    InSeries(Option<LogId>, Box<Notes>, SeriesId),
}

impl Trailer {
    pub fn of(event: &AuditEvent) -> Trailer {
        match (event.old_revision, event.notes.clone()) {
            (revision, Some(notes)) if let Some(series) = notes.series => Trailer::InSeries(revision, notes, series),
            (revision, Some(notes)) => Trailer::Notes(revision, notes),
            (revision, None) => revision.map_or(Trailer::Neither, Trailer::Revision),
        }
    }

    pub fn into_parts(self) -> (Option<LogId>, Option<Box<Notes>>) {
        match self {
            Trailer::Neither => (None, None),
            Trailer::Revision(revision) => (Some(revision), None),
            Trailer::Notes(revision, notes) => (revision, Some(notes)),
            Trailer::InSeries(revision, notes, series) => {
                (revision, Some(Box::new(Notes { series: Some(series), ..*notes })))
            }
        }
    }
}

/// The encoding of [`AuditEvent`], in the order of its fields.
#[derive(Serialize, Deserialize)]
struct EventForm(
    (EventId, WallTime, Action, String, RequestId),
    (Option<Namespace>, Option<Key>, Option<Digest>, Option<Digest>),
    (Trailer, ChainHash, ChainHash),
);

impl From<AuditEvent> for EventForm {
    fn from(it: AuditEvent) -> EventForm {
        let end = (Trailer::of(&it), it.previous_hash, it.hash);
        let subject = (it.namespace, it.key, it.old_digest, it.new_digest);
        EventForm((it.id, it.timestamp, it.action, it.actor, it.request_id), subject, end)
    }
}

impl From<EventForm> for AuditEvent {
    fn from(EventForm(start, subject, (trailer, previous_hash, hash)): EventForm) -> AuditEvent {
        let ((id, timestamp, action, actor, request_id), (namespace, key, old_digest, new_digest)) = (start, subject);
        let (old_revision, notes) = trailer.into_parts();
        AuditEvent {
            id,
            timestamp,
            action,
            actor,
            request_id,
            namespace,
            key,
            old_digest,
            new_digest,
            old_revision,
            notes,
            previous_hash,
            hash,
        }
    }
}

/// The kind of a change. Its text is part of the public API and of the hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Action {
    ConfigSet,
    ConfigDelete,
    NamespaceSet,
    NamespaceDelete,
    ApiKeyCreate,
    ApiKeyRotate,
    ApiKeyRevoke,
    QuotaSet,
    QuotaDelete,
    /// The switch to a new group. The key of the event is the number of that group.
    GroupSplit,
    /// The action with this number in [`ResourceKind::actions`].
    Resource {
        kind: u8,
        verb: u8,
    },
}

/// The id of an event: its revision, and its number within that revision, from 0. Text: `{term}:{index}:{n}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct EventId {
    pub revision: LogId,
    pub n: u32,
}

/// The SHA-256 of a value: of the name of its type, a zero byte, and its bytes. Text: `sha256:{hex}`.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Digest(pub [u8; 32]);

impl Content {
    /// Its digest in the audit log. With labels, it covers `labelled` and the type, a zero byte, the labels
    /// as canonical JSON, a zero byte, and the value.
    pub fn digest(&self) -> Digest {
        let Content { value, value_type, labels, .. } = self;
        match labels {
            None => Digest::of(value_type.as_str(), value.as_bytes()),
            Some(labels) => {
                let labels = canonical_json(labels);
                let kind = format!("labelled {}", value_type.as_str());
                Digest::of(&kind, &[&labels, &[0][..], value.as_bytes()].concat())
            }
        }
    }
}

impl Digest {
    /// The digest of the settings of a namespace: canonical JSON of description and owner.
    pub fn of_namespace(description: &str, owner: &str) -> Digest {
        #[derive(Serialize)]
        struct Settings<'a> {
            description: &'a str,
            owner: &'a str,
        }
        Digest::of("namespace", &canonical_json(&Settings { description, owner }))
    }

    /// Like [`Digest::of_namespace`]. With parents, the JSON also has their list.
    pub fn of_settings(NamespaceState { description, owner, parents, .. }: &NamespaceState) -> Digest {
        Digest::with_parents(description, owner, parents)
    }

    /// [`Digest::of_settings`], for a client that has the settings as text.
    pub fn with_parents(description: &str, owner: &str, parents: &[impl Serialize]) -> Digest {
        if parents.is_empty() {
            return Digest::of_namespace(description, owner);
        }
        let settings = serde_json::json!({ "description": description, "owner": owner, "parents": parents });
        Digest::of("namespace", &canonical_json(&settings))
    }

    /// The digest of [`ApiKeyState::describe`].
    pub fn of_api_key(key: &ApiKeyState) -> Digest {
        Digest::of("key", key.describe().as_bytes())
    }

    /// The digest of the text of a quota's limits.
    pub fn of_limits(limits: Limits) -> Digest {
        Digest::of("quota", limits.to_string().as_bytes())
    }

    /// The digest of the routes of a group: its prefixes and then its slots, as a canonical JSON array of texts.
    pub fn of_routes(take: &Take) -> Digest {
        let routes = take.prefixes.iter().map(Namespace::to_string).chain([take.slots.to_string()]);
        Digest::of("routes", &canonical_json(&Vec::from_iter(routes)))
    }

    /// Parses its text.
    pub fn parse(text: &str) -> Option<Digest> {
        hex::decode(text.strip_prefix("sha256:")?).ok()?.try_into().ok().map(Digest)
    }

    pub(super) fn of(kind: &str, bytes: &[u8]) -> Digest {
        Digest(sha256(&[kind.as_bytes(), &[0], bytes]))
    }
}

impl AuditEvent {
    /// Whether it is about an entry, or changes parents.
    #[cfg(feature = "node")]
    pub fn is_inheritable(&self) -> bool {
        self.action.as_str().starts_with("config.") || self.is_of_parents()
    }

    #[cfg(feature = "node")]
    pub fn is_of_parents(&self) -> bool {
        let has_detail = self.notes.as_ref().is_some_and(|notes| notes.detail.is_some());
        has_detail && matches!(self.action, Action::NamespaceSet | Action::NamespaceDelete)
    }

    pub fn series(&self) -> Option<SeriesId> {
        self.notes.as_ref()?.series
    }

    /// The bytes of the event in its hash, which come after the previous hash.
    pub fn canonical(&self) -> Vec<u8> {
        // RFC 8785 sorts the members by name (section 3.2.3). All are strings, which are written as section 3.2.2.2
        // requires.
        let mut json = Vec::with_capacity(512);
        let mut event = JsonObject::begin(&mut json, None);
        event.add("action", self.action.as_str());
        event.add("actor", self.actor.as_str());
        let notes = self.notes.as_deref();
        event.add_some("change", notes.and_then(|notes| notes.change.as_deref()));
        event.add_some("detail", notes.and_then(|notes| notes.detail.as_deref()));
        event.add("id", &self.id);
        event.add_some("key", self.key.as_ref().map(Key::as_str));
        event.add("namespace", self.namespace.as_ref().map_or("", Namespace::as_str));
        event.add_some("newDigest", self.new_digest.as_ref());
        event.add_some("oldDigest", self.old_digest.as_ref());
        event.add_some("override", notes.and_then(|notes| notes.override_reason.as_deref()));
        event.add("requestId", self.request_id.as_str());
        event.add("revision", &self.id.revision);
        event.add_some("series", self.series().map(|series| series.to_string()).as_deref());
        event.add("timestamp", &self.timestamp);
        event.end();
        json
    }

    /// The hash that this event must have after its `previous_hash`.
    pub fn chained_hash(&self) -> ChainHash {
        sha256(&[&self.previous_hash, &self.canonical()])
    }
}

impl JsonValue for EventId {
    fn write_json(&self, json: &mut Vec<u8>) {
        write_joined(json, &[self.revision.term.0, self.revision.index.0, self.n.into()]);
    }
}

impl JsonValue for Digest {
    fn write_json(&self, json: &mut Vec<u8>) {
        let mut digits = [0; 64];
        hex::encode_to_slice(self.0, &mut digits).expect("a byte has two digits");
        write_quoted(json, &[b"sha256:", &digits]);
    }
}

fn canonical_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("structs of strings always become JSON")
}

impl Action {
    /// The name in the public API and in the hash.
    pub fn as_str(self) -> &'static str {
        match self {
            Action::ConfigSet => "config.set",
            Action::ConfigDelete => "config.delete",
            Action::NamespaceSet => "namespace.set",
            Action::NamespaceDelete => "namespace.delete",
            Action::ApiKeyCreate => "key.create",
            Action::ApiKeyRotate => "key.rotate",
            Action::ApiKeyRevoke => "key.revoke",
            Action::QuotaSet => "quota.set",
            Action::QuotaDelete => "quota.delete",
            Action::GroupSplit => "group.split",
            Action::Resource { kind, verb } => {
                ResourceKind::of(kind).and_then(|kind| kind.actions.get(usize::from(verb))).unwrap_or(&"unknown")
            }
        }
    }

    /// The names of all actions.
    pub fn names() -> impl Iterator<Item = &'static str> {
        use Action::*;
        let own = [ConfigSet, ConfigDelete, NamespaceSet, NamespaceDelete, ApiKeyCreate, ApiKeyRotate, ApiKeyRevoke];
        let own = own.into_iter().chain([QuotaSet, QuotaDelete, GroupSplit]).map(Action::as_str);
        own.chain(ResourceKind::all().flat_map(|kind| kind.actions).copied())
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sha256:{}", hex::encode(self.0))
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.revision, self.n)
    }
}

/// Text that is not an event id.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an event id is three decimal numbers, term, index and number, joined by colons, like 5:42:0")]
pub struct ParseEventIdError;

impl FromStr for EventId {
    type Err = ParseEventIdError;

    fn from_str(text: &str) -> Result<EventId, ParseEventIdError> {
        let (revision, n) = text.rsplit_once(':').ok_or(ParseEventIdError)?;
        let revision = revision.parse().map_err(|_| ParseEventIdError)?;
        let plain = n.bytes().all(|b| b.is_ascii_digit()) && (n == "0" || !n.starts_with('0'));
        let n = n.parse().ok().filter(|_| plain).ok_or(ParseEventIdError)?;
        Ok(EventId { revision, n })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::ValueType;

    fn event() -> AuditEvent {
        AuditEvent {
            notes: None,
            id: EventId { revision: LogId::new(5, 42), n: 1 },
            timestamp: WallTime(1_700_000_000_123),
            action: Action::ConfigSet,
            actor: "J\u{f6}rg \"the\u{1f}\\\n\u{7f}\u{20ac}\"".into(),
            request_id: RequestId::parse("r-1").unwrap(),
            namespace: Some(Namespace::parse("teams/payments").unwrap()),
            key: Some(Key::parse("db.url").unwrap()),
            old_digest: None,
            new_digest: Some(Content::new("abc", ValueType::String).digest()),
            old_revision: None,
            previous_hash: CHAIN_START,
            hash: CHAIN_START,
        }
    }

    /// The expected values were computed independently of this code, with Python's json and hashlib.
    #[test]
    fn an_event_has_the_documented_hash() {
        let expected = concat!(
            r#"{"action":"config.set","actor":"J"#,
            "\u{f6}",
            r#"rg \"the\u001f\\\n"#,
            "\u{7f}\u{20ac}",
            r#"\"","id":"5:42:1","key":"db.url","namespace":"teams/payments","#,
            r#""newDigest":"sha256:dd7fb64f2f92d58271fffd25c0ed1d8116f7f8413d768a22d7c41187dc25af71","requestId":"r-1","revision":"5:42","timestamp":"2023-11-14T22:13:20.123Z"}"#,
        );
        assert_eq!(String::from_utf8(event().canonical()).unwrap(), expected);
        assert_eq!(
            hex::encode(event().chained_hash()),
            "e52e2c448e32cb56a6b0a08e04bfea8eb92524965c800db59899a6ff482e702b"
        );
        let after = AuditEvent { previous_hash: [7; 32], ..event() };
        assert_eq!(
            hex::encode(after.chained_hash()),
            "70c766bca77569754ceebeeae5900db6fee05525d3753cf7a3493152c5c11986"
        );
    }

    #[test]
    fn the_hash_covers_every_public_member() {
        let hash = event().chained_hash();
        let digest = Some(Content::new("abc", ValueType::Json).digest());
        let changed = [
            AuditEvent { id: EventId { n: 2, ..event().id }, ..event() },
            AuditEvent { timestamp: WallTime(1), ..event() },
            AuditEvent { action: Action::ConfigDelete, ..event() },
            AuditEvent { actor: "x".into(), ..event() },
            AuditEvent { request_id: RequestId::default(), ..event() },
            AuditEvent { namespace: None, ..event() },
            AuditEvent { key: None, ..event() },
            AuditEvent { old_digest: digest, ..event() },
            AuditEvent { new_digest: digest, ..event() },
            AuditEvent { previous_hash: [1; 32], ..event() },
            AuditEvent { notes: Some(Box::new(Notes { series: Some(SeriesId(1)), ..Notes::default() })), ..event() },
        ];
        for other in changed {
            assert_ne!(other.chained_hash(), hash, "{other:?}");
        }
    }

    #[test]
    fn a_digest_depends_on_the_type() {
        assert_ne!(Content::new("1", ValueType::String).digest(), Content::new("1", ValueType::Number).digest());
        assert_ne!(Digest::of_namespace("a", "b"), Digest::of_namespace("b", "a"));
    }

    #[test]
    fn an_event_id_reads_back_and_other_text_is_refused() {
        let id = EventId { revision: LogId::new(5, 42), n: 7 };
        assert_eq!(id.to_string(), "5:42:7");
        assert_eq!("5:42:7".parse(), Ok(id));
        for bad in ["", "5:42", "5:42:", "5:42:+1", "5:42:01", "5:42:0:0", "5:42:4294967296"] {
            assert_eq!(bad.parse::<EventId>(), Err(ParseEventIdError), "{bad:?}");
        }
    }
}
