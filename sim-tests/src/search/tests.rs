use clap::ValueEnum;

use super::*;
use crate::schedule::with_features;

/// A product whose rarest branches need many faults in a dense run. Returns all runs.
fn search(jobs: usize, forced: &[Feature]) -> Vec<Schedule> {
    let (search, mut all) = (Search { seed: 1, forced, corpus: &[], original: None, runs: 400, jobs }, Vec::new());
    search.run(
        |it| Some(faults(it)),
        |schedule, faults, _| {
            all.push(schedule.clone());
            Reached { coverage: (0..=faults).map(|n| n * 100).collect(), work: 1 }
        },
    );
    all
}

fn faults(schedule: &Schedule) -> u64 {
    let faults = schedule.faults.iter().filter(|it| !it.what.is_of_operator() && it.what.damages().is_none());
    if schedule.is_dense { faults.count() as u64 } else { 0 }
}

#[test]
fn it_reaches_what_no_seed_has() {
    assert!((0..400).all(|seed| faults(&generate_with(seed, &[])) <= 3));
    let most = search(2, &[]).iter().map(faults).max();
    assert!(most > Some(4), "{most:?}");
}

#[test]
fn its_runs_are_valid_have_the_forced_feature_and_do_not_depend_on_the_jobs() {
    let all = search(1, &[Feature::Consul]);
    assert!(all == search(7, &[Feature::Consul]));
    for schedule in all {
        assert!(Feature::Consul.is_in(&schedule));
        assert_eq!(Schedule::parse(&schedule.print()), Ok(schedule));
    }
}

#[test]
fn variations_of_an_original_keep_its_cluster_and_its_features() {
    let features = |schedule: &Schedule| Vec::from_iter(Feature::value_variants().iter().map(|it| it.is_in(schedule)));
    let single = Schedule { nodes: 1, disturbed_ms: 1, ..with_features(4, &[].into()) };
    let single = Schedule { faults: Vec::new(), ..single };
    let forced = [Feature::Groups, Feature::Long, Feature::Members, Feature::Upgrade, Feature::Liveness];
    for original in forced.map(|feature| generate_with(3, &[feature])).into_iter().chain([single]) {
        let search = Search { seed: 1, forced: &[], corpus: &[], original: Some(&original), runs: 60, jobs: 1 };
        let mut has_other_faults = false;
        let mut has_other_requests = false;
        search.run(
            |_| Some(()),
            |it, (), pool| {
                assert_eq!(Schedule::parse(&it.print()).as_ref(), Ok(it));
                assert_eq!((it.nodes, it.spares), (original.nodes, original.spares));
                assert_eq!((&it.knobs, &it.scenes), (&original.knobs, &original.scenes));
                assert_eq!(it.groups, original.groups);
                assert_eq!(features(it), features(&original));
                has_other_faults |= it.faults != original.faults;
                has_other_requests |= it.workload.mix != original.workload.mix;
                Reached { coverage: vec![pool.runs() as u64], work: 1 }
            },
        );
        assert_eq!(has_other_faults && has_other_requests, original.liveness.is_none(), "{}", original.print());
    }
}
