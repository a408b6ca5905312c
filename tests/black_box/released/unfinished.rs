//! This version serves no cluster below format level 6. Its node says what to do, and nothing is lost.

use std::path::Path;

use confman_core::base::Level;
use serde_json::json;

use super::{Release, converge_all_groups, restart, serve};
use crate::groups::run_with;
use crate::members::ask;
use crate::support::{Cluster, SuchThat, binary, printed, wait_for};
use crate::user::{User, text};

/// One namespace of each group.
const NAMESPACES: [&str; 2] = ["main", "split"];

/// A running cluster of three nodes and two groups, at format level 5.
fn cluster_of_version_0_5(release: &Release) -> Cluster {
    let cluster = release.start(3, "");
    printed(&run_with(release.binary(), &cluster, "group split split"), 0);
    write(&cluster, 1, "first");
    converge_all_groups(&cluster);
    cluster
}

fn write(cluster: &Cluster, id: u64, key: &str) {
    for namespace in NAMESPACES {
        User::admin(cluster).on(id).put(&format!("{namespace}/{key}"), "1");
    }
}

/// Checks that all running nodes serve exactly these entries, and have the same state.
#[track_caller]
fn check_entries(cluster: &Cluster, pairs: &str) {
    cluster.wait_ready();
    for id in cluster.running() {
        for namespace in NAMESPACES {
            assert_eq!(User::admin(cluster).on(id).pairs(namespace), pairs, "{namespace} on node {id}");
        }
    }
    converge_all_groups(cluster);
}

/// Waits until a node says that it is not ready, with this advice. It must refuse reads with the same advice.
#[track_caller]
fn wait_advice(cluster: &Cluster, id: u64, advice: &str) {
    wait_for(&format!("node {id} to name {advice:?}"), || {
        let answer = cluster.ready(id)?.with_status(&[503])?;
        answer.body.such_that(|body| body.contains(advice))
    });
    let read = cluster.get_stale(id, "main", "first").expect("a response").expect(503).json();
    assert!(text(&read["detail"]).contains(advice), "{read}");
}

fn restart_all(cluster: &mut Cluster, ids: &[u64], program: &Path) {
    for id in cluster.running() {
        cluster.node(id).stop();
    }
    for id in ids {
        serve(cluster.node(*id), program);
    }
}

#[test]
fn a_cluster_of_version_0_6_at_level_5_is_told_to_finish_that_upgrade() {
    let (Some(older), Some(old)) = (Release::of("0.5.0").with_program(), Release::of("0.6.0").with_program()) else {
        return;
    };
    let mut cluster = cluster_of_version_0_5(&older);
    restart_all(&mut cluster, &[1, 2, 3], old.binary());
    let (leader, upgraded) = (cluster.wait_ready(), cluster.follower());
    let level = |cluster: &Cluster| User::admin(cluster).on(leader).get("cluster")["formats"]["level"].clone();

    restart(&mut cluster, upgraded, &binary());
    wait_advice(&cluster, upgraded, "confman cluster finish-upgrade");
    write(&cluster, leader, "second");
    converge_all_groups(&cluster);
    assert_eq!(level(&cluster), older.level.0);

    restart(&mut cluster, upgraded, old.binary());
    check_entries(&cluster, "first=1 second=1");

    restart(&mut cluster, upgraded, &binary());
    wait_advice(&cluster, upgraded, "confman cluster finish-upgrade");
    // The operator has the new commands by now. They fail until the leader has heard from the restarted node.
    wait_for("the end of the upgrade", || {
        run_with(&binary(), &cluster, "cluster finish-upgrade").such_that(|output| output.status.success())
    });
    cluster.wait_ready();
    write(&cluster, upgraded, "third");
    check_entries(&cluster, "first=1 second=1 third=1");
    assert_eq!(level(&cluster), Level::OLDEST_SERVED.0);
}

#[test]
fn a_new_leader_that_cannot_raise_the_level_hands_over_to_version_0_6() {
    let (Some(older), Some(old)) = (Release::of("0.5.0").with_program(), Release::of("0.6.0").with_program()) else {
        return;
    };
    let mut cluster = cluster_of_version_0_5(&older);
    restart_all(&mut cluster, &[1, 2, 3], old.binary());
    cluster.wait_ready();
    cluster.node(2).stop();
    restart(&mut cluster, 3, &binary());
    wait_advice(&cluster, 3, "confman cluster finish-upgrade");
    wait_for("the alarm", || {
        let status = run_with(&binary(), &cluster, "status");
        String::from_utf8_lossy(&status.stdout).into_owned().such_that(|text| text.contains("serve no client"))
    });

    wait_for("a hand-over", || {
        // The request may fail, because the leadership returns at once.
        ask(&cluster, 1, "POST", "leader", Some(&json!({ "node": 3 })));
        cluster.node(3).log_text().such_that(|log| log.contains("a node that serves this format level"))
    });
    wait_for("writes", || {
        let writes =
            |namespace| run_with(old.binary(), &cluster, &format!("set {namespace} second 1")).status.success();
        NAMESPACES.map(writes).such_that(|written| *written == [true; 2])
    });
}

#[test]
fn a_running_cluster_of_version_0_5_is_told_to_stop_all_nodes() {
    let Some(release) = Release::of("0.5.0").with_program() else { return };
    let mut cluster = cluster_of_version_0_5(&release);
    let (leader, upgraded) = (cluster.wait_ready(), cluster.follower());

    restart(&mut cluster, upgraded, &binary());
    wait_advice(&cluster, upgraded, "all nodes");
    write(&cluster, leader, "second");

    restart(&mut cluster, upgraded, release.binary());
    check_entries(&cluster, "first=1 second=1");

    restart_all(&mut cluster, &[1, 2, 3], &binary());
    check_entries(&cluster, "first=1 second=1");
}

#[test]
fn old_data_with_a_dead_member_is_served_after_its_removal() {
    let Some(release) = Release::of("0.5.0").with_program() else { return };
    let mut cluster = cluster_of_version_0_5(&release);
    restart_all(&mut cluster, &[1, 2], &binary());
    wait_advice(&cluster, 1, "all nodes");

    // The command gives up if the other group needs long to elect a leader, and says to try again.
    wait_for("the removal", || {
        run_with(&binary(), &cluster, "cluster remove 3 --yes").such_that(|output| output.status.success())
    });
    cluster.wait_ready();
    write(&cluster, 2, "second");
    check_entries(&cluster, "first=1 second=1");
}
