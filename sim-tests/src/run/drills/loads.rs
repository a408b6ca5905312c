//! The loads that have a budget. Node 1 leads. A new one is a line here, and `make sim-budgets`.

use confman::base::WallTime;
use confman::base::limits::{CHANGES_PASSED, RECENT_ENTRIES_BYTES, ROWS_PASSED, TRIMMED_CHANGES, WATCH_BYTES};
use futures_util::future::{try_join, try_join_all};
use serde_json::{Value, json};

use super::{CAUSE, Drill, MEMBERS, SECOND, consul, lead, propose, secret, sets, step, txn, with_low};
use crate::clients::Plain;

use crate::host::files::{DiskFault, How};
use crate::host::meter::Cost;
use crate::host::receivers::HOST;
use crate::laws::reports::samples;
use crate::run::checks::{Checked, require, same};
use crate::runtime::{elapsed, sleep};
use crate::schedule::Damaged;
use crate::world::Stop;

fn set(n: usize) -> Plain {
    Plain::set(&format!("app/k{n:04}"), "value")
}

fn get(path: &str) -> impl Fn(usize) -> Plain {
    move |_| Plain::get(format!("/api/v1/{path}"))
}

fn put(path: &str, body: Value) -> Plain {
    Plain::put(format!("/api/v1/{path}"), body)
}

async fn wait(seconds: u32) -> Checked {
    sleep(SECOND * seconds).await;
    Ok(())
}

/// The version of a write.
async fn written(d: &Drill, write: Plain) -> Checked<String> {
    Ok(d.ok(1, write).await?.version.ok_or("no version")?.to_string())
}

async fn log_time(d: &Drill) -> Checked<WallTime> {
    Ok(d.ok(1, set(0)).await?.body["updatedAt"].as_str().and_then(WallTime::parse).ok_or("no time")?)
}

/// Reads that wait for their time.
async fn future(d: &Drill, node: u64) -> Checked {
    let time = log_time(d).await?.after(SECOND * 7 / 2);
    d.clients(node, (5, 1), &get(&format!("config/app/k0000?at={time}"))).await
}

/// Measures writes while a node has 50 such watches.
async fn watched(d: &Drill, name: &str, node: u64, writes: usize, watch: Plain) -> Checked {
    let write = async {
        sleep(SECOND / 10).await;
        d.clients(1, (1, writes), &set).await
    };
    d.measure(name, async { try_join(d.clients(node, (50, 1), &|_| watch.clone()), write).await.map(drop) }).await
}

fn stream(query: &str) -> Plain {
    Plain::get(format!("/api/v1/watch?{query}")).listening(SECOND / 2)
}

/// Requests that a node cannot serve.
async fn refused(d: &Drill, node: u64, request: &dyn Fn(usize) -> Plain) -> Checked {
    try_join_all((0..5).map(|n| d.expect(node, request(n), &[503, 504, 507]))).await.map(drop)
}

