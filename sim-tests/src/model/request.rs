//! The requests of the REST API as plain data, and the rules that concern a request alone.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman::base::{LogId, WallTime};
use serde_json::Value;

/// An operation with the options that every operation has.
#[derive(Clone, Debug)]
pub struct Request {
    pub op: Op,
    pub credential: Credential,
    pub idempotency_key: Option<String>,
    /// The versions that it must see, including those of its session.
    pub versions: Vec<LogId>,
    /// Those in its `X-Confman-Session`.
    pub session: Vec<LogId>,
    /// What its client has seen, if the client library keeps the session.
    pub seen: Vec<LogId>,
    pub is_linearizable: bool,
    /// The condition of a read.
    pub tags: Condition<String>,
    /// Of the items on a page.
    pub limit: usize,
    pub cursor: Option<String>,
    /// It has a parameter or member that does not exist.
    pub is_misspelt: bool,
    /// `HEAD` instead of `GET`.
    pub is_head: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Op {
    Write(Write),
    Read(Read),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Write {
    Set(Name, Content, Condition),
    Delete(Name, Condition),
    RollBack(Name, LogId, Condition),
    /// An operation without a content deletes its entry.
    Txn {
        compare: Vec<(Name, Option<LogId>)>,
        ops: Vec<(Name, Option<Content>)>,
    },
    SetNamespace {
        path: String,
        description: String,
        owner: String,
        condition: Condition,
    },
    DeleteNamespace(String, Condition),
    SetQuota {
        path: String,
        entries: Option<u64>,
        bytes: Option<u64>,
    },
    DeleteQuota(String),
    CreateKey {
        name: String,
        principal: Option<String>,
        grants: Vec<Grant>,
        expires_at: Option<String>,
    },
    RotateKey {
        name: String,
        keep_old: Duration,
    },
    RevokeKey(String),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Read {
    Entry {
        name: Name,
        at: Option<Moment>,
        is_raw: bool,
    },
    List {
        filter: Filter,
        fields: Option<String>,
    },
    File(Filter),
    History(Name),
    Diff {
        namespace: String,
        from: Moment,
        to: Option<Moment>,
    },
    /// Without a position, it begins now.
    Watch {
        namespace: Option<String>,
        prefix: String,
        from: Vec<LogId>,
    },
    /// Of one namespace, or of all.
    Audit(Option<String>),
    Namespace(String),
    Namespaces {
        prefix: String,
    },
    Quota(String),
    Quotas,
    Key(String),
    Keys,
}

/// A state of the past.
#[derive(Clone, Debug, PartialEq)]
pub enum Moment {
    /// At most one of each group.
    Revisions(Vec<LogId>),
    Time(WallTime),
}

/// Namespace and key.
pub type Name = (String, String);

#[derive(Clone, Debug, PartialEq)]
pub struct Content {
    pub value: String,
    pub value_type: String,
    /// `None` leaves the labels of the entry.
    pub labels: Option<BTreeMap<String, String>>,
}

/// `If-Match` and `If-None-Match`. An empty list is `*`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Condition<Tag = LogId> {
    pub one_of: Option<Vec<Tag>>,
    pub none_of: Option<Vec<Tag>>,
}

/// Which entries a list or a file has.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Filter {
    pub namespace: String,
    pub prefix: String,
    pub value_type: Option<String>,
    /// Each is `name` or `name:value`.
    pub labels: Vec<String>,
    pub at: Option<Moment>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Reader,
    Writer,
    Publisher,
    Admin,
}

/// A role on a namespace and all below it. The empty name is everything.
pub type Grant = (Role, String);

#[derive(Clone, Debug, PartialEq)]
pub enum Credential {
    /// The key in the configuration of the nodes.
    Admin,
    /// Any other text.
    Secret(String),
}

/// Whether a grant or a quota on `prefix` covers a namespace.
pub fn is_within(namespace: &str, prefix: &str) -> bool {
    prefix.is_empty() || namespace.strip_prefix(prefix).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl Role {
    pub fn parse(name: &str) -> Option<Role> {
        [Role::Reader, Role::Writer, Role::Publisher, Role::Admin].into_iter().find(|role| role.name() == name)
    }

    pub fn name(self) -> &'static str {
        ["reader", "writer", "publisher", "admin"][self as usize]
    }
}

impl<Tag: PartialEq> Condition<Tag> {
    /// Whether each of the two headers holds for this ETag.
    pub fn holds(&self, current: Option<&Tag>) -> (bool, bool) {
        let matches = |tags: &Vec<Tag>| current.is_some_and(|current| tags.is_empty() || tags.contains(current));
        (self.one_of.as_ref().is_none_or(matches), !self.none_of.as_ref().is_some_and(matches))
    }
}

impl Request {
    /// Whether it is well-formed, and within the limits of the API.
    pub fn is_valid(&self) -> bool {
        let takes_key = self.idempotency_key.is_none() || self.op.is_repeatable();
        !self.is_misspelt && (1..=1_000).contains(&self.limit) && takes_key && self.op.is_within_limits()
    }
}

impl Read {
    /// The states of the past that it names.
    pub fn moments(&self) -> Vec<&Moment> {
        match self {
            Read::Entry { at, .. } | Read::List { filter: Filter { at, .. }, .. } | Read::File(Filter { at, .. }) => {
                at.iter().collect()
            }
            Read::Diff { from, to, .. } => [from].into_iter().chain(to).collect(),
            _ => Vec::new(),
        }
    }
}

impl Op {
    pub fn is_write(&self) -> bool {
        matches!(self, Op::Write(_))
    }

