//! The kinds of requests about instances and rolling changes.

use serde_json::{Value, json};

use super::draw::Drawn;
use super::{Draw, Kind};
use crate::model::ADMIN;
use crate::plain::Plain;
use crate::schedule::Share;

pub const ROLLOUT_KINDS: &[Kind] = &[
    ("advance", 2, |d| d.step("advance", |it| it.progress.is_object())),
    ("abort", 1, |d| d.step("abort", |it| it.progress.is_object())),
    ("repair", 2, |d| {
        let previous = d.memory.revisions.get(&d.name).and_then(|all| all.iter().nth_back(1)).copied();
        let body = json!({ "revision": previous.unwrap_or_else(|| d.version()).to_string() });
        Plain::post(d.below("rollback"), Some(body))
    }),
    ("canaries", 2, |d| {
        let id = d.change(|it| it.progress.is_object()).map_or("0".repeat(16), |change| change.id);
        Plain::get(format!("/api/v1/changes/{id}/instances")).asking("limit", d.limit())
    }),
    ("instances", 2, |d| Plain::get(d.of("instances")).asking("limit", d.limit())),
    // It is a read with a body, and becomes a POST when it is complete. It never applies its entries.
    ("poll", 2, |d| {
        let plain = Plain::get(d.of("instances")).asking("prefix", d.prefix()).asking("wait", ["100ms"]);
        let plain = plain.asking("effective", [!d.one_in(4)]).asking("required", [d.one_in(2)]).asking("delta", [true]);
        Plain { body: Some(d.report()), ..plain }
    }),
];

impl Draw<'_> {
    /// Lets a write ask for default stages. A dry run has no log entry that would tell what its node has found.
    pub(super) fn with_default_stages(&mut self, mut drawn: Drawn) -> Drawn {
        if drawn.may_change_values() && !drawn.plain.path.contains("dryRun=") && self.has_option(Share::Staged) {
            drawn.plain = drawn.plain.with("x-confman-rollout", "default");
        }
        drawn
    }

    /// The body of a poll. The reports of a worker overtake each other, and reach several nodes.
    fn report(&mut self) -> Value {
        if self.has_option(Share::Unchecked) {
            return json!({ "name": "sidecar", "process": self.id, "unchecked": true });
        }
        if !self.has_option(Share::Worker) {
            return json!({ "name": self.pick(&["app0", "laptop", "laptop"]), "process": self.id });
        }
        json!({
            "name": "pool", "process": self.pick(&["first", "second"]), "sequence": self.pick(&[1, 2, 3, 4]),
            "labels": { "zone": self.pick(&["a", "b"]) },
            "applied": { "tag": "old", "revision": self.pick(&["1:9", "1:10", "2:11"]) },
            "outcomes": { "ok": self.pick(&[0, 10, 20]), "failed": self.pick(&[0, 1]) },
        })
    }

    /// The member `rollout`, in the form in which a node shows it.
    pub(super) fn stages(&mut self) -> Value {
        let stages = Value::from_iter((0..self.pick(&[1, 1, 2])).map(|_| {
            let mut stage = json!({ "percent": self.pick(&[1, 50, 100]) });
            match self.pick(&[0, 1, 2, 2, 2, 2]) {
                0 => {}
                1 => (stage["bake"], stage["labels"]) = (json!("300ms"), json!({ "zone": "a" })),
                _ => stage["bake"] = self.pick(&["300ms", "300ms", "1s"]).into(),
            }
            stage
        }));
        let mut plan =
            json!({ "stages": stages, "timeout": self.pick(&["1s", "2s"]), "toleratePercent": self.pick(&[0, 0, 50]) });
        if self.one_in(4) {
            plan["principals"] = json!([self.pick(&[ADMIN, ADMIN, "shared"])]);
        }
        plan
    }
}
