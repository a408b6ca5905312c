use crate::observation::Observation;

/// The other members refuse a member whose data was deleted. It has forgotten its votes and the entries that it has
/// acknowledged, so it must not vote or store entries under its old ID.
///
/// Source: ARCHITECTURE.md, "Two kinds of storage", rule 8; `not-a-member` in the guide on alarms.
pub const NAME: &str = "a member without its data is refused";

/// Checks the report of such a node.
pub fn check(node: u64, seen: &Observation) -> Result<(), String> {
    match seen.membership.at.or(seen.applied).or(seen.last_log) {
        None => Ok(()),
        Some(at) => Err(format!("node {node} has lost its data, and the others have given it the log up to {at}")),
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::*;

    #[test]
    fn who_gets_entries_takes_part() {
        check(1, &Observation { outside: true, ..Observation::default() }).unwrap();
        assert!(check(1, &Observation { last_log: Some(LogId::new(1, 5)), ..Observation::default() }).is_err());
    }
}
