//! The plain past of a secret, and the hashes that cover it. From format level 7 on, both need the right to secrets.
//!
//! Source: "The past of a secret" in the guide on environments.

use confman_core::base::{GroupId, Level, LogId};
use serde_json::Value;

use super::Expected;
use super::access::Caller;
use super::audit::Audit;
use super::environments::is_secret;
use super::erasure::{Applied, Erased};
use super::logs::{Does, Logged, Logs};
use super::pattern::{any, optional};
use super::reads::Reading;
use super::request::{Content, Name, Role};
use super::reviews::changes::is_in;
use super::reviews::items;
use super::state::{Change, Cut, Id, State, revision, text};
use super::writes::Writing;

const WITHHELD: &str = "withheld";

/// What the model knows about the state that a node has read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Known {
    No,
    Maybe,
    Yes,
}

impl Known {
    /// `is_shown` says what the response has.
    pub fn or_else(self, is_shown: impl FnOnce() -> bool) -> bool {
        self == Known::Yes || (self == Known::Maybe && is_shown())
    }
}

fn name_of(entry: &Value) -> Name {
    (text(&entry["namespace"]).to_owned(), text(&entry["key"]).to_owned())
}

impl Logs {
    /// The entry with which group 0 has reached a level.
    fn raise(&self, least: Level) -> Option<&(LogId, Logged)> {
        let raises = |logged: &Logged| matches!(logged.does, Does::RaiseLevel(level) if level >= least);
        self.entries.get(&GroupId::MAIN)?.iter().find(|(_, logged)| raises(logged))
    }
}

impl State {
    /// Whether a state of a group has level 7.
    fn is_private_in(&self, logs: &Logs, group: GroupId, cut: &Cut) -> bool {
        let is_born = group != GroupId::MAIN && cut.0.contains_key(&group);
        self.private_since.iter().any(|at| match at.group() {
            GroupId::MAIN if is_born => at.index.0 <= logs.birth(group).min(cut.index(group)),
            GroupId::MAIN => cut.has(*at),
            other => other == group && cut.has(*at),
        })
    }

    /// Whether the replica of a group had level 7 during a read.
    fn is_private(&self, logs: &Logs, group: GroupId, applied: &Applied) -> Known {
        let Some((first, logged)) = logs.raise(Level::PRIVATE_PAST) else { return Known::No };
        let has_served_below = logs.raise(Level::OLDEST_SERVED).is_some_and(|(at, _)| at != first);
        // A group that is split off before the raise has an entry of its own for it.
        let is_inherited = group == GroupId::MAIN
            || self.private_since.iter().any(|at| at.group() == GroupId::MAIN && at.index.0 <= logs.birth(group));
        let is_decided = is_inherited || applied.least.0.contains_key(&group);
        if !has_served_below || (is_decided && self.is_private_in(logs, group, &applied.least)) {
            Known::Yes
        } else if logged.seen <= applied.until {
            Known::Maybe
        } else {
            Known::No
        }
    }

