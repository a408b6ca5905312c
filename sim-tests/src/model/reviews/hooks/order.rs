//! Which events must arrive, and in which order.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::{GroupId, LogId};

use super::{Life, Requests, bodies};
use crate::model::state::{Change, Stamp, text};
use crate::model::{Exchange, Model};
use crate::receiver::Message;

/// An event that a hook must get.
struct Owed<'a> {
    change: &'a Change,
    /// Its number in its revision.
    number: usize,
}

/// For each event that a hook must get, its revision and the time at which it was accepted or skipped, if it was.
pub(super) type Arrivals = Vec<(LogId, Option<Duration>)>;

fn acknowledged(exchange: &Exchange) -> Option<Duration> {
    Some(exchange.response.as_ref().filter(|(_, response)| response.status().is_success())?.0)
}

/// The numbers of the events of a message in their revision.
fn numbers(message: &Message) -> Vec<usize> {
    message.events().iter().filter_map(|event| text(&event["id"]).rsplit(':').next()?.parse().ok()).collect()
}

impl Model {
    /// The events that a hook must get, whichever of its settings a leader has used.
    fn owed<'a>(&'a self, life: &Life<'_>, messages: &[&Message], requests: &Requests<'_>) -> Vec<Owed<'a>> {
        let created = &life.creation.stamp;
        let since = acknowledged(requests[created.request.as_str()]);
        let sent = BTreeSet::from_iter(messages.iter().map(|message| message.revision()));
        let mut begun = BTreeSet::new();
        let mut owed = Vec::new();
        for changes in self.state.changes.chunk_by(|one, next| one.stamp.at == next.stamp.at) {
            let Stamp { at, request, .. } = &changes[0].stamp;
            let asked = requests.get(request.as_str()).map(|exchange| exchange.began);
            let index = if at.group() == GroupId::MAIN { at.index.0 } else { self.logs.birth(at.group()) };
            // Only real time orders its creation and the writes of other groups. After a message, it skips nothing.
            if index >= created.at.index.0 || sent.contains(at) || since.is_some_and(|since| asked > Some(since)) {
                begun.insert(at.group());
            }
            if begun.contains(&at.group()) {
                let all = changes.iter().enumerate().map(|(number, change)| Owed { change, number });
                owed.extend(all.filter(|it| life.rows().all(|hook| self.wants(hook, it.change) == Some(true))));
            }
        }
        owed
    }

    pub(super) fn check_order(
        &self,
        life: &Life<'_>,
        messages: &[&Message],
        requests: &Requests<'_>,
    ) -> Result<Arrivals, String> {
        let mut owed = self.owed(life, messages, requests);
        if life.is_for_slack() {
            return check_texts(life, owed, messages, &self.state.changes).map(|()| Arrivals::new());
        }
        check_ids(messages)?;
        let skipped = BTreeMap::from_iter(life.skipped().map(|(at, skip)| (at, skip.stamp.asked)));
        let mut arrivals = Arrivals::new();
        for message in messages {
            let at = message.revision();
            let request = requests.get(text(&message.events()[0]["requestId"]));
            if request.and_then(|it| acknowledged(it)).is_some_and(|written| written < life.creation.stamp.asked) {
                return Err(format!("{message} is about a write from before the hook"));
            }
            let numbers = numbers(message);
            let is_skipped = |it: &Owed<'_>| skipped.get(&it.change.stamp.at).is_some_and(|asked| *asked <= message.at);
            let is_before = |Owed { change, number }: &Owed<'_>| match self.logs.index_in(at.group(), change.stamp.at) {
                Some(index) if change.stamp.at.group() == at.group() => (index, *number) < (at.index.0, numbers[0]),
                Some(_) => message.events().iter().any(|event| event["namespace"] == change.namespace),
                None => false,
            };
            if let Some(Owed { change, .. }) = owed.iter().find(|it| is_before(it) && !is_skipped(it)) {
                let Change { stamp, action, namespace, .. } = change;
                return Err(format!("{message} arrives before {} was accepted, {action} in {namespace:?}", stamp.at));
            }
            let is_accepted = |it: &mut Owed<'_>| it.change.stamp.at == at && numbers.contains(&it.number);
            if message.is_accepted {
                arrivals.extend(owed.extract_if(.., is_accepted).map(|_| (at, Some(message.at))));
            }
        }
        for Owed { change, .. } in owed {
            let at = change.stamp.at;
            if life.deletion.is_none() && !skipped.contains_key(&at) {
                return Err(format!("it never gets {at}, {}", change.action));
            }
            arrivals.push((at, None));
        }
        for (at, arrived) in &mut arrivals {
            *arrived = arrived.iter().chain(skipped.get(at)).min().copied();
        }
        Ok(arrivals)
    }
}

/// A repeat has the same `webhook-id`, and no other message has it.
fn check_ids(messages: &[&Message]) -> Result<(), String> {
    let mut ids = BTreeMap::new();
    let mut subjects = BTreeMap::new();
    for message in messages {
        let subject = (message.revision(), message.part().map(|part| (part, numbers(message))));
        let id = *ids.entry(subject.clone()).or_insert(&message.id);
        if *id != message.id || *subjects.entry(id).or_insert(subject.clone()) != subject {
            return Err(format!("{message} must have the webhook-id of its revision or part, and of no other"));
        }
    }
    Ok(())
}

/// A text names no revision. The accepted texts must name an event of each one, in the order of its group. No text that
/// fits only later revisions may come before it.
fn check_texts(life: &Life<'_>, mut owed: Vec<Owed<'_>>, messages: &[&Message], all: &[Change]) -> Result<(), String> {
    owed.retain(|it| life.skipped().all(|(at, _)| at != it.change.stamp.at));
    owed.dedup_by_key(|it| it.change.stamp.at);
    for of_group in owed.chunk_by(|one, next| one.change.stamp.at.group() == next.change.stamp.at.group()) {
        let mut rest = messages.iter();
        for Owed { change, number } in of_group {
            let at = change.stamp.at;
            // Other events of its revision can come first, or fill the text.
            let has_it = |message: &Message| {
                (0..=*number).any(|line| bodies::names(message, line, change))
                    || (*number > 0 && text(&message.body["text"]).contains(" more"))
            };
            let is_later = |message: &Message| {
                let mut fitting =
                    all.iter().filter(|it| bodies::names(message, 0, it)).map(|it| it.stamp.at).peekable();
                fitting.peek().is_some() && fitting.all(|other| other.group() == at.group() && other.index > at.index)
            };
            match rest.find(|message| if has_it(message) { message.is_accepted } else { is_later(message) }) {
                Some(message) if has_it(message) => {}
                Some(message) => return Err(format!("{message} arrives before {at} was accepted, {}", change.action)),
                None if life.deletion.is_some() => break,
                None => return Err(format!("it never gets {at}, {}, after the earlier ones", change.action)),
            }
        }
    }
    Ok(())
}
