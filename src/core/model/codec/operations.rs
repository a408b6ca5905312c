//! The operations that format level 4 has added. Each is encoded as a command that sets a resource of kind 9.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Sentinel;
use crate::base::LogId;
use crate::model::{
    ApprovingKey, HookProgress, Key, Namespace, Op, Qualifier, ResourceId, ResourceOp, Review, RolloutStep,
    SigningSecret,
};

const KIND: u8 = 9;

/// The body of the resource.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ExtraOp {
    Erase(Namespace, Key),
    EraseCopies(Namespace, Key),
    Qualified(Box<Review>, Qualifier),
    VoidApprovals { home: Namespace, id: String, keys: Vec<ApprovingKey> },
    Delivered(Vec<HookProgress>),
    SkipMessage { hook: String, revision: Option<LogId> },
    RotateHook { hook: String, secret: SigningSecret, keep_old: Duration },
    SealHook { hook: String, revision: LogId, url: String, secrets: Vec<SigningSecret> },
    GiveUpTimer { home: Namespace, id: String },
    Rollout { home: Namespace, id: String, step: RolloutStep },
}

impl Sentinel for Op {
    fn to_sentinel(&self) -> Option<Op> {
        let extra = ExtraOp::of(self)?;
        let body = postcard::to_vec(&extra).expect("plain data into memory always encodes");
        Some(Op::Resource(Box::new(ResourceOp { id: extra.id(), set: Some((BTreeSet::new(), body.into())) })))
    }

    fn resolve_sentinel(self) -> Op {
        if let Op::Resource(op) = &self
            && op.id.kind == KIND
            && let Some((_, body)) = &op.set
            && let Ok((extra, [])) = postcard::take_from_bytes::<ExtraOp>(body)
        {
            return extra.into_op();
        }
        self
    }
}

impl ExtraOp {
    fn of(op: &Op) -> Option<ExtraOp> {
        Some(match op {
            Op::Erase { namespace, key } => ExtraOp::Erase(namespace.clone(), key.clone()),
            Op::EraseCopies { namespace, key } => ExtraOp::EraseCopies(namespace.clone(), key.clone()),
            Op::Review(review) if let Some(qualifier) = &review.qualifier => {
                ExtraOp::Qualified(review.clone(), qualifier.clone())
            }
            Op::DeliveredMany(progress) => ExtraOp::Delivered(progress.clone()),
            Op::VoidApprovals { home, id, keys } => {
                ExtraOp::VoidApprovals { home: home.clone(), id: id.clone(), keys: keys.clone() }
            }
            Op::SkipMessage { hook, revision } => ExtraOp::SkipMessage { hook: hook.clone(), revision: *revision },
            Op::RotateHook { hook, secret, keep_old } => {
                ExtraOp::RotateHook { hook: hook.clone(), secret: secret.clone(), keep_old: *keep_old }
            }
            Op::SealHook { hook, revision, url, secrets } => ExtraOp::SealHook {
                hook: hook.clone(),
                revision: *revision,
                url: url.clone(),
                secrets: secrets.clone(),
            },
            Op::GiveUpTimer { home, id } => ExtraOp::GiveUpTimer { home: home.clone(), id: id.clone() },
            Op::Rollout { home, id, step } => {
                ExtraOp::Rollout { home: home.clone(), id: id.clone(), step: step.clone() }
            }
            _ => return None,
        })
    }

    pub(crate) fn into_op(self) -> Op {
        match self {
            ExtraOp::Erase(namespace, key) => Op::Erase { namespace, key },
            ExtraOp::EraseCopies(namespace, key) => Op::EraseCopies { namespace, key },
            ExtraOp::Qualified(review, qualifier) => Review { qualifier: Some(qualifier), ..*review }.into(),
            ExtraOp::Delivered(progress) => Op::DeliveredMany(progress),
            ExtraOp::VoidApprovals { home, id, keys } => Op::VoidApprovals { home, id, keys },
            ExtraOp::SkipMessage { hook, revision } => Op::SkipMessage { hook, revision },
            ExtraOp::RotateHook { hook, secret, keep_old } => Op::RotateHook { hook, secret, keep_old },
            ExtraOp::SealHook { hook, revision, url, secrets } => Op::SealHook { hook, revision, url, secrets },
            ExtraOp::GiveUpTimer { home, id } => Op::GiveUpTimer { home, id },
            ExtraOp::Rollout { home, id, step } => Op::Rollout { home, id, step },
        }
    }

    fn id(&self) -> ResourceId {
        let (name, home) = match self {
            ExtraOp::Erase(namespace, _) => ("erase", Some(namespace)),
            ExtraOp::EraseCopies(..) => ("erase-copies", None),
            ExtraOp::Qualified(review, _) => ("review", Some(&review.home)),
            ExtraOp::Rollout { home, .. } => ("rollout", Some(home)),
            ExtraOp::VoidApprovals { home, .. } => ("void-approvals", Some(home)),
            ExtraOp::Delivered(_) => ("delivered", None),
            ExtraOp::SkipMessage { .. } => ("skip-message", None),
            ExtraOp::RotateHook { .. } => ("rotate-hook", None),
            ExtraOp::SealHook { .. } => ("seal-hook", None),
            ExtraOp::GiveUpTimer { home, .. } => ("give-up-timer", Some(home)),
        };
        ResourceId { kind: KIND, name: name.to_owned(), home: home.cloned() }
    }
}
