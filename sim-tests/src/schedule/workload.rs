//! The clients of a run, and what they draw their requests from.

use std::borrow::Cow;
use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::generate::pick;
use super::{Routine, is_default};
use crate::seed::stream;
use crate::workload::{KINDS, REVIEW_KINDS};

/// The namespaces that the clients use. `a` contains `a/x`, which does not contain `a/xy`. Their slots are 202, 62, 46,
/// 24, 63 and 37, by their first letters.
pub const NAMESPACES: [&str; 12] = ["a/x", "a", "a/xy", "a/x/deep", "b/x", "c/x", "d/x", "b", "c", "d", "e", "f"];

/// Clients whose pauses are at most this long sometimes pause for seconds.
pub const FAST_PAUSE_MS: u64 = 100;

/// In a routine, the options that distract from it are so many times as rare.
const DISTRACTIONS_DIVISOR: u32 = 10;

/// See the module.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Workload {
    pub clients: u64,
    /// The timeout of a request.
    pub patience_ms: u64,
    /// The number of clients that use `confman_client`. They come before those that send their own HTTP requests.
    #[serde(default, skip_serializing_if = "is_default")]
    pub with_library: u64,
    /// The number of additional clients that only watch changes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub watchers: u64,
    /// The longest wait of a watch, if that is not 2 s.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watch_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub applications: Vec<Application>,
    /// So many of the first [`NAMESPACES`].
    pub namespaces: usize,
    /// Per namespace.
    pub keys: u64,
    /// The number of entries that exist before the clients begin.
    #[serde(default, skip_serializing_if = "is_default")]
    pub first_entries: u64,
    /// Whether each of the first namespaces then inherits from the next one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub first_parents: bool,
    /// The maximum length of a value, in bytes.
    pub value_bytes: u64,
    /// The maximum pause of a client between two operations.
    pub pause_ms: u64,
    /// The number of operations of each client after the faults, without pauses.
    #[serde(default, skip_serializing_if = "is_default")]
    pub calm_operations: u64,
    /// Meanwhile, one follower gets its frames up to this much later, so that clients know more than it does.
    #[serde(default, skip_serializing_if = "is_default")]
    pub calm_lag_ms: u64,
    /// The weight of each kind of request.
    pub mix: BTreeMap<String, u32>,
    /// The percentage of the operations that have each option, of those that can have it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub shares: BTreeMap<Share, u32>,
    /// The name of the topic that the routines come from. Only for information.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// If there are any, most operations are their steps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub routines: Vec<Routine>,
    /// Only these operations. `None` draws them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operations: Option<Vec<Operation>>,
}

/// A program that follows its configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Application {
    /// With the live view of the client.
    Live,
    /// With the feed of `confman run` and `confman render`.
    Feed,
    /// With blocking queries.
    Consul,
}

/// An option of operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Share {
    /// The request names what its client has seen.
    Session,
    Linearizable,
    /// It reads at a revision or a time.
    Past,
    IdempotencyKey,
    /// `If-Match`, `If-None-Match`, or the comparisons of a transaction.
    Condition,
    /// It repeats an earlier write, or uses its idempotency key.
    Repeat,
    /// It repeats an earlier read with the ETag of its response.
    Cache,
    /// It has the secret of an API key that a client has created.
    Secret,
    Label,
    /// The value is one of a few, and can have another type than `string`.
    Type,
    /// It has a size at its limit or just beyond it, or another mistake.
    Extreme,
    /// `HEAD` instead of `GET`.
    Head,
    /// It follows the one before at once, at another node, which may still lag.
    Hurry,
    /// It begins at the same moment as those of other clients.
    Together,
    /// It is about a key whose values are all numbers. Change requests use those, except with `SameKeys`.
    Reviewed,
    DryRun,
    /// It writes without the approvals that a policy requires.
    Override,
    /// A draft has `publishAt`, or `confirmWithin`.
    Timer,
    /// The receiver of a hook is down, or fails in another way.
    FailingReceiver,
    /// It reads a namespace with what it inherits.
    Effective,
    /// It says whether its value is a secret.
    Sealed,
    /// It reads secrets without their values.
    Masked,
    /// It is a write of Consul with `cas`.
    Cas,
    /// It is a request of Consul with `flags` or `separator`, or deletes a tree.
    Folders,
    /// A change request or a schema is about the keys that all other requests use.
    SameKeys,
    /// It has a required key, inherited events, or a condition on a policy, a hook or a change request.
    Teams,
    /// A file has any format.
    Format,
    /// It accepts a compressed response.
    Gzip,
    /// After a rare event, it reads what that has touched.
    Look,
    /// A client with the library also uses it for API keys, quotas and reviews.
    Managed,
    /// Another client sends the same write to any node, at the same time.
    Rival,
    /// A draft has stages. So has a policy, less often.
    Rollout,
    /// A policy requires its stages, and a step of a change request tries to skip them.
    Required,
    /// A poll is of one of a few workers, with labels, outcomes, old values and any sequence number.
    Worker,
    /// While a node checks a policy, parents or a draft, another client sets a value that most schemas refuse.
    Race,
    /// A string has references to other entries.
    Reference,
    /// A read replaces references.
    Resolve,
    /// A live view or a feed replaces references.
    ResolvingApplication,
    /// It is about a key that nests, and may collide with others in a file.
    NestedKey,
    /// The value is a document with lists, nulls or duplicate keys.
    Document,
    /// A transaction or a draft accepts duplicate keys.
    Duplicates,
    /// A file is nested or indexed.
    Layout,
    /// A list or a file requires that its namespace exists.
    MustExist,
    /// A new draft or the settings of a namespace are a dry run.
    DraftDryRun,
    /// The entry has the label that keeps it out of promotions.
    NeverPromoted,
    /// A value has no type.
    Untyped,
    /// A plan has a file of JSON, YAML, TOML or variables.
    Import,
    /// A hook has a receiver with a limit on sizes and with unusual responses, or the format of Slack.
    PickyReceiver,
    /// It has a token of the identity provider.
    Token,
    /// A token has other claims than `groups`, or an unusual header.
    Claims,
    /// A token is of the provider of `[[auth.issuers]]`, whose grants take namespaces from claims.
    OtherIssuer,
    /// A watch has a ticket.
    Ticket,
    /// It is a step of a routine, and stays with its entry.
    Routine,
    /// It has the newest string of the API key that belongs to its entry.
    OwnKey,
    /// It has an earlier string of that key.
    OldKey,
    /// The value is 0 or 1, which all schemas and applications accept.
    Small,
    /// A change is published without its stages.
    NoRollout,
    /// A write asks for the default stages of policies.
    Staged,
    /// A poll is of a sidecar that checks nothing. A policy that requires stages accepts such instances.
    Unchecked,
    /// Other clients write its entry, or that of the parent, at the same time.
    Crowd,
    /// A draft is to be published in a moment.
    Scheduled,
    /// A draft also writes to the parent. A new API key has a lower role on the parent than on its own namespace.
    Spanning,
    /// A read of Spring has lists, a named label or Basic authentication. A write is in an `application` namespace.
    SpringForms,
    /// A request of Consul has `raw`, `token`, a comma or a folder in its name, or both `recurse` and `cas`.
    ConsulForms,
    /// A write belongs to one of a few series.
    Series,
}

