//! Filters of the audit log.

use serde_json::{Value, json};

use crate::groups::run;
use crate::support::Cluster;
use crate::user::{User, refused, set, text};

fn events(user: &User<'_>, query: &str) -> Vec<Value> {
    let (mut all, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = user.get(&format!("audit?consistency=linearizable&{query}{cursor}"));
        all.extend(page["items"].as_array().unwrap().clone());
        let Some(next) = page["pagination"]["nextCursor"].as_str() else { return all };
        cursor = format!("&cursor={next}");
    }
}

#[test]
fn filtered_pages_have_exactly_the_matching_events_also_across_a_split() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let robot = User::with(&cluster, json!({ "name": "robot", "grants": [{ "role": "writer" }] }));
    run(&cluster, "policy set locked --approvals 1");
    for command in ["set locked k v --override hurry", "group split far"] {
        run(&cluster, command);
        for (n, user) in [&admin, &robot, &admin].into_iter().cycle().take(12).enumerate() {
            let ops = Vec::from_iter((0..=n).map(|key| set(["near", "far"][n % 2], &format!("Key{key}"), "v")));
            user.send("POST txn", json!({ "ops": ops })).expect(200);
        }
        let all = events(&admin, "limit=1000");
        let check = |query: &str, matches: &dyn Fn(&Value) -> bool| {
            let wanted = Vec::from_iter(all.iter().filter(|it| matches(it)).cloned());
            assert!(!wanted.is_empty(), "{query}");
            for limit in [3, 50] {
                assert_eq!(events(&admin, &format!("limit={limit}&{query}")), wanted, "{query}");
            }
        };
        check("actor=ROB&key=key7", &|it| it["actor"] == "robot" && it["key"] == "Key7");
        check("action=namespace", &|it| it["action"] == "namespace.set");
        check("action=config.set&override=true", &|it| it["action"] == "config.set" && it["override"] == "hurry");
        let [until, since] = [30, 70].map(|n| text(&all[n]["timestamp"]));
        check(&format!("since={since}&until={until}"), &|it| (since..=until).contains(&text(&it["timestamp"])));
        assert!(events(&admin, "limit=1&until=2000-01-01T00:00:00+01:00").is_empty());
    }
    let page = admin.get("audit?limit=1&actor=robot");
    for other in ["limit=1", "actor=admin"] {
        let path = format!("GET audit?{other}&cursor={}", text(&page["pagination"]["nextCursor"]));
        refused(admin.ask(&path), 400, "invalid-cursor");
    }
    refused(admin.ask("GET audit?since=yesterday"), 400, "invalid-request");
}
