//! Whole stages, in fleets whose processes crash, restart, come and go.

use confman_core::model::Fate;

use super::world::{Process, START, World};
use super::*;
use crate::rollouts::stage::Tracker;

const GOODBYE: Option<End> = Some(End::Goodbye);

#[test]
fn a_steady_fleet_passes_on_time_without_log_entries() {
    let mut world = World::new(4, 50);
    assert_eq!(world.run(|_| {}), "pass");
    assert_eq!((world.time, world.log_entries, world.reached.len()), (START + BAKE, 0, 2));
}

#[test]
fn a_crash_of_a_worker_aborts_at_once_also_in_a_stage_without_a_time() {
    let mut world = World::new(2, 50).with_parents();
    world.attempt().plan.stages[0].bake = None;
    let end = world.run(|world| world.end(Some(End::Crash), Some(1), |process| process.exposure == Some(3)));
    assert_eq!((&*end, world.time), ("1 of 1 canaries failed (1 crashed)", START + 3));
}

#[test]
fn a_tolerated_failure_gets_the_published_values_and_no_replacement() {
    for fate in [Fate::Crashed, Fate::Vanished, Fate::FailedRequests] {
        let mut world = World::new(8, 50);
        world.attempt().plan.tolerate_percent = 25;
        let end = world.run(|world| match fate {
            Fate::FailedRequests => {
                world.serve(|process| if process.host == 0 && process.exposure.is_some() { 20 } else { 0 })
            }
            _ => world.end((fate == Fate::Crashed).then_some(End::Crash), Some(1), |process| {
                process.host == 0 && process.exposure == Some(3)
            }),
        });
        assert_eq!((&*end, world.fate(0), world.reached.len()), ("pass", Some(fate), 4));
    }
}

#[test]
fn a_value_on_which_all_canaries_die_once_is_aborted() {
    let after_deaths = |dies: fn(usize) -> bool| {
        World::new(8, 50).run(|world| {
            let is_due = world.time == START + 5;
            world.end(None, Some(1), |process| is_due && dies(process.host));
        })
    };
    assert_eq!(after_deaths(|host| host < 4), "nearly all canaries have died once, without a report (4 vanished)");
    assert_eq!(after_deaths(|host| host < 2), "pass");
    assert_eq!(after_deaths(|_| true), "pass");
}

#[test]
fn processes_that_keep_vanishing_fail_their_canary() {
    for life in [1, 7, 30, BAKE - 1] {
        for mut world in [World::new(2, 50), World::new(2, 50).with_parents()] {
            let end = world.run(|world| world.end(None, Some(1), |process| process.exposure == Some(life)));
            assert_eq!(end, "1 of 1 canaries failed (1 vanished)", "{life} s");
            assert!(world.time <= START + 2 * life + 20, "{life} s: {}", world.time);
        }
    }
}

#[test]
fn a_parent_does_not_vouch_for_a_worker_that_stays_dead() {
    let end =
        World::new(2, 50).with_parents().run(|world| world.end(None, None, |process| process.exposure == Some(9)));
    assert_eq!(end, "0 of 1 canaries were healthy at the deadline (1 vanished)");
}

#[test]
fn after_one_restart_the_time_begins_again() {
    for end in [None, GOODBYE] {
        for pause in [1, 20] {
            let mut world = World::new(2, 100);
            let ends = |process: &Process| process.age == START + 50 && (end.is_some() || process.host == 0);
            assert_eq!(world.run(|world| world.end(end, Some(pause), ends)), "pass");
            assert!(world.time >= START + 50 + pause + BAKE, "{end:?} {pause}: {}", world.time);
        }
    }
}

#[test]
fn a_value_that_makes_canaries_restart_fails() {
    for pause in [0, 2, 12, 25] {
        for percent in [25, 100] {
            let mut world = World::new(4, percent);
            let end = world.run(|world| {
                world.end(GOODBYE, Some(pause), |process| process.host == 0 && process.exposure == Some(20))
            });
            assert!(end.ends_with("(1 left and restarted repeatedly)"), "{pause} s, {percent}%: {end}");
        }
    }
}

#[test]
fn a_value_that_makes_instances_leave_reaches_twice_the_share() {
    let mut world = World::new(20, 10);
    let end = world.run(|world| world.end(GOODBYE, None, |process| process.exposure == Some(3)));
    assert_eq!(end, "the canaries left, and so did their replacements (4 left)");
    let end = World::new(4, 100)
        .run(|world| world.end(GOODBYE, None, |process| process.host > 0 && process.exposure == Some(3)));
    assert_eq!(end, "1 of 4 canaries were healthy at the deadline (3 left)");
}

