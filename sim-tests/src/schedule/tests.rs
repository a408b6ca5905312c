use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;

use super::*;

#[test]
fn a_schedule_reads_back_what_it_prints_and_refuses_what_it_does_not_know() {
    for seed in 0..300 {
        let schedule = generate(seed);
        assert_eq!(Schedule::parse(&schedule.print()), Ok(schedule));
    }
    let newer = Schedule { version: VERSION + 1, ..generate(1) };
    assert!(Schedule::parse(&newer.print()).unwrap_err().contains("version 5"));
    let older = r#"{"version": 1, "seed": 1, "unlike": "this one"}"#;
    assert!(Schedule::parse(older).unwrap_err().contains("version 1, this simulator knows version 4"));
    let previous = Schedule::parse(r#"{"version": 3}"#).unwrap_err();
    assert!(previous.contains("0.6.0") && previous.contains("sim schedule --schedule FILE"), "{previous}");
    let misspelt = generate_with(1, &[Feature::Damage]).print().replace("\"when\"", "\"forMillis\"");
    assert!(Schedule::parse(&misspelt).unwrap_err().contains("forMillis"));
}

#[test]
fn it_reads_as_an_engineer_would_write_it() {
    let at =
        At { point: Point::AfterAppendBeforeSync, node: Where::One(Whose::Leader), nth: 1, from_ms: 900, during: None };
    let what = What::Cut { holds: false, clients: true };
    let faults = vec![
        Fault { id: 1, when: When::At(at), for_ms: Some(50), who: Who::There, what: What::PowerLoss },
        Fault { id: 4, when: When::AtMs(20), for_ms: None, who: Who::Nodes(vec![2]), what },
        Fault { id: 7, when: When::AtMs(30), for_ms: Some(0), who: Who::Leader, what: What::FailedSync },
    ];
    let printed = serde_json::to_value(&faults).unwrap();
    let expected = serde_json::json!([
        {"id": 1, "when": {"at": {"point": "afterAppendBeforeSync", "node": "leader", "fromMs": 900}}, "forMs": 50,
         "who": "there", "what": "powerLoss"},
        {"id": 4, "when": {"atMs": 20}, "forMs": null, "who": {"nodes": [2]}, "what": {"cut": {"clients": true}}},
        {"id": 7, "when": {"atMs": 30}, "who": "leader", "what": "failedSync"},
    ]);
    assert_eq!(printed, expected);
    let [id, kind, namespace, key] = ["c1-7", "set", "a", "k1"].map(str::to_owned);
    let set =
        Operation { id, client: 1, at_ms: Some(40), and_ns: 0, node: 3, kind, namespace, key, options: Vec::new() };
    let expected = serde_json::json!({
        "id": "c1-7", "client": 1, "atMs": 40, "node": 3, "do": "set", "namespace": "a", "key": "k1",
    });
    assert_eq!(serde_json::to_value(set).unwrap(), expected);
    assert_eq!(serde_json::to_value(Expect::Holds).unwrap(), serde_json::json!("holds"));
}

#[test]
fn each_kind_of_fault_is_in_one_seed_of_twenty_and_long_runs_have_their_share() {
    const SEEDS: usize = 4_000;
    let mut seeds_with = BTreeMap::<&str, usize>::new();
    let mut expensive = 0;
    for schedule in (0..SEEDS as u64).map(generate) {
        let kinds: BTreeSet<_> = schedule.faults.iter().map(|fault| fault.what.name()).collect();
        for kind in kinds {
            *seeds_with.entry(kind).or_default() += 1;
        }
        let features = [Feature::Long, Feature::Fleets, Feature::Liveness, Feature::Drill];
        expensive += usize::from(features.iter().any(|feature| feature.is_in(&schedule)));
    }
    assert_eq!(seeds_with.len(), What::KINDS, "{seeds_with:?}");
    seeds_with.retain(|_, seeds| *seeds < SEEDS / 20);
    assert!(seeds_with.is_empty(), "of {SEEDS} seeds, too few have {seeds_with:?}");
    // Such a run costs more than twice as much as another one, so these get over half of the processor time.
    assert!((SEEDS * 2 / 5..SEEDS * 3 / 5).contains(&expensive), "{expensive}");
}

#[test]
fn long_runs_have_every_point_and_all_kinds_of_damage() {
    let (mut points, mut damaged) = (BTreeSet::new(), BTreeSet::new());
    let (mut calm, mut permanent, mut declared, mut most) = (0, 0, 0, 0);
    for seed in 0..600 {
        let schedule = generate_with(seed, &[Feature::Long]);
        for fault in &schedule.faults {
            permanent += usize::from(fault.for_ms.is_none());
            damaged.extend(fault.what.damages());
            if let When::At(at) = &fault.when {
                points.insert(at.point);
            }
        }
        calm += usize::from(schedule.faults.len() < 2);
        most = most.max(schedule.faults.len());
        declared += usize::from(schedule.expect != Expect::Holds);
    }
    let undrawn: Vec<_> = Point::ALL.iter().filter(|point| !points.contains(point)).collect();
    assert!(undrawn.is_empty(), "{undrawn:?}");
    assert_eq!(damaged.len(), Damaged::ALL.len());
    assert!(calm > 10 && most > 40, "{calm} calm, {most} the most");
    assert!((80..280).contains(&permanent), "{permanent}");
    assert!((80..140).contains(&declared), "{declared}");
}

#[test]
fn seeds_bring_any_two_features_together_and_each_can_be_forced() {
    let all = Vec::from_iter((0..4_000).map(generate));
    for one in Feature::value_variants() {
        for other in Feature::value_variants() {
            let meet = all.iter().any(|schedule| one.is_in(schedule) && other.is_in(schedule));
            assert_eq!(meet, !one.excludes(*other), "{one:?} and {other:?}");
        }
        for forced in (0..50).map(|seed| generate_with(seed, &[*one])) {
            assert!(one.is_in(&forced), "{one:?} in seed {}", forced.seed);
            forced.check().unwrap();
        }
    }
}

#[test]
fn upgrades_start_from_each_older_level() {
    let upgrades: Vec<_> = (0..100).map(|seed| generate_with(seed, &[Feature::Upgrade])).collect();
    let levels: Vec<_> = upgrades.iter().filter_map(|schedule| schedule.knobs.data_level).collect();
    assert!((25..55).contains(&levels.len()), "{levels:?}");
    assert_eq!(BTreeSet::from_iter(levels), (1..Level::OLDEST_SERVED.0).map(Level).collect());

    let mut schedule = upgrades[0].clone();
    schedule.knobs.data_level = Some(Level::OLDEST_SERVED);
    assert!(schedule.check().unwrap_err().contains("dataLevel is 6"));
    schedule.faults.clear();
    (schedule.knobs.data_level, schedule.knobs.upgrade_after_ms) = (Some(Level::FIRST), None);
    assert!(schedule.check().unwrap_err().contains("needs upgradeAfterMs"));
}

#[test]
fn the_first_of_16_digits_forces_a_feature() {
    use Feature::*;
    for (digit, feature) in [(1, Groups), (2, Reviews), (3, Parents), (3, Secrets), (4, Consul), (5, Liveness)] {
        for schedule in (0..40).map(|n| generate(digit * GROUP_SEEDS.start + n)) {
            assert!(feature.is_in(&schedule), "{}", schedule.seed);
            assert!(!(2..=4).contains(&digit) || Groups.is_in(&schedule) == (schedule.seed % 2 == 1));
        }
    }
}
