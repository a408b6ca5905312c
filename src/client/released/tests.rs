use serde_json::{Value, json};

use super::*;
use crate::client::tests::round_trip;

fn change() -> Value {
    json!({"id": "1", "state": "draft", "reason": "r", "digest": "d", "author": "me", "createdAt": "t",
        "updatedAt": "t", "revision": "1:7", "compare": [], "approvals": [], "approvalsNeeded": 1, "stale": false,
        "comments": [], "approvalsMissing": [{"namespace": "n", "count": 1}],
        "diff": [{"namespace": "n", "key": "k", "stale": false, "erased": ["base"]}]})
}

/// Asserts that both types write the same members in the same order.
fn assert_same_text<Old: Serialize + DeserializeOwned, New: Serialize + DeserializeOwned>(json: &Value) {
    let old = serde_json::to_string(&recast::<Old>(json)).unwrap();
    assert_eq!(old, serde_json::to_string(&recast::<New>(json)).unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_policy_keeps_all_its_parts() {
    let policy = json!({"prefix": "n", "approvals": 0, "selfApproval": false, "schemas": {}, "updatedAt": "t",
        "updatedBy": "me", "revision": "1:7", "checkFormats": true, "required": ["k"], "warnings": ["w"]});
    let new = Extended::new(SetPolicyRequest::default(), PolicyExtras { rollout: Some(None), ..Default::default() });
    let (sent, result) = round_trip(&policy, async |client| client.replace_policy("n", &new, None, false).await).await;
    assert_eq!(sent, format!("PUT /api/v1/policies/n {}", serde_json::to_string(&new).unwrap()));
    assert_eq!(result, policy);
    assert_same_text::<Extended<Extended<Policy, PolicyExtras>, Warnings>, latest::Policy>(&policy);

    let check = json!({"violations": [], "hasMore": true, "warnings": ["w"]});
    let (_, result) = round_trip(&check, async |client| client.examine_policy("n").await).await;
    assert_eq!(result, check);
}

#[tokio::test(start_paused = true)]
async fn a_hook_keeps_all_its_parts() {
    let hook = json!({"name": "h", "url": "u", "actions": [], "format": "json", "values": false, "paused": false,
        "position": "1:7", "responses": [], "updatedAt": "t", "updatedBy": "me", "revision": "1:7", "effective": true});
    let new = Extended::new(SetHookRequest::default(), HookExtras { effective: Some(true), ..HookExtras::default() });
    let (sent, result) = round_trip(&hook, async |client| client.replace_hook("h", &new).await).await;
    assert_eq!(sent, format!("PUT /api/v1/hooks/h {}", serde_json::to_string(&new).unwrap()));
    assert_eq!(result, hook);
    assert_same_text::<Extended<Hook, HookExtras>, latest::Hook>(&hook);
}

#[tokio::test(start_paused = true)]
async fn each_step_reaches_its_endpoint() {
    for (step, expected) in [
        (ChangeStep::Edit(DraftRequest::default()), r#"PUT /api/v1/changes/1 {"reason":"","rollout":null}"#),
        (ChangeStep::Approve("d".into()), r#"POST /api/v1/changes/1/approve {"digest":"d"}"#),
        (ChangeStep::Publish("d".into()), r#"POST /api/v1/changes/1/publish {"digest":"d"}"#),
        (ChangeStep::Confirm, "POST /api/v1/changes/1/confirm "),
        (ChangeStep::Revert, "POST /api/v1/changes/1/revert "),
        (ChangeStep::Reject, "POST /api/v1/changes/1/reject "),
        (ChangeStep::Comment("c".into()), r#"POST /api/v1/changes/1/comments {"text":"c"}"#),
    ] {
        let review = async |client: Client| client.with_rollout(None).review_in_detail("1", step).await;
        assert_eq!(round_trip(&change(), review).await, (expected.to_owned(), change()));
    }
}

#[test]
fn the_members_of_a_change_keep_their_order() {
    let mut change = change();
    assert_same_text::<ChangeDetails, latest::ChangeRequest>(&change);
    change["diff"][0]["erased"] = json!([]);
    assert_same_text::<ChangeDetails, latest::ChangeRequest>(&change);
}
