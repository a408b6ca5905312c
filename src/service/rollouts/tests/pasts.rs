//! Sick hosts and outages, while instances come and go. The value makes a quarter of the requests fail.

use super::world::{Process, START, World};
use super::*;

const GOODBYE: Option<End> = Some(End::Goodbye);

fn of_value(process: &Process) -> u64 {
    if process.exposure.is_some() { 5 } else { 0 }
}

fn of_outage(world: &World, from: u64, until: u64) -> u64 {
    if (START + from..START + until).contains(&world.time) { 10 } else { 0 }
}

#[track_caller]
fn assert_aborted_for_requests(end: &str) {
    assert!(end.contains("with failed requests"), "{end}");
}

#[test]
fn a_sick_host_hides_no_harm_to_a_canary_without_a_past() {
    let end = World::new(2, 50).run(|world| {
        world.end(GOODBYE, None, |process| process.host == 0 && process.exposure == Some(2));
        world.start_at(START + 2, 2);
        // The new instance gets no requests before it is picked.
        let is_idle = |process: &Process| process.host == 2 && process.exposure.is_none();
        world.serve(|process| of_value(process) + if process.host == 1 { 5 } else { 0 });
        world
            .processes
            .iter_mut()
            .filter(|process| is_idle(process))
            .for_each(|idle| idle.details = Details::default());
    });
    assert_aborted_for_requests(&end);
}

#[test]
fn an_instance_that_starts_during_an_outage_is_not_sick() {
    for start in 2..12 {
        let end = World::new(3, 25).run(|world| {
            world.end(GOODBYE, None, |process| process.age == START + start);
            (3..6).for_each(|host| world.start_at(START + start, host));
            let of_outage = of_outage(world, start, start + 15);
            world.serve(|process| of_outage + of_value(process));
        });
        assert_aborted_for_requests(&end);
    }
}

#[test]
fn an_outage_before_a_stage_of_all_instances_excuses_no_harm() {
    let mut world = World::new(2, 100);
    world.processes.iter_mut().for_each(|process| process.age = 30);
    let end = world.run(|world| {
        let of_outage = if world.time < 28 { 20 } else { 0 };
        world.serve(|process| of_outage + of_value(process));
    });
    assert_aborted_for_requests(&end);
}

#[test]
fn a_new_instance_may_be_sick_while_the_canaries_are_well() {
    let end = World::new(2, 100).run(|world| {
        world.start_at(START + 12, 2);
        world.serve(|process| if process.host == 2 { 5 } else { 0 });
    });
    assert_eq!(end, "pass");
}

#[test]
fn an_outage_explains_failures_for_a_while_after_the_other_instances_have_left() {
    let end = World::new(2, 50).run(|world| {
        world.end(GOODBYE, Some(25), |process| process.host == 1 && process.age == START + 19);
        let of_outage = of_outage(world, 5, 55);
        world.serve(|_| of_outage);
    });
    assert_eq!(end, "pass");
}

#[test]
fn a_sick_host_whose_reports_come_late_is_not_an_outage() {
    let end = World::new(3, 25).run(|world| {
        world.serve(|process| of_value(process) + if process.host == 2 { 5 } else { 0 });
        if world.time == START + 6 {
            // A new leader, whose first round has no report of the sick host.
            world.tracker = Default::default();
            world.forget_reports();
            world.processes[0].exposure = Some(5);
            world.processes[1].age = START + 5;
        }
    });
    assert_aborted_for_requests(&end);
}
