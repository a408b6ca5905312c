//! What a response depends on: the [rules] in force, other [requests], and writes. Shrinking begins with them, and they
//! tell the story of a violation.

mod requests;
mod rules;

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::LogId;
use serde_json::{Value, json};

use super::Model;
use super::access::grants_of;
use super::logs::Does;
use super::pattern::{brief, shorten};
use super::request::{Op, Read, Request, Role, Write, is_within};
use super::state::{Change, Cut, Id, text};
use crate::model::Exchange;

/// The story has at most this many writes, and two of one row unless the request has only that one.
const TOLD_MAX: usize = 8;
/// A line shows only so much of a value.
const VALUE_CHARS_MAX: usize = 30;

/// See the module.
pub struct Cause<'a> {
    /// The ID of its request. Empty if no client has asked for it.
    pub request: &'a str,
    /// One line, if it belongs into the story.
    pub line: Option<String>,
}

fn parents(row: Option<&Value>) -> impl Iterator<Item = &str> {
    row.and_then(|row| row["parents"].as_array()).into_iter().flatten().map(text)
}

/// The change request that an operation is about.
fn change_request_of(op: &Op) -> Option<Id> {
    match op {
        Op::Write(Write::Step(id, _)) | Op::Read(Read::Resource(Id::Change(id)) | Read::Canaries(id)) => {
            Some(Id::Change(id.clone()))
        }
        _ => None,
    }
}

/// The namespace and the key of each entry that a change request changes.
fn entries_of(change: Option<&Value>) -> impl Iterator<Item = (&str, &str)> {
    let diff = change.and_then(|change| change["diff"].as_array()).into_iter().flatten();
    diff.map(|item| (text(&item["namespace"]), text(&item["key"])))
}

impl Model {
    /// The causes of a response at this time, under their headings. `own` is its exchange, if it has one, and `report`
    /// the text of the violation.
    pub fn story<'a>(
        &'a self,
        request: &Request,
        own: Option<&Exchange>,
        all: &'a [Exchange],
        at: Duration,
        report: &str,
    ) -> [(&'static str, Vec<Cause<'a>>); 3] {
        let rules = self.rules(request, own, at, report);
        let requests = own.map(|own| self.related_requests(own, all, report)).unwrap_or_default();
        let mut writes = self.writes(request, at, report);
        for write in &mut writes {
            write.line.take_if(|line| rules.iter().flat_map(|rule| &rule.line).any(|rule| rule.starts_with(&*line)));
        }
        [("the rules in force", rules), ("related requests", requests), ("the writes that it depends on", writes)]
    }

    /// The changes that may have happened by a time, oldest first.
    fn earlier_changes(&self, at: Duration) -> Vec<&Change> {
        let shown = Cut::from_iter(self.shown.before(None, at + Duration::from_nanos(1)));
        let is_earlier = |it: &&Change| shown.has(it.stamp.at) || !it.stamp.asked.is_zero() && it.stamp.asked <= at;
        self.state.by_time.iter().map(|n| &self.state.changes[*n]).filter(is_earlier).collect()
    }

    /// The first log entry with this request.
    fn log_entry_of(&self, request: &str) -> Option<LogId> {
        let mut entries = self.logs.entries.values().flatten();
        entries.find(|(_, logged)| matches!(&logged.does, Does::Request(id) if id == request)).map(|(at, _)| *at)
    }

    /// The namespaces that a request names, and those that any draft of its change request changes.
    fn named_namespaces<'a>(&'a self, request: &'a Request) -> BTreeSet<&'a str> {
        let mut all = BTreeSet::from_iter(request.op.namespaces());
        for change in change_request_of(&request.op).iter().flat_map(|id| self.state.changes(id)) {
            all.extend(entries_of(change.after.as_deref()).map(|(namespace, _)| namespace));
        }
        all
    }

    /// The writes on which a response depends, oldest first. The story prefers what the `report` names.
    fn writes(&self, request: &Request, at: Duration, report: &str) -> Vec<Cause<'_>> {
        let mut all = self.earlier_changes(at);
        let (op, namespaces) = (&request.op, self.namespaces_of(request, &all));
        let mut keys = Vec::from_iter(op.names().into_iter().map(|(_, key)| key.as_str()));
        if let Some(id) = change_request_of(op) {
            keys.extend(entries_of(self.state.latest(&id)).map(|(_, key)| key));
        }
        let is_wide = op.is_write() || op.spans_groups();
        let difference = report.lines().next().unwrap_or_default();
        let words = report.split(|c: char| c != ':' && !c.is_ascii_digit());
        let words = Vec::from_iter(words.filter_map(|word| word.parse::<LogId>().ok()));
        let named_at = |change: &Change| words.iter().position(|revision| *revision == change.stamp.at);
        all.retain(|change| match (&change.id, op) {
            _ if named_at(change).is_some() && difference.contains(&change.stamp.at.to_string()) => true,
            (Id::Entry((of, key)), _) => namespaces.contains(&**of) && (keys.is_empty() || keys.contains(&&**key)),
            (Id::Namespace(path), _) => namespaces.contains(&**path),
            (Id::Quota(path) | Id::Policy(path), _) if is_wide || matches!(op, Op::Read(Read::Quota(_))) => {
                namespaces.iter().any(|it| is_within(it, path))
            }
            (Id::Change(id), Op::Write(Write::Step(own, _)) | Op::Read(Read::Resource(Id::Change(own)))) => id == own,
            (Id::Key(_), Op::Write(Write::Step(..))) => change.after.is_none(),
            _ => op.namespaces().is_empty() && !matches!(op, Op::Read(Read::Tree(_)) | Op::Write(Write::Step(..))),
        });

        // Entries change most often, so they get the places that the rarer writes leave.
        let is_recent = |n: &usize| {
            all[*n..].iter().filter(|later| later.id == all[*n].id).nth(if keys.len() == 1 { 4 } else { 2 }).is_none()
        };
        let is_implied = |n: &usize| {
            matches!(all[*n].id, Id::Namespace(_) | Id::Change(_))
                && all.get(n + 1).is_some_and(|it| it.stamp.at == all[*n].stamp.at)
        };
        let (mut entries, others): (Vec<_>, Vec<_>) = (0..all.len())
            .rev()
            .filter(|n| is_recent(n) && !is_implied(n))
            .partition(|n| matches!(all[*n].id, Id::Entry(_)));
        let has_key = |it: &Change| matches!(&it.id, Id::Entry((_, key)) if difference.contains(key));
        entries.sort_by_key(|n| (!has_key(all[*n]), named_at(all[*n]).unwrap_or(usize::MAX)));
        // One line stands for all entries of a transaction.
        let mut revisions = BTreeSet::new();
        entries.retain(|n| revisions.insert(all[*n].stamp.at));
        let told =
            Vec::from_iter(others.into_iter().take(TOLD_MAX - entries.len().min(3)).chain(entries).take(TOLD_MAX));
        Vec::from_iter(
            all.iter()
                .enumerate()
                .map(|(n, it)| Cause { request: &it.stamp.request, line: told.contains(&n).then(|| describe(it)) }),
        )
    }

    /// The namespaces of a request, with all that were ever their ancestors. A write also depends on their descendants.
    fn namespaces_of<'a>(&'a self, request: &'a Request, changes: &[&'a Change]) -> BTreeSet<&'a str> {
        let (op, known) = (&request.op, self.state.namespaces());
        let named = self.named_namespaces(request);
        let mut all: BTreeSet<&str> = match op {
            Op::Read(Read::Tree(tree)) => {
                known.filter(|it| it.starts_with(&tree.name) || is_within(&tree.name, it)).collect()
            }
            Op::Read(Read::Quota(top) | Read::Violations(top))
            | Op::Write(Write::SetQuota { path: top, .. } | Write::SetPolicy { path: top, .. }) => {
                known.filter(|it| is_within(it, top)).chain([&**top]).collect()
            }
            _ if named.is_empty() => known.collect(),
            _ => named,
        };
        let links = changes.iter().flat_map(|it| parents(it.after.as_deref()).map(|parent| (&*it.namespace, parent)));
        let links = BTreeSet::from_iter(links.filter(|_| request.is_effective || op.is_write() || op.spans_groups()));
        for (child, parent) in links.iter().cycle().take(links.len().pow(2)) {
            if all.contains(child) || op.is_write() && all.contains(parent) {
                all.extend([child, parent]);
            }
        }
        all
    }
}

