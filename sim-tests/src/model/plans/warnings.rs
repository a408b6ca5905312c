//! The warnings of a plan that concern several keys of an effective namespace.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::reads::Family;
use super::steps::Outcome;
use super::wishes::{Decision, Wish};
use super::{items, warnings_of};
use crate::model::layouts::variable;
use crate::model::references::{Entries, Resolver};
use crate::model::state::text;

/// Checks `broken-reference` and `variable-clash`. `outcomes` has each key of the family.
pub fn check(wish: &Wish, family: &Family, outcomes: &[Outcome<'_>], plan: &Value) -> Result<(), String> {
    let mut broken = BTreeSet::new();
    let mut clashing = BTreeSet::new();
    for namespace in family.descendants.iter().chain([&wish.namespace]) {
        let after = Entries::from_iter(outcomes.iter().filter_map(|it| Some((it.key, it.after(namespace)?))));
        broken.extend(broken_references(wish, namespace, outcomes, &after));
        clashing.extend(new_clashes(&before(outcomes, namespace), &after));
    }
    let warned = |kind| warnings_of(plan, kind).map(|warning| text(&warning["key"]));
    if broken != BTreeSet::from_iter(warned("broken-reference")) {
        return Err(format!("it must warn of the broken references in {broken:?}: {:?}", items(&plan["warnings"])));
    }
    if clashing != BTreeSet::from_iter(warned("variable-clash").map(variable)) {
        return Err(format!("it must warn of the variables {clashing:?}: {:?}", items(&plan["warnings"])));
    }
    Ok(())
}

fn before<'a>(outcomes: &'a [Outcome<'_>], namespace: &str) -> Entries<'a> {
    outcomes.iter().filter_map(|it| Some((it.key, it.before.effective(namespace)?))).collect()
}

/// The keys whose references resolve before the plan, and not after it. A plan does not see those in secrets.
fn broken_references<'a>(wish: &Wish, namespace: &str, outcomes: &[Outcome<'a>], after: &Entries<'_>) -> Vec<&'a str> {
    let resolves_in = |place: &str, outcome: &Outcome<'_>| {
        let Some(old) = outcome.before.effective(place) else { return false };
        let has_references = old["type"] == "string" && old["secret"] != true && text(&old["value"]).contains("${");
        has_references && !Resolver::new(before(outcomes, place), None).resolve(old).is_broken
    };
    let mut resolver = Resolver::new(after.clone(), None);
    let mut broken = Vec::new();
    for outcome in outcomes {
        let Some(new) = after.get(outcome.key).filter(|new| resolver.resolve(new).is_broken) else { continue };
        // An entry that the plan copies may have resolved in the namespace that it comes from.
        let is_set = matches!(outcome.decision, Decision::Set(_)) && new["namespace"] == wish.namespace;
        let origin = wish.origin().or(wish.moment().map(|_| wish.namespace.as_str())).filter(|_| is_set);
        if [namespace].into_iter().chain(origin).any(|place| resolves_in(place, outcome)) {
            broken.push(outcome.key);
        }
    }
    broken
}

/// The variables that a new key shares with another one.
fn new_clashes(before: &Entries<'_>, after: &Entries<'_>) -> Vec<String> {
    let mut keys = BTreeMap::<String, Vec<&str>>::new();
    for key in after.keys() {
        keys.entry(variable(key)).or_default().push(key);
    }
    keys.retain(|_, keys| keys.len() > 1 && keys.iter().any(|key| !before.contains_key(key)));
    keys.into_keys().collect()
}
