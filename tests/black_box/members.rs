//! Adds, promotes, replaces and removes nodes, and transfers the leadership, over REST.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::support::http::Answer;
use crate::support::{ADMIN, Cluster, READER, SuchThat, wait_for};
use crate::user::text;

/// Sends a request to one node, which forwards it to the leader.
pub fn ask(cluster: &Cluster, by: u64, method: &str, path: &str, body: Option<&Value>) -> Answer {
    let url = format!("{}/api/v1/cluster/{path}", cluster.url(by));
    let bearer = format!("Bearer {ADMIN}");
    let body = body.map(Value::to_string);
    cluster.http.send(method, &url, &[("Authorization", &bearer)], body.as_deref()).expect("a running node answers")
}

/// The request body that adds a node.
pub fn newcomer(cluster: &Cluster, id: u64) -> Value {
    json!({ "id": id, "peer": cluster.peer(id), "url": cluster.url(id) })
}

/// The members according to one node, and whether each of them is a voter.
pub fn voters(cluster: &Cluster, by: u64) -> Result<BTreeMap<u64, bool>, String> {
    let answer = cluster.http.stale().get(&format!("{}/api/v1/cluster/members", cluster.url(by)), Some(READER))?;
    let list = answer.such_that(|answer| answer.status != 503)?.expect(200).json();
    let member = |member: &Value| (member["id"].as_u64().expect("an id"), member["voter"] == true);
    Ok(list["items"].as_array().expect("a list").iter().map(member).collect())
}

pub fn wait_voters(cluster: &Cluster, by: u64, expected: &[u64]) {
    wait_for("the membership to be as it was asked for", || {
        voters(cluster, by)?.such_that(|found| found.keys().eq(expected) && found.values().all(|votes| *votes))
    });
}

/// The audit events of members, oldest first: the actor, the action and the node of each.
pub fn audited(cluster: &Cluster) -> Vec<String> {
    let events = cluster.pages(cluster.wait_ready(), "/audit");
    let of_members = events.iter().rev().filter(|event| text(&event["action"]).starts_with("member."));
    of_members.map(|event| ["actor", "action", "key"].map(|member| text(&event[member])).join(" ")).collect()
}

/// Waits until a node reports at `/health/ready` that it is not a member.
pub fn wait_outside(cluster: &Cluster, id: u64) -> Answer {
    wait_for(&format!("node {id} to say that it is not a member"), || {
        cluster.ready(id)?.with_status(&[503])?.such_that(|answer| answer.slug() == "not-a-member")
    })
}

#[test]
fn a_node_is_added_catches_up_and_votes() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "before", "1");
    cluster.prepare_another(4);
    let follower = cluster.follower();
    let early = ask(&cluster, follower, "POST", "members", Some(&newcomer(&cluster, 4)));
    assert_eq!((early.status, early.slug().as_str()), (409, "membership-conflict"), "{}", early.body);
    assert!(early.body.contains("Start it with an empty data directory"), "{}", early.body);

    cluster.node(4).run();
    wait_outside(&cluster, 4);
    let command = format!("confman cluster add 4 --peer {} --url {}", cluster.peer(4), cluster.url(4));
    cluster.node(4).wait_log(&command);

    let mut learner = newcomer(&cluster, 4);
    learner["promote"] = json!(false);
    ask(&cluster, follower, "POST", "members", Some(&learner)).expect(201);
    let known = wait_for("the new node", || voters(&cluster, follower)?.such_that(|found| found.contains_key(&4)));
    assert!(!known[&4], "it was added as a learner");
    ask(&cluster, follower, "PUT", "members/4", Some(&json!({ "voter": true }))).expect(200);
    wait_voters(&cluster, follower, &[1, 2, 3, 4]);
    cluster.wait_ready();
    let read = cluster.get(4, "app", "before").expect("an answer").expect(200);
    assert_eq!(read.value().as_deref(), Some("1"));
    // The cluster loses two nodes. Without the vote of the new node, it would have no quorum.
    let leader = cluster.wait_ready();
    ask(&cluster, leader, "DELETE", &format!("members/{leader}"), None).expect(204);
    cluster.node(leader).kill();
    let next = cluster.wait_ready();
    cluster.node(next).kill();
    cluster.wait_ready();
    cluster.set("app", "after", "2");
    cluster.converge();
    let removal = format!("admin@test member.remove {leader}");
    assert_eq!(audited(&cluster), ["admin@test member.add 4", "admin@test member.promote 4", &removal]);
}

