//! The way of a client's write, whatever its protocol: grants, idempotency key, session, secrets, and then its group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::base::{Level, LogId, SessionToken};
use confman_core::model::{
    Applied, Assessment, Checked, Clearance, Condition, Credential, Denial, Findings, Fingerprint, Grants,
    IdempotencyKey, Key, Missing, Namespace, Once, Op, Qualifier, SeriesId, Step, Write,
};

use super::repairs::Repairs;
use super::secrets::Secrets;
use crate::replica::{LeaderRequest, Vault, WriteError};
use crate::rollouts::Rollouts;
use crate::routing::erasure::erase;
use crate::routing::locator::Locator;
use crate::routing::write::Writes;
use crate::secrets::DataKeys;

/// A write that the grants of its client allow.
#[derive(Clone, Debug)]
pub struct Submission {
    op: Op,
    credential: Option<Credential>,
    /// See [`Checked::source`].
    checked_at: Option<LogId>,
    /// See [`Assessment::Copied`].
    copied_at: Option<LogId>,
    pub condition: Condition,
    /// Ignored in a dry run.
    pub idempotency_key: Option<IdempotencyKey>,
    /// Why the write cannot wait for approvals or stages.
    pub override_reason: Option<String>,
    pub is_dry_run: bool,
    /// Whether the write must not skip the default stages of a policy.
    pub uses_default_stages: bool,
    pub intent: Intent,
    /// Ignored during an upgrade.
    pub series: Option<SeriesId>,
    /// The write gets a later log time than all that this session has seen.
    pub session: SessionToken,
    /// Must stay empty below format level 7.
    pub findings: Findings,
}

/// What a client has said about the values of a write, besides their contents.
#[derive(Clone, Debug, Default)]
pub struct Intent {
    /// The entries that must become secrets (true), or must not be (false). The others remain what they are, or become
    /// what they override.
    pub secrecy: BTreeMap<(Namespace, Key), bool>,
    /// The entries whose values have [no type](confman_core::model::Untyped).
    pub untyped: BTreeSet<(Namespace, Key)>,
}

impl Intent {
    /// Records what a request says about one value.
    pub fn add(&mut self, namespace: &Namespace, key: &Key, new: &confman_core::wire::NewValue) {
        let name = || (namespace.clone(), key.clone());
        self.secrecy.extend(new.secret.map(|is_secret| (name(), is_secret)));
        self.untyped.extend(new.named_type().is_none().then(name));
    }

    fn untyped_positions(&self, op: &Op) -> BTreeSet<usize> {
        let names = op.assignments().into_iter().map(|(namespace, key, _)| (namespace.clone(), key.clone()));
        names.enumerate().filter(|(_, name)| self.untyped.contains(name)).map(|(position, _)| position).collect()
    }
}

/// Why a submission has no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// Nothing was written.
    #[error("the time of the session is too far ahead of this cluster")]
    SessionAhead,
    /// Nothing was written, because a secret cannot be encrypted.
    #[error("a secret cannot be encrypted")]
    Denied(Denial),
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl Submission {
    /// Apply checks `credential` again, because a key may be revoked in the meantime.
    pub fn checked(op: Op, grants: &Grants, credential: Option<Credential>) -> Result<Submission, Missing> {
        grants.require_for(&op)?;
        let (condition, session, intent) = Default::default();
        Ok(Submission {
            op,
            credential,
            checked_at: None,
            copied_at: None,
            condition,
            idempotency_key: None,
            override_reason: None,
            is_dry_run: false,
            uses_default_stages: false,
            intent,
            series: None,
            session,
            findings: Findings::default(),
        })
    }

    /// See [`Checked::source`].
    pub fn set_checked_at(&mut self, at: LogId) {
        self.checked_at = Some(at);
    }

    /// See [`Assessment::Copied`].
    pub fn set_copied_at(&mut self, at: Option<LogId>) {
        self.copied_at = at;
    }

    pub fn op(&self) -> &Op {
        &self.op
    }

    /// Whether a repeat returns the result of the first attempt.
    pub fn is_once(&self) -> bool {
        self.idempotency_key.is_some() && !self.is_dry_run
    }

    fn into_write(mut self, vault: &Vault, keys: Option<&DataKeys>, level: Level) -> Result<Write, Denial> {
        if level >= Level::KEPT_KINDS {
            self.findings.untyped.positions = self.intent.untyped_positions(&self.op);
        }
        if level >= Level::SERIES {
            self.findings.series = self.series;
        }
        let Submission { op, credential, condition, idempotency_key, override_reason, is_dry_run, intent, .. } = self;
        let secrecy = intent.secrecy;
        let once = idempotency_key.filter(|_| !is_dry_run).map(|key| {
            let plain = Fingerprint::of_request(&op, &condition);
            let fingerprint = override_reason.as_ref().map_or(plain, |reason| plain.overriding(reason));
            Box::new(Once { key, fingerprint })
        });
        let plain = secrecy.iter().filter(|(_, is_secret)| !**is_secret).map(|(name, _)| name.clone()).collect();
        let checked = self.checked_at.map(|at| Checked { source: Some(at), ..Checked::default() });
        let clearance = Clearance { checked, override_reason, is_dry_run, plain, ..Clearance::default() };
        let clearance = (clearance != Clearance::default()).then(|| Box::new(clearance));
        let assessment = self.copied_at.map(|at| Box::new(Assessment::Copied { at }));
        let findings = (self.findings != Findings::default()).then(|| Box::new(self.findings));
        let credential = credential.map(Box::new);
        let mut write = Write { op, condition, once, credential, clearance, assessment, findings };
        if let Some(keys) = keys {
            vault.seal_write(keys, &mut write, |name| secrecy.get(name) == Some(&true))?;
        }
        Ok(write)
    }
}

