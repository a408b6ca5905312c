use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use super::*;
use crate::host::net::Lost;
use crate::schedule::{Expect, Fault, Feature, GROUP_SEEDS, Operation, What, When, Who, atlas, generate_with};

/// A trial in which a schedule violates the law if `needs` returns true.
struct Pretend<F> {
    needs: F,
    trials: AtomicU64,
}

impl<F: Fn(&Schedule) -> bool + Sync> Pretend<F> {
    fn new(needs: F) -> Pretend<F> {
        Pretend { needs, trials: AtomicU64::new(0) }
    }

    fn shrink(&self, from: &Schedule, violated_ms: Option<u64>) -> Shrunk {
        assert!((self.needs)(from), "what is shrunk breaks the law");
        let limits = Limits { jobs: 2, schedulers: 2, time_up: &|| false };
        let shrunk = shrink(from.clone(), violated_ms.map(failure).as_ref(), self, &limits, &mut |_| {});
        assert!((self.needs)(&shrunk.schedule), "what is left breaks the law");
        assert!(shrunk.minimal);
        assert_eq!(shrunk.trials, self.trials.load(Ordering::Relaxed));
        atlas::check(&shrunk.schedule).unwrap();
        shrunk
    }
}

impl<F: Fn(&Schedule) -> bool + Sync> Trial for Pretend<F> {
    fn breaks(&self, schedule: &Schedule) -> bool {
        atlas::check(schedule).expect("what no simulator would run is not tried");
        self.trials.fetch_add(1, Ordering::Relaxed);
        (self.needs)(schedule)
    }

    fn listed(&self, schedule: &Schedule) -> Option<Schedule> {
        let mut listed = schedule.listed((0..400).map(operation).collect());
        listed.workload.clients = 5;
        Some(listed)
    }
}

/// A violation at this time, after all faults have fired.
fn failure(at_ms: u64) -> Failure {
    Failure { at_ms, fired: (0..1_000).collect(), causes: Vec::new() }
}

/// An operation from a list of 400, by five clients over 20 seconds.
fn operation(number: u64) -> Operation {
    let [id, kind, namespace, key] = [&format!("o{number}"), "set", "a", "k"].map(str::to_owned);
    Operation {
        id,
        client: number % 5 + 1,
        at_ms: Some(number * 50),
        and_ns: 0,
        options: Vec::new(),
        node: number % 3 + 1,
        kind,
        namespace,
        key,
    }
}

fn long(seed: u64) -> Schedule {
    generate_with(seed, &[Feature::Long])
}

/// A schedule with enough faults, nodes and clients.
fn rich() -> Schedule {
    let many = |schedule: &Schedule| {
        schedule.faults.len() >= 15
            && schedule.groups.is_none()
            && schedule.expect == Expect::Holds
            && (schedule.nodes, schedule.spares) == (5, 0)
            && schedule.workload.clients > 4
            && fits(3, schedule, &[2, 9, 14])
    };
    (0..).map(long).find(many).expect("some seed has them")
}

/// Whether these faults are valid in a cluster of this size.
fn fits(nodes: u64, schedule: &Schedule, ids: &[u64]) -> bool {
    let faults = schedule.faults.iter().filter(|fault| ids.contains(&fault.id)).cloned().collect();
    let small = Schedule { nodes, faults, ..schedule.clone() };
    Schedule::parse(&small.print()).is_ok() && atlas::check(&small).is_ok()
}

fn listed() -> Schedule {
    let mut schedule = rich();
    schedule.workload.clients = 5;
    schedule.listed((0..400).map(operation).collect())
}

fn has_operation(schedule: &Schedule, id: &str) -> bool {
    match &schedule.workload.operations {
        Some(operations) => operations.iter().any(|operation| operation.id == id),
        None => true,
    }
}

fn has_fault(schedule: &Schedule, id: u64) -> bool {
    schedule.faults.iter().any(|fault| fault.id == id)
}

fn ids(schedule: &Schedule) -> (Vec<u64>, Vec<String>) {
    let operations = match &schedule.workload.operations {
        Some(operations) => operations.iter().map(|operation| operation.id.clone()).collect(),
        None => vec!["drawn".to_owned()],
    };
    (schedule.faults.iter().map(|fault| fault.id).collect(), operations)
}

#[test]
fn only_the_fault_and_the_operation_that_are_needed_are_left() {
    let mut known = rich().faults.into_iter().map(|fault| fault.id);
    let needed = known.find(|id| fits(1, &rich(), &[*id])).expect("a fault that one node can have");
    let trial = Pretend::new(move |schedule: &Schedule| has_fault(schedule, needed) && has_operation(schedule, "o17"));
    let shrunk = trial.shrink(&listed(), None);
    assert_eq!(ids(&shrunk.schedule), (vec![needed], vec!["o17".to_owned()]));
    assert_eq!((shrunk.schedule.nodes, shrunk.schedule.workload.clients), (1, 1));
    assert!(shrunk.schedule.disturbed_ms < 1_000, "{}", Size::of(&shrunk.schedule));
    assert!(shrunk.trials < 300, "{}", shrunk.trials);
}

