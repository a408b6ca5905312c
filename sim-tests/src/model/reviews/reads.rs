//! The responses about change requests, policies and hooks that no log entry decides.
//!
//! These rows have no history: each page of a list shows the current ones.

use std::mem::discriminant;

use confman_core::base::{GroupId, LogId};
use serde_json::Value;

use super::{changes, hooks};
use crate::exemptions::Exemption;
use crate::model::access::{Caller, key_id};
use crate::model::environments::is_secret;
use crate::model::pattern::{any, some_text};
use crate::model::reads::Reading;
use crate::model::request::{Op, Read, Write, is_within};
use crate::model::state::{Cut, Id, State, revision, text};
use crate::model::{Answered, Exchange, versions};

use crate::model::{Expected, Logs, Model, Restored};

fn approvals_of_existing_keys(change: &Value, state: &State, cut: &Cut) -> Value {
    let counts = |approval: &&Value| {
        let Some(key) = change["terms"][text(&approval["principal"])]["key"].as_str() else { return true };
        state.row(&Id::Key(key.split(' ').take(1).collect()), cut).is_some_and(|it| key_id(it) == key)
    };
    super::items(&change["approvals"]).iter().filter(counts).cloned().collect()
}

fn is_visible(id: &Id, row: &Value, caller: &Caller) -> bool {
    match id {
        Id::Change(_) => changes::is_readable(row, caller),
        Id::Hook(_) => hooks::manages(caller, row),
        Id::Grant(_) => caller.manages(row),
        _ => caller.reads(text(&row["prefix"])),
    }
}

/// The group that has a row in the end.
pub(super) fn group_of(state: &State, logs: &Logs, id: &Id) -> GroupId {
    match id {
        Id::Change(_) => logs.owner(state.latest(id).map_or("", |change| text(&change["home"]))),
        Id::Policy(prefix) => logs.owner(prefix),
        _ => GroupId::MAIN,
    }
}

fn may_be_removed(logs: &Logs, id: &Id, row: &Value, index: u64) -> bool {
    matches!(id, Id::Change(_)) && changes::may_be_removed(row, logs.floor(logs.owner(text(&row["home"])), index))
}

/// The rows of one kind. `first` has an empty name.
pub(in crate::model) fn rows_of<'a>(
    state: &'a State,
    first: &'a Id,
    cut: &'a Cut,
) -> impl Iterator<Item = (&'a Id, &'a Value)> {
    let rows = state.rows(first.clone(), cut).take_while(|(id, _)| discriminant(*id) == discriminant(first));
    rows.filter_map(|(id, row)| Some((id, row?)))
}

