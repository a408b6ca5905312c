//! The keys that encrypt secrets, in the form in which the cluster stores them.

use serde::{Deserialize, Serialize};

use super::{Resource, ResourceKind, Role, Scope};
use crate::base::Level;

/// The data keys, encrypted with a master key. Group 0 has it from the first secret on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keyring {
    /// The id of the master key.
    pub master_key: String,
    /// Each rotation adds one.
    pub data_keys: u32,
    pub wrapped: Vec<u8>,
}

impl Keyring {
    /// The name of its record.
    pub const NAME: &'static str = "keyring";
}

impl Resource for Keyring {
    const KIND: ResourceKind = ResourceKind {
        byte: 6,
        noun: "keyring",
        level: Level::ENVIRONMENTS,
        scope: Scope::Cluster,
        read_by: Role::Admin,
        changed_by: Role::Admin,
        count_max: None,
        is_named_by_time: false,
        actions: &["keyring.set", "keyring.delete"],
    };

    fn describe(&self) -> String {
        format!("master key: {}, data keys: {}", self.master_key, self.data_keys)
    }

    /// Of two nodes that create or rotate it at once, the first one wins: secrets may already depend on its data key.
    fn replacing(self, before: Keyring) -> Keyring {
        if self.data_keys == before.data_keys + 1 { self } else { before }
    }
}