#[test]
fn what_belongs_together_stays_together() {
    let trial = Pretend::new(|schedule: &Schedule| {
        [2, 9, 14].iter().all(|id| has_fault(schedule, *id))
            && ["o3", "o4", "o111", "o399"].iter().all(|id| has_operation(schedule, id))
            && schedule.nodes >= 3
            && schedule.knobs == rich().knobs
    });
    let shrunk = trial.shrink(&listed(), None);
    let needed = ["o3", "o4", "o111", "o399"].map(str::to_owned).to_vec();
    assert_eq!(ids(&shrunk.schedule), (vec![2, 9, 14], needed));
    assert_eq!((shrunk.schedule.nodes, &shrunk.schedule.knobs), (3, &rich().knobs));
    assert_eq!(shrunk.schedule.disk.store_breaks, 0.0);
}

#[test]
fn drawn_operations_become_a_list_where_that_breaks_the_law_too() {
    let trial = Pretend::new(|schedule: &Schedule| has_operation(schedule, "o7"));
    let shrunk = trial.shrink(&rich(), None);
    assert_eq!(ids(&shrunk.schedule), (vec![], vec!["o7".to_owned()]));
    let drawn = Pretend::new(|schedule: &Schedule| schedule.workload.operations.is_none());
    let shrunk = drawn.shrink(&rich(), None);
    assert_eq!(ids(&shrunk.schedule), (vec![], vec!["drawn".to_owned()]));
    assert_eq!(shrunk.schedule.workload.clients, 1);
}

#[test]
fn faults_that_never_fired_and_later_splits_go_with_the_first_run() {
    let has_steps = |schedule: &Schedule| schedule.groups.as_ref().is_some_and(|plan| plan.steps.len() > 2);
    let from = GROUP_SEEDS.map(long).find(|from| has_steps(from) && from.faults.len() > 3).unwrap();
    let (steps, fired) = (&from.groups.as_ref().unwrap().steps, [from.faults[0].id].into());
    let failure = Failure { at_ms: steps[1].at_ms - 200, fired, causes: Vec::new() };
    let (limits, mut first) = (Limits { jobs: 1, schedulers: 0, time_up: &|| false }, None);
    let shrunk = shrink(from.clone(), Some(&failure), &Pretend::new(|_| true), &limits, &mut |step| {
        if step.trials == 1 {
            first.get_or_insert(step.best.clone());
        }
    });
    let first = first.unwrap();
    assert!(first.faults.iter().all(|fault| failure.fired.contains(&fault.id)), "{:?}", first.faults);
    assert_eq!(first.groups.unwrap().steps, steps[..1]);
    assert_eq!(shrunk.schedule.machines(), 1);
}

#[test]
fn what_came_after_the_violation_goes_at_once() {
    let early = |schedule: &Schedule| has_operation(schedule, "o2");
    let (hinted, blind) = (Pretend::new(early), Pretend::new(early));
    let mut first = None;
    let limits = Limits { jobs: 1, schedulers: 0, time_up: &|| false };
    shrink(listed(), Some(&failure(120)), &hinted, &limits, &mut |step| {
        if step.trials == 1 {
            first.get_or_insert(Size::of(step.best));
        }
    });
    assert_eq!(first.map(|size| size.disturbed_ms), Some(320));
    blind.shrink(&listed(), None);
    // A wrong hint has no effect.
    assert_eq!(ids(&Pretend::new(early).shrink(&listed(), Some(0)).schedule).1, ["o2"]);
}

#[test]
fn a_candidate_that_needs_another_scheduler_gets_it() {
    let trial = Pretend::new(|schedule: &Schedule| {
        has_fault(schedule, 1) && (schedule.faults.len() > 1 || schedule.scheduler_seed == Some(2))
    });
    let shrunk = trial.shrink(&listed(), None);
    assert_eq!((ids(&shrunk.schedule).0, shrunk.schedule.scheduler_seed), (vec![1], Some(2)));
}

#[test]
fn a_list_that_breaks_the_law_in_few_orders_of_its_tasks_shrinks_too() {
    // About one order in six.
    let in_order = |schedule: &Schedule| schedule.scheduler().wrapping_mul(0x9E37_79B9).is_multiple_of(6);
    let trial = Pretend::new(move |schedule: &Schedule| match schedule.workload.operations {
        None => true,
        Some(_) => has_operation(schedule, "o17") && in_order(schedule),
    });
    let mut from = rich();
    from.scheduler_seed = Some(1);
    assert_eq!(ids(&trial.shrink(&from, None).schedule).1, ["o17"]);
}

#[test]
fn only_the_lost_message_that_is_needed_stays_lost() {
    let needed = Lost { from: 1, to: 2, nth: 17 };
    let trial = Pretend::new(move |schedule: &Schedule| {
        schedule.lost.as_ref().is_none_or(|lost| lost.contains(&needed)) && schedule.faults.iter().any(loses)
    });
    let mut from = listed();
    let loss = Fault { what: What::Loss { percent: 9 }, ..from.faults[0].clone() };
    from.faults[0] = Fault { who: Who::All, when: When::AtMs(900), for_ms: Some(1_000), ..loss };
    from.lost = Some((1..=90).map(|nth| Lost { nth, ..needed }).collect());
    let shrunk = trial.shrink(&from, None).schedule;
    assert_eq!(shrunk.lost, Some(vec![needed]));
    assert!(report(&from, &shrunk).contains(&"left   lost: message 17 from node 1 to node 2".to_owned()));
}

