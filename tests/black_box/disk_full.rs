//! A full disk: writes are refused before they are proposed, nothing is lost, and the node recovers once space is
//! free.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::support::http::Http;
use crate::support::load::{Load, pace};
use crate::support::small_disk::SmallDisk;
use crate::support::{ADMIN, Cluster, READER, SuchThat, confman, entry_url, hold_for, printed, skip, wait_for};

#[test]
fn a_full_disk_refuses_writes_loses_nothing_and_heals() {
    let settings = "[storage]\nsegmentBytes = \"256KiB\"\nsnapshotLogBytes = \"1MiB\"\nreserveBytes = \"16MiB\"\n";
    let cluster = Cluster::prepare(1, settings);
    let data = cluster.nodes[0].data.clone();
    let Some(disk) = SmallDisk::mount(&data, 128) else {
        return skip("full disk: a small disk cannot be mounted here (it takes root)");
    };
    let mut cluster = cluster.run_all();
    cluster.set("app", "before", "1");

    // The free space is less than the reserve, but more than half of it.
    let ballast = data.join("ballast");
    let free = free_megabytes(&data);
    fs::write(&ballast, vec![1; (free - 12) << 20]).expect("ballast");
    let url = entry_url(cluster.url(1), "app", "during");
    let full = wait_for("a write to be refused", || {
        cluster.http.put(&url, Some(ADMIN), r#"{"value":"2"}"#)?.such_that(|answer| answer.status >= 300)
    });
    assert_eq!(full.expect(507).slug(), "storage-full");
    assert_eq!(cluster.get(1, "app", "before").expect("an answer").expect(200).value().as_deref(), Some("1"));

    fs::remove_file(&ballast).expect("room again");
    wait_for("writes to work again", || {
        cluster.http.put(&url, Some(ADMIN), r#"{"value":"3"}"#)?.with_status(&[200, 201])
    });
    cluster.node(1).kill();
    cluster.node(1).run();
    cluster.wait_ready();
    assert_eq!(cluster.get(1, "app", "before").expect("an answer").expect(200).value().as_deref(), Some("1"));
    assert_eq!(cluster.get(1, "app", "during").expect("an answer").expect(200).value().as_deref(), Some("3"));
    cluster.node(1).kill();
    drop(disk);
}

#[test]
fn a_full_disk_allows_backups_and_deletes_and_frees_removed_history() {
    let settings = "[storage]\nsegmentBytes = \"256KiB\"\nreserveBytes = \"32MiB\"\n[history]\nmaxBytes = \"64KiB\"\n";
    let cluster = Cluster::prepare(1, settings);
    let data = cluster.nodes[0].data.clone();
    let Some(disk) = SmallDisk::mount(&data, 128) else {
        return skip("freeing a full disk: a small disk cannot be mounted here (it takes root)");
    };
    let mut cluster = cluster.run_all();
    let keys = Vec::from_iter((0..20).map(|n| format!("k{n}")));
    keys.iter().for_each(|key| _ = cluster.set("app", key, &"x".repeat(300 << 10)));
    // The store writes its rows, so that only the deletes can free space.
    cluster.node(1).stop();
    cluster.node(1).run();
    cluster.wait_ready();
    fs::write(data.join("ballast"), vec![1; (free_megabytes(&data) - 29) << 20]).expect("ballast");
    let write = || cluster.http.put(&entry_url(cluster.url(1), "app", "small"), Some(ADMIN), r#"{"value":"1"}"#);
    wait_for("a write to be refused", || write()?.with_status(&[507]));

    let backup = cluster.nodes[0].config.with_file_name("backup").display().to_string();
    printed(&confman(&["backup", &backup, "--address", cluster.url(1), "--key", ADMIN]), 0);
    for key in &keys {
        let url = entry_url(cluster.url(1), "app", key);
        wait_for("a delete", || cluster.http.delete(&url, Some(ADMIN))?.with_status(&[204]));
    }
    wait_for("writes to work again", || write()?.with_status(&[200, 201]));
    cluster.node(1).kill();
    drop(disk);
}

#[test]
fn a_disk_that_fills_up_all_at_once_ends_no_node() {
    let settings = "[storage]\nsegmentBytes = \"256KiB\"\nsnapshotLogBytes = \"4MiB\"\nreserveBytes = \"16MiB\"\n\
                    [history]\nmaxBytes = \"1MiB\"\n";
    let cluster = Cluster::prepare(1, settings);
    let data = cluster.nodes[0].data.clone();
    let Some(disk) = SmallDisk::mount(&data, 200) else {
        return skip("a disk that fills up at once: a small disk cannot be mounted here (it takes root)");
    };
    let mut cluster = cluster.run_all();
    let (url, long) = (cluster.url(1).to_owned(), "x".repeat(20 << 10));
    let value = |n: usize| format!("{n} {long}");
    let ballast = data.join("ballast");
    let load = Load::default();
    let acknowledged = std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let (http, mut acknowledged) = (Http::new(), BTreeMap::new());
            for n in (0..).take_while(|_| !load.is_over()) {
                let (key, body) = (n % 40, serde_json::json!({ "value": value(n) }).to_string());
                match http.put(&entry_url(&url, "app", &format!("k{key}")), Some(ADMIN), &body) {
                    Ok(answer) if matches!(answer.status, 200 | 201) => {
                        acknowledged.insert(key, n);
                        load.count();
                    }
                    // The write was not executed.
                    Ok(answer) if matches!(answer.status, 503 | 507) => pace(),
                    // The outcome is unknown.
                    _ => _ = acknowledged.remove(&key),
                }
            }
            acknowledged
        });
        load.during(|| {
            for _ in 0..4 {
                // Enough for a table of the store and a snapshot.
                load.wait_more(500);
                // Fill the disk completely while the storage engine is writing.
                let mut file = fs::File::create(&ballast).expect("ballast");
                while file.write_all(&[1; 4096]).is_ok() {}
                let health = format!("{url}/health");
                hold_for(Duration::from_secs(1), || _ = cluster.http.get(&health, None).expect("it runs").expect(200));
                drop(file);
                fs::remove_file(&ballast).expect("room again");
            }
            load.wait_more(40);
        });
        writer.join().expect("the writer ends well")
    });
    assert!(cluster.node(1).ended().is_none(), "the node goes on");
    cluster.set("app", "after", "1");
    assert!(acknowledged.len() > 20, "{acknowledged:?}");
    for (key, n) in acknowledged {
        let read = cluster.get(1, "app", &format!("k{key}")).expect("an answer").expect(200).value();
        assert!(read == Some(value(n)), "k{key} is not what was acknowledged last");
    }
    cluster.node(1).kill();
    drop(disk);
}

