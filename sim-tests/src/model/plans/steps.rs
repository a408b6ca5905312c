//! What a plan says about one key: its step, its operation, its notes, and the warnings that depend on no other key.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::reads::KeyState;
use super::wishes::{Decision, Goal, Wish};
use super::{in_transactions, items, warnings};
use crate::model::environments::shown;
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

    pub fn has_step(&self) -> bool {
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
        let found = json!({
            "steps": Vec::from_iter(self.own(items(&plan["steps"]))),
            "operations": Vec::from_iter(in_transactions(plan, "ops").filter_map(|op| self.performed(op))),
            "comparisons": Vec::from_iter(self.own(in_transactions(plan, "compare"))),
            "problems": self.kinds(&plan["problems"]),
            "skipped": self.kinds(&plan["skipped"]),
        });
        Variables::default().check(format_args!("of {}", self.key), &expected, &found)?;
        if let Goal::File(file) = &self.wish.goal {
            let stored = self.stored.as_ref().filter(|_| !matches!(self.decision, Decision::Problem(_)));
            file.check_way_back(self.key, (&self.before, &self.wish.namespace), stored, plan)?;
        }

        let expected = warnings::of(&[self]);
        let [expected, found] = [&expected, &plan["warnings"]]
            .map(|notes| BTreeSet::from_iter(self.kinds(notes).into_iter().filter(|it| !OF_NAMESPACES.contains(it))));
        if expected != found {
            return Err(format!("the warnings for {} must be {expected:?}, and are {found:?}", self.key));
        }
        Ok(())
    }

    fn own<'v>(&self, all: impl IntoIterator<Item = &'v Value>) -> impl Iterator<Item = &'v Value> {
        all.into_iter().filter(|item| item["key"] == self.key)
    }

    fn kinds<'v>(&self, notes: &'v Value) -> Vec<&'v str> {
        self.own(items(notes)).filter(|note| !super::reach::is_of_node(note)).map(|note| text(&note["kind"])).collect()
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
}

/// The entry that a set makes of an old one.
fn stored(wish: &Wish, key: &str, new: &Content, old: Option<&Value>) -> Value {
    written(&(wish.namespace.clone(), key.to_owned()), new, old.unwrap_or(&Value::Null), Value::Null, "")
}
