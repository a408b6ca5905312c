//! How new a read must be in each group.

use std::time::Duration;

use confman_core::base::{GroupId, VersionVector};

use crate::replica::Freshness;

/// How new a read must be, in any group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wanted {
    pub versions: VersionVector,
    pub linearizable: bool,
    /// See [`Freshness::timeout`].
    pub timeout: Option<Duration>,
}

impl Wanted {
    /// For a later step of the same read, which names its own time or position.
    pub(crate) fn only_timeout(&self) -> Wanted {
        Wanted { timeout: self.timeout, ..Wanted::default() }
    }

    /// A linearizable read with the same timeout.
    pub(crate) fn newest(&self) -> Wanted {
        Wanted { linearizable: true, ..self.only_timeout() }
    }

    /// The requirements on one group. A client that names only versions of other groups may have written to this one
    /// too, so its read is linearizable.
    pub fn of(&self, group: GroupId) -> Freshness<'static> {
        let min_version = self.versions.get(group);
        let linearizable = self.linearizable || (min_version.is_none() && !self.versions.is_empty());
        Freshness { min_version, linearizable, timeout: self.timeout, ..Freshness::default() }
    }

    /// What a read in another group requires of group 0. That has the routes and the API keys. It also has the versions
    /// from before the split, which a restore may have lost.
    pub fn of_main(&self, group: GroupId, has_cluster_key: bool) -> Freshness<'static> {
        let is_needed = has_cluster_key || self.versions.get(group).is_none();
        Freshness {
            min_version: self.versions.get(GroupId::MAIN).filter(|_| is_needed),
            linearizable: self.linearizable && has_cluster_key,
            timeout: self.timeout,
            ..Freshness::default()
        }
    }
}
