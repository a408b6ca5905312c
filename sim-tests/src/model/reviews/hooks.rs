//! Hooks as rows, and the messages that their receivers must get.
//!
//! Each write of a hook has a URL of its own. So the URL of a message tells the settings with which it was sent.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman::base::{GroupId, LogId};
use serde_json::{Value, json};

use super::{items, matches};
use crate::history::Exchange;
use crate::host::receivers::{HOST, Message};
use crate::lookup::Lookup;
use crate::model::access::Caller;
use crate::model::audit::Audit;
use crate::model::environments::is_secret;
use crate::model::pattern::{any, brief, optional};
use crate::model::request::{Role, is_within};
use crate::model::state::{Change, Id, text};
use crate::model::writes::Writing;
use crate::model::{Expected, Model};

pub fn manages(caller: &Caller, hook: &Value) -> bool {
    caller.has(Role::Admin, Some(text(&hook["namespace"])))
}

fn describe(hook: &Value) -> Value {
    let effective = if hook["effective"] == true { ", effective: true" } else { "" };
    format!("host: {HOST}, values: {}{effective}", hook["values"]).into()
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
        (row["paused"], row["position"], row["lag"], row["responses"]) = (false.into(), any(), any(), any());
        self.state.change(self.stamp, "hook.set", text(&hook["namespace"]), id.clone(), Some(row));
        self.state.note(first, "detail", detail);
        let set = Expected { status, ..Expected::ok(self.state.latest(&id).cloned().into()) };
        Ok(if status == 201 { set.with("secret", any()) } else { set })
    }

    pub(in crate::model) fn delete_hook(&mut self, name: &str) -> Result<Expected, Expected> {
        let (id, first) = (Id::Hook(name.to_owned()), self.state.changes.len());
        let hook =
            self.state.latest(&id).filter(|it| manages(self.caller, it)).cloned().ok_or_else(Expected::absent)?;
        self.meets(&id, &self.condition)?;
        let deleted = self.remove("hook.delete", text(&hook["namespace"]), id);
        self.state.note(first, "detail", describe(&hook));
        deleted
    }
}

/// A hook from its creation to its deletion.
struct Life<'a> {
    creation: &'a Change,
    /// Its rows.
    settings: Vec<&'a Value>,
    deletion: Option<&'a Change>,
}

/// When the node received a request, and when it acknowledged it.
type Times<'a> = Lookup<&'a str, (Duration, Option<Duration>)>;

impl Model {
    /// Checks all messages of a run, in the order of their arrival. The hooks have had time to deliver everything.
    pub fn judge_messages(&mut self, messages: &[Message], exchanges: &[Exchange]) -> Result<(), String> {
        let acknowledged = |it: &Exchange| Some(it.response.as_ref().filter(|it| it.1.status().is_success())?.0);
        let times: Times<'_> = exchanges.iter().map(|it| (it.id.as_str(), (it.began, acknowledged(it)))).collect();
        let mut judged = 0;
        let mut variables = std::mem::take(&mut self.learned.variables);
        for life in self.lives() {
            let hook_of = |message: &Message| life.settings.iter().copied().find(|hook| hook["url"] == message.url);
            let own = Vec::from_iter(messages.iter().filter_map(|message| Some((message, hook_of(message)?))));
            judged += own.len();
            let own = Vec::from_iter(own.into_iter().filter(|(message, _)| message.body["type"] != "hook.test"));
            let failed = |what| format!("{}, created at {}: {what}", life.creation.id, life.creation.stamp.at);
            for (message, hook) in &own {
                let expected = self.message(hook, message.revision(), &message.body).map_err(failed)?;
                variables.check(format_args!("{message}"), &expected, &message.body).map_err(failed)?;
            }
            // The message of its end does not wait for the others.
            let earlier = own
                .into_iter()
                .map(|it| it.0)
                .filter(|it| life.deletion.is_none_or(|end| end.stamp.at != it.revision()));
            self.check_order(&life, &Vec::from_iter(earlier), &times).map_err(failed)?;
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
        let is_known = !logs.has_groups() && logs.floor(GroupId::MAIN, u64::MAX) < change.stamp.at.index.0;
        is_known.then(|| state.namespaces().any(|heir| is_within(heir, top) && state.has_inherited(heir, change, logs)))
    }

    fn lives(&self) -> Vec<Life<'_>> {
        let mut lives: Vec<Life<'_>> = Vec::new();
        for change in self.state.changes.iter().filter(|change| matches!(change.id, Id::Hook(_))) {
            if change.before.is_none() {
                lives.push(Life { creation: change, settings: Vec::new(), deletion: None });
            }
            let life = lives.iter_mut().rfind(|life| life.creation.id == change.id).expect("it was created");
            life.settings.extend(change.after.as_deref());
            life.deletion = change.after.is_none().then_some(change);
        }
        lives
    }

