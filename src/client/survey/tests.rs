//! The verdicts for views that disagree.

use confman_core::base::AlarmName;
use confman_core::wire::diagnosis::CallFailure;
use confman_core::wire::{Alarm, AlarmKind, Formats};
use serde_json::json;

use super::merge::merge;
use super::*;

/// The view of a node that reaches these of three nodes. Without a leader, they lack five entries.
fn view(node: u64, reached: &[u64], leader: Option<u64>) -> Cluster {
    let member = |id: u64| {
        let applied = if leader.is_some() { "2:9" } else { "2:4" };
        let replica = json!({
            "group": 0, "role": "follower", "leader": leader, "term": 2, "committed": applied, "applied": applied,
            "stateHash": "", "lag": 0, "caughtUp": true,
        });
        let is_reached = reached.contains(&id);
        json!({
            "node": id, "address": format!("n{id}:2"), "url": format!("http://n{id}:1"), "storage": id.to_string(),
            "voter": true, "reachable": is_reached, "groups": Vec::from_iter(is_reached.then_some(replica)),
        })
    };
    let nodes = [1, 2, 3].map(member);
    serde_json::from_value(json!({ "cluster": "c", "node": node, "nodes": nodes, "alarms": [] })).unwrap()
}

/// The report, which must be the same in each order.
fn merged(views: &[Cluster]) -> Cluster {
    let mut order = Vec::from_iter(views);
    let report = merge(order.clone()).unwrap();
    for _ in views {
        order.rotate_left(1);
        assert_eq!(merge(order.clone()).unwrap(), report);
        assert_eq!(merge(order.iter().rev().copied().collect()).unwrap(), report);
    }
    report
}

fn verdict(report: &Cluster) -> String {
    let alarms = report.alarms.iter().map(|it| format!("{:?} {:?}", it.kind, it.nodes));
    Vec::from_iter(alarms.chain(report.warnings.iter().map(|it| format!("{} {:?}", it.kind, it.nodes)))).join(", ")
}

#[test]
fn a_node_that_is_cut_off_is_named_and_not_believed() {
    let mut alone = view(1, &[1], None);
    alone.warnings.push(Warning::new(AlarmName::NoMajority, [2, 3], String::new()));
    alone.warnings.push(Warning::new(AlarmName::DiskFull, [1], String::new()));
    alone.nodes[2].error = Some("refused in the handshake: no [wrong-secret]".to_owned());
    alone.nodes[2].error_kind = Some(CallFailure::Secret);
    let report = merged(&[alone, view(2, &[2, 3], Some(3)), view(3, &[2, 3], Some(3))]);
    assert_eq!(verdict(&report), "cut-off [1], disk-full [1]");
    assert!(report.warnings[0].detail.contains("the same peer.secret"));
    assert_eq!(report.nodes[0].groups[0].lag, 5);
}

#[test]
fn a_survey_is_stale_unless_a_node_gets_the_changes_of_its_leader() {
    let is_stale = |view: Cluster| {
        let views = [("http://n1:1".to_owned(), Ok(view))];
        Survey::of(views.into(), &[], &BTreeSet::new()).unwrap().staleness().is_some()
    };
    let mut follower = view(1, &[1, 2, 3], Some(2));
    assert!(!is_stale(follower.clone()));
    assert!(is_stale(view(1, &[1, 3], Some(2))));
    follower.warnings.push(Warning::new(AlarmName::NoProgress, [1], String::new()));
    assert!(is_stale(follower));
}

#[test]
fn an_error_without_a_known_cause_is_quoted() {
    let detail = |kind: serde_json::Value| {
        let mut view = json!(view(1, &[1, 2], Some(1)));
        view["nodes"][2]["error"] = json!("connection refused");
        view["nodes"][2]["errorKind"] = kind;
        merged(&[serde_json::from_value(view).unwrap()]).warnings.remove(0).detail
    };
    assert_eq!(detail(json!(null)), "node 1 cannot reach node 3: connection refused");
    assert!(detail(json!("of-a-newer-node")).contains("connection refused. Check the network"));
}

