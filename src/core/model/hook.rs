//! Hooks: receivers that follow the audit log, each with its position in the log of every group.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use super::codec::annexes;
use super::{AuditEvent, Namespace, Record, Registry, Resource, ResourceKind, Role, Scope, key_matches};
use crate::base::{GroupId, Level, LogId, LogIndex, WallTime};

/// The number of attempts that a hook remembers.
const ATTEMPTS_KEPT: usize = 5;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    /// The URL of the receiver. If there is a `sealed_url`, this has only its scheme and host.
    pub url: HookUrl,
    pub filter: EventFilter,
    pub format: HookFormat,
    /// Whether messages contain the values of entries.
    pub has_values: bool,
    /// The secret with which it was created. It is wiped once `secrets` replace it.
    pub secret: HookSecret,
    /// Tells it from an earlier hook with the same name.
    pub nonce: u128,
    /// Everything up to these entries was delivered. A group that is missing is followed from its split on.
    pub positions: BTreeMap<GroupId, LogId>,
    /// Oldest first.
    pub attempts: Vec<Attempt>,
    /// Whether it also gets the events of what its namespaces inherit. In a command, `None` keeps what the hook has.
    #[serde(skip)]
    pub is_effective: Option<bool>,
    /// The encrypted URL.
    #[serde(skip)]
    pub sealed_url: Option<String>,
    /// The secrets since a rotation or an encryption: the current one, and the one before it.
    #[serde(skip)]
    pub secrets: Vec<SigningSecret>,
    /// The time until which the second secret signs too.
    #[serde(skip)]
    pub overlap_until: Option<WallTime>,
}

/// Stored: the order is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SigningSecret {
    Plain(HookSecret),
    Sealed(String),
}

/// A deleted hook that has not told its receiver yet. The revision of this record is that of the deletion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedHook(pub Record);

/// Which events a hook gets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventFilter {
    /// With all namespaces below it, and the policies above it.
    pub namespace: Option<Namespace>,
    /// Patterns like `change.*`. Empty for all actions.
    pub actions: BTreeSet<String>,
}

/// The form of a message. Stored: the order is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HookFormat {
    Json,
    Slack,
}

/// A URL that may be a credential. It is printed as its host.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookUrl(pub String);

/// The key for signatures. Never printed.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookSecret(pub [u8; 32]);

/// One message to a receiver, and its response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub at: WallTime,
    pub revision: LogId,
    /// The status of the response, or why there was none.
    pub result: Result<u16, String>,
}

/// What the leader of a group has delivered and tried since its last report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookProgress {
    pub name: String,
    pub nonce: u128,
    pub group: GroupId,
    pub position: LogId,
    pub attempts: Vec<Attempt>,
}

impl Resource for Hook {
    const KIND: ResourceKind = ResourceKind {
        byte: 5,
        noun: "hook",
        level: Level::REVIEWS,
        scope: Scope::Cluster,
        read_by: Role::Admin,
        changed_by: Role::Admin,
        count_max: Some(256),
        is_named_by_time: false,
        actions: &["hook.set", "hook.delete", "hook.skip", "hook.rotate"],
    };

    annexes!(TEAMS: [is_effective, sealed_url, secrets, overlap_until]);

    fn describe(&self) -> String {
        self.describe_receiver() + &self.describe_options()
    }

    fn audited(&self) -> String {
        let settings = (self.describe_receiver(), &self.filter, self.format);
        serde_json::to_string(&settings).expect("texts always become JSON") + &self.describe_options()
    }

    /// It loses no event, and its receiver needs no new secret.
    fn replacing(self, before: Hook) -> Hook {
        let Hook { secret, nonce, positions, attempts, secrets, overlap_until, .. } = before;
        let is_effective = self.is_effective.or(before.is_effective).filter(|is| *is);
        Hook { secret, nonce, positions, attempts, is_effective, secrets, overlap_until, ..self }
    }

