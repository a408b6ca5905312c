//! A cluster of version 0.3.0 with reviews reaches format level 4, and the commands of that version go on working.

use confman::base::Level;
use serde_json::json;

use super::{Release, serve};
use crate::app::App;
use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::groups::{run, run_with};
use crate::support::{Cluster, SuchThat, printed, wait_for};
use crate::user::{User, draft, refused, set, text};

#[test]
fn what_version_0_3_has_set_up_holds_and_its_commands_work_with_all_new_features() {
    let Some(release) = Release::new("4294e64", "0.3.0", Level(3)).with_program() else { return };
    let mut cluster = Cluster::prepare(1, &format!("{KEY_FILE}[hooks]\nallow = [\"127.0.0.0/8\"]\n"));
    give_keys(&mut cluster, 1, &master_key('1'));
    serve(cluster.node(1), &release.binary());
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    admin.put("base/size", "1");
    admin.put("base/password", "mistake");
    admin.put_secret("base/password", "new");
    admin.inherit("prod", &["base"]).expect(201);
    admin.send("PUT policies/prod", json!({ "schemas": { "size": { "maxLength": 1 } } })).expect(201);
    let hook = format!("hook set ci {}/token-of-the-channel --namespace prod --action key.*", cluster.url(1));
    run(&cluster, &hook);
    let app = App::of(&cluster);
    let _following = app.start("render -n prod --format env --watch --out", "out");
    app.wait_until_has("out", "SIZE=1");
    admin.put("base/size", "3");
    app.wait_until_has("out", "SIZE=3");
    admin.says("instances prod", 3, "too old");
    let change = admin.propose(draft(&[set("prod", "size", "2")]));
    run(&cluster, "group split base prod");

    cluster.node(1).stop();
    cluster.node(1).run();
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    admin.says("set base size 10", 3, "policy prod");
    let draft_7 = json!({ "schemas": { "a": { "$schema": "http://json-schema.org/draft-07/schema#" } } });
    refused(admin.send("PUT policies/other", draft_7.clone()), 409, "upgrade-in-progress");
    refused(admin.ask("POST config/base/password/erase"), 409, "upgrade-in-progress");
    run(&cluster, "cluster finish-upgrade");
    wait_for("the new level in group 1", || admin.ask("POST config/base/password/erase").with_status(&[200]));
    admin.says("set base size 10", 3, "policy prod");
    admin.send("PUT policies/other", draft_7).expect(201);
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

    admin.apply("shop");
    let rolling = admin.roll_out(&[set("shop", "pool", "1")]);
    let id = text(&change["id"]);
    for (words, part) in [
        ("history base password", "secret"),
        ("audit", "config.erase"),
        ("status", "leader"),
        ("policy check", "no value"),
        ("policy set prod", "prod"),
        (&hook, "updated"),
        ("hook show ci", "token-of-the-channel"),
        ("change list", text(&rolling["id"])),
        (&format!("change show {}", text(&rolling["id"])), "scheduled"),
        (&format!("change show {id}"), "prod/size"),
        (&format!("change publish {id}"), "published"),
    ] {
        let output = printed(&run_with(&release.binary(), &cluster, words), 0);
        assert!(output.contains(part), "{words}: {output}");
    }
    assert_eq!([&admin.get("policies/prod")["checkFormats"], &admin.get("hooks/ci")["effective"]], [true; 2]);
}
