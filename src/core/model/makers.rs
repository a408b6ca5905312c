//! Who could act with a credential besides its principal, so that one admin does not count as several reviewers.
//!
//! A *maker* of an API key has seen one of its key strings: it has created or rotated the key, or is a maker of the
//! credential that did. A maker of a grant has set it. Two parties to a change are one person under a policy if they
//! share a principal or a maker, unless that one is an admin of the policy.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    ApiKeyName, ApiKeyState, ClusterGrant, Grants, Namespace, Op, Record, Resource, ResourceId, ResourceKind, Role,
    Step, View,
};
use crate::base::{Level, WallTime};

/// The maximum number of makers of a key or a grant.
pub(super) const MAKERS_MAX: usize = 256;

/// A principal, with the rights that it had when it acted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Maker {
    pub principal: String,
    /// Its grants with the role admin. If they are unknown, it counts as an admin on everything.
    pub admin_of: Grants,
}

/// The makers of one API key or grant. Keys and grants from before format level 7 have no such row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Makers(pub Vec<Maker>);

/// An API key or a grant that gives a request roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub grants: Grants,
    pub makers: Vec<Maker>,
}

/// Somebody who has written or approved a change request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Party {
    pub own: Maker,
    pub makers: Vec<Maker>,
    /// Whether it is a person who can sign in. Its makers have chosen it as a reviewer, but cannot act as it.
    pub is_person: bool,
}

/// The parties to a change request, from format level 7 on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Parties {
    pub writers: Vec<Party>,
    pub approvers: Vec<Party>,
}

/// One policy that wants approvals, and one namespace below it.
#[derive(Clone, Copy)]
pub(super) struct Demand<'a> {
    pub prefix: &'a Namespace,
    pub namespace: &'a Namespace,
}

impl Resource for Makers {
    const KIND: ResourceKind =
        ResourceKind { byte: 24, noun: "makers", level: Level::MAKERS, actions: &[], ..ClusterGrant::KIND };
}

impl Makers {
    pub fn id_of_key(name: &ApiKeyName) -> ResourceId {
        ResourceId::of::<Makers>(&format!("key {name}"))
    }

    pub fn id_of_grant(name: &str) -> ResourceId {
        ResourceId::of::<Makers>(&format!("grant {name}"))
    }

    /// Without a row, the state still names the principal that has made a key or a grant at some time. If that was a
    /// key of the cluster, the search goes on there.
    fn read<V: View>(view: &V, id: ResourceId, by: &str, at: WallTime) -> Result<Vec<Maker>, V::Error> {
        let mut makers: Vec<Maker> = Vec::new();
        let mut next = Some((id, by.to_owned(), at));
        while let Some((id, by, at)) = next.take() {
            if let Some(row) = view.resource(id.kind, &id.name)? {
                add(&mut makers, row.body::<Makers>().0);
            } else if makers.len() < MAKERS_MAX && makers.iter().all(|maker| maker.principal != by) {
                let key = ApiKeyName::parse(&by).map_or(Ok(None), |name| view.api_key(&name))?;
                let key = key.filter(|key| key.principal == by && key.created_at <= at);
                makers.push(key.as_ref().map_or_else(|| Maker::unknown(&by), |key| Maker::new(&by, &key.grants)));
                next = key.map(|key| (Makers::id_of_key(&key.name), key.created_by, key.created_at));
            }
        }
        Ok(makers)
    }
}

/// Appends the items that a list lacks.
pub(super) fn add<T: PartialEq>(list: &mut Vec<T>, items: impl IntoIterator<Item = T>) {
    for item in items {
        if !list.contains(&item) {
            list.push(item);
        }
    }
}

impl Maker {
    pub(super) fn new(principal: &str, grants: &Grants) -> Maker {
        let admin_of = Grants::union(grants.iter().filter(|grant| grant.role == Role::Admin).cloned());
        Maker { principal: principal.to_owned(), admin_of }
    }

    fn unknown(principal: &str) -> Maker {
        Maker::new(principal, &Grants::everywhere(Role::Admin))
    }
}

