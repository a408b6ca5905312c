//! The admin of a team cannot satisfy an outer policy with the keys and grants that it makes.

use serde_json::{Value, json};

use crate::groups::run;
use crate::oidc::Provider;
use crate::support::Cluster;
use crate::user::{User, draft, refused, set, text};

fn create_key<'a>(maker: &User<'a>, name: &str, role: &str, prefix: &str) -> User<'a> {
    let new = json!({ "name": name, "grants": [{ "role": role, "prefix": prefix }] });
    let created = maker.send("POST keys", new).expect(201).json();
    User { cluster: maker.cluster, key: text(&created["secret"]).to_owned(), node: None }
}

fn does_not_count(approver: &User<'_>, change: &Value) {
    let problem = refused(approver.step("approve", change), 403, "forbidden");
    assert!(text(&problem["detail"]).contains("would not count"), "{problem}");
}

#[test]
fn another_group_knows_the_makers_of_keys() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    run(&cluster, "group split prod");
    admin.send("PUT policies/prod", json!({ "approvals": 1 })).expect(201);
    let lead = create_key(&admin, "lead", "admin", "prod/shop");
    let deputy = create_key(&lead, "deputy", "admin", "prod/shop");
    let minted = create_key(&deputy, "minted", "publisher", "prod/shop");

    does_not_count(&lead, &minted.propose(draft(&[set("prod/shop", "limit", "1")])));
    let change = lead.propose(draft(&[set("prod/shop", "limit", "2")]));
    does_not_count(&minted, &change);
    create_key(&admin, "reviewer", "publisher", "prod/shop").step("approve", &change).expect(200);
    lead.step("publish", &change).expect(200);
}

#[test]
fn a_grant_of_the_author_gives_no_approval() {
    for people_sign_in in [true, false] {
        let provider = Provider::start();
        let client = if people_sign_in { "clientId = \"confman\"" } else { "audience = \"confman\"" };
        let settings = format!("[auth.oidc]\nissuer = {:?}\n{client}\ngrantClaims = [\"groups\"]\n", provider.issuer);
        let cluster = Cluster::start(1, &settings);
        cluster.wait_ready();
        let admin = User::admin(&cluster);
        admin.send("PUT policies/prod", json!({ "approvals": 1 })).expect(201);
        let lead = create_key(&admin, "lead", "admin", "prod/shop");
        lead.says("grant set shop --claim groups=shop --grant publisher:prod/shop", 0, "set grant");
        let [ann, ben] = ["ann", "ben"].map(|name| {
            let key = provider.sign(json!({ "sub": name, "groups": ["shop"] }), 3600);
            User { cluster: &cluster, key, node: None }
        });

        // The admin cannot sign in as two people. It may well control two pipelines.
        let of_member = ann.propose(draft(&[set("prod/shop", "limit", "1")]));
        ben.step("approve", &of_member).expect(if people_sign_in { 200 } else { 403 });
        let of_lead = lead.propose(draft(&[set("prod/shop", "limit", "2")]));
        does_not_count(&ben, &of_lead);
        admin.says("grant set reviewers --claim groups=shop --grant publisher:prod", 0, "set grant");
        ben.step("approve", &of_lead).expect(200);
        lead.step("publish", &of_lead).expect(200);
    }
}
