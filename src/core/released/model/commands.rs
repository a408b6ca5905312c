//! Commands and their operations.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::base::{GroupId, Level, LogId, RequestId, WallTime};
use crate::model::{
    self as latest, ApiKeyName, AuditEvent, Clearance, Condition, Credential, CursorKey, Fingerprint, Grants, GroupOp,
    HookProgress, Key, Limits, Missing, Namespace, NewApiKey, Once, Resource, ResourceOp, Routes, SecretHash, Settings,
};
use crate::released::convert::{Convert, twin_enums, twin_structs};
use crate::released::encoding::Sentinel;
use crate::released::model::{Change, Content, Review, Step, Txn};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    pub stamp: WallTime,
    pub actor: String,
    pub request_id: RequestId,
    pub write: Write,
}

twin_structs!(Command { stamp, actor, request_id, write: convert });

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    pub op: Op,
    pub condition: Condition,
    pub once: Option<Box<Once>>,
    pub credential: Option<Box<Credential>>,
    pub clearance: Option<Box<Clearance>>,
}

twin_structs!(Write { op: convert, condition, once, credential, clearance } added { hindsight });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Op {
    Set { namespace: Namespace, key: Key, content: Content },
    Delete { namespace: Namespace, key: Key },
    SetNamespace { namespace: Namespace, description: String, owner: String },
    DeleteNamespace { namespace: Namespace },
    Bootstrap { cursor_key: CursorKey },
    Txn(Txn),
    Rollback { namespace: Namespace, key: Key, revision: LogId },
    Trim { floor: LogId },
    Tick,
    RaiseLevel { level: Level, by: String },
    CreateApiKey(Box<NewApiKey>),
    RotateApiKey { name: ApiKeyName, secret: SecretHash, keep_old: Duration },
    RevokeApiKey { name: ApiKeyName },
    SetQuota { prefix: Namespace, limits: Limits },
    DeleteQuota { prefix: Namespace },
    Group(Box<GroupOp>),
    Inherit { changes: Vec<Change>, anchor: Option<Box<AuditEvent>> },
    Resource(Box<ResourceOp>),
    Review(Box<Review>),
    Delivered(Box<HookProgress>),
    Settings(Box<Settings>),
}

twin_enums!(Op {
    Set { namespace, key, content: convert }, Delete { namespace, key }, SetNamespace { namespace, description, owner },
    DeleteNamespace { namespace }, Bootstrap { cursor_key }, Txn(it: convert), Rollback { namespace, key, revision },
    Trim { floor }, Tick, RaiseLevel { level, by }, CreateApiKey(it), RotateApiKey { name, secret, keep_old },
    RevokeApiKey { name }, SetQuota { prefix, limits }, DeleteQuota { prefix }, Group(it),
    Inherit { changes: convert, anchor }, Review(it: convert), Delivered(it), Settings(it),
} to_latest {
    Op::Resource(op) => latest::Op::Resource(op).resolve_sentinel(),
} to_released {
    op if let Some(sentinel) = op.to_sentinel() => sentinel.convert(),
    Self::Resource(op) => Op::Resource(op),
    Self::Erase { .. } | Self::EraseCopies { .. } | Self::VoidApprovals { .. } | Self::DeliveredMany(_)
    | Self::SkipMessage { .. } | Self::RotateHook { .. } | Self::SealHook { .. } | Self::GiveUpTimer { .. }
    | Self::Rollout { .. } => unreachable!("these operations have a sentinel"),
});

impl Command {
    pub fn value_bytes(&self) -> usize {
        self.write.op.value_bytes()
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.converted().fmt(f)
    }
}

impl Write {
    pub fn level(&self) -> Level {
        self.converted().level()
    }

    pub fn is_dry_run(&self) -> bool {
        self.converted().is_dry_run()
    }
}

impl Serialize for Write {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.converted().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Write {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Write, D::Error> {
        Ok(latest::Write::deserialize(deserializer)?.convert())
    }
}

impl From<Op> for Write {
    fn from(op: Op) -> Write {
        latest::Write::from(op.convert()).convert()
    }
}

impl From<GroupOp> for Op {
    fn from(op: GroupOp) -> Op {
        Op::Group(Box::new(op))
    }
}

impl From<Review> for Op {
    fn from(review: Review) -> Op {
        Op::Review(Box::new(review))
    }
}

impl Op {
    pub fn level(&self) -> Level {
        self.converted().level()
    }

    pub fn value_bytes(&self) -> usize {
        self.converted().value_bytes()
    }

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

    pub fn namespaces(&self) -> BTreeSet<&Namespace> {
        match self {
            Op::Set { namespace, .. }
            | Op::Delete { namespace, .. }
            | Op::SetNamespace { namespace, .. }
            | Op::DeleteNamespace { namespace }
            | Op::Rollback { namespace, .. } => [namespace].into(),
            Op::SetQuota { prefix, .. } | Op::DeleteQuota { prefix } => [prefix].into(),
            Op::Txn(txn) => txn.namespaces(),
            Op::Resource(op) => op.id.home.iter().collect(),
            Op::Settings(settings) => settings.parents.iter().flatten().chain([&settings.namespace]).collect(),
            Op::Review(review) => match &review.step {
                Step::Create(draft) | Step::Edit(draft) => {
                    draft.txn.namespaces().into_iter().chain([&review.home]).collect()
                }
                _ => [&review.home].into(),
            },
            _ => BTreeSet::new(),
        }
    }
}

impl ResourceOp {
    pub fn set<R: Resource>(name: &str, namespace: Option<Namespace>, resource: &R) -> Op {
        latest::Op::set_resource(name, namespace, resource).convert()
    }

    pub fn delete<R: Resource>(name: &str) -> Op {
        latest::Op::delete_resource::<R>(name).convert()
    }
}

impl Fingerprint {
    pub fn of(op: &Op, condition: &Condition) -> Fingerprint {
        Fingerprint::of_request(&op.converted(), condition)
    }
}

impl Grants {
    pub fn require_op(&self, op: &Op) -> Result<(), Missing> {
        self.require_for(&op.converted())
    }
}

impl Routes {
    pub fn groups_of(&self, op: &Op) -> BTreeSet<GroupId> {
        self.groups_for(&op.converted())
    }
}
