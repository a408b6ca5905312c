//! A source of Spring cannot be written while it is less protected than a profile which it reaches.

use super::script::check;

#[test]
fn each_source_needs_the_protection_of_the_profile() {
    check(
        "raise 7; policy n/prod 2
         txn a=1 -> weaker than n/prod; txn del:a -> weaker than n/prod; txn n/default/a=1 -> weaker than n/prod
         txn application/a=1 -> weaker than n/prod; txn application/prod/a=1 -> weaker than n/prod
         txn n/dev/a=1; txn application/dev/a=1; txn m/a=1
         policy n 1; create a=1; ben: approve; cy: approve; publish -> weaker than n/prod
         policy n 2; publish -> published",
    );
}

#[test]
fn required_stages_and_approvals_of_others_count_too() {
    check(
        "raise 7; policy n/prod 0 stages 1; txn a=1
         policy n/prod 0 stages 1 binding; txn a=2 -> weaker than n/prod
         policy m/prod 1; policy m 1 self; create m/a=1; approve; publish -> weaker than m/prod",
    );
}

#[test]
fn rollbacks_reverts_parents_and_bases_are_refused() {
    check(
        "raise 7; txn a=1; txn base/b=1; txn other/c=1; inherit base other; inherit n base; create a=2; publish
         policy n/prod 1
         rollback a 1:2 -> weaker than n/prod; revert -> weaker than n/prod
         txn base/b=2 -> weaker than n/prod; txn other/c=2 -> weaker than n/prod
         inherit n other -> weaker than n/prod
         policy other 1; create other/c=2; ben: approve; publish -> published",
    );
}

#[test]
fn timers_and_the_revert_of_an_unconfirmed_change_go_on() {
    check(
        "raise 7; create a=1 at 20 within 10; publish; create b=1 within 60; publish; policy n/prod 1
         revert -> reverted
         change 1; clock 20; fire -> unconfirmed; clock 30; fire -> reverted",
    );
}

#[test]
fn only_an_admin_of_the_policy_overrides_it_or_turns_it_off() {
    check(
        "raise 7; policy n/prod 1
         ben writer:n: txn a=1 override -> weaker than n/prod
         ben admin:application: txn application/a=1 override -> weaker than a hidden policy
         ben writer:n admin:n/prod: txn a=1 override
         policy n/prod 1 no-spring; txn a=2; policy n/prod 2; txn a=3
         policy n/live 1; txn a=4 -> weaker than n/live",
    );
}

#[test]
fn the_rule_begins_with_level_7_and_covers_older_policies() {
    check("raise 6; policy n/prod 1; txn a=1; raise 7; txn a=2 -> weaker than n/prod; entries -> a=1");
}