#[test]
fn recycled_workers_keep_the_time_of_their_canary() {
    for end in [None, GOODBYE] {
        for life in [2, 8, 25] {
            for mut world in [World::new(2, 100), World::new(2, 100).with_parents()] {
                assert_eq!(
                    world.run(|world| world.end(end, Some(1), |process| process.age == life)),
                    "pass",
                    "{end:?} {life}"
                );
                assert!(world.time <= START + BAKE + 20, "{end:?} {life}: {}", world.time);
            }
        }
    }
}

#[test]
fn that_time_outlasts_the_reports_and_the_leader() {
    let mut world = World::new(1, 100);
    world.attempt().plan.stages[0].bake = Some(seconds(1500));
    world.attempt().progress.deadline = Some(wall(START + 1530));
    let end = world.run(|world| {
        world.end(None, Some(1), |process| process.age == 20);
        world.tracker = if world.time == 1200 { Tracker::default() } else { std::mem::take(&mut world.tracker) };
    });
    assert_eq!(end, "pass");
    assert!(world.log_entries < 5, "{}", world.log_entries);
}

#[test]
fn a_baseline_does_not_excuse_many_more_deaths() {
    let mut world = World::new(2, 50).with_parents();
    let end = world.run(|world| world.end(None, Some(1), |process| process.age == 25 || process.exposure == Some(1)));
    assert_eq!(end, "1 of 1 canaries failed (1 vanished)");
}

#[test]
fn a_deployment_replaces_the_canaries() {
    for (percent, end) in [(5, GOODBYE), (50, GOODBYE), (100, GOODBYE), (50, None), (100, None)] {
        for interval in [0, 2, 20] {
            let mut world = World::new(6, percent);
            let result = world.run(|world| {
                for host in 0..6 {
                    let turn = START + 10 + host as u64 * interval;
                    world.end(end, None, |process| process.host == host && process.age == turn);
                    world.start_at(turn + 3, 10 + host);
                }
            });
            assert_eq!(result, "pass", "{percent}%, {end:?}, {interval} s");
        }
    }
}

#[test]
fn a_value_that_kills_instances_fails_although_others_start_instead() {
    for percent in [25, 100] {
        let mut world = World::new(4, percent);
        let end = world.run(|world| {
            world.end(None, None, |process| process.exposure == Some(3));
            if world.processes.len() < 4 {
                world.start(10 + world.time as usize);
            }
        });
        assert!(end.contains("vanished") && world.reached.len() <= 8 * usize::from(percent) / 100, "{end}");
    }
}

#[test]
fn a_fleet_may_shrink() {
    for (hosts, percent, gone) in [(2, 100, 1), (4, 50, 1), (4, 50, 2), (5, 50, 3), (20, 50, 16)] {
        let end = World::new(hosts, percent)
            .run(|world| world.end(GOODBYE, None, |process| process.host < gone && process.age == START + 9));
        assert_eq!(end, "pass", "{gone} of {hosts}, {percent}%");
    }
}

#[test]
fn short_jobs_do_not_use_up_the_replacements() {
    for percent in [5, 100] {
        for life in [3, 15] {
            let end = World::new(4, percent).run(|world| {
                world.end(GOODBYE, None, |process| {
                    (process.host == 0 && process.exposure == Some(2)) || (process.host > 9 && process.age == life)
                });
                if world.time % 4 == 0 {
                    world.start(10 + world.time as usize);
                }
            });
            assert_eq!(end, "pass", "{percent}%, {life} s");
        }
    }
}

#[test]
fn a_full_stage_waits_for_instances_that_are_restarting() {
    let mut world = World::new(1, 100);
    world.attempt().plan.stages[0].bake = Some(seconds(2));
    world.start(1);
    let end = world.run(|world| {
        world.end(GOODBYE, Some(25), |process| process.host == 1 && process.age == START - 2);
        world.end(Some(End::Crash), None, |process| process.host == 1 && process.exposure.is_some());
    });
    assert_eq!(end, "1 of 2 canaries failed (1 crashed)");
}

#[test]
fn an_unaffected_instance_is_no_evidence() {
    for (affected, expected) in [(7, "1 of 1 canaries failed (1 crashed"), (8, "the change makes no difference")] {
        let mut world = World::new(8, 10);
        world.processes.iter_mut().for_each(|process| process.details.is_unaffected = process.host != affected);
        let end = world.run(|world| {
            world.end(Some(End::Crash), None, |process| process.host == affected && process.exposure.is_some())
        });
        assert!(end.starts_with(expected), "{end}");
    }
}

