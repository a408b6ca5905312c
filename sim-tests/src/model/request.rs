//! The requests of the REST API as plain data.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::{LogId, WallTime};
use serde_json::Value;

use super::layouts::Layout;
use super::plans::Wish;
use super::state::Id;

/// An operation with the options that every operation has.
#[derive(Clone, Debug)]
pub struct Request {
    pub op: Op,
    pub credential: Credential,
    /// The ticket of a watch. Then `credential` is the one that has got the ticket.
    pub ticket: Option<String>,
    /// For a token: the earliest and the latest time that its node can have had, at its arrival and at its end.
    pub clocks: Vec<WallTime>,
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
    /// The same for a write.
    pub condition: Condition,
    /// Of the items on a page.
    pub limit: usize,
    pub cursor: Option<String>,
    /// It has a parameter or member that does not exist.
    pub is_misspelt: bool,
    /// `HEAD` instead of `GET`.
    pub is_head: bool,
    pub is_dry_run: bool,
    /// Why it writes without approvals.
    pub override_reason: Option<String>,
    /// It must not skip the default stages of a policy.
    pub uses_default_stages: bool,
    /// The name of its series.
    pub series: Option<String>,
    /// It reads a namespace with what it inherits.
    pub is_effective: bool,
    /// It reads secrets without their values.
    pub is_masked: bool,
    /// It replaces references, or Spring's placeholders.
    pub resolves: bool,
    /// It reads a list or a file only if the namespace exists.
    pub needs_namespace: bool,
    /// It reads a file, and `is_effective` is only the default from level 7 on.
    pub implies_effective: bool,
    /// It reads a file, whose namespace must exist by the default from level 7 on.
    pub implies_namespace: bool,
    /// Its node can have had either level, so it is not known which entries its ETag stands for.
    pub is_in_upgrade: bool,
    /// Its values may have duplicate keys.
    pub takes_duplicates: bool,
    pub layout: Layout,
    /// It is a write of Consul's KV API. Then `op` is a transaction without comparisons, or is about a folder.
    pub consul: Option<Consul>,
}

