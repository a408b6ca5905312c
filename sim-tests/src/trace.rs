//! The events of a run in order, as JSON lines, and their rolling hash, which identifies the run.
//!
//! A line has `n` (its number), `t` (virtual time in seconds), its origin (`node` and `incarnation`, or `client`, or
//! none for the run itself), `kind`, `cause` (the number of the event that caused it, see [`cause`]), the members of
//! its kind, and `detail`. `src/docs/simulation.md` lists the kinds.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};
use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_128_with_seed;

use crate::exemptions::{Counts, Exemption};
use crate::goal::{Detector, Goal, Symptom};
use crate::host::meter::Cost;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::runtime::{cause, elapsed};
use crate::sometimes::Point;
use crate::strikes::Strike;

/// The version of the format of the lines.
pub const FORMAT: u32 = 2;

/// The number of events between two checkpoints of the hash.
const CHECKPOINT_EVERY: u64 = 4_096;

/// The origin of an event: a node with its incarnation, a client, or the run itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    Run,
    Node { node: u64, incarnation: u32 },
    Client(u64),
}

/// The value of a member of an event, written as JSON.
#[derive(Clone, Copy)]
pub enum Member<'a> {
    Number(u64),
    Flag(bool),
    Text(&'a str),
    /// A node or a client: `"n3"`, `"c7"`.
    Place(Place),
    Places(&'a [Place]),
    /// The numbers of events.
    Events(&'a [u64]),
    /// A value that is already JSON.
    Json(&'a str),
}

/// An event without its number and time.
pub struct Event<'a> {
    pub actor: Actor,
    pub kind: &'static str,
    /// The event that caused it.
    pub cause: Option<u64>,
    pub members: &'a [(&'static str, Member<'a>)],
    pub detail: fmt::Arguments<'a>,
}

/// The append-only record of a run.
#[derive(Clone, Default)]
pub struct Trace(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    hash: u128,
    events: u64,
    line: String,
    checkpoints: Vec<Checkpoint>,
    file: Option<BufWriter<File>>,
    /// The range of events that are written to the file.
    written: Range<u64>,
    file_failed: Option<io::Error>,
    responses: Counts,
    counts: BTreeMap<&'static str, u64>,
    warm: BTreeMap<Point, u64>,
    outcomes: BTreeSet<u64>,
    last_of_node: BTreeMap<u64, u64>,
    detector: Option<Detector>,
    strikes: Vec<Strike>,
}

/// The hash of all events before the event number `events`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    pub events: u64,
    pub hash: u128,
}

impl Trace {
    /// Creates a trace that writes the events in this range to `path`. All events are hashed.
    pub fn to_file(path: &Path, events: Range<u64>) -> io::Result<Trace> {
        let trace = Trace::default();
        let file = BufWriter::with_capacity(1 << 20, File::create(path)?);
        {
            let mut inner = trace.lock();
            (inner.file, inner.written) = (Some(file), events);
        }
        Ok(trace)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Records an event now, caused by the running code, and returns its number. `detail` must not contain anything
    /// that differs between two processes, such as addresses or real time.
    pub fn event(&self, actor: Actor, kind: &'static str, detail: fmt::Arguments<'_>) -> u64 {
        self.record(Event { actor, kind, cause: cause::current(), members: &[], detail })
    }

    /// Records an event of the run itself, without a cause, and returns its number.
    pub fn of_run(
        &self,
        kind: &'static str,
        members: &[(&'static str, Member<'_>)],
        detail: fmt::Arguments<'_>,
    ) -> u64 {
        self.record(Event { actor: Actor::Run, kind, cause: None, members, detail })
    }

    /// Records an event now, and returns its number. It becomes the cause of the following events of the running code.
    pub fn record(&self, event: Event<'_>) -> u64 {
        let at = elapsed();
        let mut guard = self.lock();
        let inner = &mut *guard;
        let number = inner.events;
        if number.is_multiple_of(CHECKPOINT_EVERY) {
            inner.checkpoints.push(Checkpoint { events: number, hash: inner.hash });
        }
        inner.line.clear();
        // Writing to a String does not fail.
        let _ = write_line(&mut inner.line, number, at, &event);
        inner.events += 1;
        let folded = xxh3_128_with_seed(inner.line.as_bytes(), inner.hash as u64);
        inner.hash = inner.hash.rotate_left(1) ^ folded;
        if let Actor::Node { node, .. } = event.actor {
            inner.last_of_node.insert(node, number);
            let is_for_client = matches!(event.members, [(_, Member::Place(FIRST_CLIENT..)), ..]);
            Cost::of_event(event.kind).filter(|_| !is_for_client).inspect(|cost| cost.add(1));
        }
        if let Some(detector) = &mut inner.detector {
            let node = if let Actor::Node { node, .. } = event.actor { Some(node) } else { None };
            detector.see_event(number, at, node, event.kind, event.detail);
        }
        if inner.written.contains(&number)
            && let Some(file) = &mut inner.file
            && let Err(error) = file.write_all(inner.line.as_bytes())
        {
            inner.file_failed.get_or_insert(error);
        }
        drop(guard);
        cause::follow(number);
        number
    }

    /// A fault has begun. Not part of the hash.
    pub fn note_strike(&self, strike: Strike) {
        self.lock().strikes.push(strike);
    }

    /// Records that a fault has ended.
    pub fn end_fault(&self, id: u64) {
        self.of_run("fault-over", &[("fault", Member::Number(id))], format_args!(""));
        if let Some(strike) = self.lock().strikes.iter_mut().rfind(|strike| strike.id == id) {
            strike.end = Some(strike.end.map_or(elapsed(), |end| end.min(elapsed())));
        }
    }

    /// The faults that have begun, in order.
    pub fn strikes(&self) -> Vec<Strike> {
        self.lock().strikes.clone()
    }

    /// Looks for a goal from now on. Not part of the hash.
    pub fn look_for(&self, goal: Goal) {
        self.lock().detector = Some(Detector::new(goal));
    }

    /// A client has got a response with this body from a node, in the event `told`.
    pub fn note_response(&self, told: u64, node: u64, request_id: &str, body: &[u8]) {
        if let Some(detector) = &mut self.lock().detector {
            detector.see_response(told, elapsed(), node, request_id, body);
        }
    }

    /// The first event that shows the goal.
    pub fn symptom(&self) -> Option<Symptom> {
        self.lock().detector.as_ref()?.symptom().cloned()
    }

    /// The latest event of a node.
    pub fn last_of(&self, node: u64) -> Option<u64> {
        self.lock().last_of_node.get(&node).copied()
    }

    /// The latest event, as a line of JSON.
    pub fn last_line(&self) -> String {
        self.lock().line.clone()
    }

    /// The number of the next event.
    pub fn next_number(&self) -> u64 {
        self.lock().events
    }

    /// The hash at regular intervals. Two runs of a seed are identical up to the first difference.
    pub fn checkpoints(&self) -> Vec<Checkpoint> {
        self.lock().checkpoints.clone()
    }

    /// Counts a coverage point. Not part of the hash.
    pub fn sometimes(&self, point: Point) {
        *self.lock().warm.entry(point).or_default() += 1;
    }

    /// The coverage points that were reached, and how often.
    pub fn warm(&self) -> BTreeMap<Point, u64> {
        self.lock().warm.clone()
    }

    /// Notes the number of an outcome, for the search. Not part of the hash.
    pub fn reach(&self, outcome: u64) {
        self.lock().outcomes.insert(outcome);
    }

    pub fn outcomes(&self) -> BTreeSet<u64> {
        self.lock().outcomes.clone()
    }

    /// Counts something for the summary. Not part of the hash.
    pub fn count(&self, what: &'static str) {
        *self.lock().counts.entry(what).or_default() += 1;
    }

    /// The values of [`count`](Self::count).
    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        self.lock().counts.clone()
    }

    /// Counts a response that was checked, with its excuses.
    pub fn count_response(&self, kind: String, excuses: &BTreeSet<Exemption>) {
        self.lock().responses.count(kind, excuses);
    }

    /// The values of [`count_response`](Self::count_response).
    pub fn responses(&self) -> Counts {
        self.lock().responses.clone()
    }

    /// The hash of all events so far, and their number.
    pub fn identity(&self) -> (u128, u64) {
        let inner = self.lock();
        (inner.hash, inner.events)
    }

    /// Flushes the file. Returns the first error of any write.
    pub fn finish(&self) -> io::Result<()> {
        let mut inner = self.lock();
        if let Some(error) = inner.file_failed.take() {
            return Err(error);
        }
        inner.file.as_mut().map_or(Ok(()), BufWriter::flush)
    }
}

/// The printed form of the hash: its first 64 bits.
pub fn short(hash: u128) -> String {
    format!("{:016x}", (hash >> 64) as u64)
}

/// Writes a line of the trace.
fn write_line(line: &mut String, number: u64, at: Duration, event: &Event<'_>) -> fmt::Result {
    write!(line, "{{\"n\":{number},\"t\":{}.{:09}", at.as_secs(), at.subsec_nanos())?;
    match event.actor {
        Actor::Run => {}
        Actor::Node { node, incarnation } => write!(line, ",\"node\":{node},\"incarnation\":{incarnation}")?,
        Actor::Client(client) => write!(line, ",\"client\":{client}")?,
    }
    line.extend([",\"kind\":\"", event.kind, "\""]);
    if let Some(cause) = event.cause {
        write!(line, ",\"cause\":{cause}")?;
    }
    for (name, member) in event.members {
        line.extend([",\"", name, "\":"]);
        match member {
            Member::Number(number) => write!(line, "{number}")?,
            Member::Flag(flag) => write!(line, "{flag}")?,
            Member::Text(text) => {
                line.push('"');
                Escape(line).write_str(text)?;
                line.push('"');
            }
            Member::Place(place) => write_place(line, *place)?,
            Member::Places(places) => write_list(line, places.iter(), |line, place| write_place(line, *place))?,
            Member::Events(events) => write_list(line, events.iter(), |line, event| write!(line, "{event}"))?,
            Member::Json(json) => line.push_str(json),
        }
    }
    let undetailed = line.len();
    line.push_str(",\"detail\":\"");
    let empty = line.len();
    Escape(line).write_fmt(event.detail)?;
    if line.len() == empty {
        line.truncate(undetailed);
    } else {
        line.push('"');
    }
    line.push_str("}\n");
    Ok(())
}

fn write_place(line: &mut String, place: Place) -> fmt::Result {
    match place.checked_sub(FIRST_CLIENT) {
        Some(client) => write!(line, "\"c{client}\""),
        None => write!(line, "\"n{place}\""),
    }
}

fn write_list<T>(
    line: &mut String,
    items: impl Iterator<Item = T>,
    mut one: impl FnMut(&mut String, T) -> fmt::Result,
) -> fmt::Result {
    line.push('[');
    for (i, item) in items.enumerate() {
        if i > 0 {
            line.push(',');
        }
        one(line, item)?;
    }
    line.push(']');
    Ok(())
}

/// Escapes the characters that a JSON string must not contain.
struct Escape<'a>(&'a mut String);

