//! Changes of the members that cannot work, or that are done already.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::NodeId;
use confman_core::config::MemberConfig;
use futures_util::future::try_join;
use serde_json::{Value, json};

use super::checked::Checked;
use super::requests::MEMBERS;
use super::stage::Stage;
use crate::cluster::url;
use crate::host::files::Disk;
use crate::host::net::{Disturbance, Effect};
use crate::laws::members::Asked;
use crate::laws::{durable, mistakes};
use crate::plain::Plain;
use crate::runtime::sleep;
use crate::seed::stream;
use crate::world::{COPIES, Stop};

/// No node has this id.
const NOBODY: u64 = 77;

/// An operator adds an empty node as a learner, and removes it again, with all mistakes on the way.
pub(super) async fn play(stage: &mut Stage) -> Checked {
    let (cluster, follower) = (&stage.cluster, stage.follower);
    let at = |id: u64, like: u64| json!({ "id": id, "peer": cluster.peer_address(like), "url": cluster.url(like) });
    let learner = |mut body: Value| {
        body["promote"] = false.into();
        Plain::post(MEMBERS, Some(body))
    };
    let promote = |node| Plain::put(format!("{MEMBERS}/{node}"), json!({ "voter": true }));
    let replace = |old, body| Plain::post(format!("{MEMBERS}/{old}/replace"), Some(body));
    let lead = |node| Plain::post("/api/v1/cluster/leader", Some(json!({ "node": node })));
    let remove = |node| Plain::delete(format!("{MEMBERS}/{node}"));

    start_empty_node(stage).await?;
    let elsewhere = json!({ "id": COPIES, "peer": cluster.peer_address(COPIES), "url": url(NOBODY) });
    change_nothing(
        stage,
        [
            (promote(NOBODY), 404, ""),
            (remove(NOBODY), 404, ""),
            (lead(NOBODY), 404, ""),
            (replace(NOBODY, at(COPIES, COPIES)), 404, ""),
            (promote(follower), 200, ""),
            (replace(follower, at(follower, follower)), 409, "same id"),
            (learner(at(follower, COPIES)), 409, "already a member"),
            (learner(at(COPIES, follower)), 409, "already has this address"),
            (learner(at(NOBODY, NOBODY)), 409, "does not respond"),
            (learner(at(NOBODY, COPIES)), 409, "refused"),
            (learner(elsewhere), 409, "is configured with"),
        ],
    )
    .await?;

    stage.laws.change_asked(Asked::Add { node: COPIES });
    expect(stage, learner(at(COPIES, COPIES)), 201, "").await?;
    let (from, to) = (BTreeSet::from_iter(cluster.world().nodes()), BTreeSet::from([COPIES]));
    let cut = cluster.world().net.disturb(Disturbance { from, to, effect: Effect::Cut { holds: false } });
    stage.ask(stage.leader, Plain::set("probe/unseen", "")).await;
    change_nothing(stage, [(lead(COPIES), 409, "is a learner")]).await?;
    if stage.schedule().groups.is_none() {
        change_nothing(stage, [(replace(COPIES, at(NOBODY, NOBODY)), 409, "cannot be replaced")]).await?;
    }
    // The promotion waits for the learner to catch up. Only its removal can interrupt that.
    let meanwhile = async {
        sleep(Duration::from_millis(500)).await;
        change_nothing(stage, [(lead(follower), 409, "in progress")]).await?;
        expect(stage, remove(COPIES), 204, "").await
    };
    try_join(expect(stage, promote(COPIES), 409, "is being removed"), meanwhile).await?;
    cluster.world().stop(COPIES, Stop::Crash);
    cluster.world().net.calm(cut);
    Ok(change_nothing(stage, [(remove(COPIES), 404, "")]).await?)
}

async fn start_empty_node(stage: &Stage) -> Result<(), String> {
    let (schedule, cluster) = (stage.schedule(), &stage.cluster);
    let disk = Disk::new(schedule.disk.clone(), stream(schedule.seed, "later/disk"));
    disk.set_tap(Arc::new(durable::Tap::new(COPIES, stage.laws.clone())));
    cluster.world().exchange_disk(COPIES, disk);
    cluster.world().shelf(COPIES).take_stores();
    let member = |id| MemberConfig { id: NodeId(id), peer: cluster.peer_address(id), url: cluster.url(id) };
    let members = cluster.members().into_iter().chain([COPIES]).map(member).collect();
    cluster.start_stranger(COPIES, |config| config.members = members).await?;
    sleep(Duration::from_millis(100)).await;
    Ok(())
}

async fn expect(stage: &Stage, request: Plain, status: u16, words: &str) -> Result<(), String> {
    let told = stage.ask(stage.follower, request.clone()).await;
    mistakes::check(told.as_ref(), status, words).map_err(|what| format!("{request:?}: {what}"))
}

async fn change_nothing<const N: usize>(stage: &Stage, requests: [(Plain, u16, &str); N]) -> Result<(), String> {
    let members_at = || stage.cluster.node(stage.leader).map(|(_, leader)| leader.observe().membership.at);
    for (request, status, words) in requests {
        let before = members_at();
        expect(stage, request.clone(), status, words).await?;
        if members_at() != before {
            return Err(format!("{request:?} has changed the members"));
        }
    }
    Ok(())
}
