//! Asks a node whether deletes reach descendants that this client may not read.

use super::plan_call;
use crate::base::limits::TXN_OPS_MAX;
use crate::client::call::Call;
use crate::client::operations::parse;
use crate::client::{Client, Error};
use crate::plan;
use crate::wire::{self, PlanNote, PlanRequest, TxnOp};

/// The request for the warnings of some operations.
pub(super) fn check_call(ops: &[TxnOp]) -> Call {
    plan_call(&PlanRequest { check: Some(ops.to_vec()), ..PlanRequest::default() })
}

impl Client {
    /// Only a node knows the namespaces that this client may not read.
    pub(super) async fn warnings_of_unreadable_heirs(&self, deletes: &[TxnOp]) -> Result<Vec<PlanNote>, Error> {
        let mut warnings = Vec::new();
        for part in deletes.chunks(TXN_OPS_MAX) {
            let response = self.must_find(&check_call(part)).await?;
            warnings.extend(parse::<wire::Plan>(&response, false)?.warnings);
        }
        warnings.retain(|warning| warning.kind == plan::kind::UNREADABLE_HEIRS);
        Ok(warnings)
    }
}
