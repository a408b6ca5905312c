//! The leader responds to the repeat of a write from its receipt, and proposes nothing. The values of the write may have
//! become secrets since, or have been erased, so they must not reach the log again.

use std::sync::Arc;

use confman_core::base::{LogId, Monotonic};
use confman_core::host::{StoreError, Work};
use confman_core::model::{self, Applied, Command, Denial, Fingerprint, Op, Outcome, View, Write};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;

use super::{Attempt, Done, LeaderRequest, Operation, WriteError, WritePath};
use crate::replica::prepare::sealing::Unsealed;
use crate::replica::vault::{Keys, Vault};

impl WritePath {
    /// The first result of a write, from its [receipt](WritePath::receipt). `None` if that is of another request.
    pub(super) async fn repeat(
        &self,
        request: &LeaderRequest<Operation>,
        write: &Arc<Write>,
        (revision, first): (LogId, Fingerprint),
        vault: &Arc<Vault>,
        deadline: Monotonic,
    ) -> Option<Attempt> {
        let write = match self.first_form(vault, write, first).await {
            Ok(write) => write?,
            Err(Unsealed::Denied(denial)) => return Some(self.denied(denial)),
            Err(Unsealed::Failed(error)) => return Some(Attempt::Ended(Err(error))),
        };
        if self.backend.consensus.read_index(deadline).await.is_err() {
            return Some(Attempt::TryAgain);
        }
        let view = self.backend.state.view();
        let applied = view.applied().unwrap_or_default();
        let actor = request.actor.clone();
        let request_id = request.request_id.clone();
        let stamp = self.host.clock.wall();
        let run = move || {
            let command = Command { stamp, actor, request_id, write: Arc::unwrap_or_clone(write) };
            model::apply(&model_view(&view), LogId { index: applied.index.next(), ..applied }, &command)
        };
        let result = match self.host.offload(Work::Read, run).await {
            Ok(effects) if effects.revision == revision => Ok(Applied { revision, outcome: effects.outcome }),
            Ok(effects) if effects.outcome == Outcome::Refused => {
                Ok(Applied { revision: applied, outcome: Outcome::Refused })
            }
            // The receipt has expired, so this is a new write.
            Ok(_) => return None,
            Err(_) => Err(WriteError::Overloaded),
        };
        Some(Attempt::Ended(result.map(Done::Written)))
    }

    /// The revision and the fingerprint of the receipt for the idempotency key of a write with values.
    pub(super) async fn receipt(&self, actor: &str, write: &Write) -> Option<(LogId, Fingerprint)> {
        let key = write.once.as_ref().filter(|_| !write.op.assignments().is_empty())?.key.clone();
        let actor = actor.to_owned();
        let read = move |view: &StateView| -> Result<_, StoreError> {
            Ok(model_view(view).receipt(&actor, &key)?.map(|receipt| (receipt.revision, receipt.fingerprint)))
        };
        let view = self.backend.state.view();
        let found = match view.read_in_memory(&read) {
            Some(found) => found,
            None => self.host.offload(Work::Read, move || read(&view)).await,
        };
        // If the store cannot be read, Apply reports that.
        found.ok().flatten()
    }

    /// The write as it was executed with this fingerprint: the leader may have encrypted it. `None` if it is another
    /// request. Fails if this node lacks the keys to tell.
    async fn first_form(
        &self,
        vault: &Arc<Vault>,
        write: &Arc<Write>,
        first: Fingerprint,
    ) -> Result<Option<Arc<Write>>, Unsealed> {
        let Some(sent) = write.once.as_ref().map(|once| once.fingerprint) else { return Ok(None) };
        if sent == first {
            return Ok(Some(write.clone()));
        }
        let keys = match vault.current_keys().await? {
            Keys::Open(keys) if keys.keyed(sent) == first => keys,
            Keys::Locked(master_key) => return Err(Unsealed::Denied(Denial::Locked(master_key))),
            // Without the keyring, the repeat of a write to a secret looks like another write.
            Keys::Unused if vault.lacks_keyring(&self.host, self.backend.state.view(), write).await => {
                return Err(Unsealed::Failed(WriteError::Overloaded));
            }
            Keys::Open(_) | Keys::Unused => return Ok(None),
        };
        let vault = vault.clone();
        let write = write.clone();
        let bytes = write.op.value_bytes();
        let seal = move || {
            let mut write = Arc::unwrap_or_clone(write);
            // Only the response to a single value repeats it.
            let is_repeated = matches!(write.op, Op::Set { .. });
            vault.seal_write(&keys, &mut write, |_| is_repeated).map(|()| Some(Arc::new(write)))
        };
        self.host.compute(bytes, seal).await.map_err(Unsealed::Denied)
    }

    /// The result of a write that the leader refuses without proposing it.
    pub(super) fn denied(&self, denial: Denial) -> Attempt {
        let revision = self.backend.state.status().applied.unwrap_or_default();
        Attempt::Ended(Ok(Done::Written(Applied { revision, outcome: denial.into() })))
    }
}
