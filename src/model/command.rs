use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize, Serializer};

use super::{
    ApiKeyName, ApiKeyState, AuditEvent, Change, ChangeView, Checked, Clearance, Condition, Content, Credential,
    Denial, Entry, FailedCompare, GroupOp, HookProgress, Key, Limits, Namespace, NamespaceState, NewApiKey, Once,
    OpResult, QuotaState, Record, ResourceOp, Review, SecretHash, Settings, Step, Txn, TxnOp,
};
use crate::base::limits::{TRIMMED_BYTES_MAX, VALUE_BYTES_MAX};
use crate::base::{GroupId, Level, LogId, RequestId, WallTime};

/// A change that a client requested, as the leader writes it to the log. It contains everything that apply may depend
/// on: the time from the leader's clock, and the actor from the authentication.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// The time of the leader's clock at the proposal. Apply converts it to log time, which never goes back.
    pub stamp: WallTime,
    /// The principal that sent the request, for the audit log.
    pub actor: String,
    pub request_id: RequestId,
    pub write: Write,
}

/// A change, with its condition, its idempotency key, and the credential that must allow it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "WriteForm<Op, Condition, Box<Once>, Box<Credential>, Box<Clearance>>")]
pub struct Write {
    pub op: Op,
    /// The condition on the entry or namespace that `op` names. A transaction has its own comparisons.
    pub condition: Condition,
    pub once: Option<Box<Once>>,
    /// What the request came with: the write has no effect if that does not allow it. `None` for a key from a
    /// configuration file, which the node has checked, and for the node itself.
    pub credential: Option<Box<Credential>>,
    pub clearance: Option<Box<Clearance>>,
}

/// The encoding of [`Write`].
#[derive(Serialize, Deserialize)]
struct WriteForm<O, C, I, K, P> {
    op: O,
    condition: C,
    extras: Extras<I, K, P>,
}

/// The optional parts of a write. The first two variants have the bytes of an optional idempotency key, so that version
/// 0.1.0 can read a write without a credential.
#[derive(Serialize, Deserialize)]
enum Extras<I, K, P> {
    Neither,
    Once(I),
    Credential(K),
    Both(I, K),
    Cleared(Option<I>, Option<K>, P),
}

impl Serialize for Write {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let extras = match (&self.once, &self.credential) {
            (once, credential) if let Some(clearance) = &self.clearance => {
                Extras::Cleared(once.as_ref(), credential.as_ref(), clearance)
            }
            (None, None) => Extras::Neither,
            (Some(once), None) => Extras::Once(once),
            (None, Some(credential)) => Extras::Credential(credential),
            (Some(once), Some(credential)) => Extras::Both(once, credential),
        };
        WriteForm { op: &self.op, condition: &self.condition, extras }.serialize(serializer)
    }
}

impl From<WriteForm<Op, Condition, Box<Once>, Box<Credential>, Box<Clearance>>> for Write {
    fn from(form: WriteForm<Op, Condition, Box<Once>, Box<Credential>, Box<Clearance>>) -> Write {
        let (once, credential, clearance) = match form.extras {
            Extras::Neither => (None, None, None),
            Extras::Once(once) => (Some(once), None, None),
            Extras::Credential(credential) => (None, Some(credential), None),
            Extras::Both(once, credential) => (Some(once), Some(credential), None),
            Extras::Cleared(once, credential, clearance) => (once, credential, Some(clearance)),
        };
        Write { op: form.op, condition: form.condition, once, credential, clearance }
    }
}

impl Write {
    /// The lowest format level whose nodes can read it.
    pub fn level(&self) -> Level {
        let of_credential = if self.credential.is_some() { Level::API_KEYS } else { Level::FIRST };
        let of_clearance = if self.clearance.is_some() { Level::REVIEWS } else { Level::FIRST };
        // Older nodes would ignore both.
        let is_qualified = || self.condition != Condition::default() || self.override_reason().is_some();
        if matches!(self.op, Op::Resource(_) | Op::Review(_)) && is_qualified() {
            return Level::TEAMS;
        }
        self.op.level().max(of_credential).max(of_clearance)
    }

    pub(super) fn override_reason(&self) -> Option<&String> {
        self.clearance.as_ref()?.override_reason.as_ref()
    }

    pub(crate) fn checked(&self) -> Option<&Checked> {
        self.clearance.as_ref()?.checked.as_ref()
    }

