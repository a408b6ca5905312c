//! One follower after the other has a broken disk. It says so, and does what the guide on failures promises.

use axum::body::Body;
use confman_core::base::GroupId;
use confman_core::base::limits::SNAPSHOT_ENTRIES;
use confman_core::host::KeyRange;
use confman_storage::keys::{Space, meta};
use http_body_util::BodyExt;
use rand::seq::SliceRandom;
use serde_json::{Value, json};
use tower::ServiceExt;

use super::checked::{Checked, require, same};
use super::new_cluster::{self, LOG_ENTRIES_KEPT, RESERVE_BYTES};
use super::requests::lead;
use super::stage::{CAUSE, SECOND, Stage, soon, with_low};
use crate::confidential::ADMIN_KEY;
use crate::host::files::{DiskFault, How};
use crate::laws::reports::samples;
use crate::plain::Plain;
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Damaged, Point, Where};
use crate::seed::stream;
use crate::world::Stop;

const NODES: [u64; 3] = [1, 2, 3];
const ENTRIES_PER_SNAPSHOT: usize = 60;
const CLUSTER: &str = "/api/v1/cluster";

/// One of each kind.
const READS: &[&str] = &[
    "config/app/k0",
    "config/app/k0?consistency=linearizable",
    "config/app/k0/history",
    "config/app",
    "config/app?format=json",
    "config/app?effective=true",
    "diff/app?against=none",
    "namespaces",
    "namespaces/app",
    "search?q=k",
    "watch?wait=0s",
    "audit",
    "audit/verify",
    "backup",
    "quotas",
    "policies",
    "changes",
    "hooks",
];

/// What a node does when it meets its damage, or its lack of space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Work {
    Scrub,
    Apply,
    Backup,
    BuildSnapshot,
    ReceiveSnapshot,
    InstallSnapshot,
    Split,
}

#[derive(Clone, Copy, Debug)]
enum Case {
    DamagedRow(Work),
    NoSpace(Work),
    OtherState,
    FailingTables,
    SlowStart,
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    use Work::*;
    let mut cases = vec![Case::OtherState, Case::FailingTables, Case::SlowStart];
    cases.extend([Scrub, Backup, BuildSnapshot].map(Case::DamagedRow));
    cases.extend([Apply, BuildSnapshot, ReceiveSnapshot, InstallSnapshot].map(Case::NoSpace));
    cases.shuffle(&mut stage.rng);
    // Splits come last, because the other cases expect one store on each node.
    cases.extend([Case::DamagedRow(Split), Case::NoSpace(Split)]);
    with_low(&SNAPSHOT_ENTRIES, ENTRIES_PER_SNAPSHOT, async {
        outgrow_the_log(stage).await?;
        for case in cases {
            let node = stage.pick([2, 3]);
            stage.steps.push(format!("{case:?} at node {node}"));
            match case {
                Case::DamagedRow(work) => damaged_row(stage, node, work).await?,
                Case::NoSpace(work) => no_space(stage, node, work).await?,
                Case::OtherState => other_state(stage, node).await?,
                Case::FailingTables => failing_tables(stage, node).await?,
                Case::SlowStart => slow_start(stage, node).await?,
            }
            stage.caught_up(node).await?;
            stage.ok(node, Plain::set("app/k0", &format!("{case:?}"))).await?;
            stage.shows(node, CLUSTER, json!({ "alarms": [] })).await?;
        }
        new_cluster::obeys_the_laws(stage, NODES).await?;
        lost_state(stage, 3).await
    })
    .await
}

/// Afterwards each node that runs has a new snapshot, and its log no longer has the earlier entries.
async fn outgrow_the_log(stage: &Stage) -> Checked {
    let each = (ENTRIES_PER_SNAPSHOT + LOG_ENTRIES_KEPT as usize) / 10 + 1;
    stage.clients(1, (10, each), &|n| Plain::set(&format!("app/k{}", n % 10), "")).await?;
    sleep(SECOND).await;
    Ok(())
}

async fn split(stage: &Stage) -> Checked {
    let take = json!({ "take": [format!("moved{}", stage.steps.len())] });
    stage.expect(1, Plain::post("/api/v1/groups", Some(take)), &[201, 202]).await.map(drop)
}

fn snapshots(stage: &Stage, node: u64) -> Vec<String> {
    stage.cluster.world().disk(node).paths().into_iter().filter(|path| path.ends_with(".snap")).collect()
}

