//! The rules that concern a request alone: its limits, the roles that it needs, and what it names.

use std::collections::BTreeSet;

use confman_core::base::LogId;
use serde_json::Value;

use super::grants;
use super::layouts::has_duplicate_keys;
use super::request::{Content, Draft, Filter, Moment, Name, Op, Read, Request, Role, Step, Write};
use super::state::{Id, text};

type Txn<'a> = (&'a [(Name, Option<LogId>)], &'a [(Name, Option<Content>)]);

impl Request {
    /// Whether it is well-formed, and within the limits of the API.
    pub fn is_valid(&self) -> bool {
        let takes_key = self.idempotency_key.is_none() || self.op.is_repeatable();
        let has_options = match &self.op {
            Op::Read(Read::File(_, format)) => self.layout.suits(format),
            Op::Write(Write::DeleteTree(_)) => self.consul.is_none_or(|consul| consul.cas.is_none()),
            _ => true,
        };
        !self.is_misspelt && (1..=1_000).contains(&self.limit) && takes_key && has_options && self.op.is_within_limits()
    }

    /// Whether each value has its type, and duplicate keys only if the request accepts them.
    pub fn has_valid_values(&self) -> bool {
        self.op.contents().iter().all(|it| it.has_its_type() && (self.takes_duplicates || !it.has_duplicate_keys()))
    }
}

impl Content {
    /// Clients draw YAML that is also JSON.
    pub fn has_its_type(&self) -> bool {
        match (self.value_type.as_str(), serde_json::from_str::<Value>(&self.value)) {
            ("string", _) | ("number", Ok(Value::Number(_))) | ("boolean", Ok(Value::Bool(_))) => true,
            // A plan keeps the type of an entry, and the values of clients are plain scalars.
            ("yaml", _) if self.value.contains('|') => true,
            (value_type, parsed) => ["json", "yaml"].contains(&value_type) && parsed.is_ok(),
        }
    }

    pub fn has_duplicate_keys(&self) -> bool {
        self.value_type != "string" && has_duplicate_keys(&self.value)
    }
}

impl Read {
    /// The states of the past that it names.
    pub fn moments(&self) -> Vec<&Moment> {
        match self {
            Read::Entry { at, .. }
            | Read::List { filter: Filter { at, .. }, .. }
            | Read::File(Filter { at, .. }, _) => at.iter().collect(),
            Read::Plan(wish) => wish.moment().into_iter().collect(),
            Read::Diff { from, to, .. } => [from].into_iter().chain(to).collect(),
            _ => Vec::new(),
        }
    }
}

impl Op {
    pub fn is_write(&self) -> bool {
        matches!(self, Op::Write(_))
    }

    pub fn is_of_instances(&self) -> bool {
        matches!(self, Op::Read(Read::Poll { .. } | Read::Instances(_) | Read::Canaries(_)))
    }

    /// Whether it can show several groups.
    pub fn spans_groups(&self) -> bool {
        use Read as R;
        let Op::Read(read) = self else { return false };
        match read {
            R::Resource(id) | R::Resources { first: id, .. } => !matches!(id, Id::Hook(_) | Id::Grant(_)),
            R::Recent { .. } => true,
            _ => {
                matches!(read, R::Audit(..) | R::Watch { .. } | R::Namespaces(..) | R::Quotas | R::Violations(_))
                    || matches!(read, R::Search(_) | R::Comparison(_) | R::Leftovers(_) | R::Canaries(_) | R::Plan(_))
            }
        }
    }