fn loses(fault: &Fault) -> bool {
    matches!(fault.what, What::Loss { .. })
}

#[test]
fn faults_get_shorter_and_strike_fewer() {
    let mut from = listed();
    from.faults.retain(|fault| fault.id == 1);
    from.faults[0].who = Who::All;
    from.faults[0].what = What::PowerLoss;
    from.faults[0].when = When::AtMs(900);
    from.faults[0].for_ms = Some(12_000);
    let trial = Pretend::new(|schedule: &Schedule| {
        schedule.nodes == 5
            && schedule.faults.iter().any(|fault| match &fault.who {
                Who::All => true,
                Who::Nodes(nodes) => nodes.contains(&4),
                _ => false,
            })
    });
    let fault = trial.shrink(&from, None).schedule.faults.remove(0);
    assert_eq!(fault.who, Who::Nodes(vec![4]));
    assert!(fault.for_ms.unwrap() < 100, "{fault:?}");
    assert_eq!(fault.when, When::AtMs(200));
}

#[test]
fn a_search_whose_time_is_up_gives_the_best_so_far() {
    let (up, breaks) = (AtomicBool::new(false), |schedule: &Schedule| has_operation(schedule, "o300"));
    let limits = Limits { jobs: 2, schedulers: 1, time_up: &|| up.load(Ordering::Relaxed) };
    let shrunk = shrink(listed(), None, &Pretend::new(breaks), &limits, &mut |step| {
        up.store(step.trials > 20, Ordering::Relaxed);
    });
    assert!(breaks(&shrunk.schedule) && !shrunk.minimal);
    assert!(shrunk.trials < 40, "{}", shrunk.trials);
    assert!(Size::of(&shrunk.schedule).faults < listed().faults.len());
}

#[test]
fn the_result_does_not_depend_on_how_many_run_at_once() {
    let needs = |schedule: &Schedule| schedule.faults.len() >= 2 && has_operation(schedule, "o50");
    let with = |jobs| {
        let limits = Limits { jobs, schedulers: 1, time_up: &|| false };
        shrink(listed(), None, &Pretend::new(needs), &limits, &mut |_| {}).schedule
    };
    assert_eq!(with(1), with(4));
}

#[test]
fn a_report_tells_what_is_gone_set_and_left() {
    let trial = Pretend::new(|schedule: &Schedule| has_fault(schedule, 3) && has_operation(schedule, "o17"));
    let (from, small) = (listed(), trial.shrink(&listed(), None).schedule);
    let lines = report(&from, &small);
    let with = |begins: &str| lines.iter().filter(|line| line.starts_with(begins)).count();
    assert_eq!(with("left   "), 2 + small.unusual().len(), "{lines:#?}");
    assert_eq!(with("gone   faults: "), 1, "{lines:#?}");
    assert!(with("set    ") > 0, "{lines:#?}");
    let fault = small.faults[0].what.name();
    assert!(lines.iter().any(|line| line.starts_with(&format!("left   {fault} "))), "{lines:#?}");
    assert!(lines.iter().any(|line| line.contains("o17: client 1 at 200 ms asks node ")), "{lines:#?}");
    assert_eq!(report(&from, &from).iter().filter(|line| !line.starts_with("left")).count(), 0);
}

#[test]
fn limits_that_need_fewer_operations_are_tried_before_operations_go() {
    // Violates the law if the operations write enough bytes for a snapshot.
    let trial = Pretend::new(|schedule: &Schedule| match &schedule.workload.operations {
        Some(operations) => {
            operations.len() as u64 * schedule.workload.value_bytes >= schedule.knobs.snapshot_log_bytes
        }
        None => true,
    });
    let mut from = listed();
    (from.knobs.snapshot_log_bytes, from.workload.value_bytes) = (100_000, 1_000);
    let shrunk = trial.shrink(&from, None);
    assert_eq!(ids(&shrunk.schedule).1.len(), 1);
    assert!(shrunk.schedule.knobs.snapshot_log_bytes <= 4_000);
}

#[test]
fn the_causes_of_a_response_are_tried_first() {
    let causes = ["o3", "o111", "o200"].map(str::to_owned).to_vec();
    let trial = Pretend::new(|schedule: &Schedule| causes.iter().all(|id| has_operation(schedule, id)));
    let limits = Limits { jobs: 1, schedulers: 0, time_up: &|| trial.trials.load(Ordering::Relaxed) >= 3 };
    let failure = Failure { causes: causes.clone(), ..failure(10_000) };
    let shrunk = shrink(rich(), Some(&failure), &trial, &limits, &mut |_| {});
    assert_eq!(ids(&shrunk.schedule), (vec![], causes.clone()));
}
