use super::*;

/// What a node with this index of group 0 needs for one more request.
fn needs(run: Run, plain: Plain, known: u64) -> Option<String> {
    let model = run.judged().unwrap();
    let exchange = run.asks(2, plain, at(7), 200, Value::Null).exchanges.pop().unwrap();
    let told = Answered::of(2, &exchange.response.as_ref().unwrap().1);
    Some(model.needs(&exchange, &told, known)?.to_string())
}

fn get(query: &str) -> Plain {
    Plain::get(format!("{ENTRY}?{query}"))
}

#[test]
fn a_read_needs_the_newest_entry_that_it_names_or_the_first_after_its_time() {
    let needs = |plain| needs(Run::new(), plain, 1);
    assert_eq!(needs(get("at=1:5&minVersion=1:6")).unwrap(), "index 6 of group 0");
    assert_eq!(needs(get("at=1:5").with("x-confman-session", "1:7@7")).unwrap(), "index 7 of group 0");
    assert_eq!(needs(get(&format!("at={}", time(at(5))))).unwrap(), "index 6 of group 0");
    assert_eq!(needs(get(&format!("at={}", time(at(7))))), None);
    assert_eq!(needs(get("cursor=unknown")), None);
}

#[test]
fn a_node_asks_the_leader_about_what_it_cannot_know() {
    let with_leader = "index 0 of group 0 and a leader with a majority in group 0";
    assert_eq!(needs(Run::new(), get("consistency=linearizable"), 7).unwrap(), with_leader);
    assert_eq!(needs(Run::new(), get("").with("x-api-key", "unknown"), 7).unwrap(), with_leader);
    assert_eq!(needs(Run::new(), set("c"), 7).unwrap(), with_leader);
    assert_eq!(needs(Run::new(), Plain::get("/api/v1/changes"), 0).unwrap(), "index 0 of group 0");
    assert!(needs(Run::split(), get("minVersion=1:11"), 11).unwrap().ends_with("a majority in group 1"));
}

#[test]
fn a_read_needs_the_new_group_once_its_node_has_applied_the_split() {
    assert_eq!(needs(Run::split(), get(""), 9).unwrap(), "index 0 of group 0");
    assert_eq!(needs(Run::split(), get(""), 10).unwrap(), "index 0 of group 1");
}
