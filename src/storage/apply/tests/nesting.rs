//! Derived labels. Nodes divide the log into different batches, and must find the same siblings.

use confman_core::base::Level;
use confman_core::model::nesting::LABEL;
use confman_core::model::testing::labels;

use super::*;

#[tokio::test]
async fn a_derived_label_depends_on_the_format_level_and_not_on_batches() {
    for (level, expected) in [(Level::TEAMS, None), (Level::EVIDENCE, Some(labels(&[(LABEL, "1")])))] {
        let mut entries = log("blank; blank; a.b.d=1; del a.b.c; a.b.e=1; del a.b.d; trim 1:4; a.b.f=1");
        let content = Content { labels: Some(labels(&[(LABEL, "1")])), ..Content::default() };
        entries[1].payload = command(Op::RaiseLevel { level, by: "test".to_owned() }, 1);
        entries[2].payload = command(Op::Set { namespace: namespace("n"), key: key("a.b.c"), content }, 2);
        for batch in 1..=entries.len() {
            let host = fake::host();
            let apply = start(&host).await;
            apply_all(&apply, &entries, batch).await;
            let last = apply.view().read_entry(&namespace("n"), &key("a.b.f")).unwrap().unwrap();
            assert_eq!(last.content.labels, expected, "batches of {batch}");
        }
    }
}
