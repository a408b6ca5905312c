//! Reads of secrets that fail with the released errors.

use super::{Hidden, ReadError};
use crate::api::{self as latest, Keys, Vault};
use crate::model::{Grants, Namespace};
use crate::released::convert::Convert;
use crate::released::keys::Difference;
use crate::released::model::Entry;
use crate::wire;

/// What one reader may see of secrets.
#[derive(Clone)]
pub struct Disclosure(pub(super) latest::Disclosure);

impl Disclosure {
    /// The rights by which it shows secrets. `None` if it shows none.
    pub fn rights(&self) -> Option<&Grants> {
        self.0.rights()
    }

    /// The plain text of a secret. `None` for another entry, and if the reader does not want it.
    pub fn plain(&self, entry: &Entry) -> Result<Option<String>, Hidden> {
        self.0.plain(&entry.converted()).map_err(Convert::convert)
    }

    /// An entry as a client sees it in the namespace `heir`.
    pub fn show(&self, entry: Entry, heir: &Namespace) -> Result<wire::Entry, Hidden> {
        self.0.show(entry.convert(), heir).map_err(Convert::convert)
    }

    /// Both entries of a difference, each in its namespace. `None` if only their encrypted forms differ.
    pub fn show_both(
        &self,
        difference: Difference,
        (one, other): (&Namespace, &Namespace),
    ) -> Result<Option<[Option<wire::Entry>; 2]>, Hidden> {
        self.0.show_both(difference.convert(), (one, other)).map_err(Convert::convert)
    }
}

impl Keys {
    /// The plain text of a secret, whoever asks.
    pub fn open(&self, entry: &Entry) -> Result<String, Hidden> {
        self.decrypt(&entry.converted()).map_err(Convert::convert)
    }
}

impl Vault {
    /// The keys by the newest state of this node.
    pub async fn keys(&self) -> Result<Keys, ReadError> {
        self.current_keys().await.map_err(Convert::convert)
    }
}