    fn replacing_none(self) -> Hook {
        Hook { is_effective: self.is_effective.filter(|is| *is), ..self }
    }
}

impl Resource for EndedHook {
    const KIND: ResourceKind =
        ResourceKind { byte: 13, noun: "ended hook", level: Level::TEAMS, actions: &[], ..Hook::KIND };
}

impl Hook {
    fn describe_receiver(&self) -> String {
        format!("host: {}, values: {}", self.url, self.has_values)
    }

    /// The optional fields that are set, for the audit log.
    fn describe_options(&self) -> String {
        self.is_effective.map(|is| format!(", effective: {is}")).unwrap_or_default()
    }

    /// The current secret, and then the one before its rotation.
    pub fn signing_secrets(&self) -> Vec<SigningSecret> {
        if self.secrets.is_empty() { vec![SigningSecret::Plain(self.secret)] } else { self.secrets.clone() }
    }

    pub(super) fn set_secrets(&mut self, secrets: Vec<SigningSecret>) {
        self.secrets = secrets;
        self.secret = HookSecret([0; 32]);
    }

    /// Replaces its credentials with their encrypted forms.
    pub fn seal(&mut self, url: String, secrets: Vec<SigningSecret>) {
        let scheme = self.url.0.split(':').next().unwrap_or_default();
        self.url = HookUrl(format!("{scheme}://{}/", self.url));
        self.sealed_url = Some(url);
        self.set_secrets(secrets);
    }

    /// Whether it was last set before a restore. It sends nothing until it is set again.
    pub fn is_paused(record: &Record, restored: Option<LogIndex>) -> bool {
        Some(record.revision.index) <= restored
    }

    pub fn position(&self, group: GroupId) -> LogId {
        self.positions.get(&group).copied().unwrap_or_default()
    }

    /// Whether a group may deliver. The older events of its namespaces are in group 0, and come first.
    pub fn has_reached(&self, group: GroupId, registry: &Registry) -> bool {
        let delivered = self.position(GroupId::MAIN).index;
        group == GroupId::MAIN || registry.groups.get(&group).is_some_and(|it| it.birth.index <= delivered)
    }

    /// The attempts that have failed, and whose messages still wait. Oldest first.
    pub(super) fn failures(&self) -> impl DoubleEndedIterator<Item = &Attempt> {
        self.attempts.iter().filter(|it| !it.is_delivered() && it.revision > self.position(it.revision.group()))
    }

    /// The report of an earlier leader can arrive late.
    pub(super) fn advance(&mut self, progress: &HookProgress) {
        self.positions.insert(progress.group, self.position(progress.group).max(progress.position));
        progress.attempts.iter().for_each(|attempt| attempt.clone().add_to(&mut self.attempts));
    }
}

impl Attempt {
    pub fn is_delivered(&self) -> bool {
        matches!(self.result, Ok(200..300))
    }

    /// Adds it to the last attempts.
    pub fn add_to(self, attempts: &mut Vec<Attempt>) {
        attempts.push(self);
        attempts.drain(..attempts.len().saturating_sub(ATTEMPTS_KEPT));
    }
}

impl EventFilter {
    pub fn matches(&self, event: &AuditEvent) -> bool {
        let is_of_policy = matches!(event.action.as_str(), "policy.set" | "policy.delete");
        let concerns =
            |top: &Namespace| event.namespace.iter().any(|it| it.is_within(top) || (is_of_policy && top.is_within(it)));
        self.namespace.as_ref().is_none_or(concerns) && self.has_action(event.action.as_str())
    }

    pub fn has_action(&self, action: &str) -> bool {
        self.actions.is_empty() || self.actions.iter().any(|pattern| key_matches(pattern, action))
    }
}

impl fmt::Display for HookUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.parse::<http::Uri>().ok().as_ref().and_then(http::Uri::host).unwrap_or_default())
    }
}

impl fmt::Debug for HookUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Debug for HookSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(secret)")
    }
}
