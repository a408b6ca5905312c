//! Verifies the audit chain. This is pure, so that the node, a command line tool and a test can use it.
//!
//! The hash of each event covers the event and the previous hash (see [`confman_core::model::AuditEvent`]), so that the last
//! hash covers all events. After Crosby and Wallach, "Efficient Data Structures for Tamper-Evident Logging" (2009),
//! section 2: the simple hash chain.

use std::fmt;

use confman_core::base::LogIndex;
use confman_core::model::{Action, AuditEvent, CHAIN_START, ChainHash, EventId};
use serde::{Deserialize, Serialize};

/// The verified part of a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verified {
    /// The hash of the last verified event.
    pub head: ChainHash,
    /// The number of verified events.
    pub events: u64,
    pub last: Option<EventId>,
}

impl Verified {
    /// Before the first event.
    pub const START: Verified = Verified { head: CHAIN_START, events: 0, last: None };

    /// The position of the last verified event.
    pub fn position(&self) -> Option<(LogIndex, u32)> {
        self.last.map(|id| (id.revision.index, id.n))
    }
}

/// Where a chain is broken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Broken {
    /// The valid part of the chain.
    pub upto: Verified,
    /// The first event that does not follow the previous ones. `None` if all existing events do.
    pub event: Option<EventId>,
    pub what: &'static str,
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.event, self.upto.last) {
            (Some(event), _) => write!(f, "the audit chain is broken at event {event}: {}", self.what),
            (None, Some(last)) => write!(f, "the audit chain is broken after event {last}: {}", self.what),
            (None, None) => write!(f, "the audit chain is broken at its beginning: {}", self.what),
        }
    }
}

/// Verifies the events that follow `from`, oldest first.
pub fn verify<'a>(from: Verified, events: impl IntoIterator<Item = &'a AuditEvent>) -> Result<Verified, Broken> {
    events.into_iter().try_fold(from, |verified, event| {
        let broken = |what| Err(Broken { upto: verified, event: Some(event.id), what });
        if !follows(verified.last, event.id) {
            return broken("its id does not follow that of the previous event");
        }
        // The chain of a new group begins with a copy of an event of group 0.
        let is_anchor = verified.last.is_none() && event.action == Action::GroupSplit;
        if event.previous_hash != verified.head && !is_anchor {
            return broken("its previous hash is not that of the previous event: events are missing, added or altered");
        }
        if event.chained_hash() != event.hash {
            return broken("its hash does not match its contents: it was altered");
        }
        Ok(Verified { head: event.hash, events: verified.events + 1, last: Some(event.id) })
    })
}

/// Whether `next` is the next event of the same revision, or the first event of a later one.
fn follows(last: Option<EventId>, next: EventId) -> bool {
    match last {
        Some(last) if last.revision == next.revision => next.n == last.n + 1,
        Some(last) => {
            next.n == 0 && next.revision.index > last.revision.index && next.revision.term >= last.revision.term
        }
        None => next.n == 0,
    }
}

#[cfg(test)]
pub(super) mod tests {
    use confman_core::base::{LogId, RequestId, WallTime};
    use confman_core::model::{Action, Content, Key, Namespace, ValueType};

    use super::*;

    /// A valid chain, with two events in every third revision.
    pub fn chain(length: u64) -> Vec<AuditEvent> {
        let mut head = CHAIN_START;
        let ids = (1..).flat_map(|index| {
            let numbers = if index % 3 == 0 { 0..2 } else { 0..1 };
            numbers.map(move |n| EventId { revision: LogId::new(1 + index / 5, index), n })
        });
        let event = |id: EventId| {
            let mut event = AuditEvent {
                notes: None,
                id,
                timestamp: WallTime(id.revision.index.0),
                action: Action::ConfigSet,
                actor: "ann".into(),
                request_id: RequestId::parse("r").unwrap(),
                namespace: Some(Namespace::parse("n").unwrap()),
                key: Some(Key::parse("k").unwrap()),
                old_digest: None,
                new_digest: Some(Content::new("v", ValueType::String).digest()),
                old_revision: None,
                previous_hash: head,
                hash: CHAIN_START,
            };
            event.hash = event.chained_hash();
            head = event.hash;
            event
        };
        ids.take(length as usize).map(event).collect()
    }

    #[test]
    fn a_valid_chain_is_verified_in_steps_of_any_length() {
        let events = chain(20);
        let whole = verify(Verified::START, &events).unwrap();
        assert_eq!((whole.events, whole.head, whole.last), (20, events[19].hash, Some(events[19].id)));
        let first = verify(Verified::START, &events[..7]).unwrap();
        assert_eq!(verify(first, &events[7..]), Ok(whole));
        assert_eq!(verify(whole, []), Ok(whole));
    }

    #[test]
    fn an_altered_missing_added_or_moved_event_is_named() {
        let events = chain(12);
        for at in 0..12 {
            let mut altered = events.clone();
            altered[at].actor = "mallory".into();
            assert_eq!(verify(Verified::START, &altered).unwrap_err().event, Some(events[at].id));

            // If its hash was changed too, the next event does not match.
            altered[at].hash = altered[at].chained_hash();
            let error = verify(Verified::START, &altered).err().and_then(|broken| broken.event);
            assert_eq!(error, events.get(at + 1).map(|event| event.id));

            let mut missing = events.clone();
            missing.remove(at);
            let error = verify(Verified::START, &missing).err().and_then(|broken| broken.event);
            assert_eq!(error, events.get(at + 1).map(|event| event.id));

            let mut twice = events.clone();
            twice.insert(at, events[at].clone());
            assert_eq!(verify(Verified::START, &twice).unwrap_err().event, Some(events[at].id));
        }
        let mut moved = events.clone();
        moved.swap(4, 5);
        assert_eq!(verify(Verified::START, &moved).unwrap_err().event, Some(events[5].id));
    }

    #[test]
    fn ids_out_of_sequence_are_refused_even_with_valid_hashes() {
        let mut events = chain(3);
        events[1].id.n = 1;
        events[1].hash = events[1].chained_hash();
        assert_eq!(
            verify(Verified::START, &events).unwrap_err().what,
            "its id does not follow that of the previous event"
        );
    }
}
