//! A rollout that version 0.4.0 has started goes on after the upgrade.

use serde_json::json;

use super::{Release, restart};
use crate::groups::{run, run_with};
use crate::rollouts::SHORT_WAITS;
use crate::support::{SuchThat, binary, printed, wait_for};
use crate::user::{User, draft, set, text};

#[test]
fn a_rollout_of_version_0_4_survives_the_upgrade() {
    let Some(release) = Release::of("0.4.0").with_program() else { return };
    let mut cluster = release.start(1, SHORT_WAITS);
    let admin = User::admin(&cluster);
    admin.put("prod/pool", "1");
    printed(&run_with(release.binary(), &cluster, "policy set prod --rollout 50%,100%:1ms"), 0);
    let change = admin.propose(draft(&[set("prod", "pool", "2")]));
    admin.apply("prod");
    admin.step("publish", &change).expect(200);
    let overlay = admin.overlay("prod");

    restart(&mut cluster, 1, &binary());
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    assert_eq!(admin.overlay("prod")["tag"], overlay["tag"]);
    run(&cluster, &format!("change advance {}", text(&change["id"])));
    wait_for("the publication", || {
        admin.poll(
            "prod",
            json!({ "applied": { "tag": overlay["tag"], "rollout": overlay["rollout"], "forMs": 1000 } }),
        );
        admin.show(&change).such_that(|it| it["state"] == "published")
    });
    assert_eq!(admin.pairs("prod"), "pool=2");
}
