use std::collections::BTreeSet;

use confman_core::base::NodeId;
use confman_core::model::{GroupMembers, GroupOp, Outcome, Slots, Take};
use expect_test::expect;

use super::*;
use crate::keys::meta;

const NEW: GroupId = GroupId(1);

fn nodes(ids: &[u64]) -> BTreeSet<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// The first membership of [`log`]: three voters and two learners.
fn main() -> GroupMembers {
    GroupMembers { at: LogId::new(0, 0), voters: nodes(&[1, 2, 3]), nodes: nodes(&[1, 2, 3, 4, 5]) }
}

fn prepare() -> GroupOp {
    GroupOp::Prepare(Take { prefixes: [namespace("n")].into(), slots: Slots::parse("7").unwrap() })
}

fn switch() -> GroupOp {
    GroupOp::Switch { group: NEW, main: main() }
}

/// Applies the next entry.
async fn next(apply: &ApplyHandle, op: impl Into<Op>) -> Outcome {
    let index = apply.view().applied().unwrap().index.0 + 1;
    let entry = ApplyEntry { id: LogId::new(1, index), payload: command(op.into(), index) };
    apply.apply_batch(vec![entry]).await.unwrap().remove(0).outcome
}

async fn switched(host: &FakeHost) -> ApplyHandle {
    let apply = applied(host, "bootstrap; a=1", 1).await;
    for op in [prepare(), switch()] {
        assert_eq!(next(&apply, op).await, Outcome::GroupChanged(NEW));
    }
    apply
}

fn hex(bytes: &[u8]) -> String {
    let line = |part: &[u8]| part.iter().map(|byte| format!("{byte:02x}")).chain(["\n".to_owned()]).collect::<String>();
    bytes.chunks(48).map(line).collect()
}

#[tokio::test]
async fn a_switch_is_refused_once_a_change_of_members_has_begun() {
    let host = fake::host();
    let apply = applied(&host, "bootstrap; member joint", 1).await;
    assert_eq!(next(&apply, prepare()).await, Outcome::GroupChanged(NEW));
    assert!(matches!(next(&apply, switch()).await, Outcome::GroupRefused(why) if why.contains("changing")));
    assert_ne!(next(&apply, set("a", "2")).await, Outcome::Moved);
}

#[tokio::test]
async fn rows_stay_sealed_and_members_fixed_until_the_group_is_born() {
    let host = fake::host();
    let apply = switched(&host).await;
    let (hash, to_others) =
        (recomputed_hash(&apply), GroupOp::Move { group: NEW, target: nodes(&[3, 4, 5]), main: main() });
    assert_eq!(next(&apply, set("a", "2")).await, Outcome::Moved);
    next(&apply, GroupOp::Sweep).await;
    assert_eq!(recomputed_hash(&apply), hash);
    for op in [to_others.clone(), GroupOp::Cancel { group: NEW }, switch()] {
        assert!(matches!(next(&apply, op).await, Outcome::GroupRefused(_)));
    }
    next(&apply, GroupOp::Born { group: NEW }).await;
    next(&apply, GroupOp::Sweep).await;
    assert!(rows(&apply).iter().all(|(key, _)| key[0] != crate::keys::Space::Config as u8));
    assert_eq!(recomputed_hash(&apply), apply.status().state_hash);
    assert_eq!(next(&apply, to_others).await, Outcome::GroupChanged(NEW));
}

#[tokio::test]
async fn a_new_group_inherits_nothing_from_late_commands_of_an_earlier_leader() {
    let host = fake::host();
    let apply = applied(&host, "bootstrap; a=1; a=2", 1).await;
    next(&apply, prepare()).await;
    let mut feed = Fork::start(&apply, NEW, |batch| batch).await.unwrap().feed;
    for late in [
        GroupOp::Sweep.into(),
        Op::Trim { floor: apply.view().applied().unwrap() },
        Op::RaiseLevel { level: confman_core::base::Level::NEWEST, by: String::new() },
    ] {
        next(&apply, late).await;
        let ApplyPayload::Command(command) = feed.recv().await.unwrap().remove(0).payload else { panic!("no command") };
        assert_eq!(command.write.op, Op::Inherit { changes: Vec::new(), anchor: None });
    }
}