#[test]
fn a_node_that_is_lost_is_replaced_and_says_so_when_it_comes_back() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "a", "1");
    let lost = cluster.follower();
    cluster.node(lost).kill();
    cluster.prepare_another(4);
    cluster.node(4).run();
    let leader = wait_for("two of three to have a leader", || cluster.leader());
    let replaced = wait_for("the new node to be there", || {
        let answer = ask(&cluster, leader, "POST", &format!("members/{lost}/replace"), Some(&newcomer(&cluster, 4)));
        answer.such_that(|answer| answer.status != 409)
    });
    assert!(matches!(replaced.status, 201 | 202), "{}", replaced.body);
    let left: Vec<u64> = [1, 2, 3, 4].into_iter().filter(|id| *id != lost).collect();
    wait_voters(&cluster, leader, &left);
    cluster.wait_ready();

    cluster.node(lost).run();
    wait_outside(&cluster, lost);
    cluster.node(lost).wait_log("this node was removed from the cluster");
    let read = cluster.get_stale(lost, "app", "a").expect("an answer");
    assert_eq!((read.status, read.slug().as_str()), (503, "not-a-member"), "what it has grows old");
    let shown =
        cluster.http.stale().get(&format!("{}/api/v1/cluster", cluster.url(lost)), Some(READER)).expect("an answer");
    assert_eq!(shown.json()["alarms"][0]["kind"], "not-a-member");
    cluster.node(lost).kill();
    cluster.set("app", "a", "2");
    cluster.converge();
    assert_eq!(audited(&cluster), ["admin@test member.add 4", &format!("admin@test member.replace {lost}")]);
}

#[test]
fn a_node_with_data_or_of_another_cluster_is_not_added() {
    let mut cluster = Cluster::start(3, "");
    let alone = Cluster::start(1, "");
    let leader = cluster.wait_ready();
    let foreign = json!({ "id": 1, "peer": alone.peer(1), "url": alone.url(1) });
    let taken = ask(&cluster, leader, "POST", "members", Some(&foreign));
    assert_eq!(taken.status, 409);
    assert!(taken.body.contains("is already a member"), "{}", taken.body);
    let elsewhere = json!({ "id": 9, "peer": alone.peer(1), "url": alone.url(1) });
    let wrong = ask(&cluster, leader, "POST", "members", Some(&elsewhere));
    assert!(wrong.status == 409 && wrong.body.contains("was refused"), "{}", wrong.body);

    // A wiped node with its old id. The logs contain the command that replaces it.
    let wiped = cluster.follower();
    cluster.node(wiped).kill();
    std::fs::remove_dir_all(&cluster.node(wiped).data).expect("the data goes away");
    cluster.node(wiped).run();
    let peer = cluster.peer(wiped);
    let command = format!("confman cluster replace {wiped} 4 --peer {peer} --url {}", cluster.url(wiped));
    for id in [wiped, leader] {
        cluster.node(id).wait_log(&command);
    }
}

#[test]
fn the_leadership_goes_where_it_is_sent() {
    let cluster = Cluster::start(3, "");
    for round in 0..4 {
        let leader = cluster.wait_ready();
        let to = leader % 3 + 1;
        ask(&cluster, round % 3 + 1, "POST", "leader", Some(&json!({ "node": to }))).expect(200);
        assert_eq!(cluster.wait_ready(), to);
        cluster.set("app", "a", &round.to_string());
    }
    let unknown = ask(&cluster, 1, "POST", "leader", Some(&json!({ "node": 9 })));
    assert_eq!((unknown.status, unknown.slug().as_str()), (404, "not-found"));
}

#[test]
fn what_loses_the_quorum_is_refused_unless_it_is_forced() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "a", "1");
    let leader = cluster.wait_ready();
    let [alive, silent] = [leader % 3 + 1, (leader + 1) % 3 + 1];
    cluster.node(silent).kill();
    let refused = ask(&cluster, leader, "DELETE", &format!("members/{alive}"), None);
    assert_eq!((refused.status, refused.slug().as_str()), (409, "membership-conflict"), "{}", refused.body);
    assert!(refused.body.contains(&format!("node {silent} is not responding")), "{}", refused.body);
    cluster.set("app", "a", "2");

    // The change is in the log, and takes effect once enough voters are running.
    let forced = ask(&cluster, leader, "DELETE", &format!("members/{alive}?force=true"), None);
    assert_eq!((forced.status, forced.slug().as_str()), (504, "outcome-unknown"), "{}", forced.body);
    cluster.node(silent).run();
    let mut left = [leader, silent];
    left.sort();
    wait_voters(&cluster, silent, &left);
    cluster.node(alive).kill();
    cluster.wait_ready();
    cluster.set("app", "a", "3");
    assert_eq!(audited(&cluster), [format!("admin@test member.remove {alive}")]);
}
