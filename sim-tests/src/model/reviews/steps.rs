//! The steps of a change request: those of clients, and those of the leader when a timer is due.
//!
//! Ids and digests are opaque. The model takes them from the audit log, and requires that each is new.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::{LogId, WallTime};
use serde_json::{Value, json};

use super::changes::{self, changed, is_in, namespaces};
use super::policies::{Policies, values};
use super::reads::rows_of;
use super::rollouts::is_rolling;
use super::{edits, items};
use crate::exemptions::Exemption;
use crate::model::Expected;
use crate::model::access::key_id;
use crate::model::pattern::{some_text, variable_with};
use crate::model::request::{Draft, Ops, Role, Step, is_within};
use crate::model::state::{Id, revision, text};
use crate::model::writes::{Writing, with_parents};

/// A scheduled change request that is later than this is not published.
const LATE_MAX: Duration = Duration::from_secs(15 * 60);
/// Each removal of history takes up to this many closed change requests with it.
const REMOVED_AT_ONCE: usize = 16;

/// The action of the audit event, or the refusal.
pub(super) type Stepped = Result<&'static str, Expected>;

pub(super) fn require(holds: bool, status: u16, slug: &str) -> Result<(), Expected> {
    if holds { Ok(()) } else { Err(Expected::problem(status, slug)) }
}

fn must_be(change: &Value, states: &[&str]) -> Result<(), Expected> {
    require(is_in(change, states), 409, "change-conflict").map_err(|it| it.with("state", change["state"].clone()))
}

/// How the notice of a failed timer names its cause.
fn words_for(refusal: &Expected) -> &'static str {
    match text(&refusal.body["type"]).rsplit('/').next() {
        Some("approval-missing") => "approvals that it needs",
        Some("schema-violation") => "a schema refuses|a required key",
        Some("change-stale") => "has changed",
        Some("quota-exceeded") => "a quota",
        Some("different-groups") => "different groups",
        _ => "not published: |not reverted: ",
    }
}

/// The state that follows ends the timer and the notice.
pub(super) fn enter(change: &mut Value, state: &str) {
    (change["state"], change["confirmBy"], change["notice"]) = (state.into(), Value::Null, Value::Null);
    change["waitsFor"] = Value::Null;
}

pub(super) fn push(list: &mut Value, item: Value) {
    *list = items(list).iter().cloned().chain([item]).collect();
}

