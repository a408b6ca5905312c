use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use super::search::Specification;
use super::*;
use crate::seed::stream;

fn step(does: Does, invoked: u64, returned: u64) -> Step {
    let (id, returned) = (format!("o{invoked}"), Some(Duration::from_secs(returned)));
    Step { id, events: Vec::new(), invoked: Duration::from_secs(invoked), returned, does }
}

fn set(value: u64, version: u64, invoked: u64, returned: u64) -> Step {
    step(Does::Set(Some(value), Told { created: version == 1, version }), invoked, returned)
}

fn delete(existed: bool, invoked: u64, returned: u64) -> Step {
    step(Does::Delete { existed }, invoked, returned)
}

fn unknown(step: Step) -> Step {
    Step { returned: None, ..step }
}

/// Whether the steps can end with this value and version.
fn holds(steps: &[Step], last: Option<(u64, u64)>) -> bool {
    judge_entry(&Name::default(), &[steps, &[step(Does::Read(last), 100, 101)]].concat(), BUDGET) == Ok(Searched::Holds)
}

#[test]
fn good_histories_hold() {
    let a = || set(7, 1, 0, 10);
    assert!(holds(&[a(), set(8, 2, 11, 20)], Some((8, 2))));
    assert!(holds(&[set(7, 2, 0, 10), set(8, 1, 5, 20)], Some((7, 2))));
    assert!(holds(&[a(), delete(true, 11, 20)], None));
    assert!(holds(&[a(), delete(true, 11, 20), set(8, 1, 21, 30)], Some((8, 1))));
    assert!(holds(&[a(), delete(false, 0, 10)], Some((7, 1))));
}

#[test]
fn a_lost_update_is_seen() {
    let a = || set(7, 1, 0, 10);
    assert!(!holds(&[a(), set(8, 1, 5, 20)], Some((8, 1))), "both found nothing");
    assert!(!holds(&[a(), set(8, 2, 11, 20)], Some((7, 1))), "the second is gone");
    assert!(!holds(&[a()], None));
    assert!(!holds(&[a(), set(8, 2, 11, 20)], Some((7, 3))), "the first is repeated");
    assert!(!holds(&[a(), delete(false, 11, 20)], Some((7, 1))));
    assert!(!holds(&[a(), delete(true, 11, 20), delete(true, 11, 20)], None), "deleted twice");
}

#[test]
fn an_unknown_write_takes_effect_once_late_or_never_but_not_before_it_began() {
    let (a, u, after) = (|| set(7, 1, 0, 10), || unknown(set(9, 0, 11, 12)), |version| set(8, version, 50, 60));
    assert!(holds(&[a(), u()], Some((7, 1))));
    assert!(holds(&[a(), u()], Some((9, 2))));
    assert!(holds(&[a(), u(), after(3)], Some((8, 3))));
    assert!(holds(&[a(), u(), after(2)], Some((9, 3))), "long after the client gave up");
    assert!(!holds(&[a(), u(), after(4)], Some((8, 4))), "twice");
    assert!(!holds(&[a(), u(), after(3)], Some((9, 4))), "before and after");
    assert!(!holds(&[a(), unknown(set(9, 0, 61, 70)), after(3)], Some((8, 3))), "before it was asked for");
    let gone = || unknown(delete(false, 11, 12));
    assert!(holds(&[a(), gone(), after(1)], Some((8, 1))));
    assert!(holds(&[a(), gone()], None));
    assert!(!holds(&[a(), gone(), delete(true, 50, 60), delete(true, 61, 70)], None));
    let rollback = unknown(step(Does::Set(None, Told { created: false, version: 0 }), 11, 12));
    assert!(holds(&[a(), rollback], Some((5, 2))), "a rollback can have any value");
}

#[test]
fn the_violation_has_the_moment_and_the_operation() {
    let steps = [set(7, 1, 0, 10), set(8, 1, 11, 20), set(9, 2, 21, 30)];
    let broken = judge_entry(&Name::default(), &steps, BUDGET).unwrap_err();
    assert_eq!(broken.at, steps[1].returned);
    assert!(broken.what.contains("explains o11"), "{}", broken.what);
    assert_eq!(judge_entry(&Name::default(), &steps, 1), Ok(Searched::Inconclusive));
}

/// A history of a correct register and eight clients. Each operation takes effect between its invocation and its
/// return, or later if its outcome is unknown.
fn history(rng: &mut StdRng, operations: usize) -> Vec<Step> {
    let (mut steps, mut effects, mut free) = (Vec::new(), Vec::new(), [0; 8]);
    for number in 0..operations {
        let client = rng.random_range(0..free.len());
        let invoked = free[client] + rng.random_range(1..20);
        free[client] = invoked + rng.random_range(1..40);
        let step =
            if rng.random_bool(0.7) { set(0, 0, invoked, free[client]) } else { delete(false, invoked, free[client]) };
        if rng.random_bool(0.9) {
            effects.push((rng.random_range(invoked..=free[client]), number));
            steps.push(step);
        } else {
            effects.extend(rng.random_bool(0.6).then(|| (invoked + rng.random_range(0..200), number)));
            steps.push(unknown(step));
        }
    }
    effects.sort_unstable();
    let mut version = 0;
    for (_, number) in effects {
        match &mut steps[number].does {
            Does::Set(_, told) => {
                (*told, version) = (Told { created: version == 0, version: version + 1 }, version + 1)
            }
            does => (*does, version) = (Does::Delete { existed: version > 0 }, 0),
        }
    }
    steps
}

