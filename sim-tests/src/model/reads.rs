//! The responses to reads.

use std::borrow::Cow;

use confman_core::base::{GroupId, LogId};
use serde_json::{Value, json};

use super::access::Caller;
use super::environments::is_secret;
use super::logs::Logs;
use super::pages::{Item, Position};
use super::pattern::some_text;
use super::real_time::{Bound, Shown};
use super::request::{Moment, Read, Request};
use super::state::{Change, Cut, Id, State, revision, text};
use super::{Expected, Learned, parse};
use crate::model::{Answered, Exchange, versions};

/// A response, and all that is needed to check it.
pub struct Reading<'a> {
    pub logs: &'a Logs,
    pub state: &'a State,
    pub shown: &'a Shown,
    pub learned: &'a mut Learned,
    pub caller: &'a Caller,
    pub exchange: &'a Exchange,
    pub request: &'a Request,
    pub told: &'a Answered,
    pub bounds: &'a [Bound],
}

impl Reading<'_> {
    pub fn check(&mut self, read: &Read) -> Result<(), String> {
        let group = self.request.op.namespaces().first().map_or(GroupId::MAIN, |namespace| self.logs.owner(namespace));
        if self.request.implies_effective || self.request.implies_namespace {
            return self.check_at_levels(read, group);
        }
        self.check_read(read, group)
    }

    pub(super) fn check_read(&mut self, read: &Read, group: GroupId) -> Result<(), String> {
        if self.is_explained(read, group)? {
            return Ok(());
        }
        if matches!(read, Read::Recent { top, .. } if !top.is_empty() && !self.caller.reads_a_part_of(&format!("{top}/")))
        {
            return self.check_status(403);
        }
        if self.has_foreign_cursor(read) {
            return Err("its cursor must be refused".to_owned());
        }
        if let Read::Watch { namespace, prefix, from } = read {
            return self.check_watch(namespace.as_deref(), prefix, from);
        }
        if let Read::Plan(wish) = read {
            return self.check_plan(wish);
        }
        if matches!(read, Read::Poll { report, .. } if report["leaving"] == true || report["crashed"] == true) {
            return self.check_status(204);
        }
        if self.told.version.is_none() && self.told.status.is_client_error() {
            return Err("nothing explains this refusal".to_owned());
        }
        let version = self.told.version.filter(|version| self.logs.has(*version));
        let version = version.ok_or("it must have the version of a committed entry")?;
        if let Some(lost) =
            self.request.versions.iter().find(|it| it.group() == version.group() && !self.logs.has(**it))
        {
            return Err(format!("it must be refused, because {lost} is not committed"));
        }
        match read {
            Read::Audit(namespace, _) => self.check_audit(read, namespace.as_deref(), version),
            Read::Namespaces(..) | Read::Quotas => self.check_over_groups(read, version),
            Read::Comparison(sides) => self.check_comparison(read, sides),
            Read::Recent { top, since } => self.check_recent(read, top, *since),
            Read::Search(wanted) => self.check_search(read, wanted),
            Read::Resource(id) => self.check_resource(id, version),
            Read::Resources { .. } => self.check_resources(read, version),
            Read::Poll { .. } => self.check_poll(read, &self.logs.cut(group, self.fresh_index(group, version)?)),
            // `reviews/reports/` checks the bodies of these two.
            Read::Instances(_) => self.fresh_index(group, version).and(self.check_status(200)),
            Read::Canaries(id) => {
                self.check_found(&Id::Change(id.clone()), version)?.map_or(Ok(()), |_| self.check_status(200))
            }
            Read::Access(namespace) => self.check_access(namespace, version),
            Read::Leftovers(name) => self.check_leftovers(name, version),
            Read::Violations(prefix) => self.check_violations(prefix, version),
            _ => self.check_in_group(read, group, self.fresh_index(group, version)?),
        }
    }

    /// The index of a version in the lineage of a group. It must be new enough.
    pub(super) fn fresh_index(&self, group: GroupId, version: LogId) -> Result<u64, String> {
        let index = self.logs.index_in(group, version);
        let index =
            index.ok_or_else(|| format!("its namespace is in group {group} since {}", self.logs.birth(group)))?;
        let least = |bound: LogId| match bound.group() {
            of if of == group => bound.index.0,
            GroupId::MAIN => bound.index.0.min(self.logs.birth(group)),
            _ => 0,
        };
        match self.bounds.iter().find(|bound| least(bound.version) > index) {
            Some(Bound { version, because }) => Err(format!("it must include {version}, {because}")),
            None => Ok(index),
        }
    }

    /// Checks that a state of several groups lacks no relevant change that it must have.
    pub(super) fn check_fresh(&self, cut: &Cut, is_relevant: impl Fn(&Change) -> bool) -> Result<(), String> {
        self.bounds.iter().try_for_each(|Bound { version, because }| {
            let lacking = self.state.between(version.group(), cut.index(version.group()), version.index.0);
            match lacking.iter().find(|change| is_relevant(change)) {
                Some(change) => Err(format!("it lacks {}, and must include {version}, {because}", change.stamp.at)),
                None => Ok(()),
            }
        })
    }

    /// Whether the response is an error that the request or the history explains.
    fn is_explained(&self, read: &Read, group: GroupId) -> Result<bool, String> {
        let (request, told) = (self.request, self.told);
        let is = |status: u16, slug| told.status == status && (request.is_head || told.slug() == slug);
        let moments = match read {
            Read::Comparison(sides) => Vec::from_iter(
                sides.iter().filter_map(|(of, at)| Some(self.index_of(self.logs.owner(of), at.as_ref()?))),
            ),
            _ => Vec::from_iter(read.moments().into_iter().map(|moment| self.index_of(group, moment))),
        };
        if is(409, "version-unknown") {
            let newest = Cut::from_iter(self.shown.before(None, self.exchange.began));
            return Ok(request.versions.iter().any(|version| !self.logs.has(*version) || !newest.has(*version)));
        }
        if is(410, "compacted") && self.is_refused_for_erasure(read, &told.body)? {
            return Ok(true);
        }
        if is(410, "cursor-expired") && request.cursor.is_some() {
            return Ok(self.may_have_expired());
        }
        if is(410, "compacted") {
            let position = if let Read::Watch { from, .. } = read { &from[..] } else { &[] };
            return self.check_compacted(&told.body, position).map(|()| true);
        }
        let is_foreign = moments.contains(&None);
        Ok(is(422, "different-groups") && is_foreign || is(400, "invalid-cursor") && self.has_foreign_cursor(read))
    }

    /// Whether its cursor is of another query. That of a list of resources is only a name, and suits any query.
    fn has_foreign_cursor(&self, read: &Read) -> bool {
        self.request.cursor.is_some()
            && self.continued().is_none()
            && !matches!(read, Read::Resources { .. })
            && !self.request.op.is_of_instances()
    }

    /// `None` for a revision of another group.
    pub(super) fn index_of(&self, group: GroupId, moment: &Moment) -> Option<u64> {
        match moment {
            Moment::Time(time) => Some(self.state.index_at(self.logs, group, *time)),
            Moment::Revisions(all) => {
                self.logs.index_in(group, *all.iter().find(|it| it.group() == group).or(all.first())?)
            }
        }
    }

    /// The state at a moment, or else the one that the node has applied.
    fn cut_of(&self, group: GroupId, moment: Option<&Moment>, applied: u64) -> Result<Cut, String> {
        let index = moment.map_or(Some(applied), |moment| self.index_of(group, moment));
        match index.ok_or("it must be refused, because it names a revision of another group")? {
            index if index > applied => Err(format!("the node has not applied index {index} yet")),
            index if index < self.logs.floor(group, applied) => Err(format!("index {index} is no longer kept")),
            index => Ok(self.logs.cut(group, index)),
        }
    }

    fn check_in_group(&mut self, read: &Read, group: GroupId, applied: u64) -> Result<(), String> {
        let (state, caller, moments) = (self.state, self.caller, read.moments());
        if self.lacks_required_namespace(&self.logs.cut(group, applied)) {
            return self.check_all(&Expected::absent());
        }
        let position = match self.continued() {
            Some(position) if position.cut.index(group) > applied => Err("it is older than the page before")?,
            Some(position) => position,
            None => {
                let to = if let Read::Diff { to, .. } = read { to.as_ref() } else { moments.first().copied() };
                let (from, cut) =
                    (self.cut_of(group, moments.first().copied(), applied)?, self.cut_of(group, to, applied)?);
                Position { read: read.clone(), cut, from, next: 0, passed: 0 }
            }
        };
        let cut = &position.cut.clone();
        let one = |row: Option<Value>| row.map_or_else(Expected::absent, Expected::ok);
        match read {
            Read::Entry { name, is_raw, .. } => self.check_entry(name, *is_raw, cut),
            Read::Namespace(path) => self.check_tagged(state.row(&Id::Namespace(path.clone()), cut), |row| row),
            Read::Quota(path) => self.check_all(&one(state.quota(path, cut))),
            Read::Key(name) => {
                self.check_all(&one(state.row(&Id::Key(name.clone()), cut).filter(|key| caller.manages(key)).cloned()))
            }
            Read::Keys => {
                let rows = state.rows(Id::Key(String::new()), cut).filter_map(|(_, row)| row);
                let items = Value::from_iter(rows.filter(|key| caller.manages(key)).cloned());
                let revision = self.told.version.map(|version| version.to_string());
                self.check_all(&Expected::ok(json!({ "items": items, "revision": revision })))
            }
            Read::List { filter, fields } => self.check_list(filter, fields.as_deref(), position),
            Read::File(filter, format) => {
                if self.lacks_implied_namespace(filter, &self.logs.cut(group, applied), cut) {
                    return self.check_all(&Expected::absent());
                }
                if !self.request.is_in_upgrade {
                    self.check_etag(&filter.namespace, cut)?;
                }
                let entries = self.resolved(&filter.namespace, &self.selected(filter, cut), cut);
                self.check_file(format, &entries, &self.sources(&filter.namespace, cut))
            }
            Read::History(name) => self.check_history(&Id::Entry(name.clone()), position, group, applied),
            Read::Diff { namespace, .. } => self.check_differences([namespace, namespace], position),
            _ => unreachable!("{read:?}"),
        }
    }

    /// Checks a list that has rows of all groups. Its `revision` names their states.
    fn check_over_groups(&mut self, read: &Read, version: LogId) -> Result<(), String> {
        let (state, caller) = (self.state, self.caller);
        let status = if *read == Read::Quotas { self.check_status(200) } else { self.check_condition() };
        let named = versions(text(&self.told.body["revision"]));
        status?;
        let is_listed = |id: &Id| match (read, id) {
            (Read::Namespaces(prefix, _), Id::Namespace(path)) => path.starts_with(prefix) && caller.reads(path),
            (Read::Quotas, Id::Quota(path)) => caller.reads(path),
            _ => false,
        };
        // The only page of a list with `related` needs no other groups than those of its namespaces.
        let is_read = |id: &Id| match (read, id) {
            (Read::Namespaces(_, Some(related)), Id::Namespace(path)) if self.told.next_cursor().is_none() => {
                let mut groups = related.split(',').map(|name| self.logs.owner(name)).chain([GroupId::MAIN]);
                is_listed(id) && groups.any(|group| group == self.logs.owner(path))
            }
            _ => is_listed(id),
        };
        if named.is_empty() && self.logs.has_groups() {
            return self.check_etag_of_namespaces(is_read);
        }
        let position = match self.continued() {
            Some(position) => position,
            None => {
                let cut = Cut::from_iter(named.into_iter().chain([version]));
                self.check_fresh(&cut, |change| is_read(&change.id))?;
                if *read != Read::Quotas {
                    state.check_moment(&cut, |change| is_read(&change.id))?;
                    self.note_etag_of_namespaces(&cut);
                }
                // Only the first page depends on `related`.
                let read =
                    if let Read::Namespaces(prefix, _) = read { &Read::Namespaces(prefix.clone(), None) } else { read };
                Position { read: read.clone(), from: cut.clone(), cut, next: 0, passed: 0 }
            }
        };
        let Position { cut, next, .. } = &position.clone();
        let rows = state.rows(Id::Namespace(String::new()), cut).enumerate().skip(*next);
        let rows = rows.filter_map(|(number, (id, row))| Some((number, row.filter(|_| is_listed(id))?)));
        if *read == Read::Quotas {
            let items = Value::from_iter(rows.filter_map(|(_, row)| state.quota(text(&row["path"]), cut)));
            return self.check_all(&Expected::ok(json!({ "items": items, "revision": some_text() })));
        }
        let omitted = self.omitted_namespaces(read, cut);
        let rows = rows.filter(|(_, row)| !omitted.contains(text(&row["path"])));
        self.check_page(position, rows.map(|(number, row)| Item::new(number, Cow::Borrowed(row))))
    }

    pub(super) fn check_all(&mut self, expected: &Expected) -> Result<(), String> {
        expected.check(self.request, self.told, &mut self.learned.variables)
    }

    pub(super) fn check_status(&self, status: u16) -> Result<(), String> {
        if self.told.status == status { Ok(()) } else { Err(format!("the status must be {status}")) }
    }

    /// Checks the status against the ETag of the response.
    pub(super) fn check_condition(&self) -> Result<(), String> {
        let etag = self.told.etag.as_deref().ok_or("it must have an ETag")?;
        match self.request.tags.holds(Some(&parse::opaque(etag).to_owned())) {
            (false, _) => self.check_status(412),
            (true, false) => self.check_status(304),
            (true, true) => self.check_status(200),
        }
    }

    /// Checks that a member of a page names a revision with this state.
    pub(super) fn check_named(&self, member: &str, group: GroupId, cut: &Cut) -> Result<(), String> {
        if self.told.body["items"].is_null() {
            return Ok(());
        }
        let named = text(&self.told.body[member]).parse().ok().and_then(|named| self.logs.index_in(group, named));
        let (index, named) = (cut.index(group), named.ok_or_else(|| format!("{member} must be a revision"))?);
        let between = self.state.lineage(self.logs, group, index.min(named), index.max(named));
        if between.iter().all(|changes| changes.is_empty()) {
            Ok(())
        } else {
            Err(format!("{member} must be of {index}"))
        }
    }

    /// Checks a row whose ETag is its revision.
    pub(super) fn check_tagged(&mut self, row: Option<&Value>, shown: impl Fn(&Value) -> &Value) -> Result<(), String> {
        let Some(row) = row else { return self.check_all(&Expected::absent()) };
        let whole = Expected { etag: revision(row), ..Expected::ok(shown(row).clone()) };
        self.check_all(&match self.told.status.as_u16() {
            304 => Expected { status: 304, body: Value::Null, ..whole },
            412 => Expected { etag: whole.etag, ..Expected::problem(412, "precondition-failed") },
            _ => whole,
        })?;
        self.check_condition()
    }

    fn check_history(&mut self, id: &Id, position: Position, group: GroupId, applied: u64) -> Result<(), String> {
        let changes = Vec::from_iter(self.state.changes(id).rev().filter(|change| position.cut.has(change.stamp.at)));
        // The history ends with the state at the floor, unless that is a delete.
        let floor = self.logs.floor(group, applied);
        let later = changes.iter().take_while(|change| change.stamp.at.index.0 > floor).count();
        let kept = later + usize::from(changes.get(later).is_some_and(|change| change.after.is_some()));
        if position.next == 0 && kept == 0 {
            return self.check_all(&Expected::absent());
        }
        self.check_status(200)?;
        let (caller, is_masked) = (self.caller, self.request.is_masked);
        let is_erased = |entry: &Value| {
            let is_hidden = |item: &Value| item["revision"] == entry["revision"] && item["erased"] == true;
            self.is_erased(entry, || self.told.items().iter().any(is_hidden))
        };
        let erased = Vec::from_iter(changes[..kept].iter().map(|it| it.after.as_deref().is_some_and(is_erased)));
        let is_concealed = |entry: &Value| {
            let is_hidden = |item: &Value| item["revision"] == entry["revision"] && is_secret(item);
            self.is_concealed(entry).or_else(|| self.told.items().iter().any(is_hidden))
        };
        let concealed: Vec<bool> =
            changes[..kept].iter().map(|change| change.after.as_deref().is_some_and(is_concealed)).collect();
        let items = changes[..kept].iter().enumerate().skip(position.next).map(|(number, change)| {
            let Change { stamp, before, after, .. } = change;
            let mut item = after.as_deref().cloned().unwrap_or_else(|| {
                let before = before.as_deref().unwrap_or(&Value::Null);
                json!({
                    "namespace": before["namespace"], "key": before["key"], "revision": stamp.at.to_string(),
                    "updatedAt": stamp.time(), "updatedBy": change.author.as_ref().unwrap_or(&stamp.actor),
                })
            });
            item["deleted"] = after.is_none().into();
            if concealed[number] {
                item["secret"] = true.into();
            }
            if erased[number] {
                item["erased"] = true.into();
                item["secret"] = true.into();
            }
            if is_secret(&item) && (erased[number] || is_masked || !caller.may_see(&item)) {
                item["value"] = Value::Null;
            }
            Item::new(number, Cow::Owned(item))
        });
        self.check_page(position, items)
    }
}
