use confman::base::GroupId;
use confman::model::{GroupState, Namespace, Registry, Take};

use super::Lineage;
use crate::clients::{Changed, Moment, Outcome, Record, Request};
use crate::laws::testing::{get, revision, set, txn};

const OF_GROUP_1: &str = "1099511627778:12";

/// The namespace `n` is in group 1 since 1:10.
fn registry() -> Registry {
    let take = Take { prefixes: [Namespace::parse("n").unwrap()].into(), ..Take::default() };
    let (group, routes) = Registry::default().plan(&take, &[]).unwrap();
    let (members, target) = Default::default();
    let state = GroupState { birth: revision("1:10"), members, target, size: None };
    Registry { routes, groups: [(group, state)].into(), ..Registry::default() }
}

#[test]
fn a_namespace_has_the_revisions_of_group_0_only_up_to_its_split() {
    let registry = registry();
    let check = |record: Record| Lineage { registry: &registry, group: GroupId(1) }.check(&[record]).is_ok();
    let write = |at| set("w", "k", 0, 1).acknowledged_at(at);
    assert_eq!(["1:9", OF_GROUP_1, "1:11"].map(write).map(check), [true, true, false]);

    let read = |at| get("r", "k", 0, 1).of(Moment::Revision(revision(at)));
    let refused = |at| read(at).with(Outcome::Refused("422 different-groups".to_owned()));
    assert_eq!(["1:9", "1:11"].map(refused).map(check), [false, true]);
    assert_eq!(["1:9", "1:11"].map(|at| read(at).absent_as_of(OF_GROUP_1)).map(check), [true, false]);
}

#[test]
fn each_lineage_has_its_part_of_a_transaction() {
    let results = vec![Changed::Deleted, Changed::Absent];
    let mut record =
        txn("t", &[], &[("a", None), ("b", None)]).with(Outcome::Committed { revision: revision("1:5"), results });
    let Request::Txn { changes, .. } = &mut record.request else { panic!("it is a transaction") };
    changes[0].name.namespace = "other".to_owned();

    let (registry, records) = (registry(), [record]);
    for (group, key, result) in [(0, "a", Changed::Deleted), (1, "b", Changed::Absent)] {
        let part = Lineage { registry: &registry, group: GroupId(group) }.project(&records).remove(0);
        assert_eq!(Vec::from_iter(part.writes().iter().map(|write| write.name.key.clone())), [key]);
        assert_eq!(part.outcome, Outcome::Committed { revision: revision("1:5"), results: vec![result] });
    }
}
