//! Requests that would expand to too much. `scripts/memory` measures the largest ones.

use serde_json::json;

use super::{ADMIN, JSON, Rest};

#[test]
fn a_body_of_too_many_values_is_not_parsed() {
    let body = format!(r#"{{"schemas":{{"k":[{}1]}}}}"#, "1,".repeat(600_000));
    let seen = Rest::node(1).send("PUT /api/v1/policies/app", &[ADMIN, JSON], body);
    assert!(seen.line().contains("more than 600000 names and values"), "{}", seen.line());
}

#[test]
fn a_plan_counts_the_prefix_of_each_key() {
    let file = json!({ "format": "env", "prefix": "p".repeat(500), "text": "a=\n".repeat(40_000) });
    let body = json!({ "namespace": "app", "file": file }).to_string();
    assert_eq!(Rest::node(1).send("POST /api/v1/plans", &[ADMIN, JSON], body).status, 413);
}
