//! The warnings of `set`, `delete`, `txn`, `rollback` and a draft. They are found before the write, and may stop it.

use confman_client::{Client, Error};
use confman_core::wire::{NewValue, PlanNote, TxnOp};
use confman_plans::plan::{self, Excerpt, Secrets, kind};

use crate::Failure;
use crate::bulk::plan::consent::WarningOptions;
use crate::bulk::plan::notes::{self, Files};

pub(crate) struct Warnings(Vec<PlanNote>);

impl From<Vec<PlanNote>> for Warnings {
    fn from(mut all: Vec<PlanNote>) -> Warnings {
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
    /// Asks a node. If that cannot check all in time, the command reads the entries and checks them itself.
    pub async fn of(client: &Client, ops: &[TxnOp]) -> Result<Warnings, Failure> {
        // The cluster refuses a transaction without operations, and the edit of a draft may keep all that it has.
        let mut all = if ops.is_empty() { Vec::new() } else { client.check_write(ops).await };
        if all.iter().any(|warning| warning.kind == kind::UNCHECKED) {
            let own = match Box::pin(plan::read_and_check(client, ops.to_vec(), Secrets::Given)).await {
                Ok(own) => own,
                Err(error @ Error::Unavailable { .. }) => return Err(error.into()),
                // The write gets its own answer. Until then, only its values can be judged.
                Err(_) => {
                    let mut own = plan::check(ops.to_vec(), Excerpt::default(), Secrets::Given);
                    own.retain(|warning| warning.kind == kind::CREDENTIAL || warning.kind == kind::SOPS);
                    own
                }
            };
            all.retain(|warning| !own.contains(warning));
            all.splice(..0, own);
        }
        Ok(Warnings::from(all))
    }

    /// Like [`Warnings::of`]. On a terminal, it first offers to turn plain credentials into secrets.
    pub async fn after_offer(
        client: &Client,
        ops: &mut [TxnOp],
        options: &WarningOptions,
    ) -> Result<Warnings, Failure> {
        let warnings = Warnings::of(client, ops).await?;
        let chosen = options.offer_secrets(&warnings.0);
        if chosen.is_empty() {
            return Ok(warnings);
        }
        for op in ops.iter_mut() {
            let (namespace, key, new) = op.clone().into_new_value();
            let is_named =
                |note: &&PlanNote| note.namespace.as_ref() == Some(&namespace) && note.key.as_ref() == Some(&key);
            if let Some(new) = new.filter(|_| chosen.iter().any(is_named)) {
                *op = TxnOp::set(namespace, key, NewValue { secret: Some(true), ..new });
            }
        }
        Warnings::of(client, ops).await
    }

    /// Removes a kind that the command reports itself, or that does not apply to it.
    pub fn without(mut self, kind: &str) -> Warnings {
        self.0.retain(|warning| warning.kind != kind);
        self
    }

    /// Removes the warnings that a draft already had.
    pub fn besides(mut self, known: &[PlanNote]) -> Warnings {
        self.0.retain(|warning| !known.contains(warning));
        self
    }

    /// Prints those of `all` that these lack.
    pub fn print_further(&self, all: Vec<PlanNote>) {
        Warnings::from(all).besides(&self.0).print();
    }

    /// Prints them, and fails unless the write may go on.
    pub fn check(&self, options: &WarningOptions) -> Result<(), Failure> {
        options.check(&self.0)
    }

    /// Like [`Warnings::check`], but if they only inform, it returns them to be printed once the write is accepted. A
    /// refusal because of a plain credential begins with `remedy`.
    pub fn pass(self, options: &WarningOptions, remedy: Option<&str>) -> Result<Warnings, Failure> {
        if !self.0.iter().any(|warning| options.stops(warning)) {
            return Ok(self);
        }
        let Err(failure) = self.check(options) else { return Ok(Warnings(Vec::new())) };
        let remedy = remedy.filter(|_| !options.exposing(&self.0).is_empty());
        Err(match remedy.zip(failure.advice.clone()) {
            Some((remedy, advice)) => failure.advise(format!("{remedy}. {advice}")),
            None => failure,
        })
    }

    pub fn print(&self) {
        notes::warn(&self.0, &Files::new());
    }
}
