//! Hooks as rows, and the messages that their receivers must get. Source: the guide on hooks.
//!
//! Each write of a hook has a URL of its own. So the URL of a message tells the settings with which it was sent.
//!
//! | file | purpose |
//! |---|---|
//! | here | the writes, the lives of hooks, and their filters |
//! | `bodies.rs` | the body of a message, in both formats |
//! | `signatures.rs` | its headers, and the keys that must have signed it |
//! | `order.rs` | which events must arrive, and in which order |
//! | `attempts.rs` | what follows a response: the next message, a pause, or parts |
//! | `reports.rs` | `position`, `lag` and `responses`, and which message can be skipped |
//! | `testing.rs` | the result of a test |

mod attempts;
mod bodies;
mod order;
mod reports;
mod signatures;
mod testing;

use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use serde_json::{Value, json};
pub use testing::HookTests;

use super::{items, matches};
use crate::lookup::Lookup;
use crate::model::access::Caller;
use crate::model::inherited::Inheritance;
use crate::model::pattern::{any, some_text};
use crate::model::request::{Role, is_within};
use crate::model::state::{Change, Id, text};
use crate::model::writes::Writing;
use crate::model::{Exchange, Expected, Model};
use crate::receiver::{HOST, Message};

pub fn manages(caller: &Caller, hook: &Value) -> bool {
    caller.has(Role::Admin, Some(text(&hook["namespace"])))
}

fn describe(hook: &Value) -> Value {
    let effective = if hook["effective"] == true { ", effective: true" } else { "" };
    format!("host: {HOST}, values: {}{effective}", hook["values"]).into()
}

/// The last word of the detail of an event: the skipped revision, or the end of the old signing key.
fn subject(change: &Change) -> &str {
    let detail = change.notes.iter().find(|(member, _)| *member == "detail").map_or("", |(_, detail)| text(detail));
    detail.rsplit(' ').next().unwrap_or_default()
}

impl Writing<'_> {
    pub(in crate::model) fn set_hook(&mut self, name: &str, hook: &Value) -> Result<Expected, Expected> {
        let (id, first, mut row) = (Id::Hook(name.to_owned()), self.state.changes.len(), hook.clone());
        let status = match self.state.latest(&id) {
            Some(before) if !manages(self.caller, before) => return Err(Expected::problem(403, "forbidden")),
            Some(_) => 200,
            None => 201,
        };
        self.meets(&id, &self.condition)?;
        let is_effective =
            row["effective"].as_bool().or(self.state.latest(&id).and_then(|it| it["effective"].as_bool()));
        row["effective"] = is_effective.filter(|is| *is).into();
        let detail = describe(&row);
        (row["name"], row["updatedAt"], row["updatedBy"]) = (json!(name), self.stamp.time(), json!(self.stamp.actor));
        // They depend on the messages, so `reports.rs` checks them.
        (row["paused"], row["position"], row["lag"], row["responses"]) = (false.into(), any(), any(), any());
        self.state.change(self.stamp, "hook.set", text(&hook["namespace"]), id.clone(), Some(row));
        self.state.note(first, "detail", detail);
        let set = Expected { status, ..Expected::ok(self.state.latest(&id).cloned().into()) };
        Ok(if status == 201 { set.with("secret", some_text()) } else { set })
    }

    pub(in crate::model) fn delete_hook(&mut self, name: &str) -> Result<Expected, Expected> {
        let (id, first) = (Id::Hook(name.to_owned()), self.state.changes.len());
        let hook = self.managed_hook(name)?;
        self.meets(&id, &self.condition)?;
        let deleted = self.remove("hook.delete", text(&hook["namespace"]), id);
        self.state.note(first, "detail", describe(&hook));
        deleted
    }

    /// The audit log tells whether a message has failed, and which one. `reports.rs` checks that.
    pub(in crate::model) fn skip_message(&mut self, name: &str, named: Option<LogId>) -> Result<Expected, Expected> {
        let hook = self.managed_hook(name)?;
        let Some(event) = self.events.first() else { return Err(Expected::problem(412, "precondition-failed")) };
        let detail = named.map_or_else(|| event["detail"].clone(), |named| format!("revision: {named}").into());
        self.record_hook("hook.skip", &hook, detail);
        Ok(Expected::ok(hook))
    }

    pub(in crate::model) fn rotate_hook(&mut self, name: &str, keep_old: Duration) -> Result<Expected, Expected> {
        let mut hook = self.managed_hook(name)?;
        hook["revision"] = self.stamp.at.to_string().into();
        self.state.rewrite(&Id::Hook(name.to_owned()), self.stamp.at, hook.clone());
        let detail = format!("the old secret signs until {}", self.stamp.time.after(keep_old));
        self.record_hook("hook.rotate", &hook, detail.into());
        Ok(Expected::ok(hook).with("secret", some_text()))
    }

    fn managed_hook(&self, name: &str) -> Result<Value, Expected> {
        let hook = self.state.latest(&Id::Hook(name.to_owned()));
        hook.filter(|hook| manages(self.caller, hook)).cloned().ok_or_else(Expected::absent)
    }

    /// Adds an event that changes no setting.
    fn record_hook(&mut self, action: &'static str, hook: &Value, detail: Value) {
        let first = self.state.changes.len();
        let id = Id::Event(Some(text(&hook["name"]).to_owned()));
        self.state.change(self.stamp, action, text(&hook["namespace"]), id, None);
        self.state.note(first, "detail", detail);
    }
}