    /// The role that it needs on each namespace. `None` is any namespace.
    pub fn needs(&self) -> Vec<(Role, Option<&str>)> {
        use {Read as R, Write as W};
        match self {
            Op::Write(write) => match write {
                W::Set((path, _), ..) | W::Delete((path, _), _) | W::RollBack((path, _), ..) => {
                    vec![(Role::Writer, Some(path))]
                }
                W::Erase((path, _)) => vec![(Role::Admin, Some(path))],
                W::SetNamespace { path, .. } | W::DeleteNamespace(path, _) => vec![(Role::Writer, Some(path))],
                W::Txn { compare, ops }
                | W::Propose(Draft { compare, ops, .. })
                | W::Step(_, Step::Edit(Draft { compare, ops, .. })) => {
                    let compared = compare.iter().map(|((path, _), _)| (Role::Reader, Some(path.as_str())));
                    compared.chain(ops.iter().map(|((path, _), _)| (Role::Writer, Some(path.as_str())))).collect()
                }
                W::SetQuota { path, .. } | W::DeleteQuota(path) => {
                    vec![(Role::Admin, Some(path.rsplit_once('/').map_or("", |(parent, _)| parent)))]
                }
                // Only an admin on everything chooses a principal.
                W::CreateKey { principal: Some(_), .. } => vec![(Role::Admin, Some(""))],
                W::CreateKey { grants, .. } => grants.iter().map(|(_, path)| (Role::Admin, Some(&**path))).collect(),
                W::RotateKey { .. } | W::RevokeKey(_) | W::DeleteHook(_) | W::TestHook(_) => vec![(Role::Admin, None)],
                W::SkipMessage(..) | W::RotateHook(..) | W::DeleteGrant(_) => vec![(Role::Admin, None)],
                W::SetGrant(_, grant) => vec![(Role::Admin, Some(grants::prefix(grant)))],
                W::Step(_, Step::Approve(_) | Step::Advance(_)) => vec![(Role::Publisher, None)],
                W::Step(..) | W::DeleteTree(_) | W::Folder { .. } => vec![(Role::Writer, None)],
                W::SetPolicy { path, .. } | W::DeletePolicy(path) => vec![(Role::Admin, Some(path))],
                W::SetHook(_, hook) => vec![(Role::Admin, Some(text(&hook["namespace"])))],
                W::RotateKeyring { .. } => vec![(Role::Admin, Some(""))],
            },
            Op::Read(R::Key(_) | R::Keys | R::Leftovers(_) | R::Audit(None, _)) => vec![(Role::Admin, None)],
            Op::Read(R::Resource(Id::Hook(_)) | R::Resources { first: Id::Hook(_), .. }) => vec![(Role::Admin, None)],
            Op::Read(R::Resource(Id::Grant(_)) | R::Resources { first: Id::Grant(_), .. }) => vec![(Role::Admin, None)],
            Op::Read(R::Access(path)) => vec![(Role::Admin, Some(path))],
            Op::Read(R::Resources { .. }) => vec![(Role::Reader, None)],
            Op::Read(R::Comparison(sides)) => sides.iter().map(|(path, _)| (Role::Reader, Some(&**path))).collect(),
            Op::Read(R::Spring(it)) => it.own_namespaces().map(|path| (Role::Reader, Some(path))).collect(),
            Op::Read(R::Plan(wish)) if wish.reverted().is_none() => {
                wish.namespaces().into_iter().map(|path| (Role::Reader, Some(path))).collect()
            }
            Op::Read(_) => vec![(Role::Reader, self.namespaces().first().copied())],
        }
    }

    /// The namespaces that it names.
    pub fn namespaces(&self) -> Vec<&str> {
        use {Read as R, Write as W};
        match self {
            Op::Write(W::SetNamespace { path, parents, .. }) => {
                [path].into_iter().chain(parents.iter().flatten()).map(String::as_str).collect()
            }
            Op::Write(W::DeleteNamespace(path, _))
            | Op::Write(W::SetQuota { path, .. } | W::DeleteQuota(path))
            | Op::Write(W::SetPolicy { path, .. } | W::DeletePolicy(path))
            | Op::Read(
                R::Resource(Id::Policy(path)) | R::Violations(path) | R::Resources { namespace: Some(path), .. },
            )
            | Op::Read(R::Diff { namespace: path, .. } | R::Watch { namespace: Some(path), .. })
            | Op::Read(R::Poll { namespace: path, .. } | R::Instances(path))
            | Op::Read(R::Audit(Some(path), _) | R::Namespace(path) | R::Quota(path)) => vec![path],
            Op::Read(R::List { filter, .. } | R::File(filter, _)) => vec![&filter.namespace],
            Op::Read(R::Plan(wish)) => wish.namespaces(),
            Op::Read(R::Spring(spring)) => spring.own_namespaces().collect(),
            Op::Read(R::Comparison([(one, _), (other, _)])) => vec![other, one],
            Op::Write(W::CreateKey { grants, .. }) => grants.iter().map(|(_, path)| path.as_str()).collect(),
            Op::Write(W::SetHook(_, hook)) => hook["namespace"].as_str().into_iter().collect(),
            _ => self.names().into_iter().map(|(path, _)| path.as_str()).collect(),
        }
    }

