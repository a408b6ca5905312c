//! The writes and drafts of version 0.4.0 take part in the features of later versions.

use serde_json::json;

use super::{Release, restart};
use crate::support::binary;
use crate::user::{User, draft, set, text};

#[test]
fn recent_shows_a_write_of_version_0_4_and_its_approval_can_be_withdrawn() {
    let Some(release) = Release::of("0.4.0").with_program() else { return };
    let mut cluster = release.start(1, "");
    let admin = User::admin(&cluster);
    admin.put("app/pool", "1");
    admin.send("PUT policies/app", json!({ "approvals": 1, "selfApproval": true })).expect(201);
    let change = admin.propose(draft(&[set("app", "fee", "2")]));
    admin.step("approve", &change).expect(200);

    restart(&mut cluster, 1, &binary());
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    admin.says("recent", 0, "pool: (none) -> 1");
    let id = text(&change["id"]);
    assert_eq!(admin.show(&change)["approvals"][0]["principal"], "admin@test");
    admin.says(&format!("change withdraw {id}"), 0, "withdr");
    assert_eq!(admin.show(&change)["approvals"], json!([]));
    admin.says(&format!("change reject {id} --reason expensive"), 0, "rejected");
    assert_eq!(admin.show(&change)["state"], "rejected");
}