    /// See [`Clearance::is_dry_run`].
    pub fn is_dry_run(&self) -> bool {
        self.clearance.as_ref().is_some_and(|clearance| clearance.is_dry_run)
    }
}

impl From<Op> for Write {
    /// Without a condition, an idempotency key and a credential.
    fn from(op: Op) -> Write {
        Write { op, condition: Condition::default(), once: None, credential: None, clearance: None }
    }
}

/// The kind of a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Op {
    /// Sets an entry. Creates its namespace, owned by the actor, if it does not exist.
    Set {
        namespace: Namespace,
        key: Key,
        content: Content,
    },
    /// Deletes an entry.
    Delete {
        namespace: Namespace,
        key: Key,
    },
    /// Creates a namespace or changes its description and owner.
    SetNamespace {
        namespace: Namespace,
        description: String,
        owner: String,
    },
    /// Deletes an empty namespace.
    DeleteNamespace {
        namespace: Namespace,
    },
    /// Sets the secret that authenticates cursors. A leader proposes it if there is none. Only the first one counts, so
    /// that it never changes. It has no audit event, because no data changes.
    Bootstrap {
        cursor_key: CursorKey,
    },
    /// Several changes of entries, applied atomically.
    Txn(Txn),
    /// Writes the state of the key at this revision as a new revision. Deletes the entry if that revision deleted it.
    Rollback {
        namespace: Namespace,
        key: Key,
        revision: LogId,
    },
    /// Raises the history floor to this revision, if it is lower, and removes a bounded part of the history below it.
    /// The leader repeats it until nothing is left there. It has no audit event, because no entry changes.
    Trim {
        floor: LogId,
    },
    /// Only advances log time.
    Tick,
    /// Raises the format level of the cluster to this level, if it is lower. Proposed once all members support the
    /// level. `by` is the first version that supports it, for the error message of nodes that do not. It has no
    /// audit event, because no entry changes.
    RaiseLevel {
        level: Level,
        by: String,
    },
    /// Creates an API key.
    CreateApiKey(Box<NewApiKey>),
    /// Gives an API key a new secret. The current one stays valid for this time.
    RotateApiKey {
        name: ApiKeyName,
        secret: SecretHash,
        keep_old: Duration,
    },
    /// Deletes an API key.
    RevokeApiKey {
        name: ApiKeyName,
    },
    /// Limits how much a namespace may have, together with all namespaces below it.
    SetQuota {
        prefix: Namespace,
        limits: Limits,
    },
    DeleteQuota {
        prefix: Namespace,
    },
    /// Changes the registry of groups.
    Group(Box<GroupOp>),
    /// An entry in the log of a new group up to its birth: the effects of the entry of group 0 with the same id. Nobody
    /// proposes it: each voter derives it.
    Inherit {
        changes: Vec<Change>,
        anchor: Option<Box<AuditEvent>>,
    },
    /// Sets or deletes a resource.
    Resource(Box<ResourceOp>),
    /// A step of a change request.
    Review(Box<Review>),
    /// Records how far a hook has got.
    Delivered(Box<HookProgress>),
    /// Like [`Op::SetNamespace`], with parents, or with only some of the settings.
    Settings(Box<Settings>),
}

/// 32 secret bytes in the replicated state, with which every node creates and checks cursors. Never printed.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CursorKey(pub [u8; 32]);

impl fmt::Debug for CursorKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(secret)")
    }
}

/// The result of a committed command. It is the same on every node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Applied {
    /// The log entry of the command. For a repeated request, the log entry of the first one.
    pub revision: LogId,
    pub outcome: Outcome,
}