impl Writing<'_> {
    pub(in crate::model) fn propose(&mut self, draft: &Draft) -> Result<Expected, Expected> {
        let created = self.create(&draft.ops[0].0.0, &self.with_default_stages(draft), None)?;
        // A dry run has no audit event that would tell its id and its digest.
        Ok(if self.stamp.is_dry_run { created.with("id", some_text()).with("digest", some_text()) } else { created })
    }

    fn may_name_plan(&self, draft: &Draft) -> Result<(), Expected> {
        let is_free = self.requiring_stages(draft.ops.iter().map(|(name, _)| name.0.as_str())).is_empty();
        require(is_free || draft.rollout.as_ref().is_none_or(Value::is_null), 403, "rollout-required")
    }

    pub(in crate::model) fn step(&mut self, id: &str, step: &Step) -> Result<Expected, Expected> {
        let before = self.existing(&Id::Change(id.to_owned()))?.clone();
        if changes::may_be_removed(&before, self.floor) {
            require(self.has_many_to_remove(), 404, "not-found")?;
            if !self.took_effect {
                return Err(Expected::unsure(Exemption::RemovedHistory));
            }
        }
        require(changes::is_readable(&before, self.caller), 404, "not-found")?;
        let (actor, now, mut change) = (json!(self.stamp.actor), self.stamp.time(), before.clone());
        let role = match step {
            Step::Approve(_) | Step::Advance(_) => Role::Publisher,
            Step::Reject(_) if change["author"] != actor => Role::Publisher,
            _ => Role::Writer,
        };
        let covered = Vec::from_iter(changed(&before).into_iter().filter(|it| self.caller.has(role, Some(it))));
        let reviewed =
            covered.iter().map(|it| Policies::above(self.state, &self.now(), [*it])).filter(|it| it.approvals() > 0);
        let allow_own = Vec::from_iter(reviewed.map(|policies| policies.allow_self_approval()));
        // The group of a closed change has the policies of a part that was split off only until its sweep. So such a step
        // is refused either for the missing role, or for the state.
        let is_partial = !allow_own.is_empty() && covered.len() < changed(&before).len();
        if is_partial && role == Role::Publisher && self.must_not_be_split(&before).is_err() && !self.took_effect {
            return Err(Expected::unsure(Exemption::OrderOfRefusals));
        }
        require(
            covered.len() == changed(&before).len()
                || *step == Step::Withdraw
                || (role == Role::Publisher && !allow_own.is_empty() && !matches!(step, Step::Advance(_))),
            403,
            "forbidden",
        )?;
        self.meets(&Id::Change(id.to_owned()), &self.condition)?;
        if let Step::Approve(digest) | Step::Publish(digest) | Step::PublishAtOnce(digest) = step {
            must_be(&change, &["draft"])?;
            let is_private = self.has_private_digest(&change);
            require(!is_private || !matches!(step, Step::Approve(_)), 409, "change-conflict")?;
            require(is_private || change["digest"] == *digest, 412, "precondition-failed")?;
        }
        let first = self.state.changes.len();
        let mut overridden = None;
        if let Step::Publish(_) | Step::PublishAtOnce(_) = step {
            self.may_publish(&change)?;
            let of_profiles = self.obeys_profiles(changed(&before))?;
            overridden = self.choose_rollout(&mut change, matches!(step, Step::PublishAtOnce(_)))?.or(of_profiles);
        }
        if matches!(step, Step::Approve(_) | Step::Comment(_)) && change["edited"]["by"] != actor {
            change["reviewed"] = true.into();
        }
        let action = match step {
            Step::Edit(draft) => {
                must_be(&change, &["draft", "scheduled"])?;
                self.write_draft(&mut change, draft, None)?;
                change["repairs"] = false.into();
                change["stagedRevert"] = false.into();
                change["series"] = Value::Null;
                change["edited"] =
                    json!({ "by": actor, "timestamp": now, "entries": edits::replaced(&before, &change) });
                change["reviewed"] = false.into();
                // Each encryption of a value is another text.
                let ops = changes::ops(&change);
                if changes::ops(&before) != ops || values(&ops).iter().any(|(_, content)| content.secret.is_some()) {
                    change["reverts"] = Value::Null;
                }
                "change.edit"
            }
            Step::Approve(_) => {
                let allows_own = allow_own.contains(&true) || self.policies(&change).allow_self_approval();
                require(allows_own || !items(&change["writers"]).contains(&actor), 403, "forbidden")?;
                change["approvals"] =
                    items(&before["approvals"]).iter().filter(|it| it["principal"] != actor).cloned().collect();
                self.record_approver(&mut change, &covered)?;
                change["terms"][text(&actor)] = json!({ "namespaces": covered, "key": self.caller.key });
                push(&mut change["approvals"], json!({ "principal": actor, "timestamp": now }));
                "change.approve"
            }
            Step::Advance(_) | Step::Abort(_) => return self.intervene(change, step),
            Step::Publish(_) | Step::PublishAtOnce(_) if change["publishAt"].is_string() => {
                enter(&mut change, "scheduled");
                require(
                    changes::due(&change).is_some_and(|due| self.stamp.time <= due.after(LATE_MAX)),
                    409,
                    "change-conflict",
                )?;
                "change.schedule"
            }
            Step::Publish(_) | Step::PublishAtOnce(_) => self.roll_or_publish(&mut change)?,
            Step::Confirm => {
                must_be(&change, &["unconfirmed"])?;
                enter(&mut change, "published");
                "change.confirm"
            }
            Step::Revert => {
                must_be(&change, &["unconfirmed", "published"])?;
                require(!self.reverts_to_concealed_value(&change), 409, "change-conflict")?;
                let ops = changes::undoing(&change);
                let accepted = self.accepts_revert(&change);
                let needs_stages = accepted.is_none() || self.obeys_default_stages().is_err();
                overridden = accepted.flatten();
                let must_wait =
                    is_in(&change, &["published"]) && (needs_stages || self.policies(&change).approvals() > 0);
                if must_wait && self.override_reason.is_some() {
                    overridden = overridden.or(self.obeys_approvals(changed(&before))?);
                    if needs_stages {
                        overridden = self.obeys_stages(changed(&before))?;
                    }
                } else if must_wait && !ops.is_empty() {
                    self.must_be_current(&change)?;
                    let draft = Draft { reason: format!("Revert {id}"), ops, ..Draft::default() };
                    return self.create(text(&change["home"]), &self.with_default_stages(&draft), Some(&change));
                }
                if is_in(&change, &["published"]) {
                    self.must_not_be_split(&change)?;
                    overridden = self.obeys_profiles(changed(&before))?.or(overridden);
                }
                self.revert(&mut change)?
            }
            Step::Withdraw => return self.withdraw(&before),
            Step::Reject(reason) => {
                must_be(&change, &["draft", "scheduled"])?;
                change["state"] = "rejected".into();
                if let Some(reason) = reason {
                    let notice = json!(format!("rejected by {}: {reason}", self.stamp.actor));
                    change["notice"] = notice.clone();
                    return Ok(self.store(change, "change.reject", Some(notice), &before));
                }
                "change.reject"
            }
            Step::Comment(comment) => {
                self.must_not_be_split(&change)?;
                push(&mut change["comments"], json!({ "author": actor, "timestamp": now, "text": comment }));
                return Ok(self.store(change, "change.comment", Some(json!(comment)), &before));
            }
        };
        if matches!(step, Step::PublishAtOnce(_)) && change["skipped"] == true {
            self.store(change.clone(), "change.no-rollout", None, &before);
        }
        let stored = self.store(change, action, None, &before);
        self.state.note(first, "override", overridden.into());
        Ok(stored)
    }

    /// A schedule or a rollout ends if it then lacks an approval.
    fn withdraw(&mut self, before: &Value) -> Result<Expected, Expected> {
        must_be(before, &["draft", "scheduled"])?;
        let mut change = before.clone();
        let actor = json!(self.stamp.actor);
        change["approvals"] =
            items(&before["approvals"]).iter().filter(|it| it["principal"] != actor).cloned().collect();
        require(change != *before, 409, "change-conflict")?;
        let withdrawn = self.store(change.clone(), "change.withdraw", None, before);
        if is_in(&change, &["draft"]) || changes::missing(&change, self.state, &self.now()).is_empty() {
            return Ok(withdrawn);
        }
        let action = if is_rolling(&change) { "change.abort" } else { "change.publish-failed" };
        self.abort(&mut change);
        Ok(self.store(change, action, None, before))
    }

    /// The leader reports that the clocks of a majority have passed `agreed`. Returns the time of a fired timer.
    pub(in crate::model) fn fire(&mut self, id: &str, agreed: WallTime) -> Option<WallTime> {
        let before = self.state.latest(&Id::Change(id.to_owned()))?.clone();
        let due = changes::due(&before).filter(|due| *due <= agreed && *due <= self.stamp.time)?;
        let (mut change, is_scheduled) = (before.clone(), is_in(&before, &["scheduled"]));
        let done = match is_scheduled {
            true if before["waitsFor"].is_null() && agreed > due.after(LATE_MAX) => {
                Err(Expected::problem(409, "change-conflict"))
            }
            true => self.roll_or_publish(&mut change),
            false => self.revert(&mut change),
        };
        let action = match done {
            Ok(action) => action,
            Err(refusal) if refusal.status == Expected::UNCHECKED => return None,
            Err(refusal) if !refusal.body["blockingChange"].is_null() => {
                change["waitsFor"] = Some(self.blocker(&change)).filter(|it| *it != before["waitsFor"])?;
                change["notice"] = variable_with(format_args!("notice {}", self.stamp.at), text(&change["waitsFor"]));
                "change.schedule"
            }
            Err(refusal) => {
                enter(&mut change, if is_scheduled { "draft" } else { "published" });
                change["notice"] = variable_with(format_args!("notice {}", self.stamp.at), words_for(&refusal));
                if is_scheduled { "change.publish-failed" } else { "change.revert-failed" }
            }
        };
        self.store(change, action, None, &before);
        Some(due)
    }

    /// `reverted` is the change request that the new one reverts.
    fn create(&mut self, home: &str, draft: &Draft, reverted: Option<&Value>) -> Result<Expected, Expected> {
        let id = self.event("change.create").map(|event| text(&event["key"]));
        let id = id.filter(|id| self.state.latest(&Id::Change((*id).to_owned())).is_none());
        let mut change = json!({
            "id": id.unwrap_or("a new id"), "home": home, "author": self.stamp.actor, "createdAt": self.stamp.time(),
            "comments": [], "reverts": reverted.map(|it| &it["id"]),
            "repairs": draft.rollout.is_none() && reverted.is_some_and(|it| self.accepts_revert(it).is_some()),
            "stagedRevert": reverted.is_some() && draft.rollout.is_some(),
            "series": self.logged().filter(|_| reverted.is_none()).map(|logged| logged.series()),
        });
        self.write_draft(&mut change, draft, reverted.and_then(revision))?;
        Ok(Expected { status: 201, ..self.store(change, "change.create", None, &Value::Null) })
    }

    /// Records the current entries. The change request is then a draft with a new digest, and without approvals.
    fn write_draft(&self, change: &mut Value, draft: &Draft, source: Option<LogId>) -> Result<(), Expected> {
        let ops = self.kept_secrets(&self.declare_plain(change, &draft.ops));
        let diff = ops.as_ref().unwrap_or(&draft.ops).iter().map(|(name, content)| {
            let proposed = content.as_ref().map(|it| {
                let secret = it.secret.filter(|is_secret| *is_secret);
                json!({ "value": it.value, "type": it.value_type, "labels": it.labels, "secret": secret })
            });
            let base = self.state.latest(&Id::Entry(name.clone()));
            json!({ "namespace": name.0, "key": name.1, "base": base, "proposed": proposed })
        });
        let compare = draft
            .compare
            .iter()
            .map(|(name, at)| json!({ "namespace": name.0, "key": name.1, "revision": at.map(|at| at.to_string()) }));
        (change["diff"], change["compare"]) = (diff.collect(), compare.collect());
        self.must_be_together(change, namespaces(change))?;
        self.obeys_rules(&draft.ops, source)?;
        self.compares(&draft.compare)?;
        ops?;
        self.may_name_plan(draft)?;
        let earlier = self.state.changes(&Id::Change(text(&change["id"]).to_owned()));
        let is_new = |digest: &&Value| earlier.clone().flat_map(|it| &it.after).all(|it| it["digest"] != **digest);
        let digest = self.event("change.create").or(self.event("change.edit")).map(|event| &event["newDigest"]);
        change["digest"] = digest.filter(is_new).cloned().unwrap_or_else(|| "a new digest".into());
        (change["reason"], change["approvals"]) = (json!(draft.reason), json!([]));
        (change["publishAt"], change["confirmWithin"]) = (json!(draft.publish_at), json!(draft.confirm_within));
        draft.rollout.iter().for_each(|plan| change["plan"] = plan.clone());
        draft.min_outcomes.iter().for_each(|min| change["minOutcomes"] = json!(min));
        (change["attempt"], change["skipped"]) = (Value::Null, Value::Null);
        push(&mut change["writers"], json!(self.stamp.actor));
        self.record_writer(change);
        enter(change, "draft");
        Ok(())
    }

    fn event(&self, action: &str) -> Option<&Value> {
        self.events.iter().find(|event| event["action"] == action)
    }

    fn policies(&self, change: &Value) -> Policies<'_> {
        Policies::above(self.state, &self.now(), changed(change))
    }

    /// Whether some of the change requests that were closed before the floor may be left for the next removal.
    fn has_many_to_remove(&self) -> bool {
        let now = self.now();
        let first = Id::Change(String::new());
        let removable = rows_of(self.state, &first, &now).filter(|(_, it)| changes::may_be_removed(it, self.floor));
        removable.count() > REMOVED_AT_ONCE
    }

    /// The open change requests of this group.
    pub(super) fn open_changes(&self) -> Vec<Value> {
        let (now, at) = (self.now(), self.stamp.at);
        let all = self.state.rows(Id::Change(String::new()), &now).take_while(|it| matches!(it.0, Id::Change(_)));
        let is_here = |it: &Value| self.logs.owners(text(&it["home"]), false, at) == [at.group()];
        all.filter_map(|it| it.1).filter(|it| changes::is_open(it) && is_here(it)).cloned().collect()
    }

    pub(in crate::model) fn void_all_approvals(&mut self, key: String) {
        self.open_changes()
            .iter()
            .for_each(|change| self.void_approvals(text(&change["id"]), std::slice::from_ref(&key)));
    }

    /// Only the approvals of keys that no longer exist may go.
    pub(in crate::model) fn void_approvals(&mut self, id: &str, keys: &[String]) {
        let is_pending = |it: &Value| it["id"] == id && is_in(it, &["draft", "scheduled"]);
        let Some(before) = self.open_changes().into_iter().find(is_pending) else { return };
        let exists = |key: &str| {
            self.state.latest(&Id::Key(key.split(' ').take(1).collect())).is_some_and(|it| key_id(it) == key)
        };
        let is_void =
            |it: &&Value| keys.iter().any(|key| before["terms"][text(&it["principal"])]["key"] == *key && !exists(key));
        let (mut change, mut action) = (before.clone(), "change.approval-void");
        change["approvals"] = items(&before["approvals"]).iter().filter(|it| !is_void(it)).cloned().collect();
        if change == before {
            return;
        } else if is_in(&change, &["scheduled"]) && !changes::missing(&change, self.state, &self.now()).is_empty() {
            enter(&mut change, "draft");
            (change["notice"], action) = (some_text(), "change.publish-failed");
        }
        self.store(change, action, None, &before);
    }

    /// The namespaces must be in the group of the change request, also after a split in progress.
    fn must_be_together(&self, change: &Value, namespaces: BTreeSet<&str>) -> Result<(), Expected> {
        let all = namespaces.into_iter().chain([text(&change["home"])]);
        require(!self.planned.separate(all), 422, "different-groups")
    }

    /// A split can cut only through a closed change request.
    fn must_not_be_split(&self, change: &Value) -> Result<(), Expected> {
        if changes::is_open(change) { Ok(()) } else { self.must_be_together(change, changed(change)) }
    }

    fn must_be_current(&self, change: &Value) -> Result<(), Expected> {
        self.must_not_be_split(change)?;
        let keys = Vec::from_iter(changes::moved(change, self.state, &self.now()).into_iter().map(|name| name.1));
        require(keys.is_empty(), 409, "change-stale").map_err(|it| it.with("keys", keys.into()))
    }

    pub(super) fn may_publish(&self, change: &Value) -> Result<(), Expected> {
        require(changes::missing(change, self.state, &self.now()).is_empty(), 409, "approval-missing")?;
        self.must_be_current(change)?;
        self.obeys_rules(&changes::ops(change), revision(change))
    }

    /// Writes all entries, or none.
    fn write_entries(&mut self, change: &Value, ops: &Ops, needs_quota: bool) -> Result<(), Expected> {
        let first = self.state.changes.len();
        self.perform_all(ops);
        self.state.note(first, "change", change["id"].clone());
        if needs_quota { self.obeys_quotas(first) } else { Ok(()) }
    }

    pub(super) fn must_be_revertible(&self, change: &Value) -> Result<(), Expected> {
        let unconfirmed = self
            .open_changes()
            .into_iter()
            .filter(|it| change["confirmWithin"].is_string() && is_in(it, &["unconfirmed"]));
        let mut guarded = unconfirmed.flat_map(|it| changes::undoing(&it));
        require(!guarded.any(|(name, _)| changes::ops(change).iter().any(|op| op.0 == name)), 409, "change-conflict")
    }

    pub(super) fn publish(&mut self, change: &mut Value) -> Stepped {
        self.must_be_revertible(change)?;
        let first = self.state.changes.len();
        let ops = self.state.published(change, changes::ops(change), &self.now());
        let ops = self.with_secret_overrides(change, ops)?;
        self.write_entries(change, &ops, true)?;
        self.state.note_series(first, &change["series"]);
        if is_in(change, &["scheduled"]) {
            self.state.credit(first, text(&change["author"]));
        }
        let within = humantime::parse_duration(text(&change["confirmWithin"])).ok();
        enter(change, if within.is_some() { "unconfirmed" } else { "published" });
        change["confirmBy"] = json!(within.map(|within| self.stamp.time.after(within).to_string()));
        (change["publishedAt"], change["publishedRevision"]) = (self.stamp.time(), json!(self.stamp.at.to_string()));
        let reverted = self.state.latest(&Id::Change(text(&change["reverts"]).to_owned()));
        let is_kept = |it: &&Value| !changes::may_be_removed(it, self.floor) || self.event("change.revert").is_some();
        if let Some(mut reverted) = reverted.filter(|it| is_in(it, &["published"])).filter(is_kept).cloned() {
            reverted["state"] = "reverted".into();
            self.store(reverted, "change.revert", None, &Value::Null);
        }
        Ok("change.publish")
    }

    fn revert(&mut self, change: &mut Value) -> Stepped {
        let ops = changes::undoing(change);
        self.must_be_current(change)?;
        match is_in(change, &["unconfirmed"]) {
            true => self.obeys_schemas(&values(&ops), revision(change))?,
            false => self.obeys_rules(&ops, revision(change))?,
        }
        self.write_entries(change, &self.kept_secrets(&ops)?, is_in(change, &["published"]))?;
        enter(change, "reverted");
        Ok("change.revert")
    }

    /// Stores a change request, with an audit event in each namespace that it changes, or has changed `before`.
    pub(super) fn store(
        &mut self,
        mut change: Value,
        action: &'static str,
        comment: Option<Value>,
        before: &Value,
    ) -> Expected {
        change["updatedAt"] = self.stamp.time();
        let (id, first) = (Id::Change(text(&change["id"]).to_owned()), self.state.changes.len());
        let (mut told, at) = (&changed(before) | &changed(&change), self.stamp.at);
        told.retain(|namespace| action != "change.revert" || self.logs.owners(namespace, false, at) == [at.group()]);
        let all = namespaces(&change);
        let reason = match action {
            "change.create" | "change.edit" => Some(change["reason"].clone()),
            "change.reject" => comment.clone(),
            _ => None,
        };
        if (told.len() > 1 || all.len() > 1)
            && let Some(reason) = reason
        {
            let common =
                all.iter().flat_map(|it| with_parents(it)).filter(|top| all.iter().all(|it| is_within(it, top))).max();
            let common = common.filter(|it| self.logs.owners(it, false, at) == [at.group()]).unwrap_or_default();
            self.state.change(self.stamp, "change.reason", common, Id::Event(Some(id.to_string())), None);
            self.state.note(first, "detail", reason);
        }
        for namespace in &told {
            self.state.change(self.stamp, action, namespace, id.clone(), Some(change.clone()));
        }
        self.state.note(first, "change", change["id"].clone());
        // The readers of one namespace must not see the texts of a change request with several.
        let begins_to_wait = action == "change.schedule" && change["waitsFor"].is_string();
        if action.ends_with("-failed") || begins_to_wait || (action == "change.abort" && comment.is_none()) {
            self.state.note(first, "detail", change["notice"].clone());
        } else if ["change.approval-void", "change.stage", "change.progress"].contains(&action) {
            self.state.note(first, "detail", some_text());
        } else if told.len() == 1 && namespaces(&change).len() == 1 {
            self.state.note(first, "detail", comment.unwrap_or_else(|| change["reason"].clone()));
        }
        let stored = self.state.latest(&id).expect("a change request has a namespace");
        Expected::ok(changes::shown(stored, self.caller, self.state, self.logs, &self.now()))
            .with("edited", Value::Null)
    }
}
