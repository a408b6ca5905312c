//! A limit keeps its path in any crate. `replace` counts once in a process, so this test is a program of its own.

use std::time::Duration;

use confman_core::base::limits;

#[test]
fn a_lowered_limit_takes_effect_in_its_crate() {
    let names = ["batchEntries", "keys::tree::TREE_BYTES_MAX", "health::timers::OVERDUE_AFTER"];
    limits::replace(names.map(|name| (name.to_owned(), 7)).into());
    assert_eq!(limits::BATCH_ENTRIES.get(), 7);
    assert_eq!(confman_storage::keys::TREE_BYTES_MAX.get(), 7);
    assert_eq!(confman_service::health::OVERDUE_AFTER.get(), Duration::from_millis(7));
}

/// This one is a part of the format of the log.
#[test]
fn the_low_limits_of_unit_tests_reach_no_other_program() {
    assert_eq!(limits::TRIMMED_CHANGES.get(), 256);
}
