//! The bad values that a rollout must stop (`b1`, ...), and the good ones that it must publish (`g1`, ...), with real
//! processes of `run` and `render`. `tests/sdk` has the cases with SDKs.

use std::thread;
use std::time::{Duration, Instant};

use super::fleet::{DIES, Fleet, LIVES};
use super::*;
use crate::app::Running;
use crate::support::node;

const FOUR: [&str; 4] = ["i0", "i1", "i2", "i3"];

/// The cases mostly wait, so they share a node. The thread of each has its name.
#[test]
fn bad_values_are_stopped_and_good_ones_are_published() {
    macro_rules! named {
        ($($case:ident,)*) => { [$((stringify!($case), $case as fn(&User, &Fleet))),*] };
    }
    let cases = named![
        b1_the_command_dies_at_once,
        b1_the_command_dies_in_the_last_stage,
        b8_the_application_dies_beside_its_sidecar_after_the_time_of_the_stage,
        b8_the_application_keeps_being_restarted,
        b9_the_file_of_the_only_canary_does_not_use_the_key,
        b9_the_variables_of_the_only_canary_do_not_change,
        b12_only_the_restarting_instances_would_fail,
        b13_a_liveness_probe_keeps_ending_the_canary,
        g2_a_deployment_replaces_all_instances,
        g2_a_deployment_ends_a_pod,
        g3_a_canary_is_scaled_away,
        g3_a_canary_fails_its_check_while_it_drains,
        g4_a_short_job_is_picked,
        g8_the_old_process_responds_during_a_slow_reload,
        a_change_to_the_same_value_passes,
        an_entry_named_path_does_not_break_the_health_check,
    ];
    let cluster = &one_node();
    thread::scope(|scope| {
        for (index, (name, case)) in cases.into_iter().enumerate() {
            let run = move || case(&User::admin(cluster), &Fleet::new(cluster, &format!("case-{index}")));
            thread::Builder::new().name(name.to_owned()).spawn_scoped(scope, run).unwrap();
        }
    });
}

fn b1_the_command_dies_at_once(admin: &User, fleet: &Fleet) {
    let _only = fleet.run("only", &[], DIES);
    admin.expect_abort(&fleet.roll_out(admin, 1, "50%:10m"), "rejected");
    fleet.app.wait_until_has("only", "old");
    fleet.app.wait_until_has("only.log", "this canary rejects a of rollout");
}

fn b1_the_command_dies_in_the_last_stage(admin: &User, fleet: &Fleet) {
    let names = ["one", "two"];
    let script = format!("{DIES}; until [ -e released ]; do sleep 1; done; exit 1");
    let _all = names.map(|name| fleet.run(name, &[], &script));
    let change = fleet.roll_out(admin, 2, "50%:1s,100%:10m");
    fleet.canaries(&names, 2);
    fleet.release();
    admin.expect_abort(&change, "rejected");
    fleet.canaries(&names, 0);
}

/// The address of an application, and its sidecar.
fn sidecar(admin: &User, fleet: &Fleet, grace: &str) -> (String, Running) {
    let address = admin.cluster.network.new_address();
    let options = format!("--format json --health-url http://{address}/health --health-grace {grace}");
    (address, fleet.render("pod", &options))
}

fn b8_the_application_dies_beside_its_sidecar_after_the_time_of_the_stage(admin: &User, fleet: &Fleet) {
    let (address, _sidecar) = sidecar(admin, fleet, "25s");
    let _server = fleet.server(&address, &["9"]);
    admin.expect_abort(&fleet.roll_out(admin, 1, "50%:1s"), "rejected");
    fleet.app.wait_until_has("pod", "old");
    fleet.app.wait_until_has("pod.log", "this canary rejects a of rollout");
}