#[test]
fn a_broken_link_has_two_ends_and_the_widest_view_compares_clocks() {
    let mut views = [view(1, &[1, 2], Some(2)), view(2, &[1, 2, 3], Some(2)), view(3, &[2, 3], Some(2))];
    let clocks = |nodes| Alarm { kind: AlarmKind::ClocksDiffer, nodes, detail: String::new() };
    views[0].alarms.push(clocks(vec![1, 2]));
    views[1].alarms.push(clocks(vec![1]));
    assert_eq!(verdict(&merged(&views)), "ClocksDiffer [1], link-broken [1, 3]");
}

#[test]
fn a_restore_is_named_only_if_the_majority_is_silent() {
    let last = merged(&[view(1, &[1], None)]);
    assert_eq!(verdict(&last), "no-majority [2, 3], unreachable [2], unreachable [3]");
    let apart = merged(&[view(1, &[1], None), view(2, &[2], None)]);
    assert_eq!(verdict(&apart), "no-majority [3], unreachable [3], link-broken [1, 2]");
    assert_eq!([last, apart].map(|it| it.warnings[0].detail.contains("restore")), [true, false]);
    assert_eq!(verdict(&merged(&[view(1, &[1, 2, 3], None)])), "no-leader []");
}

#[test]
fn an_old_leader_hides_no_upgrade() {
    let mut views = [1, 2].map(|node| view(node, &[1, 2, 3], Some(1)));
    let waits_for = vec!["node 1 runs version 0.6.0".to_owned()];
    views[0].formats = Some(Formats { level: 6, ..Formats::default() });
    views[1].formats = Some(Formats { level: 6, next: Some(7), waits_for, outdated: vec![1], finishes_in_ms: None });
    assert_eq!(verdict(&merged(&views)), "upgrade-unfinished [1]");
}

#[test]
fn a_removed_node_blames_nobody() {
    let mut leader = view(1, &[1, 2], Some(1));
    leader.nodes.pop();
    assert_eq!(verdict(&merged(&[view(3, &[3], None), leader])), "NotAMember [3]");
}

#[test]
fn the_nodes_of_a_new_cluster_are_not_taken_for_removed_ones() {
    let empty = |node| Cluster { nodes: Vec::new(), ..view(node, &[], None) };
    let waiting = merged(&[empty(1), empty(2)]);
    assert_eq!(verdict(&waiting), "NotAMember [1, 2]");
    assert!(waiting.alarms[0].detail.contains("a new cluster forms"));
    assert_eq!(verdict(&merged(&[view(1, &[1, 2, 3], Some(1)), empty(3)])), "");
    let foreign = merged(&[view(1, &[1, 2, 3], Some(1)), Cluster { cluster: "other".to_owned(), ..empty(3) }]);
    assert!(foreign.alarms[0].detail.contains("another cluster"));
}

#[test]
fn a_silent_port_is_named_unless_the_client_is_behind_a_proxy() {
    for (given, expected) in [("http://n1:1", "no-service [2]"), ("http://proxy:1", "")] {
        let silent = ("http://n2:1".to_owned(), Err(Error::Unavailable { why: String::new() }));
        let views = [(given.to_owned(), Ok(view(1, &[1, 2, 3], Some(1)))), silent];
        assert_eq!(
            verdict(&Survey::of(views.into(), &[given.to_owned()], &BTreeSet::new()).unwrap().cluster),
            expected
        );
    }
}

#[test]
fn a_node_that_hangs_in_its_start_is_quoted() {
    let why = "http://n3:1: 503 version-not-reached: the disk has only 0 bytes free".to_owned();
    let starting = ("http://n3:1".to_owned(), Err(Error::Unavailable { why }));
    let views = [("http://n1:1".to_owned(), Ok(view(1, &[1, 2], Some(1)))), starting];
    let report = Survey::of(views.into(), &[], &BTreeSet::from(["http://n3:1".to_owned()])).unwrap().cluster;
    assert_eq!(verdict(&report), "unreachable [3]");
    assert!(report.warnings[0].detail.contains("0 bytes free"));
}
