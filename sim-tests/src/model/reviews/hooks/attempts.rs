//! What follows the response to a message: the next message, the same one after a pause, or smaller parts.
//!
//! A node begins again if it becomes the leader, or if the hook changes. So these rules hold for the messages of one task.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

use crate::receiver::Message;

pub(super) const TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(300);
const PART_BYTES: usize = 64 << 10;
/// After this many failures in a row, a large message without a response is divided.
const FAILURES_MAX: u32 = 3;
/// Halving the size of the parts more often would leave less than one event.
const DIVISIONS_MAX: u32 = 17;
/// Of the message about the deletion of a hook.
const LAST_ATTEMPTS_MAX: usize = 4;

/// What a task has tried for its current message.
#[derive(Default)]
struct Tried {
    failures: u32,
    pauses: u32,
    /// How often it has divided the revision.
    divisions: u32,
    /// Whether its single event was refused as too large.
    is_bare: bool,
}

fn by_task<'a>(messages: &[&'a Message]) -> impl Iterator<Item = Vec<&'a Message>> {
    let mut tasks = BTreeMap::<u64, Vec<&Message>>::new();
    for message in messages {
        tasks.entry(message.task).or_default().push(message);
    }
    tasks.into_values()
}

pub(super) fn check(messages: &[&Message]) -> Result<(), String> {
    for message in messages.iter().filter(|message| message.part().is_some() && message.events().len() > 1) {
        if Value::from(message.events()).to_string().len() > PART_BYTES {
            return Err(format!("{message} has more than 64 KiB"));
        }
    }
    for of_task in by_task(messages) {
        if of_task[0].part().is_some() {
            return Err(format!("{} is a part, although the whole was not refused", of_task[0]));
        }
        let mut tried = Tried::default();
        for pair in of_task.windows(2) {
            let (before, next) = (pair[0], pair[1]);
            tried
                .follow(before, next)
                .map_err(|what| format!("{next} {what}, after {before}: {:?}", before.outcome))?;
        }
    }
    Ok(())
}

/// Checks the messages about the deletion of a hook.
pub(super) fn check_last(messages: &[&Message]) -> Result<(), String> {
    for of_task in by_task(messages) {
        let is_repeated = of_task.iter().rev().skip(1).any(|message| message.is_delivered());
        if is_repeated || of_task.len() > LAST_ATTEMPTS_MAX {
            return Err(format!("{} is sent {} times", of_task[0], of_task.len()));
        }
    }
    Ok(())
}

impl Tried {
    fn follow(&mut self, before: &Message, next: &Message) -> Result<(), String> {
        if before.is_delivered() {
            return self.go_on(before, next);
        }
        if next.revision() != before.revision() {
            return Err("must be about the revision that has failed".to_owned());
        }
        self.failures += 1;
        let is_divisible = before.events().len() > 1;
        let is_refused = before.status() == Some(413);
        let is_silent = before.status().is_none() && self.failures >= FAILURES_MAX;
        let is_divided = next.part().is_some_and(|(number, count)| number == 1 && count > 1);
        if is_divisible && (is_refused || (is_silent && before.bytes.len() > PART_BYTES + 200)) {
            return if is_divided { self.divide() } else { Err("must be the first of smaller parts".to_owned()) };
        }
        // A node estimates the size of a message from above.
        if is_divisible && is_silent && is_divided && next.id != before.id && before.bytes.len() > PART_BYTES / 8 {
            return self.divide();
        }
        if next.id != before.id {
            return Err("must be the same message".to_owned());
        }
        let has_values =
            next.events().iter().any(|event| event["oldValue"].is_string() || event["newValue"].is_string());
        if (is_refused || self.is_bare) && has_values {
            return Err("must have no values".to_owned());
        }
        if is_refused && !self.is_bare {
            self.is_bare = true;
            if next.body["data"]["valuesTrimmed"] == true {
                return Ok(());
            }
        }
        self.wait(before, next)
    }

    fn go_on(&mut self, before: &Message, next: &Message) -> Result<(), String> {
        let next_part =
            before.part().filter(|(number, count)| number < count).map(|(number, count)| (number + 1, count));
        *self = Tried { divisions: if next_part.is_some() { self.divisions } else { 0 }, ..Tried::default() };
        let is_same_revision = next.revision() == before.revision() && !next.events().is_empty();
        if next.id == before.id || next.part() != next_part || is_same_revision != next_part.is_some() {
            return Err("must be the next part, or else the whole of another revision".to_owned());
        }
        Ok(())
    }

    fn divide(&mut self) -> Result<(), String> {
        *self = Tried { divisions: self.divisions + 1, ..Tried::default() };
        if self.divisions > DIVISIONS_MAX { Err("must be smaller".to_owned()) } else { Ok(()) }
    }

    fn wait(&mut self, before: &Message, next: &Message) -> Result<(), String> {
        let backoff = PAUSE_MAX.min(PAUSE_MIN * 2u32.pow(self.pauses.min(10)));
        self.pauses += 1;
        let earliest = match before.outcome {
            Some(outcome) => outcome.local + backoff.max(outcome.pause),
            None => before.local + TIMEOUT + backoff,
        };
        // The timeout begins just before the message arrives.
        let early = earliest.saturating_sub(next.local);
        if early > Duration::from_millis(1) { Err(format!("comes {early:?} too early")) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::receiver::Outcome;

    /// A message about revision 1:9 with two events. The receiver responds at once.
    fn message(second: u64, status: u16, part: Option<(u64, u64)>) -> Message {
        let local = Duration::from_secs(second);
        let (number, count) = part.unzip();
        let body = json!({ "data": { "revision": "1:9", "events": [{}, {}], "part": number, "parts": count } });
        let pause = Duration::from_secs(if status == 429 { 7 } else { 0 });
        let outcome = Some(Outcome { local, status: Some(status), pause });
        Message { local, body, id: format!("{part:?}"), outcome, ..Message::default() }
    }

    fn judge(messages: &[Message]) -> Result<(), String> {
        check(&Vec::from_iter(messages))
    }

    #[test]
    fn the_pause_doubles_and_obeys_the_receiver() {
        judge(&[message(0, 500, None), message(1, 429, None), message(8, 301, None), message(12, 200, None)]).unwrap();
        assert!(judge(&[message(0, 500, None), message(1, 500, None), message(2, 200, None)]).is_err());
        assert!(judge(&[message(0, 429, None), message(6, 200, None)]).is_err());
    }

    #[test]
    fn only_a_refused_message_is_divided_and_its_parts_come_in_order() {
        let part = |number, status| message(0, status, Some((number, 3)));
        judge(&[message(0, 413, None), part(1, 200), part(2, 413), message(0, 200, Some((1, 5)))]).unwrap();
        assert!(judge(&[message(0, 413, None), message(1, 200, None)]).is_err());
        assert!(judge(&[message(0, 500, None), part(1, 200)]).is_err());
        assert!(judge(&[message(0, 413, None), part(1, 200), part(3, 200)]).is_err());
    }
}
