//! The timers that version 0.4.0 could never fire end after the upgrade.

use confman::base::Level;
use serde_json::{Value, json};

use super::{Release, serve};
use crate::groups::run;
use crate::support::{SuchThat, wait_for};
use crate::user::{User, refused};

#[test]
fn the_stuck_reverts_of_version_0_4_end_with_their_causes() {
    let Some(release) = Release::new("7dcd98b", "0.4.0", Level(4)).with_program() else { return };
    let mut cluster = release.prepare(1, "");
    serve(cluster.node(1), &release.binary());
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    let [stuck, stale, draft] = ["stuck", "stale", "draft"].map(|key| {
        admin.put(&format!("app/{key}"), &"x".repeat(600_000));
        let op = json!({ "set": { "namespace": "app", "key": key, "value": "short", "secret": true } });
        admin.propose(json!({ "reason": "a test", "ops": [op], "confirmWithin": "1ms" }))
    });
    admin.step("publish", &stuck).expect(200);
    admin.step("publish", &stale).expect(200);
    admin.put("app/stale", "later");

    cluster.node(1).stop();
    cluster.node(1).run();
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    let ends_with = |change: &Value, cause: &str| {
        wait_for(cause, || admin.show(change)["notice"].to_string().such_that(|notice| notice.contains(cause)))
    };
    ends_with(&stale, "an entry has changed");
    wait_for("the alarm", || admin.get("cluster")["warnings"].to_string().such_that(|it| it.contains("too large")));
    run(&cluster, "cluster finish-upgrade");
    ends_with(&stuck, "too large for a revert");
    refused(admin.step("publish", &draft), 413, "payload-too-large");
}
