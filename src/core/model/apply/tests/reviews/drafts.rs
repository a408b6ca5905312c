//! Edits of drafts, and their conflicts with other writes.

use super::script::check;

#[test]
fn each_edit_changes_the_digest() {
    check(
        "create a=1; ben: approve first; edit a=1
         ben: approve first -> OldDigest; publish first -> OldDigest; publish -> published",
    );
}

#[test]
fn a_condition_names_the_last_step() {
    check("create a=1; ben: comment; edit a=2 if-match 1:1 -> PreconditionFailed; edit a=2 if-match 1:2 -> draft");
}

#[test]
fn edits_accumulate_until_somebody_else_reviews_them() {
    check(
        r#"create a=1; edits -> none; edit a=2; comment; edit a=3 b=1
         edits -> a:Set("1", String, None) b:Absent
         ben: comment; edit a=4; edits -> a:Set("3", String, None) b:Hidden
         publish; edits -> none"#,
    );
}

#[test]
fn a_write_of_one_of_its_entries_makes_a_draft_stale_until_it_is_edited() {
    check(
        "txn a=0; create a=1 b=1 c=1; txn a=0 b=0 other=0; publish -> stale a b
         edit a=1 b=1 c=1; publish -> published; entries -> a=1 b=1 c=1 other=0",
    );
}

#[test]
fn the_first_of_two_drafts_of_an_entry_wins() {
    check("create a=1; create a=2; publish; change 1; publish -> stale a; entries -> a=2");
}

#[test]
fn comparisons_hold_at_the_creation_and_at_publishing() {
    check("create b@absent a=1; txn b=0; publish -> stale b; create b@absent a=1 -> CompareFailed");
}

#[test]
fn a_revert_restores_all_entries_or_none() {
    check(
        "txn a=0 b=0; create a=1 del:b c=1 del:d; publish; entries -> a=1 c=1
         txn d=0; revert -> reverted; entries -> a=0 b=0 d=0",
    );
    check("create a=1 b=1; publish; txn b=2; revert -> stale b");
}

#[test]
fn publishing_meets_the_rules_that_were_added_after_the_draft() {
    check("create a=1 b=1; quota 1; publish -> QuotaExceeded");
    check("txn a=0; create del:a; policy n 0 require a; publish -> Violations");
    check("create a=1; policy n 0 schema; publish -> Unchecked");
}

#[test]
fn comments_and_the_open_changes_of_an_author_are_limited() {
    let comments = "comment;".repeat(100);
    check(&format!(r#"create a=1; {comments} comment -> TooMany {{ what: "comments on a change", max: 100 }}"#));
    let drafts = "create a=1;".repeat(200);
    let refusal = r#"TooMany { what: "open changes of one author", max: 200 }"#;
    check(&format!("{drafts} create a=1 -> {refusal}; reject; create a=1; ben: create a=1"));
}