/// A change in one line: its revision, its action, and what it has set.
fn describe(Change { stamp, action, id, before, after, .. }: &Change) -> String {
    let [was, is] = [before, after].map(|row| Vec::from_iter(parents(row.as_deref())).join(", "));
    let detail = match (id, after.as_deref()) {
        _ if was != is => format!(", parents [{was}] -> [{is}]"),
        (Id::Entry(_), Some(row)) => {
            let value = brief(&row["value"]);
            let is_cut = value.chars().count() > VALUE_CHARS_MAX;
            let rest = if is_cut { format!("... ({} bytes)", text(&row["value"]).len()) } else { String::new() };
            format!(" = {value:.VALUE_CHARS_MAX$}{rest}{}", if row["secret"] == true { " (secret)" } else { "" })
        }
        (Id::Quota(_), Some(row)) => members(row, &["maxEntries", "maxBytes"]),
        (Id::Policy(_), Some(row)) => {
            members(row, &["approvals", "selfApproval", "schemas", "required", "rollout", "rolloutRequired"])
        }
        (Id::Key(_) | Id::Grant(_), Some(row)) => {
            format!(": {}{}", describe_grants(grants_of(row)), members(row, &["expiresAt"]))
        }
        (Id::Change(_), Some(row)) => {
            let approvals = row["approvals"].as_array().map_or(0, Vec::len);
            let entries = entries_of(Some(row)).map(|(namespace, key)| format!("{namespace}/-/{key}"));
            let entries = shorten(&Vec::from_iter(entries).join(", "));
            format!(": {}, with {approvals} approvals, for {entries}", text(&row["state"]))
        }
        _ => String::new(),
    };
    format!("{} {action} {id}{detail}", stamp.at)
}

fn describe_grants<'a>(grants: impl Iterator<Item = (Role, &'a str)>) -> String {
    let all: Vec<String> =
        grants.map(|(role, on)| format!("{} on {}", role.name(), if on.is_empty() { "all" } else { on })).collect();
    if all.is_empty() { "none".to_owned() } else { all.join(", ") }
}

/// Those of these members of a row that say something, after a colon.
fn members(row: &Value, names: &[&str]) -> String {
    let is_set = |name: &&&str| ![Value::Null, json!(false), json!({})].contains(&row[**name]);
    let set = Vec::from_iter(names.iter().filter(is_set).map(|name| format!("{name} {}", brief(&row[*name]))));
    if set.is_empty() { String::new() } else { format!(": {}", set.join(", ")) }
}