#[test]
fn a_node_that_cannot_start_for_a_full_disk_says_so() {
    let settings = "[storage]\nsegmentBytes = \"256KiB\"\nreserveBytes = \"16MiB\"\n";
    let cluster = Cluster::prepare(1, settings);
    let data = cluster.nodes[0].data.clone();
    let Some(disk) = SmallDisk::mount(&data, 128) else {
        return skip("a start on a full disk: a small disk cannot be mounted here (it takes root)");
    };
    let mut cluster = cluster.run_all();
    cluster.set("app", "a", "1");
    cluster.node(1).kill();
    let ballast = data.join("ballast");
    let mut file = fs::File::create(&ballast).expect("ballast");
    while file.write_all(&[1; 4096]).is_ok() {}
    drop(file);
    // The node no longer finds its store, so it has to rebuild its state.
    fs::remove_file(data.join("apply/CURRENT-0")).expect("the name of the store");
    cluster.node(1).run();

    let url = cluster.url(1).to_owned();
    let ask = |path: &str| cluster.http.get(&format!("{url}{path}"), Some(READER)).ok();
    wait_for("the node to respond", || ask("/health").ok_or("no response")?.with_status(&[200]));
    for path in ["/health/ready", "/api/v1/config/app/a"] {
        let told = ask(path).expect("an answer").expect(503);
        assert_eq!(told.slug(), "version-not-reached");
        let detail = told.json()["detail"].as_str().expect("a detail").to_owned();
        assert!(detail.contains("is starting") && detail.contains("bytes free"), "{detail}");
    }
    fs::remove_file(&ballast).expect("room again");
    cluster.wait_ready();
    assert_eq!(cluster.get(1, "app", "a").expect("an answer").expect(200).value().as_deref(), Some("1"));
    cluster.node(1).kill();
    drop(disk);
}

#[test]
fn a_log_that_cannot_be_written_stops_nothing() {
    let Ok(full) = fs::OpenOptions::new().write(true).open("/dev/full") else {
        return skip("a log on a full disk: this system has no /dev/full");
    };
    let mut cluster = Cluster::prepare(1, "");
    cluster.node(1).run_logging_to(full);
    cluster.wait_ready();
    cluster.set("app", "a", "1");
    assert_eq!(cluster.get(1, "app", "a").expect("an answer").expect(200).value().as_deref(), Some("1"));
    assert_eq!(cluster.node(1).stop().code(), Some(0));
}

fn free_megabytes(at: &Path) -> usize {
    let output = Command::new("df").args(["--output=avail", "-m"]).arg(at).output().expect("df runs");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    text.lines().last().and_then(|line| line.trim().parse().ok()).expect("df tells what is free")
}