impl Share {
    /// Whether it would often keep a step of a routine from its effect.
    fn distracts(self) -> bool {
        use Share::*;
        let refuses = [Condition, Secret, Token, Extreme, Teams, Cas, Race, Rival];
        let replaces =
            [Repeat, Cache, Past, Head, Reviewed, NestedKey, DryRun, DraftDryRun, Folders, SpringForms, ConsulForms];
        let alters = [Staged, Override, Timer, Rollout, Required, Sealed, Type, SameKeys, Document, Reference, Untyped];
        refuses.contains(&self) || replaces.contains(&self) || alters.contains(&self)
    }
}

/// An operation of a client. What else it has is drawn from its ID, and from what the clients know by then.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Operation {
    /// It does not depend on other operations.
    pub id: String,
    pub client: u64,
    /// Its earliest time, from the start of the faults on. `None` if it comes when the cluster has recovered from them.
    pub at_ms: Option<u64>,
    /// The rest of that time. With it, a list of the drawn operations has the same run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub and_ns: u64,
    /// The node that receives the request first.
    pub node: u64,
    /// The kind of request.
    #[serde(rename = "do")]
    pub kind: String,
    pub namespace: String,
    pub key: String,
    /// The options that it has in any case, as a step of a routine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<Share>,
}

/// The percentages that a seed chooses from.
const SHARES: [(Share, &[u32]); 17] = [
    (Share::Session, &[0, 30, 90]),
    (Share::Linearizable, &[0, 15, 50]),
    (Share::Past, &[0, 15, 50]),
    (Share::IdempotencyKey, &[0, 20, 60, 100]),
    (Share::Condition, &[0, 20, 60]),
    (Share::Repeat, &[0, 5, 20]),
    (Share::Cache, &[0, 10, 40]),
    (Share::Secret, &[0, 30, 70]),
    (Share::Label, &[0, 20, 60]),
    (Share::Type, &[0, 20, 70]),
    (Share::Extreme, &[0, 0, 2, 5]),
    (Share::Head, &[0, 5]),
    (Share::Hurry, &[0, 30, 75]),
    (Share::Together, &[0, 30, 90]),
    (Share::Look, &[0, 25, 50]),
    (Share::Managed, &[50]),
    (Share::Rival, &[0, 10, 30]),
];