    /// The entries that it names.
    pub fn names(&self) -> Vec<&Name> {
        use {Read as R, Write as W};
        match self {
            Op::Write(W::Set(name, ..) | W::Delete(name, _) | W::RollBack(name, ..) | W::Erase(name))
            | Op::Read(R::Entry { name, .. } | R::History(name)) => vec![name],
            _ if let Some((compare, ops)) = self.txn() => {
                compare.iter().map(|(name, _)| name).chain(ops.iter().map(|(name, _)| name)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// The comparisons and operations of a transaction or a draft.
    pub fn txn(&self) -> Option<Txn<'_>> {
        match self {
            Op::Write(Write::Txn { compare, ops } | Write::Propose(Draft { compare, ops, .. }))
            | Op::Write(Write::Step(_, Step::Edit(Draft { compare, ops, .. }))) => Some((compare, ops)),
            _ => None,
        }
    }

    pub(super) fn contents(&self) -> Vec<&Content> {
        match self {
            Op::Write(Write::Set(_, content, _)) => vec![content],
            _ if let Some((_, ops)) = self.txn() => ops.iter().filter_map(|(_, content)| content.as_ref()).collect(),
            _ => Vec::new(),
        }
    }

    /// Clients draw only valid characters.
    fn is_within_limits(&self) -> bool {
        fn is_set<T>(items: &[(Name, T)]) -> bool {
            items.len() <= 512 && BTreeSet::from_iter(items.iter().map(|(name, _)| name)).len() == items.len()
        }
        let is_path = |path: &&str| path.split('/').count() <= 8 && path.split('/').all(|part| part.len() <= 64);
        let is_label = |(name, value): (&String, &String)| name.len() <= 64 && value.len() <= 128;
        let contents = if let Op::Read(Read::Plan(wish)) = self { wish.contents() } else { self.contents() };
        let mut labels = contents.into_iter().filter_map(|content| content.labels.as_ref());
        self.namespaces().iter().all(is_path)
            && self.names().iter().all(|(_, key)| key.len() <= 512)
            && labels.all(|labels| labels.len() <= 16 && labels.iter().all(is_label))
            && match self {
                _ if let Some((compare, ops)) = self.txn() => !ops.is_empty() && is_set(ops) && is_set(compare),
                Op::Write(Write::SetNamespace { owner, .. }) => owner.as_deref() != Some(""),
                Op::Read(Read::Plan(wish)) => wish.is_valid(),
                Op::Write(Write::Folder { has_value }) => !has_value,
                Op::Read(Read::Recent { top, .. } | Read::Access(top)) => is_path(&top.as_str()),
                Op::Write(Write::SetGrant(_, grant)) => is_path(&grants::prefix(grant)),
                Op::Read(Read::Search(text)) => (1..=256).contains(&text.len()),
                Op::Write(Write::SetQuota { entries, bytes, .. }) => entries.or(*bytes).is_some(),
                _ => true,
            }
    }

    pub fn is_too_large(&self) -> bool {
        let Op::Write(Write::SetNamespace { description, owner, .. }) = self else { return false };
        description.as_ref().is_some_and(|it| it.len() > 4_096) || owner.as_ref().is_some_and(|it| it.len() > 256)
    }

    /// Whether it takes an idempotency key.
    pub fn is_repeatable(&self) -> bool {
        use Write as W;
        let Op::Write(write) = self else { return false };
        matches!(
            write,
            W::Set(..)
                | W::Delete(..)
                | W::RollBack(..)
                | W::Erase(_)
                | W::Txn { .. }
                | W::SetNamespace { .. }
                | W::DeleteNamespace(..)
                | W::Propose(_)
                | W::Step(..)
        )
    }
}