#[tokio::test]
async fn a_group_keeps_its_voters_if_their_successor_is_removed() {
    for change in [
        GroupOp::Vacate { node: NodeId(3), successor: Some(NodeId(4)) },
        GroupOp::Move { group: NEW, target: nodes(&[1, 2, 4]), main: main() },
    ] {
        let host = fake::host();
        let apply = switched(&host).await;
        let target = || apply.view().registry().groups[&NEW].target.clone();
        next(&apply, GroupOp::Born { group: NEW }).await;
        next(&apply, change).await;
        assert_eq!(target(), nodes(&[1, 2, 4]));
        next(&apply, GroupOp::Vacate { node: NodeId(4), successor: None }).await;
        assert_eq!(target(), nodes(&[1, 2, 3]));
        next(&apply, GroupOp::Vacate { node: NodeId(3), successor: None }).await;
        assert_eq!(target(), nodes(&[1, 2]));
    }
}

#[tokio::test]
async fn the_stored_bytes_of_a_split_stay_as_they_are() {
    let ops = [
        prepare(),
        GroupOp::Cancel { group: NEW },
        switch(),
        GroupOp::Born { group: NEW },
        GroupOp::Sweep,
        GroupOp::Move { group: NEW, target: nodes(&[3, 4, 5]), main: main() },
        GroupOp::Follow { main: main() },
        GroupOp::Vacate { node: NodeId(3), successor: Some(NodeId(4)) },
        GroupOp::Report { group: NEW, members: main() },
    ];
    expect![[r#"
        0f0001016e0107
        0f0101
        0f0201000003010203050102030405
        0f0301
        0f04
        0f050103030405000003010203050102030405
        0f06000003010203050102030405
        0f07030104
        0f0801000003010203050102030405
    "#]]
    .assert_eq(&ops.map(|op| hex(&postcard::to_vec(&Op::from(op)).unwrap())).concat());

    let host = fake::host();
    let apply = applied(&host, "bootstrap", 1).await;
    next(&apply, prepare()).await;
    let mut feed = Fork::start(&apply, NEW, |batch| batch).await.unwrap().feed;
    let mut inherited = String::new();
    for op in [set("a", "1"), switch().into()] {
        next(&apply, op).await;
        let ApplyPayload::Command(command) = feed.recv().await.unwrap().remove(0).payload else { panic!("no command") };
        inherited += &hex(&postcard::to_vec(&command.write.op).unwrap());
    }
    expect![[r#"
        10020100016e0003616e6e0301030100000000016e0161013100010103030303616e6e0000
        10010c01016e010107010101010400000000000000010000000001010400040903616e6e0172000101310001e4d1085b
        cd0a0b912cb9513777f09b2b234079bb1ba0bfb2d0bebd2c3766f0b000b0d94ee2eed429a886a1ded084f1017513c1e4
        68e1346158e41cbb5e9300530a9ebd5a181a364bd7392d317ff60ac8004e0d0819c9e936a2089716eebf70071d
    "#]]
    .assert_eq(&inherited);

    let row = meta::encode_summary(apply.view().summary());
    expect![[r#"
        060101040404fcac819b9084c2faa1abf7fcb3f699c6a9e8029ebd5a181a364bd7392d317ff60ac8004e0d0819c9e936
        a2089716eebf70071d03010101010101010101010101010101010101010101010101010101010101010101000000002c
        0101016e0101070101010104000003010203030102030301020300010101016e0101070101010400040903616e6e0172
        000101310001e4d1085bcd0a0b912cb9513777f09b2b234079bb1ba0bfb2d0bebd2c3766f0b000b0d94ee2eed429a886
        a1ded084f1017513c1e468e1346158e41cbb5e9300530a9ebd5a181a364bd7392d317ff60ac8004e0d0819c9e936a208
        9716eebf70071d0400000005666972737403616e6e017201000003010203050102030405bfac4ea5
    "#]]
    .assert_eq(&hex(&row));
    assert_eq!(meta::decode_summary(&row).as_ref(), Ok(apply.view().summary()));
}
