//! Asks a node whether deletes reach descendants that this client may not read.

use http::Method;

use crate::base::limits::TXN_OPS_MAX;
use crate::client::call::Call;
use crate::client::operations::{json, parse};
use crate::client::{Client, Error};
use crate::plan;
use crate::wire::{self, PlanNote, PlanRequest, TxnOp};

/// The request for the warnings of some operations.
pub(super) fn check_call(ops: &[TxnOp]) -> Call {
    let body = json(&PlanRequest { check: Some(ops.to_vec()), ..PlanRequest::default() });
    Call { method: Method::POST, body: body.into(), ..Call::get("/api/v1/plans".to_owned()) }
}

impl Client {
    /// Only a node knows the namespaces that this client may not read. Older nodes do not tell.
    pub(super) async fn warnings_of_unreadable_heirs(&self, deletes: &[TxnOp]) -> Result<Vec<PlanNote>, Error> {
        let mut warnings = Vec::new();
        for part in deletes.chunks(TXN_OPS_MAX) {
            match self.must_find(&check_call(part)).await {
                Ok(response) => warnings.extend(parse::<wire::Plan>(&response, false)?.warnings),
                Err(Error::Refused(refusal)) if matches!(refusal.status, 400 | 404 | 405) => break,
                Err(error) => return Err(error),
            }
        }
        warnings.retain(|warning| warning.kind == plan::kind::UNREADABLE_HEIRS);
        Ok(warnings)
    }
}
