//! Work that a cluster must not do. Each budget has a reason, and follows from the design. Node 1 leads.

use futures_util::future::try_join;
use serde_json::json;

use super::checked::{Checked, require};
use super::new_cluster;
use super::requests::{sets, txn};
use super::stage::{SECOND, Stage};
use crate::host::meter::Cost::{self, *};
use crate::plain::Plain;
use crate::receiver::HOST;
use crate::runtime::sleep;
use crate::world::Stop;

const NODES: u64 = 3;
/// What periodic work can add to a count.
const SLACK: u64 = 10;
/// Ten times the polls that the heartbeats of a second need. A loop without a pause has far more.
const IDLE_POLLS: u64 = 4_000;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    let set = &Plain::set("app/k0000", "value");
    let get = |path: &str| Plain::get(format!("/api/v1/{path}"));
    stage.ok(1, txn(sets("app", 0..300, "first"))).await?;
    stage.ok(1, txn(sets("large", 0..40, &"v".repeat(2_000)))).await?;
    stage.ok(1, Plain::put("/api/v1/namespaces/heir", json!({ "parents": ["app"] }))).await?;
    is_idle("an idle cluster does not write").await?;

    let most = [(Syncs, 50 * NODES + SLACK), (FileReads, 0)];
    within(
        "a write is synced once on each node, and not read back",
        &most,
        stage.clients(2, (1, 50), &|_| set.clone()),
    )
    .await?;
    within("concurrent writes share syncs", &[(Syncs, 60)], stage.clients(1, (60, 1), &|_| set.clone())).await?;
    let inherited = &get("config/heir/k0001?effective=true");
    within(
        "current entries are read from memory",
        &[(Searches, SLACK)],
        stage.clients(2, (1, 50), &|_| inherited.clone()),
    )
    .await?;
    let newest = &get("config/app/k0001?consistency=linearizable");
    within(
        "linearizable reads share rounds",
        &[(Frames, 60), (Syncs, NODES)],
        stage.clients(2, (60, 1), &|_| newest.clone()),
    )
    .await?;
    let file = &get("config/large?format=json");
    stage.ok(2, file.clone()).await?;
    within(
        "an unchanged file comes from the cache",
        &[(Searches, SLACK)],
        stage.clients(2, (1, 30), &|_| file.clone()),
    )
    .await?;
    let stream = &get("watch?namespace=app").listening(SECOND / 2);
    let writes = async {
        sleep(SECOND / 10).await;
        stage.clients(1, (1, 20), &|_| set.clone()).await
    };
    let watched = async { try_join(stage.clients(2, (50, 1), &|_| stream.clone()), writes).await.map(drop) };
    within("watchers share what is read for them", &[(Searches, 50 * 20)], watched).await?;

    stage.ok(1, Plain::put("/api/v1/hooks/hook", json!({ "url": format!("http://{HOST}/") }))).await?;
    stage.ok(1, Plain::post("/api/v1/groups", Some(json!({ "take": ["large"] })))).await?;
    is_idle("idle groups and hooks do not write").await?;
    new_cluster::obeys_the_laws(stage, 1..=NODES).await?;
    stage.cluster.stop(3, Stop::Crash);
    is_idle("a dead node causes no work").await
}

async fn is_idle(reason: &str) -> Checked {
    sleep(SECOND * 6).await;
    let wait = async {
        sleep(SECOND * 5).await;
        Ok(())
    };
    within(reason, &[(Syncs, 0), (FileReads, 0), (Polls, 5 * IDLE_POLLS), (LogLines, SLACK)], wait).await
}

async fn within(reason: &str, budgets: &[(Cost, u64)], load: impl Future<Output = Checked>) -> Checked {
    let before = Vec::from_iter(budgets.iter().map(|(cost, _)| cost.total()));
    load.await?;
    budgets.iter().zip(before).try_for_each(|((cost, most), before)| {
        let used = cost.total() - before;
        require(used <= *most, &format!("{reason}: {cost:?} is {used}, and its budget is {most}"))
    })
}