fn b8_the_application_keeps_being_restarted(admin: &User, fleet: &Fleet) {
    let (address, _sidecar) = sidecar(admin, fleet, "1s");
    let mut server = fleet.server(&address, &["2"]);
    let change = fleet.roll_out(admin, 1, "50%");
    let mut alive_at = Instant::now();
    admin.rolled(&change, || {
        if server.0.try_wait().unwrap().is_none() {
            alive_at = Instant::now();
        } else if alive_at.elapsed() > Duration::from_millis(500) {
            server = fleet.server(&address, &["2"]);
        }
    });
    admin.expect_abort(&change, "rejected");
}

/// The stage has the same end whichever instance it picks first.
fn b9_the_file_of_the_only_canary_does_not_use_the_key(admin: &User, fleet: &Fleet) {
    fleet.app.write("template", "listen 80;");
    let _proxies = FOUR.map(|name| fleet.render(name, "--template template"));
    let _shop = fleet.run_held("shop", DIES);
    admin.expect_abort(&fleet.roll_out(admin, 5, "10%:1s"), "rejected");
}

fn b9_the_variables_of_the_only_canary_do_not_change(admin: &User, fleet: &Fleet) {
    let mut command = fleet.app.command(&format!("run -n {} --watch --keep sleep 600", fleet.namespace));
    let _only = Running(command.env("A", "own").spawn().unwrap());
    admin.expect_abort(&fleet.roll_out(admin, 1, "50%:1s"), "difference");
}

fn b12_only_the_restarting_instances_would_fail(admin: &User, fleet: &Fleet) {
    let _steady = fleet.run("i0", &[], LIVES);
    let start_others = || ["i1", "i2", "i3"].map(|name| fleet.run_held(name, DIES));
    let others = start_others();
    fleet.app.says(&format!("instances {} --wait --min 4", fleet.namespace), 0, "");
    others.into_iter().for_each(|other| _ = other.stop());
    let change = fleet.roll_out(admin, 1, "100%:1s");
    let began = Instant::now();
    let mut restarted = None;
    admin.rolled(&change, || {
        // By then, the steady instance has vouched for the value.
        if began.elapsed() > Duration::from_secs(10) {
            restarted.get_or_insert_with(start_others);
        }
    });
    admin.expect_abort(&change, "rejected");
}

fn b13_a_liveness_probe_keeps_ending_the_canary(admin: &User, fleet: &Fleet) {
    let script = format!("{DIES}; sleep 3; kill -TERM $PPID; {LIVES}");
    let mut all = FOUR.map(|name| fleet.run(name, &[], &script));
    let change = fleet.roll_out(admin, 4, "25%:10m");
    let mut restarted = std::collections::BTreeSet::new();
    admin.rolled(&change, || {
        for (name, running) in FOUR.into_iter().zip(&mut all) {
            if running.0.try_wait().unwrap().is_some() {
                *running = fleet.run(name, &[], &script);
                restarted.insert(name);
            }
        }
    });
    admin.expect_abort(&change, "restart");
    assert!(restarted.len() <= 2, "the value has reached {restarted:?}");
}

#[test]
fn g1_the_leader_is_killed_a_node_is_cut_off_and_the_fleet_grows() {
    let mut cluster = Cluster::start_for_failover(3, SHORT_WAITS);
    let fleet = Fleet::new(&cluster, "shop");
    let _first = ["i0", "i1"].map(|name| fleet.run_held(name, LIVES));
    let change = fleet.roll_out(&User::admin(&cluster), 2, "50%:1s");
    fleet.canaries(&FOUR, 1);
    cluster.fail_over();
    let leader = cluster.wait_ready();
    node::pause(cluster.node(if leader == 1 { 2 } else { 1 }).pid());
    let _more = ["i2", "i3"].map(|name| fleet.run(name, &[], LIVES));
    fleet.app.wait_until_has("i3", "\n");
    fleet.release();
    User::admin(&cluster).on(leader).expect_publication(&change);
    fleet.canaries(&FOUR, 4);
}