/// Each node shows the alarm. The damaged one serves no reads and builds no snapshot, until a restart repairs it.
async fn damaged_row(stage: &Stage, node: u64, work: Work) -> Checked {
    const WORDS: &str = "alarm=\"the stored state is damaged";
    let (world, alarms) = (stage.cluster.world(), json!({ "alarms": [{ "kind": "state-damaged", "nodes": [node] }] }));
    let logged = world.logged(WORDS);
    stage.cluster.end(node).await;
    // Applying entries reads none of these rows.
    world.shelf(node).damage_row(&Space::AuditByNamespace.range(GroupId::MAIN));
    stage.cluster.start(node);
    sleep(SECOND / 2).await;
    match work {
        Work::Scrub => soon(async || stage.shows(1, CLUSTER, alarms.clone()).await).await?,
        Work::Backup => {
            let told = stage.raw(node, Plain::get("/api/v1/backup")).await;
            require(!told.is_ok_and(|told| told.status().is_success()), "a backup has a damaged row")?;
        }
        Work::Split => split(stage).await?,
        _ => outgrow_the_log(stage).await?,
    }
    for asked in NODES {
        stage.shows(asked, CLUSTER, alarms.clone()).await?;
    }
    stage.shows(node, "/metrics", json!({ "confman_alarms{kind=\"state-damaged\"}": 1, "confman_ready": 0 })).await?;
    for path in READS {
        stage.expect(node, Plain::get(format!("/api/v1/{path}")), &[500]).await?;
    }
    let before = snapshots(stage, node);
    outgrow_the_log(stage).await?;
    same("the snapshots of a damaged node", before, snapshots(stage, node))?;
    same("the number of log lines about the damage", logged + 1, world.logged(WORDS))?;
    stage.restart(node).await
}

/// The node logs once that it waits for space, and writes no snapshot. With space, it continues by itself.
async fn no_space(stage: &Stage, node: u64, work: Work) -> Checked {
    let (world, floor) = (stage.cluster.world(), RESERVE_BYTES / 8);
    let (free, who) = match work {
        Work::Apply => (floor - 1, "the store"),
        Work::BuildSnapshot => (floor, "building a snapshot"),
        Work::ReceiveSnapshot => (floor, "receiving a snapshot"),
        Work::InstallSnapshot => (floor, "installing a snapshot"),
        _ => (RESERVE_BYTES, "the copy for a new group"),
    };
    let logged = || [format!("{who} waits for space"), format!("{who} continues")].map(|words| world.logged(&words));
    sleep(SECOND).await;
    let (before, files, applied) = (logged(), snapshots(stage, node), stage.node(node)?.observe().applied);
    world.disk(node).disturb(CAUSE, DiskFault::Scarce(free));
    match work {
        Work::Apply => stage.ok(1, Plain::set("app/k1", "")).await.map(drop)?,
        Work::BuildSnapshot => outgrow_the_log(stage).await?,
        Work::Split => split(stage).await?,
        _ => {
            stage.cluster.end(node).await;
            match work {
                Work::ReceiveSnapshot => outgrow_the_log(stage).await?,
                _ => world.shelf(node).break_stores(),
            }
            stage.cluster.start(node);
        }
    }
    sleep(SECOND * 3).await;
    same("the log lines about a wait and its end", [before[0] + 1, before[1]], logged())?;
    same("the snapshots of a node without space", files, snapshots(stage, node))?;
    if work == Work::Apply {
        same("the last applied entry", applied, stage.node(node)?.observe().applied)?;
    }
    world.disk(node).mend(CAUSE);
    sleep(SECOND).await;
    same("the log lines about a wait and its end", before.map(|count| count + 1), logged())
}

/// A node that has seen two states at one revision logs that once, and has the alarm until it restarts.
async fn other_state(stage: &Stage, node: u64) -> Checked {
    let (world, key, witness) = (stage.cluster.world(), meta::summary_key(GroupId::MAIN), 5 - node);
    stage.cluster.end(node).await;
    world.shelf(node).change_row(&KeyRange { end: [&key[..], &[0]].concat().into(), start: key }, |row| {
        let mut summary = meta::decode_summary(row).expect("the node has written it");
        summary.state_hash ^= 1;
        meta::encode_summary(&summary)
    });
    stage.start(node).await?;
    let alarms = [[1, node], [2, 3]].map(|nodes| json!({ "kind": "state-hash-mismatch", "nodes": nodes }));
    stage.shows(witness, CLUSTER, json!({ "alarms": alarms })).await?;
    let logged = world.logged("have different states");
    stage.shows(witness, CLUSTER, json!({ "alarms": alarms })).await?;
    require(logged >= 2 && world.logged("have different states") <= logged, "a mismatch is not logged once")?;
    soon(async || stage.shows(node, "/metrics", json!({ "confman_alarms{kind=\"state-damaged\"}": 1 })).await).await?;
    stage.restart(node).await?;
    stage.shows(witness, CLUSTER, json!({ "alarms": alarms })).await?;
    stage.restart(witness).await?;
    stage.restart(1).await?;
    stage.ok(1, lead(1)).await.map(drop)
}

