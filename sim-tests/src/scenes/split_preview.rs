//! The dry run of a split.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{GroupId, LogId};
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use super::checked::{Checked, needs};
use super::stage::Stage;
use crate::clients::Scan;
use crate::laws::reports::check_has;
use crate::model::is_within;
use crate::plain::Plain;
use crate::schedule::NAMESPACES;

/// The number of transactions that a dry run names.
const NAMED_MAX: usize = 100;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    needs(stage.schedule().groups.is_none(), "one group")?;
    let judged = previews_a_split(stage).await;
    stage.without_election(judged)
}

/// Compares it with the lists and the audit log, which the model has checked.
async fn previews_a_split(stage: &mut Stage) -> Result<(), String> {
    let (schedule, scan) = (stage.cluster.schedule(), Scan { cluster: &stage.cluster, node: stage.follower });
    let prefix = *NAMESPACES[..schedule.workload.namespaces].choose(&mut stage.rng).expect("there is one");
    let floor = || Some(stage.cluster.node(stage.follower)?.1.history(GroupId::MAIN, u64::MAX)?.floor);
    let (before, moves) = (floor(), |namespace: &&str| is_within(namespace, prefix));
    let request = Plain::post("/api/v1/groups", Some(json!({ "take": [prefix], "dryRun": true })));
    let told = stage.ask(stage.follower, request).await.ok_or("a dry run has no response")?;
    let Some(floor) = before.filter(|_| before == floor() && !told.body.to_string().contains("would cover two groups"))
    else {
        return Ok(());
    };

    let (namespaces, mut entries) = (scan.items("/api/v1/namespaces?limit=1000").await?, 0);
    let moved = Vec::from_iter(namespaces.iter().filter_map(|it| it["path"].as_str()).filter(moves));
    for path in &moved {
        entries += scan.items(&format!("/api/v1/config/{path}/-?limit=1000&fields=key")).await?.len();
    }
    let mut changed: BTreeMap<LogId, BTreeSet<&str>> = BTreeMap::new();
    for event in
        stage.events.iter().filter(|event| event["action"].as_str().is_some_and(|it| it.starts_with("config.")))
    {
        let revision = event["revision"].as_str().and_then(|text| text.parse().ok()).ok_or("no revision")?;
        changed.entry(revision).or_default().extend(event["namespace"].as_str());
    }
    changed.retain(|revision, all| Some(*revision) > floor && all.iter().any(moves) && !all.iter().all(moves));
    let named =
        changed.iter().rev().take(NAMED_MAX).map(|(at, all)| json!({ "revision": at.to_string(), "namespaces": all }));
    let expected = json!({
        "namespaces": moved.len(), "entries": entries, "transactionCount": changed.len(),
        "transactions": Value::from_iter(named),
    });
    stage.count("splits previewed");
    check_has(&expected, &told.body).map_err(|what| format!("the dry run of a split of {prefix}: {what}: {told:?}"))
}
