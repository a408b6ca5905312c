//! With a master key, the URL and the signing secrets of a hook are encrypted like secrets.

use std::sync::Arc;

use confman_core::base::RequestId;
use confman_core::model::{Hook, HookSecret, HookUrl, Key, Namespace, Op, Record, SigningSecret};

use crate::features::SubmitError;
use crate::features::secrets::Secrets;
use crate::replica::{Keys, Vault, WriteError};
use crate::routing::locator::Locator;
use crate::secrets::DataKeys;

/// A hook with its credentials as plain text.
#[derive(Clone)]
pub struct OpenHook {
    pub hook: Hook,
    /// The secret before a rotation, while it signs too.
    pub old_secret: Option<HookSecret>,
}

/// Encrypts the credentials of hooks.
pub struct Sealer<'a>(&'a Vault, Arc<DataKeys>);

/// What an encrypted credential is bound to.
fn bound_to(hook: &str) -> (Namespace, Key) {
    Namespace::parse("hook").ok().zip(Key::parse(hook).ok()).expect("the name of a hook is a valid key")
}

impl Sealer<'_> {
    pub fn text(&self, hook: &str, plain: &str) -> String {
        let (namespace, key) = bound_to(hook);
        self.0.seal(&self.1, (&namespace, &key), plain)
    }

    pub fn secret(&self, hook: &str, secret: SigningSecret) -> SigningSecret {
        match secret {
            SigningSecret::Plain(plain) => SigningSecret::Sealed(self.text(hook, &hex::encode(plain.0))),
            sealed => sealed,
        }
    }
}

impl Keys {
    fn open_credential(&self, hook: &str, sealed: &str) -> Result<String, String> {
        let (namespace, key) = bound_to(hook);
        match self {
            Keys::Open(keys) => keys.open((&namespace, &key), sealed).map_err(|_| {
                "the URL or the secret was lost with its master key: set the hook again, and rotate its secret"
                    .to_owned()
            }),
            Keys::Locked(master_key) => Err(format!("the node lacks the master key {master_key}")),
            Keys::Unused => Err("the node cannot read the keyring".to_owned()),
        }
    }

    /// The error says why it cannot be decrypted.
    pub fn hook_url(&self, record: &Record) -> Result<HookUrl, String> {
        let hook: Hook = record.body();
        hook.sealed_url.map_or(Ok(hook.url), |sealed| self.open_credential(&record.id.name, &sealed).map(HookUrl))
    }
}

/// Encrypts and decrypts the credentials of hooks.
pub struct HookCredentials {
    groups: Arc<Locator>,
    secrets: Arc<Secrets>,
}

impl HookCredentials {
    pub(crate) fn new(groups: &Arc<Locator>, secrets: &Arc<Secrets>) -> Arc<HookCredentials> {
        Arc::new(HookCredentials { groups: groups.clone(), secrets: secrets.clone() })
    }

    /// `None` if the credentials stay plain: the cluster has no master key.
    pub async fn hook_sealer(&self, request_id: &RequestId) -> Result<Option<Sealer<'_>>, SubmitError> {
        let is_unused = matches!(
            self.groups.main().vault().current_keys().await.map_err(|_| WriteError::Overloaded)?,
            Keys::Unused
        );
        if is_unused && self.groups.main().vault().master_keys().newest().is_none() {
            return Ok(None);
        }
        Ok(Some(Sealer(self.groups.main().vault(), self.secrets.data_keys(request_id).await?)))
    }

    /// The operation that encrypts the credentials of a hook, if some are plain and need not be.
    pub async fn sealing(&self, record: &Record) -> Option<Op> {
        let name = &record.id.name;
        let hook: Hook = record.body();
        let secrets = hook.signing_secrets();
        if hook.sealed_url.is_some() && secrets.iter().all(|secret| matches!(secret, SigningSecret::Sealed(_))) {
            return None;
        }
        let sealer = self.hook_sealer(&RequestId::from_random(hook.nonce)).await.ok()??;
        let url = hook.sealed_url.unwrap_or_else(|| sealer.text(name, &hook.url.0));
        let secrets = secrets.into_iter().map(|secret| sealer.secret(name, secret)).collect();
        Some(Op::SealHook { hook: name.clone(), revision: record.revision, url, secrets })
    }

    /// The error says why it cannot be decrypted.
    pub async fn open_hook(&self, record: &Record) -> Result<OpenHook, String> {
        let keys = self.groups.main().vault().current_keys().await.unwrap_or(Keys::Unused);
        let hook: Hook = record.body();
        let mut secrets = hook.signing_secrets().into_iter().map(|secret| match secret {
            SigningSecret::Plain(plain) => Ok(plain),
            SigningSecret::Sealed(sealed) => {
                let digits = keys.open_credential(&record.id.name, &sealed)?;
                hex::FromHex::from_hex(digits).map(HookSecret).map_err(|_| "the secret is damaged".to_owned())
            }
        });
        let url = keys.hook_url(record)?;
        let secret = secrets.next().expect("a hook has a secret")?;
        let old_secret =
            secrets.flatten().next().filter(|_| hook.overlap_until > Some(self.groups.host().clock.wall()));
        Ok(OpenHook { hook: Hook { url, secret, ..hook }, old_secret })
    }
}
