use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use confman_consensus::raft;
use confman_core::base::{GroupId, Level, LogId, LogIndex, SteadyTime};
use confman_core::host::Row;
use confman_core::model::{
    KeyState, Keyring, Namespace, Phase, QuotaState, ReceiptPlace, Resource, ResourceKind, Usage,
};
use confman_storage::apply::row_hash;
use confman_storage::audit::chain::{self, Verified};
use confman_storage::keys::meta::{self, Summary};
use confman_storage::keys::{
    RowError, Space, api_keys, audit, changes, config, dedup, history, history_bytes, lists, namespace_changes,
    namespace_history, namespaces, quotas, resources, series, space_of, terms,
};
use openraft::AsyncRuntime;

use super::report::{DAMAGE_LISTED_MAX, Damage, MemberReport, MembershipReport, Report, StateReport, TermReport};

/// Checks the rows of a store or a snapshot, in key order. Finds rows that are unreadable, out of order or
/// contradictory, a wrong state hash, and a broken audit chain.
pub struct StateCheck {
    group: GroupId,
    last_key: Bytes,
    sum: u128,
    summary: Option<Summary>,
    membership: Option<(LogId, Bytes)>,
    format_seen: bool,
    /// Number of current entries per namespace.
    live: BTreeMap<Namespace, u64>,
    /// The usage of each namespace and all namespaces below it.
    used: BTreeMap<Namespace, Usage>,
    quotas: Vec<QuotaState>,
    chain: Verified,
    /// Events after a break cannot be verified.
    chain_broken: bool,
    index_rows: u64,
    /// Number of events that belong to a namespace.
    indexed_events: u64,
    /// The sum of the hashes of the expected index rows of all receipts, minus those of the actual rows. 0 if they
    /// match.
    receipt_places: u128,
    oldest_receipt: Option<SteadyTime>,
    /// The lowest log index of a change of an entry, and of a change of a namespace.
    oldest_changes: (Option<LogIndex>, Option<LogIndex>),
    found: StateReport,
    /// Invalid rows, with the reason.
    damage: Vec<(String, String)>,
}

impl StateCheck {
    pub fn new(group: GroupId) -> StateCheck {
        StateCheck {
            group,
            last_key: Bytes::new(),
            sum: 0,
            summary: None,
            membership: None,
            format_seen: false,
            live: BTreeMap::new(),
            used: BTreeMap::new(),
            quotas: Vec::new(),
            chain: Verified::START,
            chain_broken: false,
            index_rows: 0,
            indexed_events: 0,
            receipt_places: 0,
            oldest_receipt: None,
            oldest_changes: (None, None),
            found: StateReport::default(),
            damage: Vec::new(),
        }
    }

    /// Whether there were no rows.
    pub fn is_empty(&self) -> bool {
        self.found.rows == 0
    }

    /// The membership in the rows, encoded by Raft, and the log entry that contains it.
    pub fn membership(&self) -> Option<&(LogId, Bytes)> {
        self.membership.as_ref()
    }

    /// Checks the next row.
    pub fn add(&mut self, (key, value): &Row) {
        self.found.rows += 1;
        if *key <= self.last_key {
            self.damaged(key, "out of order: it must come after the previous row");
        }
        self.last_key = key.clone();
        let Some(space) = space_of(self.group, key) else {
            return self.damaged(key, "unknown kind of row");
        };
        if space != Space::Meta {
            self.sum = self.sum.wrapping_add(row_hash(key, value));
        }
        self.found.history_bytes += history_bytes(self.group, key, value);
        if let Err(what) = self.read(space, key, value) {
            self.damaged(key, &what);
        }
    }

    /// The groups in the registry of these rows.
    pub fn groups(&self) -> BTreeSet<GroupId> {
        self.summary.iter().flat_map(|summary| summary.registry.ids()).collect()
    }

    /// Whether the rows of a namespace are being removed, because a split has moved it.
    fn is_sealed(&self, namespace: &Namespace) -> bool {
        let registry = self.summary.as_ref().map(|summary| &summary.registry);
        registry.is_some_and(|it| matches!(it.phase(it.routes.group_of(namespace)), Some(Phase::Sweeping { .. })))
    }

    fn damaged(&mut self, key: &[u8], what: &str) {
        if self.damage.len() < DAMAGE_LISTED_MAX {
            self.damage.push((name_row(self.group, key), what.to_owned()));
        }
    }

