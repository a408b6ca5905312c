//! The kinds of requests about change requests, policies and hooks.
//!
//! They use the namespaces of all clients, so that policies, direct writes, quotas and splits meet.

use axum::http::Method;
use serde_json::{Value, json};

use super::draw::{Draw, Drawn, escaped};
use super::kinds::Kind;
use super::memory::KnownChange;
use super::routines::parent_of;
use crate::confidential::ADMIN_KEY;
use crate::model::Name;
use crate::plain::Plain;
use crate::receiver::HOST;
use crate::schedule::Share;

/// The beginning of the keys whose values are all numbers.
pub const REVIEWED: &str = "limit";
/// The beginning of the names of the API keys that may approve everything.
pub const REVIEWER: &str = "reviewer";
/// With this many drafts, clients reject one instead of proposing another.
const DRAFTS_MAX: usize = 20;

pub const REVIEW_KINDS: &[Kind] = &[
    ("propose", 8, |d| match d.memory.changes.iter().filter(|it| it.state == "draft").nth(DRAFTS_MAX) {
        Some(_) => d.step("reject", |it| it.state == "draft"),
        None => d.propose(),
    }),
    ("edit", 3, |d| match d.change(|it| it.is_pending() && (it.is_stale || it.approvals > 0)) {
        Some(change) => {
            let first = if d.one_in(6) { d.reviewed_name() } else { change.first };
            Plain::put(format!("/api/v1/changes/{}", change.id), d.draft(first))
        }
        None => d.propose(),
    }),
    ("approve", 8, |d| d.step("approve", |it| it.state == "draft" && it.approvals < it.needs.max(1))),
    ("publish", 9, |d| d.step("publish", |it| it.state == "draft" && !it.is_stale && it.approvals >= it.needs)),
    ("confirm", 1, |d| d.step("confirm", |it| it.state == "unconfirmed")),
    ("revert", 3, |d| d.step("revert", |it| it.state == "unconfirmed" || it.state == "published")),
    ("reject", 1, |d| d.step("reject", KnownChange::is_pending)),
    ("comment", 1, |d| d.step("comments", |_| true)),
    ("change", 2, |d| match d.change(|it| it.state == "scheduled" || it.state == "unconfirmed") {
        Some(change) => Plain::get(format!("/api/v1/changes/{}", change.id)),
        None => d.propose(),
    }),
    ("changes", 2, |d| {
        let state = d.one_in(2).then(|| d.pick(&["draft", "scheduled", "unconfirmed", "published", "reverted"]));
        let namespace = d.one_in(3).then(|| escaped(&d.a_parent()));
        let limit = d.limit().map_or(10, |limit| if limit == 1_000 { 20 } else { limit });
        Plain::get("/api/v1/changes").asking("state", state).asking("namespace", namespace).asking("limit", [limit])
    }),
    ("setPolicy", 3, |d| {
        let mut body =
            json!({ "approvals": d.pick(&[0, 0, 1, 1, 2]), "selfApproval": d.one_in(3), "schemas": d.schemas() });
        if d.has_option(Share::Teams) {
            body["required"] = Value::from_iter((!d.one_in(5)).then(|| d.reviewed_name().1));
        }
        if d.has_option(Share::Rollout) && d.one_in(2) {
            body["rollout"] = if d.one_in(3) { json!({}) } else { d.stages() };
        }
        if d.has_option(Share::Required) {
            body["approvals"] = d.pick(&[0, 0, 0, 1]).into();
            body["rollout"] = d.stages();
            body["rolloutRequired"] = (!d.one_in(6)).into();
            body["rolloutMinOutcomes"] = u8::from(d.one_in(8)).into();
        }
        Plain::put(d.of_a_parent("policies"), body).asking("force", (!d.one_in(3)).then_some(true))
    }),
    ("deletePolicy", 1, |d| Plain::delete(d.of_a_parent("policies"))),
    ("policy", 1, |d| Plain::get(d.of_a_parent("policies") + d.pick(&["", "/check"]))),
    ("policies", 1, |d| Plain::get("/api/v1/policies").asking("limit", d.limit())),
    ("leftovers", 1, |d| Plain::get(format!("/api/v1/keys/{}/leftovers", d.api_key()))),
    ("setHook", 2, |d| d.set_hook()),
    // Mostly the same one, so that the others live long.
    ("deleteHook", 1, |d| Plain::delete(if d.one_in(8) { d.hook() } else { "/api/v1/hooks/hook2".to_owned() })),
    ("hook", 1, |d| match d.pick(&[0, 1, 2]) {
        0 => Plain::get(d.hook()),
        1 => Plain::get("/api/v1/hooks").asking("limit", d.limit()),
        _ => Plain::post(d.hook() + "/test", None),
    }),
    ("withdraw", 2, |d| d.step("withdraw", |it| it.is_pending() && it.approvals > 0)),
    ("rejectWithReason", 1, |d| match d.change(KnownChange::is_pending) {
        Some(change) => Plain::post(format!("/api/v1/changes/{}/reject", change.id), Some(json!({ "reason": d.id }))),
        None => d.propose(),
    }),
];

