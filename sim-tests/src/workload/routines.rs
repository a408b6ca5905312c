//! The kinds and options of requests that only routines have. They are all about the entry of their routine.

use rand::RngExt;
use serde_json::{Value, json};

use super::draw::Draw;
use super::kinds::Kind;
use super::memory::KnownChange;
use super::reviews::REVIEWER;
use crate::confidential::ADMIN_KEY;
use crate::plain::Plain;
use crate::schedule::{NAMESPACES, Share};

pub(super) const ROUTINE_KINDS: &[Kind] = &[
    ("inherit", 0, |d| Plain::put(d.of("namespaces"), json!({ "parents": [parent_of(&d.name.0)] }))),
    ("disinherit", 0, |d| Plain::put(d.of("namespaces"), json!({ "parents": [] }))),
    // One transaction sets or deletes the key in the namespace and in its parent.
    ("writeBoth", 0, |d| {
        let (own, key) = d.name.clone();
        let ops = [own.as_str(), parent_of(&own)].map(|namespace| {
            let deletes = d.one_in(2);
            let mut op = if deletes { Value::Null } else { d.content() };
            op["namespace"] = json!(namespace);
            op["key"] = json!(key);
            json!({ if deletes { "delete" } else { "set" }: op })
        });
        Plain::post("/api/v1/txn", Some(json!({ "ops": ops })))
    }),
    ("requireKey", 0, |d| d.set_policy(json!({ "required": [d.name.1] }))),
    ("setSchema", 0, |d| d.set_policy(json!({ "schemas": { &d.name.1: { "type": "integer", "maximum": 7 } } }))),
    ("requireApprovals", 0, |d| {
        let members = json!({ "approvals": d.pick(&[1, 1, 2]), "selfApproval": d.one_in(3) });
        d.set_policy(members)
    }),
    ("ignoreSpring", 0, |d| {
        let members = json!({ "approvals": 1, "spring": d.one_in(4) });
        d.set_policy(members)
    }),
    ("createAdmin", 0, |d| d.create_key(d.own_api_key(), "admin")),
    ("createReviewer", 0, |d| d.create_key(d.own_reviewer(), "publisher")),
    ("rotateReviewer", 0, |d| {
        let body = json!({ "keepOld": d.pick(&[None, Some("3000d")]) });
        Plain::post(format!("/api/v1/keys/{}/rotate", d.own_reviewer()), Some(body))
    }),
    ("requireStages", 0, |d| {
        let mut members = json!({ "rollout": d.stages(), "rolloutRequired": true });
        if d.has_option(Share::Unchecked) {
            members["rolloutAcceptUnchecked"] = true.into();
        }
        d.set_policy(members)
    }),
    ("defaultStages", 0, |d| {
        let members = json!({ "rollout": d.stages(), "rolloutRequired": false });
        d.set_policy(members)
    }),
];

/// The namespace that routines use as the parent of this one.
pub fn parent_of(namespace: &str) -> &'static str {
    NAMESPACES.into_iter().skip_while(|other| *other != namespace).nth(1).unwrap_or(NAMESPACES[0])
}

impl Draw<'_> {
    pub(super) fn is_in_routine(&self) -> bool {
        self.workload.shares.contains_key(&Share::Routine)
    }

    /// Sets a policy that demands only what these members say.
    fn set_policy(&self, members: Value) -> Plain {
        let mut body = json!({ "approvals": 0, "selfApproval": false, "schemas": {} });
        for (name, value) in members.as_object().into_iter().flatten() {
            body[name] = value.clone();
        }
        Plain::put(self.of("policies"), body)
    }

    /// The name of the API key that belongs to the entry.
    pub(super) fn own_api_key(&self) -> String {
        format!("key{}", self.name.1.replace(|letter: char| !letter.is_ascii_digit(), ""))
    }

    /// The name of a second key, with which clients approve changes.
    fn own_reviewer(&self) -> String {
        format!("{REVIEWER}-of-{}", self.own_api_key())
    }

    fn create_key(&self, name: String, role: &str) -> Plain {
        Plain::post("/api/v1/keys", Some(json!({ "name": name, "grants": [{ "role": role, "prefix": self.name.0 }] })))
    }

    /// A role on the namespace, and a lower one on its parent.
    pub(super) fn spanning_grants(&mut self) -> Value {
        let lower = json!({ "role": self.pick(&["reader", "writer", "writer"]), "prefix": parent_of(&self.name.0) });
        json!([lower, { "role": self.pick(&["publisher", "admin"]), "prefix": self.name.0 }])
    }

    /// A string of that key, if the step asks for one.
    pub(super) fn own_secret(&mut self) -> Option<String> {
        let rotations = if self.has_option(Share::OldKey) {
            self.pick(&[1, 2, 2])
        } else if self.has_option(Share::OwnKey) {
            0
        } else {
            return None;
        };
        let all = self.memory.key_strings.get(&self.own_api_key())?;
        all.iter().nth_back(rotations).or(all.first()).cloned()
    }

    /// In a routine, the change request about its key that has changed last.
    pub(super) fn own_change(&self) -> Option<KnownChange> {
        if !self.is_in_routine() {
            return None;
        }
        self.memory.changes.iter().rfind(|change| change.first.1 == self.name.1).cloned()
    }

    /// Writes of the entry, or of that of its parent, which others send at the same time as the request.
    pub fn crowd(&mut self) -> Vec<Plain> {
        if !self.has_option(Share::Crowd) {
            return Vec::new();
        }
        if self.one_in(2) {
            self.name.0 = parent_of(&self.name.0).to_owned();
        }
        let mut writes = Vec::new();
        for number in 1..=self.rng.random_range(1..=4) {
            let id = format!("{}+{number}", self.id);
            let value = json!({ "value": format!("{id}|{}", "v".repeat(number)) });
            let write = if self.one_in(5) { Plain::delete(self.entry()) } else { Plain::put(self.entry(), value) };
            writes.push(write.with_key(ADMIN_KEY, true).with("x-request-id", id));
        }
        writes
    }
}
