//! Change requests.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::view::AsLatest;
use crate::base::{LogId, LogIndex, WallTime};
use crate::model::{
    self as latest, ChangeState, Comment, Digest, Key, Namespace, Reach, Record, Resource, ResourceKind, Timer,
};
use crate::released::convert::{Convert, twin_enums, twin_structs};
use crate::released::encoding::ChangeViewForm;
use crate::released::model::{Entry, Policies, Txn, TxnOp, View};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draft {
    pub reason: String,
    pub txn: Txn,
    pub publish_at: Option<WallTime>,
    pub confirm_within: Option<Duration>,
}

twin_structs!(Draft { reason, txn: convert, publish_at, confirm_within });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRequest {
    pub draft: Draft,
    pub base: Vec<Option<Entry>>,
    pub digest: Digest,
    pub state: ChangeState,
    pub author: String,
    pub created_at: WallTime,
    pub writers: BTreeSet<String>,
    pub edits: u64,
    pub approvals: Vec<(String, WallTime)>,
    pub comments: Vec<Comment>,
    pub timer: Option<Timer>,
    pub published: Option<(LogId, WallTime)>,
    pub reverts: Option<String>,
    pub notice: Option<String>,
}

twin_structs!(ChangeRequest {
    draft: convert, base: convert, digest, state, author, created_at, writers, edits, approvals, comments, timer,
    published, reverts, notice,
} added { terms, rollout, last_edits, canary_records, rollout_terms, is_widened, waits_for });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Review {
    pub home: Namespace,
    pub id: String,
    pub step: Step,
}

twin_structs!(Review { home, id, step: convert } added { qualifier });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    Create(Draft),
    Edit(Draft),
    Approve(Digest),
    Publish(Digest),
    Confirm,
    Revert,
    Reject,
    Comment(String),
    Fire(WallTime),
}

twin_enums!(Step {
    Create(it: convert), Edit(it: convert), Approve(it), Publish(it), Confirm, Revert, Reject, Comment(it), Fire(it),
} to_released {
    Self::Withdraw => Step::Comment("I withdraw my approval.".to_owned()),
});

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moved {
    pub namespace: Namespace,
    pub key: Key,
    pub live: Option<Entry>,
}

twin_structs!(Moved { namespace, key, live: convert });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenChange {
    pub author: String,
    pub timer: Option<Timer>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClosedChange(pub String);

/// Its lists continue as those of its encoding do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeView {
    pub id: String,
    pub revision: LogId,
    pub updated_at: WallTime,
    pub change: ChangeRequest,
    pub approvals_needed: u32,
    pub moved: Vec<Moved>,
    pub reach: Vec<Reach>,
}

impl Convert for ChangeView {
    type Twin = latest::ChangeView;

    fn convert(self) -> latest::ChangeView {
        let ChangeView { id, revision, updated_at, change, approvals_needed, moved, reach } = self;
        let change = change.convert();
        ChangeViewForm { id, revision, updated_at, change, approvals_needed, moved: moved.convert(), reach }.into()
    }
}

impl Convert for latest::ChangeView {
    type Twin = ChangeView;

    fn convert(self) -> ChangeView {
        let ChangeViewForm { id, revision, updated_at, change, approvals_needed, moved, reach } = self.into();
        let change = change.convert();
        ChangeView { id, revision, updated_at, change, approvals_needed, moved: moved.convert(), reach }
    }
}

impl ChangeView {
    pub fn of<V: View>(view: &V, record: &Record) -> Result<ChangeView, V::Error> {
        Ok(latest::ChangeView::of(&AsLatest(view), record)?.convert())
    }

    pub fn bytes(&self) -> usize {
        self.converted().bytes()
    }
}

impl Draft {
    pub fn changed(&self) -> BTreeSet<Namespace> {
        self.converted().changed()
    }

    pub fn namespaces(&self) -> BTreeSet<Namespace> {
        self.converted().namespaces()
    }
}

impl Review {
    pub fn create(draft: Draft) -> Review {
        latest::Review::create(draft.convert()).convert()
    }
}

impl ChangeRequest {
    pub fn of(record: &Record, restored: Option<LogIndex>) -> ChangeRequest {
        latest::ChangeRequest::of(record, restored).convert()
    }

    pub fn approvals_under(&self, policies: &Policies) -> u32 {
        self.converted().approvers_under(&policies.converted()).count() as u32
    }
}

impl Reach {
    pub fn of<V: View>(view: &V, ops: &[TxnOp]) -> Result<Vec<Reach>, V::Error> {
        Reach::of_each(&AsLatest(view), &ops.to_vec().convert())
    }
}

impl Resource for ChangeRequest {
    const KIND: ResourceKind = latest::ChangeRequest::KIND;
}

impl Resource for OpenChange {
    const KIND: ResourceKind = latest::OpenChange::KIND;
}

impl Resource for ClosedChange {
    const KIND: ResourceKind = latest::ClosedChange::KIND;
}
