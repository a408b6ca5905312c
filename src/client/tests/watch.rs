//! A watch continues at its position, whatever nodes do.

use confman_core::wire::WatchMessage;

use super::*;
use crate::Watch;

/// A page of events, each written `revision key`.
fn page(events: &[&str], next: &str) -> Value {
    let event = |event: &&str| {
        let (revision, key) = event.split_once(' ').expect("a revision and a key");
        json!({"action": "delete", "namespace": "n", "key": key, "revision": revision})
    };
    json!({"events": events.iter().map(event).collect::<Vec<_>>(), "next": next})
}

fn describe_message(message: &WatchMessage) -> String {
    let keys: Vec<&str> = message.events.iter().map(|event| event.key.as_str()).collect();
    format!("{} {}", message.revision, keys.join("+"))
}

/// The next revisions, and the position of the watch after each.
async fn next(watch: &mut Watch, count: usize) -> Vec<String> {
    let mut all = Vec::new();
    for _ in 0..count {
        let message = watch.next().await.map_or_else(|error| error.to_string(), |message| describe_message(&message));
        all.push(format!("{message} @{}", watch.position()));
    }
    all
}

/// The requests since the last call, with their nodes.
fn polls(net: &Net) -> Vec<String> {
    let mut state = net.state();
    let requests = std::mem::take(&mut state.requests);
    let nodes = std::mem::take(&mut state.log);
    let query = |request: &Request<Bytes>| {
        request.uri().query().and_then(|query| query.split("&timeout").next()).expect("a query").to_owned()
    };
    nodes.iter().zip(&requests).map(|(node, request)| format!("{node} {}", query(request))).collect()
}

#[tokio::test(start_paused = true)]
async fn each_revision_is_returned_once_and_the_next_poll_starts_after_it() {
    let (client, net, _host) = client(&["200 200 break break", "504", "200"]);
    net.state().bodies =
        [page(&["5:2 a", "5:2 b", "5:3 a"], "5:4"), page(&["5:5 a"], "5:5"), page(&["6:7 c"], "6:9")].into();
    let mut watch = client.watch(Some("n"), "p/", Some("5:1")).await.expect("a watch");
    assert_eq!(watch.position(), "5:1");
    assert_eq!(next(&mut watch, 4).await, ["5:2 a+b @5:2", "5:3 a @5:4", "5:5 a @5:5", "6:7 c @6:9"]);
    expect![[r#"
        GET a wait=0ms&namespace=n&prefix=p%2F&from=5%3A1
        GET a wait=4000ms&namespace=n&prefix=p%2F&from=5%3A4
        GET a wait=4000ms&namespace=n&prefix=p%2F&from=5%3A5
        GET a wait=4000ms&namespace=n&prefix=p%2F&from=5%3A5
        GET b wait=4000ms&namespace=n&prefix=p%2F&from=5%3A5
        GET c wait=4000ms&namespace=n&prefix=p%2F&from=5%3A5"#]]
    .assert_eq(&polls(&net).join("\n"));
}

#[tokio::test(start_paused = true)]
async fn a_position_after_a_split_names_the_new_group() {
    let (client, net, _host) = client(&[""]);
    let (born, later) = ("5:3,1099511627776:3", "5:6,1099511627782:9");
    net.state().bodies = [page(&[], born), page(&["5:4 a", "5:6 a"], later)].into();
    let mut watch = client.watch(None, "", Some("5:1")).await.expect("a watch");
    assert_eq!(next(&mut watch, 2).await, ["5:4 a @5:4,1099511627776:3", &format!("5:6 a @{later}")]);
}

#[tokio::test(start_paused = true)]
async fn without_a_revision_it_starts_now() {
    let (client, net, _host) = client(&[""]);
    net.state().bodies = [page(&["5:2 before"], "5:4"), page(&["5:5 a"], "5:5")].into();
    let mut watch = client.watch(None, "", None).await.expect("a watch");
    assert_eq!(watch.position(), "5:4");
    assert_eq!(next(&mut watch, 1).await, ["5:5 a @5:5"]);
    assert_eq!(polls(&net), ["GET a wait=0ms", "GET a wait=4000ms&from=5%3A4"]);
}

#[tokio::test(start_paused = true)]
async fn after_an_empty_response_a_majority_confirms_the_node() {
    let (client, net, _host) = client(&["200 200 503", ""]);
    net.state().bodies = [page(&[], "5:1"), page(&[], "5:2"), page(&["5:3 a"], "5:3"), page(&["5:4 a"], "5:4")].into();
    let mut watch = client.watch(None, "", Some("5:1")).await.expect("a watch");
    assert_eq!(next(&mut watch, 2).await, ["5:3 a @5:3", "5:4 a @5:4"]);
    assert_eq!(net.state().log[1..], ["GET a", "GET a", "GET b", "GET b"]);
    assert_eq!(consistency_headers(&net)[1..], ["1:7 -", "1:7 linearizable", "1:7 linearizable", "1:7 -"]);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_hangs_does_not_shorten_the_long_poll_of_the_next_one() {
    let (client, net, host) = client(&["200 hang", "held"]);
    net.state().bodies = [page(&[], "5:1"), page(&["5:2 a"], "5:2")].into();
    let mut watch = client.watch(None, "", Some("5:1")).await.expect("a watch");
    let began = host.host.clock.now();
    assert_eq!(next(&mut watch, 1).await, ["5:2 a @5:2"]);
    assert_eq!(host.host.clock.now().since(began).as_millis(), 4750 + 4000);
    assert_eq!(net.state().log, ["GET a", "GET a", "GET b"]);
}

#[tokio::test(start_paused = true)]
async fn after_an_error_or_a_dropped_future_it_continues_at_the_same_position() {
    let (client, net, _host) = client(&["200 410 200 200 200 hang 200"]);
    let wrong = [page(&["5:3 a", "5:2 b"], "5:4"), page(&["5:1 told"], "5:4"), page(&["5:3 a"], "5:2")];
    net.state().bodies = [vec![page(&[], "5:1")], wrong.to_vec(), vec![page(&["5:2 b"], "5:4")]].concat().into();
    let mut watch = client.watch(None, "", Some("5:1")).await.expect("a watch");
    let error = watch.next().await.expect_err("the history was removed");
    assert_eq!((error.slug(), error.oldest()), (Some(confman_core::wire::Slug::Compacted), Some("5:3")));
    for _ in wrong {
        let error = watch.next().await.expect_err("out of order");
        assert!(error.to_string().contains("out of order"), "{error}");
    }
    assert!(tokio::time::timeout(Duration::from_secs(1), watch.next()).await.is_err());
    assert_eq!(next(&mut watch, 1).await, ["5:2 b @5:4"]);
    assert!(polls(&net)[1..].iter().all(|poll| poll == "GET a wait=4000ms&from=5%3A1"));
}
