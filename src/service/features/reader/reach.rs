//! The reads for the warnings that only a node can find.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use confman_core::model::{Grants, Namespace, Role};

use super::{Client, Reader, Refusal};
use crate::rollouts::Followers;
use crate::routing::Audience;

/// Reads all namespaces, and no secret.
static ANY_READER: LazyLock<Audience> =
    LazyLock::new(|| Audience::new(String::new(), Arc::new(Grants::everywhere(Role::Reader)), false));

impl<'a> Reader<'a> {
    /// A reader of all namespaces, whatever the client may read. No response may show what it reads.
    pub fn unrestricted(&self) -> Reader<'a> {
        Reader { client: Client::Relayed(&ANY_READER), reveal: false, replica: None, ..self.clone() }
    }

    /// The running processes of these namespaces.
    pub async fn followers(&self, namespaces: BTreeSet<Namespace>) -> Result<Followers, Refusal> {
        namespaces.iter().try_for_each(|namespace| self.require(namespace))?;
        self.confirmed(Ok(self.services.rollouts.followers(namespaces).await))
    }
}