pub(super) async fn writes(d: &Drill) -> Checked {
    d.load("one write", 1, (1, 1), &set).await?;
    d.measure("idle", wait(11)).await?;
    d.load("writes", 1, (1, 80), &set).await?;
    d.shows(1, "/metrics", json!({ "confman_write_duration_seconds_count": 81 })).await?;
    let syncs = samples(&d.node(1)?.metrics())["confman_log_sync_duration_seconds_count"].as_u64();
    require(syncs > Some(81), "the metrics lack syncs")?;
    with_low(&RECENT_ENTRIES_BYTES, 0, d.load("writes beyond the memory", 1, (1, 10), &set)).await?;
    d.load("forwarded writes", 2, (1, 30), &set).await?;
    d.load("concurrent writes", 1, (64, 3), &set).await?;
    d.load("idempotent writes", 2, (1, 20), &|n| set(n / 2).with("idempotency-key", (n / 2).to_string())).await?;
    let bulk = |n| txn(sets("bulk", n * 64..n * 64 + 64, &"v".repeat(1_024)));
    d.load("bulk writes", 1, (1, 4), &bulk).await?;
    d.measure("bulk and small writes", async {
        let timed = async |each, request| {
            let began = elapsed();
            d.clients(1, (1, each), request).await.map(|()| (elapsed() - began) / each as u32)
        };
        let (bulk, small) = try_join(timed(4, &bulk), timed(20, &set)).await?;
        require(bulk > small * 3 / 2, "bulk writes do not yield")
    })
    .await?;
    let quota = |_| put("quotas/bulk", json!({ "maxEntries": 1_000 }));
    d.load("new quota", 1, (1, 1), &quota).await?;
    d.load("changed quota", 1, (1, 5), &quota).await?;
    d.load("new policy", 1, (1, 1), &|_| put("policies/app", json!({ "schemas": { "*": { "type": "string" } } })))
        .await?;
    d.load("checked writes", 1, (1, 30), &set).await?;
    d.load("dry runs", 2, (1, 20), &|n| set(n).asking("dryRun", [true])).await?;
    d.load("secrets", 2, (1, 20), &|n| secret(&format!("vault/k{n}"), "value")).await?;
    d.load("writes over secrets", 1, (1, 20), &|n| Plain::set(&format!("vault/k{n}"), "value")).await?;
    d.load("snapshot", 1, (1, 8), &|_| Plain::set("bulk/large", &"v".repeat(100_000))).await?;
    d.load("writes after a snapshot", 1, (1, 20), &set).await?;

    let mut next_pages = Vec::new();
    for list in ["config/app", "config/app?effective=true", "namespaces", "diff/app?against=none"] {
        let page = d.ok(2, get(list)(0).asking("limit", [1])).await?;
        next_pages.push(get(list)(0).asking("cursor", [page.next_cursor().ok_or("no cursor")?]));
    }

    let later = log_time(d).await?.after(SECOND * 4);
    let key = json!({ "name": "short", "grants": [{ "role": "reader" }], "expiresAt": later.to_string() });
    d.ok(1, Plain::post("/api/v1/keys", Some(key))).await?;
    d.shows(1, "/metrics", json!({ "confman_api_key_expiry_timestamp_seconds": later.0 / 1_000 })).await?;
    let draft =
        json!({ "reason": "later", "ops": sets("app", [0], ""), "publishAt": later.after(SECOND * 4).to_string() });
    let change = d.ok(1, Plain::post("/api/v1/changes", Some(draft))).await?.body;
    let path = format!("/api/v1/changes/{}", change["id"].as_str().unwrap_or_default());
    d.ok(1, step(&change, "publish")).await?;
    d.measure("expiry and timer", wait(9)).await?;
    d.shows(2, &path, json!({ "state": "published" })).await?;

    // One node with more history keeps it for all. Closed changes go with it.
    for node in [3, 2, 1] {
        d.shows(2, &path, json!({ "state": "published" })).await?;
        d.ok(2, lead(if node == 3 { 1 } else { 3 })).await?;
        d.cluster.configure(node, |knobs| knobs.history.retention_ms = 2_000);
        d.restart(node).await?;
        d.measure(&format!("short history from node {node} on"), wait(6)).await?;
    }
    d.expect(2, Plain::get(path), &[404]).await?;
    try_join_all(next_pages.into_iter().map(|page| d.expect(2, page, &[410]))).await?;
    d.shows(2, "/metrics", json!({ "confman_history_bytes": 0 })).await?;
    d.ok(1, txn(sets("bulk", 0..100, ""))).await?;
    with_low(&TRIMMED_CHANGES, 1, d.measure("trimming in steps", wait(6))).await?;
    // Without further history, no step of trimming removes these.
    for n in 0..40 {
        d.ok(1, step(&d.ok(1, propose(sets("app", [n], ""))).await?.body, "reject")).await?;
    }
    d.ok(1, set(0)).await?;
    d.measure("removal of closed changes", wait(6)).await?;
    d.shows(2, "/api/v1/changes", json!({ "items": [] })).await?;
    d.obeys_the_laws(1..=3).await
}