impl Reading<'_> {
    fn show(&self, id: &Id, row: &Value, cut: &Cut) -> Value {
        if let Id::Change(_) = id { changes::read(row, self.caller, self.state, self.logs, cut) } else { row.clone() }
    }

    /// Checks the status of a read of one row. Returns the state that it shows, unless the row was not found.
    pub(in crate::model) fn check_found(&mut self, id: &Id, version: LogId) -> Result<Option<Cut>, String> {
        let (state, logs, group) = (self.state, self.logs, group_of(self.state, self.logs, id));
        let is_shown = |row: &&Value| is_visible(id, row, self.caller);
        if self.told.status != 404 {
            let cut = logs.cut(group, self.fresh_index(group, version)?);
            return if state.row(id, &cut).filter(is_shown).is_some() {
                Ok(Some(cut))
            } else {
                Err("the status must be 404")?
            };
        }
        // The version is that of group 0. The group of the row was in any state that is new enough.
        let (least, most) = match group {
            GroupId::MAIN => (self.fresh_index(group, version)?, version.index.0),
            _ => (self.bounds.iter().filter_map(|it| logs.index_in(group, it.version)).max().unwrap_or(0), u64::MAX),
        };
        let later = state.changes(id).filter(|change| (least..=most).contains(&change.stamp.at.index.0));
        let mut rows = later.map(|change| change.after.as_deref()).chain([state.row(id, &logs.cut(group, least))]);
        match rows.any(|row| row.filter(is_shown).is_none_or(|row| may_be_removed(logs, id, row, most))) {
            true => self.check_all(&Expected::absent()).map(|()| None),
            false => Err("it must be found".to_owned()),
        }
    }

    pub(in crate::model) fn check_resource(&mut self, id: &Id, version: LogId) -> Result<(), String> {
        let Some(cut) = self.check_found(id, version)? else { return Ok(()) };
        let row = self.state.row(id, &cut).expect("it was found");
        let expected = Expected::ok(self.show(id, row, &cut));
        if !matches!(id, Id::Change(_)) || row["state"] != "draft" || self.request.is_head {
            return self.check_all(&expected);
        }
        self.check_all(&expected.with("warnings", any()))?;
        // The node computes the warnings of the operations that it shows, in that state or a later one.
        let group = group_of(self.state, self.logs, id);
        let cuts = self.state.states(self.logs, group, cut.index(group), self.exchange.ended());
        super::disarming::check_draft(self.state, &self.told.body, &cuts)?;
        self.check_warnings(&changes::ops(&self.told.body), &cuts, true)
    }

    pub(in crate::model) fn check_resources(&mut self, read: &Read, version: LogId) -> Result<(), String> {
        let Read::Resources { first, namespace, state: only } = read else { unreachable!("{read:?}") };
        let (state, logs, told, caller) = (self.state, self.logs, self.told, self.caller);
        self.check_status(200)?;
        if self.request.is_head {
            return Ok(());
        }
        let cut = Cut::from_iter(versions(text(&told.body["revision"])).into_iter().chain([version]));
        let is_listed = |id: &Id, row: &Value| {
            let is_about = |top: &String| changes::namespaces(row).into_iter().any(|it| is_within(it, top));
            let is_selected =
                namespace.as_ref().is_none_or(is_about) && only.as_ref().is_none_or(|it| row["state"] == *it);
            discriminant(id) == discriminant(first) && is_visible(id, row, caller) && is_selected
        };
        // A node asks only the groups in which the caller may read.
        let is_asked = |id: &Id, row: &Value| !matches!(id, Id::Change(_)) || caller.reads(text(&row["home"]));
        self.check_fresh(&cut, |it| it.after.iter().any(|row| is_listed(&it.id, row) && is_asked(&it.id, row)))?;

        // Change requests are listed from the newest on.
        let is_before = |one: &str, other: &str| if let Id::Change(_) = first { one > other } else { one < other };
        let (after, until) = (self.request.cursor.as_deref().map(name_in), told.next_cursor().map(name_in));
        let mut rows = Vec::from_iter(rows_of(state, first, &cut).filter(|(id, row)| {
            let is_on_page = after.as_ref().is_none_or(|after| is_before(after, &id.to_string()))
                && until.as_ref().is_none_or(|until| !is_before(until, &id.to_string()));
            is_on_page && is_listed(id, row)
        }));
        if let Id::Change(_) = first {
            rows.reverse();
        }
        rows.retain(|(id, row)| {
            let group = group_of(state, logs, id);
            let is_optional = may_be_removed(logs, id, row, cut.index(group).max(cut.index(GroupId::MAIN)));
            if is_optional {
                self.learned.excuses.grant(Exemption::RemovedHistory);
            }
            !is_optional && is_asked(id, row) || told.items().iter().any(|item| item["id"] == row["id"])
        });
        if told.items().len() > self.request.limit || after.is_some() && after == until {
            return Err("the page is too long, or makes no progress".to_owned());
        }
        let expected = Value::from_iter(rows.into_iter().map(|(id, row)| self.show(id, row, &cut)));
        self.learned.variables.check("the items", &expected, &told.body["items"])
    }
}

/// The cursor of these lists is the last name of a page, in hexadecimal.
fn name_in(cursor: &str) -> String {
    let byte = |n| u8::from_str_radix(cursor.get(n..n + 2)?, 16).ok();
    (0..cursor.len()).step_by(2).filter_map(byte).map(char::from).collect()
}

