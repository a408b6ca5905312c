//! The operations since format level 4. [`Op`] is released and cannot grow, so they travel as the body of a resource that
//! is never stored.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::resource::{decode, encode};
use super::{
    ApprovingKey, Grants, HookProgress, Key, Missing, Namespace, Op, Policy, Resource, ResourceId, ResourceKind,
    ResourceOp, Review, Role, Scope, SigningSecret,
};
use crate::base::{Level, LogId};

/// See the module. Stored: the order is fixed.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExtraOp {
    /// Erases the earlier values of an entry.
    Erase(Namespace, Key),
    /// The same for the copies that splits have left in a group without the entry.
    EraseCopies(Namespace, Key),
    /// An approval in another group than group 0, which alone knows the API keys.
    Approve(Review, ApprovingKey),
    /// Removes the approvals of these revoked keys from a change request.
    VoidApprovals { home: Namespace, id: String, keys: Vec<ApprovingKey> },
    /// Like [`Op::Delivered`], for many hooks.
    Delivered(Vec<HookProgress>),
    /// Gives up the message that a hook fails to deliver. By default, that of its last failure.
    SkipMessage { hook: String, revision: Option<LogId> },
    /// Gives a hook a new secret. The current one signs too for this time.
    RotateHook { hook: String, secret: SigningSecret, keep_old: Duration },
    /// Replaces the credentials of a hook with their encrypted forms, if it still has this revision.
    SealHook { hook: String, revision: LogId, url: String, secrets: Vec<SigningSecret> },
    /// Ends the timer of a change request that would write a secret whose master key is lost.
    GiveUpTimer { home: Namespace, id: String },
}

impl Resource for ExtraOp {
    const KIND: ResourceKind = ResourceKind {
        byte: 9,
        noun: "operation",
        level: Level::TEAMS,
        scope: Scope::Home,
        actions: &[],
        ..Policy::KIND
    };
}

impl ExtraOp {
    pub fn of(op: &ResourceOp) -> Option<ExtraOp> {
        decode(&op.set.as_ref().filter(|_| op.id.kind == ExtraOp::KIND.byte)?.1)
    }

    /// Apply also checks the namespaces of the hook or the change request.
    pub(super) fn require(&self, grants: &Grants) -> Result<(), Missing> {
        match self {
            ExtraOp::Erase(namespace, _) | ExtraOp::EraseCopies(namespace, _) => {
                grants.require(Role::Admin, Some(namespace))
            }
            ExtraOp::Approve(..) if grants.allow_somewhere(Role::Writer) => Ok(()),
            ExtraOp::SkipMessage { .. } | ExtraOp::RotateHook { .. } if grants.allow_somewhere(Role::Admin) => Ok(()),
            _ => grants.require(Role::Admin, None),
        }
    }
}

impl From<ExtraOp> for Op {
    fn from(op: ExtraOp) -> Op {
        let (name, home) = match &op {
            ExtraOp::Erase(namespace, _) => ("erase", Some(namespace)),
            ExtraOp::EraseCopies(..) => ("erase-copies", None),
            ExtraOp::Approve(review, _) => ("approve", Some(&review.home)),
            ExtraOp::VoidApprovals { home, .. } => ("void-approvals", Some(home)),
            ExtraOp::Delivered(_) => ("delivered", None),
            ExtraOp::SkipMessage { .. } => ("skip-message", None),
            ExtraOp::RotateHook { .. } => ("rotate-hook", None),
            ExtraOp::SealHook { .. } => ("seal-hook", None),
            ExtraOp::GiveUpTimer { home, .. } => ("give-up-timer", Some(home)),
        };
        let id = ResourceId { kind: ExtraOp::KIND.byte, name: name.to_owned(), home: home.cloned() };
        Op::Resource(Box::new(ResourceOp { id, set: Some(([].into(), encode(&op))) }))
    }
}
