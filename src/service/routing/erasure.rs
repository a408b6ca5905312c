//! An erasure goes to all groups: splits leave copies of values in receipts, closed change requests and files.

use std::sync::Arc;

use confman_core::model::{Applied, Clearance, Key, Namespace, Op, Outcome, Write};

use super::write::Writes;
use crate::replica::{LeaderRequest, OnFollower, WriteError};

/// The group of the entry comes last, so that the audit event says that all is done.
pub(crate) async fn erase(
    writes: &Writes,
    request: LeaderRequest<Write>,
    namespace: Namespace,
    key: Key,
) -> Result<Applied, WriteError> {
    let request = LeaderRequest { on_follower: OnFollower::Forward, ..request };
    writes.groups.main().catch_up().await?;
    let known = writes.groups.registry();
    let owner = writes.groups.group_of(&namespace);
    if !known.groups.is_empty() {
        // The dry run keeps the idempotency key, so that a repeat gets the outcome of the first request.
        let clearance = Some(Box::new(Clearance { is_dry_run: true, ..Clearance::default() }));
        let tried = writes.route(request.clone().map(|write| Write { clearance, ..write })).await?;
        if tried.outcome != Outcome::Deleted {
            return Ok(tried);
        }
    }
    let op = Op::EraseCopies { namespace, key };
    let copies = request.clone().map(|write| Arc::new(Write { op, once: None, ..write }));
    for group in known.ids().filter(|group| *group != owner) {
        let applied = writes.write_elsewhere(group, copies.clone()).await?;
        if applied.outcome != Outcome::Deleted {
            return Ok(applied);
        }
    }
    let applied = writes.route(request).await?;
    // A whole split has come in between.
    if writes.groups.registry().groups.len() > known.groups.len() {
        Err(WriteError::OutcomeUnknown)
    } else {
        Ok(applied)
    }
}
