//! When the instances of a namespace cannot vouch for a change.

use confman_core::model::Objection;

use super::*;
use crate::rollouts::objection::find;

/// Each instance is its principal, and whether it checks nothing.
fn objection(rollout: &RolloutView, instances: &[(&str, bool)]) -> Option<Objection> {
    let mut collected = CollectedReports::default();
    for (number, (principal, is_unchecked)) in instances.iter().enumerate() {
        let mut key = instance(number);
        key.id.principal = (*principal).to_owned();
        let mut report = on_version("published");
        report.details.is_unchecked = *is_unchecked;
        collected.instances.insert(key, processes(&[report]));
    }
    find(rollout, &rollout.candidates(&collected, &targets(&followed())))
}

#[test]
fn several_principals_need_a_name_until_the_namespace_has_canaries() {
    let both = [("app", false), ("laptop", false)];
    let principals = ["app".to_owned(), "laptop".to_owned()].into();
    let expected = Objection::SeveralPrincipals { namespace: shop(), principals, count: 2 };
    assert_eq!(objection(&rolling(0, 5), &both), Some(expected));
    assert_eq!(objection(&rolling(1, 5), &both), None);
    assert_eq!(objection(&RolloutView { checked: None, ..rolling(0, 5) }, &both), None);
    let mut named = rolling(0, 5);
    named.reached.insert(shop(), ["app".to_owned(), "laptop".to_owned()].into());
    assert_eq!(objection(&named, &both), None);
}

#[test]
fn instances_that_check_nothing_count_for_nothing_unless_a_person_judges_them() {
    let mut rollout = RolloutView { checked: Some([shop()].into()), ..rolling(0, 5) };
    assert_eq!(objection(&rollout, &[("app", true)]), Some(Objection::Unchecked { namespace: shop() }));
    assert_eq!(objection(&rollout, &[("app", false), ("sidecar", true)]), None);
    assert_eq!(objection(&rolling(0, 5), &[("app", true)]), None);
    rollout.plan.as_mut().unwrap().stages[0].bake = None;
    assert_eq!(objection(&rollout, &[("app", true)]), None);
}
