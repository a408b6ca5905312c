//! The operations since format level 4. [`Op`] is released and cannot grow, so they travel as the body of a resource that
//! is never stored.

use std::borrow::Cow;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::resource::{decode, encode};
use super::{
    ApprovingKey, Grants, HookProgress, Key, Missing, Namespace, Op, Policy, Resource, ResourceId, ResourceKind,
    ResourceOp, Review, Role, RolloutPlan, RolloutStep, Scope, SigningSecret, Step,
};
use crate::base::{Level, LogId, WallTime};

/// See the module. Stored: the order is fixed.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExtraOp {
    /// Erases the earlier values of an entry.
    Erase(Namespace, Key),
    /// The same for the copies that splits have left in a group without the entry.
    EraseCopies(Namespace, Key),
    /// A step of a change request with more than [`Review`] can say.
    Qualified(Review, Qualifier),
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
    /// A step of a rolling change request.
    Rollout { home: Namespace, id: String, step: RolloutStep },
}

/// See [`ExtraOp::Qualified`]. Stored: the order is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Qualifier {
    /// Of an approval in another group than group 0, which alone knows the API keys.
    Key(ApprovingKey),
    /// Of a draft. An edit without it keeps the plan.
    Plan(Option<RolloutPlan>),
    /// Publishes without stages.
    NoRollout,
    /// The node of a publishing has found no instance that could be a canary.
    NoInstances,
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
            ExtraOp::Qualified(review, _) => grants.require_op(&review.clone().into()),
            ExtraOp::Rollout { step: RolloutStep::Advance(_) | RolloutStep::Abort(_), .. }
                if grants.allow_somewhere(Role::Writer) =>
            {
                Ok(())
            }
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
            ExtraOp::Qualified(review, _) => ("review", Some(&review.home)),
            ExtraOp::Rollout { home, .. } => ("rollout", Some(home)),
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

impl Op {
    pub(crate) fn extra(&self) -> Option<ExtraOp> {
        if let Op::Resource(op) = self { ExtraOp::of(op) } else { None }
    }

    /// The step of a change request, also a qualified one. A stage needs the same checks as a timer that publishes.
    pub(crate) fn review(&self) -> Option<Cow<'_, Review>> {
        match (self, self.extra()) {
            (Op::Review(review), _) => Some(Cow::Borrowed(review)),
            (_, Some(ExtraOp::Qualified(review, _))) => Some(Cow::Owned(review)),
            (_, Some(ExtraOp::Rollout { home, id, step })) if step.spreads() => {
                Some(Cow::Owned(Review { home, id, step: Step::Fire(WallTime(0)) }))
            }
            _ => None,
        }
    }

    /// Adds a qualifier to the step of a change request.
    #[doc(hidden)]
    pub fn qualified(self, qualifier: Option<Qualifier>) -> Op {
        match (self, qualifier) {
            (Op::Review(review), Some(qualifier)) => ExtraOp::Qualified(*review, qualifier).into(),
            (op, _) => op,
        }
    }

    /// The reverse of [`Op::qualified`].
    #[doc(hidden)]
    pub fn take_qualifier(&mut self) -> Option<Qualifier> {
        let ExtraOp::Qualified(review, qualifier) = self.extra()? else { return None };
        *self = review.into();
        Some(qualifier)
    }
}
