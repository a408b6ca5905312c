//! The usage of a new quota, from an earlier count.

use confman_core::base::{Level, LogIndex};
use confman_core::model::{Clearance, Counted, Limits, Outcome, Usage, View};
use proptest::prelude::*;

use super::*;

#[tokio::test]
async fn a_new_quota_uses_the_count_of_the_leader_and_the_changes_of_its_own_batch() {
    let mut entries = log("a=1; b=22; a=333; del b; c=4444");
    let raise = command(Op::RaiseLevel { level: Level::REVIEWS, by: "test".into() }, 6);
    let op = Op::SetQuota { prefix: namespace("n"), limits: Limits { entries: Some(1), bytes: None } };
    // A wrong count shows that apply does not count again.
    let counted = Some(Counted { upto: LogIndex(2), used: Usage { entries: 102, bytes: 1003 } });
    let write = Write { clearance: Some(Box::new(Clearance { counted, ..Clearance::default() })), ..op.into() };
    let set = Command { stamp: WallTime(7), actor: "ann".into(), request_id: RequestId::parse("r").unwrap(), write };
    for (index, payload) in [(6, raise), (7, ApplyPayload::Command(set.into()))] {
        entries.push(ApplyEntry { id: LogId::new(1, index), payload });
    }
    for batch in [1, 4, 8] {
        let outcome = apply_all(&start(&fake::host()).await, &entries, batch).await.pop().unwrap().outcome;
        let Outcome::QuotaSet(quota) = outcome else { panic!("{outcome:?}") };
        assert_eq!(quota.used, Usage { entries: 102, bytes: 1007 });
    }
}

proptest! {
    #[test]
    fn each_earlier_count_gives_the_current_usage_unless_its_changes_are_trimmed_or_too_many(
        lines in proptest::collection::vec("[abc]=1{0,3}|del [abc]|trim", 1..24),
        prefix in "n|m",
    ) {
        let line = |(at, line): (usize, &String)| line.replace("trim", &format!("trim 1:{}", at / 2 + 1));
        let script = format!("a=1; {}", Vec::from_iter(lines.iter().enumerate().map(line)).join("; "));
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
            let (apply, prefix) = (start(&fake::host()).await, namespace(&prefix));
            let mut counts: Vec<(Counted, usize)> = Vec::new();
            for entry in log(&script) {
                let outcome = apply_all(&apply, std::slice::from_ref(&entry), 1).await.remove(0).outcome;
                let view = apply.view();
                let state = model_view(&view);
                let used = state.usage(&prefix).unwrap();
                for (counted, changes) in &mut counts {
                    *changes += usize::from(matches!(outcome, Outcome::Set { .. } | Outcome::Deleted));
                    let is_kept = state.floor().is_none_or(|floor| floor.index <= counted.upto);
                    let expected = (is_kept && *changes <= 12).then_some(used);
                    assert_eq!(state.usage_since(&prefix, *counted).unwrap(), expected, "{script}: {counted:?}");
                }
                counts.push((Counted { upto: entry.id.index, used }, 0));
            }
        });
    }
}