pub(super) async fn reads(d: &Drill) -> Checked {
    d.ok(1, txn(sets("large", 0..40, &"v".repeat(2_000)))).await?;
    let first = written(d, txn(sets("app", 0..300, "first"))).await?;
    let second = written(d, txn(sets("app", 0..300, "second"))).await?;
    d.clients(1, (1, 30), &|n| set(n % 3 * 100)).await?;
    d.ok(1, put("namespaces/heir", json!({ "parents": ["app"] }))).await?;
    d.ok(1, secret("vault/k", "value")).await?;
    for (name, each, path) in [
        ("entries", 30, "config/app/k0001".to_owned()),
        ("large entries", 10, "config/large/k0001".to_owned()),
        ("secret entries", 30, "config/vault/k".to_owned()),
        ("inherited entries", 30, "config/heir/k0001?effective=true".to_owned()),
        ("entries of a session", 30, format!("config/app/k0001?minVersion={second}")),
        ("past entries", 10, format!("config/app/k0001?at={first}")),
        ("short pages", 20, "config/app?limit=5".to_owned()),
        ("lists", 10, "config/app?limit=1000".to_owned()),
        ("large lists", 10, "config/large".to_owned()),
        ("large pages", 5, "config/large?limit=3".to_owned()),
        ("filtered lists", 3, "config/large?limit=1&label=none".to_owned()),
        ("effective lists", 5, "config/heir?limit=1000&effective=true".to_owned()),
        ("files", 10, "config/large?format=json".to_owned()),
        ("past lists", 2, format!("config/app?limit=299&at={first}")),
        ("recent lists", 2, format!("config/app?limit=299&at={second}")),
        ("diffs", 2, format!("diff/app?limit=299&from={first}")),
        ("small diffs", 5, format!("diff/app?from={second}")),
        ("effective diffs", 2, format!("diff/heir?from={second}&effective=true")),
        ("comparisons", 2, "diff/app?against=large".to_owned()),
        ("histories", 5, "config/app/k0000/history?limit=5".to_owned()),
        ("audit pages", 2, "audit?limit=400".to_owned()),
        ("audit pages of a namespace", 2, "audit/app?limit=200".to_owned()),
        ("namespaces", 20, "namespaces".to_owned()),
        ("searches", 2, "search?q=value".to_owned()),
        ("backups", 3, "backup".to_owned()),
    ] {
        d.load(name, 2, (1, each), &get(&path)).await?;
    }
    for (name, limit) in [("small steps of a watch", &WATCH_BYTES), ("short steps of a watch", &CHANGES_PASSED)] {
        with_low(limit, 5, d.load(name, 3, (1, 1), &get(&format!("watch?from={second}&prefix=k02&wait=0s")))).await?;
    }
    d.load("trees", 2, (1, 10), &|_| consul("large/?recurse")).await?;
    let newest = get("config/app/k0001?consistency=linearizable");
    d.load("concurrent linearizable reads", 2, (60, 12), &newest).await?;
    d.load("linearizable reads", 2, (1, 40), &newest).await?;
    let staggered = try_join_all((0..60).map(async |n| {
        sleep(SECOND / 20_000 * n).await;
        d.clients(1, (1, 15), &newest).await
    }));
    d.measure("linearizable reads at the leader", async { staggered.await.map(drop) }).await?;
    let time = log_time(d).await?;
    d.load("reads at a time", 2, (10, 2), &|_| get("config/app/k0000")(0).asking("at", [time])).await?;
    d.measure("idle after reads", wait(2)).await?;

    // What exceeds the memory of a node is read from its store, whether it was loaded or written.
    for (node, kilobytes) in [(2, 5), (3, 200)] {
        d.cluster.configure(node, |knobs| knobs.memory_bytes = Some(kilobytes << 10));
        d.restart(node).await?;
        d.ok(node, txn(sets("app", 0..kilobytes as usize + 20, &"v".repeat(900)))).await?;
        let before = Cost::Searches.total();
        d.load(&format!("entries beyond {kilobytes} kB"), node, (1, 30), &get("config/app/k0001")).await?;
        require(Cost::Searches.total() >= before + 30, "a node keeps more rows than its memory allows")?;
    }
    d.obeys_the_laws(1..=3).await?;

    // A page ends after it has skipped many rows.
    let last = written(d, set(0)).await?;
    for path in [
        "config/app?label=none",
        "config/heir?label=none&effective=true",
        &format!("diff/app?from={last}"),
        &format!("diff/heir?from={last}&effective=true"),
    ] {
        let (path, page) = (format!("/api/v1/{path}"), json!({ "pagination": { "hasMore": true } }));
        with_low(&ROWS_PASSED, 20, d.shows(1, &path, page)).await?;
    }
    Ok(())
}

