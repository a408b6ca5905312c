use confman_core::model::{ContentFilter, EventId, Grants, Role};

use super::*;

fn keys(page: &ListPage) -> Vec<&str> {
    page.entries.iter().map(|entry| entry.key.as_str()).collect()
}

#[tokio::test]
async fn a_list_respects_prefix_cursor_limit_and_size() {
    let host = fake::host();
    let apply = applied(&host, "a=1; a/b=12345; a/c=1; a/d=1; ab=1; b=1; x=1; del a/c", 99).await;
    let (view, n) = (apply.view(), namespace("n"));
    let list = |prefix: &str, after: Option<&str>, limit, bytes| {
        let of = Selection { is_effective: false, namespace: &n, prefix, content: &ContentFilter::default() };
        view.read_list(of, after.map(key).as_ref(), limit, bytes, None).unwrap()
    };
    let all = list("", None, 1000, usize::MAX);
    assert_eq!((keys(&all), all.next.is_some()), (vec!["a", "a/b", "a/d", "ab", "b", "x"], false));
    let page = list("a", None, 2, usize::MAX);
    assert_eq!((keys(&page), page.next.is_some()), (vec!["a", "a/b"], true));
    let page = list("a", Some("a/b"), 2, usize::MAX);
    assert_eq!((keys(&page), page.next.is_some()), (vec!["a/d", "ab"], false));
    let page = list("a/", Some("a/d"), 2, usize::MAX);
    assert_eq!((keys(&page), page.next.is_some()), (vec![], false));
    let page = list("", Some("a/bb"), 1, usize::MAX);
    assert_eq!((keys(&page), page.next.is_some()), (vec!["a/d"], true));
    let entry = confman_core::base::limits::ENTRY_JSON_BYTES + "n".len() + "a".len() + "\"ann\"".len() + "\"1\"".len();
    let page = list("", None, 1000, 2 * entry + 6);
    assert_eq!((keys(&page), page.next.is_some()), (vec!["a", "a/b"], true), "two fit exactly");
    let page = list("", None, 1000, 2 * entry + 5);
    assert_eq!((keys(&page), page.next.is_some()), (vec!["a"], true), "only one fits");
    let page = list("", None, 1000, 1);
    assert_eq!((keys(&page), page.next.is_some()), (vec!["a"], true), "a page has at least one entry");
    let page = list("zz", Some("a"), 9, 1);
    assert_eq!((keys(&page), page.next.is_some()), (vec![], false));
    let of =
        Selection { is_effective: false, namespace: &namespace("n/m"), prefix: "", content: &ContentFilter::default() };
    assert!(view.read_list(of, None, 9, 9, None).unwrap().entries.is_empty());
}

#[tokio::test]
async fn a_list_can_be_filtered_by_type() {
    let host = fake::host();
    let apply = start(&host).await;
    let mut entries = log("");
    for (name, value_type) in [("a", ValueType::Json), ("b", ValueType::String), ("c", ValueType::Json)] {
        let op = Op::Set { namespace: namespace("n"), key: key(name), content: Content::new("1", value_type) };
        entries.push(ApplyEntry { id: LogId::new(1, entries.len() as u64), payload: command(op, 1) });
    }
    // The key had the type before.
    let op = Op::Set { namespace: namespace("n"), key: key("c"), content: Content::new("1", ValueType::String) };
    entries.push(ApplyEntry { id: LogId::new(1, entries.len() as u64), payload: command(op, 1) });
    apply_all(&apply, &entries, 9).await;
    let view = apply.view();
    let list = |value_type, limit, at| {
        let of = Selection {
            is_effective: false,
            namespace: &namespace("n"),
            prefix: "",
            content: &ContentFilter { value_type: Some(value_type), ..ContentFilter::default() },
        };
        let page = view.read_list(of, None, limit, usize::MAX, Some(confman_core::base::LogIndex(at))).unwrap();
        (keys(&page).join(" "), page.next.map(|key| key.to_string()))
    };
    assert_eq!(list(ValueType::Json, 9, 9), ("a".to_owned(), None));
    assert_eq!(list(ValueType::Json, 9, 3), ("a c".to_owned(), None));
    assert_eq!(list(ValueType::Json, 1, 3), ("a".to_owned(), Some("a".to_owned())));
    assert_eq!(list(ValueType::String, 9, 9), ("b c".to_owned(), None));
    assert_eq!(list(ValueType::Yaml, 9, 9), (String::new(), None));
}

