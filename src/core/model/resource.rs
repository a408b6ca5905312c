//! Replicated resources: named records that share one command, one space of rows, one kind of audit event, and one way
//! to follow a split. A new kind implements [`Resource`], and gets a line in `KINDS`.
//!
//! A kind declares its byte, noun, format level, roles, maximum number and audit actions. Its scope says which group has it
//! after a split.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::connections::{Connection, ConnectionCount, RuleSources};
use super::makers::Makers;
use super::repair::RevertMark;
use super::spring::ProfileMark;
use super::{
    Action, CanaryMark, ChangeRequest, ClosedChange, ClusterEvent, ClusterGrant, DescendantPolicies, DescendantRules,
    Digest, EndedHook, Erasure, FailedChange, Grants, Hook, Inheritance, Keyring, Missing, Namespace, Op, OpenChange,
    Policy, PrincipalName, Requester, Role, Routes, View, codec,
};
use crate::base::{GroupId, Level, LogId, WallTime};

/// The byte 9 is taken too, by `codec/operations.rs`.
static KINDS: &[Declared] = &[
    declared::<Policy>(),
    declared::<ChangeRequest>(),
    declared::<OpenChange>(),
    declared::<ClosedChange>(),
    declared::<Hook>(),
    declared::<Keyring>(),
    declared::<Inheritance>(),
    declared::<DescendantPolicies>(),
    declared::<FailedChange>(),
    declared::<Erasure>(),
    declared::<DescendantRules>(),
    declared::<EndedHook>(),
    declared::<CanaryMark>(),
    declared::<RevertMark>(),
    declared::<ClusterEvent>(),
    declared::<Requester>(),
    declared::<Connection>(),
    declared::<ConnectionCount>(),
    declared::<RuleSources>(),
    declared::<ClusterGrant>(),
    declared::<PrincipalName>(),
    declared::<Makers>(),
    declared::<ProfileMark>(),
];

/// The content of a [`Record`]. Its encoding is a stored format.
pub trait Resource: Serialize + DeserializeOwned {
    const KIND: ResourceKind;

    /// What its audit events say in words. Readers of its namespace see it.
    fn describe(&self) -> String {
        String::new()
    }

    /// What the digests in its audit events cover.
    fn audited(&self) -> String {
        self.describe()
    }

    /// What is stored when it replaces another one.
    fn replacing(self, _before: Self) -> Self {
        self
    }

    /// What is stored when it replaces none.
    fn replacing_none(self) -> Self {
        self
    }

    /// The lowest format level whose nodes can read it. `annexes!` implements this function and the next two.
    fn body_level(&self) -> Level {
        Self::KIND.level
    }

    fn write_body(&self, body: &mut Vec<u8>) {
        codec::append(self, body);
    }

    /// Decodes the start of `body`, and leaves the rest there.
    fn read_body(body: &mut &[u8]) -> Option<Self> {
        codec::take(body)
    }
}

/// What a kind of resource declares.
#[derive(Clone, Copy, Debug)]
pub struct ResourceKind {
    /// In rows, commands and audit events. Never reuse one.
    pub byte: u8,
    pub noun: &'static str,
    pub level: Level,
    pub scope: Scope,
    /// The roles on all its namespaces that allow to read it, and to change it.
    pub read_by: Role,
    pub changed_by: Role,
    /// The maximum number in a group, if it has one.
    pub count_max: Option<usize>,
    /// Whether its names begin with a time, and are listed from the newest on.
    pub is_named_by_time: bool,
    /// The actions of its audit events. For [`ResourceOp`], the first two are set and delete. Only append.
    pub actions: &'static [&'static str],
}

/// Which group has a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Group 0. Its namespaces only say who may read and change it.
    Cluster,
    /// That of the namespace which is its name. No split separates the namespaces below it.
    Tree,
    /// That of its namespaces. No split separates them.
    Together,
    /// That of its home.
    Home,
}

/// A stored resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub id: ResourceId,
    /// What it is about. Empty for the whole cluster.
    pub namespaces: BTreeSet<Namespace>,
    /// The command that last changed it.
    pub revision: LogId,
    pub updated_at: WallTime,
    pub updated_by: String,
    /// An encoded [`Resource`].
    pub body: Bytes,
}

/// Names a resource, and says where it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceId {
    /// See [`ResourceKind::byte`].
    pub kind: u8,
    /// Unique within its kind.
    pub name: String,
    /// The namespace with which it moves in a split. `None` in [`Scope::Cluster`].
    pub home: Option<Namespace>,
}

/// Sets or deletes a resource of any kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceOp {
    pub id: ResourceId,
    /// Its namespaces and its body. `None` deletes it.
    pub set: Option<(BTreeSet<Namespace>, Bytes)>,
}

/// The functions of a [`Resource`] for an encoded body. They return `None` if it is invalid.
pub(super) struct Declared {
    pub kind: ResourceKind,
    /// The description and the digest.
    pub audit: fn(&[u8]) -> Option<(String, Digest)>,
    pub replacing: Replacing,
    /// The lowest format level whose nodes can read it.
    level: fn(&[u8]) -> Option<Level>,
}

type Replacing = fn(&[u8], Option<&[u8]>) -> Option<Bytes>;

const fn declared<R: Resource>() -> Declared {
    Declared {
        kind: R::KIND,
        audit: |body| decode::<R>(body).map(|it| (it.describe(), Digest::of(R::KIND.noun, it.audited().as_bytes()))),
        replacing: |new, before| Some(encode(&replacing::<R>(decode(new)?, before.and_then(decode)))),
        level: |body| decode::<R>(body).map(|resource| resource.body_level()),
    }
}

