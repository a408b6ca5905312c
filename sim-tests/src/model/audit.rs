//! The audit log: one event for each change, in one chain for each group.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::base::{GroupId, LogId, WallTime};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use xxhash_rust::xxh3::xxh3_64;

use super::access::grants_of;
use super::conceal::{Recipient, is_whole};
use super::environments::is_secret;
use super::erasure::{Applied, Erased};
use super::inherited::Inheritance;
use super::logs::Logs;
use super::pages::{Item, Position};
use super::pattern::{any, optional, variable};
use super::reads::Reading;
use super::request::{Read, Role};
use super::state::{Change, Cut, Id, State, text};

/// The members of an event that its hash covers.
const HASHED: [&str; 14] = [
    "action",
    "actor",
    "change",
    "detail",
    "id",
    "key",
    "namespace",
    "newDigest",
    "oldDigest",
    "override",
    "requestId",
    "revision",
    "series",
    "timestamp",
];

/// The events, as a node shows them.
#[derive(Clone, Copy)]
pub struct Audit<'a> {
    pub state: &'a State,
    pub logs: &'a Logs,
    /// The state that the values are from, if that is known.
    pub version: Option<LogId>,
    /// The history may be removed up to this index: during a search, or by a restored cluster. Otherwise 0.
    pub own_floor: u64,
    pub applied: &'a Applied,
}

impl Audit<'_> {
    /// The place in the log and the number of each change, from a place on.
    pub fn newest_first(&self, from: usize) -> impl Iterator<Item = (usize, usize)> {
        self.state.by_time.iter().copied().rev().enumerate().skip(from)
    }

    /// The revision of an event, and its place among the events of that revision.
    fn id(&self, number: usize) -> String {
        let at = self.state.changes[number].stamp.at;
        let earlier = self.state.changes[..number].iter().rev().take_while(|it| it.stamp.at == at).count();
        format!("{at}:{earlier}")
    }

    pub fn event(&self, number: usize) -> Value {
        let change = &self.state.changes[number];
        let Change { stamp, action, namespace, id, before, after, notes, .. } = change;
        let key = match id {
            Id::Entry((_, key)) | Id::Key(key) | Id::Group(key) | Id::Change(key) => Some(key),
            Id::Hook(key) | Id::Grant(key) => Some(key),
            Id::Namespace(_) | Id::Quota(_) | Id::Policy(_) | Id::Keyring => None,
            Id::Event(key) => key.as_ref(),
        };
        let hash = |number| variable(format_args!("hash {number}"));
        let group = stamp.at.group();
        let previous = match number.checked_sub(1) {
            Some(previous) if self.state.changes[previous].stamp.at.group() == group => hash(previous),
            Some(_) => hash(self.state.between(GroupId::MAIN, 0, self.logs.birth(group)).len() - 1),
            None => any(),
        };
        let replaced_at = self.state.changes(id).map(|it| it.stamp.at).find(|at| *at > stamp.at);
        let mut event = json!({
            "id": self.id(number), "timestamp": stamp.time(), "action": action, "actor": stamp.actor,
            "namespace": namespace, "key": key, "revision": stamp.at.to_string(), "requestId": stamp.request,
            "oldDigest": digest(id, before), "newDigest": digest(id, after),
            "previousHash": previous, "hash": hash(number),
        });
        event["oldValue"] = self.value(change, before, Some(stamp.at));
        event["newValue"] = self.value(change, after, replaced_at);
        notes.iter().for_each(|(member, value)| event[member] = value.clone());
        if let Id::Change(_) = id {
            event["oldDigest"] = Value::Null;
        }
        if let Id::Group(_) | Id::Keyring = id {
            (event["actor"], event["requestId"], event["newDigest"]) = (any(), any(), any());
        }
        if let Id::Keyring = id {
            (event["key"], event["detail"], event["oldDigest"]) = (json!("keyring"), any(), any());
        }
        event
    }

    /// The value of a row is shown as long as it is kept.
    fn value(&self, change: &Change, row: &Option<Arc<Value>>, replaced_at: Option<LogId>) -> Value {
        let floor = self.logs.floor(self.logs.owner(&change.namespace), self.version.map_or(u64::MAX, |it| it.index.0));
        let erased = |entry| self.state.erased(entry, self.applied);
        match (&change.id, row) {
            (Id::Entry(_), Some(entry)) if is_secret(entry) || erased(entry) == Erased::Yes => Value::Null,
            (Id::Entry(_), Some(entry)) if erased(entry) == Erased::Maybe => optional(text(&entry["value"])),
            (Id::Entry(_), Some(entry)) if replaced_at.is_none_or(|at| at.index.0 > floor.max(self.own_floor)) => {
                entry["value"].clone()
            }
            (Id::Entry(_), Some(entry)) => optional(text(&entry["value"])),
            (Id::Key(_), Some(key)) => optional(&describe(key)),
            _ => Value::Null,
        }
    }
}

/// Equal contents have equal digests.
fn digest(id: &Id, row: &Option<Arc<Value>>) -> Option<Value> {
    let row = row.as_ref()?;
    let content = match id {
        Id::Entry(_) if is_secret(row) => format!("{id} {}", row["revision"]),
        Id::Entry(_) => format!("{} {} {}", xxh3_64(text(&row["value"]).as_bytes()), row["type"], row["labels"]),
        Id::Namespace(_) => format!("{} {} {}", row["description"], row["owner"], row["parents"]),
        Id::Quota(_) => format!("{} {}", row["maxEntries"], row["maxBytes"]),
        Id::Key(_) | Id::Group(_) | Id::Keyring | Id::Event(_) => describe(row),
        Id::Policy(_) => {
            let members = [
                "required",
                "approvals",
                "selfApproval",
                "schemas",
                "rollout",
                "rolloutRequired",
                "rolloutMinOutcomes",
                "rolloutAcceptUnchecked",
                "spring",
            ];
            json!(members.map(|it| &row[it])).to_string()
        }
        Id::Hook(_) => {
            format!("{} {} {} {} {}", row["effective"], row["namespace"], row["actions"], row["format"], row["values"])
        }
        Id::Grant(_) => super::grants::describe(row),
        Id::Change(_) => return Some(row["digest"].clone()),
    };
    Some(variable(format_args!("digest {content}")))
}

