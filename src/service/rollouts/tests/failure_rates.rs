//! How often the rule for failed requests is wrong, in seeded fleets with sick hosts and bursts.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::rollouts::failure_rates::{self, Finding, Windows};
use crate::rollouts::usual::Usual;

const HOSTS: usize = 20;
const STAGES: u64 = 200;
const USUAL: Requests = Requests { ok: 990, failed: 10 };

/// About as many failures as independent requests would have.
fn draw(random: &mut StdRng, count: u64, rate: f64) -> Requests {
    let mut failed = 0;
    let mut position = 0.0;
    loop {
        position += (random.random::<f64>().ln() / (1.0 - rate).ln()).ceil();
        if position > count as f64 {
            return Requests { ok: count - failed, failed };
        }
        failed += 1;
    }
}

/// A stage of five minutes with 10 requests per second and host. Hosts fail up to 1 %, and one in twenty fails 25 %.
/// In each window of 30 s, a host has a burst with a chance of 2 %, and so has the whole fleet.
fn aborts(seed: u64, canaries: usize, harm: f64) -> bool {
    let random = &mut StdRng::seed_from_u64(seed);
    let rates = [(); HOSTS].map(|()| if random.random_bool(0.05) { 0.25 } else { random.random_range(0.0001..0.01) });
    let pasts = rates.map(|rate| draw(random, 1200, rate));
    let ids: Vec<_> = (0..HOSTS).map(|host| instance(host).id).collect();
    let requests = Usual::default().typical(ids.iter().zip(pasts).skip(canaries % HOSTS));
    let usual = &Usual { requests, sickest: None };
    let mut windows = Windows::default();
    windows.judge(at(0), seconds(30), usual);
    for window in 1.. {
        let is_down = random.random_bool(0.02);
        for host in 0..HOSTS {
            let rate = rates[host] + if is_down || random.random_bool(0.02) { 0.2 } else { 0.0 };
            if host < canaries {
                windows.add_canary(
                    &instance(host).id,
                    draw(random, 300, rate + harm),
                    failure_rates::past(pasts[host], requests),
                );
            } else {
                windows.add_other(&instance(host).id, draw(random, 300, rate));
            }
        }
        match windows.judge(at(30 * window), seconds(30), usual) {
            Finding::Harmful { .. } => return true,
            Finding::Normal if window >= 10 => break,
            _ if window >= 20 => return true,
            _ => {}
        }
    }
    false
}

#[test]
fn harm_is_found_and_noise_is_not() {
    let counts = [0.0, 0.02, 0.05, 0.25].map(|harm| {
        [1, 10, HOSTS].map(|canaries| (0..STAGES).filter(|seed| aborts(*seed, canaries, harm)).count() as u64)
    });
    println!("aborts in {STAGES} stages, for 0, 2, 5 and 25 points, with 1, 10 and 20 canaries: {counts:?}");
    let [good, _, small, large] = counts;
    assert!(good.iter().all(|count| *count <= STAGES / 100));
    assert!(small.iter().all(|count| *count >= STAGES * 3 / 4));
    assert_eq!(large, [STAGES; 3]);
}

/// Whether a canary is found harmful within 30 windows. `others` has the requests of another instance in the first one.
fn is_harmful(past: Requests, others: Requests, mut requests: impl FnMut(u64) -> Requests) -> bool {
    let mut windows = Windows::default();
    let usual = Usual { requests: USUAL, sickest: None };
    windows.add_other(&instance(1).id, others);
    (0..30).any(|window| {
        windows.add_canary(&instance(0).id, requests(window), failure_rates::past(past, USUAL));
        matches!(windows.judge(at(10 * window), seconds(10), &usual), Finding::Harmful { .. })
    })
}

#[test]
fn early_failures_of_other_instances_excuse_no_later_harm() {
    let harm = Requests { ok: 75, failed: 25 };
    for good_windows in [0, 3] {
        let requests = |window| if window < good_windows { USUAL } else { harm };
        assert!(is_harmful(USUAL, Requests { ok: 4, failed: 1 }, requests));
        assert!(is_harmful(USUAL, Requests { ok: 50, failed: 50 }, requests));
    }
}

#[test]
fn a_few_requests_show_harm_in_time_and_a_sick_host_none() {
    assert!(is_harmful(USUAL, USUAL, |_| Requests { ok: 1, failed: 1 }));
    let sick = Requests { ok: 750, failed: 250 };
    let aborts = (0..STAGES)
        .map(StdRng::seed_from_u64)
        .filter_map(|mut random| is_harmful(sick, USUAL, |_| draw(&mut random, 5, 0.25)).then_some(()));
    assert!(aborts.count() as u64 <= STAGES / 100);
}

#[test]
fn a_few_requests_of_jobs_excuse_no_busy_canary() {
    let mut windows = Windows::default();
    let usual = Usual { requests: USUAL, sickest: None };
    let is_harmful = (0..5).any(|window| {
        windows.add_other(&instance(1).id, Requests { ok: 9, failed: 1 });
        windows.add_canary(&instance(0).id, Requests { ok: 750, failed: 250 }, failure_rates::past(USUAL, USUAL));
        matches!(windows.judge(at(10 * window), seconds(10), &usual), Finding::Harmful { .. })
    });
    assert!(is_harmful);
}

#[test]
fn a_job_that_reports_first_in_each_window_excuses_no_canary() {
    let mut windows = Windows::default();
    let usual = Usual { requests: USUAL, sickest: None };
    let is_harmful = (0..5).any(|window| {
        windows.add_other(&instance(1).id, Requests { ok: 1, failed: 0 });
        windows.judge(at(10 * window), seconds(9), &usual);
        windows.add_canary(&instance(0).id, Requests { ok: 750, failed: 250 }, failure_rates::past(USUAL, USUAL));
        matches!(windows.judge(at(10 * window + 9), seconds(9), &usual), Finding::Harmful { .. })
    });
    assert!(is_harmful);
}

#[test]
fn a_canary_has_a_past_after_fifty_requests_or_clearly_more_failures() {
    for (ok, failed, expected) in [(49, 0, false), (50, 0, true), (13, 2, false), (7, 3, true)] {
        assert_eq!(failure_rates::past(Requests { ok, failed }, USUAL).is_some(), expected, "{ok} ok, {failed} failed");
    }
}

#[test]
fn a_long_outage_explains_failures_without_other_instances_until_it_ends() {
    let outage = Requests { ok: 50, failed: 50 };
    let usual = Usual { requests: USUAL, sickest: None };
    for (later, expected) in [(outage, false), (Requests { ok: 75, failed: 25 }, true)] {
        let mut windows = Windows::default();
        let is_harmful = (0..30).any(|window| {
            if window < 5 {
                windows.add_other(&instance(1).id, outage);
            }
            let requests = if window < 10 { outage } else { later };
            windows.add_canary(&instance(0).id, requests, failure_rates::past(USUAL, USUAL));
            matches!(windows.judge(at(10 * window), seconds(10), &usual), Finding::Harmful { .. })
        });
        assert_eq!(is_harmful, expected);
    }
}