/// See [`Applied`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The log entry was not a client's command, but a new leader's blank entry, a membership, or a command of the
    /// leader.
    None,
    /// The entry was set. `created` if it was absent before.
    Set {
        entry: Entry,
        created: bool,
    },
    /// The entry or namespace was deleted.
    Deleted,
    /// There was nothing to delete. Nothing changed.
    Absent,
    /// The namespace was created (`created`) or changed.
    NamespaceSet {
        namespace: NamespaceState,
        created: bool,
    },
    /// The namespace still has entries. Nothing changed.
    NamespaceNotEmpty,
    /// The condition is false for the current revision, or for an absent entry or namespace. Nothing changed.
    PreconditionFailed {
        current: Option<LogId>,
    },
    /// The idempotency key was used for another request. Nothing changed.
    IdempotencyMismatch,
    /// The transaction was executed. The results are in the order of its operations.
    Txn {
        results: Vec<OpResult>,
    },
    /// Comparisons of the transaction were false. Nothing changed.
    CompareFailed {
        failed: Vec<FailedCompare>,
    },
    /// The key has no such revision. Nothing changed.
    NoSuchRevision,
    /// History no longer has the state that this revision created. If `oldest` is the
    /// command itself, that state was erased. Nothing changed.
    Compacted {
        oldest: LogId,
    },
    /// The API key of the request was revoked, has expired, or does not allow the operation. Nothing changed.
    Refused,
    /// The API key was created, or has a new secret.
    ApiKeySet(Box<ApiKeyState>),
    /// There is an API key with this name. Nothing changed.
    ApiKeyExists,
    /// The limits of the quota were set.
    QuotaSet(Box<QuotaState>),
    /// The command exceeds these limits of the quota of a namespace. Nothing changed.
    QuotaExceeded {
        prefix: Namespace,
        limits: Limits,
    },
    /// Another group has the namespaces of the command now. Nothing changed.
    Moved,
    /// The namespaces of the command are in these groups. Nothing changed.
    DifferentGroups(BTreeSet<GroupId>),
    /// The registry was changed for this group.
    GroupChanged(GroupId),
    /// The change of the registry is impossible, for this reason. Nothing changed.
    GroupRefused(String),
    /// The resource was created (`created`) or replaced.
    ResourceSet {
        record: Box<Record>,
        created: bool,
    },
    /// There is a resource with this name that the request may not change. Nothing changed.
    ResourceExists,
    /// The step was made. With `created`, this is a new change request.
    Reviewed {
        change: Box<ChangeView>,
        created: bool,
    },
    Denied(Box<Denial>),
    /// The values were not checked against the current schemas, or a plain one would replace a secret. Nothing changed:
    /// the leader sees to that, and proposes the write again.
    Unchecked,
}

impl Command {
    /// The maximum size of the values that the command writes or removes. It limits the size of batches.
    pub fn value_bytes(&self) -> usize {
        self.write.op.value_bytes()
    }
}

impl Op {
    /// The lowest format level whose nodes can read it.
    pub fn level(&self) -> Level {
        match self {
            Op::Set { key, content, .. } => key.level().max(content.level()),
            Op::Txn(txn) => txn.level(),
            Op::Delete { key, .. } | Op::Rollback { key, .. } => key.level(),
            Op::RaiseLevel { level, .. } => *level,
            Op::CreateApiKey(new) if new.grants.secrets().next().is_some() => Level::ENVIRONMENTS,
            Op::Settings(_) => Level::ENVIRONMENTS,
            Op::CreateApiKey(_) | Op::RotateApiKey { .. } | Op::RevokeApiKey { .. } => Level::API_KEYS,
            Op::SetQuota { .. } | Op::DeleteQuota { .. } => Level::QUOTAS,
            Op::Group(_) | Op::Inherit { .. } => Level::GROUPS,
            Op::Resource(op) => op.level(),
            Op::Review(review) if let Step::Create(draft) | Step::Edit(draft) = &review.step => {
                draft.txn.level().max(Level::REVIEWS)
            }
            Op::Review(_) | Op::Delivered(_) => Level::REVIEWS,
            Op::SetNamespace { .. }
            | Op::DeleteNamespace { .. }
            | Op::Bootstrap { .. }
            | Op::Trim { .. }
            | Op::Tick => Level::FIRST,
        }
    }

    /// See [`Command::value_bytes`].
    pub fn value_bytes(&self) -> usize {
        match self {
            Op::Set { content, .. } => content.value.len(),
            Op::Txn(txn) => txn.ops().iter().map(TxnOp::value_bytes).sum(),
            Op::Resource(op) => op.set.as_ref().map_or(0, |(_, body)| body.len()),
            Op::Review(review) if let Some(draft) = review.draft() => {
                draft.txn.ops().iter().map(TxnOp::value_bytes).sum::<usize>().max(VALUE_BYTES_MAX)
            }
            Op::Rollback { .. } | Op::Review(_) => VALUE_BYTES_MAX,
            Op::Trim { .. } => TRIMMED_BYTES_MAX,
            Op::Group(op) if **op == GroupOp::Sweep => TRIMMED_BYTES_MAX,
            Op::Inherit { changes, .. } => changes.iter().map(Change::value_bytes).sum(),
            Op::Delete { .. }
            | Op::SetNamespace { .. }
            | Op::DeleteNamespace { .. }
            | Op::Bootstrap { .. }
            | Op::Tick
            | Op::RaiseLevel { .. }
            | Op::CreateApiKey(_)
            | Op::RotateApiKey { .. }
            | Op::RevokeApiKey { .. }
            | Op::SetQuota { .. }
            | Op::DeleteQuota { .. }
            | Op::Delivered(_)
            | Op::Settings(_)
            | Op::Group(_) => 0,
        }
    }
}

