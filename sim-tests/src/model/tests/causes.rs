use super::*;
use crate::tokens::{FAR_AHEAD, LOGIN, header, token};

impl Run {
    /// The story of the last request, each line with its heading and its request.
    fn story(&self, report: &str) -> String {
        let of = |group| (group, self.log.iter().filter(|(id, _)| id.group() == group).cloned().collect());
        let logs = Logs::new(Arc::new(self.registry.clone()), self.registry.ids().map(of).collect());
        let model = Model::replay(logs, &self.exchanges, &self.audited).map_err(|(_, what)| what).unwrap();
        let own = self.exchanges.last().unwrap();
        let mut story = String::new();
        for (heading, causes) in model.story(&own.request, Some(own), &self.exchanges, own.ended(), report) {
            for cause in causes {
                story.extend(cause.line.map(|line| format!("{heading}: {line} ({})\n", cause.request)));
            }
        }
        story
    }

    /// The story of the last request must have this text once.
    #[track_caller]
    fn tells(&self, text: &str) {
        let story = self.story("");
        assert_eq!(story.matches(text).count(), 1, "{story}");
    }

    /// Commits a request whose response is lost.
    fn performs(self, plain: Plain, index: u64) -> Run {
        self.writes(plain, at(index), 504, Value::Null)
    }
}

#[test]
fn the_causes_of_a_read_are_the_earlier_writes_of_its_entry() {
    let mut run = Run::new().reads(ENTRY, at(7), Value::Null);
    // The time zero stands for a write that no client has asked for.
    run.exchanges[0].began = Duration::from_millis(1);
    let story = run.story("");
    let writes = "the writes that it depends on";
    assert_eq!(
        story,
        format!("{writes}: 1:5 config.set n/-/k = \"a\" (r0)\n{writes}: 1:7 config.set n/-/k = \"b\" (r1)\n")
    );
    assert_eq!(Run::new().reads("/api/v1/config/other/k", at(7), Value::Null).story(""), "");
}

#[test]
fn a_revert_has_its_change_request_and_the_quota_of_its_entries_whatever_else_was_written() {
    let ops = json!([{ "delete": { "namespace": "n", "key": "k" } }]);
    let mut run = Run::new().performs(Plain::post("/api/v1/changes", Some(json!({ "reason": "r", "ops": ops }))), 8);
    run.audited.insert(at(8), vec![json!({ "action": "change.create", "key": "c", "newDigest": "d" })]);
    run = run.performs(Plain::post("/api/v1/changes/c/publish", Some(json!({ "digest": "d" }))), 9);
    run = run.performs(Plain::put("/api/v1/quotas/n", json!({ "maxBytes": 0 })), 10);
    for index in 11..30 {
        run = run.performs(Plain::put(format!("/api/v1/quotas/other{index}"), json!({ "maxBytes": 9 })), index);
    }
    run = run.performs(Plain::post("/api/v1/changes/c/revert", None), 30);
    run.tells("the rules in force: 1:10 quota.set n: maxBytes 0; in use before the request: entries 0, bytes 0 (r4)");
    run.tells("quota.set");
    run.tells("the rules in force: 1:9 change.publish c: published, with 0 approvals, for n/-/k (r3)");
}

#[test]
fn a_write_has_its_descendants_and_their_policies_and_a_read_its_parents() {
    let mut run = Run::new().performs(Plain::put("/api/v1/namespaces/heir", json!({ "parents": ["n"] })), 8);
    run.audited.insert(at(8), vec![json!({ "action": "namespace.set" })]);
    let policy = json!({ "approvals": 0, "required": ["k"] });
    let run = run.performs(Plain::put("/api/v1/policies/heir", policy).asking("force", [true]), 9);
    let parents = "the rules in force: 1:8 namespace.set heir, parents [] -> [n] (r2)";
    run.clone().reads("/api/v1/config/heir/k?effective=true", at(9), Value::Null).tells(parents);
    let run = run.performs(set("c"), 10);
    run.tells(parents);
    run.tells("the rules in force: 1:9 policy.set heir: approvals 0");
    run.tells("it covers a descendant");
}