/// The node starts without a usable store. `strike` comes when it begins to fill a new one from its snapshot.
async fn rebuild(stage: &Stage, node: u64, strike: impl FnOnce() + Send + 'static) {
    let world = stage.cluster.world();
    stage.cluster.end(node).await;
    world.shelf(node).break_stores();
    // The first store is empty.
    world.points.arm(Point::StoreOpened, Where::Node(node), 2, Box::new(move |_| strike()));
    stage.cluster.start(node);
}

/// While there is space, a node tries a store again after a pause. If that never helps, it stops.
async fn failing_tables(stage: &Stage, node: u64) -> Checked {
    let (world, causes) = (stage.cluster.world(), |count| CAUSE + 1..=CAUSE + count);
    let fail = |count| {
        let disk = world.disk(node);
        move || causes(count).for_each(|cause| disk.disturb(cause, DiskFault::FailTable))
    };
    rebuild(stage, node, fail(8)).await;
    sleep(SECOND).await;
    require(stage.node(node).is_err(), "a node repeats a failed write without a pause")?;
    stage.caught_up(node).await?;
    rebuild(stage, node, fail(30)).await;
    world.disk(node).hurt(world.incarnation(node));
    sleep(SECOND * 5).await;
    require(world.running(node).is_none(), "a node tries a failing store for ever")?;
    causes(30).for_each(|cause| world.disk(node).mend(cause));
    stage.start(node).await
}

/// A node that starts is healthy and not ready, has metrics, and names each stage and a lack of space.
async fn slow_start(stage: &mut Stage, node: u64) -> Checked {
    const STAGES: [&str; 4] = ["opening its store", "verifying its snapshot", "reading its log", "applied log entry"];
    let (free, world) = (RESERVE_BYTES - stage.pick([0, 1]), stage.cluster.world());
    stage.cluster.stop(node, Stop::Crash);
    world.shelf(node).break_stores();
    world.disk(node).disturb(CAUSE, DiskFault::LateReads(SECOND / 10));
    world.disk(node).disturb(CAUSE, DiskFault::Scarce(free));
    let (process, entrance) = stage.cluster.boot(node);
    let entrance = entrance.await?;
    let get = async |path: &str, key: &str| -> Checked<(u16, String)> {
        let response = entrance.clone().oneshot(Plain::get(path).to_http(path, key).map(Body::from));
        let Ok(response) = process.tasks().spawn(Caused::new(response)).await?;
        Ok((response.status().as_u16(), String::from_utf8(response.collect().await?.to_bytes().into())?))
    };
    let (mut stages, give_up_at) = (Vec::new(), elapsed() + SECOND * 60);
    while elapsed() < give_up_at {
        sleep(SECOND / 25).await;
        let (health, ready) = (get("/health", "").await?, get("/health/ready", "").await?);
        let (metrics, without_key) = (get("/metrics", ADMIN_KEY).await?, get("/metrics", "").await?);
        if stage.node(node).is_ok() {
            break;
        }
        same("the statuses", [200, 503, 200, 503], [health.0, ready.0, metrics.0, without_key.0])?;
        same("confman_starting", &Value::from(1), &samples(&metrics.1)["confman_starting"])?;
        same("whether a start names a full disk", free < RESERVE_BYTES, ready.1.contains("bytes free"))?;
        stages.extend(STAGES.into_iter().find(|stage| ready.1.contains(stage)));
    }
    world.disk(node).mend(CAUSE);
    stages.dedup();
    same("the stages of a start", &STAGES[..], &stages)
}

/// A node without a store finds its snapshot damaged. It keeps the file as evidence, and each start names it.
async fn lost_state(stage: &Stage, node: u64) -> Checked {
    let (world, mut flip) = (stage.cluster.world().clone(), stream(stage.cluster.world().seed, "drill/damage"));
    let (disk, incarnation) = (world.disk(node), world.incarnation(node) + 1);
    // Other groups would open stores too. They start later, and have snapshots of their own.
    let is_of_main = |path: &String| path.starts_with("snapshot/0-") && path.ends_with(".snap");
    rebuild(stage, node, move || {
        let mut damage = || disk.damage(Damaged::Snapshot, How::FlippedBit, incarnation, &mut flip);
        while damage().is_some_and(|damage| !is_of_main(&damage.path) || damage.offset < 1_024) {}
    })
    .await;
    for named in ["", ".snap.bad is damaged"] {
        sleep(SECOND * 2).await;
        let death = world.deaths().pop().filter(|it| it.node == node && it.incarnation == world.incarnation(node));
        let reason = death.ok_or("a node starts without its state")?.reason;
        require(reason.contains(named), &format!("a node does not name its damaged snapshot: {reason}"))?;
        stage.cluster.start(node);
    }
    Ok(())
}