/// A hook from its creation to its deletion.
struct Life<'a> {
    creation: &'a Change,
    /// The changes with its rows.
    settings: Vec<&'a Change>,
    rotations: Vec<&'a Change>,
    skips: Vec<&'a Change>,
    deletion: Option<&'a Change>,
}

/// The exchanges of a run by their IDs.
type Requests<'a> = Lookup<&'a str, &'a Exchange>;

impl Life<'_> {
    fn rows(&self) -> impl Iterator<Item = &Value> {
        self.settings.iter().filter_map(|change| change.after.as_deref())
    }

    /// The row that has a URL.
    fn row(&self, url: &str) -> Option<&Value> {
        self.rows().find(|hook| hook["url"] == url)
    }

    /// Clients never change the format of a hook.
    fn is_for_slack(&self) -> bool {
        self.rows().any(|hook| hook["format"] == "slack")
    }

    fn skipped(&self) -> impl Iterator<Item = (LogId, &Change)> {
        self.skips.iter().map(|skip| (subject(skip).parse().unwrap_or_default(), *skip))
    }

    /// Whether a message is the one about its deletion.
    fn ends_with(&self, message: &Message) -> bool {
        self.deletion.is_some_and(|end| end.stamp.at == message.revision() || bodies::names(message, 0, end))
    }

    /// A leader that has an event of group 0 also has the settings before it.
    fn check_is_current(&self, message: &Message) -> Result<(), String> {
        let later = self.settings.iter().skip_while(|it| it.after.iter().all(|hook| hook["url"] != message.url)).nth(1);
        match later.filter(|later| is_after(message, later)) {
            Some(later) => Err(format!("{message} has the settings from before {}", later.stamp.at)),
            None => Ok(()),
        }
    }
}

/// Whether the sender of a message had applied a change of group 0.
fn is_after(message: &Message, change: &Change) -> bool {
    message.revision().group() == GroupId::MAIN && message.revision() >= change.stamp.at
}

impl Model {
    /// Checks all messages of a run, in the order of their arrival. The hooks have had time to deliver everything.
    pub fn judge_messages(&mut self, messages: &[Message], exchanges: &[Exchange]) -> Result<(), String> {
        let requests: Requests<'_> = exchanges.iter().map(|it| (it.id.as_str(), it)).collect();
        let reports = reports::all(exchanges);
        let mut judged = 0;
        let mut variables = std::mem::take(&mut self.learned.variables);
        for life in self.lives() {
            let failed = |what| format!("{}, created at {}: {what}", life.creation.id, life.creation.stamp.at);
            let mut own = Vec::from_iter(messages.iter().filter(|message| life.row(&message.url).is_some()));
            judged += own.len();
            own.iter().try_for_each(|message| life.check_is_current(message)).map_err(failed)?;
            signatures::check(&life, &own, &requests).map_err(failed)?;
            self.check_bodies(&life, &own, &mut variables).map_err(failed)?;
            own.retain(|message| !bodies::is_test(message));
            // The message of its end does not wait for the others.
            let (last, earlier): (Vec<_>, Vec<_>) = own.into_iter().partition(|message| life.ends_with(message));
            attempts::check(&earlier).and(attempts::check_last(&last)).map_err(failed)?;
            let arrivals = self.check_order(&life, &earlier, &requests).map_err(failed)?;
            self.check_reports(&life, &earlier, &arrivals, &reports).map_err(failed)?;
            reports::check_refused_skips(&life, &reports, exchanges).map_err(failed)?;
        }
        self.learned.variables = variables;
        if judged == messages.len() { Ok(()) } else { Err("a message has gone to a URL that no hook had".to_owned()) }
    }

    /// Whether the filter of a hook lets the event of a change pass. `None` if that depends on when the leader looks.
    fn wants(&self, hook: &Value, change: &Change) -> Option<bool> {
        let (patterns, top, Model { state, logs, .. }) = (items(&hook["actions"]), text(&hook["namespace"]), self);
        let has_action = patterns.is_empty() || patterns.iter().any(|pattern| matches(text(pattern), change.action));
        let is_own = is_within(&change.namespace, top)
            || (matches!(change.id, Id::Policy(_)) && is_within(top, &change.namespace));
        if !has_action || is_own || hook["effective"] != true {
            return Some(has_action && is_own);
        }
        let cut = logs.cut(change.stamp.at.group(), change.stamp.at.index.0);
        let descendants = state.namespaces().filter(|descendant| is_within(descendant, top));
        let verdicts = Vec::from_iter(
            descendants.map(|descendant| Inheritance::new(state, logs, descendant, &cut, Duration::MAX).has(change)),
        );
        if verdicts.contains(&Some(true)) { Some(true) } else { (!verdicts.contains(&None)).then_some(false) }
    }

    fn lives(&self) -> Vec<Life<'_>> {
        let mut lives: Vec<Life<'_>> = Vec::new();
        for change in self.state.changes.iter().filter(|change| change.action.starts_with("hook.")) {
            if change.action == "hook.set" && change.before.is_none() {
                let (settings, rotations, skips) = Default::default();
                lives.push(Life { creation: change, settings, rotations, skips, deletion: None });
            }
            let id = Id::Hook(change.id.to_string());
            let life = lives.iter_mut().rfind(|life| life.creation.id == id).expect("it was created");
            match change.action {
                "hook.set" => life.settings.push(change),
                "hook.rotate" => life.rotations.push(change),
                "hook.skip" => life.skips.push(change),
                _ => life.deletion = Some(change),
            }
        }
        lives
    }
}