impl Workload {
    pub(super) fn draw(seed: u64) -> Workload {
        let rng = &mut stream(seed, "schedule/workload");
        let mix = KINDS.iter().map(|(kind, weight, _)| ((*kind).to_owned(), weight * pick(rng, &[0, 1, 1, 3])));
        let mut mix = BTreeMap::from_iter(mix.filter(|(_, weight)| *weight > 0));
        mix.entry("set".to_owned()).or_insert(8);
        let shares = SHARES.map(|(share, choices)| (share, *pick(rng, choices)));
        let clients = rng.random_range(2..=8);
        Workload {
            clients,
            patience_ms: *pick(rng, &[1_000, 3_000, 8_000]),
            with_library: rng.random_range(0..=clients) * pick(rng, &[0, 1, 1]) * 2 / 3,
            watchers: *pick(rng, &[0, 1, 2, 3]),
            watch_ms: None,
            applications: Vec::new(),
            namespaces: *pick(rng, &[1, 2, 4, 6]),
            keys: *pick(rng, &[1, 3, 3, 10, 10, 50, 500]),
            first_entries: *pick(rng, &[0, 0, 30, 300]),
            first_parents: false,
            value_bytes: *pick(rng, &[32, 32, 32, 300, 300, 5_000, 40_000]),
            pause_ms: *pick(rng, &[20, 50, 100, 200, 200, 400, 400, 1_000]),
            calm_operations: *pick(rng, &[0, 80, 160]) / clients,
            calm_lag_ms: *pick(rng, &[0, 30]),
            mix,
            shares: shares
                .into_iter()
                .chain([(Share::Untyped, [0, 15, 50][seed as usize % 3])])
                .filter(|(_, percent)| *percent > 0)
                .collect(),
            topic: None,
            routines: Vec::new(),
            operations: None,
        }
    }

    /// What the request of an operation is drawn from.
    pub fn of_operation(&self, operation: &Operation) -> Cow<'_, Workload> {
        if operation.options.is_empty() {
            return Cow::Borrowed(self);
        }
        let mut own = self.clone();
        for (_, percent) in own.shares.iter_mut().filter(|(share, _)| share.distracts()) {
            *percent /= DISTRACTIONS_DIVISOR;
        }
        own.shares.extend(operation.options.iter().map(|option| (*option, 100)));
        Cow::Owned(own)
    }

    /// Whether it has change requests, policies or hooks.
    pub fn has_reviews(&self) -> bool {
        let is_in_routine = |kind| self.routines.iter().any(|routine| routine.has_kind(kind));
        REVIEW_KINDS.iter().any(|(kind, ..)| self.mix.contains_key(*kind) || is_in_routine(kind))
    }

    /// Whether any operation can have this option.
    pub fn uses(&self, option: Share) -> bool {
        self.shares.contains_key(&option)
            || self.routines.iter().any(|routine| routine.has_option(option))
            || self.operations.iter().flatten().any(|operation| operation.options.contains(&option))
    }

    pub fn has_rollouts(&self) -> bool {
        self.shares.contains_key(&Share::Rollout)
    }

    /// Whether a node may have to ask the others for their instances, if only because of a routine.
    pub fn may_collect_reports(&self) -> bool {
        let is_in_routine = |kind| self.routines.iter().any(|routine| routine.has_kind(kind));
        self.uses(Share::Rollout)
            || self.uses(Share::Required)
            || self.mix.contains_key("recent")
            || ["requireStages", "instances", "canaries", "recent"].into_iter().any(is_in_routine)
    }

    /// Whether it has parents or secrets.
    pub fn has_environments(&self) -> bool {
        self.shares.contains_key(&Share::Effective) || self.shares.contains_key(&Share::Sealed)
    }

    /// The weight of the kinds that belong to no feature.
    pub(super) fn basic_weight(&self) -> u32 {
        KINDS.iter().filter_map(|(kind, ..)| self.mix.get(*kind)).sum()
    }

    /// Like [`Workload::has`], but draws nothing if the run lacks the option. So a new option changes no saved run.
    pub fn has_option(&self, share: Share, rng: &mut StdRng) -> bool {
        self.shares.contains_key(&share) && self.has(share, rng)
    }

    /// Draws whether an operation has an option.
    pub fn has(&self, share: Share, rng: &mut StdRng) -> bool {
        rng.random_range(0..100) < self.shares.get(&share).copied().unwrap_or(0)
    }

    /// Makes these kinds of requests most of all.
    pub(super) fn favor(&mut self, kinds: &[(&str, u32)]) {
        self.mix.values_mut().for_each(|weight| *weight = (*weight).min(3));
        self.mix.extend(kinds.iter().map(|(kind, weight)| ((*kind).to_owned(), weight * 10)));
    }

    /// Limits the real time of a run. Clients that would send more requests work in bursts, which overlap as much.
    pub(super) fn limit(&mut self, disturbed_ms: u64, operations_max: u64) {
        let operations_max = operations_max.min(6_000_000 / self.value_bytes.max(1)).max(60);
        let pause_ms = |hurry: u32| self.clients * disturbed_ms * 200 / operations_max / u64::from(100 - hurry);
        let hurry = self.shares.get(&Share::Hurry).copied().unwrap_or(0);
        if self.pause_ms < pause_ms(hurry) {
            self.pause_ms = pause_ms(hurry.max(60)).max(FAST_PAUSE_MS + 1);
            self.shares.extend([(Share::Hurry, hurry.max(60)), (Share::Together, 70)]);
        }
        self.calm_operations = self.calm_operations.min(operations_max / 4 / self.clients);
    }
}
