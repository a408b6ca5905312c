//! What one reader may see of secrets. Nothing else turns a stored secret into plain text for a client.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use confman_core::model::{Entry, Grants, Namespace, Role};
use confman_core::wire;
use confman_storage::keys::Difference;
use serde::{Deserialize, Serialize};

use super::locator::Locator;
use crate::replica::ReadError;
use crate::replica::vault::{Keys, Vault};
use crate::secrets::Unopened;

/// Who reads. It is sent between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Audience {
    pub principal: String,
    /// With [`Role::Secrets`].
    pub rights: Arc<Grants>,
    /// False if it wants secrets without their values, which needs no right.
    pub reveal: bool,
    /// The master key that its gateway lacks.
    pub locked: Option<String>,
    #[serde(skip)]
    has_seen: Arc<AtomicBool>,
}

impl Audience {
    pub fn new(principal: String, rights: Arc<Grants>, reveal: bool) -> Audience {
        Audience { principal, rights, reveal, locked: None, has_seen: Arc::default() }
    }

    /// Whether a secret was decrypted for it, or for one of its clones.
    pub fn has_seen_secrets(&self) -> bool {
        self.has_seen.load(Ordering::Relaxed)
    }
}

/// See the module.
#[derive(Clone)]
pub struct Disclosure {
    audience: Audience,
    vault: Arc<Vault>,
    keys: Keys,
}

/// Why a reader does not get a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hidden {
    /// It lacks the right on this namespace.
    Forbidden(Namespace),
    /// The node lacks the master key with this id.
    Locked(String),
    /// Its master key was given up with `confman secrets reset`.
    Lost,
    Failed(ReadError),
}

impl Hidden {
    /// `None` for a secret that a list leaves out.
    pub fn withheld<T>(shown: Result<T, Hidden>) -> Result<Option<T>, ReadError> {
        match shown {
            Err(Hidden::Failed(error)) => Err(error),
            shown => Ok(shown.ok()),
        }
    }
}

/// Makes the [`Disclosure`] of a reader.
pub struct Disclosures {
    groups: Arc<Locator>,
}

impl Disclosures {
    pub(crate) fn new(groups: &Arc<Locator>) -> Arc<Disclosures> {
        Arc::new(Disclosures { groups: groups.clone() })
    }

    pub async fn disclosure(&self, audience: Audience) -> Result<Disclosure, ReadError> {
        let vault = self.groups.main().vault().clone();
        let may_see = audience.reveal && audience.rights.allow_somewhere(Role::Secrets);
        let keys = match audience.locked.clone() {
            Some(master_key) => Keys::Locked(master_key),
            None if may_see => vault.current_keys().await?,
            None => Keys::Unused,
        };
        Ok(Disclosure { audience, vault, keys })
    }

    /// Like [`Disclosures::disclosure`], for a secret that was read. In another group, it can be newer than the keyring here.
    pub async fn disclosure_of(&self, audience: &Audience, secret: &Entry) -> Result<Disclosure, ReadError> {
        let disclosure = self.disclosure(audience.clone()).await?;
        let is_wanted = audience.reveal && audience.rights.allow(Role::Secrets, &secret.namespace);
        // An erased value looks like a secret, and has no key.
        if is_wanted && !secret.content.is_erased() && !disclosure.keys.know(&secret.content) {
            self.groups.main().catch_up().await.map_err(|_| ReadError::NoLeader)?;
            return self.disclosure(audience.clone()).await;
        }
        Ok(disclosure)
    }
}

impl Keys {
    /// The plain text of a secret, whoever asks.
    pub(crate) fn decrypt(&self, Entry { namespace, key, content, .. }: &Entry) -> Result<String, Hidden> {
        match self {
            Keys::Open(_) if let Some(plain) = content.unconcealed() => Ok(plain.to_owned()),
            Keys::Open(keys) if keys.has_lost(&content.value) => Err(Hidden::Lost),
            Keys::Open(keys) => keys.open((namespace, key), &content.value).map_err(|why| match why {
                Unopened::NewerKey => Hidden::Failed(ReadError::Overloaded),
                Unopened::Damaged => {
                    Hidden::Failed(ReadError::Failed(format!("{namespace}/-/{key} cannot be decrypted")))
                }
            }),
            Keys::Locked(master_key) => Err(Hidden::Locked(master_key.clone())),
            Keys::Unused => Err(Hidden::Failed(ReadError::Overloaded)),
        }
    }
}

impl Disclosure {
    /// The rights by which it shows secrets. `None` if it shows none.
    pub fn rights(&self) -> Option<&Grants> {
        matches!(self.keys, Keys::Open(_)).then_some(&self.audience.rights)
    }

    /// The plain text of a secret. `None` for another entry, and if the reader does not want it.
    pub fn plain(&self, entry: &Entry) -> Result<Option<String>, Hidden> {
        if entry.content.is_erased() {
            return Err(Hidden::Failed(ReadError::erased(entry, entry.revision)));
        }
        if !entry.content.is_sealed || !self.audience.reveal {
            return Ok(None);
        }
        let plain = match entry.content.resolved_secret() {
            // The reader has had the right to each secret in it. The namespace of a plain entry requires none.
            Some(text) => text.to_owned(),
            None => self.decrypt(entry)?,
        };
        self.vault.log_read(&self.audience.principal, entry);
        self.audience.has_seen.store(true, Ordering::Relaxed);
        Ok(Some(plain))
    }

    /// Like [`Disclosure::plain`], but an erased value is no error for a reader that wants no values of secrets.
    pub fn plain_if_wanted(&self, entry: &Entry) -> Result<Option<String>, Hidden> {
        if self.audience.reveal { self.plain(entry) } else { Ok(None) }
    }

    fn decrypt(&self, entry: &Entry) -> Result<String, Hidden> {
        if !self.audience.rights.allow(Role::Secrets, &entry.namespace) {
            return Err(Hidden::Forbidden(entry.namespace.clone()));
        }
        let newer = (!self.keys.know(&entry.content)).then(|| self.vault.keys_in_memory()).flatten();
        newer.as_ref().unwrap_or(&self.keys).decrypt(entry)
    }

    /// An entry as a client sees it in the namespace `descendant`.
    pub fn show(&self, entry: Entry, descendant: &Namespace) -> Result<wire::Entry, Hidden> {
        let plain = self.plain_if_wanted(&entry)?;
        Ok(wire::Entry::from(entry).inherited_by(descendant.as_str()).revealed(plain))
    }

    /// Both entries of a difference, each in its namespace. `None` if only their encrypted forms differ.
    pub fn show_both(
        &self,
        Difference { before, after, .. }: Difference,
        (one, other): (&Namespace, &Namespace),
    ) -> Result<Option<[Option<wire::Entry>; 2]>, Hidden> {
        // The last plain value of a secret is shown as a secret too. Yet making it one is a difference.
        let is_concealed =
            |entry: &Option<Entry>| entry.as_ref().is_some_and(|entry| entry.content.unconcealed().is_some());
        let is_stored_alike = is_concealed(&before) == is_concealed(&after);
        let before = before.map(|entry| self.show(entry, one)).transpose()?;
        let after = after.map(|entry| self.show(entry, other)).transpose()?;
        let is_same = before.as_ref().zip(after.as_ref()).is_some_and(|(before, after)| before.has_content_of(after));
        Ok((!is_same || !is_stored_alike).then_some([before, after]))
    }
}
