//! Finds the [warnings](plan::check()) of a write before it is sent. That never fails, and its time is limited.

use std::time::Duration;

use confman_core::host::until;
use confman_core::wire::{self, PlanNote, TxnOp};
use confman_plans::plan;

use super::reach::check_call;
use crate::exchange::Round;
use crate::operations::{found, parse};
use crate::{Client, Error};

/// The time for a check, or a fifth of the timeout if that is less.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

impl Client {
    /// The warnings of these operations. If some may be missing, one of them says so.
    #[doc(hidden)]
    pub async fn check_write(&self, ops: &[TxnOp]) -> Vec<PlanNote> {
        let clock = &*self.inner.host.clock;
        let deadline = clock.now().after(CHECK_TIMEOUT.min(self.timeout / 5));
        match until(clock, deadline, Box::pin(self.warnings_of(ops))).await {
            Some(Ok(warnings)) => warnings,
            Some(Err(error)) => vec![plan::unchecked(&error.to_string())],
            None => vec![plan::unchecked("no response in time")],
        }
    }

    async fn warnings_of(&self, ops: &[TxnOp]) -> Result<Vec<PlanNote>, Error> {
        let call = check_call(ops);
        // Each node is asked only once, because the write is waiting.
        let Round::Done(response) = self.read_round(&self.operation(&call)?).await else {
            return Ok(vec![plan::unchecked("no node was available")]);
        };
        Ok(parse::<wire::Plan>(&found(response?)?, false)?.warnings)
    }
}
