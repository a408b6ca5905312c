//! A node under the system call filter of systemd. `docs` runs the guides under that of today's unit.

use std::fs;
use std::process::Command;

use crate::support::node::signal;
use crate::support::{ADMIN, Cluster, binary, confman, printed, skip};

const CONFINE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/support/confine.py");

/// The filter of the units that operators have from the releases.
const RELEASED: &str = "SystemCallFilter=@system-service\nSystemCallFilter=~@privileged @resources\n";

#[test]
fn a_node_lives_under_the_filter_of_every_unit() {
    if !Command::new(CONFINE).arg("--check").status().is_ok_and(|status| status.success()) {
        return skip("a node under the filter of its unit: systemd-analyze or libseccomp is not installed");
    }
    for filter in [RELEASED, include_str!("../../src/cli/nodes/init/units/confman.service")] {
        let mut cluster = Cluster::prepare(1, "[storage]\nsnapshotLogBytes = \"64KiB\"\n");
        let [unit, backup] = ["unit", "backup"].map(|name| cluster.node(1).config.with_file_name(name));
        fs::write(&unit, filter).expect("a file");
        for start in 0..2 {
            // With a low limit of open files, which the node raises.
            let mut command = Command::new("sh");
            command.args(["-c", "ulimit -S -n 1024 && exec \"$@\"", "sh", CONFINE]).arg(&unit).arg(binary());
            command.args(["serve", "--config"]).arg(&cluster.node(1).config);
            cluster.node(1).run_command(command);
            cluster.wait_ready();
            (0..3).for_each(|n| _ = cluster.set("app", &format!("k{n}"), &"v".repeat(50_000)));
            cluster.wait_snapshot(1);
            let run = |words: &[&str]| {
                printed(&confman(&[words, &["--address", cluster.url(1), "--key", ADMIN]].concat()), 0)
            };
            run(&["group", "split", &format!("team{start}")]);
            run(&["backup", "--force", backup.to_str().expect("a plain path")]);
            cluster.http.get(&format!("{}/metrics", cluster.url(1)), Some(ADMIN)).expect("an answer").expect(200);
            let node = cluster.node(1);

            signal(node.pid(), libc::SIGHUP);
            node.wait_log("SIGHUP: reloaded");
            assert!(node.stop().success());
        }
    }
}
