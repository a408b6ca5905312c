//! Each step in each state. A column is the state before, and a cell is the state after the step, or its refusal.

use super::script::check;

/// `-` is a conflict with the state. `None` means that the command is ignored.
const REVIEW_STEPS: &str = "
             | draft     | scheduled | picking 1 | baking 1 | unconfirmed | published | reverted | rejected
    edit a=2 | draft     | draft     | draft     | draft    | -           | -         | -        | -
    approve  | draft     | -         | -         | -        | -           | -         | -        | -
    publish  | published | -         | -         | -        | -           | -         | -        | -
    confirm  | -         | -         | -         | -        | published   | -         | -        | -
    revert   | -         | -         | -         | -        | reverted    | reverted  | -        | -
    reject   | rejected  | rejected  | rejected  | rejected | -           | -         | -        | -
    comment  | draft     | scheduled | picking 1 | baking 1 | unconfirmed | published | reverted | rejected
    fire     | None      | published | None      | None     | reverted    | None      | None     | None
    give-up  | None      | draft     | None      | None     | published   | None      | None     | None
";

/// `-` means that the change is not rolling, and `late` that the stage already has its canaries.
const ROLLOUT_STEPS: &str = "
            | draft | scheduled | picking 1 | baking 1  | baking 2  | unconfirmed | published | reverted | rejected
    pick y  | -     | -         | baking 1  | late      | late      | -           | -         | -        | -
    pass    | -     | -         | picking 2 | picking 2 | published | -           | -         | -        | -
    pass y  | -     | -         | baking 2  | baking 2  | published | -           | -         | -        | -
    advance | -     | -         | picking 2 | picking 2 | published | -           | -         | -        | -
    amend x | -     | -         | picking 1 | baking 1  | baking 2  | -           | -         | -        | -
    abort   | -     | -         | draft     | draft     | draft     | -           | -         | -        | -
    fail    | -     | -         | draft     | draft     | draft     | -           | -         | -        | -
";

/// The script that leads to a state. Its timers are due at 50.
fn script_for(state: &str) -> &'static str {
    match state {
        "draft" => "create a=1",
        "scheduled" => "create a=1 at 50; publish",
        "picking 1" => "create a=1 stages 2; publish",
        "baking 1" => "create a=1 stages 2; publish; pick x",
        "baking 2" => "create a=1 stages 2; publish; pass x",
        "unconfirmed" => "create a=1 within 40; publish",
        "published" => "create a=1; publish",
        "reverted" => "create a=1; publish; revert",
        "rejected" => "create a=1; reject",
        other => panic!("unknown state {other}"),
    }
}

fn check_table(table: &str, conflict: &str) {
    let mut rows = table.lines().skip(1).map(|line| Vec::from_iter(line.split('|').map(str::trim)));
    let states = rows.next().unwrap();
    for row in rows {
        assert_eq!(row.len(), states.len());
        let step = row[0];
        for (state, expected) in states.iter().zip(&row).skip(1) {
            let mut scene = check(&format!("txn a=0; {} -> {state}; clock 50", script_for(state)));
            let found = match scene.step(&format!("ben: {step}")) {
                Err(refusal) if refusal.starts_with(conflict) => "-".to_owned(),
                Err(refusal) if refusal.starts_with("the change is at stage") => "late".to_owned(),
                Ok(result) | Err(result) => result,
            };
            assert_eq!(found, *expected, "`{step}` in the state {state}");
            let is_written = matches!(scene.step("state").unwrap().as_str(), "unconfirmed" | "published");
            let entries = scene.step("entries").unwrap();
            assert_eq!(entries, if is_written { "a=1" } else { "a=0" }, "`{step}` in the state {state}");
        }
    }
}

#[test]
fn each_step_of_a_review_in_each_state() {
    check_table(REVIEW_STEPS, "Conflict(");
}

#[test]
fn each_step_of_a_rollout_in_each_state() {
    check_table(ROLLOUT_STEPS, "the change is not rolling out");
}