impl Op {
    /// The namespace that must be in one group with all namespaces below it, if the operation sets something there.
    pub(super) fn tree(&self) -> Option<&Namespace> {
        match self {
            Op::SetQuota { prefix, .. } => Some(prefix),
            Op::Resource(op) if op.set.is_some() && op.id.scope() == Some(super::Scope::Tree) => op.id.home.as_ref(),
            _ => None,
        }
    }

    /// The values that the operation itself contains.
    pub fn contents_mut(&mut self) -> Vec<(&Namespace, &Key, &mut Content)> {
        match self {
            Op::Set { namespace, key, content } => vec![(namespace, key, content)],
            Op::Txn(txn) => txn.contents_mut(),
            Op::Review(review) => match &mut review.step {
                Step::Create(draft) | Step::Edit(draft) => draft.txn.contents_mut(),
                _ => Vec::new(),
            },
            _ => Vec::new(),
        }
    }

    /// The namespaces whose entries or settings the operation reads or changes, in byte order.
    pub fn namespaces(&self) -> BTreeSet<&Namespace> {
        match self {
            Op::Set { namespace, .. }
            | Op::Delete { namespace, .. }
            | Op::SetNamespace { namespace, .. }
            | Op::DeleteNamespace { namespace }
            | Op::Rollback { namespace, .. }
            | Op::SetQuota { prefix: namespace, .. }
            | Op::DeleteQuota { prefix: namespace } => BTreeSet::from([namespace]),
            Op::Txn(txn) => txn.namespaces(),
            Op::Resource(op) => op.id.home.iter().collect(),
            Op::Settings(settings) => settings.parents.iter().flatten().chain([&settings.namespace]).collect(),
            Op::Review(review) => {
                review.draft().into_iter().flat_map(|draft| draft.txn.namespaces()).chain([&review.home]).collect()
            }
            Op::Bootstrap { .. }
            | Op::Trim { .. }
            | Op::Tick
            | Op::RaiseLevel { .. }
            | Op::CreateApiKey(_)
            | Op::RotateApiKey { .. }
            | Op::RevokeApiKey { .. }
            | Op::Group(_)
            | Op::Delivered(_)
            | Op::Inherit { .. } => BTreeSet::new(),
        }
    }
}

impl fmt::Display for Command {
    /// For logs, so it never contains a value.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.write.op {
            Op::Set { namespace, key, content } => {
                write!(f, "set {namespace}/-/{key} ({} bytes)", content.value.len())
            }
            Op::Delete { namespace, key } => write!(f, "delete {namespace}/-/{key}"),
            Op::SetNamespace { namespace, .. } => write!(f, "set namespace {namespace}"),
            Op::Settings(settings) => write!(f, "set namespace {}", settings.namespace),
            Op::DeleteNamespace { namespace } => write!(f, "delete namespace {namespace}"),
            Op::Bootstrap { .. } => f.write_str("bootstrap"),
            Op::Txn(txn) => write!(f, "transaction of {}", txn.ops().len()),
            Op::Rollback { namespace, key, revision } => write!(f, "roll {namespace}/-/{key} back to {revision}"),
            Op::Trim { floor } => write!(f, "trim history below {floor}"),
            Op::Tick => f.write_str("tick"),
            Op::RaiseLevel { level, by } => write!(f, "raise the format level to {level} (version {by})"),
            Op::CreateApiKey(new) => write!(f, "create API key {}", new.name),
            Op::RotateApiKey { name, .. } => write!(f, "rotate API key {name}"),
            Op::RevokeApiKey { name } => write!(f, "revoke API key {name}"),
            Op::SetQuota { prefix, limits } => write!(f, "set the quota of {prefix} to {limits}"),
            Op::DeleteQuota { prefix } => write!(f, "delete the quota of {prefix}"),
            Op::Group(op) => op.fmt(f),
            Op::Inherit { changes, .. } => write!(f, "inherit {} changes", changes.len()),
            Op::Resource(op) => {
                write!(f, "{} {} {}", if op.set.is_some() { "set" } else { "delete" }, op.id.noun(), op.id.name)
            }
            Op::Review(review) => write!(f, "step of change {} in {}", review.id, review.home),
            Op::Delivered(progress) => write!(f, "hook {} is at {}", progress.name, progress.position),
        }
    }
}