impl fmt::Write for Escape<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if !text.bytes().any(|byte| matches!(byte, b'"' | b'\\' | ..0x20)) {
            return self.0.write_str(text);
        }
        for c in text.chars() {
            match c {
                '"' => self.0.push_str("\\\""),
                '\\' => self.0.push_str("\\\\"),
                '\n' => self.0.push_str("\\n"),
                c if (c as u32) < 0x20 => write!(self.0, "\\u{:04x}", c as u32)?,
                c => self.0.push(c),
            }
        }
        Ok(())
    }
}

/// Formats a time for messages.
pub fn moment(at: Duration) -> String {
    format!("{}.{:03} s", at.as_secs(), at.subsec_millis())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash_of(events: &[&str]) -> u128 {
        let recording = async {
            let trace = Trace::default();
            for event in events {
                trace.event(Actor::Run, "test", format_args!("{event}"));
            }
            trace.identity().0
        };
        cause::unprompted(|| madsim::runtime::Runtime::new().block_on(recording))
    }

    #[test]
    fn the_hash_depends_on_every_event_and_their_order() {
        assert_eq!(hash_of(&["a", "b"]), hash_of(&["a", "b"]));
        assert_ne!(hash_of(&["a", "b"]), hash_of(&["b", "a"]));
        assert_ne!(hash_of(&["a", "b"]), hash_of(&["a", "b", "c"]));
        assert_ne!(hash_of(&["a", "b", "c"]), hash_of(&["x", "b", "c"]));
    }

    #[test]
    fn lines_are_json() {
        let path = std::env::temp_dir().join(format!("confman-trace-{}.tmp", std::process::id()));
        madsim::runtime::Runtime::new().block_on(async {
            let trace = Trace::to_file(&path, 0..u64::MAX).unwrap();
            let first = trace.event(Actor::Run, "first", format_args!(""));
            trace.record(Event {
                actor: Actor::Node { node: 1, incarnation: 2 },
                kind: "test",
                cause: Some(first),
                members: &[
                    ("to", Member::Place(FIRST_CLIENT + 7)),
                    ("nodes", Member::Places(&[1, 2])),
                    ("what", Member::Text("\"")),
                ],
                detail: format_args!("a \"quote\"\n\\ \u{1}"),
            });
            trace.finish().unwrap();
        });
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::remove_file(&path).unwrap();
        let lines: Vec<serde_json::Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(lines[0], serde_json::json!({"n": 0, "t": 0.0, "kind": "first"}));
        let expected = serde_json::json!({
            "n": 1, "t": 0.0, "node": 1, "incarnation": 2, "kind": "test", "cause": 0,
            "to": "c7", "nodes": ["n1", "n2"], "what": "\"", "detail": "a \"quote\"\n\\ \u{1}",
        });
        assert_eq!(lines[1], expected);
    }
}
