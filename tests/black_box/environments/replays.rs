//! The requests of the clients that `connect.md` names, and that no test can run.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::with_keys;
use crate::support::Cluster;
use crate::support::http::{Answer, Http};
use crate::user::User;

fn get(cluster: &Cluster, path: &str, headers: &[(&str, &str)]) -> Answer {
    Http::new().send("GET", &format!("{}/{path}", cluster.url(1)), headers, None).unwrap()
}

/// Imports an export of Consul, and returns a key for one application.
fn migrate(cluster: &Cluster) -> String {
    let items =
        ["config/shop/db/host", "config/other/x", "top"].map(|key| json!({ "key": key, "flags": 0, "value": "aA==" }));
    assert_eq!(User::admin(cluster).run("import", &json!(items).to_string()).0, 0);
    User::with(cluster, json!({ "name": "shop", "grants": [{ "role": "reader", "prefix": "config/shop" }] })).key
}

#[test]
fn spring_cloud_consul_starts_with_a_key_for_its_own_folder() {
    let mut cluster = with_keys(1);
    let token = migrate(&cluster);
    let list =
        |folder: &str, more: &str| get(&cluster, &format!("v1/kv/config/{folder}/?recurse&token={token}{more}"), &[]);
    for (folder, status) in [("application", 404), ("application,prod", 404), ("shop", 200), ("shop,prod", 404)] {
        let index: u64 = list(folder, "").expect(status).header("x-consul-index").parse().unwrap();
        list(folder, &format!("&wait=10ms&index={index}")).expect(status);
    }
    for folder in ["other", "other,prod", "application/db"] {
        assert!(!list(folder, "").expect(403).body.contains(&token));
    }
    get(&cluster, "v1/kv/config/application/?recurse&token=wrong", &[]).expect(403);
    get(&cluster, "v1/status/leader", &[]).expect(200);
    assert_eq!(get(&cluster, "v1/catalog/services", &[]).expect(200).json(), json!({}));
    assert!(!cluster.node(1).log_text().contains(&token));
}

/// consul-template and confd use the Go client of Consul, which parses these headers in each response.
#[test]
fn templates_find_migrated_keys_under_their_old_names() {
    let cluster = with_keys(1);
    let token = migrate(&cluster);
    for path in
        ["config/shop?recurse=&stale=&wait=60000ms", "config/shop/db/host?stale=&wait=60000ms", "config?recurse="]
    {
        let answer = get(&cluster, &format!("v1/kv/{path}"), &[("X-Consul-Token", &token)]).expect(200);
        assert_eq!(answer.json()[0]["Key"], "config/shop/db/host");
        assert!(["x-consul-index", "x-consul-lastcontact"].iter().all(|it| answer.header(it).parse::<u64>().is_ok()));
    }
}

#[test]
fn the_java_client_of_spring_cloud_config_gets_its_sources() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("shop/pool.size", "5");
    let basic = format!("Basic {}", STANDARD.encode(format!("user:{}", admin.key)));
    let headers = [
        ("Accept", "application/vnd.spring-cloud.config-server.v2+json"),
        ("Accept-Charset", "utf-8"),
        ("Authorization", &basic),
    ];
    for path in ["spring/-/shop/default", "spring/-/shop/prod,eu/main"] {
        assert_eq!(get(&cluster, path, &headers).expect(200).json()["propertySources"][0]["source"]["pool.size"], "5");
    }
}
