//! Writes to the sources of Spring that are less protected than a profile.

use serde_json::json;

use crate::groups::run;
use crate::support::{ADMIN, Cluster, SuchThat, wait_for};
use crate::user::{User, draft, refused, set};

#[test]
fn a_weak_source_is_refused_from_any_group_until_its_team_allows_it() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let write = |namespace: &str| admin.send(&format!("PUT config/{namespace}/-/limit"), json!({ "value": "9" }));
    cluster.set("shop", "stored", "1");
    cluster.set("base", "stored", "2");
    admin.send("PUT namespaces/shop", json!({ "parents": ["base"] })).expect(200);
    run(&cluster, "group split shop/prod");
    run(&cluster, "group split application");
    admin.says("policy set shop/prod --approvals 1", 0, "");

    for source in ["shop", "base", "application", "application/prod"] {
        assert_eq!(refused(write(source), 409, "weak-source")["policy"], "shop/prod", "{source}");
    }
    write("shop/dev").expect(201);
    write("application/dev").expect(201);
    admin.says("set shop limit 9", 3, "confman policy update shop/prod --no-spring");
    refused(admin.send("PUT config/shop/-/limit?dryRun=true", json!({ "value": "9" })), 409, "weak-source");
    refused(admin.step("publish", &admin.propose(draft(&[set("shop", "limit", "9")]))), 409, "weak-source");

    // A busy node gives up the search for sources.
    let check = || admin.says("policy check shop/prod", 0, "");
    wait_for("the list of stored values", || check().such_that(|printed| printed.contains("(shop has stored)")));
    let served = cluster.http.get(&format!("{}/spring/-/shop-prod.json", cluster.url(1)), Some(ADMIN)).unwrap();
    assert_eq!(served.expect(200).json(), json!({ "stored": "1" }));

    admin.says("set shop limit 8 --override outage", 0, "");
    assert_eq!(admin.get("audit/shop?limit=1")["items"][0]["override"], "outage");
    admin.says("policy update shop/prod --no-spring", 0, "allows writes to less protected sources");
    let once = || admin.send_with("PUT config/shop/-/once", &[("Idempotency-Key", "once")], json!({ "value": "1" }));
    once().expect(201);
    admin.says("policy update shop/prod --spring", 0, "");
    refused(write("shop"), 409, "weak-source");
    once().expect(201);
}

#[test]
fn a_node_refuses_only_the_sources_that_it_would_serve() {
    for (setting, status_in_consul) in [("spring = \"off\"", 201), ("springSources = \"reviewed\"", 409)] {
        let cluster = Cluster::start(1, &format!("[protocols]\n{setting}\n"));
        let admin = User::admin(&cluster);
        let write = |namespace: &str| admin.send(&format!("PUT config/{namespace}/-/limit"), json!({ "value": "9" }));
        for profile in ["shop%2Fprod", "config%2Fshop-prod"] {
            admin.send(&format!("PUT policies/{profile}"), json!({ "approvals": 1 })).expect(201);
        }
        write("shop").expect(201);
        write("application").expect(201);
        write("config/shop").expect(status_in_consul);
    }
}