#[test]
fn failed_requests_abort_with_their_numbers_also_in_a_short_stage() {
    for percent in [25, 100] {
        let mut world = World::new(4, percent);
        world.attempt().plan.stages[0].bake = Some(seconds(3));
        let end = world.run(|world| world.serve(|process| if process.exposure.is_some() { 6 } else { 0 }));
        assert!(end.contains("requests of the canaries failed, which is 30.0%"), "{end}");
    }
}

#[test]
fn a_sick_canary_passes_while_a_database_is_down() {
    let end = World::new(4, 25).run(|world| {
        let of_database = if world.time > START + 5 { 8 } else { 0 };
        world.serve(|process| of_database + if process.host == 0 { 5 } else { 0 });
    });
    assert_eq!(end, "pass");
}

#[test]
fn a_stage_waits_for_its_outcomes() {
    for (needed, expected) in [(1600, "pass"), (9000, "the canaries recorded 2000 of 9000 required outcomes")] {
        let mut world = World::new(4, 25);
        world.attempt().plan.min_outcomes = needed;
        let end = world.run(|world| world.serve(|_| 0));
        assert!(end.starts_with(expected) && world.time >= START + 80, "{end} at {}", world.time);
    }
}

#[test]
fn the_only_worker_of_a_server_needs_no_baseline_to_be_recycled() {
    let mut world = World::new(1, 100);
    world.prefix = "server/";
    world.processes[0].prefix = "server/";
    assert_eq!(world.run(|world| world.end(GOODBYE, Some(4), |process| process.exposure == Some(6))), "pass");
    assert!(world.log_entries < 8, "{}", world.log_entries);
}

#[test]
fn a_canary_in_a_long_back_off_was_not_scaled_away() {
    let end = World::new(3, 100).run(|world| {
        let pause = 5 + world.time.saturating_sub(START);
        world.end(GOODBYE, Some(pause), |process| process.host == 0 && process.exposure == Some(5));
    });
    assert_eq!(end, "1 of 3 canaries failed (1 left and restarted repeatedly)");
}

#[test]
fn an_instance_that_was_dead_before_the_stage_is_replaced() {
    let end =
        World::new(2, 50).run(|world| world.end(None, None, |process| process.host == 0 && process.age == START - 1));
    assert_eq!(end, "pass");
}

#[test]
fn an_outage_that_is_over_hides_no_harm() {
    let end = World::new(2, 50).run(|world| {
        let of_database = if world.time < START - 25 { 10 } else { 0 };
        world.serve(|process| of_database + if process.exposure.is_some() { 6 } else { 0 });
    });
    assert!(end.ends_with("(1 with failed requests)"), "{end}");
}

#[test]
fn a_stage_waits_for_restarts_and_passes_after_slow_ones() {
    let reading_once = |percent| {
        let mut world = World::new(4, percent);
        world.reads_once = true;
        world
    };
    assert_eq!(
        reading_once(50).run(|_| {}),
        "0 of 2 canaries were healthy at the deadline, and 2 still needed a restart"
    );
    for end in [None, GOODBYE] {
        for (percent, pause) in [(25, 1), (25, 60), (100, 1), (100, 60)] {
            let mut world = reading_once(percent);
            let result =
                world.run(|world| world.end(end, Some(pause), |process| process.waits && process.exposure == Some(10)));
            assert_eq!(result, "pass", "{end:?}, {percent}%, {pause} s");
            assert_eq!(world.reached.len(), usize::from(percent) / 25);
            assert!(world.time >= START + 10 + pause + BAKE, "{end:?}, {percent}%, {pause} s: {}", world.time);
        }
    }
}

#[test]
fn a_canary_that_has_left_for_its_restart_is_replaced_if_it_stays_away() {
    // Its successor has missed the place, or the node has lost its goodbye.
    for (has_successor, hosts) in [(true, 2), (true, 1), (false, 2)] {
        let mut world = World::new(hosts, 100 / hosts as u8);
        world.reads_once = true;
        let end = world.run(|world| {
            world.end(GOODBYE, None, |process| process.host == 0 && process.exposure == Some(10));
            world.end(GOODBYE, Some(1), |process| process.waits && process.host > 0 && process.exposure == Some(10));
            match world.time - START.min(world.time) {
                5 if has_successor => world.start(2),
                15 if !has_successor => world.forget_reports(),
                _ => {}
            }
        });
        assert_eq!((&*end, world.fate(0)), ("pass", Some(if has_successor { Fate::Replaced } else { Fate::Left })));
        assert!(world.time < START + 70 + BAKE, "{has_successor}: {}", world.time);
    }
}

