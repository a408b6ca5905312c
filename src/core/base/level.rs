use std::fmt;

use serde::{Deserialize, Serialize};

/// The version of all formats that a cluster uses: what it stores, what its nodes send to each other, which names and
/// limits are valid, and everything else that apply depends on.
///
/// The level is part of the replicated state, so that all nodes change it at the same place in the log. A node that
/// supports a higher level than its cluster keeps writing what the other nodes can read. See `ARCHITECTURE.md`,
/// "Formats".
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Level(pub u16);

impl Level {
    /// The formats of version 0.1.0.
    pub const FIRST: Level = Level(1);
    /// Entries can have labels, and keys can contain more characters. Forwarded writes can have a trace.
    pub const LABELS: Level = Level(2);
    /// API keys can be stored in the cluster.
    pub const API_KEYS: Level = Level(2);
    /// Namespaces can have quotas.
    pub const QUOTAS: Level = Level(2);
    /// Namespaces can be in several Raft groups.
    pub const GROUPS: Level = Level(2);
    /// There can be policies, change requests and hooks.
    pub const REVIEWS: Level = Level(3);
    /// Namespaces can have parents, and entries can be secrets.
    pub const ENVIRONMENTS: Level = Level(3);
    /// Resources can have annexes and conditions, old values can be erased, and approvals count for each namespace.
    pub const TEAMS: Level = Level(4);
    /// Canaries can fail and be replaced, reports can count requests, and policies can require stages. Writes derive
    /// the label `nested.joined`.
    pub const EVIDENCE: Level = Level(5);
    /// A node judges repairs from the history, and each namespace that requires stages has its own canaries. Secrets
    /// return by their revisions, and reports say since when a process fails.
    pub const REPAIRS: Level = Level(6);
    /// The cluster has grants for tokens and the names of people, and API keys can be for backups only.
    pub const CLUSTER_GRANTS: Level = Level(6);
    /// A write can ask for default stages, and a node can object to the instances of a rollout.
    pub const DEFAULT_STAGES: Level = Level(7);
    /// A file for a program has the inherited entries, and requires its namespace.
    pub const WHOLE_FILES: Level = Level(7);
    /// Nodes tell each other the rights of their instances, so that a check can find those that a write would stop.
    pub const FOLLOWERS: Level = Level(7);
    /// A source of Spring cannot be written while it is less protected than a profile that it reaches.
    pub const SPRING_SOURCES: Level = Level(7);
    /// API keys and grants have their makers, whose approvals count once.
    pub const MAKERS: Level = Level(7);
    /// The earlier plain values of a secret, and the hashes that cover them, need the right to secrets.
    pub const PRIVATE_PAST: Level = Level(7);
    /// A value without a type keeps that of its entry, and a new override of an inherited secret is a secret.
    pub const KEPT_KINDS: Level = Level(7);
    /// The writes of one command can share an id, which their audit events carry.
    pub const SERIES: Level = Level(7);
    /// The level of the previous release. Below it, a node votes, replicates and applies, but serves no client.
    pub const OLDEST_SERVED: Level = Level(6);
    /// The highest level that this version supports.
    pub const NEWEST: Level = Level(7);

    /// The version byte of a format whose version byte was `first` at [`Level::FIRST`].
    pub const fn version(self, first: u8) -> u8 {
        first + (self.0 - Level::FIRST.0) as u8
    }
}

impl Default for Level {
    fn default() -> Level {
        Level::FIRST
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}
