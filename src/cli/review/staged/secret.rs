//! The repair of a single secret, by a rollback. Unlike a draft, that also works for an old plain value.

use confman_client::{Client, Error, RolledBack};
use confman_core::wire::{Restore, TxnAnswer, TxnOutcome, TxnResult};

use super::unless_required;

/// `None` if the cluster does not take it for a repair.
pub(super) async fn repair(client: &Client, secret: &Restore) -> Result<Option<TxnAnswer>, Error> {
    let Restore { namespace, key, revision, .. } = secret;
    // This needs no condition: after another write it is not a repair, and the policy refuses it.
    let rolled = unless_required(client.rollback(namespace, key, revision).await)?;
    let Some(RolledBack::Set(written)) = rolled else { return Ok(None) };
    let result = TxnResult {
        namespace: namespace.clone(),
        key: key.clone(),
        outcome: if written.created { TxnOutcome::Created } else { TxnOutcome::Set },
        version: Some(written.now.version),
    };
    Ok(Some(TxnAnswer { revision: written.now.revision, results: vec![result] }))
}
