use super::machine::Machine;
use crate::observation::Observation;

/// A node applies only entries that are durable on its own disk, in its log or in a snapshot.
///
/// At its start, a node assumes that its log contains the applied state, so that state must never be ahead of the
/// durable log. This is a requirement of openraft on the storage, not of Raft itself.
pub fn observe(node: u64, seen: &Observation, machine: &Machine) -> Result<(), String> {
    match seen.applied {
        Some(applied) if !machine.holds(applied) => {
            Err(format!("node {node} has applied {applied}, which its own disk does not have"))
        }
        _ => Ok(()),
    }
}

pub const NAME: &str = "applied is durable on the node itself";

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::super::testing::{Disks, append};
    use super::*;

    #[test]
    fn what_was_applied_before_the_local_sync_is_seen() {
        let mut disks = Disks::of_three(&[append(1, 0)]);
        let seen = Observation { applied: Some(LogId::new(1, 1)), ..Observation::default() };
        disks.write(1, &[append(1, 1)]);
        assert!(observe(1, &seen, &disks.machines[&1]).is_err());
        disks.sync(1);
        assert!(observe(1, &seen, &disks.machines[&1]).is_ok());
        assert!(observe(2, &seen, &disks.machines[&2]).is_err());
        disks.snapshot(2, LogId::new(1, 1), true);
        assert!(observe(2, &seen, &disks.machines[&2]).is_ok());
    }
}