pub(super) async fn watches(d: &Drill) -> Checked {
    let first = written(d, set(0)).await?;
    d.ok(1, put("namespaces/heir", json!({ "parents": ["app"] }))).await?;
    watched(d, "streams", 2, 20, stream("namespace=app")).await?;
    watched(d, "streams of all", 2, 20, stream("prefix=k")).await?;
    watched(d, "streams of another namespace", 2, 30, stream("namespace=other")).await?;
    watched(d, "effective streams", 2, 10, stream("namespace=heir&effective=true")).await?;
    watched(d, "long polls", 2, 1, get("watch?namespace=app&wait=5s")(0)).await?;
    let resumed = format!("watch?namespace=app&from={first}&wait=5s");
    d.load("resumed polls", 2, (1, 10), &get(&resumed)).await?;
    d.load("polls from another node", 3, (1, 10), &get(&resumed)).await?;
    same(
        "the number of events in one poll",
        Some(81),
        d.ok(3, get(&resumed)(0)).await?.body["events"].as_array().map(Vec::len),
    )?;
    for (name, path, writes) in [
        ("blocking queries", "app/?recurse", 1),
        ("inherited blocking queries", "heir/k0000?stale", 1),
        ("unchanged blocking queries", "app/k0029?stale", 20),
    ] {
        let index = d.ok(1, set(0)).await?.version.unwrap_or_default().index;
        watched(d, name, 2, writes, consul(&format!("{path}&index={index}&wait=3s"))).await?;
    }
    d.load("quiet streams", 2, (5, 1), &|_| stream("namespace=app").listening(SECOND * 5)).await?;

    let (inbox, hook) = (&d.cluster.world().inbox, "/api/v1/hooks/hook");
    d.ok(1, Plain::put(hook, json!({ "url": format!("http://{HOST}/"), "namespace": "app" }))).await?;
    d.load("writes with a hook", 1, (1, 30), &set).await?;
    d.measure("idle hook", wait(3)).await?;
    inbox.disturb(100);
    d.clients(1, (1, 6), &|_| txn(sets("app", 0..60, ""))).await?;
    // The pause after each attempt doubles.
    d.measure("failing hook", wait(40)).await?;
    d.shows(1, "/metrics", json!({ "confman_hook_failures{hook=\"hook\"}": 6 })).await?;
    d.shows(2, hook, json!({ "lag": 6, "responses": vec![json!({ "delivered": false }); 5] })).await?;
    inbox.disturb(0);
    d.measure("recovering hook", wait(24)).await?;
    d.shows(2, hook, json!({ "lag": 0, "responses": vec![json!({ "status": 204 }); 5] })).await?;
    let sizes = inbox.messages().into_iter().map(|it| it.body["data"]["events"].as_array().map_or(0, Vec::len));
    same("the number of events in each message", [[1; 31].as_slice(), &[60; 12]].concat(), sizes.collect())?;
    d.ok(1, Plain::delete(hook)).await?;
    d.load("writes after all watches", 1, (1, 30), &set).await?;
    d.obeys_the_laws(1..=3).await
}

