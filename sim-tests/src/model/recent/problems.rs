//! The problems of change requests, and the revisions that the problems of instances name.

use serde_json::Value;

use super::{Page, rows};
use crate::model::environments::is_secret;
use crate::model::reviews::changes::{changed, due, is_readable, may_be_removed};
use crate::model::reviews::items;
use crate::model::state::{Change, Id, revision, text};

impl Page<'_> {
    pub(super) fn check_problems(&self, is_first: bool) -> Result<(), String> {
        let found = items(&self.told.body["problems"]);
        if let Some(problem) = found.iter().find(|problem| !is_first || !self.allows(problem)) {
            return Err(format!("it must not have the problem {problem}"));
        }
        if !is_first {
            return Ok(());
        }
        let requests =
            self.state.rows(Id::Change(String::new()), &self.cut).take_while(|(id, _)| matches!(id, Id::Change(_)));
        for (id, request) in requests {
            let Some(request) = request.filter(|it| is_readable(it, self.caller)) else { continue };
            let home = text(&request["home"]);
            if let Some(kind) = self.trouble(id, request)
                && self.has_group_of(home)
                && !may_be_removed(request, self.floor(home))
                && changed(request).into_iter().any(|namespace| self.selects(namespace))
                && !found.iter().any(|problem| problem["change"] == request["id"])
            {
                return Err(format!("it must have the problem {kind} of the change {id}"));
            }
        }
        Ok(())
    }

    fn trouble(&self, id: &Id, request: &Value) -> Option<&'static str> {
        let last =
            self.state.changes(id).rfind(|it| self.cut.has(it.stamp.at) && it.action != "change.approval-void")?;
        if last.action.ends_with("-failed") {
            let is_over =
                request["state"] == "published" && !items(&request["diff"]).iter().any(|it| self.remains(request, it));
            return (!is_over).then_some("timer-failed");
        }
        let is_aborted = request["state"] == "draft" && request["attempt"].is_object() && request["notice"].is_string();
        let is_written_since = |item: &Value| {
            let id = Id::Entry((text(&item["namespace"]).to_owned(), text(&item["key"]).to_owned()));
            let latest = self.state.changes(&id).rfind(|it| self.cut.has(it.stamp.at));
            let is_there = |it: &&Change| it.after.is_some() || it.stamp.at.index.0 > self.floor(&it.namespace);
            latest.filter(is_there).is_some_and(|it| Some(it.stamp.at.index) > revision(request).map(|at| at.index))
        };
        (is_aborted && !items(&request["diff"]).iter().any(is_written_since)).then_some("rollout-aborted")
    }

    /// Whether an item of the diff of a published change lacks its earlier value, for all that its group knows.
    fn remains(&self, request: &Value, item: &Value) -> bool {
        let namespace = text(&item["namespace"]);
        if self.owner(namespace, &self.cut) != self.owner(text(&request["home"]), &self.cut) {
            return true;
        }
        let id = Id::Entry((namespace.to_owned(), text(&item["key"]).to_owned()));
        let base = &item["base"];
        let Some(now) = self.state.row(&id, &self.cut) else { return base.is_object() };
        is_secret(now) || is_secret(base) || now["value"] != base["value"]
    }

    fn allows(&self, problem: &Value) -> bool {
        let namespace = text(&problem["namespace"]);
        let Some(id) = problem["change"].as_str().map(|id| Id::Change(id.to_owned())) else {
            let mut namespaces = items(&problem["others"]).iter().map(text).chain([namespace]);
            let mut rows = items(&problem["writes"]).iter().chain(problem.get("after"));
            return namespaces.all(|it| self.selects(it)) && rows.all(|row| self.is_readable_row(row));
        };
        self.state.row(&id, &self.cut).is_some_and(|request| {
            // The clock of a node decides whether a timer is overdue.
            let kind = due(request)
                .filter(|_| request["waitsFor"].is_null())
                .map(|_| "timer-overdue")
                .or(self.trouble(&id, request));
            problem["kind"].as_str() == kind
                && is_readable(request, self.caller)
                && changed(request).contains(namespace)
        })
    }

    /// Whether each difference is a change of that revision that the caller may see. It can be newer than the page.
    fn is_readable_row(&self, row: &Value) -> bool {
        let Some(at) = revision(row) else { return false };
        let changes = self.state.between(at.group(), at.index.0 - 1, at.index.0);
        items(&row["diffs"]).iter().all(|diff| {
            let mut named =
                changes.iter().filter(|it| diff["namespace"] == it.namespace && diff["key"].as_str() == rows::key(it));
            named.any(|it| {
                self.selects(&it.namespace)
                    || self.descendants.iter().any(|descendant| descendant.has(it) != Some(false))
            })
        })
    }
}