#[test]
fn a_canary_that_has_left_after_its_restart_counts_although_its_reports_are_lost() {
    let mut world = World::new(2, 50);
    world.reads_once = true;
    world.run(|world| {
        world.end(GOODBYE, Some(1), |process| process.waits && process.exposure == Some(10));
        world.end(GOODBYE, None, |process| process.host == 0 && !process.waits && process.exposure == Some(4));
        match world.time - START.min(world.time) {
            16 => world.start(2),
            17 => world.forget_all_but_the_first_ending(),
            _ => {}
        }
    });
    assert_eq!(world.fate(0), Some(Fate::Left));
}

#[test]
fn the_past_of_a_canary_outlasts_the_early_loss_of_its_reports() {
    let mut world = World::new(2, 50);
    world.reads_once = true;
    let end = world.run(|world| {
        // The other host is sick, and fails as many requests as the value does.
        world.serve(|process| if process.host == 1 || (process.exposure.is_some() && !process.waits) { 5 } else { 0 });
        world.end(GOODBYE, Some(5), |process| process.waits && process.exposure == Some(10));
        if world.time == START + 2 {
            world.forget_reports();
        }
    });
    assert!(end.ends_with("(1 with failed requests)"), "{end}");
}

#[test]
fn a_new_instance_has_the_baseline_of_the_canaries() {
    let mut world = World::new(2, 100).with_parents();
    let end = world.run(|world| {
        world.start_at(START + 5, 2);
        world.end(None, Some(0), |process| process.age == 14);
    });
    assert_eq!((&*end, world.reached.len()), ("pass", 3));
}

#[test]
fn canaries_that_do_not_read_a_key_cannot_stand_in_for_one_that_waits() {
    for has_gone in [false, true] {
        let mut world = World::new(4, 100);
        world.attempt().plan.tolerate_percent = 25;
        let end = world.run(|world| {
            world
                .processes
                .iter_mut()
                .for_each(|process| process.waits = process.host == 0 && process.exposure.is_some());
            world.end(GOODBYE, None, |process| has_gone && process.host == 0 && process.exposure == Some(10));
        });
        assert!(end.contains("needed a restart"), "{has_gone}: {end}");
    }
}

#[test]
fn a_canary_that_returns_is_tried_again_before_a_younger_instance() {
    let end = World::new(3, 25).run(|world| {
        world.start_at(50, 3);
        world.end(GOODBYE, Some(12), |process| process.host == 0 && process.exposure == Some(20));
    });
    assert!(end.ends_with("(1 left and restarted repeatedly)"), "{end}");
}

#[test]
fn a_stage_ends_although_the_fleet_keeps_growing() {
    let end = World::new(4, 100).run(|world| world.start_at(world.time / 40 * 40, 10 + world.time as usize));
    assert_eq!(end, "pass");
}

#[test]
fn rare_restarts_do_not_add_up_in_a_stage_without_a_time() {
    let mut world = World::new(2, 50);
    world.attempt().plan.stages[0].bake = None;
    world.attempt().progress.deadline = None;
    assert_eq!(world.run(|world| world.end(GOODBYE, Some(1), |process| process.age == 700)), "no end");
}

#[test]
fn a_busy_minute_of_recycled_workers_is_no_failure() {
    let end = World::new(2, 50).with_parents().run(|world| {
        let life = if (START..START + 30).contains(&world.time) { 6 } else { 40 };
        world.end(None, Some(1), |process| process.age >= life);
    });
    assert_eq!(end, "pass");
}

#[test]
fn a_host_that_is_killed_with_its_workers_has_one_setback() {
    let mut world = World::new(2, 50);
    (0..3).for_each(|_| world.start(0));
    assert_eq!(world.run(|world| world.end(None, Some(1), |process| process.age == START + 9)), "pass");
}

#[test]
fn a_fleet_may_shrink_without_goodbyes() {
    let end =
        World::new(8, 25).run(|world| world.end(None, None, |process| process.host < 6 && process.age == START + 9));
    assert_eq!(end, "pass");
}

#[test]
fn a_host_that_breaks_meanwhile_hides_no_harm() {
    let end = World::new(4, 25).run(|world| {
        let is_broken = |process: &Process| process.host == 3 && process.age > START;
        world.serve(|process| if is_broken(process) { 20 } else { 6 * u64::from(process.exposure.is_some()) });
    });
    assert!(end.ends_with("(1 with failed requests)"), "{end}");
}