impl Origin {
    /// Reads the state of group 0.
    pub fn of_key<V: View>(view: &V, key: &ApiKeyState) -> Result<Origin, V::Error> {
        let makers = Makers::read(view, Makers::id_of_key(&key.name), &key.created_by, key.created_at)?;
        Ok(Origin { grants: key.grants.clone(), makers })
    }

    /// Reads the state of group 0. `None` if it has no grant with this name.
    pub fn of_grant<V: View>(view: &V, name: &str) -> Result<Option<Origin>, V::Error> {
        let read = |record: Record| {
            let makers = Makers::read(view, Makers::id_of_grant(name), &record.updated_by, record.updated_at)?;
            Ok(Origin { grants: record.body::<ClusterGrant>().grants, makers })
        };
        view.resource(ClusterGrant::KIND.byte, name)?.map(read).transpose()
    }

    /// The makers without whom a request would lack the role on this prefix. `None` is everything.
    pub(super) fn makers_behind(origins: &[Origin], role: Role, prefix: Option<&Namespace>) -> Vec<Maker> {
        let giving: Vec<&Origin> =
            origins.iter().filter(|origin| origin.grants.require(role, prefix).is_ok()).collect();
        let is_behind_all = |maker: &&Maker| {
            giving.iter().all(|origin| origin.makers.iter().any(|other| other.principal == maker.principal))
        };
        giving.iter().flat_map(|origin| &origin.makers).filter(is_behind_all).cloned().collect()
    }
}

impl Op {
    /// Whether apply records who stands behind its actor.
    pub fn has_party(&self) -> bool {
        match self {
            Op::CreateApiKey(_) | Op::RotateApiKey { .. } => true,
            Op::Resource(op) => op.id.kind == ClusterGrant::KIND.byte,
            Op::Review(review) => {
                matches!(review.step, Step::Create(_) | Step::Edit(_) | Step::Approve(_) | Step::Revert)
            }
            _ => false,
        }
    }
}

impl Party {
    /// The principals that stand behind it, and whether the policy binds each of them.
    fn principals(&self, demand: Demand<'_>, with_makers: bool) -> Vec<(&str, bool)> {
        let makers = if with_makers { &self.makers[..] } else { &[] };
        let makers = makers.iter().filter(|maker| maker.admin_of.allow(Role::Admin, demand.namespace));
        let all = [&self.own].into_iter().chain(makers);
        all.map(|maker| (maker.principal.as_str(), !maker.admin_of.allow(Role::Admin, demand.prefix))).collect()
    }
}

/// A principal that is on both lists, and that the policy binds on one of them.
fn shared<'a>(one: &[(&'a str, bool)], other: &[(&str, bool)]) -> Option<&'a str> {
    let is_shared = |(principal, is_bound): &&(&str, bool)| {
        other.iter().any(|(second, is_second_bound)| principal == second && (*is_bound || *is_second_bound))
    };
    one.iter().find(is_shared).map(|(principal, _)| *principal)
}

impl Parties {
    /// Who stands behind both an approver and one of the writers.
    pub(super) fn behind_writer<'a>(
        &self,
        approver: &'a Party,
        writers: &BTreeSet<String>,
        demand: Demand<'_>,
    ) -> Option<&'a str> {
        // Of a writer from before format level 7, only the principal is known.
        let mut behind: Vec<(&str, bool)> = writers.iter().map(|writer| (writer.as_str(), false)).collect();
        behind.extend(self.writers.iter().flat_map(|writer| writer.principals(demand, !writer.is_person)));
        shared(&approver.principals(demand, true), &behind)
    }

    /// Who stands behind both an approver and one of these others.
    pub(super) fn behind_approver<'a>(
        &self,
        approver: &'a Party,
        others: &[&String],
        demand: Demand<'_>,
    ) -> Option<&'a str> {
        let mut behind: Vec<(&str, bool)> = others.iter().map(|other| (other.as_str(), false)).collect();
        let known = others.iter().filter_map(|other| self.approver(other));
        behind.extend(known.flat_map(|other| other.principals(demand, !other.is_person)));
        shared(&approver.principals(demand, !approver.is_person), &behind)
    }

    /// `None` for an approval from before format level 7.
    pub(super) fn approver(&self, principal: &str) -> Option<&Party> {
        self.approvers.iter().find(|party| party.own.principal == principal)
    }
}