pub(super) async fn failures(d: &Drill) -> Checked {
    let (cluster, world) = (&d.cluster, d.cluster.world());
    d.clients(1, (10, 10), &set).await?;
    d.measure("restart", d.restart(2)).await?;
    d.load("entries after a restart", 2, (1, 30), &get("config/app/k0001")).await?;
    cluster.stop(3, Stop::Crash);
    d.load("writes without a follower", 1, (1, 40), &set).await?;
    d.measure("idle without a follower", wait(4)).await?;
    d.measure("start after a crash", d.start(3)).await?;
    cluster.stop(3, Stop::Crash);
    d.clients(1, (10, 12), &|n| Plain::set(&format!("large/k{n}"), &"v".repeat(9_000))).await?;
    d.measure("start with a snapshot", d.start(3)).await?;
    d.load("entries after a snapshot", 3, (1, 30), &get("config/app/k0001")).await?;
    world.shelf(2).break_stores();
    d.load("rebuild", 2, (1, 1), &set).await?;
    d.load("writes after a rebuild", 2, (1, 20), &set).await?;
    d.load("entries after a rebuild", 2, (1, 30), &get("config/app/k0001")).await?;
    d.measure("reads of the future", future(d, 2)).await?;

    // The log of this follower has room, and its next snapshot has none.
    world.disk(3).disturb(CAUSE, DiskFault::Free(1_800_000));
    d.clients(1, (1, 12), &|n| Plain::set(&format!("large/k{n}"), &"w".repeat(95_000))).await?;
    d.measure("no space for a snapshot", wait(3)).await?;
    world.disk(3).disturb(CAUSE, DiskFault::Free(0));
    cluster.stop(3, Stop::Crash);
    cluster.start(3);
    d.measure("start without space", wait(3)).await?;
    world.disk(3).mend(CAUSE);
    d.measure("space again", d.caught_up(3)).await?;
    wait(2).await?;
    for node in [2, 1] {
        world.disk(node).disturb(CAUSE, DiskFault::Scarce(0));
        wait(1).await?;
        d.shows(node, "/metrics", json!({ "confman_storage_full": 1, "confman_storage_free_bytes": 0 })).await?;
        d.measure(&format!("full disk of node {node}"), wait(2)).await?;
    }
    [1, 2].into_iter().for_each(|node| world.disk(node).mend(CAUSE));
    wait(2).await?;
    d.ok(2, lead(1)).await?;
    d.load("transfers", 3, (1, 4), &|n| lead(2 - n as u64 % 2)).await?;
    let once = |n: usize| set(n).with("idempotency-key", format!("{n}-{}", elapsed().as_secs()));
    let stop = async {
        sleep(SECOND / 200).await;
        cluster.end(1).await;
        Ok(())
    };
    d.measure("stop of the leader", async { try_join(d.clients(2, (1, 20), &once), stop).await.map(drop) }).await?;
    d.start(1).await?;
    d.ok(2, lead(1)).await?;

    world.disk(1).disturb(CAUSE, DiskFault::Stall(elapsed() + SECOND * 12));
    d.measure("hanging leader", async { try_join(d.expect(1, set(0), &[200, 504]), wait(9)).await.map(drop) }).await?;
    same("whether node 1 leads", false, cluster.leader() == Some(1))?;
    wait(3).await?;
    d.ok(2, lead(3)).await?;
    cluster.stop(1, Stop::Crash);
    world.disk(3).disturb(CAUSE, DiskFault::Stall(elapsed() + SECOND));
    let crash = async {
        sleep(SECOND / 10).await;
        Ok(cluster.stop(3, Stop::Crash))
    };
    d.measure("write in doubt", async { try_join(d.expect(2, once(0), &[504]), crash).await.map(drop) }).await?;
    wait(4).await?;
    d.measure("writes without a majority", refused(d, 2, &set)).await?;
    d.measure("reads without a majority", refused(d, 2, &get("config/app?consistency=linearizable"))).await?;
    d.cluster.start(1);
    d.start(3).await?;
    d.obeys_the_laws(1..=3).await?;
    damaged_snapshot(d).await
}

/// A leader stops if a new node refuses its snapshot because the file is damaged.
async fn damaged_snapshot(d: &Drill) -> Checked {
    let world = d.cluster.world();
    d.ok(3, lead(2)).await?;
    let flip = &mut crate::seed::stream(world.seed, "drill/damage");
    world.disk(2).damage(Damaged::Snapshot, How::FlippedBit, world.incarnation(2), flip).ok_or("no snapshot")?;
    world.disk(2).hurt(world.incarnation(2));
    d.expect(3, Plain::post(MEMBERS, Some(d.newcomer(4).await)), &[201, 503, 504]).await?;
    require(world.deaths().iter().any(|it| it.reason.contains(".snap is damaged")), "a leader keeps a damaged snapshot")
}

