//! The operator of the groups.

use std::time::Duration;

use confman_client::{Client, Error};
use confman_core::base::NodeId;
use confman_core::wire::{AddMemberRequest, SetQuotaRequest, Slug};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::json;

use crate::clients::admin_client;
use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::groups::SETTLES;
use crate::laws::members::Asked;
use crate::laws::{Laws, undisturbed};
use crate::plain::Plain;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep, sleep_until};
use crate::schedule::{GroupChange, GroupStep, NAMESPACES, STEP};
use crate::seed::stream;
use crate::sometimes::Point;

const OPERATOR: Place = FIRST_CLIENT + 970;
const PAUSE: Duration = Duration::from_millis(100);

pub(super) async fn add_learners(cluster: &Cluster, laws: &Laws, learners: &[u64]) {
    let client = admin_client(cluster, OPERATOR, &mut stream(cluster.world().seed, "groups/learners"));
    learners.iter().for_each(|node| cluster.take_into_service(*node));
    for &id in learners {
        laws.change_asked(Asked::Add { node: id });
        let request = AddMemberRequest { id, peer: cluster.peer_address(id), url: cluster.url(id), promote: false };
        while client.add_member(&request, false).await.is_err() {
            sleep(PAUSE).await;
        }
    }
    cluster.set_members(cluster.members().into_iter().chain(learners.iter().copied()).collect());
    // A quota moves with its namespace.
    client.set_quota("b/x", &SetQuotaRequest { max_entries: Some(1_000_000), max_bytes: None }).await.ok();
}

/// Repeats each step until the cluster has accepted it, or can never do so.
pub(super) async fn perform(cluster: Cluster, laws: Laws, steps: Vec<GroupStep>) {
    let (began, mut rng) = (elapsed(), stream(cluster.world().seed, "groups/operator"));
    for GroupStep { at_ms, change } in steps {
        sleep_until(began + Duration::from_millis(at_ms)).await;
        laws.split_asked();
        loop {
            let client = admin_client(&cluster, OPERATOR, &mut rng);
            cluster.world().points.begin_operation(STEP);
            let told = attempt(&cluster, &client, &change, &mut rng).await;
            cluster.world().trace.of_run(
                "operator",
                &[("told", crate::trace::Member::Text(&format!("{told:?}")))],
                format_args!("{change:?}"),
            );
            match told {
                Ok(()) => break,
                Err(error) if error.to_string().contains("only group 0 can be split") => break,
                Err(error) if let Some(path) = in_the_way("quota of", &error) => drop(client.delete_quota(&path).await),
                Err(error) if let Some(path) = in_the_way("policy of", &error) => {
                    remove(&cluster, [delete_policy(&path)], &mut rng).await;
                }
                Err(error) if let Some(id) = in_the_way("open change", &error) => {
                    let close = |step| Plain::post(format!("/api/v1/changes/{id}/{step}"), None);
                    remove(&cluster, ["reject", "confirm"].map(close), &mut rng).await;
                }
                Err(error) if let Some(both) = in_the_way("inheritance from", &error) => {
                    remove(&cluster, [orphan(&cluster, both.rsplit(' ').next().unwrap_or_default())], &mut rng).await;
                }
                Err(error @ (Error::Unavailable { .. } | Error::OutcomeUnknown { .. })) => {
                    if cluster.schedule().is_undisturbed() {
                        laws.judge(elapsed(), undisturbed::NAME, Err(format!("{change:?}: {error}")));
                    }
                }
                Err(error) if error.slug() == Some(Slug::GroupConflict) => {}
                Err(error) => return laws.judge(elapsed(), SETTLES, Err(format!("{change:?} fails: {error:?}"))),
            }
            sleep(PAUSE).await;
        }
    }
}

/// The name of the quota, policy, change request or inheritance that would cover two groups.
fn in_the_way(noun: &str, error: &Error) -> Option<String> {
    Some(error.to_string().split_once(&format!("the {noun} "))?.1.split_once(" would cover")?.0.to_owned())
}

/// Sends the requests that remove an obstacle to a split.
async fn remove(cluster: &Cluster, requests: impl IntoIterator<Item = Plain>, rng: &mut StdRng) {
    cluster.world().trace.sometimes(Point::SplitMetReview);
    let node = *cluster.in_service().choose(rng).expect("a cluster has nodes");
    let send = async |request: Plain| Some(request.send(cluster, OPERATOR, node, ADMIN_KEY).await?.slug().to_owned());
    let mut slugs = Vec::new();
    for request in requests {
        slugs.extend(send(request).await);
    }
    // A parent keeps its policy while a reviewed namespace inherits from it.
    if slugs.iter().any(|it| it == "inheritance-conflict") {
        for descendant in &NAMESPACES[..cluster.schedule().workload.namespaces] {
            slugs.extend(send(orphan(cluster, descendant)).await);
        }
    }
    // A namespace keeps the parent from which it has a required key.
    if slugs.iter().any(|it| it == "schema-violation") {
        for prefix in NAMESPACES {
            send(delete_policy(prefix)).await;
        }
    }
}

fn delete_policy(prefix: &str) -> Plain {
    Plain::delete(format!("/api/v1/policies/{}", prefix.replace('/', "%2F")))
}

/// Removes the parents of a namespace.
fn orphan(cluster: &Cluster, namespace: &str) -> Plain {
    let plain = Plain::put(format!("/api/v1/namespaces/{}", namespace.replace('/', "%2F")), json!({ "parents": [] }));
    plain.asking("override", cluster.schedule().workload.has_reviews().then_some("split"))
}

async fn attempt(cluster: &Cluster, client: &Client, change: &GroupChange, rng: &mut StdRng) -> Result<(), Error> {
    let registry = newest_registry(cluster);
    match change {
        GroupChange::Split(prefix) => client.split(&[prefix], None).await.map(drop),
        GroupChange::SplitSlots(slots) => client.split(&[], Some(slots)).await.map(drop),
        GroupChange::Cancel(prefix) => {
            let (other, prefix) = (client.clone(), prefix.clone());
            let splitting = spawn(async move { other.split(&[&prefix], None).await.is_ok() });
            sleep(Duration::from_millis(rng.random_range(5..80))).await;
            if client.cancel_split(registry.last_group.0 + 1).await.is_ok() {
                cluster.world().trace.count("splits cancelled");
            }
            splitting.await.ok();
            Ok(())
        }
        GroupChange::Move { nth, size, to } => {
            let Some(group) = registry.groups.keys().cycle().nth(*nth) else {
                return Err(Error::Unavailable { why: "no node has a group yet".to_owned() });
            };
            let mut voters = to.clone();
            voters.retain(|node| registry.main.nodes.contains(&NodeId(*node)) && !cluster.is_lost(*node));
            let Some(voters) = voters.get(..*size).or(voters.get(..3)) else { return Ok(()) };
            client.move_group(group.0, voters).await.map(|_| cluster.world().trace.count("groups moved"))
        }
    }
}
