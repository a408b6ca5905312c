//! Who sent a request, whatever its protocol.

use std::sync::Arc;

use confman_core::base::WallTime;
use confman_core::model::{ApiKeyName, Credential, Grants, Role, SecretHash};

use crate::oidc::Session;

/// Who sent a request, and what they may do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The author of what the request changes.
    pub principal: String,
    /// Its roles.
    pub grants: Arc<Grants>,
    /// The same, with its rights to secrets.
    pub rights: Arc<Grants>,
    pub proof: Proof,
    /// When the client certificate expires, if that is what the request came with.
    pub until: Option<WallTime>,
}

/// What a request came with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Proof {
    /// An API key of the configuration file.
    KeyInFile { name: String, sha256: SecretHash },
    /// An API key of the cluster.
    KeyInCluster { name: ApiKeyName, sha256: SecretHash },
    /// A token of the identity provider.
    Token(Session),
}

/// Knows the credentials that are valid now.
pub trait Credentials: Sync {
    /// Fails if the credential has ended since the caller was authenticated.
    fn confirm(&self, caller: &Caller) -> Result<(), Ended>;
}

/// The credential that was revoked, or has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    Key,
    Token,
    /// The token is valid, and grants of the cluster have changed its rights.
    Grants,
    /// The same, and it has no rights left.
    AllGrants,
    Certificate,
}

impl Caller {
    pub fn new(principal: &str, rights: Arc<Grants>, proof: Proof) -> Caller {
        let grants = if rights.secrets().next().is_some() { Arc::new(rights.roles()) } else { rights.clone() };
        Caller { principal: principal.to_owned(), grants, rights, proof, until: None }
    }

    pub fn has_key_in_cluster(&self) -> bool {
        matches!(self.proof, Proof::KeyInCluster { .. })
    }

    /// Whether the state of group 0 decides what it may do.
    pub fn follows_cluster(&self) -> bool {
        self.has_key_in_cluster() || self.has_token_that_follows_cluster()
    }

    pub fn has_token_that_follows_cluster(&self) -> bool {
        matches!(&self.proof, Proof::Token(session) if session.person().follows_cluster())
    }

    pub fn may_take_backups(&self) -> bool {
        self.is_for_backups() || self.grants.require(Role::Admin, None).is_ok()
    }

    fn is_for_backups(&self) -> bool {
        self.rights.is_empty() && !matches!(self.proof, Proof::Token(_))
    }

    /// What apply checks a write against. `None` if this node decides alone.
    pub fn credential(&self) -> Option<Credential> {
        match &self.proof {
            Proof::KeyInFile { .. } => None,
            Proof::KeyInCluster { name, sha256 } => Some(Credential::Key { name: name.clone(), secret: *sha256 }),
            Proof::Token(_) => Some(Credential::Token(Grants::clone(&self.grants))),
        }
    }

    /// Says that a request requires a grant with this role, and what the caller has instead.
    pub fn lacks(&self, role: Role, grant: &str) -> String {
        match &self.proof {
            _ if self.is_for_backups() => format!("requires {grant}: this API key can only download backups"),
            // Configuration files have two roles.
            Proof::KeyInFile { name, .. } => {
                format!("requires role {}: the API key '{name}' has the role reader", Caller::role_in_files(role))
            }
            Proof::KeyInCluster { name, .. } => {
                format!("requires {grant}: the API key '{name}' has {}", self.grants)
            }
            Proof::Token(_) => format!("requires {grant}: the token of {} has {}", self.principal, self.grants),
        }
    }

    /// The role that a key from a configuration file needs.
    pub fn role_in_files(role: Role) -> &'static str {
        if role == Role::Reader { "reader" } else { "admin" }
    }
}
