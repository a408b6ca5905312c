use confman_core::base::GroupId;
use confman_core::host::Row;
use confman_server::inspect::{Report, StateCheck};

use crate::runtime::MadRuntime;

/// The rows that a node reads, from memory and from its store, match its state hash and each other: counts, indexes,
/// quotas and the audit chain. Equal state hashes do not show a mistake that all nodes make.
///
/// Source: `src/storage/keys/mod.rs`. These are the checks of `confman inspect`.
pub const NAME: &str = "the rows of a state are consistent";

/// Checks all rows of a replica, in the order of their keys.
pub fn check(node: u64, group: GroupId, rows: &[Row]) -> Result<(), String> {
    let (mut check, mut report) = (StateCheck::new(group), Report::default());
    rows.iter().for_each(|row| check.add(row));
    check.finish::<MadRuntime>("the state", &mut report);
    let Some(damage) = report.damage.first() else { return Ok(()) };
    Err(format!("node {node}, group {group}, {}: {}", damage.row.as_ref().unwrap_or(&damage.file), damage.what))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_state_without_its_summary_violates_it() {
        let damage = super::check(2, confman_core::base::GroupId::MAIN, &[]).unwrap_err();
        assert_eq!(damage, "node 2, group 0, the state: the summary row is missing");
    }
}