impl fmt::Display for Applied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.revision)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Compare, Fingerprint, Grants, IdempotencyKey, Role, ValueType};

    #[test]
    fn an_operation_names_the_namespaces_that_it_touches() {
        let (namespace, key) = (|name| Namespace::parse(name).unwrap(), Key::parse("k").unwrap());
        let touched = |op: Op| op.namespaces().into_iter().map(Namespace::to_string).collect::<Vec<_>>().join(" ");
        let (revision, owner) = (LogId::new(1, 1), "o".to_owned());
        for op in [
            Op::Set { namespace: namespace("a/b"), key: key.clone(), content: Content::new("v", ValueType::String) },
            Op::Delete { namespace: namespace("a/b"), key: key.clone() },
            Op::SetNamespace { namespace: namespace("a/b"), description: String::new(), owner },
            Op::DeleteNamespace { namespace: namespace("a/b") },
            Op::Rollback { namespace: namespace("a/b"), key: key.clone(), revision },
        ] {
            assert_eq!(touched(op), "a/b");
        }
        let compare = Compare { namespace: namespace("c"), key: key.clone(), revision: None };
        let delete = |name| TxnOp::Delete { namespace: namespace(name), key: key.clone() };
        let txn = Txn::new(vec![compare], vec![delete("d"), delete("a"), delete("c")]).unwrap();
        assert_eq!(touched(Op::Txn(txn)), "a c d", "comparisons read their entries");
        for op in [Op::Bootstrap { cursor_key: CursorKey([0; 32]) }, Op::Trim { floor: revision }, Op::Tick] {
            assert_eq!(touched(op), "");
        }
    }

    /// Version 0.1.0 reads and writes the first two.
    #[test]
    fn a_write_keeps_its_bytes() {
        let name = ApiKeyName::parse("ci").unwrap();
        let once = Once { key: IdempotencyKey::parse("x").unwrap(), fingerprint: Fingerprint([7; 32]) };
        let (once, credential) = (Box::new(once), Box::new(Credential::Key { name, secret: [9; 32] }));
        let token = Box::new(Credential::Token(Grants::everywhere(Role::Writer)));
        let (seven, nine) = ("07".repeat(32), "09".repeat(32));
        for (once, credential, bytes) in [
            (None, None, "0800000".to_owned() + "0"),
            (Some(once.clone()), None, format!("08000001{}{seven}", "0178")),
            (None, Some(credential.clone()), format!("08000002{}{nine}", "00026369")),
            (Some(once), Some(credential), format!("08000003{}{seven}{}{nine}", "0178", "00026369")),
            (None, Some(token), "08000002".to_owned() + "01010001"),
        ] {
            let write = Write { once, credential, ..Op::Tick.into() };
            let encoded = postcard::to_stdvec(&write).unwrap();
            assert_eq!(hex::encode(&encoded), bytes);
            assert_eq!(write.level() > Level::FIRST, write.credential.is_some());
            assert_eq!(postcard::from_bytes::<Write>(&encoded), Ok(write));
        }
    }

    #[test]
    fn a_command_prints_neither_values_nor_secrets() {
        let command = |op: Op| Command {
            stamp: WallTime(0),
            actor: "a".into(),
            request_id: RequestId::default(),
            write: op.into(),
        };
        let set = command(Op::Set {
            namespace: Namespace::parse("n").unwrap(),
            key: Key::parse("k").unwrap(),
            content: Content::new("hunter2", ValueType::String),
        });
        assert_eq!(set.to_string(), "set n/-/k (7 bytes)");
        let bootstrap = command(Op::Bootstrap { cursor_key: CursorKey([171; 32]) });
        assert_eq!(bootstrap.to_string(), "bootstrap");
        assert!(!format!("{bootstrap:?}").contains("171"));
    }
}
