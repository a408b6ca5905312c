//! API keys of the cluster, on real nodes.

use std::time::{Duration, SystemTime};

use serde_json::{Value, json};

use crate::support::{ADMIN, Cluster, SuchThat, entry_url, wait_for};

struct Keys {
    cluster: Cluster,
    leader: u64,
}

impl Keys {
    fn start() -> Keys {
        let cluster = Cluster::start(3, "");
        let leader = cluster.wait_ready();
        Keys { cluster, leader }
    }

    fn post(&self, path: &str, body: &Value) -> Value {
        let url = format!("{}/api/v1/keys{path}", self.cluster.url(self.leader));
        let answer = self.cluster.http.post(&url, Some(ADMIN), &body.to_string()).expect("an answer");
        answer.with_status(&[200, 201]).expect("a key").json()
    }

    /// The status of a read that does not wait for the creation of its key.
    fn status(&self, node: u64, key: &str, namespace: &str) -> u16 {
        self.cluster
            .http
            .stale()
            .get(&entry_url(self.cluster.url(node), namespace, "k"), Some(key))
            .expect("an answer")
            .status
    }
}

fn secret(created: &Value) -> String {
    created["secret"].as_str().expect("a secret").to_owned()
}

#[test]
fn a_new_key_works_at_once_on_all_nodes_and_outlives_them() {
    let mut keys = Keys::start();
    keys.cluster.set("a", "k", "v");
    keys.cluster.set("b", "k", "v");
    for n in 0..20 {
        let new = json!({ "name": format!("ci-{n}"), "grants": [{ "role": "reader", "prefix": "a" }] });
        let key = secret(&keys.post("", &new));
        for node in 1..=3 {
            assert_eq!(keys.status(node, &key, "a"), 200, "node {node} must know {n} already");
            assert_eq!(keys.status(node, &key, "b"), 403);
        }
    }
    let rotated = secret(&keys.post("/ci-1/rotate", &json!({})));
    for id in 1..=3 {
        keys.cluster.node(id).kill();
    }
    for id in 1..=3 {
        keys.cluster.node(id).run();
    }
    keys.leader = keys.cluster.wait_ready();
    assert_eq!(keys.status(keys.leader, &rotated, "a"), 200);
    keys.cluster.converge();
}

#[test]
fn a_key_expires_where_nobody_writes() {
    let keys = Keys::start();
    keys.cluster.set("a", "k", "v");
    // The key must outlast a slow sync of its own creation.
    let expiry = SystemTime::now() + Duration::from_secs(8);
    let since_1970 = expiry.duration_since(SystemTime::UNIX_EPOCH).expect("a clock after 1970").as_millis() as u64;
    let time = confman::base::WallTime(since_1970).to_string();
    let new = json!({ "name": "short", "grants": [{ "role": "reader" }], "expiresAt": time });
    let key = secret(&keys.post("", &new));
    let status = keys.status(1, &key, "a");
    assert!(status == 200 || SystemTime::now() >= expiry, "{status} before the expiry");
    for node in 1..=3 {
        wait_for("the key to expire", || keys.status(node, &key, "a").such_that(|status| *status == 401));
    }
    assert!(SystemTime::now() >= expiry, "it expired early");
}
