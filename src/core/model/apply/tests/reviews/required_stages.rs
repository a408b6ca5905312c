//! What a policy with required stages refuses, and the repairs that it allows.

use super::script::check;

/// The entry `a` has had the values 1, 2 and 3, at the revisions 1:1 to 1:3.
#[track_caller]
fn check_bound(script: &str) {
    check(&format!("level 5; txn a=1; txn a=2; txn a=3; policy n 0 stages 1 binding; {script}"));
}

#[test]
fn a_direct_write_needs_the_override_of_an_admin() {
    for write in ["txn a=2", "txn del:a", "txn other/b=1 b=1", "rollback a 1:1"] {
        check_bound(&format!(
            "{write} -> n refuses DirectWrite; ben publisher: {write} override -> requires admin on n; {write} override"
        ));
    }
    check_bound("txn other/b=1; policy n 0; txn a=4 -> n refuses DirectWrite");
}

#[test]
fn a_parent_must_require_at_least_the_stages_of_its_children() {
    let conflict = "n would require stages, and the stages of its parent base";
    check_bound(&format!(
        "txn base/b=1; policy base 0 stages 1; inherit n base override -> {conflict} are not required
         policy base 0 binding; inherit n base -> n refuses Parents; inherit n base override
         policy n 0 stages 2 -> {conflict} take less time
         txn base/b=2 override; audit -> config.set policy.override"
    ));
}

#[test]
fn a_change_gets_the_stages_of_all_its_policies_and_cannot_name_its_own() {
    check_bound(
        "create a=4 stages 1 -> n refuses OwnPlan; create other/b=1 stages 1; edit a=4 stages 1 -> n refuses OwnPlan
         policy z 0 stages 2 binding; edit a=4 z/b=1; publish; pass -> picking 2; pass -> published",
    );
}

#[test]
fn a_new_policy_binds_drafts_schedules_and_rollouts_from_before() {
    let bind = "policy n 0 stages 2 binding";
    check(&format!("level 5; create a=1 stages 1; {bind}; publish; pass -> picking 2"));
    check(&format!("level 5; create a=1 at 50 stages 1; publish no-rollout; {bind}; clock 50; fire -> picking 1"));
    check(&format!("level 5; create a=1 stages 1; publish; {bind}; pass -> draft; entries -> none"));
    check(&format!("level 5; create a=1 stages 2; publish; {bind}; pass; pass -> published"));
}

#[test]
fn skipping_the_stages_needs_an_override_unless_no_instance_can_be_a_canary() {
    check_bound(
        "create a=4; publish no-rollout -> n refuses NoRollout
         ben publisher: publish no-rollout override -> requires admin on n
         ben writer: publish no-evidence -> requires publisher on n
         ben publisher: publish no-evidence; audit -> config.set change.no-rollout change.publish
         create a=5 at 50; publish no-evidence -> n refuses NoRollout
         publish no-rollout override; clock 50; fire -> published",
    );
}

#[test]
fn a_stage_is_advanced_before_its_time_only_with_an_override() {
    check_bound(
        "create a=4; publish; clock 100; advance -> n refuses EarlyAdvance
         pick x; clock 159; advance -> n refuses EarlyAdvance; clock 160; ben publisher: advance -> published
         create a=5; publish; ben publisher: advance override -> requires admin on n; advance override -> published",
    );
}

#[test]
fn a_writer_takes_back_the_latest_write_unless_that_was_a_revert() {
    let no_way_back = "entries -> a=2; rollback a 1:3 -> n refuses DirectWrite; create a=3
                       publish no-rollout -> n refuses NoRollout";
    check_bound(&format!("ben writer: rollback a 1:2; {no_way_back}"));
    check_bound(&format!("create a=2; ben writer: publish no-rollout -> published; {no_way_back}"));
    check_bound("create a=4; publish; pass; ben writer: revert -> reverted; rollback a 1:7 -> n refuses DirectWrite");
    check_bound("create a=2; publish no-rollout; revert -> draft; publish -> picking 1");
    check_bound("txn b=1 override; create a=2 del:b; ben writer: publish no-rollout -> published");
    for since in ["clock 90000", "policy n 0 stages 2 binding"] {
        check_bound(&format!(
            "txn b=1 override; {since}; create a=2 del:b; ben writer: publish no-rollout -> requires publisher on n
             ben publisher: publish no-rollout -> published"
        ));
    }
    for more in ["a=1", "del:a", "a=2 b=1"] {
        check_bound(&format!("create {more}; publish no-rollout -> n refuses NoRollout"));
    }
}

#[test]
fn an_old_value_that_has_passed_its_stages_again_can_be_repaired() {
    check_bound("rollback a 1:2; create a=3; publish -> picking 1; pass; revert -> reverted; entries -> a=2");
}

#[test]
fn the_draft_of_a_revert_needs_its_approvals_and_is_a_repair_until_it_is_edited() {
    let drafted = "create b=1; publish; pass; policy n 1; revert -> draft";
    check_bound(&format!("{drafted}; ben: approve; publish -> published; revert; ben: approve; publish -> picking 1"));
    check_bound(&format!("{drafted}; txn b=2 override; edit del:b; ben: approve; publish -> picking 1"));
}

#[test]
fn an_attempt_keeps_the_larger_number_of_outcomes_of_draft_and_policy() {
    check_bound(
        "policy n 0 outcomes 20; create a=4 outcomes 5; publish; policy n 0 outcomes 0; pick x; min-outcomes -> 20
         edit a=5; publish; min-outcomes -> 5; edit a=5 outcomes 0; publish; min-outcomes -> 0",
    );
}
