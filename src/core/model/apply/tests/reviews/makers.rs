//! The admin of the team `p/t` cannot satisfy the policy of `p` with the keys that it makes.

use super::script::check;

/// `ann`, an admin on everything, has made the keys of the team's admin `tom`, and of the reviewers `ben` and `cy`.
const TEAM: &str = "raise 7; policy p 2; key tom admin:p/t; key ben publisher:p/t; key cy publisher:p/t";

#[test]
fn keys_that_the_author_has_made_do_not_approve() {
    check(&format!(
        "{TEAM}; tom key: key new publisher:p/t; tom key: key deputy admin:p/t; deputy key: key deep publisher:p/t
         tom key: create p/t/a=1
         new key: approve -> tom is behind a writer; deep key: approve -> tom is behind a writer
         ben key: approve; cy key: approve; tom key: publish -> published"
    ));
}

#[test]
fn an_admin_does_not_approve_what_its_key_has_written_or_edited() {
    check(&format!(
        "{TEAM}; tom key: key one publisher:p/t; tom key: key two publisher:p/t
         one key: create p/t/a=1; tom key: approve -> tom is behind a writer; two key: approve -> tom is behind a writer
         ben key: create p/t/b=1; one key: edit p/t/b=2; tom key: approve -> tom is behind a writer"
    ));
}

#[test]
fn the_keys_of_one_admin_count_once_for_the_change_of_another() {
    check(&format!(
        "{TEAM}; tom key: key one publisher:p/t; tom key: key two publisher:p/t; ben key: create p/t/a=1
         one key: approve; one key: approve
         two key: approve -> tom is behind an approval; tom key: approve -> tom is behind an approval
         one key: withdraw; tom key: approve; publish -> has 1 of 2; cy key: approve; publish -> published"
    ));
}

#[test]
fn a_rotation_binds_a_key_until_its_strings_are_replaced() {
    check(&format!(
        "{TEAM}; tom key: create p/t/a=1; cy key: approve; tom key: rotate cy; tom key: rotate ben within 60
         ben key: approve -> tom is behind a writer
         rotate ben within 60; ben key: approve -> tom is behind a writer
         rotate ben; ben key: approve; publish -> published"
    ));
}

#[test]
fn an_admin_cannot_shake_off_its_maker_or_take_the_name_of_a_reviewer() {
    check(&format!(
        "{TEAM}; tom key: create p/t/a=1; tom key: key deputy admin:p/t; deputy key: rotate deputy
         deputy key: approve -> tom is behind a writer
         tom key: revoke ben; tom key: key ben publisher:p/t; ben key: approve -> tom is behind a writer"
    ));
}

#[test]
fn an_admin_of_the_policy_is_not_affected() {
    check(&format!(
        "{TEAM}; create p/t/a=1; ben key: approve; cy key: approve; publish -> published
         policy p 1; policy p/t 2; tom key: key one publisher:p/t; tom key: key two publisher:p/t
         tom key: create p/t/b=1; one key: approve; two key: approve; publish -> has 0 of 1
         ben key: approve; publish -> published"
    ));
}

#[test]
fn a_later_policy_counts_by_makers_too() {
    check(
        "raise 7; key tom admin:p/t; tom key: key new publisher:p/t; tom key: create p/t/a=1; new key: approve
         policy p 1; publish -> has 0 of 1
         policy p 2 self; tom key: approve -> tom is behind an approval; publish -> has 1 of 2",
    );
}

#[test]
fn the_rule_begins_with_level_7_and_covers_older_keys_and_drafts() {
    check(
        "raise 6; policy p 1; key tom admin:p/t; tom key: key deputy admin:p/t; deputy key: key old publisher:p/t
         tom key: create p/t/a=1; old key: approve; publish -> published
         tom key: create p/t/b=1; raise 7; old key: approve -> tom is behind a writer
         tom key: create p/t/c=1; revoke tom; deputy key: approve -> tom is behind a writer",
    );
}
