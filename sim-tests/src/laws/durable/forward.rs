use super::log::Event;
use super::machine::Machine;

/// The recorded committed ID of a node does not go back, also across restarts.
///
/// Raft (Ongaro and Ousterhout, 2014), figure 2: commitIndex "increases monotonically". Here, it is also durable.
pub fn observe(node: u64, event: &Event) -> Result<(), String> {
    match event {
        Event::Committed { before: Some(before), now } if now.index < before.index || now.term < before.term => {
            Err(format!("node {node} recorded {before} as committed, and then {now}"))
        }
        _ => Ok(()),
    }
}

pub const NAME: &str = "the durable committed id never decreases";

/// A node writes an entry before it records it as committed. Otherwise a power loss between the two leaves a committed
/// ID for an entry that another leader may replace.
///
/// Source: ARCHITECTURE.md, "Two kinds of storage", rule 4: recovery applies the log up to the committed ID.
pub fn has_entry(node: u64, event: &Event, machine: &Machine) -> Result<(), String> {
    match event {
        Event::Committed { now, .. } if !machine.holds(*now) => {
            Err(format!("node {node} recorded {now} as committed, and does not have that entry on its disk"))
        }
        _ => Ok(()),
    }
}

pub const AHEAD: &str = "an entry is durable before its committed id";

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::*;

    #[test]
    fn a_committed_id_without_its_entry_is_seen() {
        let event = Event::Committed { before: None, now: LogId::new(1, 5) };
        assert!(has_entry(1, &event, &Machine::default()).is_err());
    }

    #[test]
    fn a_committed_id_that_goes_back_is_seen() {
        let goes = |before, now| observe(1, &Event::Committed { before, now }).is_ok();
        let at = LogId::new;
        assert!(goes(None, at(1, 5)) && goes(Some(at(1, 5)), at(1, 5)) && goes(Some(at(1, 5)), at(2, 6)));
        assert!(!goes(Some(at(2, 6)), at(2, 5)) && !goes(Some(at(2, 6)), at(1, 7)));
    }
}