impl Draw<'_> {
    /// Sometimes lets a request of any kind be about a key with numbers.
    pub(super) fn prefer_reviewed_key(&mut self) {
        if self.has_option(Share::Reviewed) {
            self.name = self.numeric_name();
        }
    }

    /// Adds the options of a direct write, or lets a reviewer make a step.
    pub(super) fn with_review_options(&mut self, mut drawn: Drawn) -> Drawn {
        let is_of = |resource| drawn.plain.path.split(['/', '?']).nth(3) == Some(resource);
        let is_of_hook = is_of("hooks");
        let is_of_reviewer = ["/approve", "/withdraw"].iter().any(|it| drawn.plain.path.ends_with(it));
        let is_of_resource = is_of("policies") || is_of_hook || drawn.plain.path.starts_with("/api/v1/changes/");
        if drawn.plain.method != Method::GET && (is_of("config") || is_of("txn")) {
            let (is_dry_run, overrides) = (self.has_option(Share::DryRun), self.has_option(Share::Override));
            let overrides = overrides && !drawn.plain.path.ends_with("/erase");
            drawn.plain = drawn.plain.asking("dryRun", is_dry_run.then_some(true));
            drawn.plain = drawn.plain.asking("override", overrides.then_some(self.id));
        } else if is_of("changes") && self.one_in(6) != is_of_reviewer {
            let reviewer = self.recent(&self.memory.reviewers);
            drawn.secret = self.own_secret().or(reviewer).unwrap_or(drawn.secret);
        }
        let skips_stages = ["/publish", "/advance"].iter().any(|it| drawn.plain.path.ends_with(it));
        if skips_stages && self.is_in_routine() {
            drawn.plain = drawn.plain.asking("override", self.has_option(Share::Override).then_some(self.id));
        } else if skips_stages && self.has_option(Share::Required) {
            drawn.plain = drawn.plain.asking("override", self.one_in(2).then_some(self.id));
        }
        let is_action = is_of_hook && drawn.plain.method == Method::POST;
        let is_write = drawn.plain.method != Method::GET && !is_action;
        if is_of_resource && is_write && self.has_option(Share::Teams) {
            let known = self.memory.changes.iter().find(|it| drawn.plain.path.contains(&it.id));
            let tag = known.map_or("*".to_owned(), |it| format!("\"{}\"", it.revision));
            drawn.plain = match self.pick(&[0, 1, 1, 2, 2, 2, 2]) {
                0 => drawn.plain.with("if-none-match", tag),
                1 => drawn.plain.with("if-match", tag),
                _ if drawn.plain.path.ends_with("/revert") => drawn.plain.asking("override", [self.id]),
                _ => drawn.plain,
            };
        }
        drawn
    }

    /// Sometimes a write that makes the check of this request out of date.
    pub fn racing(&mut self, kind: &str, request: &Plain) -> Option<Plain> {
        let is_checked = ["setPolicy", "setParents", "edit"].contains(&kind) && !request.path.contains("force=");
        if !is_checked || !self.has_option(Share::Race) {
            return None;
        }
        if let Some(parent) = request.body.as_ref().and_then(|body| body["parents"][0].as_str()) {
            self.name.0 = parent.to_owned();
        }
        let plain = Plain::put(self.entry(), json!({ "type": "number", "value": "1000003" }));
        Some(plain.asking("override", [self.id]).with_key(ADMIN_KEY, true).within(request.patience))
    }

    /// A value for the key of a change request. Schemas refuse some of them.
    pub(super) fn reviewed_content(&mut self) -> Value {
        if self.has_option(Share::Small) {
            return json!({ "type": "number", "value": self.pick(&["0", "1"]) });
        }
        let number = self.pick(&[0, 1, 1, 7, 25, 25, 1_000_003]).to_string();
        json!({ "type": self.pick(&["number", "number", "number", "json", "yaml", "string"]), "value": number })
    }

    fn reviewed_name(&mut self) -> Name {
        if self.has_option(Share::SameKeys) { (self.name.0.clone(), self.other_name().1) } else { self.numeric_name() }
    }

    fn numeric_name(&mut self) -> Name {
        (self.name.0.clone(), format!("{REVIEWED}{}", self.pick(&[0, 1, 2, 3, 4, 5])))
    }

    /// Mostly a recent one that suits a step. `None` if the clients should propose one first.
    pub(super) fn change(&mut self, suits: fn(&KnownChange) -> bool) -> Option<KnownChange> {
        if let Some(own) = self.own_change() {
            return Some(own);
        }
        let (all, is_any) = (&self.memory.changes, self.one_in(5));
        let suitable = Vec::from_iter(all.iter().filter(|it| is_any || suits(it)));
        let mut change = self.recent(&suitable)?.clone();
        if self.has(Share::Extreme) {
            change.id = "0".repeat(16);
        }
        Some(change)
    }

    pub(super) fn step(&mut self, step: &str, suits: fn(&KnownChange) -> bool) -> Plain {
        let Some(change) = self.change(suits) else { return self.propose() };
        let digest = if self.one_in(4) { change.digests.first() } else { change.digests.last() };
        let body = match step {
            "publish"
                if self.has_option(Share::NoRollout)
                    || (self.has_option(Share::Rollout) && self.one_in(6))
                    || (self.has_option(Share::Required) && self.one_in(2)) =>
            {
                Some(json!({ "digest": digest, "noRollout": true }))
            }
            "advance" => Some(
                json!({ "rollout": change.progress["rollout"].as_str().unwrap_or("1:1"), "stage": self.pick(&[1, 1, 2]) }),
            ),
            "abort" => Some(json!({ "reason": self.id })),
            "approve" | "publish" => Some(json!({ "digest": digest })),
            "comments" => Some(json!({ "text": self.id })),
            _ => None,
        };
        Plain::post(format!("/api/v1/changes/{}/{step}", change.id), body)
    }

    fn propose(&mut self) -> Plain {
        let first = if self.is_in_routine() { self.name.clone() } else { self.reviewed_name() };
        Plain::post("/api/v1/changes", Some(self.draft(first)))
    }

    fn draft(&mut self, first: Name) -> Value {
        let mut names = vec![first.clone()];
        if self.has_option(Share::Spanning) {
            let (namespace, key) = first;
            names.push((parent_of(&namespace).to_owned(), key));
        }
        for _ in 0..self.pick(if self.is_in_routine() { &[0, 0, 0, 1] } else { &[0, 0, 1, 2] }) {
            let namespace = if self.one_in(2) { self.other_name().0 } else { names[0].0.clone() };
            let other = (namespace, self.reviewed_name().1);
            names.extend(Some(other).filter(|other| !names.contains(other)));
        }
        let compared = (self.has(Share::Condition) && self.one_in(3)).then(|| self.other_name());
        let compare = Value::from_iter(compared.map(|name| {
            json!({ "namespace": name.0, "key": name.1, "revision": self.expected(&name).map(|it| it.to_string()) })
        }));
        let ops = Value::from_iter(names.into_iter().map(|(namespace, key)| {
            let deletes = self.one_in(6);
            let mut op = if deletes { Value::Null } else { self.reviewed_content() };
            if !deletes && self.has(Share::Label) {
                op["labels"] = self.pick(&[json!({}), json!({ "env": "prod" })]);
            }
            if !deletes {
                op = self.varied(op);
            }
            (op["namespace"], op["key"]) = (json!(namespace), json!(key));
            json!({ if deletes { "delete" } else { "set" }: op })
        }));
        let publish_at = self.has(Share::Timer).then(|| self.in_ms(&[0, 1_000, 2_000, 4_000])).flatten();
        let confirm_within = self.has(Share::Timer).then(|| self.pick(&["300ms", "1s", "3s"]));
        let mut draft = json!({
            "reason": self.id, "ops": ops, "compare": compare, "publishAt": publish_at, "confirmWithin": confirm_within,
        });
        if self.has_option(Share::Scheduled) {
            draft["publishAt"] = self.in_ms(&[500, 1_000]).into();
        } else if self.is_in_routine() && self.one_in(2) {
            // The next steps are to find it published.
            draft["publishAt"] = Value::Null;
        }
        if self.has_option(Share::Required) {
            draft["rolloutMinOutcomes"] = u8::from(self.one_in(8)).into();
        } else if self.has_option(Share::Rollout) {
            draft["rollout"] = if self.one_in(8) { Value::Null } else { self.stages() };
        }
        draft
    }

    /// The model knows only these keywords.
    fn schemas(&mut self) -> Value {
        let start = if self.has_option(Share::SameKeys) { "k" } else { REVIEWED };
        let patterns = [format!("{start}*"), format!("{start}*"), format!("{start}0"), "*1".to_owned()];
        let schemas = [
            json!({ "type": "integer", "maximum": 25 }),
            json!({ "type": "integer" }),
            json!({ "maximum": 7 }),
            json!({ "maximum": 25 }),
        ];
        (0..self.pick(&[0, 1, 1, 2])).map(|_| (self.pick(&patterns), self.pick(&schemas))).collect()
    }

    /// A hook mostly keeps its filter: it is owed only the events that all its filters let pass.
    fn set_hook(&mut self) -> Plain {
        let (path, is_usual) = (self.hook(), !self.one_in(10));
        let name = path.rsplit('/').next().unwrap_or_default();
        let (namespace, actions): (_, &[&str]) = match name {
            "hook0" => (None, &[]),
            "hook1" if is_usual => (Some("a".to_owned()), &[]),
            _ if is_usual => (None, &["change.*", "config.delete"]),
            _ => (Some(self.a_parent()), &["*.set", "change.*"]),
        };
        let host = if self.has(Share::Extreme) { "elsewhere.test" } else { HOST };
        let url = format!("http://{host}/{name}/{}", self.id);
        let mut body = json!({ "url": url, "namespace": namespace, "actions": actions, "values": self.one_in(3) });
        if self.has_option(Share::Teams) {
            body["effective"] = (!self.one_in(8)).into();
        }
        Plain::put(&path, self.with_receiver(name, body))
    }
}