/// What an API key may do.
fn describe(key: &Value) -> String {
    let grants = BTreeSet::from_iter(grants_of(key).map(|(role, prefix)| (prefix, role)));
    let grant =
        |(on, role): (&str, Role)| format!("{} on {}", role.name(), if on.is_empty() { "everything" } else { on });
    let grants = Vec::from_iter(grants.into_iter().map(grant));
    let expiry = key["expiresAt"].as_str().map(|time| format!(r#""expiresAt":"{time}","#)).unwrap_or_default();
    format!(r#"{{{expiry}"grants":{},"principal":{}}}"#, json!(grants), key["principal"])
}

/// Checks that the hash of an event covers the hash before it, and the event without its values.
fn check_hash(event: &Value) -> Result<(), String> {
    let members =
        BTreeMap::from_iter(HASHED.into_iter().filter_map(|member| Some((member, event.get(member)?.as_str()?))));
    let digits = text(&event["previousHash"]);
    let previous = hex::decode(digits).unwrap_or_default();
    let hash = Sha256::new_with_prefix(previous).chain_update(json!(members).to_string()).finalize();
    let hash = hex::encode(hash);
    if event["hash"] == hash { Ok(()) } else { Err(format!("the hash of {event} must be {hash}")) }
}

fn passes(event: &Value, (name, wanted): &(&str, String)) -> bool {
    match *name {
        "action" => event["action"] == *wanted || text(&event["action"]).split('.').next() == Some(wanted),
        "override" => event["override"].is_string(),
        "since" => text(&event["timestamp"]) >= wanted.as_str(),
        "until" => text(&event["timestamp"]) <= wanted.as_str(),
        member => text(&event[member]).to_uppercase().contains(&wanted.to_uppercase()),
    }
}

impl Reading<'_> {
    pub(super) fn check_audit(&mut self, read: &Read, namespace: Option<&str>, version: LogId) -> Result<(), String> {
        let (state, logs, caller, told) = (self.state, self.logs, self.caller, self.told);
        self.check_status(200)?;
        let descendant = namespace.filter(|_| self.request.is_effective);
        let is_own = |it: &Change| namespace.is_none_or(|only| only == it.namespace) && caller.reads(&it.namespace);
        let ended = self.exchange.ended();
        let inheritance =
            |cut: &Cut| descendant.map(|descendant| Inheritance::new(state, logs, descendant, cut, ended));
        let position = match self.continued() {
            Some(position) => position,
            None if self.request.is_head => return Ok(()),
            None => {
                let cut = match WallTime::parse(text(&told.body["completeUntil"])) {
                    Some(time) => Cut(logs.groups().map(|group| (group, state.index_at(logs, group, time))).collect()),
                    None => Cut::from_iter([version]),
                };
                let inheritance = inheritance(&cut);
                let is_inherited = |change: &Change| inheritance.as_ref().and_then(|it| it.has(change)) == Some(true);
                self.check_fresh(&cut, |change| is_own(change) || is_inherited(change))?;
                Position { read: read.clone(), from: cut.clone(), cut, next: 0, passed: 0 }
            }
        };
        let applied = &self.applied();
        let filters = if let Read::Audit(_, filters) = read { &filters[..] } else { &[] };
        // A search reads in several steps, and has the version of the first.
        let is_search = !filters.is_empty() || descendant.is_some();
        let own_floor = if is_search { logs.floor_by(GroupId::MAIN, ended) } else { 0 };
        let audit = Audit { state, logs, version: (!logs.has_groups()).then_some(version), own_floor, applied };
        let cut = position.cut.clone();
        let inheritance = inheritance(&cut);
        let is_shown = |number: usize| {
            let change = &state.changes[number];
            let is_on_page = || told.items().iter().any(|item| item["id"] == audit.id(number));
            is_own(change) || inheritance.as_ref().is_some_and(|it| it.has(change).unwrap_or_else(is_on_page))
        };
        let is_listed = |(_, number): &(usize, usize)| {
            cut.has(state.changes[*number].stamp.at)
                && is_shown(*number)
                && filters.iter().all(|filter| passes(&audit.event(*number), filter))
        };
        let (next, events) = (position.next, |next| audit.newest_first(next).filter(is_listed));
        let by_id: BTreeMap<&str, &Value> = told.items().iter().map(|item| (text(&item["id"]), item)).collect();
        let seen = |number: usize| {
            let recipient = Recipient {
                has_right: caller.has(Role::Secrets, Some(&state.changes[number].namespace)),
                has_all_rights: caller.has(Role::Secrets, Some("")),
                groups: [GroupId::MAIN; 2],
                gets_all_values: true,
            };
            let mut event = audit.event(number);
            let shown = by_id.get(text(&event["id"])).copied().unwrap_or(&Value::Null);
            audit.withhold(number, &mut event, &recipient, shown);
            event
        };
        self.check_page(position, events(next).map(|(place, number)| Item::new(place, Cow::Owned(seen(number)))))?;
        let whole = events(next).zip(told.items()).filter(|(_, event)| is_whole(event));
        let mut new = whole.filter(|((_, number), _)| self.learned.hashed.insert(*number));
        new.try_for_each(|(_, event)| check_hash(event))
    }
}