/// Executes the writes of clients.
pub struct Submissions {
    groups: Arc<Locator>,
    writes: Arc<Writes>,
    rollouts: Rollouts,
    repairs: Repairs,
    secrets: Arc<Secrets>,
}

impl Submissions {
    pub(crate) fn new(
        groups: &Arc<Locator>,
        writes: &Arc<Writes>,
        rollouts: &Rollouts,
        secrets: &Arc<Secrets>,
    ) -> Arc<Submissions> {
        Arc::new(Submissions {
            groups: groups.clone(),
            writes: writes.clone(),
            rollouts: rollouts.clone(),
            repairs: Repairs::new(rollouts),
            secrets: secrets.clone(),
        })
    }

    /// Executes the write of a client. A refusal by the state, like a failed condition, is an outcome.
    pub async fn submit(&self, request: LeaderRequest<Submission>) -> Result<Applied, SubmitError> {
        let submission = &request.operation;
        if !submission.session.versions.is_empty() && !Box::pin(self.writes.order_after(&submission.session)).await? {
            return Err(SubmitError::SessionAhead);
        }
        let has_secrets = submission.intent.secrecy.values().any(|is_secret| *is_secret);
        let keys = if has_secrets { Some(Box::pin(self.secrets.data_keys(&request.request_id)).await?) } else { None };
        // The fingerprint is a hash of everything that is written. Large writes are hashed on another thread.
        let bytes = if submission.is_once() || has_secrets { submission.op.value_bytes() } else { 0 };
        let uses_default_stages = submission.uses_default_stages;
        let vault = self.groups.main().vault().clone();
        let depends_on_level =
            uses_default_stages || !submission.intent.untyped.is_empty() || submission.series.is_some();
        let main = self.groups.main();
        let level = if depends_on_level { main.known_level().await? } else { main.level() };
        let prepare = move || {
            let LeaderRequest { operation, actor, request_id, on_follower, trace } = request;
            Ok(LeaderRequest {
                operation: operation.into_write(&vault, keys.as_deref(), level)?,
                actor,
                request_id,
                on_follower,
                trace,
            })
        };
        Ok(self
            .write(self.groups.host().compute(bytes, prepare).await.map_err(SubmitError::Denied)?, uses_default_stages)
            .await?)
    }

    /// Executes a write that is already prepared, in any group.
    async fn write(&self, mut request: LeaderRequest<Write>, uses_default_stages: bool) -> Result<Applied, WriteError> {
        self.writes.require_level(&request.operation).await?;
        if let Op::Erase { namespace, key } = &request.operation.op
            && !request.operation.is_dry_run()
        {
            let namespace = namespace.clone();
            let key = key.clone();
            return Box::pin(erase(&self.writes, request, namespace, key)).await;
        }
        // What follows can wait for other nodes, and the leader would do it all again.
        if uses_default_stages || matches!(request.operation.op, Op::Rollback { .. } | Op::Review(_)) {
            self.writes.redirect_early(&request)?;
        }
        // The fingerprint is already made, so a repeat gets the first response even if the instances have changed.
        if matches!(request.operation.op, Op::Rollback { .. } | Op::Review(_)) {
            match Box::pin(self.repairs.judge(&request.operation.op)).await {
                Ok(Some(verdict)) => request.operation.assessment = Some(Box::new(verdict)),
                // An override works without a verdict.
                Err(_) if request.operation.override_reason().is_none() => return Err(WriteError::NoLeader),
                Ok(None) | Err(_) => {}
            }
        }
        if let Op::Review(review) = &mut request.operation.op
            && review.qualifier.is_none()
            && matches!(review.step, Step::Publish(_))
        {
            let obstacle = Box::pin(self.rollouts.obstacle(&review.home, &review.id)).await;
            review.qualifier = obstacle.map_err(|_| WriteError::NoLeader)?;
        }
        // A failed look at the instances must not hold up a publishing that needs no exemption.
        if request.operation.override_reason().is_none()
            && let Op::Review(review) = &mut request.operation.op
            && review.qualifier == Some(Qualifier::NoRollout)
            && Box::pin(self.rollouts.lacks_evidence(&review.home, &review.id)).await.unwrap_or(false)
        {
            review.qualifier = Some(Qualifier::NoEvidence);
        }
        if uses_default_stages {
            Box::pin(self.repairs.add_default_stages(&mut request.operation))
                .await
                .map_err(|_| WriteError::NoLeader)?;
        }
        self.writes.route(request).await
    }
}