    /// The writes of secrets to an entry after a revision.
    fn secrets_after(&self, name: &Name, since: Option<LogId>) -> impl Iterator<Item = &Change> + use<'_> {
        let changes = self.changes(&Id::Entry(name.clone()));
        changes.filter(move |change| Some(change.stamp.at) > since && change.after.as_deref().is_some_and(is_secret))
    }

    /// Whether a read finds that a plain revision of an entry is the past of a secret.
    pub(super) fn is_concealed(&self, logs: &Logs, entry: &Value, applied: &Applied) -> Known {
        let name = name_of(entry);
        let mut secrets = self.secrets_after(&name, revision(entry));
        let is_past = match secrets.next().filter(|_| !is_secret(entry)) {
            Some(secret) if applied.least.has(secret.stamp.at) => Known::Yes,
            Some(secret) if secret.stamp.asked <= applied.until => Known::Maybe,
            _ => return Known::No,
        };
        is_past.min(self.is_private(logs, logs.owner(&name.0), applied))
    }

    /// Whether a state has level 7, and its history has a secret that an entry got after a revision.
    pub(super) fn has_secret_after(&self, logs: &Logs, name: &Name, since: Option<LogId>, cut: &Cut) -> bool {
        self.has_secret_above(logs, name, since, cut, 0)
    }

    /// The same if the history floor is at least this index.
    pub(super) fn has_secret_above(
        &self,
        logs: &Logs,
        name: &Name,
        since: Option<LogId>,
        cut: &Cut,
        floor: u64,
    ) -> bool {
        let owner = logs.owner(&name.0);
        let group = if cut.0.contains_key(&owner) { owner } else { GroupId::MAIN };
        let floor = floor.max(logs.floor(group, cut.index(group)));
        let is_kept = |secret: &Change| {
            let mut later = self.changes(&secret.id).map(|change| change.stamp.at);
            let replaced = later.find(|at| *at > secret.stamp.at).filter(|at| cut.has(*at));
            let erasure = secret.after.as_deref().and_then(|entry| self.erasure_of(entry));
            replaced.is_none_or(|at| at.index.0 > floor) && erasure.is_none_or(|erasure| !cut.has(erasure.at))
        };
        let is_had = |at: LogId| cut.has(at) || (at.group() == GroupId::MAIN && at.index.0 <= cut.index(group));
        self.secrets_after(name, since).any(|secret| is_had(secret.stamp.at) && is_kept(secret))
            && self.is_private_in(logs, group, cut)
    }

    /// The same for a revision of an entry.
    pub(super) fn is_concealed_in(&self, logs: &Logs, entry: &Value, cut: &Cut) -> bool {
        self.has_secret_after(logs, &name_of(entry), revision(entry), cut)
    }

    /// Whether the value that an item of a change request proposes reads like a secret, because the entry has been one.
    pub(super) fn conceals_proposal(&self, logs: &Logs, change: &Value, item: &Value, cut: &Cut) -> bool {
        let is_pending = is_in(change, &["draft", "scheduled"]);
        let since = text(&change["publishedRevision"]).parse().ok().or(revision(&item["base"]));
        (since.is_some() || !is_pending) && self.has_secret_after(logs, &name_of(item), since, cut)
    }

    /// The namespaces in which a change request proposes a value that is erased, or that reads like a secret.
    fn hidden_proposals<'a>(&self, logs: &Logs, change: &'a Value, cut: &Cut) -> Vec<&'a str> {
        let is_hidden = |item: &&Value| {
            let is_plain = item["proposed"].is_object() && !is_secret(&item["proposed"]);
            let is_secret_now = self.row(&Id::Entry(name_of(item)), cut).is_some_and(is_secret);
            items(&item["erased"]).contains(&"proposed".into())
                || (is_plain && (is_secret_now || self.conceals_proposal(logs, change, item, cut)))
        };
        items(&change["diff"]).iter().filter(is_hidden).map(|item| text(&item["namespace"])).collect()
    }

    /// The digest of a change request as a caller gets it. A split has taken the namespaces `apart` away from it.
    pub(super) fn digest_for(&self, logs: &Logs, change: &Value, caller: &Caller, cut: &Cut, apart: &[&str]) -> Value {
        let lacks_right = |namespace: &str| !caller.has(Role::Secrets, Some(namespace));
        let home = logs.owner(text(&change["home"]));
        let mut hidden = self.hidden_proposals(logs, change, cut);
        for item in items(&change["diff"]).iter().filter(|item| item["proposed"].is_object()) {
            let namespace = text(&item["namespace"]);
            if apart.contains(&namespace) && lacks_right(namespace) {
                // The model does not know whether this copy of a secret is erased.
                if is_secret(&item["proposed"]) {
                    return any();
                }
                hidden.push(namespace);
            }
        }
        if !hidden.into_iter().any(lacks_right) {
            return change["digest"].clone();
        }
        // The node of the request decides, by its replica of group 0.
        let mut least = cut.clone();
        least.0.retain(|_, _| home == GroupId::MAIN);
        match self.is_private(logs, GroupId::MAIN, &Applied { least, until: std::time::Duration::MAX }) {
            Known::No => change["digest"].clone(),
            Known::Maybe => any(),
            Known::Yes => WITHHELD.into(),
        }
    }
}

/// Changes the digest in the first response to a step for its repeat, which may have other rights or follow an erasure.
pub fn show_digest_again(body: &mut Value, has_other_key: bool) {
    let may_differ =
        |item: &Value| !item["proposed"]["secret"].is_null() && (has_other_key || !item["erased"].is_null());
    if items(&body["diff"]).iter().any(may_differ) {
        body["digest"] = any();
    }
}

