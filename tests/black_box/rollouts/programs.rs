//! `run`, `render` and the live view as canaries.

use std::collections::BTreeMap;

use confman::real::cache_file;
use tokio::runtime::Runtime;

use super::*;
use crate::app::App;
use crate::client::client;
use crate::support::ADMIN;

const ALL_CURRENT: &str = "instances app --wait";

fn with_entry() -> (Cluster, App) {
    let cluster = one_node();
    cluster.set("app", "a", "good");
    let app = App::of(&cluster);
    (cluster, app)
}

#[test]
fn a_command_that_dies_on_an_overlay_runs_again_while_the_cluster_is_away() {
    let (mut cluster, app) = with_entry();
    let script = "echo $A >> starts; until [ -e stop-$A ]; do sleep 0.05; done; exit 7";
    let mut running = app.start("run -n app --watch --cache cache sh -c", script);
    run(&cluster, ALL_CURRENT);
    let change = User::admin(&cluster).roll_out(&[set("app", "a", "fatal")]);
    app.wait_until_has("starts", "fatal");
    run(&cluster, ALL_CURRENT);
    assert!(app.read("cache").contains("good") && !app.read("cache").contains("fatal"));
    cluster.node(1).kill();
    app.write("stop-fatal", "");
    app.wait_until_has("starts", "fatal\ngood\n");

    cluster.node(1).run();
    cluster.wait_ready();
    assert!(User::admin(&cluster).aborted(&change).contains("rejected"));
    run(&cluster, ALL_CURRENT);
    app.write("stop-good", "");
    assert_eq!(crate::support::node::wait_end("confman", &mut running.0).code(), Some(7));
    assert_eq!(app.read("starts"), "good\nfatal\ngood\n");
}

#[test]
fn render_rejects_what_its_commands_refuse_and_puts_the_file_back() {
    let (cluster, app) = with_entry();
    let admin = User::admin(&cluster);
    for (option, command) in [
        ("--check", "grep -q good \"$1\""),
        ("--exec", "cat out >> reloads; grep -q good out"),
        ("--health-grace 1ms --health", "grep -q good out"),
    ] {
        let running = app.start(&format!("render -n app --format env --out out --watch {option}"), command);
        run(&cluster, ALL_CURRENT);
        let before = app.metadata("out").permissions();
        let secret = json!({ "set": { "namespace": "app", "key": "a", "value": "bad", "secret": true } });
        assert!(admin.aborted(&admin.roll_out(&[secret])).contains("rejected"), "{option}");
        run(&cluster, ALL_CURRENT);
        assert_eq!(app.metadata("out").permissions(), before, "{option}");
        assert_eq!((app.read("out").as_str(), running.stop()), ("A=good\n", Some(0)), "{option}");
    }
    assert_eq!(app.read("reloads"), "A=bad\nA=good\n");
}

#[test]
fn render_of_one_entry_takes_an_overlay_and_rejects_its_deletion() {
    let (cluster, app) = with_entry();
    let admin = User::admin(&cluster);
    let _running =
        app.start("render -n app --entry a --out out --watch --exec", "cat out >> reloads; grep -q good out");
    run(&cluster, ALL_CURRENT);
    for op in [json!({ "delete": { "namespace": "app", "key": "a" } }), set("app", "a", "-bad-")] {
        assert!(admin.aborted(&admin.roll_out(&[op])).contains("rejected a"));
        run(&cluster, ALL_CURRENT);
    }
    app.wait_until_has("log", "the entry a does not exist");
    assert_eq!(app.read("reloads"), "good-bad-good");
}

#[test]
fn a_live_view_rejects_a_misfit_and_what_its_application_refuses() {
    let (cluster, app) = with_entry();
    let (admin, runtime) = (User::admin(&cluster), Runtime::new().unwrap());
    let start = async {
        let builder = client(&cluster, ADMIN).live::<BTreeMap<String, String>>("app").with_instance("web-1");
        builder.with_cache(cache_file(app.folder.path().join("cache"))).with_label("zone", "a").start().await
    };
    let (view, updates) = runtime.block_on(start).unwrap();
    runtime.spawn(updates.run(drop));
    admin.says(ALL_CURRENT, 0, "zone=a");
    let number = json!({ "set": { "namespace": "app", "key": "a", "value": "1", "type": "number" } });
    assert!(admin.aborted(&admin.roll_out(&[number])).contains("the canary web-1 rejected a"));

    let change = admin.roll_out(&[set("app", "a", "slow")]);
    let holds = |value| wait_for(value, || view.get().such_that(|it| it["a"] == value));
    holds("slow");
    view.reject("requests time out");
    holds("good");
    assert!(!admin.aborted(&change).contains("time out") && !app.read("cache").contains("slow"));
    admin.says(&format!("change show {}", text(&change["id"])), 0, "requests time out");
    drop(view);
    wait_for("the goodbye", || admin.get("instances/app").such_that(|it| it["items"][0]["status"] == "left"));
}
