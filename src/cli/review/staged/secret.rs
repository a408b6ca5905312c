//! The repair of a secret. The cluster cannot compare two encryptions, so it needs the revision instead of the value.

use super::unless_required;
use crate::client::{Client, Error, RolledBack};
use crate::wire::{TxnAnswer, TxnOp, TxnOutcome, TxnRequest, TxnResult};

/// Writes a transaction that only gives one secret its previous value. `None` if it is no such repair.
pub(super) async fn repair(client: &Client, txn: &TxnRequest) -> Result<Option<TxnAnswer>, Error> {
    let Some(previous) = restored_revision(client, txn).await else { return Ok(None) };
    let (namespace, key) = txn.ops[0].name();
    // This needs no condition: after another write it is no repair, and the policy refuses it.
    let rolled = unless_required(client.rollback(namespace, key, &previous).await)?;
    let Some(RolledBack::Set(written)) = rolled else { return Ok(None) };
    let result = TxnResult {
        namespace: namespace.to_owned(),
        key: key.to_owned(),
        outcome: if written.created { TxnOutcome::Created } else { TxnOutcome::Set },
        version: Some(written.now.version),
    };
    Ok(Some(TxnAnswer { revision: written.now.revision, results: vec![result] }))
}

/// The previous revision of the secret, if it has exactly what the transaction writes.
async fn restored_revision(client: &Client, txn: &TxnRequest) -> Option<String> {
    let [TxnOp::SetSecret { namespace, key, value, value_type, labels, secret: true }] = &txn.ops[..] else {
        return None;
    };
    let mut history = client.masked().revisions(namespace, key).ok()?;
    let page = history.next_page().await.ok()??;
    let [latest, previous, ..] = &page.items[..] else { return None };
    let current = (!latest.deleted).then_some(&latest.revision);
    if txn.compare.first()?.revision.as_ref() != current {
        return None;
    }
    let old = client.get_at(namespace, key, &previous.revision).await.ok()??;
    let new_labels = labels.as_ref().or(latest.labels.as_ref());
    let has_same_labels = new_labels.into_iter().flatten().eq(previous.labels.iter().flatten());
    let is_same = old.value == *value && old.value_type == *value_type && has_same_labels;
    is_same.then(|| previous.revision.clone())
}
