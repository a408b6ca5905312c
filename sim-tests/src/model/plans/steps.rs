//! What a plan says about one key: its step, its operation, its notes, and the warnings that depend on no other key.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::items;
use super::reads::KeyState;
use super::wishes::{Decision, Goal, Wish};
use crate::model::environments::{is_secret, shown};
use crate::model::layouts::as_text;
use crate::model::parse::content;
use crate::model::pattern::Variables;
use crate::model::request::Content;
use crate::model::state::text;
use crate::model::writes::written;

/// The kinds of warnings that concern several keys.
const OF_NAMESPACES: [&str; 3] = ["broken-reference", "variable-clash", "replaced-keys"];

/// One key, before and after a plan.
pub struct Outcome<'a> {
    pub wish: &'a Wish,
    pub key: &'a str,
    pub before: KeyState<'a>,
    pub decision: Decision,
    /// The entry that the namespace of the wish stores afterwards.
    stored: Option<Value>,
}

impl<'a> Outcome<'a> {
    pub fn new(wish: &'a Wish, key: &'a str, before: KeyState<'a>, decision: Decision) -> Outcome<'a> {
        let old = before.own(&wish.namespace);
        let stored = match &decision {
            Decision::Set(new) => Some(stored(wish, key, new, old)),
            Decision::Delete => None,
            _ => old.cloned(),
        };
        Outcome { wish, key, before, decision, stored }
    }

    fn has_step(&self) -> bool {
        matches!(self.decision, Decision::Set(_) | Decision::Delete)
    }

    /// The effective entry of a namespace after the plan.
    pub fn after(&self, namespace: &str) -> Option<&Value> {
        self.before.family.sources[namespace].iter().find_map(|source| {
            if *source == self.wish.namespace { self.stored.as_ref() } else { self.before.own(source) }
        })
    }

    /// Checks all that a plan has about the key.
    pub fn check(&self, plan: &Value) -> Result<(), String> {
        let expected = json!({
            "steps": Vec::from_iter(self.has_step().then(|| self.step())),
            "operations": Vec::from_iter(self.has_step().then(|| json!({ "stores": self.stored }))),
            "comparisons": Vec::from_iter(self.has_step().then(|| self.comparison())),
            "problems": if let Decision::Problem(kind) = self.decision { vec![kind] } else { Vec::new() },
            "skipped": if let Decision::Skipped(kind) = self.decision { vec![kind] } else { Vec::new() },
        });
        let in_transactions = |member| items(&plan["transactions"]).iter().flat_map(move |txn| items(&txn[member]));
        let found = json!({
            "steps": Vec::from_iter(self.own(items(&plan["steps"]))),
            "operations": Vec::from_iter(in_transactions("ops").filter_map(|op| self.performed(op))),
            "comparisons": Vec::from_iter(self.own(in_transactions("compare"))),
            "problems": self.kinds(&plan["problems"]),
            "skipped": self.kinds(&plan["skipped"]),
        });
        Variables::default().check(format_args!("of {}", self.key), &expected, &found)?;
        if let Goal::File(file) = &self.wish.goal {
            file.check_way_back(self.key, self.stored.as_ref(), plan)?;
        }

        let mut warned = self.kinds(&plan["warnings"]);
        warned.retain(|kind| !OF_NAMESPACES.contains(kind));
        let required = self.warnings(&self.wish.namespace);
        let of_descendants = self.before.family.descendants.iter().flat_map(|it| self.warnings(it));
        let allowed = BTreeSet::from_iter(of_descendants.chain(required.clone()));
        if let Some(kind) = required.iter().find(|kind| !warned.contains(kind)) {
            return Err(format!("it must have the warning {kind} for {}", self.key));
        }
        match warned.iter().find(|kind| !allowed.contains(**kind)) {
            Some(kind) => Err(format!("it must not have the warning {kind} for {}", self.key)),
            None => Ok(()),
        }
    }

    fn own<'v>(&self, all: impl IntoIterator<Item = &'v Value>) -> impl Iterator<Item = &'v Value> {
        all.into_iter().filter(|item| item["key"] == self.key)
    }

    fn kinds<'v>(&self, notes: &'v Value) -> Vec<&'v str> {
        self.own(items(notes)).map(|note| text(&note["kind"])).collect()
    }

    /// What an operation of a transaction would store, if it is about the key.
    fn performed(&self, op: &Value) -> Option<Value> {
        let subject = op.get("set").unwrap_or(&op["delete"]);
        if subject["key"] != self.key || subject["namespace"] != self.wish.namespace {
            return None;
        }
        let old = self.before.own(&self.wish.namespace);
        Some(json!({ "stores": op.get("set").map(|set| stored(self.wish, self.key, &content(set), old)) }))
    }

    fn comparison(&self) -> Value {
        let revision = self.before.own(&self.wish.namespace).map(|old| &old["revision"]);
        json!({ "namespace": self.wish.namespace, "key": self.key, "revision": revision })
    }

    fn step(&self) -> Value {
        let namespace = self.wish.namespace.as_str();
        let before = self.before.effective(namespace).map(|entry| shown(entry, namespace, true));
        let after = self.after(namespace).map(|entry| shown(entry, namespace, true));
        let change = match (&before, &after) {
            (None, _) => "added",
            (_, None) => "removed",
            _ => "changed",
        };
        let members = ["value", "type", "labels", "secret", "from"];
        let after = after.map(|entry| Value::from_iter(members.map(|member| (member, entry[member].clone()))));
        // A set reaches the descendants that inherit the entry afterwards, and a delete those that did before.
        let inherits = |descendant: &&String| {
            let entry = if self.stored.is_some() { self.after(descendant) } else { self.before.effective(descendant) };
            entry.is_some_and(|entry| entry["namespace"] == namespace)
        };
        let reached = Vec::from_iter(self.before.family.descendants.iter().filter(inherits));
        let reaches = Some(reached).filter(|all| !all.is_empty());
        json!({
            "namespace": namespace, "key": self.key, "change": change, "deletes": self.stored.is_none(),
            "before": before, "after": after, "reaches": reaches, "line": self.wish.line(self.key),
        })
    }

    /// The kinds of warnings that the step causes in a namespace.
    fn warnings(&self, namespace: &str) -> Vec<&'static str> {
        let before = self.before.effective(namespace);
        let after = self.after(namespace);
        let changes_type = before.zip(after).is_some_and(|(before, after)| changes_type(before, after));
        let new = self.stored.as_ref().filter(|_| self.has_step());
        let old = self.before.own(&self.wish.namespace);
        let inherits_secret = before.is_some_and(|entry| is_secret(entry) && entry["namespace"] != namespace);
        let all = [
            ("type-change", changes_type),
            ("overrides-secret", inherits_secret && new.is_some() && after.is_some_and(|entry| !is_secret(entry))),
            ("old-values", new.is_some_and(is_secret) && old.is_some_and(|old| !is_secret(old))),
            ("empty-secret", new.is_some_and(|new| is_secret(new) && as_text(new).is_empty())),
        ];
        all.into_iter().filter_map(|(kind, applies)| applies.then_some(kind)).collect()
    }
}

/// A null has no type to lose.
pub fn changes_type(before: &Value, after: &Value) -> bool {
    let was_null = !is_secret(before) && before["type"] == "json" && text(&before["value"]).trim() == "null";
    before["type"] != after["type"] && !was_null
}

/// The entry that a set makes of an old one.
fn stored(wish: &Wish, key: &str, new: &Content, old: Option<&Value>) -> Value {
    written(&(wish.namespace.clone(), key.to_owned()), new, old.unwrap_or(&Value::Null), Value::Null, "")
}
