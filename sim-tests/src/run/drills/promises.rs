//! What clients have begun, and what they know, when a group is split off, moves away, or is restored.

use axum::body::Body;
use confman::api::TREE_BYTES_MAX;
use futures_util::future::{try_join, try_join_all};
use http_body_util::BodyExt;
use serde_json::json;
use tower::ServiceExt;

use super::backups::{backup, wrong_backups};
use super::{Drill, MEMBERS, SECOND, consul, propose, secret, sets, step, txn, with_low};
use crate::clients::{Plain, Scan};
use crate::cluster::ADMIN_KEY;
use crate::host::net::{Disturbance, Effect};
use crate::host::receivers::HOST;
use crate::laws::reports::samples;
use crate::run::checks::{Checked, require, same};
use crate::run::operator::Operator;
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep};
use crate::world::{RESTORED, Stop};

const HOOK: &str = "/api/v1/hooks/hook";

pub(super) async fn check(d: &mut Drill) -> Checked {
    let mut learner = d.newcomer(4).await;
    learner["promote"] = false.into();
    d.ok(1, Plain::post(MEMBERS, Some(learner))).await?;
    d.ok(1, set_hook()).await?;
    d.ok(1, txn(sets("app", 0..5, ""))).await?;
    at_a_late_node(d, 3).await?;
    let before_the_split = backup(d).await?;
    d.steps.push("split".to_owned());
    across_a_split(d).await?;
    let leader = d.ok(1, Plain::get("/api/v1/groups/1")).await?.body["leader"].take();
    at_a_late_node(d, if leader == 3 { 2 } else { 3 }).await?;
    at_a_late_node(d, 4).await?;
    d.steps.push("lists".to_owned());
    lists_of_two_groups(d).await?;
    d.steps.push("repeats".to_owned());
    repeats_around_a_secret(d).await?;
    d.steps.push("move".to_owned());
    watches_go_on(d, Plain::post("/api/v1/groups/1/move", Some(json!({ "voters": [1, 3, 4] })))).await?;
    d.steps.push("slow backups".to_owned());
    slow_backups(d).await?;
    d.obeys_the_laws([1, 3, 4]).await?;
    large_tree(d).await?;
    d.steps.push("restore".to_owned());
    wrong_backups(d, before_the_split).await?;
    across_a_restore(d).await
}

fn set_hook() -> Plain {
    Plain::put(HOOK, json!({ "url": format!("http://{HOST}/"), "values": true }))
}

async fn consul_index(d: &Drill, node: u64) -> Checked<u64> {
    Ok(d.raw(node, consul("app/?keys")).await?.headers().get("x-consul-index").ok_or("no index")?.to_str()?.parse()?)
}

/// The next write reaches the hook within three seconds.
async fn hook_goes_on(d: &Drill, node: u64) -> Checked {
    let written = d.ok(node, Plain::set("app/k0000", "next")).await?.version;
    sleep(SECOND * 3).await;
    require(d.cluster.world().inbox.messages().iter().any(|it| Some(it.revision()) == written), "a hook misses a write")
}

/// Watches and blocking queries at all nodes begin before a request of the operator, and get the write after it.
async fn watches_go_on(d: &Drill, request: Plain) -> Checked {
    let (index, value) = (consul_index(d, 1).await?, format!("at {:?}", elapsed()));
    let hears = async |(node, query)| {
        let told = d.ok(node, Plain::get(format!("/api/v1/watch?{query}")).listening(SECOND * 5)).await?;
        require(
            told.body["events"].to_string().contains(&value),
            &format!("a watch with {query} at node {node} misses a write"),
        )
    };
    let queries = ["prefix=k", "namespace=app", "namespace=app&effective=true"];
    let streams = try_join_all((1..=4).flat_map(|node| queries.map(|query| (node, query))).map(&hears));
    let blocking = try_join_all((1..=4).map(|node| d.ok(node, consul(&format!("app/?keys&index={index}&wait=50s")))));
    let operator = async {
        sleep(SECOND / 2).await;
        d.ok(1, request).await?;
        sleep(SECOND).await;
        d.ok(1, Plain::set("app/k0000", &value)).await
    };
    let began = elapsed();
    try_join(try_join(streams, blocking), operator).await?;
    require(elapsed() < began + SECOND * 10, "a blocking query misses a write")?;
    hook_goes_on(d, 1).await
}

