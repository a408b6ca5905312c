use super::*;
use crate::receiver::Message;

const URL: &str = "http://receiver.test/hook";

impl Run {
    /// Commits a request whose response is lost.
    fn sends(self, plain: Plain, index: u64) -> Run {
        self.writes(plain, at(index), 504, Value::Null)
    }

    fn with_policy(policy: Value) -> Run {
        Run::new().sends(Plain::put("/api/v1/policies/n", policy).asking("force", [true]), 8)
    }

    /// The change request "c" sets the entry, and has the digest "d" from 1:9.
    fn proposes(mut self, publish_at: Option<String>) -> Run {
        let ops = json!([{ "set": { "namespace": "n", "key": "k", "value": "c" } }]);
        self.audited.insert(at(9), vec![json!({ "action": "change.create", "key": "c", "newDigest": "d" })]);
        self.sends(
            Plain::post("/api/v1/changes", Some(json!({ "reason": "r", "ops": ops, "publishAt": publish_at }))),
            9,
        )
    }

    fn steps(self, step: &str, digest: &str, index: u64) -> Run {
        self.sends(Plain::post(format!("/api/v1/changes/c/{step}"), Some(json!({ "digest": digest }))), index)
    }

    fn model(&self) -> Model {
        let logs = Logs::new(Arc::default(), [(GroupId::MAIN, self.log.clone())].into());
        Model::replay(logs, &self.exchanges, &self.audited).map_err(|(_, what)| what).unwrap()
    }

    /// The number of writes of the entry.
    fn version(&self) -> Value {
        self.model().state.latest(&state::Id::Entry(("n".to_owned(), "k".to_owned()))).unwrap()["version"].clone()
    }
}

#[test]
fn a_policy_with_approvals_lets_only_an_override_pass() {
    let run = Run::with_policy(json!({ "approvals": 1 }));
    run.clone().writes(set("c"), at(9), 200, entry("c", 3, at(9))).fails("change-required");
    run.writes(set("c").asking("override", ["why"]), at(9), 200, entry("c", 3, at(9))).holds();
}

#[test]
fn a_write_needs_a_check_against_the_current_schemas_and_must_satisfy_them() {
    let checked = |schema: Value, revision: u64| {
        let mut run = Run::with_policy(json!({ "schemas": { "*": schema } }));
        run = run.writes(set("c"), at(9), 200, entry("c", 3, at(9)));
        let policies = [("n".to_owned(), at(revision))].into();
        run.log.last_mut().unwrap().1.checked = Some(Box::new(Checked { policies, source: None, descendants: None }));
        run
    };
    checked(json!({ "type": "string" }), 8).holds();
    checked(json!({ "type": "string" }), 6).fails("no committed entry");
    checked(json!({ "type": "integer" }), 8).fails("schema-violation");
}

#[test]
fn a_dry_run_shows_a_write_and_changes_nothing() {
    let dry = |version| Run::new().asks(1, set("c").asking("dryRun", [true]), at(7), 200, entry("c", version, at(7)));
    dry(2).fails("version must be 3");
    dry(3).reads(ENTRY, at(7), entry("b", 2, at(7))).holds();
}

#[test]
fn a_change_is_published_once_and_only_with_approvals_of_its_digest() {
    let run = Run::with_policy(json!({ "approvals": 1, "selfApproval": true })).proposes(None);
    assert_eq!(run.clone().steps("approve", "old", 10).steps("publish", "d", 11).version(), 2);
    assert_eq!(run.steps("approve", "d", 10).steps("publish", "d", 11).steps("publish", "d", 12).version(), 3);
    let own = Run::with_policy(json!({ "approvals": 1 })).proposes(None);
    assert_eq!(own.steps("approve", "d", 10).steps("publish", "d", 11).version(), 2);
}

#[test]
fn a_timer_needs_log_time_and_the_clocks() {
    let fired = |index, agreed| {
        let fire = Does::Fire { change: "c".to_owned(), agreed: WallTime(agreed), request: String::new() };
        Run::new().proposes(Some(time(at(20)))).steps("publish", "d", 10).logs(at(index), fire).version()
    };
    assert_eq!([fired(19, 20), fired(20, 19), fired(20, 20), fired(20, 1_000_000)], [2, 2, 3, 2]);
}

#[test]
fn a_hook_gets_each_revision_after_it_has_accepted_the_one_before() {
    let hook = Plain::put("/api/v1/hooks/h", json!({ "url": URL, "actions": ["config.*"] }));
    let run = Run::new().sends(hook, 8).sends(set("c"), 9).sends(set("d"), 10);
    let judge = |messages: &[(u64, &str, bool)]| {
        let mut model = run.model();
        let messages = Vec::from_iter(messages.iter().zip(0..).map(|(&(index, id, is_accepted), task)| {
            let applied = &Applied::default();
            let audit = audit::Audit { state: &model.state, logs: &model.logs, version: None, own_floor: 0, applied };
            let mut event = audit.event(model.state.changes.iter().position(|it| it.stamp.at == at(index)).unwrap());
            (event["oldValue"], event["newValue"]) = (Value::Null, Value::Null);
            let data = json!({ "revision": at(index).to_string(), "events": [event] });
            let body = json!({ "type": "config.set", "timestamp": time(at(index)), "data": data });
            let mut message = Message { task, url: URL.to_owned(), id: id.to_owned(), body, ..Message::default() };
            for (name, value) in [("content-type", "application/json"), ("webhook-timestamp", "1")] {
                message.headers.insert(name, value.parse().unwrap());
            }
            Message { method: axum::http::Method::POST, at: Duration::from_secs(3_600), is_accepted, ..message }
        }));
        model.judge_messages(&messages, &run.exchanges)
    };
    judge(&[(9, "a", false), (9, "a", true), (10, "b", true), (9, "a", true)]).unwrap();
    for (messages, why) in [
        (&[(9, "a", false), (10, "b", true), (9, "a", true)][..], "arrives before 1:9"),
        (&[(9, "a", true)], "never gets 1:10"),
        (&[(9, "a", true), (9, "b", true)], "webhook-id"),
        (&[(7, "a", true)], "from before the hook"),
    ] {
        assert!(judge(messages).unwrap_err().contains(why), "{:?}", judge(messages));
    }
}
