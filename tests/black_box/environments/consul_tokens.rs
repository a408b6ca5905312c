//! What a token in the query of a Consul request may read. `tests/clients` runs the clients that send one.

use serde_json::json;

use super::with_keys;
use crate::support::http::Http;
use crate::user::User;

#[test]
fn a_token_opens_only_its_own_folder_and_is_never_quoted() {
    let mut cluster = with_keys(1);
    User::admin(&cluster).put("config%2Fshop/size", "4");
    let grants = json!([{ "role": "reader", "prefix": "config/shop" }]);
    let token = User::with(&cluster, json!({ "name": "shop", "grants": grants })).key;
    let get = |path: &str| Http::new().send("GET", &format!("{}/v1/{path}", cluster.url(1)), &[], None).unwrap();

    for (folder, status) in
        [("shop", 200), ("application", 404), ("other", 403), ("other,prod", 403), ("application/db", 403)]
    {
        let response = get(&format!("kv/config/{folder}/?recurse&token={token}")).expect(status);
        assert!(!response.body.contains(&token));
    }
    get("kv/config/application/?recurse&token=wrong").expect(403);
    // Health checks have no token.
    get("status/leader").expect(200);
    assert_eq!(get("catalog/services").expect(200).json(), json!({}));
    assert!(!cluster.node(1).log_text().contains(&token));
}
