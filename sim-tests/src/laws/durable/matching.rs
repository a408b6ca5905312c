use std::collections::BTreeMap;

use confman_core::base::LogId;

use super::log::Event;

/// Log matching: if two durable logs have an entry with the same index and term, the entries and all entries before
/// them are the same.
///
/// Raft (Ongaro and Ousterhout, 2014), figure 3 and section 5.3. As in its proof, it is enough to compare the IDs of
/// the previous entries; the rest follows by induction. This also checks state machine safety (figure 3) for entries
/// that are applied from a log, because an ID has only one payload.
#[derive(Default)]
pub struct LogMatching(BTreeMap<LogId, Known>);

struct Known {
    before: Option<LogId>,
    hash: u64,
    node: u64,
}

pub const NAME: &str = "log matching: a log id has one entry and one history";

impl LogMatching {
    pub fn observe(&mut self, node: u64, event: &Event) -> Result<(), String> {
        let Event::Appended { id, before, hash, .. } = event else { return Ok(()) };
        let known = self.0.entry(*id).or_insert(Known { before: *before, hash: *hash, node });
        if known.hash != *hash {
            return Err(format!("the entry {id} of node {node} is another than that of node {}", known.node));
        }
        if known.before != *before {
            let (theirs, ours) = (known.before, *before);
            return Err(format!("before {id} node {} has {theirs:?} and node {node} {ours:?}", known.node));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_payload_and_another_past_are_seen() {
        let entry = |before: (u64, u64), hash| Event::Appended {
            id: LogId::new(3, 7),
            before: Some(LogId::new(before.0, before.1)),
            hash,
            voters: None,
            logged: Default::default(),
        };
        let mut law = LogMatching::default();
        law.observe(1, &entry((2, 6), 5)).unwrap();
        law.observe(2, &entry((2, 6), 5)).unwrap();
        assert!(law.observe(2, &entry((2, 6), 4)).is_err());
        assert!(law.observe(3, &entry((1, 6), 5)).is_err());
    }
}
