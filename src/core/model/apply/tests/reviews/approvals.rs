//! Which approvals count, and who may take a step.

use super::script::check;

#[test]
fn each_principal_counts_once_and_no_writer_of_the_draft_counts() {
    check(
        "policy n 2; create a=1; approve -> OwnChange; publish -> has 0 of 2
         ben: approve; ben: approve; publish -> has 1 of 2
         cy: edit a=2; approvals -> none; cy: approve -> OwnChange; approve -> OwnChange
         ben: approve; di: approve; publish -> published; entries -> a=2",
    );
}

#[test]
fn the_policy_at_the_time_of_publishing_decides() {
    check(
        "policy n 1 self; create a=1; approve
         policy n 1; publish -> has 0 of 1
         policy n 1 self; publish -> published",
    );
}

#[test]
fn an_approval_counts_only_where_its_principal_is_a_publisher() {
    check(
        "policy n 1; policy m 1; create a=1 m/b=1 free/c=1
         ben reader publisher:free: approve -> requires publisher on m
         ben reader publisher:n: approve; publish -> has 0 of 1
         cy reader publisher:m: approve; publish -> published",
    );
}

#[test]
fn below_level_4_an_approval_needs_the_role_on_all_namespaces() {
    check(
        "level 3; policy n 1; create a=1 m/b=1
         ben reader publisher:n: approve -> requires publisher on m
         ben publisher: approve; publish -> published",
    );
}

#[test]
fn a_writer_may_reject_only_its_own_change() {
    check("create a=1; ben writer:n: reject -> requires publisher on n; ann writer:n: reject -> rejected");
}

#[test]
fn a_step_needs_rights_on_all_namespaces_of_the_change() {
    check(
        "create a=1 m/b=1; ben admin:n: comment -> Absent
         ben reader admin:n: publish -> requires writer on m
         ben writer: publish -> published",
    );
}

#[test]
fn revoking_a_key_voids_its_approvals_of_pending_changes() {
    check(
        "policy n 1; key ben; key cy; create a=1 at 50; ben key: approve; cy key: approve; publish
         revoke ben; approvals -> cy; state -> scheduled; alarms -> none
         revoke cy; approvals -> none; state -> draft; alarms -> #1
         notice -> not published: it lacks an approval, because the key of cy was revoked",
    );
    check("policy n 1; key ben; create a=1; ben key: approve; publish; revoke ben; approvals -> ben");
}

#[test]
fn an_approval_without_a_key_survives_a_revocation_unless_it_is_from_before_level_4() {
    check("key ben; create a=1; ben publisher: approve; revoke ben; approvals -> ben");
    check("level 3; key ben; create a=1; ben publisher: approve; level 4; revoke ben; approvals -> none");
}

#[test]
fn a_revert_needs_the_same_approvals_and_no_stages() {
    check(
        "txn a=0; create a=1; publish; policy n 1 stages 2
         revert -> draft; entries -> a=1; publish -> has 0 of 1
         ben: approve; publish -> published; entries -> a=0
         change 1; state -> reverted",
    );
}

#[test]
fn an_edited_revert_is_an_ordinary_change() {
    check(
        "create a=1; publish; policy n 1 stages 1; revert; edit a=2; ben: approve
         publish -> picking 1; advance -> published; change 1; state -> published",
    );
}

#[test]
fn a_revert_needs_no_approval_before_the_confirmation_or_with_the_override_of_an_admin() {
    check("create a=1 within 40; publish; policy n 1; revert -> reverted");
    check(
        "create a=1; publish; policy n 1
         ben publisher:n: revert override -> requires admin on n
         ben admin:n: revert override -> reverted",
    );
}

#[test]
fn a_withdrawal_ends_a_schedule_only_if_that_needs_the_approval() {
    check(
        "policy n 1; create a=1 at 50; ben: approve; cy: approve; publish
         ben: withdraw -> scheduled; approvals -> cy
         cy: withdraw -> draft; publish -> has 0 of 1
         notice -> not published: cy has withdrawn an approval that it needs",
    );
}

#[test]
fn the_publisher_of_one_namespace_can_withdraw() {
    check(
        "policy n 1; create a=1 m/b=1; ben reader publisher:n: approve
         ben reader publisher:n: withdraw -> draft; approvals -> none",
    );
}

#[test]
fn a_withdrawal_aborts_a_rollout_that_needs_the_approval() {
    check(
        "policy n 1 stages 1; create a=1; ben: approve; publish -> picking 1; ben: withdraw -> draft
         notice -> the rollout was aborted at stage 1 of 1: ben has withdrawn an approval that it needs",
    );
}