#[test]
fn long_histories_are_judged_within_the_budget_and_one_wrong_answer_is_seen() {
    for (seed, operations) in (0..20).map(|seed| (seed, 200)).chain([(1, 4_000)]) {
        let mut steps = history(&mut stream(seed, "long"), operations);
        assert_eq!(judge_entry(&Name::default(), &steps, BUDGET), Ok(Searched::Holds), "seed {seed}");
        let mut answered = steps[..199].iter_mut().filter(|step| step.returned.is_some());
        let wrong = answered.rfind(|step| matches!(step.does, Does::Set(..))).unwrap();
        wrong.does = Does::Set(Some(0), Told { created: false, version: 5_000 });
        assert!(judge_entry(&Name::default(), &steps[..200], BUDGET).is_err(), "seed {seed}");
    }
}

/// Tries all orders of all subsets. This is the literal definition of linearizability.
fn naive(state: State, calls: &[Call<Operation>], left: &mut Vec<usize>) -> bool {
    if left.iter().all(|call| calls[*call].returned().is_none()) {
        return true;
    }
    (0..left.len()).any(|i| {
        let call = left[i];
        let comes_first = left.iter().all(|other| calls[*other].returned().is_none_or(|at| at >= calls[call].invoked));
        let Some(next) = EntryRegister::step(&state, &calls[call].operation).filter(|_| comes_first) else {
            return false;
        };
        left.remove(i);
        let explained = naive(next, calls, left);
        left.insert(i, call);
        explained
    })
}

fn random_call(rng: &mut StdRng) -> Call<Operation> {
    let invoked = rng.random_range(0..12);
    let returned = rng.random_bool(0.7).then(|| Duration::from_secs(invoked + rng.random_range(0..6)));
    let version = rng.random_range(1..4);
    let value = Value(rng.random_range(0..3));
    let answered = returned.is_some();
    let operation = match rng.random_range(0..3) {
        0 if answered && rng.random_bool(0.3) => Operation::Read(State::Absent),
        0 if answered => Operation::Read(State::Present { value: Value(value.0.max(1)), version }),
        1 => Operation::Delete { existed: answered.then(|| rng.random_bool(0.5)) },
        _ => Operation::Set { value, told: answered.then_some(Told { created: version == 1, version }) },
    };
    let alike = match operation {
        Operation::Set { value: Value::UNSHOWN, .. } => Some(UNSEEN_SET),
        Operation::Delete { .. } => Some(ANY_DELETE),
        _ => None,
    };
    Call {
        operation,
        invoked: Duration::from_secs(invoked),
        end: returned.map_or(End::Unknown { alike }, End::Returned),
    }
}

/// Sets responses that match some order, and occasionally a wrong one.
fn plausible(rng: &mut StdRng, calls: &mut [Call<Operation>]) {
    let mut order: Vec<(u64, usize)> = Vec::new();
    for (number, call) in calls.iter().enumerate() {
        let invoked = call.invoked.as_secs();
        let last = call.returned().map_or(invoked + 20, |returned| returned.as_secs());
        order.push((rng.random_range(invoked..=last), number));
    }
    order.shuffle(rng);
    order.sort_by_key(|(at, _)| *at);
    let mut state = State::Absent;
    for (_, number) in order {
        let answered = calls[number].returned().is_some();
        if rng.random_bool(0.05) || (!answered && rng.random_bool(0.5)) {
            continue;
        }
        let existed = state != State::Absent;
        let version = if let State::Present { version, .. } = state { version + 1 } else { 1 };
        match &mut calls[number].operation {
            Operation::Set { told, .. } => *told = answered.then_some(Told { created: !existed, version }),
            Operation::Delete { existed: told } => *told = answered.then_some(existed),
            Operation::Read(shown) => *shown = state,
        }
        state = EntryRegister::step(&state, &calls[number].operation).expect("answered as it is");
    }
}

#[test]
fn the_search_agrees_with_trying_all_orders() {
    let (mut good, mut bad) = (0, 0);
    for seed in 0..20_000 {
        let mut rng = stream(seed, "naive");
        let many = rng.random_range(1..8);
        let mut calls: Vec<_> = (0..many).map(|_| random_call(&mut rng)).collect();
        if rng.random_bool(0.7) {
            plausible(&mut rng, &mut calls);
        }
        let expected = naive(State::Absent, &calls, &mut (0..many).collect());
        let found = search::<EntryRegister>(State::Absent, &calls, u64::MAX);
        assert_eq!(found == Found::Linearizable, expected, "seed {seed}: {calls:#?}: {found:?}");
        if expected { good += 1 } else { bad += 1 }
    }
    assert!(good > 2_000 && bad > 2_000, "{good} good, {bad} bad");
}