fn replacing<R: Resource>(new: R, before: Option<R>) -> R {
    match before {
        Some(before) => new.replacing(before),
        None => new.replacing_none(),
    }
}

pub(super) fn declaration(kind: u8) -> Option<&'static Declared> {
    KINDS.iter().find(|declared| declared.kind.byte == kind)
}

/// The body of the record of a resource.
pub fn encode(resource: &impl Resource) -> Bytes {
    let mut body = Vec::new();
    resource.write_body(&mut body);
    body.into()
}

pub(super) fn decode<R: Resource>(mut body: &[u8]) -> Option<R> {
    let resource = R::read_body(&mut body)?;
    body.is_empty().then_some(resource)
}

impl ResourceKind {
    /// `None` for an unknown byte.
    pub fn of(byte: u8) -> Option<&'static ResourceKind> {
        declaration(byte).map(|declared| &declared.kind)
    }

    pub fn all() -> impl Iterator<Item = &'static ResourceKind> {
        KINDS.iter().map(|declared| &declared.kind)
    }

    /// One of its actions, by its name.
    pub(super) fn action(&self, name: &str) -> Action {
        let verb = self.actions.iter().position(|action| *action == name).expect("a kind declares all its actions");
        Action::Resource { kind: self.byte, verb: verb as u8 }
    }
}

impl ResourceId {
    /// In [`Scope::Cluster`] or [`Scope::Tree`], where the name says where it is.
    pub fn of<R: Resource>(name: &str) -> ResourceId {
        let home = Namespace::parse(name).ok().filter(|_| R::KIND.scope == Scope::Tree);
        ResourceId { kind: R::KIND.byte, name: name.to_owned(), home }
    }

    pub fn group(&self, routes: &Routes) -> GroupId {
        self.home.as_ref().map_or(GroupId::MAIN, |home| routes.group_of(home))
    }

    pub fn scope(&self) -> Option<Scope> {
        ResourceKind::of(self.kind).map(|kind| kind.scope)
    }

    pub fn noun(&self) -> &'static str {
        ResourceKind::of(self.kind).map_or("resource", |kind| kind.noun)
    }
}

impl Record {
    /// Whether its kind is known, and its body is of that kind. Invalid rows are never read.
    pub fn is_valid(&self) -> bool {
        declaration(self.id.kind).is_some_and(|declared| (declared.level)(&self.body).is_some())
    }

    /// # Panics
    /// If it is of another kind.
    pub fn body<R: Resource>(&self) -> R {
        assert_eq!(self.id.kind, R::KIND.byte, "the record is of another kind");
        R::read_body(&mut &self.body[..]).expect("a record is checked when it is read")
    }

    pub fn is_readable(&self, grants: &Grants) -> bool {
        ResourceKind::of(self.id.kind).is_some_and(|kind| require_all(grants, kind.read_by, &self.namespaces).is_ok())
    }
}

/// Fails if the grants lack the role on one of the namespaces, or without namespaces on everything.
pub(super) fn require_all(grants: &Grants, role: Role, namespaces: &BTreeSet<Namespace>) -> Result<(), Missing> {
    if namespaces.is_empty() {
        return grants.require(role, None);
    }
    namespaces.iter().try_for_each(|namespace| grants.require(role, Some(namespace)))
}

impl Op {
    pub fn set_resource<R: Resource>(name: &str, namespace: Option<Namespace>, resource: &R) -> Op {
        let set = Some((namespace.into_iter().collect(), encode(resource)));
        Op::Resource(Box::new(ResourceOp { id: ResourceId::of::<R>(name), set }))
    }

    pub fn delete_resource<R: Resource>(name: &str) -> Op {
        Op::Resource(Box::new(ResourceOp { id: ResourceId::of::<R>(name), set: None }))
    }
}

impl ResourceOp {
    /// See [`Op::level`].
    pub(super) fn level(&self) -> Level {
        let Some(declared) = declaration(self.id.kind) else { return Level::NEWEST };
        self.set.as_ref().and_then(|(_, body)| (declared.level)(body)).unwrap_or(declared.kind.level)
    }

    /// Apply also checks the namespaces of the resource that it replaces.
    pub(super) fn require(&self, grants: &Grants) -> Result<(), Missing> {
        let role = ResourceKind::of(self.id.kind).map_or(Role::Admin, |kind| kind.changed_by);
        match &self.set {
            Some((namespaces, _)) => require_all(grants, role, namespaces),
            None if grants.allow_somewhere(role) => Ok(()),
            None => grants.require(role, None),
        }
    }
}

/// Why a split to these routes is impossible, if it would cut through a resource.
pub fn obstacle_to_split<V: View>(view: &V, routes: &Routes, group: GroupId) -> Result<Option<String>, V::Error> {
    for kind in ResourceKind::all() {
        let noun = kind.noun;
        match kind.scope {
            Scope::Tree => {
                for above in routes.of(group).prefixes.iter().flat_map(Namespace::with_parents) {
                    if routes.groups_under(&above).len() > 1 && view.resource(kind.byte, above.as_str())?.is_some() {
                        return Ok(Some(format!(
                            "the {noun} of {above} would cover two groups: take all of {above}, or delete the {noun}"
                        )));
                    }
                }
            }
            Scope::Together => {
                let is_cut = |record: &Record| {
                    record.namespaces.iter().any(|namespace| routes.group_of(namespace) != record.id.group(routes))
                };
                if let Some(Record { id, .. }) = view.resources(kind.byte, usize::MAX)?.into_iter().find(is_cut) {
                    let advice = "take all its namespaces, or end it first";
                    return Ok(Some(format!("the {noun} {} would cover two groups: {advice}", id.name)));
                }
            }
            Scope::Cluster | Scope::Home => {}
        }
    }
    Ok(None)
}
