//! The gate of all reads. A protocol gets entries only from a [`Reader`], which it makes from the caller.
//!
//! The reader decides four things:
//!
//! - **Grants.** A read of a namespace requires the role reader on it. A read over many namespaces shows only those.
//! - **Freshness.** Each read meets the [`Wanted`] of its reader.
//! - **Revocation.** A read may see a state in which its key is already revoked, so the reader confirms the credential
//!   after each one. The grants of a key never change: if it is still valid, they covered the state that was read.
//! - **Disclosure.** The entries that it returns have their secrets encrypted. When it lets a protocol decrypt one, it
//!   marks the response as [`Disclosed`].
//!
//! `anywhere` has the reads that work on any node. `routed` has those for a request that was brought to a replica.
//! `instances` has the only read that shows the overlay of a rolling change.

mod anywhere;
mod instances;
mod reach;
mod revision;
mod routed;

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use confman_core::base::GroupId;
use confman_core::model::{Entry, Grants, Key, Missing, Namespace, Role};
use confman_core::wire;
use confman_storage::audit::Recipient;

pub use self::anywhere::{ReadOptions, ResourceFilter};
use super::caller::{Caller, Credentials, Ended, Proof};
use crate::features::Services;
use crate::replica::{ApiHandle, Freshness, Keys, ReadError};
use crate::routing::{Audience, Disclosure, Hidden, Tree, Wanted};

/// See the module. It borrows all that it needs, so making one costs nothing.
#[derive(Clone)]
pub struct Reader<'a> {
    services: &'a Services,
    client: Client<'a>,
    wanted: Cow<'a, Wanted>,
    /// False if the client wants secrets without their values, which needs no right.
    reveal: bool,
    disclosed: &'a Disclosed,
    /// See [`Reader::routed_to`].
    replica: Option<&'a ApiHandle>,
}

/// For whom a reader reads.
#[derive(Clone, Copy)]
pub enum Client<'a> {
    Own(&'a Caller, &'a dyn Credentials),
    /// That of a gateway, which confirms the credential itself.
    Relayed(&'a Audience),
}

/// Whether a response may contain the plain text of a secret, or a credential. No cache may store it then.
#[derive(Debug, Default)]
pub struct Disclosed(AtomicBool);

impl Disclosed {
    pub fn mark(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    pub fn is_marked(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Why a reader returns nothing.
#[derive(Debug)]
pub enum Refusal {
    /// Says which grant is missing.
    Forbidden(String),
    Ended(Ended),
    /// The secret with this key cannot be shown.
    Hidden(Key, Hidden),
    Failed(ReadError),
}

impl From<ReadError> for Refusal {
    fn from(error: ReadError) -> Refusal {
        Refusal::Failed(error)
    }
}

impl<'a> Reader<'a> {
    /// A reader of whatever state it finds, which reveals the secrets that the client may see.
    pub fn new(services: &'a Services, client: Client<'a>, disclosed: &'a Disclosed) -> Reader<'a> {
        Reader { services, client, wanted: Cow::Owned(Wanted::default()), reveal: true, disclosed, replica: None }
    }

    /// With the consistency that a request names, and whether it wants the values of secrets.
    pub fn asked(self, wanted: &'a Wanted, reveal: bool) -> Reader<'a> {
        Reader { wanted: Cow::Borrowed(wanted), reveal, ..self }
    }

    /// A reader for a response without values. It decrypts no secret, and needs no right to one.
    pub fn without_values(&self) -> Reader<'a> {
        Reader { reveal: false, ..self.clone() }
    }

    /// For a request about one namespace, once the replica of its group is new enough.
    pub fn routed_to(self, replica: Option<&'a ApiHandle>) -> Reader<'a> {
        Reader { replica, ..self }
    }

    /// A reader whose reads include all acknowledged writes.
    pub async fn linearizable(&self) -> Result<Reader<'a>, Refusal> {
        let newest = self.wanting(self.wanted.newest());
        if self.services.groups.splits() > 0 && newest.needs_newest_keys() {
            let freshness = Freshness { linearizable: true, timeout: self.wanted.timeout, ..Freshness::default() };
            Box::pin(self.services.main().fresh(&freshness)).await?;
        }
        Ok(newest)
    }

    /// A reader that shows nothing older than this tree.
    pub fn not_before(&self, tree: &Tree) -> Reader<'a> {
        self.wanting(self.services.trees.not_before(tree))
    }

    fn wanting(&self, wanted: Wanted) -> Reader<'a> {
        Reader { wanted: Cow::Owned(wanted), replica: None, ..*self }
    }

    /// Whether group 0 must be current, whichever group is read. Only it knows whether a key or a grant has ended.
    pub fn needs_newest_keys(&self) -> bool {
        self.wanted.linearizable && self.follows_cluster()
    }

    /// What group 0 must have applied before a read of another group.
    pub fn of_main(&self, group: GroupId) -> Freshness<'static> {
        self.wanted.of_main(group, self.follows_cluster())
    }

    fn follows_cluster(&self) -> bool {
        matches!(self.client, Client::Own(caller, _) if caller.follows_cluster())
    }

    /// The roles of the client.
    pub fn grants(&self) -> &'a Arc<Grants> {
        match self.client {
            Client::Own(caller, _) => &caller.grants,
            Client::Relayed(audience) => &audience.rights,
        }
    }

