//! The reviews, parents and hooks of version 0.3.0 hold after the upgrade, and get the features of later versions.

use serde_json::json;

use super::{Release, restart};
use crate::groups::{run, run_with};
use crate::support::{SuchThat, binary, printed, wait_for};
use crate::user::{User, draft, set, text};

#[test]
fn what_version_0_3_has_set_up_holds_in_each_group() {
    let Some(release) = Release::of("0.3.0").with_program() else { return };
    let mut cluster = release.start(1, "");
    let admin = User::admin(&cluster);
    admin.put("base/size", "1");
    admin.put("base/password", "mistake");
    admin.put_secret("base/password", "new");
    admin.inherit("prod", &["base"]).expect(201);
    admin.send("PUT policies/prod", json!({ "schemas": { "size": { "maxLength": 1 } } })).expect(201);
    let hook = format!("hook set ci {}/token-of-the-channel --namespace prod --action key.*", cluster.url(1));
    printed(&run_with(release.binary(), &cluster, &hook), 0);
    let change = admin.propose(draft(&[set("prod", "size", "2")]));
    printed(&run_with(release.binary(), &cluster, "group split base prod"), 0);

    restart(&mut cluster, 1, &binary());
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    wait_for("the new level in group 1", || admin.ask("POST config/base/password/erase").with_status(&[200]));
    admin.says("set base size 10", 3, "policy prod");
    wait_for("the encryption of the hook", || {
        let folder = tempfile::tempdir().unwrap();
        run(&cluster, &format!("backup {}", folder.path().join("all").display()));
        String::from_utf8_lossy(&std::fs::read(folder.path().join("all")).unwrap())
            .contains("token-of-the")
            .such_that(|has| !has)
    });
    for words in ["policy update prod --require size --check-formats", &format!("{hook} --effective"), "hook rotate ci"]
    {
        run(&cluster, words);
    }

    let id = text(&change["id"]);
    for (words, part) in [
        ("history base password", "secret"),
        ("audit", "config.erase"),
        ("policy check", "no value"),
        ("hook show ci", "token-of-the-channel"),
        (&format!("change show {id}"), "prod/size"),
        (&format!("change publish {id}"), "published"),
    ] {
        admin.says(words, 0, part);
    }
    assert_eq!([&admin.get("policies/prod")["checkFormats"], &admin.get("hooks/ci")["effective"]], [true; 2]);
}