    fn read(&mut self, space: Space, key: &Bytes, value: &Bytes) -> Result<(), String> {
        let group = self.group;
        let text = |error: RowError| error.to_string();
        match space {
            Space::Meta => self.read_meta(key, value).map_err(text),
            Space::Config => {
                let (namespace, name) = config::decode_key(group, key).map_err(text)?;
                match config::decode_state(namespace.clone(), name, value).map_err(text)? {
                    KeyState::Live(entry) => {
                        for parent in namespace.with_parents() {
                            self.used.entry(parent).or_default().count(entry.content.value.len());
                        }
                        *self.live.entry(namespace).or_default() += 1;
                        self.found.entries += 1;
                    }
                    KeyState::Deleted(_) => self.found.tombstones += 1,
                }
                Ok(())
            }
            Space::History => {
                self.found.history += 1;
                let (namespace, name, index) = history::decode_key(group, key).map_err(text)?;
                let state = history::decode_state(namespace, name, value).map_err(text)?;
                let revision = state.revision();
                check_index(index, revision)
            }
            Space::Changes => {
                let (index, _) = changes::decode_key(group, key).map_err(text)?;
                self.oldest_changes.0.get_or_insert(index);
                changes::decode(value).map_err(text).map(|_| ())
            }
            Space::Namespaces => {
                let path = namespaces::decode_key(group, key).map_err(text)?;
                let counted = match namespaces::decode(path.clone(), value).map_err(text)?.live() {
                    Some(state) => {
                        self.found.namespaces += 1;
                        state.entries
                    }
                    None => 0,
                };
                let live = self.live.remove(&path).unwrap_or_default();
                let is_right = counted == live || self.is_sealed(&path);
                if is_right { Ok(()) } else { Err(format!("its count is {counted} entries, but there are {live}")) }
            }
            Space::Audit => self.read_event(key, value),
            Space::AuditByNamespace => {
                self.index_rows += 1;
                audit::decode_namespace_key(group, key).map_err(text)?;
                let is_empty = *value == audit::namespace_value();
                if is_empty { Ok(()) } else { Err("its value must be empty".to_owned()) }
            }
            Space::Series => series::decode(group, key, value).map(drop).map_err(text),
            Space::Dedup => {
                self.found.receipts += 1;
                let (principal, name) = dedup::decode_key(group, key).map_err(text)?;
                let receipt = dedup::decode_receipt(value).map_err(text)?;
                let place = ReceiptPlace { since: receipt.since, revision: receipt.revision, principal, key: name };
                let place_key = dedup::place_key(group, place.since, place.revision.index);
                self.receipt_places =
                    self.receipt_places.wrapping_add(row_hash(&place_key, &dedup::encode_place(&place)));
                Ok(())
            }
            Space::DedupByTime => {
                let place = dedup::decode_place(group, key, value).map_err(text)?;
                self.oldest_receipt.get_or_insert(place.since);
                self.receipt_places = self.receipt_places.wrapping_sub(row_hash(key, value));
                Ok(())
            }
            Space::Lists => {
                lists::decode_key(group, key).map_err(text)?;
                lists::decode(value).map_err(text).map(|_| ())
            }
            Space::NamespaceChanges => {
                let (index, _) = namespace_changes::decode_key(group, key).map_err(text)?;
                self.oldest_changes.1.get_or_insert(index);
                namespace_changes::decode(value).map_err(text).map(|_| ())
            }
            Space::NamespaceHistory => {
                let (path, index) = namespace_history::decode_key(group, key).map_err(text)?;
                check_index(index, namespace_history::decode(path, value).map_err(text)?.revision())
            }
            Space::ApiKeys => {
                let name = api_keys::decode_key(group, key).map_err(text)?;
                let is_same = api_keys::decode(value).map_err(text)?.name == name;
                if is_same { Ok(()) } else { Err("its value has another name".to_owned()) }
            }
            Space::Quotas => {
                let prefix = quotas::decode_key(group, key).map_err(text)?;
                self.quotas.push(quotas::decode(value).map_err(text)?);
                let is_same = self.quotas.last().is_some_and(|quota| quota.prefix == prefix);
                if is_same { Ok(()) } else { Err("its value has another namespace".to_owned()) }
            }
            Space::Resources => {
                let record = resources::decode(value).map_err(text)?;
                if record.id.kind == Keyring::KIND.byte {
                    self.found.master_key = Some(record.body::<Keyring>().master_key);
                }
                let id = record.id;
                let is_same = resources::decode_key(group, key).map_err(text)? == (id.kind, id.name);
                if is_same { Ok(()) } else { Err("its value has another name".to_owned()) }
            }
            Space::Terms => {
                let first = terms::decode_key(group, key).map_err(text)?;
                let term = terms::decode(value).map_err(text)?;
                let is_higher = self.found.terms.last().is_none_or(|last| last.term < term.0);
                self.found.terms.push(TermReport { first_index: first.0, term: term.0 });
                if is_higher { Ok(()) } else { Err("its term must be higher than the previous one".to_owned()) }
            }
        }
    }

