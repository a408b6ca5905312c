//! What a log entry changes.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{
    Action, ApiKeyName, ApiKeyState, AuditEvent, Command, CursorKey, Entry, IdempotencyKey, KeyState, Namespace,
    NamespaceRecord, Op, Outcome, QuotaState, Receipt, ReceiptPlace, Record, Registry, ResourceId, Split, Tombstone,
};
use crate::base::{Level, LogId, LogIndex, RequestId, SteadyTime, Term, WallTime};

/// The effects of a log entry, which are applied atomically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Effects {
    pub changes: Vec<Change>,
    /// To be appended to the audit log, in this order.
    pub events: Vec<AuditEvent>,
    pub log_time: WallTime,
    pub steady_time: SteadyTime,
    /// The new value of [`View::receipts_from`](super::View::receipts_from).
    pub receipts_from: Option<SteadyTime>,
    /// The log entry that determined the outcome: this one, or an earlier one if the request is a repeat.
    pub revision: LogId,
    pub outcome: Outcome,
}

/// One change of the state. [`Op::Inherit`] contains it, so the order of variants is a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// A key's new state, the `n`th of its revision. The replaced state, if there is one, moves to history.
    Key {
        n: u32,
        state: KeyState,
        replaces: Option<LogId>,
    },
    /// A namespace's new state. If its revision is new too, the replaced state moves to history, if there is one. If
    /// only the number of entries has changed, nothing moves.
    Namespace {
        record: NamespaceRecord,
        replaces: Option<LogId>,
    },
    /// A new term of the log. It applies from this index on, until the next such row.
    Term {
        first: LogIndex,
        term: Term,
    },
    CursorKey(CursorKey),
    /// The new format level, and the version of confman that raised it.
    Level {
        level: Level,
        by: String,
    },
    /// Stores the outcome of a request with an idempotency key.
    Receipt {
        principal: String,
        key: IdempotencyKey,
        receipt: Receipt,
    },
    /// Removes a receipt.
    Forget(ReceiptPlace),
    ApiKey(ApiKeyState),
    /// Removes an API key.
    RevokeApiKey(ApiKeyName),
    /// Sets a quota, or how much of it is used.
    Quota(QuotaState),
    /// Removes a quota.
    DeleteQuota(Namespace),
    /// Sets the history floor, and removes the next rows below it, as many as one command may.
    Trim {
        floor: LogId,
    },
    Registry(Arc<Registry>),
    /// Removes the next sealed rows of a split, as many as one command may.
    Sweep,
    /// Sets a resource.
    Resource(Record),
    DeleteResource(ResourceId),
}

impl Change {
    /// The size of the value that it writes.
    pub(super) fn value_bytes(&self) -> usize {
        match self {
            Change::Key { state: KeyState::Live(entry), .. } => entry.content.value.len(),
            Change::Resource(record) => record.body.len(),
            _ => 0,
        }
    }
}

impl Effects {
    /// The command that has the same effects on the group of a split, as far as they concern that group.
    pub fn inherited(&self, split: &Split) -> Command {
        let moves = |namespace| split.routes.group_of(namespace) == split.group;
        let anchor = self.events.first().filter(|event| event.action == Action::GroupSplit).cloned().map(Box::new);
        let changes = self.changes.iter().filter_map(|change| {
            let is_inherited = match change {
                Change::Key {
                    state: KeyState::Live(Entry { namespace, .. }) | KeyState::Deleted(Tombstone { namespace, .. }),
                    ..
                } => moves(namespace),
                Change::Namespace { record, .. } => moves(record.path()),
                Change::Quota(QuotaState { prefix, .. }) | Change::DeleteQuota(prefix) => moves(prefix),
                Change::Resource(Record { id, .. }) | Change::DeleteResource(id) => id.home.as_ref().is_some_and(moves),
                // A receipt does not name its namespace.
                Change::Receipt { .. } => true,
                Change::Registry(registry) if anchor.is_some() => {
                    return Some(Change::Registry(Arc::new(registry.of_new_group(split.group))));
                }
                // Each group records its terms itself.
                Change::Term { .. } | Change::Registry(_) | Change::ApiKey(_) | Change::RevokeApiKey(_) => false,
                // It was meant for the split before, and removes nothing.
                Change::Sweep => false,
                Change::CursorKey(_) | Change::Level { .. } | Change::Forget(_) | Change::Trim { .. } => {
                    unreachable!("{change:?} while a split copies rows")
                }
            };
            is_inherited.then(|| change.clone())
        });
        let write = Op::Inherit { changes: changes.collect(), anchor }.into();
        Command { stamp: self.log_time, actor: String::new(), request_id: RequestId::default(), write }
    }
}
