//! The body of a message: JSON with the events of a revision, or a text for Slack.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::LogId;
use serde_json::{Value, json};

use super::Life;
use crate::model::Model;
use crate::model::audit::Audit;
use crate::model::conceal::{Known, Recipient};
use crate::model::environments::is_secret;
use crate::model::erasure::Applied;
use crate::model::pattern::{Variables, any, brief, optional, some_text};
use crate::model::state::{Change, Cut, Id, text};
use crate::receiver::Message;

/// These actions are the type of a message only if it has no other.
const ACCOMPANYING: [&str; 3] = ["policy.override", "change.reason", "change.approval-void"];
const SLACK_EVENTS_MAX: usize = 20;
const SLACK_CHARS_MAX: usize = 3_999;
/// Values with more bytes may be too large for a message.
const LARGE_BYTES: usize = 1 << 20;

pub(super) fn is_test(message: &Message) -> bool {
    message.body["type"] == "hook.test" || text(&message.body["text"]).starts_with("This is a test")
}

/// Whether a line of the text for Slack names the actor, the action and the subject of an event.
pub(super) fn names(message: &Message, line: usize, change: &Change) -> bool {
    let Some((actor, rest)) = text(&message.body["text"]).lines().nth(line).and_then(|it| it.split_once(": ")) else {
        return false;
    };
    let key = match &change.id {
        Id::Entry((_, key)) => key.clone(),
        Id::Namespace(_) | Id::Quota(_) | Id::Policy(_) => String::new(),
        id => id.to_string(),
    };
    let subject = format!("{} {key}", change.namespace);
    let is_actor = actor == change.stamp.actor || change.stamp.actor.is_empty();
    is_actor && rest.starts_with(format!("{} {}", change.action, subject.trim()).trim())
}

/// What the sender of a message knew.
struct Sender {
    applied: Applied,
    /// Whether the receiver has refused the revision as too large.
    was_refused: bool,
}

impl Model {
    pub(super) fn check_bodies(
        &self,
        life: &Life<'_>,
        messages: &[&Message],
        variables: &mut Variables,
    ) -> Result<(), String> {
        // A task reads the values of a message after it has sent the one before.
        let mut last_of_task = BTreeMap::<u64, Duration>::new();
        let mut refused = Vec::new();
        for message in messages {
            let hook = life.row(&message.url).expect("it is a message of this hook");
            let since = last_of_task.insert(message.task, message.at).unwrap_or_default();
            let expected = if hook["format"] == "slack" {
                self.check_text(hook, message)
                    .map_err(|what| format!("{message}: {what}: {}", brief(&message.body)))?;
                json!({ "text": some_text(), "mrkdwn": false })
            } else if is_test(message) {
                json!({ "type": "hook.test", "timestamp": some_text(), "data": { "revision": any(), "events": [] } })
            } else {
                let least = Cut::from_iter(self.shown.before(Some(message.node), since));
                let applied = Applied { least, until: message.at };
                self.body(hook, message, &Sender { applied, was_refused: refused.contains(&message.revision()) })?
            };
            variables.check(format_args!("{message}"), &expected, &message.body)?;
            if message.status() == Some(413) {
                refused.push(message.revision());
            }
        }
        Ok(())
    }

    /// The numbers of the changes of a revision.
    pub(super) fn numbers_of(&self, at: LogId) -> std::ops::Range<usize> {
        let changes = &self.state.changes;
        let first = changes.partition_point(|it| (it.stamp.at.group(), it.stamp.at.index) < (at.group(), at.index));
        first..first + changes[first..].iter().take_while(|it| it.stamp.at == at).count()
    }

    fn body(&self, hook: &Value, message: &Message, sender: &Sender) -> Result<Value, String> {
        let at = message.revision();
        let numbers = self.numbers_of(at);
        let mut events = Vec::new();
        let mut trimmed = Trimmed::default();
        for number in numbers.clone() {
            let id = format!("{at}:{}", number - numbers.start);
            let sent = message.events().iter().find(|event| event["id"] == id);
            let is_wanted = self.wants(hook, &self.state.changes[number]).unwrap_or(sent.is_some());
            // `order.rs` checks that the parts have all events.
            if is_wanted && (sent.is_some() || message.part().is_none()) {
                events.push(self.event(hook, number, sender, sent.unwrap_or(&Value::Null), &mut trimmed));
            }
        }
        let mut own = events.iter().filter(|event| !ACCOMPANYING.contains(&text(&event["action"])));
        let of_change = own.clone().rfind(|event| text(&event["action"]).starts_with("change."));
        let main = of_change.or(own.next_back()).or(events.last());
        let main = main.ok_or_else(|| format!("it gets {at}, which has no event for {}", brief(hook)))?;
        let mut data = json!({ "revision": at.to_string(), "events": events });
        if let Some((number, count)) = message.part().filter(|(number, count)| (1..=*count).contains(number)) {
            data["part"] = number.into();
            data["parts"] = count.into();
        }
        data["valuesTrimmed"] = match trimmed {
            Trimmed::No if hook["values"] == true && sender.was_refused => any(),
            Trimmed::No => Value::Null,
            Trimmed::Maybe => any(),
            Trimmed::Yes => true.into(),
        };
        Ok(json!({ "type": main["action"], "timestamp": main["timestamp"], "data": data }))
    }