    /// The body of the message about a revision. Values may be left out, as in the audit log.
    fn message(&self, hook: &Value, at: LogId, sent: &Value) -> Result<Value, String> {
        let (changes, audit) =
            (&self.state.changes, Audit { state: &self.state, logs: &self.logs, version: None, own_floor: 0 });
        let first = changes.partition_point(|it| (it.stamp.at.group(), it.stamp.at.index) < (at.group(), at.index));
        let numbers = (first..changes.len()).take_while(|number| changes[*number].stamp.at == at);
        let is_sent =
            |number| items(&sent["data"]["events"]).iter().any(|it| it["id"] == format!("{at}:{}", number - first));
        let events = Vec::from_iter(
            numbers.filter(|number| self.wants(hook, &changes[*number]).unwrap_or_else(|| is_sent(*number))).map(
                |number| {
                    let mut event = audit.event(number);
                    for (member, row) in [("oldValue", &changes[number].before), ("newValue", &changes[number].after)] {
                        match row.as_ref().filter(|row| !is_secret(row)).and_then(|row| row["value"].as_str()) {
                            _ if hook["values"] == false => event[member] = Value::Null,
                            Some(value) => event[member] = optional(value),
                            None => {}
                        }
                    }
                    event
                },
            ),
        );
        let mut own = events
            .iter()
            .filter(|it| !["policy.override", "change.reason", "change.approval-void"].contains(&text(&it["action"])));
        let main = own
            .clone()
            .rfind(|event| text(&event["action"]).starts_with("change."))
            .or(own.next_back())
            .or(events.last());
        let main = main.ok_or_else(|| format!("it gets {at}, which has no event for {}", brief(hook)))?;
        let data = json!({ "revision": at.to_string(), "events": events, "valuesTrimmed": (hook["values"] == true).then(any) });
        Ok(json!({ "type": main["action"], "timestamp": main["timestamp"], "data": data }))
    }

    /// The changes whose events a hook must get, whichever of its settings a leader has used.
    fn owed<'a>(&'a self, life: &Life<'_>, messages: &[&Message], times: &Times<'_>) -> Vec<&'a Change> {
        let created = &life.creation.stamp;
        let (since, mut begun) = (times[created.request.as_str()].1, BTreeSet::new());
        let sent = BTreeSet::from_iter(messages.iter().map(|message| message.revision()));
        // Only real time orders its creation and the writes of other groups. After a message, it skips nothing.
        let is_after_creation = |change: &&Change| {
            let (at, asked) = (change.stamp.at, times.get(change.stamp.request.as_str()).map(|times| times.0));
            let index = if at.group() == GroupId::MAIN { at.index.0 } else { self.logs.birth(at.group()) };
            if index >= created.at.index.0 || sent.contains(&at) || since.is_some_and(|since| asked > Some(since)) {
                begun.insert(at.group());
            }
            begun.contains(&at.group())
        };
        let later = self.state.changes.iter().filter(is_after_creation);
        later.filter(|change| life.settings.iter().all(|hook| self.wants(hook, change) == Some(true))).collect()
    }

    fn check_order(&self, life: &Life<'_>, messages: &[&Message], times: &Times<'_>) -> Result<(), String> {
        let (mut owed, asked) = (self.owed(life, messages, times), times[life.creation.stamp.request.as_str()].0);
        let (mut ids, mut revisions) = (BTreeMap::new(), BTreeMap::new());
        for message in messages {
            let (at, group) = (message.revision(), message.revision().group());
            if *ids.entry(at).or_insert(&message.id) != &message.id || *revisions.entry(&message.id).or_insert(at) != at
            {
                return Err(format!("{message} must have the webhook-id of its revision, and of no other"));
            }
            let events = items(&message.body["data"]["events"]);
            let acknowledged = times.get(text(&events[0]["requestId"])).and_then(|times| times.1);
            if acknowledged.is_some_and(|acknowledged| acknowledged < asked) {
                return Err(format!("{message} is about a write from before the hook"));
            }
            let is_before = |change: &&&Change| match self.logs.index_in(group, change.stamp.at) {
                Some(index) if change.stamp.at.group() == group => index < at.index.0,
                Some(_) => events.iter().any(|event| event["namespace"] == change.namespace),
                None => false,
            };
            if let Some(Change { stamp, action, namespace, .. }) = owed.iter().find(is_before) {
                return Err(format!("{message} arrives before {} was accepted, {action} in {namespace:?}", stamp.at));
            }
            owed.retain(|change| !message.is_accepted || change.stamp.at != at);
        }
        match owed.first().filter(|_| life.deletion.is_none()) {
            Some(change) => Err(format!("it never gets {}, {}", change.stamp.at, change.action)),
            None => Ok(()),
        }
    }
}
