//! Without a quorum, a node refuses writes and still serves reads. It recovers by itself.

use crate::support::{ADMIN, Cluster, entry_url, wait_for};

#[test]
fn without_a_quorum_nothing_is_acknowledged_and_it_heals_by_itself() {
    let mut cluster = Cluster::start_for_failover(3, "[requests]\nwriteTimeout = \"1s\"\n");
    cluster.set("app", "kept", "before");
    cluster.converge();
    let left = cluster.wait_ready();
    for id in [1, 2, 3].into_iter().filter(|id| *id != left) {
        cluster.node(id).kill();
    }
    let http = &cluster.http;
    let url = entry_url(cluster.url(left), "app", "lost");
    for _ in 0..3 {
        let answer = http.put(&url, Some(ADMIN), r#"{"value":"x"}"#).expect("the node that is left answers");
        match answer.status {
            503 => assert_eq!(answer.slug(), "no-leader"),
            504 => assert_eq!(answer.slug(), "outcome-unknown"),
            status => panic!("a write without a quorum was answered with {status}: {}", answer.body),
        }
    }
    let base = cluster.url(left).to_owned();
    wait_for("the node to say that it is not ready", || cluster.ready(left)?.with_status(&[503]));
    http.get(&format!("{base}/health"), None).expect("an answer").expect(200);
    let log = cluster.node(left).log_text();
    assert!(!log.contains("/health/ready"), "who asks each second must not fill the log:\n{log}");
    let read = cluster.get_stale(left, "app", "kept").expect("an answer").expect(200);
    assert_eq!(read.value().as_deref(), Some("before"), "an eventual read needs nobody else");

    let back = [1, 2, 3].into_iter().find(|id| *id != left).expect("a node that was killed");
    cluster.node(back).run();
    cluster.wait_ready();
    cluster.set("app", "kept", "after");
    for id in [left, back] {
        assert_eq!(cluster.get(id, "app", "kept").expect("an answer").expect(200).value().as_deref(), Some("after"));
    }
}
