//! The leader encrypts the plain values that a write would put over own or inherited secrets, before it proposes the write.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::base::limits::BODY_BYTES_MAX;
use confman_core::host::{Host, StoreError};
use confman_core::model::{Denial, Key, Namespace, NewValues, Op, SealedValues, Write, secret_overrides};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;

use crate::replica::vault::{Keys, Vault};
use crate::replica::{ReadError, WriteError};
use crate::secrets::{DataKeys, SECRET_BYTES_MAX};

/// Why a write is not proposed.
pub(crate) enum Unsealed {
    Denied(Denial),
    Failed(WriteError),
}

impl From<ReadError> for Unsealed {
    fn from(_: ReadError) -> Unsealed {
        Unsealed::Failed(WriteError::Overloaded)
    }
}

impl Vault {
    /// The write, with all values encrypted that must be secrets in this view. With `is_asked`, apply has found such a
    /// value, or wants something else checked.
    pub(crate) async fn keep_secrets(
        self: &Arc<Self>,
        host: &Host,
        view: StateView,
        write: &Arc<Write>,
        is_asked: bool,
    ) -> Result<Arc<Write>, Unsealed> {
        if !matches!(write.op, Op::Set { .. } | Op::Txn(_) | Op::Rollback { .. } | Op::Review(_))
            && write.op.written_change().is_none()
        {
            return Ok(write.clone());
        }
        let keys = self.current_keys().await?;
        if matches!(keys, Keys::Unused) && !is_asked {
            return Ok(write.clone());
        }
        if let Keys::Open(keys) = &keys
            && keys.has_losses()
        {
            let read = super::schemas::read_for(host, view.clone(), write, |view, write| {
                NewValues::of(&model_view(view), &write.op)
            });
            let values = Box::pin(read).await.map_err(ReadError::from)?.values;
            if let Some((namespace, key, _)) =
                values.iter().find(|(.., content)| content.is_sealed && keys.has_lost(&content.value))
            {
                let why = format!("this value of {namespace}/-/{key} was lost with its master key. Set a new one");
                return Err(Unsealed::Denied(Denial::Secret(why)));
            }
        }
        let exposed = super::schemas::read_for(host, view, write, exposed).await.map_err(ReadError::from)?;
        let keys = match keys {
            _ if exposed.values.is_empty() => return Ok(write.clone()),
            Keys::Open(keys) => keys,
            Keys::Locked(master_key) => return Err(Unsealed::Denied(Denial::Locked(master_key))),
            // This node has not applied the keyring yet.
            Keys::Unused => return Err(Unsealed::Failed(WriteError::Overloaded)),
        };
        let vault = self.clone();
        let write = write.clone();
        let sealed = host.compute(write.op.value_bytes(), move || {
            let mut write = Write::clone(&write);
            let Some(source) = exposed.source else {
                let names: BTreeSet<_> = exposed.values.into_iter().map(|(of, key, _)| (of, key)).collect();
                vault.seal_write(&keys, &mut write, |name| names.contains(name))?;
                return Ok(write);
            };
            let mut values = BTreeMap::new();
            for (namespace, key, content) in exposed.values {
                let sealed = vault.seal_value(&keys, (&namespace, &key), &content.value)?;
                values.insert((namespace, key), sealed);
            }
            write.clearance.get_or_insert_default().sealed = Some(SealedValues { source, values });
            Ok(write)
        });
        sealed.await.map(Arc::new).map_err(Unsealed::Denied)
    }

    /// Whether a write is to a secret, and this node has not applied any keyring yet.
    pub(crate) async fn lacks_keyring(&self, host: &Host, view: StateView, write: &Arc<Write>) -> bool {
        matches!(self.current_keys().await, Ok(Keys::Unused))
            && super::schemas::read_for(host, view, write, exposed).await.is_ok_and(|found| !found.values.is_empty())
    }

    /// Encrypts the chosen values of a write. Its fingerprint then allows no guessing either.
    pub(crate) fn seal_write(
        &self,
        keys: &DataKeys,
        write: &mut Write,
        is_chosen: impl Fn(&(Namespace, Key)) -> bool,
    ) -> Result<(), Denial> {
        let mut bytes = 0;
        for (namespace, key, content) in write.op.contents_mut() {
            if !content.is_sealed && is_chosen(&(namespace.clone(), key.clone())) {
                content.seal(self.seal_value(keys, (namespace, key), &content.value)?);
            }
            bytes += content.value.len();
        }
        if let Some(once) = &mut write.once {
            once.fingerprint = keys.keyed(once.fingerprint);
        }
        let why = || format!("encrypted, the values have more than {BODY_BYTES_MAX} bytes. Send fewer at once");
        if bytes > BODY_BYTES_MAX { Err(Denial::SecretTooLarge(why())) } else { Ok(()) }
    }

    fn seal_value(&self, keys: &DataKeys, (namespace, key): (&Namespace, &Key), value: &str) -> Result<String, Denial> {
        if value.len() > SECRET_BYTES_MAX {
            let why = format!("{namespace}/-/{key} is a secret, and a secret has at most {SECRET_BYTES_MAX} bytes");
            return Err(Denial::SecretTooLarge(why));
        }
        Ok(self.seal(keys, (namespace, key), value))
    }
}

/// The plain values of a write whose entries are secrets, or are new overrides of secrets.
fn exposed(view: &StateView, write: &Write) -> Result<NewValues, StoreError> {
    let NewValues { values: all, source } = NewValues::of(&model_view(view), &write.op)?;
    let assignments: Vec<_> = all.iter().map(|(namespace, key, content)| (namespace, key, content)).collect();
    let overrides = secret_overrides(&model_view(view), write, &assignments)?;
    let is_concealed = write.op.restores_concealed_value(&model_view(view))?;
    let mut values = Vec::new();
    for (namespace, key, content) in all.into_iter().filter(|(.., content)| !content.is_sealed) {
        let is_secret = view.read_entry(&namespace, &key)?.is_some_and(|entry| entry.content.is_sealed);
        if is_secret || is_concealed || overrides.contains(&(namespace.clone(), key.clone())) {
            values.push((namespace, key, content));
        }
    }
    Ok(NewValues { values, source })
}
