//! Namespaces whose canaries have left.

use crate::rollouts::losses::{Churn, Loss};

const JOB: Loss = Loss { places: 1, placed: 0, is_exhausted: false, is_deserted: true, has_jobs: false };
const SERVICE: Loss = Loss { places: 5, ..JOB };
/// A canary and its replacement have left, and the other instances have stayed.
const FLED: Loss = Loss { is_exhausted: true, is_deserted: false, ..JOB };

fn holds_up(losses: Vec<Loss>, placed: usize, others_gone: usize, tolerate_percent: u8) -> bool {
    let churn = Churn { namespaces: placed, placed, departed: losses.len(), others: 1000, others_gone };
    !churn.unexplained(losses, tolerate_percent).is_empty()
}

#[test]
fn a_few_jobs_may_end() {
    for (jobs, placed, expected) in [(1, 0, true), (1, 1, false), (2, 3, true), (5, 15, false), (6, 14, true)] {
        assert_eq!(holds_up((0..jobs).map(|_| JOB).collect(), placed, 0, 0), expected, "{jobs} beside {placed}");
    }
}

#[test]
fn a_service_that_loses_all_its_instances_must_be_tolerated() {
    assert!(holds_up(vec![SERVICE, JOB], 94, 0, 4));
    assert!(!holds_up(vec![SERVICE, JOB], 94, 0, 5));
    assert!(holds_up(vec![Loss { is_deserted: false, placed: 2, ..SERVICE }], 94, 0, 20));
}

#[test]
fn replacements_may_leave_only_where_other_instances_do() {
    assert!(holds_up(vec![FLED], 100, 1, 20));
    assert!(!holds_up(vec![FLED], 100, 50, 0));
    assert!(holds_up(vec![FLED, FLED, FLED], 100, 50, 0));
    assert!(holds_up(vec![Loss { is_exhausted: true, ..JOB }], 100, 0, 0));
    assert!(!holds_up(vec![Loss { is_exhausted: true, has_jobs: true, ..JOB }], 100, 0, 0));
}
