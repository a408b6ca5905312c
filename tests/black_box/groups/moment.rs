//! The time that all groups share.

use std::time::{SystemTime, UNIX_EPOCH};

use confman::base::WallTime;
use serde_json::json;

use super::{ask, join, put, run};
use crate::support::load::Load;
use crate::support::{Cluster, confman, printed};

#[test]
fn a_backup_has_no_write_without_the_earlier_ones_of_its_session() {
    let mut cluster = Cluster::start(1, "");
    run(&cluster, "group split a");
    [2, 3, 4].into_iter().for_each(|id| join(&mut cluster, id, "add --learner"));
    run(&cluster, "group move 1 2 3 4");
    let (load, folder) = (Load::default(), tempfile::tempdir().expect("a temporary folder"));
    let files = ["1", "2", "3"].map(|name| folder.path().join(name).display().to_string());
    std::thread::scope(|threads| {
        threads.spawn(|| {
            let mut session = put(&cluster, 1, "b/n", "0").header("x-confman-session").to_owned();
            while !load.is_over() {
                for path in ["PUT config/a/n", "PUT config/b/n"] {
                    let value = json!({ "value": load.done().to_string() });
                    session = ask(&cluster, 1, path, &[("X-Confman-Session", &session)], Some(value))
                        .header("x-confman-session")
                        .to_owned();
                }
                load.count();
            }
        });
        load.during(|| {
            for file in &files {
                load.wait_more(3);
                run(&cluster, &format!("backup {file}"));
            }
        });
    });
    for file in &files {
        let mut restored = Cluster::prepare(1, "");
        printed(&confman(&["restore", file, "--data", &restored.node(1).data.display().to_string()]), 0);
        let restored = restored.run_all();
        let [a, b] = ["a", "b"].map(|name| {
            run(&restored, &format!("get {name} n --consistency linearizable")).parse::<u64>().expect("a number")
        });
        assert!(a == b || a == b + 1, "a is {a} and b is {b}");
    }
    for node in &cluster.nodes {
        assert!(!node.log_text().contains("\"ERROR\""), "a move needs no operator:\n{}", node.log_text());
    }
}

#[test]
fn a_session_does_not_move_the_time() {
    let cluster = Cluster::start(1, "");
    run(&cluster, "group split a");
    let now = || WallTime(SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock after 1970").as_millis() as u64);
    let (version, ahead) = (put(&cluster, 1, "a/k", "1").header("x-confman-version").to_owned(), now().0 + 55_000);
    let forged = [("X-Confman-Session", &*format!("{version}@{ahead}"))];
    ask(&cluster, 1, "PUT config/a/k", &forged, Some(json!({ "value": "2" }))).expect(200);
    let stamp =
        WallTime::parse(put(&cluster, 1, "b/k", "1").json()["updatedAt"].as_str().expect("a time")).expect("a time");
    assert!(stamp.0 <= now().0 + 100, "{stamp}");
}