    /// Whether it can show several groups.
    pub fn spans_groups(&self) -> bool {
        matches!(self, Op::Read(Read::Audit(_) | Read::Watch { .. } | Read::Namespaces { .. } | Read::Quotas))
    }

    /// The role that it needs on each namespace. `None` is any namespace.
    pub fn needs(&self) -> Vec<(Role, Option<&str>)> {
        use {Read as R, Write as W};
        match self {
            Op::Write(write) => match write {
                W::Set((path, _), ..) | W::Delete((path, _), _) | W::RollBack((path, _), ..) => {
                    vec![(Role::Writer, Some(path))]
                }
                W::SetNamespace { path, .. } | W::DeleteNamespace(path, _) => vec![(Role::Writer, Some(path))],
                W::Txn { compare, ops } => {
                    let compared = compare.iter().map(|((path, _), _)| (Role::Reader, Some(path.as_str())));
                    compared.chain(ops.iter().map(|((path, _), _)| (Role::Writer, Some(path.as_str())))).collect()
                }
                W::SetQuota { path, .. } | W::DeleteQuota(path) => {
                    vec![(Role::Admin, Some(path.rsplit_once('/').map_or("", |(parent, _)| parent)))]
                }
                // Only an admin on everything chooses a principal.
                W::CreateKey { principal: Some(_), .. } => vec![(Role::Admin, Some(""))],
                W::CreateKey { grants, .. } => grants.iter().map(|(_, path)| (Role::Admin, Some(&**path))).collect(),
                W::RotateKey { .. } | W::RevokeKey(_) => vec![(Role::Admin, None)],
            },
            Op::Read(R::Key(_) | R::Keys | R::Audit(None)) => vec![(Role::Admin, None)],
            Op::Read(_) => vec![(Role::Reader, self.namespaces().first().copied())],
        }
    }

    /// The namespaces that it names.
    pub fn namespaces(&self) -> Vec<&str> {
        use {Read as R, Write as W};
        match self {
            Op::Write(W::SetNamespace { path, .. } | W::DeleteNamespace(path, _))
            | Op::Write(W::SetQuota { path, .. } | W::DeleteQuota(path))
            | Op::Read(R::Diff { namespace: path, .. } | R::Watch { namespace: Some(path), .. })
            | Op::Read(R::Audit(Some(path)) | R::Namespace(path) | R::Quota(path)) => vec![path],
            Op::Read(R::List { filter, .. } | R::File(filter)) => vec![&filter.namespace],
            Op::Write(W::CreateKey { grants, .. }) => grants.iter().map(|(_, path)| path.as_str()).collect(),
            _ => self.names().into_iter().map(|(path, _)| path.as_str()).collect(),
        }
    }

    /// The entries that it names.
    pub fn names(&self) -> Vec<&Name> {
        use {Read as R, Write as W};
        match self {
            Op::Write(W::Set(name, ..) | W::Delete(name, _) | W::RollBack(name, ..))
            | Op::Read(R::Entry { name, .. } | R::History(name)) => vec![name],
            Op::Write(W::Txn { compare, ops }) => {
                compare.iter().map(|(name, _)| name).chain(ops.iter().map(|(name, _)| name)).collect()
            }
            _ => Vec::new(),
        }
    }

    fn contents(&self) -> Vec<&Content> {
        match self {
            Op::Write(Write::Set(_, content, _)) => vec![content],
            Op::Write(Write::Txn { ops, .. }) => ops.iter().filter_map(|(_, content)| content.as_ref()).collect(),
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
        let mut labels = self.contents().into_iter().filter_map(|content| content.labels.as_ref());
        self.namespaces().iter().all(is_path)
            && self.names().iter().all(|(_, key)| key.len() <= 512)
            && labels.all(|labels| labels.len() <= 16 && labels.iter().all(is_label))
            && match self {
                Op::Write(Write::Txn { compare, ops }) => !ops.is_empty() && is_set(ops) && is_set(compare),
                Op::Write(Write::SetNamespace { owner, .. }) => !owner.is_empty(),
                Op::Write(Write::SetQuota { entries, bytes, .. }) => entries.or(*bytes).is_some(),
                _ => true,
            }
    }

    pub fn is_too_large(&self) -> bool {
        let Op::Write(Write::SetNamespace { description, owner, .. }) = self else { return false };
        description.len() > 4_096 || owner.len() > 256
    }

    /// Whether each value has its type. Clients draw YAML that is also JSON.
    pub fn has_valid_values(&self) -> bool {
        self.contents().iter().all(|content| {
            match (content.value_type.as_str(), serde_json::from_str::<Value>(&content.value)) {
                ("string", _) | ("number", Ok(Value::Number(_))) | ("boolean", Ok(Value::Bool(_))) => true,
                (value_type, parsed) => ["json", "yaml"].contains(&value_type) && parsed.is_ok(),
            }
        })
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
                | W::Txn { .. }
                | W::SetNamespace { .. }
                | W::DeleteNamespace(..)
        )
    }

    /// The format level that a cluster needs for it.
    pub fn level(&self) -> u8 {
        let is_new = !self.is_repeatable()
            || self.contents().iter().any(|content| content.labels.is_some())
            || self.names().iter().any(|(_, key)| key.contains(['[', ']', '+', ',']) || key.starts_with('/'));
        if is_new && matches!(self, Op::Write(_)) { 2 } else { 1 }
    }
}