    fn read_meta(&mut self, key: &Bytes, value: &Bytes) -> Result<(), RowError> {
        if *key == meta::summary_key(self.group) {
            self.summary = Some(meta::decode_summary(value)?);
        } else if *key == meta::membership_key(self.group) {
            self.membership = Some(meta::decode_membership(value)?);
        } else if *key == meta::format_key(self.group) {
            meta::check_format(value, Level::NEWEST)?;
            self.format_seen = true;
        } else {
            return Err(RowError::Damaged { space: Space::Meta, what: "unknown name".to_owned() });
        }
        Ok(())
    }

    fn read_event(&mut self, key: &Bytes, value: &Bytes) -> Result<(), String> {
        self.found.audit_events += 1;
        let at = audit::decode_key(self.group, key).map_err(|error| error.to_string())?;
        let event = audit::decode(at, value).map_err(|error| error.to_string())?;
        self.indexed_events += u64::from(event.namespace.is_some());
        if self.chain_broken {
            return Ok(());
        }
        match chain::verify(self.chain, [&event]) {
            Ok(verified) => {
                self.chain = verified;
                Ok(())
            }
            Err(broken) => {
                self.chain_broken = true;
                Err(broken.to_string())
            }
        }
    }

    /// Checks the rows as a whole, and returns the summary. `file` is their source.
    pub fn finish<R: AsyncRuntime>(mut self, file: &str, report: &mut Report) -> StateReport {
        let mut errors = Vec::new();
        match &self.summary {
            None => errors.push("the summary row is missing".to_owned()),
            Some(summary) => {
                self.found.applied = summary.applied;
                self.found.log_time = summary.log_time.to_string();
                self.found.state_hash = format!("{:032x}", summary.state_hash);
                self.found.audit_head = hex::encode(summary.audit_head);
                self.found.floor = summary.floor;
                if self.found.history_bytes != summary.history_bytes {
                    let (found, counted) = (self.found.history_bytes, summary.history_bytes);
                    errors.push(format!("the summary counts {counted} bytes of history, but there are {found}"));
                }
                let (changes, namespaces) = self.oldest_changes;
                let is_before = |oldest: Option<LogIndex>, from| oldest.is_some_and(|oldest| oldest < from);
                let trimmed = summary.trimmed;
                if is_before(changes, trimmed.changes) || is_before(namespaces, trimmed.namespace_changes) {
                    errors.push("there is a change before the oldest one that the summary allows".to_owned());
                }
                if self.sum != summary.state_hash {
                    let expected = summary.state_hash;
                    errors.push(format!(
                        "the rows have the state hash {:032x}, but the summary has {expected:032x}",
                        self.sum
                    ));
                }
                let chain = (self.chain.head, self.chain.events);
                if !self.chain_broken && chain != (summary.audit_head, summary.audit_events) {
                    let last = self.chain.last.map_or("the beginning".to_owned(), |id| format!("event {id}"));
                    errors.push(format!("the audit chain is broken after {last}: events are missing"));
                }
                let none_older = match (summary.receipts_from, self.oldest_receipt) {
                    (Some(from), Some(oldest)) => from <= oldest,
                    (_, oldest) => oldest.is_none(),
                };
                if !none_older {
                    errors.push("there is an idempotency key before the oldest one that the summary allows".to_owned());
                }
                let term = self.found.terms.last().map(|last| last.term);
                if summary.applied.map(|applied| applied.term.0) != term {
                    errors.push("the last term differs from the term of the revision".to_owned());
                }
            }
        }
        if !self.format_seen {
            errors.push("the format row is missing".to_owned());
        }
        if self.index_rows != self.indexed_events {
            let (rows, events) = (self.index_rows, self.indexed_events);
            errors.push(format!("the index by namespace has {rows} audit events, but there are {events}"));
        }
        if self.receipt_places != 0 {
            errors.push("the idempotency keys do not match their index by time".to_owned());
        }
        for quota in &self.quotas {
            let used = self.used.get(&quota.prefix).copied().unwrap_or_default();
            if used != quota.used && !self.is_sealed(&quota.prefix) {
                errors.push(format!("the quota of {} counts {:?}, but there are {used:?}", quota.prefix, quota.used));
            }
        }
        for (namespace, entries) in &self.live {
            errors.push(format!("namespace {namespace} is missing, but has {entries} entries"));
        }
        match self.membership.as_ref().map(|(_, bytes)| raft::read_membership::<R>(bytes)) {
            Some(Ok(membership)) => self.found.membership = Some(membership_report(membership)),
            Some(Err(error)) => errors.push(format!("cannot read the membership: {error}")),
            None => errors.push("the membership is missing".to_owned()),
        }
        for (row, what) in self.damage {
            report.add(Damage { file: file.to_owned(), offset: None, row: Some(row), what });
        }
        for what in errors {
            report.damaged(file, None, what);
        }
        self.found
    }
}

