//! A rollout that version 0.4.0 has started ends at format level 5, and the commands of that version go on working.

use confman::base::Level;
use serde_json::json;

use super::{Release, serve};
use crate::groups::{run, run_with};
use crate::rollouts::SHORT_WAITS;
use crate::support::{Cluster, SuchThat, printed, wait_for};
use crate::user::{User, draft, refused, set, text};

#[test]
fn a_rollout_of_version_0_4_survives_the_upgrade_and_its_commands_keep_required_stages() {
    let Some(release) = Release::new("7dcd98b", "0.4.0", Level(4)).with_program() else { return };
    let old = release.binary();
    let mut cluster = Cluster::prepare(1, SHORT_WAITS);
    serve(cluster.node(1), &old);
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    admin.put("prod/pool", "1");
    run(&cluster, "policy set prod --rollout 50%,100%:1ms");
    let mut proposal = draft(&[set("prod", "pool", "2")]);
    let change = admin.propose(proposal.clone());
    admin.apply("prod");
    admin.step("publish", &change).expect(200);
    let overlay = admin.overlay("prod");

    cluster.node(1).stop();
    cluster.node(1).run();
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    assert_eq!(admin.overlay("prod")["tag"], overlay["tag"]);
    proposal["rolloutMinOutcomes"] = 5.into();
    refused(admin.send("POST changes", proposal), 409, "upgrade-in-progress");
    let required = json!({ "rolloutRequired": true, "rolloutMinOutcomes": 5 });
    refused(admin.send("PUT policies/prod", required.clone()), 409, "upgrade-in-progress");
    admin.send("PUT policies/prod", json!({ "rolloutRequired": false, "rolloutMinOutcomes": 0 })).expect(200);

    assert!(run(&cluster, "status").contains("upgrade-unfinished"));
    run(&cluster, "cluster finish-upgrade");
    printed(&run_with(&old, &cluster, &format!("change advance {}", text(&change["id"]))), 0);
    wait_for("the publication", || {
        admin.poll(
            "prod",
            json!({ "applied": { "tag": overlay["tag"], "rollout": overlay["rollout"], "forMs": 1000 } }),
        );
        admin.show(&change).such_that(|it| it["state"] == "published")
    });

    admin.send("PUT policies/prod", required).expect(200);
    printed(&run_with(&old, &cluster, "policy set prod --rollout 100%:1h"), 0);
    assert_eq!(admin.get("policies/prod")["rolloutMinOutcomes"], 5);
    let direct = run_with(&old, &cluster, "set prod pool 3");
    assert!(String::from_utf8_lossy(&direct.stderr).contains("requires stages"), "{direct:?}");
    printed(&run_with(&old, &cluster, "set prod pool 3 --propose larger"), 0);
}
