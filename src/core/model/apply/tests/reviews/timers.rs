//! Schedules, and the deadlines of unconfirmed changes.

use super::script::check;

#[test]
fn a_timer_needs_both_log_time_and_the_clocks_of_a_majority() {
    check(
        "create a=1 at 50; publish; audit -> change.schedule
         clock 49; fire 50 -> None; give-up -> None
         clock 50; fire 49 -> None; fire 50 -> published",
    );
}

#[test]
fn a_schedule_may_be_15_minutes_late_and_a_revert_any_time() {
    check("create a=1 at 50; clock 950; publish -> scheduled; fire -> published");
    check(
        "create a=1 at 50; publish; clock 951; fire -> draft; audit -> change.publish-failed
         notice -> not published: it was more than 15 minutes late; alarms -> #1
         publish -> its time 1970-01-01T00:00:50.000Z is more than 15 minutes ago
         edit a=1; notice -> none; alarms -> none; publish -> published",
    );
    check("create a=1 within 40; publish; clock 100000; fire -> reverted");
}

#[test]
fn a_schedule_repeats_all_checks_when_it_fires() {
    for (meanwhile, why) in [
        ("txn a=2", "an entry has changed in the meantime"),
        ("policy n 1", "it has 0 of the 1 approvals that it needs"),
        ("policy n 0 require c", "it would delete a required key"),
        ("quota 1", "it would exceed a quota"),
    ] {
        check(&format!(
            "txn c=0; create a=1 b=1 del:c at 50; publish; {meanwhile}; clock 50
             fire -> draft; audit -> change.publish-failed; notice -> not published: {why}"
        ));
    }
}

#[test]
fn a_timer_stays_if_the_leader_has_not_checked_the_schemas() {
    check("create a=1 at 50; publish; policy n 0 schema; clock 50; fire -> Unchecked; state -> scheduled");
}

#[test]
fn the_time_to_confirm_counts_from_the_publication() {
    check(
        "create a=1 at 50 within 40; publish; clock 60; fire -> unconfirmed
         clock 99; fire -> None; clock 100; fire -> reverted; entries -> none",
    );
}

#[test]
fn a_deadline_does_not_revert_a_later_write() {
    check(
        "create a=1 within 40; publish; txn a=2; clock 50; fire -> published; audit -> change.revert-failed
         notice -> not confirmed, and not reverted: an entry has changed in the meantime
         entries -> a=2; alarms -> #1",
    );
}

#[test]
fn quotas_and_required_keys_stop_only_the_revert_of_a_confirmed_change() {
    check("txn a=0; create del:a within 40; publish; quota 0; clock 50; fire -> reverted");
    check("txn a=0; create del:a within 40; publish; quota 0; confirm; revert -> QuotaExceeded");
    check("policy n 0 require a; create a=1 within 40; publish; revert -> reverted");
    check("policy n 0 require a; create a=1 within 40; publish; confirm; revert -> Violations");
}

#[test]
fn an_entry_has_at_most_one_unconfirmed_change() {
    check(
        "create a=1 within 40; publish; create b=1 within 40; publish -> unconfirmed
         create a=2 within 40; publish -> the change #1 of the same entry is unconfirmed
         change 1; confirm; change 3; publish -> unconfirmed",
    );
}

#[test]
fn a_restore_stops_the_earlier_timers() {
    check("create a=1 at 50; publish; restore; state -> draft; clock 50; fire -> None; publish; fire -> published");
    check(
        "create a=1 within 40; publish; restore; clock 50; fire -> None; state -> unconfirmed
         notice -> a backup was restored, so its deadline is suspended: confirm or revert it
         confirm -> published; notice -> none",
    );
}
