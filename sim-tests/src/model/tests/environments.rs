use super::*;

fn page(members: Value, items: Value) -> Value {
    let mut page = members;
    (page["items"], page["pagination"]) = (items, json!({ "limit": 50, "hasMore": false }));
    page
}

#[test]
fn a_search_has_the_current_matches_whatever_their_case() {
    let found = |text| json!([{ "namespace": "n", "key": "k", "in": "value", "match": text }]);
    let search = |text, items| {
        Run::new().reads(&format!("/api/v1/search?q={text}"), at(7), page(json!({ "revision": "1:7" }), items))
    };
    search("B", found("b")).holds();
    search("B", json!([])).fails("it lacks");
    search("a", found("a")).fails("the list must end");
}

#[test]
fn a_comparison_in_one_group_is_at_one_revision() {
    let added = json!([{ "change": "added", "key": "k", "after": entry("b", 2, at(7)) }]);
    let compare = |from, items| {
        Run::new().reads("/api/v1/diff/n?against=other", at(7), page(json!({ "from": from, "to": "1:7" }), items))
    };
    compare("1:7", added.clone()).holds();
    compare("1:7", json!([])).fails("it lacks");
    compare("1:6", added).fails("at one revision");
}

#[test]
fn a_read_of_consul_shows_the_state_at_its_index() {
    let first =
        json!([{ "Key": "n/k", "Value": "YQ==", "Flags": 0, "LockIndex": 0, "CreateIndex": 5, "ModifyIndex": 5 }]);
    let read = |query, index: u64| {
        let plain = Plain::get(format!("/v1/kv/n/?recurse{query}")).with("x-consul-token", ADMIN_KEY);
        let mut run = Run::new().asks(2, plain, at(1), 200, first.clone());
        let (_, response) = run.exchanges.last_mut().unwrap().response.as_mut().unwrap();
        response.headers_mut().insert("x-consul-index", index.into());
        run
    };
    read("&stale", 5).holds();
    read("&stale", 4).fails("its index is 4");
    read("", 5).fails("at 7 it must have");
}