    /// The same, with its rights to secrets.
    pub fn rights(&self) -> &'a Arc<Grants> {
        match self.client {
            Client::Own(caller, _) => &caller.rights,
            Client::Relayed(audience) => &audience.rights,
        }
    }

    /// What the client may see of audit events, and of other hashes.
    pub fn recipient(&self) -> Recipient<'a> {
        Recipient { rights: self.rights(), level: self.services.main().level() }
    }

    /// Fails if the client may not read the namespace. Each read checks that itself: this is for a refusal before a wait.
    pub fn require(&self, namespace: &Namespace) -> Result<(), Refusal> {
        self.require_role(Role::Reader, Some(namespace))
    }

    fn require_role(&self, role: Role, prefix: Option<&Namespace>) -> Result<(), Refusal> {
        self.grants().require(role, prefix).map_err(|Missing(grant)| {
            Refusal::Forbidden(match self.client {
                Client::Own(caller, _) => caller.lacks(grant.role, &grant.to_string()),
                Client::Relayed(_) => format!("requires {grant}"),
            })
        })
    }

    /// The result of a read, unless the credential has ended. An error tells something about the state too.
    fn confirmed<T>(&self, read: Result<T, ReadError>) -> Result<T, Refusal> {
        self.confirm_after_read()?;
        Ok(read?)
    }

    /// Fails if the state that was just read may be newer than the end of the credential.
    pub fn confirm_after_read(&self) -> Result<(), Refusal> {
        // The state does not decide about a key of a file.
        let is_of_file = matches!(self.client, Client::Own(Caller { proof: Proof::KeyInFile { .. }, .. }, _));
        if is_of_file { Ok(()) } else { self.confirm() }
    }

    fn confirm(&self) -> Result<(), Refusal> {
        match self.client {
            Client::Own(caller, credentials) => credentials.confirm(caller).map_err(Refusal::Ended),
            Client::Relayed(_) => Ok(()),
        }
    }

    /// Fails if a watch must send nothing more: this node can no longer serve it, or the credential has ended.
    pub fn may_go_on(&self) -> Result<(), Refusal> {
        self.services.main().may_watch()?;
        self.confirm()
    }

    fn audience(&self) -> Audience {
        match self.client {
            Client::Own(caller, _) => Audience::new(caller.principal.clone(), caller.rights.clone(), self.reveal),
            Client::Relayed(audience) => {
                let mut audience = audience.clone();
                audience.reveal = self.reveal;
                audience
            }
        }
    }

    /// What another node must know to read for the client.
    pub async fn relayed_audience(&self) -> Result<Audience, Refusal> {
        let mut audience = self.audience();
        if let Keys::Locked(master_key) = self.services.main().vault().current_keys().await? {
            audience.locked = Some(master_key);
        }
        Ok(audience)
    }

    /// An entry as the namespace `descendant` shows it, without the value of a secret.
    pub fn masked(entry: Entry, descendant: &Namespace) -> wire::Entry {
        wire::Entry::from(entry).inherited_by(descendant.as_str())
    }

    /// The plain text of a secret. `None` for another entry, and if the client does not want it.
    pub async fn plain(&self, entry: &Entry) -> Result<Option<String>, Refusal> {
        if !entry.content.is_sealed {
            return Ok(None);
        }
        let disclosure = Box::pin(self.services.disclosures.disclosure_of(&self.audience(), entry)).await?;
        let plain = disclosure.plain(entry).map_err(|why| Refusal::Hidden(entry.key.clone(), why))?;
        Ok(plain.inspect(|_| self.disclosed.mark()))
    }

    /// Decrypts the secrets of many entries, on any thread. The headers may be sent before all entries are read, and a
    /// 304 reads none. So the response is marked if it could have a secret.
    pub async fn disclosure(&self) -> Result<Disclosure, Refusal> {
        Ok(self.marked_disclosure().await?)
    }

    async fn marked_disclosure(&self) -> Result<Disclosure, ReadError> {
        let disclosure = self.services.disclosures.disclosure(self.audience()).await?;
        if disclosure.rights().is_some() {
            self.disclosed.mark();
        }
        Ok(disclosure)
    }
}
