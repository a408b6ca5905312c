//! `confman recent` before and during an upgrade.

use confman::base::Level;

use super::{Release, serve};
use crate::user::User;

#[test]
fn recent_names_an_old_node_and_works_before_the_upgrade_is_finished() {
    let Some(release) = Release::new("7dcd98b", "0.4.0", Level(4)).with_program() else { return };
    let mut cluster = release.prepare(1, "");
    serve(cluster.node(1), &release.binary());
    cluster.wait_ready();
    User::admin(&cluster).put("app/pool", "1");
    User::admin(&cluster).says("recent", 3, "needs version 0.5.0");

    cluster.node(1).stop();
    cluster.node(1).run();
    cluster.wait_ready();
    User::admin(&cluster).says("recent", 0, "pool: (none) -> 1");
}
