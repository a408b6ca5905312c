//! The erasure of the earlier values of an entry. The model decides on it, and `apply/erase.rs` rewrites the rows.

use serde::{Deserialize, Serialize};

use super::{Key, Namespace, Policy, Resource, ResourceKind, Scope};
use crate::base::Level;

/// The last erasure in a group. Its revision tells each node which of its files may still have erased bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    pub namespace: Namespace,
    pub key: Key,
}

impl Erasure {
    /// The name of its record.
    pub const NAME: &'static str = "last";
}

impl Resource for Erasure {
    const KIND: ResourceKind = ResourceKind {
        byte: 11,
        noun: "erasure",
        scope: Scope::Cluster,
        actions: &["config.erase"],
        level: Level::TEAMS,
        ..Policy::KIND
    };
}
