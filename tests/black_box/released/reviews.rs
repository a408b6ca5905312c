//! The steps of reviewers that need format level 5.

use confman::base::Level;

use super::{Release, serve};
use crate::support::Cluster;
use crate::user::{User, draft, set, text};

fn withdraw_and_reject(cluster: &Cluster) {
    cluster.wait_ready();
    let admin = User::admin(cluster);
    let change = admin.propose(draft(&[set("app", "fee", "2")]));
    let id = text(&change["id"]);
    admin.says(&format!("change withdraw {id}"), 3, "needs version 0.5.0");
    admin.says(&format!("change reject {id} --reason expensive"), 0, "added as a comment");
    let shown = admin.show(&change);
    assert_eq!(shown["state"], "rejected");
    assert_eq!(shown["comments"][0]["text"], "expensive");
}

#[test]
fn before_the_upgrade_a_withdrawal_is_refused_and_the_reason_of_a_rejection_is_a_comment() {
    let Some(release) = Release::new("7dcd98b", "0.4.0", Level(4)).with_program() else { return };
    let mut cluster = release.prepare(1, "");
    serve(cluster.node(1), &release.binary());
    withdraw_and_reject(&cluster);
    cluster.node(1).stop();
    cluster.node(1).run();
    withdraw_and_reject(&cluster);
}
