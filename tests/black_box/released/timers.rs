//! The timers that version 0.4.0 could never fire end after the upgrade.

use serde_json::{Value, json};

use super::{Release, restart};
use crate::support::{SuchThat, binary, wait_for};
use crate::user::{User, refused};

#[test]
fn the_stuck_reverts_of_version_0_4_end_with_their_causes() {
    let Some(release) = Release::of("0.4.0").with_program() else { return };
    let mut cluster = release.start(1, "");
    let admin = User::admin(&cluster);
    let [stuck, stale, draft] = ["stuck", "stale", "draft"].map(|key| {
        admin.put(&format!("app/{key}"), &"x".repeat(600_000));
        let op = json!({ "set": { "namespace": "app", "key": key, "value": "short", "secret": true } });
        admin.propose(json!({ "reason": "a test", "ops": [op], "confirmWithin": "1ms" }))
    });
    admin.step("publish", &stuck).expect(200);
    admin.step("publish", &stale).expect(200);
    admin.put("app/stale", "later");

    restart(&mut cluster, 1, &binary());
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    let ends_with = |change: &Value, cause: &str| {
        wait_for(cause, || admin.show(change)["notice"].to_string().such_that(|notice| notice.contains(cause)))
    };
    ends_with(&stale, "an entry has changed");
    ends_with(&stuck, "too large for a revert");
    refused(admin.step("publish", &draft), 413, "payload-too-large");
}