fn g2_a_deployment_replaces_all_instances(admin: &User, fleet: &Fleet) {
    let old = FOUR.map(|name| fleet.run_held(name, LIVES));
    let change = fleet.roll_out(admin, 4, "50%:1s");
    fleet.canaries(&FOUR, 2);
    let _new = old.map(|old| {
        let name = format!("after-{}", old.0.id());
        let new = fleet.run(&name, &[], LIVES);
        fleet.app.wait_until_has(&name, "\n");
        old.stop();
        new
    });
    admin.expect_publication(&change);
}

fn g2_a_deployment_ends_a_pod(admin: &User, fleet: &Fleet) {
    let (address, sidecar) = sidecar(admin, fleet, "10m");
    let server = fleet.server(&address, &["inf"]);
    let change = fleet.roll_out(admin, 1, "50%:1s");
    fleet.canaries(&["pod"], 1);
    let _successor = fleet.run("successor", &[], LIVES);
    server.stop();
    assert_eq!(sidecar.stop(), Some(0));
    admin.expect_publication(&change);
}

fn g3_a_canary_is_scaled_away(admin: &User, fleet: &Fleet) {
    let mut all = FOUR.map(|name| fleet.run_held(name, &format!("echo $$ > {name}-$A.pid; {LIVES}")));
    let change = fleet.roll_out(admin, 4, "50%:1s");
    let index = fleet.canaries(&FOUR, 2)[0];
    let file = format!("{}-new.pid", FOUR[index]);
    fleet.app.wait_until_has(&file, "\n");
    // As under systemd, all its processes get the signal.
    node::signal(fleet.app.read(&file).trim().parse().unwrap(), libc::SIGTERM);
    node::signal(all[index].0.id(), libc::SIGTERM);
    node::wait_end("confman", &mut all[index].0);
    fleet.release();
    admin.expect_publication(&change);
}

fn g3_a_canary_fails_its_check_while_it_drains(admin: &User, fleet: &Fleet) {
    let script = format!("{DIES}; trap 'touch drains; {LIVES}' TERM; echo yes > trapped; sleep 600 & wait");
    let canary = fleet.run("only", &["--health", "[ ! -e drains ]", "--health-grace", "1ms"], &script);
    let change = fleet.roll_out(admin, 1, "50%");
    fleet.app.wait_until_has("trapped", "yes");
    let _successor = fleet.run("successor", &[], LIVES);
    node::signal(canary.0.id(), libc::SIGTERM);
    fleet.canaries(&["successor"], 1);
    assert_eq!(fleet.instances(admin)[0]["status"], "left");
    assert_eq!(admin.show(&change)["state"], "scheduled");
    assert!(!fleet.app.read("only.log").contains("failed"));
}

fn g4_a_short_job_is_picked(admin: &User, fleet: &Fleet) {
    let _job = fleet.run_held("job", &format!("{DIES}; until [ -e service ]; do sleep 1; done"));
    let change = fleet.roll_out(admin, 1, "50%:1s");
    fleet.canaries(&["job"], 1);
    let _service = fleet.run("service", &[], LIVES);
    admin.expect_publication(&change);
}

fn g8_the_old_process_responds_during_a_slow_reload(admin: &User, fleet: &Fleet) {
    let (address, _sidecar) = sidecar(admin, fleet, "25s");
    let _server = fleet.server(&address, &["3", "5"]);
    admin.expect_publication(&fleet.roll_out(admin, 1, "50%:5s"));
}

fn a_change_to_the_same_value_passes(admin: &User, fleet: &Fleet) {
    admin.cluster.set(&fleet.namespace, "a", "new");
    let _only = fleet.render("only", "--format json");
    admin.expect_publication(&fleet.roll_out(admin, 1, "50%:1s"));
}

fn an_entry_named_path_does_not_break_the_health_check(admin: &User, fleet: &Fleet) {
    admin.cluster.set(&fleet.namespace, "path", "/srv/data");
    let _only = fleet.run("only", &["--health", "grep -q old only"], "exec /bin/sleep 600");
    wait_for("a success", || fleet.instances(admin).such_that(|all| all.iter().any(|it| it["status"] == "current")));
}
