//! A command: an operation with all that apply needs to know about its request.

use std::fmt;

use serde::{Deserialize, Serialize, Serializer};

use super::{Assessment, Checked, Clearance, Condition, Credential, Findings, Once, Op};
use crate::base::{Level, RequestId, WallTime};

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
    pub assessment: Option<Box<Assessment>>,
    pub findings: Option<Box<Findings>>,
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
    WithAssessment(Option<I>, Option<K>, Option<P>, Assessment),
    WithFindings(Option<I>, Option<K>, Option<P>, Option<Box<Assessment>>, Box<Findings>),
}

impl Serialize for Write {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let extras = match (&self.once, &self.credential) {
            (once, credential) if let Some(findings) = &self.findings => {
                let clearance = self.clearance.as_ref();
                Extras::WithFindings(
                    once.as_ref(),
                    credential.as_ref(),
                    clearance,
                    self.assessment.clone(),
                    findings.clone(),
                )
            }
            (once, credential) if let Some(assessment) = &self.assessment => {
                Extras::WithAssessment(once.as_ref(), credential.as_ref(), self.clearance.as_ref(), **assessment)
            }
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
        let mut assessment = None;
        let mut findings = None;
        let (once, credential, clearance) = match form.extras {
            Extras::WithFindings(once, credential, clearance, judged, found) => {
                assessment = judged;
                findings = Some(found);
                (once, credential, clearance)
            }
            Extras::Neither => (None, None, None),
            Extras::Once(once) => (Some(once), None, None),
            Extras::Credential(credential) => (None, Some(credential), None),
            Extras::Both(once, credential) => (Some(once), Some(credential), None),
            Extras::Cleared(once, credential, clearance) => (once, credential, Some(clearance)),
            Extras::WithAssessment(once, credential, clearance, found) => {
                assessment = Some(Box::new(found));
                (once, credential, clearance)
            }
        };
        Write { op: form.op, condition: form.condition, once, credential, clearance, assessment, findings }
    }
}

impl Write {
    /// The lowest format level whose nodes can read it.
    pub fn level(&self) -> Level {
        if self.findings.is_some() {
            return self.op.level().max(Level::MAKERS);
        }
        if let Some(assessment) = &self.assessment {
            return self.op.level().max(assessment.level());
        }
        let of_credential = if self.credential.is_some() { Level::API_KEYS } else { Level::FIRST };
        let of_clearance = if self.clearance.is_some() { Level::REVIEWS } else { Level::FIRST };
        // Older nodes would ignore both.
        let is_qualified = || self.condition != Condition::default() || self.override_reason().is_some();
        if matches!(self.op, Op::Resource(_) | Op::Review(_)) && is_qualified() {
            return self.op.level().max(Level::TEAMS);
        }
        self.op.level().max(of_credential).max(of_clearance)
    }

    pub fn override_reason(&self) -> Option<&String> {
        self.clearance.as_ref()?.override_reason.as_ref()
    }

    pub fn checked(&self) -> Option<&Checked> {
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
        Write {
            op,
            condition: Condition::default(),
            once: None,
            credential: None,
            clearance: None,
            assessment: None,
            findings: None,
        }
    }
}

impl Command {
    /// The maximum size of the values that the command writes or removes. It limits the size of batches.
    pub fn value_bytes(&self) -> usize {
        self.write.op.value_bytes()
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
            Op::DeliveredMany(progress) => write!(f, "record the progress of {} hooks", progress.len()),
            Op::Erase { namespace, key } => write!(f, "erase the history of {namespace}/-/{key}"),
            Op::EraseCopies { namespace, key } => write!(f, "erase the copies of {namespace}/-/{key}"),
            Op::VoidApprovals { home, id, .. } => write!(f, "void approvals of change {id} in {home}"),
            Op::SkipMessage { hook, .. } => write!(f, "skip a message of hook {hook}"),
            Op::RotateHook { hook, .. } => write!(f, "rotate the secret of hook {hook}"),
            Op::SealHook { hook, .. } => write!(f, "encrypt the credentials of hook {hook}"),
            Op::GiveUpTimer { home, id } => write!(f, "end the timer of change {id} in {home}"),
            Op::Rollout { home, id, .. } => write!(f, "step of the rollout of change {id} in {home}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{
        ApiKeyName, Content, CursorKey, Fingerprint, Grants, IdempotencyKey, Key, Namespace, Role, ValueType,
    };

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
            let encoded = postcard::to_vec(&write).unwrap();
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
