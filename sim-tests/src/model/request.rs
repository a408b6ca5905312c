//! The requests of the REST API as plain data, and the rules that concern a request alone.

use std::collections::{BTreeMap, BTreeSet};

use confman::base::LogId;
use serde_json::Value;

/// An operation with the options that every operation has.
#[derive(Clone, Debug)]
pub struct Request {
    /// Its `X-Request-ID`.
    pub id: String,
    pub op: Op,
    pub credential: Credential,
    pub idempotency_key: Option<String>,
    pub freshness: Freshness,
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
    },
    RotateKey {
        name: String,
        keeps_old: bool,
    },
    RevokeKey(String),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Read {
    Entry {
        name: Name,
        at: Option<LogId>,
        condition: Condition,
    },
    Raw(Name),
    List {
        filter: Filter,
        fields: Option<&'static str>,
    },
    File(Filter),
    History(Name),
    Diff {
        namespace: String,
        from: LogId,
        to: Option<LogId>,
    },
    /// A long poll that does not wait.
    Watch {
        namespace: Option<String>,
        prefix: String,
        from: LogId,
    },
    Audit(String),
    Namespace(String, Condition),
    Namespaces {
        prefix: String,
    },
    Quota(String),
    Quotas,
    Key(String),
    Keys,
}

/// Namespace and key.
pub type Name = (String, String);

#[derive(Clone, Debug, PartialEq)]
pub struct Content {
    pub value: String,
    pub value_type: &'static str,
    /// `None` leaves the labels of the entry.
    pub labels: Option<BTreeMap<String, String>>,
}

/// `If-Match` and `If-None-Match`. An empty list is `*`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Condition {
    pub one_of: Option<Vec<LogId>>,
    pub none_of: Option<Vec<LogId>>,
}

/// Which entries a list or a file has.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Filter {
    pub namespace: String,
    pub prefix: String,
    pub value_type: Option<&'static str>,
    /// Each is `name` or `name:value`.
    pub labels: Vec<&'static str>,
    pub at: Option<LogId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Reader,
    Writer,
    Publisher,
    Admin,
}

/// A role on a namespace and all below it.
pub type Grant = (Role, String);

#[derive(Clone, Debug, PartialEq)]
pub enum Credential {
    /// The key in the configuration of the nodes.
    Admin,
    /// Any other text.
    Secret(String),
}

/// Which states a read may show.
#[derive(Clone, Debug, PartialEq)]
pub enum Freshness {
    Eventual,
    /// At least this version, which is that of the last write.
    Version(LogId),
    /// At least this `X-Confman-Session`, which is that of the last write.
    Session(String),
    Linearizable,
}

/// Whether a grant or a quota on `prefix` covers a namespace.
pub fn is_within(namespace: &str, prefix: &str) -> bool {
    namespace.strip_prefix(prefix).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl Role {
    pub fn name(self) -> &'static str {
        ["reader", "writer", "publisher", "admin"][self as usize]
    }
}

impl Condition {
    /// Whether each of the two headers holds for this ETag.
    pub fn holds(&self, current: Option<LogId>) -> (bool, bool) {
        let matches = |tags: &Vec<LogId>| current.is_some_and(|current| tags.is_empty() || tags.contains(&current));
        (self.one_of.as_ref().is_none_or(matches), !self.none_of.as_ref().is_some_and(matches))
    }
}

impl Op {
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
            Op::Read(R::Key(_) | R::Keys) => vec![(Role::Admin, None)],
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
            | Op::Read(R::Audit(path) | R::Namespace(path, _) | R::Quota(path)) => vec![path],
            Op::Read(R::List { filter, .. } | R::File(filter)) => vec![&filter.namespace],
            Op::Write(W::CreateKey { grants, .. }) => grants.iter().map(|(_, path)| path.as_str()).collect(),
            _ => self.names().into_iter().map(|(path, _)| path.as_str()).collect(),
        }
    }

    /// The entries that it names.
    fn names(&self) -> Vec<&Name> {
        use {Read as R, Write as W};
        match self {
            Op::Write(W::Set(name, ..) | W::Delete(name, _) | W::RollBack(name, ..))
            | Op::Read(R::Entry { name, .. } | R::Raw(name) | R::History(name)) => vec![name],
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

    /// Whether it is within the limits of the API. Clients draw only valid characters.
    pub fn is_within_limits(&self) -> bool {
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
        matches!(self, Op::Write(Write::SetNamespace { description, owner, .. }) if description.len() > 4_096 || owner.len() > 256)
    }

    /// Whether each value has its type. Clients draw YAML that is also JSON.
    pub fn has_valid_values(&self) -> bool {
        self.contents().iter().all(|content| {
            match (content.value_type, serde_json::from_str::<Value>(&content.value)) {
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
