//! Old values: hidden once their entry is a secret, erased on request, and lost with their master key.

use std::path::{Path, PathBuf};

use serde_json::json;

use super::{give_keys, master_key, with_keys};
use crate::groups::run;
use crate::support::{SuchThat, wait_for};
use crate::user::{User, draft, refused, set, text};

/// No four bytes repeat, so the compression of the store leaves it as it is.
pub(super) const MISTAKE: &str = "Zq8Xw3Jv7Kp2Hy9Rb4Nf6Tc1Lm5Gd0";

pub(super) fn files_with_mistake(folder: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let has = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).contains(MISTAKE);
    let of = |path: PathBuf| if std::fs::read(&path).is_ok_and(has) { vec![path] } else { files_with_mistake(&path) };
    paths.flat_map(of).collect()
}

#[test]
fn an_erased_value_leaves_all_responses_the_data_directories_and_new_backups() {
    let mut cluster = with_keys(3);
    let admin = User::admin(&cluster);
    let start = text(&admin.put("app/other", "1")["revision"]).to_owned();
    let first = text(&admin.put("app/password", MISTAKE)["revision"]).to_owned();
    let both = draft(&[set("app", "password", MISTAKE)]);
    let change = admin.send_with("POST changes", &[("Idempotency-Key", "new")], both.clone()).expect(201).json();
    admin.step("publish", &change).expect(200);
    run(&cluster, &format!("rollback app password {first}"));
    run(&cluster, "group split app");
    let away = cluster.follower();
    cluster.converge();
    cluster.node(away).stop();
    assert!(!files_with_mistake(&cluster.node(away).data.join("stores")).is_empty());

    let (admin, reader) = (User::admin(&cluster), User::create(&cluster, "reader", "writer"));
    assert_eq!(admin.run("set app password --secret", "new").0, 0);
    let past = [
        format!("config/app/password?at={first}"),
        format!("config/app?at={first}"),
        format!("diff/app?from={first}"),
        format!("watch?namespace=app&from={start}"),
        "config/app/password/history".to_owned(),
        "audit/app".to_owned(),
    ];
    let shows = |user: &User<'_>, path: &str| {
        user.send_with(&format!("GET {path}"), &[("X-Confman-Consistency", "linearizable")], json!(null))
            .body
            .contains(MISTAKE)
    };
    for path in &past {
        assert!(shows(&admin, path) && !shows(&reader, path), "{path}");
    }
    assert!(!shows(&reader, "changes"));

    reader.says("erase app password --yes", 3, "admin");
    admin.says("erase app passwrod --yes", 1, "nothing was erased");
    // The split may still remove its old rows.
    wait_for("the end of the split", || admin.ask("POST config/app/password/erase?dryRun=true").with_status(&[200]));
    admin.says("erase app password", 2, "--yes");
    admin.says("erase app password --yes", 0, "old backups");
    for path in past.iter().map(String::as_str).chain(["audit", "changes"]) {
        wait_for(path, || shows(&admin, path).such_that(|shows| !shows));
    }
    assert_eq!(refused(admin.ask(&format!("GET {}", past[1])), 410, "compacted")["erased"], "app/-/password");
    admin.says(&format!("rollback app password {first}"), 6, "erased");
    admin.says(&format!("rollback app password {first} --propose back"), 6, "erased");
    admin.says("set app unborn x --propose new", 0, "");
    admin.says("erase app unborn --yes", 3, "Reject it first");
    admin.says("history app password", 0, "erased");
    assert!(!admin.send_with("POST changes", &[("Idempotency-Key", "new")], both).expect(201).body.contains(MISTAKE));
    assert_eq!(admin.pairs("app"), "other=1 password=new");
    admin.verify_audit();

    let backups = tempfile::tempdir().unwrap();
    run(&cluster, &format!("backup {}", backups.path().join("new").display()));
    assert!(files_with_mistake(backups.path()).is_empty());
    // The others do not wait for the node that is down.
    for id in cluster.running().into_iter().chain([away]) {
        if id == away {
            cluster.node(id).run();
        }
        let data = cluster.node(id).data.clone();
        wait_for("the erasure in both groups", || {
            ["erased-0", "erased-1"].map(|it| data.join(it).exists()).such_that(|done| *done == [true; 2])
        });
        wait_for("the removal of the files", || files_with_mistake(&data).such_that(Vec::is_empty));
    }
    cluster.converge();
}

#[test]
fn a_revert_waits_for_the_master_key_and_a_lost_key_can_be_given_up() {
    let mut cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let old = admin.put_secret("app/password", "the-old-one");
    admin.send("PUT policies/app", json!({ "schemas": { "password": { "minLength": 8 } } })).expect(201);
    admin.says("secrets reset --yes", 3, "is not lost");
    let ops = [json!({ "delete": { "namespace": "app", "key": "password" } })];
    let change = admin.propose(json!({ "reason": "test", "ops": ops, "confirmWithin": "1ms" }));
    let restart_with = |cluster: &mut crate::support::Cluster, digit| {
        cluster.node(1).stop();
        give_keys(cluster, 1, &master_key(digit));
        cluster.node(1).run();
        cluster.wait_ready();
    };

    restart_with(&mut cluster, '2');
    let admin = User::admin(&cluster);
    admin.step("publish", &change).expect(200);
    let warnings = || admin.get("cluster")["warnings"].to_string();
    let cause = format!("The node lacks the master key ({})", text(&change["id"]));
    wait_for("both warnings", || {
        warnings()
            .such_that(|it| it.contains("master-key-missing") && it.contains("change-overdue") && it.contains(&cause))
    });
    restart_with(&mut cluster, '1');
    wait_for("the revert", || User::admin(&cluster).pairs("app").such_that(|it| it == "password=the-old-one"));

    restart_with(&mut cluster, '2');
    let admin = User::admin(&cluster);
    admin.says("secrets reset", 2, "unreadable: secret app/password");
    admin.says("secrets reset --yes", 0, "set each of these secrets again");
    assert!(admin.ask("GET config/app/password").expect(410).body.contains("was lost"));
    let change = admin.propose(json!({ "reason": "test", "ops": ops, "confirmWithin": "1ms" }));
    admin.step("publish", &change).expect(200);
    wait_for("the notice", || admin.show(&change)["notice"].to_string().such_that(|it| it.contains("was lost")));
    admin.put_secret("app/password", "the-new-one");
    refused(
        admin.send("POST config/app/password/rollback", json!({ "revision": old["revision"] })),
        409,
        "secret-conflict",
    );
    assert_eq!(admin.pairs("app"), "password=the-new-one");
}
