//! The warnings of `set`, `delete`, `txn` and a draft. They are found before the write, and printed if it is accepted.

use crate::cli::bulk::plan::notes::{self, Files};
use crate::client::Client;
use crate::plan::{self, kind};
use crate::wire::{PlanNote, TxnOp};

pub(in crate::cli) struct Warnings(Vec<PlanNote>);

impl From<Vec<PlanNote>> for Warnings {
    fn from(mut all: Vec<PlanNote>) -> Warnings {
        // The response to the write has this one in X-Confman-Warning.
        all.retain(|warning| !plan::overrides_own_secret(warning));
        // What follows the sign may be a password.
        for warning in all.iter_mut().filter(|warning| warning.kind == kind::ASSIGNMENT) {
            if let Some((name, _)) = warning.key.as_deref().and_then(|key| key.split_once('=')) {
                warning.key = Some(format!("{name}=..."));
            }
        }
        Warnings(all)
    }
}

impl Warnings {
    pub async fn of(client: &Client, ops: &[TxnOp]) -> Warnings {
        Warnings::from(client.check_write(ops).await)
    }

    /// Removes a kind that the command reports itself, even if the check times out.
    pub fn without(mut self, kind: &str) -> Warnings {
        self.0.retain(|warning| warning.kind != kind);
        self
    }

    pub fn has_credential(&self) -> bool {
        self.0.iter().any(|warning| warning.kind == kind::CREDENTIAL)
    }

    pub fn print(&self) {
        notes::warn(&self.0, &Files::new());
    }
}