pub(super) async fn groups(d: &Drill) -> Checked {
    let mut learner = d.newcomer(4).await;
    d.measure("idle with an empty node", wait(6)).await?;
    same("the number of hints how to add it", 1, d.cluster.world().logged("To add it, run `confman cluster add 4"))?;
    learner["promote"] = false.into();
    d.load("new learner", 2, (1, 1), &|_| Plain::post(MEMBERS, Some(learner.clone()))).await?;
    let first = written(d, txn(sets("stays", 0..200, ""))).await?;
    d.ok(1, txn(sets("app", 0..60, &"v".repeat(2_000)))).await?;
    d.ok(1, secret("app/secret", "value")).await?;
    d.load("split", 1, (1, 1), &|_| Plain::post("/api/v1/groups", Some(json!({ "take": ["app"] })))).await?;
    wait(2).await?;
    d.measure("idle groups", wait(10)).await?;
    for (node, place) in [(2, "replica"), (4, "gateway")] {
        d.load(&format!("writes at a {place}"), node, (1, 20), &set).await?;
        let session = d.ok(node, set(0)).await?.session.ok_or("no session")?;
        d.load(&format!("sessions at a {place}"), node, (1, 10), &|n| set(n).with("x-confman-session", &session))
            .await?;
        for (name, each, path) in [
            ("entries", 30, "config/app/k0001"),
            ("secrets", 20, "config/app/secret"),
            ("lists", 3, "config/app?limit=100"),
            ("namespaces", 10, "namespaces"),
            ("audit pages", 3, "audit"),
            ("backups", 3, "backup"),
            ("old changes", 3, &format!("watch?namespace=app&from={first}&wait=1s")),
        ] {
            d.load(&format!("{name} at a {place}"), node, (1, each), &get(path)).await?;
        }
        watched(d, &format!("streams at a {place}"), node, 10, stream("namespace=app")).await?;
        watched(d, &format!("polls of all at a {place}"), node, 1, get("watch?wait=5s")(0)).await?;
        d.load(&format!("quiet streams at a {place}"), node, (5, 1), &|_| stream("prefix=k").listening(SECOND * 3))
            .await?;
        d.measure(&format!("reads of the future at a {place}"), future(d, node)).await?;
    }
    d.load("writes in group 0", 1, (1, 20), &|_| Plain::set("stays/k", "")).await?;
    d.measure("restart with groups", async {
        let stop = async {
            wait(1).await?;
            d.restart(3).await
        };
        try_join(d.ok(3, stream("namespace=app").listening(SECOND * 30)), stop).await.map(drop)
    })
    .await?;
    d.load("move", 1, (1, 1), &|_| Plain::post("/api/v1/groups/1/move", Some(json!({ "voters": [1, 3, 4] })))).await?;
    wait(2).await?;
    d.measure("idle after a move", wait(4)).await?;
    d.load("entries after a move", 4, (1, 30), &get("config/app/k0001")).await?;
    d.cluster.world().disk(3).disturb(CAUSE, DiskFault::Free(0));
    let split = Plain::post("/api/v1/groups", Some(json!({ "take": ["stays"] })));
    d.measure("split with a full disk", async { d.expect(1, split, &[201, 202]).await.map(drop) }).await?;
    d.cluster.world().disk(3).mend(CAUSE);
    d.measure("end of that split", wait(5)).await?;
    d.shows(3, "/metrics", json!({ "confman_group_has_leader{group=\"2\"}": 1 })).await?;
    d.obeys_the_laws(1..=4).await?;
    for node in [2, 4] {
        d.expect(node, set(0).with("x-confman-session", format!("{first}@4000000000000")), &[400]).await?;
    }
    for node in [1, 3, 4] {
        d.cluster.stop(node, Stop::Crash);
    }
    d.measure("reads of a lost group", refused(d, 2, &get("config/app"))).await
}