/// The options of a write of Consul.
#[derive(Clone, Copy, Debug)]
pub struct Consul {
    /// The `ModifyIndex` that the entry must have.
    pub cas: Option<u64>,
    pub flags: u64,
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
    Erase(Name),
    /// An operation without a content deletes its entry.
    Txn {
        compare: Vec<(Name, Option<LogId>)>,
        ops: Vec<(Name, Option<Content>)>,
    },
    SetNamespace {
        path: String,
        /// `None` keeps what the namespace has.
        description: Option<String>,
        owner: Option<String>,
        parents: Option<Vec<String>>,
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
    /// Creates a change request.
    Propose(Draft),
    /// With the id of a change request.
    Step(String, Step),
    SetPolicy {
        path: String,
        /// With all members.
        policy: Value,
        is_forced: bool,
    },
    DeletePolicy(String),
    /// The name, and the hook with all members.
    SetHook(String, Value),
    DeleteHook(String),
    TestHook(String),
    /// With the name of a hook, and the revision of the message.
    SkipMessage(String, Option<LogId>),
    /// With the time for which the old key signs too.
    RotateHook(String, Duration),
    /// The name, and the grant with all members.
    SetGrant(String, Value),
    DeleteGrant(String),
    RotateKeyring {
        is_forced: bool,
    },
    /// Deletes the entries whose names in Consul's KV API begin with this text.
    DeleteTree(String),
    /// Writes a name of Consul's KV API that ends with a slash. It stores nothing.
    Folder {
        has_value: bool,
    },
}

/// What the author of a change request writes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Draft {
    pub reason: String,
    pub compare: Vec<(Name, Option<LogId>)>,
    pub ops: Vec<(Name, Option<Content>)>,
    pub publish_at: Option<String>,
    pub confirm_within: Option<String>,
    /// `None` keeps the stages, and `null` removes them.
    pub rollout: Option<Value>,
    pub min_outcomes: Option<u64>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    Edit(Draft),
    /// With a digest.
    Approve(String),
    Publish(String),
    PublishAtOnce(String),
    /// With the members `rollout` and `stage`.
    Advance(Value),
    Abort(String),
    Confirm,
    Revert,
    /// With a reason.
    Reject(Option<String>),
    Withdraw,
    Comment(String),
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
    /// With the name of its format.
    File(Filter, String),
    History(Name),
    Diff {
        namespace: String,
        from: Moment,
        to: Option<Moment>,
    },
    /// A diff of two namespaces, each at a moment or now.
    Comparison([(String, Option<Moment>); 2]),
    Search(String),
    /// The recent revisions in a namespace and below it. It is empty for all.
    Recent {
        top: String,
        since: Option<WallTime>,
    },
    Plan(Wish),
    /// A read of Consul's KV API.
    Tree(Tree),
    Spring(Spring),
    /// Without a position, it begins now.
    Watch {
        namespace: Option<String>,
        prefix: String,
        from: Vec<LogId>,
    },
    /// Of one namespace, or of all.
    /// With the names and values of its filters.
    Audit(Option<String>, Vec<(&'static str, String)>),
    Namespace(String),
    /// With a prefix, and the related namespaces.
    Namespaces(String, Option<String>),
    Quota(String),
    Quotas,
    Key(String),
    Keys,
    /// What the revocation of an API key would leave behind.
    Leftovers(String),
    /// Who can read or change a namespace.
    Access(String),
    /// The readable names of principals.
    Names,
    /// A change request, a policy, a hook or a grant.
    Resource(Id),
    /// All of one kind. `first` has an empty name. Only change requests have the filters.
    Resources {
        first: Id,
        namespace: Option<String>,
        state: Option<String>,
    },
    /// The values that a policy refuses.
    Violations(String),
    /// Of an instance.
    Poll {
        namespace: String,
        prefix: String,
        is_required: bool,
        takes_delta: bool,
        wait: Option<Duration>,
        report: Value,
    },
    Instances(String),
    /// Of a change request.
    Canaries(String),
    /// Asks for the ticket of a watch.
    Ticket,
}

/// What a client of Consul reads.
#[derive(Clone, Debug, PartialEq)]
pub struct Tree {
    /// A key, or with `is_list` the beginning of keys.
    pub name: String,
    pub is_list: bool,
    /// It wants no values.
    pub is_of_keys: bool,
    /// The body of the response is the value of one key.
    pub is_raw: bool,
    /// Each name ends with the first one after the prefix. Empty if the names are whole.
    pub separator: String,
    /// A blocking query waits for a change after this index.
    pub after: Option<u64>,
    /// Its path has a slash too many, so a node first looks for a key of exactly that name.
    pub has_extra_slash: bool,
    /// Its `wait` is in whole seconds.
    pub waits_like_spring: bool,
}

/// What a client of Spring Cloud Config reads.
#[derive(Clone, Debug, PartialEq)]
pub struct Spring {
    /// The strongest comes first.
    pub named: Vec<Source>,
    /// The strongest comes first. An empty one is the current state.
    pub labels: Vec<Vec<LogId>>,
    /// The list of applications, after their common parent.
    pub applications: String,
    pub profiles: String,
    /// The extension of a file. Empty for the property sources.
    pub format: String,
}

/// A namespace that a path of Spring names.
#[derive(Clone, Debug, PartialEq)]
pub struct Source {
    pub namespace: String,
    /// The name of its property source.
    pub name: String,
    /// It is an `application` namespace, which needs no grant.
    pub is_shared: bool,
}

/// A state of the past.
#[derive(Clone, Debug, PartialEq)]
pub enum Moment {
    /// At most one of each group.
    Revisions(Vec<LogId>),
    Time(WallTime),
}

/// An operation without a content deletes its entry.
pub type Ops = Vec<(Name, Option<Content>)>;

/// Namespace and key.
pub type Name = (String, String);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Content {
    pub value: String,
    pub value_type: String,
    /// Whether it was sent without a type. `value_type` is then `string`.
    pub keeps_type: bool,
    /// `None` leaves the labels of the entry.
    pub labels: Option<BTreeMap<String, String>>,
    /// `None` keeps a secret a secret.
    pub secret: Option<bool>,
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
    /// The right to the plain text of secrets.
    Secrets,
}

/// A role on a namespace and all below it. The empty name is everything.
pub type Grant = (Role, String);

#[derive(Clone, Debug, PartialEq)]
pub enum Credential {
    /// The key in the configuration of the nodes.
    Admin,
    /// Any other text, like a token.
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
        ["reader", "writer", "publisher", "admin", "secrets"][self as usize]
    }

    pub fn includes(self, other: Role) -> bool {
        self == other || self == Role::Admin || (self != Role::Secrets && self > other)
    }
}

impl<Tag: PartialEq> Condition<Tag> {
    /// Whether each of the two headers holds for this ETag.
    pub fn holds(&self, current: Option<&Tag>) -> (bool, bool) {
        let matches = |tags: &Vec<Tag>| current.is_some_and(|current| tags.is_empty() || tags.contains(current));
        (self.one_of.as_ref().is_none_or(matches), !self.none_of.as_ref().is_some_and(matches))
    }
}
