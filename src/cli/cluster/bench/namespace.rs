//! The namespace that a measurement creates for itself, fills, and deletes at the end.

use confman_client::{Client, Error};
use confman_core::base::limits::TXN_OPS_MAX;
use confman_core::wire::{Slug, TxnOp, TxnRequest, ValueType};
use futures_util::stream::{FuturesUnordered, StreamExt};

use super::load::Values;
use super::requests::key;
use crate::Failure;

/// The size of the values in one transaction, in bytes. A single value may be larger.
const TXN_BYTES: usize = 512 << 10;
/// The number of transactions that are sent at once.
const TXNS_AT_ONCE: usize = 4;

/// Somebody else may have set other keys in the namespace. Those are not deleted.
const DELETE_ATTEMPTS_MAX: usize = 3;

pub struct Scratch {
    client: Client,
    pub namespace: String,
    keys: u64,
}

impl Scratch {
    /// Creates the namespace. Fails if it exists.
    pub async fn create(client: Client, namespace: String, keys: u64) -> Result<Scratch, Failure> {
        match client.update_namespace(&namespace, None, "Temporary data of `confman bench`", "confman bench").await {
            Ok(_) => Ok(Scratch { client, namespace, keys }),
            Err(error) if error.slug() == Some(Slug::PreconditionFailed) => {
                Err(Failure::failed(format!("namespace {namespace} exists already")))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Sets all keys to random values.
    pub async fn fill(&self, value_bytes: usize) -> Result<(), Error> {
        let values = Values::new(value_bytes);
        let mut rng = rand::make_rng();
        let set = |key| TxnOp::Set {
            namespace: self.namespace.clone(),
            key,
            value: values.next(&mut rng).to_owned(),
            value_type: ValueType::String,
        };
        self.apply((TXN_BYTES / value_bytes.max(1)).clamp(1, TXN_OPS_MAX), set).await
    }

    /// Deletes all keys and the namespace.
    pub async fn delete(&self) -> Result<(), Error> {
        let mut attempt = 1;
        loop {
            self.apply(TXN_OPS_MAX, |key| TxnOp::Delete { namespace: self.namespace.clone(), key }).await?;
            match self.client.delete_namespace(&self.namespace).await {
                // A write can still be applied after its client has given up.
                Err(error) if error.slug() == Some(Slug::NamespaceNotEmpty) && attempt < DELETE_ATTEMPTS_MAX => {}
                result => return result.map(drop),
            }
            attempt += 1;
        }
    }

    /// Applies one operation to each key, in transactions of this many.
    async fn apply(&self, ops_at_once: usize, mut op: impl FnMut(String) -> TxnOp) -> Result<(), Error> {
        let mut running = FuturesUnordered::new();
        let mut next = 0;
        loop {
            while running.len() < TXNS_AT_ONCE && next < self.keys {
                let end = self.keys.min(next + ops_at_once as u64);
                let ops = (next..end).map(|number| op(key(number))).collect();
                next = end;
                running.push(async { self.client.txn(&TxnRequest { compare: Vec::new(), ops }).await });
            }
            match running.next().await {
                Some(result) => _ = result?,
                None => return Ok(()),
            }
        }
    }
}
