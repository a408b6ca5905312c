//! The kinds of requests about plans.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::draw::{Draw, Drawn};
use super::kinds::Kind;
use crate::confidential::MARK;
use crate::plain::Plain;
use crate::schedule::{NAMESPACES, Share};

/// The client makes and executes the plan, as the commands do.
pub const PLAN: &str = "plan";
/// A node makes the plan, as for the console.
pub const ASK_PLAN: &str = "askPlan";
/// The same two for the revert of a revision.
pub const REVERT: &str = "revertRevision";
pub const ASK_REVERT: &str = "askRevert";

/// Whether the client makes many requests for an operation of this kind.
pub fn is_executed_plan(kind: &str) -> bool {
    [PLAN, REVERT].contains(&kind)
}

pub const PLAN_KINDS: &[Kind] = &[
    (PLAN, 2, |d| Plain::post("/api/v1/plans", Some(d.wish()))),
    (ASK_PLAN, 3, |d| {
        if d.has_option(Share::Import) {
            let file = d.imported_file();
            return Plain::post("/api/v1/plans", Some(json!({ "namespace": d.name.0, "file": file })));
        }
        if d.one_in(3) {
            return Plain::post("/api/v1/plans", Some(d.wish_of_warnings()));
        }
        let mut wish = if d.one_in(4) { d.wish_of_file() } else { d.wish() };
        let keys = d.one_in(4).then(|| d.some_keys());
        if wish["rollback"].is_object() {
            wish["rollback"]["to"] = d.moment().into();
        }
        for goal in ["promote", "rollback"] {
            if let Some((goal, keys)) = wish.get_mut(goal).zip(keys.as_ref()) {
                goal["keys"] = json!(keys);
            }
        }
        Plain::post("/api/v1/plans", Some(wish))
    }),
    (REVERT, 1, |d| Plain::post("/api/v1/plans", Some(d.wish_of_revert()))),
    (ASK_REVERT, 2, |d| Plain::post("/api/v1/plans", Some(d.wish_of_revert()))),
];

impl Draw<'_> {
    pub(super) fn some_keys(&mut self) -> BTreeSet<String> {
        BTreeSet::from([self.name.1.clone(), self.other_name().1, self.other_name().1])
    }

    pub(super) fn with_series(&mut self, mut drawn: Drawn) -> Drawn {
        if drawn.may_change_values() && self.has_option(Share::Series) {
            drawn.plain = drawn.plain.with("x-confman-series", self.pick(&["first", "first", "second"]));
        }
        drawn
    }

    /// Edits, a promotion or a rollback, in the form of the REST API.
    fn wish(&mut self) -> Value {
        let mut wish = match self.pick(&[0, 1, 2]) {
            0 => {
                let keys = self.some_keys();
                let edit = |key| {
                    if self.one_in(3) { json!({ "key": key }) } else { json!({ "key": key, "set": self.content() }) }
                };
                json!({ "edits": Value::from_iter(keys.into_iter().map(edit)) })
            }
            1 => {
                let from = self.pick(&NAMESPACES[..self.workload.namespaces]);
                let secret = self.other_name().1;
                json!({ "promote": { "from": from, "prune": self.one_in(2), "secrets": [secret] } })
            }
            _ => json!({ "rollback": { "to": self.version().to_string(), "keepSecrets": self.one_in(2) } }),
        };
        wish["namespace"] = json!(self.name.0);
        wish
    }

    fn wish_of_revert(&mut self) -> Value {
        // Most older revisions only have conflicts.
        let revision = match self.memory.versions.get(&self.name.0).and_then(|known| known.last().copied()) {
            Some(latest) if !self.one_in(3) => latest,
            _ => self.version(),
        };
        let mut wish = json!({ "revert": { "revision": revision.to_string(), "secrets": self.one_in(2) } });
        if self.one_in(5) {
            wish["namespace"] = json!(self.name.0);
        }
        wish
    }

    /// Operations to check, as `confman set` and `confman txn` send them.
    fn wish_of_warnings(&mut self) -> Value {
        let mut ops = Vec::new();
        for key in self.some_keys() {
            let (verb, mut op) = if self.one_in(3) { ("delete", json!({})) } else { ("set", json!(self.content())) };
            op["namespace"] = json!(self.name.0);
            op["key"] = json!(key);
            ops.push(json!({ verb: op }));
        }
        json!({ "check": ops })
    }

    /// A file of properties. Entries often have its values already.
    fn wish_of_file(&mut self) -> Value {
        let mut text = String::new();
        let mut secrets = Vec::new();
        for key in self.some_keys() {
            let mut value = if self.one_in(3) { self.value() } else { self.pick(&["1", "25", "true"]).to_owned() };
            if self.has_option(Share::Sealed) {
                value = format!("{MARK}{value}");
                secrets.push(key.clone());
            }
            text += &format!("{key}={value}\n");
        }
        let file = json!({ "name": "app.properties", "text": text, "prune": self.one_in(2), "secretKeys": secrets });
        json!({ "namespace": self.name.0, "file": file })
    }
}
