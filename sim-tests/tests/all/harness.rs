//! Tests of the simulator with fake nodes: a correct one passes, each bug is detected, and a seed always produces the
//! same run.

use std::sync::Arc;

use crate::pretend::{Bug, Pretenders};
use sim_tests::laws::AfterViolation;
use sim_tests::run::{Report, Verdict, run};
use sim_tests::schedule::{Expect, Mix, Schedule, What, When, Where, Who, Work, atlas, generate};
use sim_tests::trace::Trace;

/// The schedule of the seed for a cluster with one node. Removes the faults that such a cluster does not survive, and
/// the features that a fake node does not have.
fn alone(seed: u64) -> Schedule {
    let mut schedule = Schedule { nodes: 1, spares: 0, expect: Expect::Holds, ..generate(seed) };
    // Limits apply to the whole process, so they would change the runs of other tests.
    schedule.knobs.limits.clear();
    // Fake nodes have only one version, so remove the upgrades.
    schedule.knobs.upgrade_after_ms = None;
    schedule.knobs.silent_at_start = None;
    schedule.faults.retain(|fault| !matches!(fault.what, What::Upgrade | What::PutBack));
    for (fault, id) in schedule.faults.iter_mut().zip(1..) {
        fault.id = id;
    }
    schedule.workload.with_library = 0;
    schedule.faults.retain(|fault| {
        let between_two = matches!(fault.what, What::LinkDelay { .. });
        let of_operators = matches!(fault.what, What::TransferLeader | What::Restore { .. });
        let pretended = !of_operators && !fault.what.changes_members();
        fault.for_ms.is_some() && fault.what.damages().is_none() && !between_two && pretended
    });
    for fault in &mut schedule.faults {
        if let Who::Nodes(nodes) = &mut fault.who {
            *nodes = vec![1];
        }
        if let When::At(at) = &mut fault.when {
            at.node = Where::Node(1);
        }
    }
    // Fake nodes do not support conditions, idempotency keys, consistency levels, reads of the past, transactions and
    // watches.
    (schedule.workload.terms_percent, schedule.workload.watchers) = (0, 0);
    if let Work::Drawn(drawn) = &mut schedule.workload.work {
        (drawn.session_reads, drawn.linearizable_reads, drawn.past_reads) = (0, 0, 0);
        let Mix { set, delete, get, list, .. } = drawn.mix;
        drawn.mix = Mix { set, delete, get, list, ..Mix::default() };
    }
    atlas::check(&schedule).expect("what is left is for one node");
    schedule
}

/// Runs a seed on its own thread, because a run leaves state in its thread.
fn run_seed(seed: u64, bug: Bug) -> Report {
    let schedule = alone(seed);
    std::thread::spawn(move || run(schedule, Arc::new(Pretenders(bug)), Trace::default(), AfterViolation::Stop, true))
        .join()
        .expect("a run reports, it does not panic")
}

#[test]
fn a_sound_node_passes() {
    for seed in 0..20 {
        let report = run_seed(seed, Bug::None);
        assert_eq!(report.verdict, Verdict::Holds, "{report}");
    }
}

#[test]
fn every_bug_is_caught_by_its_law() {
    for (bug, laws) in [
        (
            Bug::AnswersBeforeSync,
            vec![
                "same applied id, same state hash and audit chain",
                "acknowledged writes survive, refused writes have no effect",
                "revisions strictly increase in real-time order",
                "a node never returns an older state than before",
            ],
        ),
        (
            Bug::RefusesWhatItDoes,
            vec![
                "acknowledged writes survive, refused writes have no effect",
                "a read returns what was written",
                "the audit log has every change once",
                "without faults, responses are immediate",
            ],
        ),
        (Bug::LosesEvents, vec!["the audit log has every change once"]),
        (Bug::ShowsGarbage, vec!["a read returns what was written", "the audit log has every change once"]),
        (Bug::ShowsThePast, vec!["a read returns one revision of its entry"]),
        (Bug::GoesBack, vec!["a node never returns an older state than before"]),
        // The final state is also read from lists.
        (
            Bug::CutsLists,
            vec!["all pages of a list show one revision", "acknowledged writes survive, refused writes have no effect"],
        ),
        (Bug::PagesDrift, vec!["all pages of a list show one revision"]),
        (
            Bug::ForgetsVersions,
            vec!["the audit log has every change once", "the history of each entry is linearizable"],
        ),
        (Bug::Stops, vec!["no node stops itself without a cause"]),
        (Bug::StaysDown, vec!["requests are served within 30 seconds after the faults"]),
    ] {
        let caught = (0..20).map(|seed| run_seed(seed, bug).verdict).find(|verdict| *verdict != Verdict::Holds);
        match caught {
            Some(Verdict::Violated(violation)) => assert!(laws.contains(&violation.law), "{bug:?}: {violation:?}"),
            other => panic!("{bug:?}: {other:?}"),
        }
    }
}

#[test]
fn a_seed_is_a_run() {
    for seed in 0..5 {
        let (a, b) = (run_seed(seed, Bug::None), run_seed(seed, Bug::None));
        assert_eq!(a.trace.identity(), b.trace.identity(), "seed {seed}");
        assert_ne!(a.trace.identity(), run_seed(seed + 1, Bug::None).trace.identity());
    }
}
