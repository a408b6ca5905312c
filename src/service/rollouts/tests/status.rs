//! The status of an instance, and the lists that show it.

use confman_core::wire::InstanceStatus::{self, Current, Left, Outdated, Silent};

use super::*;
use crate::rollouts::pages::Listing;
use crate::rollouts::status::by_last_response;

const REJECTED: InstanceStatus = InstanceStatus::Rejected;

fn status(number: usize, reports: &[Report]) -> InstanceStatus {
    let processes = processes(reports);
    let verdict = targets(&followed()).judge(&instance(number).id, &processes);
    assert_eq!(verdict.rejected.is_some(), verdict.status == REJECTED);
    verdict.status
}

#[test]
fn the_worst_live_process_decides_and_a_current_one_outweighs_a_crash() {
    let current = || on_version("published");
    let crashed_on_it = || Report { end: Some(End::Crash), ..rejecting(None, "pool") };
    for (reports, expected) in [
        (vec![], Silent),
        (vec![aged(30, current())], Current),
        (vec![aged(31, current())], Silent),
        (vec![Report { applied: None, ..current() }], Outdated),
        (vec![current(), on_version("old")], Outdated),
        (vec![current(), aged(31, on_version("old"))], Current),
        (vec![current(), on_version("old"), rejecting(None, "pool")], REJECTED),
        (vec![ended(End::Crash)], Silent),
        (vec![aged(300, crashed_on_it())], REJECTED),
        (vec![crashed_on_it(), on_version("old")], REJECTED),
        (vec![crashed_on_it(), current()], Current),
        (vec![ended(End::Goodbye), aged(5, current())], Current),
        (vec![ended(End::Goodbye), aged(5, crashed_on_it())], Left),
    ] {
        assert_eq!(status(1, &reports), expected, "{reports:?}");
    }
}

#[test]
fn only_a_canary_should_run_the_overlay() {
    for (reports, of_canary, of_other) in [
        ([running(0)], Current, Outdated),
        ([on_version("published")], Outdated, Current),
        ([rejecting(Some(first_stage().rollout), "pool")], REJECTED, Outdated),
        ([rejecting(None, "pool")], Current, REJECTED),
    ] {
        assert_eq!([status(0, &reports), status(1, &reports)], [of_canary, of_other], "{reports:?}");
    }
}

#[test]
fn metrics_judge_a_process_by_its_last_response() {
    for (report, expected) in [
        (on_version("published"), Some(Current)),
        (on_version("old"), Some(Outdated)),
        (Report { end: Some(End::Crash), ..rejecting(None, "pool") }, Some(REJECTED)),
        (Report { end: Some(End::Goodbye), ..rejecting(None, "pool") }, None),
        (ended(End::Crash), None),
    ] {
        assert_eq!(by_last_response(&Report { seen: Some("published+rights".into()), ..report }), expected);
    }
}

#[test]
fn a_page_has_a_cursor_only_if_more_instances_follow() {
    let collected = collected(&[running(0), running(0), running(0)]);
    let page = |limit| Listing { collected: &collected, targets: &targets(&followed()), limit }.instances();
    assert_eq!(page(2).items.len(), 2);
    assert_eq!(page(2).next, Some(instance(1)));
    assert_eq!(page(3).next, None);
}

#[test]
fn the_list_of_canaries_includes_those_without_reports() {
    let collected = collected(&[running(BAKE), ended(End::Goodbye), rejecting(Some(first_stage().rollout), "pool")]);
    let followed = followed();
    let listing = Listing { collected: &collected, targets: &targets(&followed), limit: 9 };
    let rollout = rolling(4, 5);
    let page = listing.canaries(&rollout, rollout.canaries(), wall(BAKE));
    let shown: Vec<_> = page.items.iter().map(|item| (item.status, item.healthy)).collect();
    assert_eq!(shown, [(Current, Some(true)), (Left, Some(false)), (REJECTED, Some(false)), (Silent, Some(false))]);
}
