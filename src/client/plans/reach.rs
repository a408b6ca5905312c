//! Asks a node for the warnings of a plan that only it can find.

use confman_core::base::limits::{BODY_BYTES_MAX, TXN_OPS_MAX};
use confman_core::wire::{self, PlanNote, PlanOutline, PlanRequest, Slug, TxnOp};
use confman_plans::plan::{self, kind};

use super::plan_call;
use crate::call::Call;
use crate::operations::parse;
use crate::{Client, Error};

/// The request for the warnings of some operations.
pub(super) fn check_call(ops: &[TxnOp]) -> Call {
    plan_call(&PlanRequest { check: Some(ops.to_vec()), ..PlanRequest::default() })
}

impl Client {
    /// Only a node knows the instances, and the namespaces that this client may not read.
    pub(super) async fn warnings_of_node(&self, outline: Vec<PlanOutline>) -> Result<Vec<PlanNote>, Error> {
        let deletes: Vec<_> = outline.iter().filter_map(first_delete).collect();
        let call = plan_call(&PlanRequest { outline: Some(outline), ..PlanRequest::default() });
        if call.body.len() > BODY_BYTES_MAX {
            return Ok(vec![too_large()]);
        }
        match self.warnings_for(&call).await {
            Err(error) if error.slug() == Some(Slug::PayloadTooLarge) => Ok(vec![too_large()]),
            // A node of version 0.6.0 knows no outlines.
            Err(error) if error.slug() == Some(Slug::InvalidRequest) => self.unreadable_descendants(&deletes).await,
            warnings => warnings,
        }
    }

    async fn unreadable_descendants(&self, deletes: &[TxnOp]) -> Result<Vec<PlanNote>, Error> {
        let mut warnings = Vec::new();
        for part in deletes.chunks(TXN_OPS_MAX) {
            warnings.extend(self.warnings_for(&check_call(part)).await?);
        }
        warnings.retain(|warning| warning.kind == kind::UNREADABLE_DESCENDANTS);
        Ok(warnings)
    }

    async fn warnings_for(&self, call: &Call) -> Result<Vec<PlanNote>, Error> {
        Ok(parse::<wire::Plan>(&self.must_find(call).await?, false)?.warnings)
    }
}

fn first_delete(outline: &PlanOutline) -> Option<TxnOp> {
    Some(TxnOp::Delete { namespace: outline.namespace.clone(), key: outline.deleted_keys.first()?.clone() })
}

fn too_large() -> PlanNote {
    let message = "the plan is too large for a check of instances, and of descendants that you may not read";
    plan::general_note(kind::UNCHECKED, message.to_owned())
}
