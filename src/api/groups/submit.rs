//! The way of a client's write, whatever its protocol: grants, idempotency key, session, and then its group.

use super::Groups;
use crate::api::{LeaderRequest, WriteError};
use crate::base::SessionToken;
use crate::model::{
    Applied, Clearance, Condition, Credential, Fingerprint, Grants, IdempotencyKey, Missing, Once, Op, Write,
};

/// A write that the grants of its client allow.
#[derive(Clone, Debug)]
pub struct Submission {
    op: Op,
    credential: Option<Credential>,
    pub condition: Condition,
    /// Ignored in a dry run.
    pub idempotency_key: Option<IdempotencyKey>,
    /// Why the write cannot wait for approvals.
    pub override_reason: Option<String>,
    pub is_dry_run: bool,
    /// The write gets a later log time than all that this session has seen.
    pub session: SessionToken,
}

/// Why a submission has no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// Nothing was written.
    #[error("the time of the session is too far ahead of this cluster")]
    SessionAhead,
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl Submission {
    /// Apply checks `credential` again, because a key may be revoked in the meantime.
    pub fn new(op: Op, grants: &Grants, credential: Option<Credential>) -> Result<Submission, Missing> {
        grants.require_op(&op)?;
        let (condition, session) = Default::default();
        Ok(Submission {
            op,
            credential,
            condition,
            idempotency_key: None,
            override_reason: None,
            is_dry_run: false,
            session,
        })
    }

    /// Whether a repeat returns the result of the first attempt.
    pub fn is_once(&self) -> bool {
        self.idempotency_key.is_some() && !self.is_dry_run
    }

    fn into_write(self) -> Write {
        let Submission { op, credential, condition, idempotency_key, override_reason, is_dry_run, .. } = self;
        let once = idempotency_key.filter(|_| !is_dry_run).map(|key| {
            let plain = Fingerprint::of(&op, &condition);
            let fingerprint = override_reason.as_ref().map_or(plain, |reason| plain.overriding(reason));
            Box::new(Once { key, fingerprint })
        });
        let clearance = Clearance { override_reason, is_dry_run, checked: None };
        let clearance = (clearance != Clearance::default()).then(|| Box::new(clearance));
        Write { op, condition, once, credential: credential.map(Box::new), clearance }
    }
}

impl Groups {
    /// Executes the write of a client. A refusal by the state, like a failed condition, is an outcome.
    pub async fn submit(&self, request: LeaderRequest<Submission>) -> Result<Applied, SubmitError> {
        let submission = &request.operation;
        if !submission.session.versions.is_empty() && !Box::pin(self.order_after(&submission.session)).await? {
            return Err(SubmitError::SessionAhead);
        }
        // The fingerprint is a hash of everything that is written. Large writes are hashed on another thread.
        let hashed_bytes = if submission.is_once() { submission.op.value_bytes() } else { 0 };
        let request = self.host().compute(hashed_bytes, move || request.map(Submission::into_write)).await;
        Ok(self.write(request).await?)
    }
}
