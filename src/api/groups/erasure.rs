//! An erasure goes to all groups: splits leave copies of values in receipts, closed change requests and files.

use std::sync::Arc;

use super::Groups;
use crate::api::{LeaderRequest, OnFollower, WriteError};
use crate::model::{Applied, Clearance, ExtraOp, Key, Namespace, Outcome, Write};

impl Groups {
    /// The group of the entry comes last, so that the audit event says that all is done.
    pub(super) async fn erase(
        &self,
        request: LeaderRequest<Write>,
        namespace: Namespace,
        key: Key,
    ) -> Result<Applied, WriteError> {
        let request = LeaderRequest { on_follower: OnFollower::Forward, ..request };
        self.catch_up().await?;
        let (known, owner) = (self.registry(), self.group_of(&namespace));
        if !known.groups.is_empty() {
            let clearance = Some(Box::new(Clearance { is_dry_run: true, ..Clearance::default() }));
            let tried = self.route(request.clone().map(|write| Write { clearance, once: None, ..write })).await?;
            if tried.outcome != Outcome::Deleted {
                return Ok(tried);
            }
        }
        let op = ExtraOp::EraseCopies(namespace, key).into();
        let copies = request.clone().map(|write| Arc::new(Write { op, once: None, ..write }));
        for group in known.ids().filter(|group| *group != owner) {
            let applied = self.write_elsewhere(group, copies.clone()).await?;
            if applied.outcome != Outcome::Deleted {
                return Ok(applied);
            }
        }
        let applied = self.route(request).await?;
        // A whole split has come in between.
        if self.registry().groups.len() > known.groups.len() { Err(WriteError::OutcomeUnknown) } else { Ok(applied) }
    }
}
