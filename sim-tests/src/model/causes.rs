//! The writes on which a response depends. Shrinking begins with them, and they tell the story of a violation.

use std::collections::BTreeSet;
use std::time::Duration;

use confman::base::LogId;
use serde_json::Value;

use super::Model;
use super::pattern::brief;
use super::request::{Credential, Op, Read, Request, Write, is_within};
use super::state::{Change, Cut, Id, text};

/// The story has at most this many writes, and two of one row unless the request has only that one.
const TOLD_MAX: usize = 8;

/// See the module.
pub struct Cause<'a> {
    /// The ID of its request.
    pub request: &'a str,
    /// One line, if it belongs into the story.
    pub line: Option<String>,
}

fn parents(row: Option<&Value>) -> impl Iterator<Item = &str> {
    row.and_then(|row| row["parents"].as_array()).into_iter().flatten().map(text)
}

impl Model {
    /// The causes of a response at this time, oldest first. The story prefers what the `report` of the violation names.
    pub fn causes(&self, request: &Request, at: Duration, report: &str) -> Vec<Cause<'_>> {
        let shown = Cut::from_iter(self.shown.before(None, at + Duration::from_nanos(1)));
        let is_earlier = |it: &&Change| shown.has(it.stamp.at) || !it.stamp.asked.is_zero() && it.stamp.asked <= at;
        let mut all = Vec::from_iter(self.state.by_time.iter().map(|n| &self.state.changes[*n]).filter(is_earlier));
        let (op, namespaces) = (&request.op, self.namespaces_of(request, &all));
        let mut keys = Vec::from_iter(op.names().into_iter().map(|(_, key)| key.as_str()));
        if let Op::Write(Write::Step(id, _)) | Op::Read(Read::Resource(Id::Change(id))) = op {
            let diff = self.state.latest(&Id::Change(id.clone())).and_then(|change| change["diff"].as_array());
            keys.extend(diff.into_iter().flatten().map(|item| text(&item["key"])));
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
            (Id::Key(_), _) if request.credential != Credential::Admin => true,
            (Id::Group(_), _) => true,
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
                .map(|(n, it)| Cause { request: &it.stamp.request, line: told.contains(&n).then(|| line(it)) }),
        )
    }

    /// The namespaces of a request, with all that were ever their ancestors. A write also depends on their descendants.
    fn namespaces_of<'a>(&'a self, request: &'a Request, changes: &[&'a Change]) -> BTreeSet<&'a str> {
        let (op, known) = (&request.op, self.state.namespaces());
        let mut all: BTreeSet<&str> = match op {
            Op::Read(Read::Tree(tree)) => {
                known.filter(|it| it.starts_with(&tree.name) || is_within(&tree.name, it)).collect()
            }
            Op::Read(Read::Quota(top) | Read::Violations(top))
            | Op::Write(Write::SetQuota { path: top, .. } | Write::SetPolicy { path: top, .. }) => {
                known.filter(|it| is_within(it, top)).chain([&**top]).collect()
            }
            _ if op.namespaces().is_empty() => known.collect(),
            _ => op.namespaces().into_iter().collect(),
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

fn line(Change { stamp, action, id, before, after, .. }: &Change) -> String {
    let [was, is] = [before, after].map(|row| Vec::from_iter(parents(row.as_deref())).join(", "));
    let detail = match (id, after.as_deref()) {
        _ if was != is => format!(", parents [{was}] -> [{is}]"),
        (Id::Entry(_), Some(row)) => {
            format!(" = {:.30}{}", brief(&row["value"]), if row["secret"] == true { " (secret)" } else { "" })
        }
        (Id::Policy(_), Some(row)) => format!(", {} approvals, schemas {}", row["approvals"], row["schemas"]),
        _ => String::new(),
    };
    format!(
        "{} {action} {id}{detail} ({})",
        stamp.at,
        if stamp.request.is_empty() { "the leader" } else { &stamp.request }
    )
}
