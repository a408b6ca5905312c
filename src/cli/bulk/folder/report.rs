//! What `confman apply` prints.

use confman_core::wire::{ChangeRequest, Settings};
use confman_plans::plan::{Drafts, Effect, Plan, Route};
use serde_json::{Value, json};

use crate::Failure;
use crate::bulk::plan::notes::{self, Files};
use crate::bulk::plan::show;
use crate::connection::Output;
use crate::output::{self, ProgressLines, Screen, count};
use crate::review::change;

pub(super) struct Report<'a> {
    format: Output,
    plan: &'a Plan,
    files: &'a Files,
    /// The work continues if nobody reads them.
    lines: ProgressLines,
    json: Value,
}

impl<'a> Report<'a> {
    pub fn new(format: Output, plan: &'a Plan, files: &'a Files) -> Report<'a> {
        Report { format, plan, files, lines: ProgressLines::new(), json: Value::Null }
    }

    pub fn plan(&mut self, route: &Route, drafts: &Drafts, without_file: &[String]) {
        let (plan, txns, mut notes) = (self.plan, route.batches().count(), Vec::new());
        if plan.is_empty() {
            let scope =
                if without_file.is_empty() { "the cluster matches" } else { "the namespaces with a file match" };
            notes.push(format!("nothing to change: {scope} the files"));
        }
        if !without_file.is_empty() {
            let names = notes::capped(without_file.iter().map(|namespace| format!("`{namespace}`"))).join(", ");
            notes
                .push(format!("no file for {names}. Removing a file deletes nothing: use `confman namespaces delete`"));
        }
        if plan.notes.unlisted > 0 {
            let entries = count(plan.notes.unlisted, "entry", "entries");
            notes.push(format!("the cluster has {entries} that the files do not have. --prune deletes such entries"));
        }
        let entries = count(route.draft.len() - drafts.waiting_deletes, "entry", "entries");
        let changes = drafts.changes.len();
        match changes {
            0 => {}
            1 => notes.push(format!("one change for review holds {entries}")),
            _ => notes.push(format!("{changes} changes for review hold {entries}: publish them in their order")),
        }
        if drafts.waiting_deletes > 0 {
            let deletes = count(drafts.waiting_deletes, "delete", "deletes");
            notes.push(format!("{deletes} must wait for the new entries: run this again when those are published"));
        }
        if txns + changes > 1 {
            let parts = match (count(txns, "transaction", "transactions"), changes) {
                (txns, 0) => txns,
                (txns, 1) => format!("{txns} and a change"),
                _ if txns == 0 => format!("{changes} changes"),
                (txns, _) => format!("{txns} and {changes} changes"),
            };
            notes.push(format!("the plan is not atomic: it takes {parts}, and readers see the states in between"));
        }
        if !plan.settings.is_empty() {
            notes.push("descriptions and parents are written in steps of their own".to_owned());
        }
        match self.format {
            Output::Text => self.lines.print_painted(&show::text(plan, Screen::stdout())),
            Output::Markdown => return self.markdown(&notes),
            Output::Json => {
                self.json = self.json();
                (self.json["transactions"], self.json["review"]) = (txns.into(), (!route.draft.is_empty()).into());
                self.json["withoutFile"] = without_file.into();
            }
        }
        notes.iter().for_each(|note| output::note(note));
    }

    fn markdown(&mut self, notes: &[String]) {
        let mut text = show::markdown(self.plan);
        let warnings = notes::lines(&self.plan.notes.warnings, self.files).into_iter().map(|line| ('!', line));
        if warnings.len() > 0 {
            text += &format!("#### Warnings\n\n{}", show::block(&Vec::from_iter(warnings)));
        }
        let summary = (!self.plan.is_empty()).then(|| show::summary(self.plan));
        text.extend(summary.iter().chain(notes).map(|note| format!("- {note}\n")));
        self.lines.print(&text);
    }

    fn json(&self) -> Value {
        let plan = self.plan;
        let item = |effect: Effect<'_>| {
            let mut item = show::item(plan, &effect);
            (item["namespace"], item["file"]) = (effect.namespace.into(), json!(self.files.get(effect.namespace)));
            (item["before"], item["after"]) =
                (item["before"].take(), json!(effect.after.map(|seen| effect.value(seen))));
            item
        };
        let show = |it: &Settings| json!({ "description": it.description, "parents": it.parents });
        let settings = plan.settings.iter().map(|(namespace, new)| {
            let before = plan.current(namespace).map(|old| show(&old.into()));
            let inherited = Vec::from_iter(plan.effects_of_parents(namespace).into_iter().map(item));
            let file = self.files.get(namespace);
            json!({ "namespace": namespace, "file": file, "before": before, "after": show(new), "inherited": inherited })
        });
        json!({
            "differs": !plan.is_empty(),
            "items": Vec::from_iter(show::effects(plan).map(item)),
            "settings": Vec::from_iter(settings),
            "warnings": plan.notes.warnings,
        })
    }

    /// Tells what was done to a change. In JSON, `change` is the first one, and `changes` has all.
    pub fn change(&mut self, did: &str, change: &ChangeRequest) {
        let mut all = self.json["changes"].as_array().cloned().unwrap_or_default();
        all.push(json!(change));
        self.result(&change::result_line(did, change), "change", all[0].clone());
        self.json["changes"] = all.into();
    }

    pub fn result(&mut self, line: &str, member: &str, value: Value) {
        match self.format {
            Output::Text => self.lines.print(line),
            Output::Markdown => self.lines.print(&format!("- {line}")),
            Output::Json => self.json[member] = value,
        }
    }

    pub fn finish(mut self) -> Result<(), Failure> {
        if self.format == Output::Json {
            self.lines.print(&format!("{}\n", self.json));
        }
        self.lines.finish()
    }
}
