//! The rules that were in force for a request: its credential, quotas, policies, parents, the floor of history, and splits.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use serde_json::Value;

use super::{Cause, describe, describe_grants, parents};
use crate::model::logs::Does;
use crate::model::request::{Credential, Op, Read, Request, Write};
use crate::model::state::{Change, Cut, Id};
use crate::model::tokens::Token;
use crate::model::writes::with_parents;
use crate::model::{Exchange, Model, version_of};

/// The most changes of an API key that are told, besides its creation.
const KEY_CHANGES_MAX: usize = 2;

/// Finds the rules for one request.
struct Rules<'a, 'r> {
    model: &'a Model,
    request: &'r Request,
    /// The state that decides its response.
    cut: Cut,
    /// The changes that may have happened by the time of its response.
    earlier: Vec<&'a Change>,
    /// The namespaces that it names, also through its change request.
    namespaces: BTreeSet<String>,
    found: Vec<Cause<'a>>,
}

impl Model {
    /// The rules for a request that has ended at this time. `report` is the text of the violation.
    pub(super) fn rules(
        &self,
        request: &Request,
        own: Option<&Exchange>,
        at: Duration,
        report: &str,
    ) -> Vec<Cause<'_>> {
        let mut rules = Rules {
            model: self,
            request,
            cut: self.deciding_state(own, at),
            earlier: self.earlier_changes(at),
            namespaces: self.named_namespaces(request).into_iter().map(str::to_owned).collect(),
            found: Vec::new(),
        };
        rules.add_credential();
        rules.add_change_request();
        rules.add_quotas();
        rules.add_policies();
        rules.add_parents();
        if names_the_past(request) || report.contains("compacted") {
            rules.add_floors();
        }
        rules.add_splits(report.contains("group"));
        rules.found
    }

    /// The state before the log entry of a write, or that of the version of a response, or else the newest one.
    fn deciding_state(&self, own: Option<&Exchange>, at: Duration) -> Cut {
        if let Some(own) = own.filter(|own| !own.request.op.spans_groups()) {
            if let Some(entry) = self.log_entry_of(&own.id) {
                return self.logs.cut(entry.group(), entry.index.0 - 1);
            }
            if let Some(version) = own.response.as_ref().and_then(|(_, response)| version_of(response)) {
                return self.logs.cut(version.group(), version.index.0);
            }
        }
        let changed = self.earlier_changes(at).into_iter().map(|change| change.stamp.at);
        Cut::from_iter(changed.chain(self.shown.before(None, at + Duration::from_nanos(1))))
    }
}

/// Whether the response depends on how much history is kept.
fn names_the_past(request: &Request) -> bool {
    let of_op = match &request.op {
        Op::Write(write) => matches!(write, Write::RollBack(..) | Write::Step(..)),
        Op::Read(Read::Watch { from, .. }) => !from.is_empty(),
        Op::Read(Read::Spring(spring)) => spring.labels.iter().any(|label| !label.is_empty()),
        Op::Read(Read::Comparison(sides)) => sides.iter().any(|(_, moment)| moment.is_some()),
        Op::Read(Read::History(_) | Read::Audit(..) | Read::Resource(Id::Change(_))) => true,
        Op::Read(read) => !read.moments().is_empty(),
    };
    of_op || request.cursor.is_some()
}