    /// An audit event with the values that a message has of it.
    fn event(&self, hook: &Value, number: usize, sender: &Sender, sent: &Value, trimmed: &mut Trimmed) -> Value {
        let Model { state, logs, .. } = self;
        let change = &state.changes[number];
        let audit = Audit { state, logs, version: None, own_floor: 0, applied: &sender.applied };
        let mut event = audit.event(number);
        let is_sealed = |it: &Change| it.after.as_deref().is_some_and(is_secret);
        // The entry is in one of these states when the leader reads it.
        let mut states = state
            .changes(&change.id)
            .filter(|it| it.stamp.at >= change.stamp.at && it.stamp.asked <= sender.applied.until);
        let may_be_secret = states.clone().any(is_sealed);
        let is_secret_now = states.all(is_sealed);
        for (member, row) in [("oldValue", &change.before), ("newValue", &change.after)] {
            let entry = row.as_deref().filter(|_| matches!(change.id, Id::Entry(_)));
            match entry {
                _ if hook["values"] == false => event[member] = Value::Null,
                None => {}
                Some(_) if is_secret_now => event[member] = Value::Null,
                Some(entry) if state.is_concealed(logs, entry, &sender.applied) == Known::Yes => {
                    event[member] = Value::Null;
                    trimmed.raise(Trimmed::Maybe);
                }
                // A secret that is erased or no longer kept counts like any other value.
                Some(entry) if is_secret(entry) => trimmed.raise(Trimmed::Maybe),
                Some(entry) => {
                    if !event[member].is_null() && (may_be_secret || sender.was_refused || self.is_large(change)) {
                        event[member] = optional(text(&entry["value"]));
                    }
                    if sent[member].is_null() {
                        trimmed.raise(if may_be_secret { Trimmed::Maybe } else { Trimmed::Yes });
                    }
                }
            }
        }
        let is_of_cluster = text(&hook["namespace"]).is_empty();
        let recipient = Recipient {
            has_right: is_of_cluster,
            has_all_rights: is_of_cluster,
            // A group that is split off sends the events that it has inherited.
            groups: [change.stamp.at.group(), logs.owner(&change.namespace)],
            gets_all_values: hook["values"] == true && !sender.was_refused && !self.is_large(change),
        };
        audit.withhold(number, &mut event, &recipient, sent);
        event
    }

    /// Whether the values of its revision may exceed the size of a page.
    fn is_large(&self, change: &Change) -> bool {
        let changes = &self.state.changes[self.numbers_of(change.stamp.at)];
        let rows = changes.iter().flat_map(|it| it.before.iter().chain(&it.after));
        let has_low_limit = confman_core::base::limits::PAGE_ITEMS_BYTES.get() < LARGE_BYTES;
        has_low_limit || rows.map(|row| text(&row["value"]).len()).sum::<usize>() > LARGE_BYTES
    }

    /// The lines must name the first events of one revision, and link to their change requests.
    /// `order.rs` checks that each revision arrives.
    fn check_text(&self, hook: &Value, message: &Message) -> Result<(), String> {
        let text = text(&message.body["text"]);
        if text.chars().count() > SLACK_CHARS_MAX {
            return Err("its text is too long".to_owned());
        }
        let lines = text.lines().take_while(|line| line.contains(": ")).count();
        if lines > SLACK_EVENTS_MAX || (hook["values"] == false && text.contains(" = ")) {
            return Err("it names too many events, or has a value".to_owned());
        }
        let base = self.settings.get("hooks.consoleUrl").map(|url| url.trim_end_matches("/ui"));
        let page = format!("{}/ui#/changes?id=", base.unwrap_or(&format!(".{}:7400", message.node)));
        let links = BTreeSet::from_iter(text.lines().skip(lines).filter_map(|it| Some(it.split_once(&page)?.1)));
        let is_named = |changes: &[Change]| {
            let mut line = 0;
            let mut ids = BTreeSet::new();
            for change in changes {
                match self.wants(hook, change) {
                    Some(false) => {}
                    _ if line < lines && names(message, line, change) => {
                        line += 1;
                        ids.extend(
                            change
                                .notes
                                .iter()
                                .rfind(|(member, _)| *member == "change")
                                .and_then(|(_, id)| id.as_str()),
                        );
                    }
                    Some(true) if line < lines || !text.contains(" more") => return false,
                    _ => {}
                }
            }
            line == lines && ids == links
        };
        let revisions = self.state.changes.chunk_by(|one, next| one.stamp.at == next.stamp.at);
        let mut candidates = revisions.filter(|changes| changes.iter().any(|change| names(message, 0, change)));
        if is_test(message) || candidates.any(is_named) { Ok(()) } else { Err("no revision has its events".to_owned()) }
    }
}

/// Whether a message lacks a value that is no secret.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Trimmed {
    #[default]
    No,
    Maybe,
    Yes,
}

impl Trimmed {
    fn raise(&mut self, to: Trimmed) {
        *self = to.max(*self);
    }
}