impl Writing<'_> {
    /// Whether the digest of a draft covers a hidden value. Nobody can approve it, and a publishing ignores the digest.
    pub(super) fn has_private_digest(&self, change: &Value) -> bool {
        let now = self.now();
        self.state.is_private_in(self.logs, self.stamp.at.group(), &now)
            && !self.state.hidden_proposals(self.logs, change, &now).is_empty()
    }

    /// Whether the revert of a change request would create a plain entry with the past of a secret.
    pub(super) fn reverts_to_concealed_value(&self, change: &Value) -> bool {
        let is_uncovered = |base: &Value| {
            !is_secret(base)
                && self.state.latest(&Id::Entry(name_of(base))).is_none()
                && self.state.is_concealed_in(self.logs, base, &self.now())
        };
        items(&change["diff"]).iter().map(|item| &item["base"]).filter(|base| base.is_object()).any(is_uncovered)
    }

    /// What a rollback to a revision writes. The past of a secret returns as a secret, which the leader has encrypted.
    pub(super) fn restored_content(&self, name: &Name, to: LogId, content: Content) -> Result<Content, Expected> {
        if content.secret == Some(true) || !self.state.has_secret_after(self.logs, name, Some(to), &self.now()) {
            return Ok(content);
        }
        let is_encrypted = self.logs.entry(self.stamp.at).is_some_and(|logged| logged.restored.contains(name));
        if self.stamp.is_dry_run || is_encrypted {
            Ok(Content { secret: Some(true), ..content })
        } else {
            Err(Expected { status: Expected::UNCHECKED, ..Expected::absent() })
        }
    }
}

impl Reading<'_> {
    /// Whether this read has found that a revision of an entry is the past of a secret.
    pub(super) fn is_concealed(&self, entry: &Value) -> Known {
        if self.state.secrets_after(&name_of(entry), revision(entry)).next().is_none() {
            return Known::No;
        }
        self.state.is_concealed(self.logs, entry, &self.applied())
    }
}

/// Who gets an audit event.
pub struct Recipient {
    /// Whether it has the right to the secrets of the namespace of the event, and to all secrets.
    pub has_right: bool,
    pub has_all_rights: bool,
    /// The groups of which one has told the level.
    pub groups: [GroupId; 2],
    /// False if the node may have left values out.
    pub gets_all_values: bool,
}

impl Audit<'_> {
    /// Removes from an event what needs a right that the recipient lacks. `shown` is the event that it got.
    pub fn withhold(&self, number: usize, event: &mut Value, recipient: &Recipient, shown: &Value) {
        if recipient.has_all_rights {
            return;
        }
        let change = &self.state.changes[number];
        let [one, other] = recipient.groups.map(|group| self.state.is_private(self.logs, group, self.applied));
        let is_private = if one == other { one } else { Known::Maybe }.or_else(|| shown["hash"] == "");
        if is_private {
            event["hash"] = "".into();
            event["previousHash"] = "".into();
            if change.action.starts_with("change.") && !event["newDigest"].is_null() {
                event["newDigest"] = WITHHELD.into();
            }
        }
        if recipient.has_right || !matches!(change.id, Id::Entry(_)) {
            return;
        }
        for (value, digest, row) in
            [("oldValue", "oldDigest", &change.before), ("newValue", "newDigest", &change.after)]
        {
            let Some(entry) = row.as_deref() else { continue };
            let concealed = self.state.is_concealed(self.logs, entry, self.applied);
            match concealed {
                Known::Yes => event[value] = Value::Null,
                Known::Maybe if !event[value].is_null() => event[value] = optional(text(&entry["value"])),
                _ => {}
            }
            let stand_in = format!("{WITHHELD}:{}", text(&entry["revision"]));
            let is_withheld = if is_secret(entry) {
                let is_certain = recipient.gets_all_values && self.keeps_secret(entry);
                is_private && !is_certain && shown[digest] == stand_in
            } else {
                shown[value].is_null() && (is_private || (concealed != Known::No && shown[digest] == stand_in))
            };
            if is_withheld {
                event[digest] = stand_in.into();
            }
        }
    }

    /// Whether the replica has definitely found this revision of a secret, and was able to say so.
    fn keeps_secret(&self, entry: &Value) -> bool {
        let group = self.logs.owner(text(&entry["namespace"]));
        let floor = self.logs.floor_by(group, self.applied.until).max(self.own_floor);
        let mut changes = self.state.changes(&Id::Entry(name_of(entry))).map(|change| change.stamp.at);
        let replaced = changes.find(|at| Some(*at) > revision(entry));
        replaced.is_none_or(|at| at.index.0 > floor)
            && self.state.erased(entry, self.applied) == Erased::No
            && self.state.is_private(self.logs, group, self.applied) == Known::Yes
    }
}

/// Whether an event has all that its hash covers.
pub fn is_whole(event: &Value) -> bool {
    event["hash"] != "" && ["oldDigest", "newDigest"].iter().all(|digest| !text(&event[digest]).starts_with(WITHHELD))
}