impl<'a> Rules<'a, '_> {
    fn add(&mut self, change: &'a Change, remark: &str) {
        self.found.push(Cause { request: &change.stamp.request, line: Some(describe(change) + remark) });
    }

    /// Adds a rule that no request has made.
    fn add_fact(&mut self, line: String) {
        self.found.push(Cause { request: "", line: Some(line) });
    }

    /// The changes of a row in the deciding state, newest first.
    fn changes(&self, id: &Id) -> Vec<&'a Change> {
        self.model.state.changes(id).rev().filter(|change| self.cut.has(change.stamp.at)).collect()
    }

    /// API keys are in group 0, so the deciding state of another group says nothing about them.
    fn add_credential(&mut self) {
        let credential = &self.request.credential;
        if *credential == Credential::Admin {
            return;
        }
        if let Some(token) = self.model.secrets.token(credential) {
            return self.add_token(token);
        }
        let Some(caller) = self.model.secrets.caller(credential) else {
            return self.add_fact("its credential is no valid token, and no API key has had it".to_owned());
        };
        let Some((name, created_at)) = caller.key.as_ref().and_then(|key| key.split_once(' ')) else { return };
        let id = Id::Key(name.to_owned());
        let is_created = |change: &Change| change.after.as_ref().is_some_and(|row| row["createdAt"] == created_at);
        let changes = self.earlier.iter().copied().filter(|change| change.id == id);
        let changes = Vec::from_iter(changes.skip_while(|change| !is_created(change)));
        let ended = self.model.secrets.ended(credential);
        for (n, change) in changes.iter().copied().enumerate() {
            if Some(change.stamp.at) == ended {
                self.add(change, ", which ends the secret of the request");
            } else if n == 0 {
                self.add(change, ": the API key of the request");
            } else if n + KEY_CHANGES_MAX >= changes.len() {
                self.add(change, "");
            }
        }
        let is_revoked = |ended: &LogId| self.model.state.changes(&id).any(|change| change.stamp.at == *ended);
        if let Some(ended) = ended.filter(|ended| !is_revoked(ended)) {
            self.add_fact(format!("{ended} the secret of the request expires"));
        }
    }

    /// Its rights, and the changes of the grant of the cluster that they come from.
    fn add_token(&mut self, token: &Token) {
        let grants = describe_grants(token.caller.grants.iter().map(|(role, prefix)| (*role, prefix.as_str())));
        self.add_fact(format!("the token of the request: {}, whose grants are: {grants}", token.caller.principal));
        let is_of_team = |row: &Value| token.team.as_deref().is_some_and(|team| row["value"] == team);
        for change in self.earlier.clone() {
            let mut rows = change.before.iter().chain(&change.after);
            if matches!(change.id, Id::Grant(_)) && rows.any(|row| is_of_team(row)) {
                self.add(change, "");
            }
        }
    }

    fn add_change_request(&mut self) {
        let Some(id) = super::change_request_of(&self.request.op) else { return };
        if let Some(last) = self.changes(&id).first() {
            self.add(last, "");
        }
    }

    /// The namespaces of the request, and all that contain them.
    fn prefixes<'n>(namespaces: impl IntoIterator<Item = &'n String>) -> BTreeSet<String> {
        namespaces.into_iter().flat_map(|namespace| with_parents(namespace)).map(str::to_owned).collect()
    }

    fn add_quotas(&mut self) {
        if !matches!(self.request.op, Op::Write(_) | Op::Read(Read::Quota(_))) {
            return;
        }
        for path in Rules::prefixes(&self.namespaces) {
            let Some(last) = self.changes(&Id::Quota(path.clone())).first().copied() else { continue };
            let usage = self.model.state.quota(&path, &self.cut);
            let usage = usage
                .map(|it| format!("; in use before the request: entries {}, bytes {}", it["entries"], it["bytes"]));
            self.add(last, &usage.unwrap_or_default());
        }
    }

    /// The policy of a descendant also applies to what it inherits.
    fn add_policies(&mut self) {
        let op = &self.request.op;
        if !op.is_write() && !op.is_of_instances() && !matches!(op, Op::Read(Read::Resource(_) | Read::Violations(_))) {
            return;
        }
        let own = Rules::prefixes(&self.namespaces);
        let descendants = self.descendants();
        for path in &own | &Rules::prefixes(&descendants) {
            let Some(last) = self.changes(&Id::Policy(path.clone())).first().copied() else { continue };
            self.add(last, if own.contains(&path) { "" } else { "; it covers a descendant" });
        }
    }

    fn descendants(&self) -> BTreeSet<String> {
        let descendants =
            self.namespaces.iter().flat_map(|namespace| self.model.state.descendants(namespace, &self.cut));
        descendants.map(str::to_owned).collect()
    }

    fn add_parents(&mut self) {
        let ancestors = self.namespaces.iter().flat_map(|namespace| self.model.state.sources(namespace, &self.cut));
        let mut family = BTreeSet::from_iter(ancestors);
        if self.request.op.is_write() {
            family.extend(self.descendants());
        }
        for namespace in family {
            let reparents = |it: &&Change| !parents(it.before.as_deref()).eq(parents(it.after.as_deref()));
            if let Some(last) = self.changes(&Id::Namespace(namespace)).into_iter().find(reparents) {
                self.add(last, "");
            }
        }
    }

    fn add_floors(&mut self) {
        let mut floors = Vec::new();
        for (group, entries) in &self.model.logs.entries {
            let mut applied = entries.iter().rev().filter(|(at, _)| self.cut.has(*at));
            floors.extend(applied.find_map(|(at, logged)| match logged.does {
                Does::Trim(floor) => Some(format!("{at} removes the history of group {group} before index {floor}")),
                _ => None,
            }));
        }
        floors.into_iter().for_each(|line| self.add_fact(line));
    }

    /// A report that speaks of groups gets all splits, because a request can reach namespaces that it does not name.
    fn add_splits(&mut self, is_about_groups: bool) {
        let Model { logs, state, .. } = self.model;
        let is_over_groups = is_about_groups || self.namespaces.is_empty() || self.request.op.spans_groups();
        let mut last_birth = 0;
        for group in logs.groups().filter(|group| *group != GroupId::MAIN) {
            let Some(split) = state.changes(&Id::Group(group.to_string())).next() else { continue };
            if !self.cut.has(split.stamp.at) && !self.earlier.iter().any(|change| change.id == split.id) {
                continue;
            }
            last_birth = last_birth.max(split.stamp.at.index.0);
            let known = BTreeSet::from_iter(state.namespaces().chain(self.namespaces.iter().map(String::as_str)));
            let taken = Vec::from_iter(known.into_iter().filter(|namespace| logs.owner(namespace) == group));
            let is_named = |taken: &&str| with_parents(taken).any(|path| self.namespaces.contains(path));
            if is_over_groups || taken.iter().any(is_named) {
                let remark = format!(": from here on, group {group} has [{}]", taken.join(", "));
                self.add(split, &remark);
            }
        }
        let since = logs.entries.get(&GroupId::MAIN).into_iter().flatten().filter(|(at, _)| at.index.0 > last_birth);
        let begun = since.filter(|(at, _)| self.cut.has(*at)).filter_map(|(at, logged)| match &logged.does {
            Does::Prepare { take, .. } if take.prefixes.is_empty() => Some(format!("{at} asks for a split of slots")),
            Does::Prepare { take, .. } => Some(format!("{at} asks for a split of [{}]", take.prefixes.join(", "))),
            _ => None,
        });
        if let Some(line) = { begun }.next_back() {
            self.add_fact(line);
        }
    }
}