/// Checks that a row of the history has the same log index in its key and in its value.
fn check_index(key: LogIndex, value: LogId) -> Result<(), String> {
    if value.index == key {
        Ok(())
    } else {
        Err(format!("its key has index {key}, but its value has revision {value}"))
    }
}

fn membership_report(membership: raft::MembershipContent) -> MembershipReport {
    let member = |(node, (member, voter)): (confman_core::base::NodeId, (raft::Member, bool))| MemberReport {
        node: node.0,
        voter,
        peer: member.peer,
        url: member.url,
        storage: member.storage.to_string(),
    };
    MembershipReport {
        at: membership.at,
        changing: membership.is_joint,
        members: membership.members.into_iter().map(member).collect(),
    }
}

/// A readable name for a row.
pub fn name_row(group: GroupId, key: &[u8]) -> String {
    let named = match space_of(group, key) {
        Some(Space::Meta) => Some(format!("meta {}", String::from_utf8_lossy(&key[5..]).trim_end_matches('\0'))),
        Some(Space::Config) => config::decode_key(group, key).ok().map(|(space, name)| format!("entry {space} {name}")),
        Some(Space::History) => {
            let found = history::decode_key(group, key).ok();
            found.map(|(space, name, index)| format!("history of {space} {name} at index {index}"))
        }
        Some(Space::Changes) => changes::decode_key(group, key).ok().map(|(index, n)| format!("change {index}:{n}")),
        Some(Space::Namespaces) => namespaces::decode_key(group, key).ok().map(|path| format!("namespace {path}")),
        Some(Space::Audit) => audit::decode_key(group, key).ok().map(|(index, n)| format!("audit event {index}:{n}")),
        Some(Space::AuditByNamespace) => {
            let found = audit::decode_namespace_key(group, key).ok();
            found.map(|(space, (index, n))| format!("audit event {index}:{n} of namespace {space}"))
        }
        Some(Space::Series) => {
            series::decode_key(group, key).ok().map(|(id, index)| format!("index {index} of series {id}"))
        }
        Some(Space::Terms) => terms::decode_key(group, key).ok().map(|first| format!("term from index {first}")),
        Some(Space::NamespaceChanges) => {
            let found = namespace_changes::decode_key(group, key).ok();
            found.map(|(index, path)| format!("change {index} of namespace {path}"))
        }
        Some(Space::NamespaceHistory) => {
            let found = namespace_history::decode_key(group, key).ok();
            found.map(|(path, index)| format!("history of namespace {path} at index {index}"))
        }
        Some(Space::Dedup) => dedup::decode_key(group, key)
            .ok()
            .map(|(principal, name)| format!("idempotency key {} of {principal}", name.as_str())),
        Some(Space::Lists) => lists::decode_key(group, key).ok().map(|namespace| match namespace {
            Some(namespace) => format!("list of {namespace}"),
            None => "list of namespaces".to_owned(),
        }),
        Some(Space::ApiKeys) => api_keys::decode_key(group, key).ok().map(|name| format!("API key {name}")),
        Some(Space::Quotas) => quotas::decode_key(group, key).ok().map(|prefix| format!("quota of {prefix}")),
        Some(Space::Resources) => resources::decode_key(group, key)
            .ok()
            .and_then(|(kind, name)| Some(format!("{} {name}", ResourceKind::of(kind)?.noun))),
        Some(Space::DedupByTime) | None => None,
    };
    named.unwrap_or_else(|| format!("key {}", hex::encode(&key[..key.len().min(64)])))
}