async fn across_a_split(d: &Drill) -> Checked {
    let both = json!([sets("app", [1], "")[0], sets("stays", [1], "")[0], sets("app", [2], "")[0]]);
    let change = d.ok(1, propose(both)).await?.body;
    let published = d.ok(1, step(&change, "publish").with("idempotency-key", "once")).await?;
    let changes = Plain::get("/api/v1/watch?wait=0s").asking("from", change["revision"].as_str());
    let before = d.ok(1, changes.clone()).await?.body["events"].take();
    watches_go_on(d, Plain::post("/api/v1/groups", Some(json!({ "take": ["app"] })))).await?;
    for node in 1..=4 {
        let again = d.ok(node, step(&change, "publish").with("idempotency-key", "once")).await?;
        same("a repeated write", &published.body, &again.body)?;
        let after = d.ok(node, changes.clone()).await?.body["events"].take();
        (0..3).try_for_each(|n| same("an event of an old transaction", &before[n], &after[n]))?;
        for name in ["comments", "revert"] {
            d.expect(node, step(&change, name), &[422]).await?;
        }
    }
    Ok(())
}

/// A node gets a cursor, a position or a session before the entries that they are from. It responds like the leader.
async fn at_a_late_node(d: &Drill, node: u64) -> Checked {
    let net = &d.cluster.world().net;
    let cut =
        net.disturb(Disturbance { from: (1..=4).collect(), to: [node].into(), effect: Effect::Cut { holds: true } });
    let first = d.ok(1, txn(sets("app", 0..3, "first"))).await?.version.ok_or("no version")?;
    d.ok(1, Plain::set(&format!("new{}/k", first.index), "")).await?;

    d.ok(1, secret("app/secret", &first.to_string())).await?;
    let last = d.ok(1, txn(sets("app", 0..3, "last"))).await?.version.ok_or("no version")?;
    let mut reads = vec![
        Plain::get(format!("/api/v1/config/app/secret?minVersion={last}")),
        Plain::get(format!("/api/v1/config/app?at={last}")),
    ];
    for list in [
        "config/app",
        "config/app?effective=true",
        "config/app/k0000/history",
        &format!("diff/app?from={first}"),
        "diff/app?against=none",
        "namespaces",
        "audit",
        "audit/app",
    ] {
        let list = Plain::get(format!("/api/v1/{list}"));
        let page = d.ok(1, list.clone().asking("limit", [1])).await?;
        reads.push(list.asking("cursor", [page.next_cursor().ok_or("no cursor")?]));
    }
    if node != 4 {
        let stale = Plain::get(format!("/api/v1/config/app?minVersion={last}&timeout=50ms&onStale=redirect"));
        same("the status of a read that may be redirected", 307, d.raw(node, stale).await?.status().as_u16())?;
    }
    let compare = async |read: Plain| {
        let (late, leader) = try_join(d.ok(node, read.clone()), d.ok(1, read.clone())).await?;
        let [late, leader] = [late, leader].map(|told| told.body.get("items").unwrap_or(&told.body).to_string());
        same(&format!("{} at node {node}", read.path), leader, late)
    };
    let mend = async {
        sleep(SECOND / 10).await;
        net.calm(cut);
        Ok(())
    };
    try_join(try_join_all(reads.into_iter().map(&compare)), mend).await?;
    sleep(SECOND).await;
    Ok(())
}

/// The names in the two groups alternate. The model checks each page, and that a tree follows the writes in both.
async fn lists_of_two_groups(d: &Drill) -> Checked {
    for namespace in ["ant", "app/one", "apt", "app/two", "bee"] {
        d.ok(1, txn(sets(namespace, 0..2, "listed"))).await?;
        d.ok(1, propose(sets(namespace, [0], ""))).await?;
        let prefix = namespace.replace('/', "%2F");
        d.ok(1, Plain::put(format!("/api/v1/quotas/{prefix}"), json!({ "maxEntries": 9 }))).await?;
        let schemas = json!({ "schemas": { "none": { "type": "string" } } });
        d.ok(1, Plain::put(format!("/api/v1/policies/{prefix}"), schemas)).await?;
        for node in [2, 4] {
            d.ok(node, consul("a?recurse")).await?;
        }
    }
    for (node, limit) in [(2, 1), (4, 2), (1, 3)] {
        for list in ["namespaces?", "search?q=k000&", "changes?", "policies?", "audit/app?"] {
            Scan { cluster: &d.cluster, node }.items(&format!("/api/v1/{list}limit={limit}")).await?;
        }
        d.ok(node, Plain::get("/api/v1/quotas")).await?;
    }
    Ok(())
}