/// A page does not have to read a whole namespace. Its cursor may be a key that is not listed.
#[tokio::test]
async fn a_page_ends_early_after_very_many_rows_that_do_not_match() {
    use confman_core::host::{Batch, Stores};
    use confman_core::model::{KeyState, Tombstone};

    use crate::keys::config;

    let store = fake::FakeStores::new().open("s").await.unwrap();
    let (n, mut batch) = (namespace("n"), Batch::default());
    for number in 0..45_000 {
        let (key, deleted_by) = (key(&format!("k{number:05}")), String::new());
        let (revision, deleted_at) = (LogId::new(1, number), WallTime(1));
        let gone = Tombstone { namespace: n.clone(), key: key.clone(), revision, deleted_at, deleted_by };
        batch.put(config::key(GROUP, &n, &key), config::encode_state(&KeyState::Deleted(gone)));
    }
    store.commit(batch).unwrap();
    let view = StateView::open(GROUP, "s", store.view()).unwrap();
    let of = Selection { is_effective: false, namespace: &n, prefix: "", content: &ContentFilter::default() };
    let (mut pages, mut after) = (Vec::new(), None);
    loop {
        let page = view.read_list(of, after.as_ref(), 10, usize::MAX, None).unwrap();
        assert_eq!(page.entries, []);
        after = page.next;
        let Some(place) = &after else { break };
        pages.push(place.as_str()[1..].parse::<u32>().unwrap());
    }
    assert_eq!(pages.len(), 2, "{pages:?}");
    assert!((20_000..20_200).contains(&pages[0]) && (40_000..40_400).contains(&pages[1]), "{pages:?}");
}

#[tokio::test]
async fn a_view_does_not_change() {
    let host = fake::host();
    let apply = applied(&host, "a=1", 9).await;
    let view = apply.view();
    apply_all(&apply, &log("a=1; a=2; bootstrap").split_off(2), 1).await;
    assert_eq!(view.read_entry(&namespace("n"), &key("a")).unwrap().unwrap().content.value, "1");
    assert_eq!((view.applied(), view.cursor_key()), (Some(LogId::new(1, 1)), None));
    let view = apply.view();
    assert_eq!(view.read_entry(&namespace("n"), &key("a")).unwrap().unwrap().content.value, "2");
    assert_eq!(view.cursor_key(), Some([3; 32]));
    assert_eq!(view.read_entry(&namespace("n"), &key("b")).unwrap(), None);
    assert_eq!(view.read_entry(&namespace("m"), &key("a")).unwrap(), None);
}

#[tokio::test]
async fn audit_events_are_returned_newest_first() {
    let host = fake::host();
    let mut entries = log("a=1; a=2; del a");
    let op = Op::Set { namespace: namespace("n/m"), key: key("k"), content: Content::new("v", ValueType::Json) };
    entries.push(ApplyEntry { id: LogId::new(2, 4), payload: command(op, 9) });
    let apply = start(&host).await;
    apply_all(&apply, &entries, 9).await;
    let view = apply.view();
    let ids = |ns: Option<&str>, before: Option<&str>, limit| -> Vec<String> {
        let before = before.map(|id| id.parse::<EventId>().unwrap());
        let events = view.audit_before(ns.map(namespace).as_ref(), before, limit).unwrap();
        events.iter().map(|event| event.id.to_string()).collect()
    };
    assert_eq!(ids(None, None, 99), ["2:4:1", "2:4:0", "1:3:0", "1:2:0", "1:1:1", "1:1:0"]);
    assert_eq!(ids(None, Some("2:4:1"), 2), ["2:4:0", "1:3:0"]);
    assert_eq!(ids(Some("n"), None, 3), ["1:3:0", "1:2:0", "1:1:1"]);
    assert_eq!(ids(Some("n"), Some("1:1:1"), 3), ["1:1:0"]);
    assert_eq!(ids(Some("n/m"), None, 9), ["2:4:1", "2:4:0"]);
    assert_eq!(ids(Some("o"), None, 9), [""; 0]);
    let after = view.audit_after(Some((confman_core::base::LogIndex(2), 0)), 2).unwrap();
    assert_eq!(after.iter().map(|e| e.id.to_string()).collect::<Vec<_>>(), ["1:3:0", "2:4:0"]);
    assert_eq!(view.audit_after(None, 1).unwrap()[0].id.to_string(), "1:1:0");
}

#[tokio::test]
async fn the_size_of_a_page_of_namespaces_is_limited() {
    let host = fake::host();
    let apply = start(&host).await;
    let mut entries = log("");
    for name in ["a", "b", "c"] {
        let (namespace, description) = (namespace(name), "\n".repeat(100));
        let op = Op::SetNamespace { namespace, description, owner: "bob".into() };
        entries.push(ApplyEntry { id: LogId::new(1, entries.len() as u64), payload: command(op, 1) });
    }
    apply_all(&apply, &entries, 9).await;
    let view = apply.view();
    let one = confman_core::base::limits::NAMESPACE_JSON_BYTES + "a".len() + "\"bob\"".len() + 202;
    let listed = |bytes| {
        let page = view.namespaces(("", &Grants::everywhere(Role::Reader)), None, 99, bytes, None).unwrap();
        (page.namespaces.len(), page.more)
    };
    assert_eq!([listed(3 * one), listed(3 * one - 1), listed(1)], [(3, false), (2, true), (1, true)]);
}
