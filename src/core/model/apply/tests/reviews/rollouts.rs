//! How a rollout starts, goes from stage to stage, and ends.

use super::script::check;

#[test]
fn canaries_accumulate_and_only_the_last_stage_writes_entries() {
    check(
        "create a=1 stages 2; publish -> picking 1; deadline -> 370
         clock 20; pick x -> baking 1; audit -> change.stage; deadline -> 380
         clock 80; pass y -> baking 2; canaries -> x y; deadline -> 440; entries -> none
         pass -> published; entries -> a=1; canaries -> x y",
    );
}

#[test]
fn a_rollout_comes_after_the_schedule_and_before_the_time_to_confirm() {
    check(
        "create a=1 at 50 within 40 stages 1; publish -> scheduled; clock 50; fire -> picking 1
         pick x; clock 200; pass -> unconfirmed; clock 239; fire -> None; clock 240; fire -> reverted",
    );
}

#[test]
fn a_stage_is_widened_once_and_its_time_begins_again() {
    check(
        "level 6; create a=1 stages 2; publish; pick x; clock 80; widen y -> baking 1; canaries -> x y; deadline -> 440
         widen z -> the change is at stage 1 of the rollout 1:2
         pass x; widen z -> baking 2; abort; publish; pick x; widen y -> baking 1",
    );
}

#[test]
fn a_schedule_waits_for_the_rollouts_in_its_way_however_long_they_take() {
    check(
        "level 6; create a=1 stages 1; publish; create b=1 stages 1; create c=1 at 50 stages 1; publish
         clock 50; fire -> scheduled; audit -> change.schedule; alarms -> none; fire -> None
         notice -> it waits until the rollout of the change #1 has ended
         change 1; abort; change 2; publish; change 3; fire -> scheduled
         notice -> it waits until the rollout of the change #2 has ended
         clock 5000; change 2; advance; change 3; fire -> picking 1; notice -> none",
    );
}

#[test]
fn the_plan_is_that_of_the_draft_or_else_of_the_policy_at_the_start() {
    check("policy n 0 stages 2; create a=1 stages 1; publish; advance -> published");
    check("policy n 0 stages 2; create a=1; publish; policy n 0 stages 1; advance -> picking 2");
}

#[test]
fn an_edit_ends_the_attempt_and_keeps_the_plan_unless_it_names_one() {
    check(
        "create a=1 stages 2; publish; pick x; edit a=2; canaries -> none; publish -> picking 1
         edit a=2 stages 0; publish -> published",
    );
}

#[test]
fn only_a_publisher_skips_stages_and_a_writer_may_abort() {
    check(
        "create a=1 stages 2; ben writer:n: publish no-rollout -> requires publisher on n
         ben writer:n: publish; ben writer:n: advance -> requires publisher on n
         ben publisher:n: advance; ben writer:n: abort -> draft
         notice -> the rollout was aborted at stage 2 of 2: by hand
         ben publisher:n: publish no-rollout -> published",
    );
}

#[test]
fn a_schedule_remembers_that_it_skips_its_stages() {
    check(
        "create a=1 at 50 stages 2; publish no-rollout; audit -> change.no-rollout change.schedule
         clock 50; fire -> published",
    );
}

#[test]
fn only_a_change_with_stages_needs_instances() {
    check(
        "create a=1; publish no-instances -> published; create a=2 stages 1
         publish no-instances -> no instance that would get the change reports, so no stage can pass",
    );
}

#[test]
fn a_step_of_another_stage_or_attempt_is_refused() {
    for step in ["pick y", "pass", "advance", "amend x", "fail"] {
        check(&format!(
            "create a=1 stages 2; publish; pick x; fail; canaries -> x; publish; canaries -> none; notice -> none
             {step} attempt 1:2 -> the change is at stage 1 of the rollout 1:5
             advance; {step} stage 1 -> the change is at stage 2 of the rollout 1:5"
        ));
    }
}

#[test]
fn an_amendment_adds_no_canary_and_never_shortens_the_deadline() {
    check(
        "create a=1 stages 1; publish; pick x y
         amend x z at 500; audit -> change.progress; canaries -> x:left y; deadline -> 500
         amend at 400; deadline -> 500; amend-return x; canaries -> x y; deadline -> 500",
    );
}

#[test]
fn canaries_must_be_in_a_namespace_that_the_change_reaches() {
    check("txn a=0; inherit child n; create a=1 stages 1; publish; pick child/x other/y z; canaries -> x z");
}

#[test]
fn each_step_that_spreads_the_change_repeats_the_checks_of_publishing() {
    for step in ["pick x", "pass", "advance"] {
        let start = "create a=1 stages 2; publish";
        let aborts =
            format!("{step} -> draft; audit -> change.abort; notice -> the rollout was aborted at stage 1 of 2");
        check(&format!("{start}; txn a=2; {aborts}: an entry has changed in the meantime"));
        check(&format!("{start}; policy n 1; {aborts}: it has 0 of the 1 approvals that it needs"));
        check(&format!("{start}; policy n 0 schema; {step} -> Unchecked"));
    }
}

#[test]
fn a_quota_aborts_the_last_stage_without_writing_anything() {
    check(
        "create a=1 b=1 stages 1; publish; pick x; quota 1; pass -> draft; entries -> none
         notice -> the rollout was aborted at stage 1 of 1: it would exceed a quota",
    );
}

#[test]
fn only_one_change_rolls_to_a_namespace_or_its_descendants() {
    check(
        "txn a=0; inherit child n; create a=1 stages 1; publish
         create other/b=1 stages 1; publish -> picking 1
         create b=1 stages 1; publish -> the change #1 is rolling out to the same namespace
         publish no-rollout -> published
         create child/b=1 stages 1; publish -> the change #1 is rolling out to the same namespace
         change 1; abort; change 4; publish -> picking 1",
    );
}

#[test]
fn new_parents_that_join_two_rollouts_abort_the_one_that_goes_on_first() {
    check(
        "txn a=0; create a=1 stages 1; publish; create child/b=1 stages 1; publish; inherit child n
         pick child/x -> draft; change 1; pick child/x -> baking 1",
    );
}

#[test]
fn a_revoked_approval_or_a_restore_ends_a_rollout() {
    check("policy n 1 stages 1; key ben; create a=1; ben key: approve; publish; pick x; revoke ben; state -> draft");
    check(
        "create a=1 stages 1; publish; pick x; restore; state -> draft; pass -> the change is not rolling out
         create b=1 stages 1; publish -> picking 1; abort; change 1; publish -> picking 1",
    );
}