/// A repeated write gets its first response, even if its entry became a secret or was deleted in between.
async fn repeats_around_a_secret(d: &Drill) -> Checked {
    for (node, entry) in [(2, "stays/repeated"), (4, "app/repeated")] {
        for (n, between) in
            [secret(entry, "s"), Plain::delete(format!("/api/v1/config/{entry}"))].into_iter().enumerate()
        {
            let write = Plain::set(entry, "plain").with("idempotency-key", format!("{node}-{n}"));
            let first = d.ok(node, write.clone()).await?;
            d.ok(node, between).await?;
            same("the version of a repeated write", first.version, d.ok(node, write).await?.version)?;
        }
    }
    Ok(())
}

/// Node 2 is a gateway. Its backups wait for their clients, and count against a limit until the node is gone.
async fn slow_backups(d: &Drill) -> Checked {
    d.ok(1, txn(sets("app", 10..13, &"v".repeat(400_000)))).await?;
    let ((process, node), backup) = (d.cluster.node(2).ok_or("node 2 does not run")?, Plain::get("/api/v1/backup"));
    let slow = |seconds| {
        let (router, request) = (node.router(), backup.to_http(&backup.path, ADMIN_KEY).map(Body::from));
        process.tasks().spawn(Caused::new(async move {
            let Ok(response) = router.oneshot(request).await;
            sleep(SECOND * seconds).await;
            response.status() == 200 && response.into_body().collect().await.is_ok()
        }))
    };
    let (first, _second) = (slow(23), slow(100));
    sleep(SECOND).await;
    d.expect(2, backup.clone(), &[503]).await?;
    require(first.await.is_ok_and(|is_whole| is_whole), "a slow client does not get its backup")?;
    require(
        samples(&node.metrics())["confman_backup_last_success_timestamp_seconds"] != 0,
        "the metrics lack a backup",
    )?;
    let _third = slow(100);
    sleep(SECOND).await;
    d.cluster.stop(2, Stop::Crash);
    sleep(SECOND * 22).await;
    for node in [1, 3, 4] {
        d.ok(node, backup.clone()).await?;
    }
    Ok(())
}

/// The limit of a tree is for all groups together.
async fn large_tree(d: &Drill) -> Checked {
    d.ok(1, txn(sets("stays", [0], &"v".repeat(400_000)))).await?;
    with_low(&TREE_BYTES_MAX, 1_400_000, async {
        for (tree, status) in [("app/", 200), ("stays/", 200), ("", 400)] {
            d.expect(1, consul(&format!("{tree}?recurse")), &[status]).await?;
        }
        Ok(())
    })
    .await
}

/// The restored cluster replaces that of the drill.
async fn across_a_restore(d: &mut Drill) -> Checked {
    let operator = Operator { cluster: d.cluster.clone(), laws: d.laws.clone(), patience: SECOND * 10 };
    let restored = d.cluster.another();
    operator.restore(&restored, 1, elapsed(), 1, &mut d.rng).await.ok_or("no backup")?;
    hook_goes_on(d, 1).await?;
    let index = consul_index(d, 1).await?;
    for node in 1..=4 {
        d.cluster.stop(node, Stop::Crash);
    }
    d.cluster = restored;
    sleep(SECOND * 3).await;
    let alone = json!({ "state": "active", "voters": [RESTORED], "learners": [] });
    d.shows(RESTORED, "/api/v1/groups", json!({ "items": [alone, alone] })).await?;
    require(consul_index(d, RESTORED).await? > index, "the index of Consul goes back")?;
    d.shows(RESTORED, HOOK, json!({ "paused": true })).await?;
    d.ok(RESTORED, set_hook()).await?;
    hook_goes_on(d, RESTORED).await
}
