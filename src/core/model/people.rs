//! What the cluster stores about the holders of tokens: grants for the values of their claims, and their names.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Grants, Op, Resource, ResourceId, ResourceKind, ResourceOp, Role, Scope, resource};
use crate::base::{Level, WallTime};

/// Grants for all tokens of an issuer that have a value in a claim.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterGrant {
    pub holders: ClaimValue,
    pub grants: Grants,
    /// The log time from which on it gives nothing.
    pub expires_at: Option<WallTime>,
}

/// One value of a claim in the tokens of an issuer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClaimValue {
    /// The name that the issuer has in the configuration files.
    pub issuer: String,
    pub claim: String,
    pub value: String,
}

/// The name in the token with which a principal has last written. It is only text, and decides nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrincipalName(pub String);

impl Resource for ClusterGrant {
    const KIND: ResourceKind = ResourceKind {
        byte: 21,
        noun: "grant",
        level: Level::CLUSTER_GRANTS,
        scope: Scope::Cluster,
        read_by: Role::Admin,
        changed_by: Role::Admin,
        count_max: None,
        is_named_by_time: false,
        actions: &["grant.set", "grant.delete"],
    };

    fn describe(&self) -> String {
        let until = self.expires_at.map(|time| format!(", until {time}")).unwrap_or_default();
        format!("{}: {}{until}", self.holders, self.grants)
    }
}

impl Resource for PrincipalName {
    const KIND: ResourceKind = ResourceKind { byte: 22, noun: "name", actions: &[], ..ClusterGrant::KIND };
}

impl ClusterGrant {
    /// The command that stores it. Only an admin of all its prefixes may send that, or change it later.
    pub fn set(&self, name: &str) -> Op {
        let prefixes: Option<BTreeSet<_>> = self.grants.iter().map(|grant| grant.prefix.clone()).collect();
        let set = Some((prefixes.unwrap_or_default(), resource::encode(self)));
        Op::Resource(Box::new(ResourceOp { id: ResourceId::of::<ClusterGrant>(name), set }))
    }

    pub fn has_expired(&self, now: WallTime) -> bool {
        self.expires_at.is_some_and(|end| end <= now)
    }
}

impl fmt::Display for ClaimValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={} of {}", self.claim, self.value, self.issuer)
    }
}