#[test]
fn a_request_has_the_grants_and_the_end_of_its_api_key() {
    let create =
        Plain::post("/api/v1/keys", Some(json!({ "name": "ci", "grants": [{ "role": "reader", "prefix": "n" }] })));
    let run =
        Run::new().writes(create, at(8), 201, json!({ "secret": "s" })).performs(Plain::delete("/api/v1/keys/ci"), 9);
    let get = |secret| run.clone().asks(2, Plain::get(ENTRY).with_key(secret, false), at(9), 200, Value::Null);
    get("s").tells("1:8 key.create ci: reader on n: the API key of the request (r2)");
    get("s").tells("1:9 key.revoke ci, which ends the secret of the request (r3)");
    get("other").tells("no API key has had it");
}

#[test]
fn a_request_with_a_token_has_its_grants() {
    let claims =
        json!({ "iss": LOGIN.url, "aud": LOGIN.audience, "sub": "ada", "exp": FAR_AHEAD, "groups": ["a-writers"] });
    let get = Plain::get(ENTRY).with_key(&token(&header(0), 0, &claims), false);
    let run = Run::new().asks(2, get, at(7), 200, Value::Null);
    run.tells("the rules in force: the token of the request: oidc:ada, whose grants are: writer on a");
}

#[test]
fn a_read_of_the_past_has_the_floor_and_a_moved_namespace_its_split() {
    let trimmed = Run::new().logs(at(8), Does::Trim(6)).logs(at(9), Does::Trim(7));
    trimmed
        .reads(&format!("{ENTRY}?at=1:5"), at(8), Value::Null)
        .tells("1:8 removes the history of group 0 before index 6");
    Run::split().reads(ENTRY, at(11), Value::Null).tells("1:10 group.split 1: from here on, group 1 has [n]");
    let take = crate::model::Take { prefixes: vec!["n".to_owned()], ..Default::default() };
    let splitting = Run::new().logs(at(8), Does::Prepare { take, request: String::new() });
    splitting.performs(set("c"), 9).tells("1:8 asks for a split of [n]");
}

#[test]
fn a_repeat_has_the_first_request_with_its_idempotency_key() {
    let once = |value| set(value).with("idempotency-key", "once");
    let run = Run::new().performs(once("c"), 8).performs(once("d"), 9);
    run.tells(
        "the same idempotency key with another content, in the log at 1:8: /api/v1/config/n/k -> 504 at 1:8 (r2)",
    );
}

#[test]
fn a_write_has_its_rival_on_another_node() {
    let mut run = Run::new().asks(2, set("c"), at(7), 503, Value::Null).performs(set("c"), 8);
    assert!(!run.story("").contains("the same write"));
    run.exchanges[3].began = run.exchanges[2].began;
    run.tells("the same write at the same time: /api/v1/config/n/k -> 503 at 1:7 (r2)");
}

#[test]
fn a_read_has_the_requests_that_share_its_body_its_cursor_or_its_wait() {
    let page = json!({ "items": [1], "pagination": { "nextCursor": "c" } });
    let first = Run::new().reads("/api/v1/config/n?prefix=k", at(7), page.clone());
    first.clone().reads("/api/v1/config/n", at(7), page).tells("the same content: /api/v1/config/n?prefix=k -> 200");
    first.reads("/api/v1/config/n?cursor=c", at(7), Value::Null).tells("the page with its cursor");

    let linearizable = |key| format!("/api/v1/config/n/{key}?consistency=linearizable");
    let mut run =
        Run::new().reads(&linearizable("a"), at(7), Value::Null).reads(&linearizable("b"), at(6), Value::Null);
    assert!(!run.story("").contains("read index"));
    assert!(run.story("it must include 1:7, which a node has shown before").contains("1:7 was shown before"));
    run.exchanges[3].began = run.exchanges[2].began;
    run.tells("waiting for a read index on this node too: /api/v1/config/n/a");
}