impl Model {
    /// Whether a node may respond like this from what it reads before it proposes a write.
    pub(in crate::model) fn needs_no_entry(&self, exchange: &Exchange, told: &Answered) -> bool {
        let (Op::Write(write), Some(caller)) =
            (&exchange.request.op, self.secrets.caller(&exchange.request.credential))
        else {
            return false;
        };
        match (write, told.status.as_u16()) {
            // Clients know only the ids of committed change requests.
            (Write::Step(id, _), 404) => {
                let id = Id::Change(id.clone());
                let group = group_of(&self.state, &self.logs, &id);
                let floor = self.logs.floor_by(group, exchange.ended());
                let is_gone = self.state.latest(&id).is_none_or(|row| changes::may_be_removed(row, floor));
                let states = self.shown.since_shown(&self.state, &self.logs, group, exchange);
                is_gone
                    || states.iter().filter_map(|cut| self.state.row(&id, cut)).any(|row| !is_visible(&id, row, caller))
            }
            (Write::SetPolicy { is_forced: false, .. } | Write::SetNamespace { .. }, 422) => {
                told.slug() == "schema-violation" && self.may_violate(exchange, write, told)
            }
            // `hooks/testing.rs` checks the result.
            (Write::TestHook(name), status @ (200 | 404)) if self.secrets.refusals(&exchange.request).is_empty() => {
                let shown = self.shown.before(None, exchange.began).find(|it| it.group() == GroupId::MAIN);
                let known = shown.map_or(0, |version| version.index.0);
                let states = self.state.states(&self.logs, GroupId::MAIN, known, exchange.ended());
                let is_found = |cut: &Cut| {
                    self.state.row(&Id::Hook(name.clone()), cut).is_some_and(|hook| hooks::manages(caller, hook))
                };
                states.iter().any(|cut| is_found(cut) == (status == 200))
            }
            (Write::Erase(_), 409) => told.slug() == "group-conflict" && self.may_meet_a_split(exchange),
            // The node that is asked compares the master keys. Like a read, that needs only its own API keys.
            (Write::RotateKeyring { .. }, 409) if told.slug() == "secret-conflict" => {
                self.secrets.refusals(&exchange.request).is_empty() && self.check_rotation(exchange, told).is_ok()
            }
            _ => false,
        }
    }

    /// Checks that a restored cluster has the open change requests without their timers, and its hooks paused.
    pub(in crate::model) fn check_suspended(
        &mut self,
        restored: &Restored,
        cut: &Cut,
        voided: &[&Value],
    ) -> Result<(), String> {
        let (state, first) = (&self.state, [Id::Change(String::new()), Id::Hook(String::new())]);
        let open = rows_of(state, &first[0], cut).filter(|(_, row)| changes::is_open(row)).map(|(_, row)| {
            let mut stopped = row.clone();
            if changes::is_in(row, &["scheduled", "unconfirmed"]) {
                (stopped["notice"], stopped["confirmBy"]) = (some_text(), Value::Null);
            }
            if changes::is_in(row, &["scheduled"]) {
                stopped["state"] = "draft".into();
            }
            let found = restored.changes.iter().find(|it| it["id"] == row["id"] && voided.contains(&&row["id"]));
            if let Some(found) = found.filter(|it| it["updatedAt"] != row["updatedAt"]) {
                stopped["approvals"] = approvals_of_existing_keys(row, state, cut);
                (stopped["revision"], stopped["updatedAt"]) = (found["revision"].clone(), found["updatedAt"].clone());
            }
            // What a published change had inherited comes from the history, which the restored cluster removes too.
            let published = text(&row["publishedRevision"]).parse::<LogId>();
            let mut diff =
                restored.changes.iter().filter(|it| it["id"] == row["id"]).flat_map(|it| super::items(&it["diff"]));
            let is_gone =
                published.is_ok_and(|at| at.index.0 <= restored.floor) && diff.all(|it| it["inherited"].is_null());
            let show = if is_gone { changes::shown } else { changes::read };
            let mut shown = show(&stopped, &Caller::leader(), state, &self.logs, cut);
            // The past of a secret is hidden for as long as the history has that secret.
            let found = restored.changes.iter().find(|change| change["id"] == row["id"]).unwrap_or(&Value::Null);
            for (n, item) in super::items(&row["diff"]).iter().enumerate() {
                let (name, since) = (changes::name(item), revision(&item["base"]));
                let may_be_lost = !state.row(&Id::Entry(name.clone()), cut).is_some_and(is_secret)
                    && state.has_secret_after(&self.logs, &name, since, cut)
                    && !state.has_secret_above(&self.logs, &name, since, cut, restored.floor);
                for member in ["base", "proposed"] {
                    if may_be_lost && item[member].is_object() && found["diff"][n][member]["secret"] != true {
                        self.learned.excuses.grant(Exemption::RemovedHistory);
                        shown["diff"][n][member] = item[member].clone();
                    }
                }
            }
            shown
        });
        let found = restored.changes.iter().rev().filter(|change| changes::is_open(change)).cloned();
        self.learned.variables.check("its open changes", &open.collect(), &found.collect())?;
        let paused =
            rows_of(state, &first[1], cut).map(|(_, row)| Expected::ok(row.clone()).with("paused", true.into()).body);
        self.learned.variables.check("its hooks", &paused.collect(), &restored.hooks.clone().into())
    }
}
