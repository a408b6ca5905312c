use super::*;
use crate::coverage::Sort;

/// A product whose rarest branches need many faults in a dense run. Returns all runs, and the pool.
fn search(jobs: usize, forced: &[Feature]) -> (Vec<Schedule>, Pool) {
    let (search, mut all) = (Search { seed: 1, forced, corpus: &[], runs: 400, jobs }, Vec::new());
    let pool = search.run(
        |it| Some(faults(it)),
        |schedule, faults, _| {
            all.push(schedule.clone());
            Reached { coverage: (0..=faults).map(|n| n * 100).collect(), work: 1 }
        },
    );
    (all, pool)
}

fn faults(schedule: &Schedule) -> u64 {
    let faults = schedule.faults.iter().filter(|it| !it.what.is_of_operator() && it.what.damages().is_none());
    if schedule.is_dense { faults.count() as u64 } else { 0 }
}

#[test]
fn it_reaches_what_no_seed_has_and_keeps_that_in_the_corpus() {
    assert!((0..400).all(|seed| faults(&generate_with(seed, &[])) <= 3));
    let (all, pool) = search(2, &[]);
    let most = all.iter().map(faults).max();
    assert!(most > Some(4), "{most:?}");
    assert_eq!(pool.corpus(5).iter().map(faults).max(), most);
}

#[test]
fn the_corpus_has_a_check_whatever_it_costs() {
    let mut pool = Pool::default();
    pool.add(generate_with(1, &[]), Reached { coverage: vec![0, 100], work: 1 });
    pool.add(generate_with(2, &[]), Reached { coverage: vec![Sort::Check.number("drill")], work: 1_000 });
    assert_eq!(pool.corpus(1)[0].seed, 2);
}

#[test]
fn its_runs_are_valid_have_the_forced_feature_and_do_not_depend_on_the_jobs() {
    let all = search(1, &[Feature::Consul]).0;
    assert!(all == search(7, &[Feature::Consul]).0);
    for schedule in all {
        assert!(Feature::Consul.is_in(&schedule));
        assert_eq!(Schedule::parse(&schedule.print()), Ok(schedule));
    }
}
