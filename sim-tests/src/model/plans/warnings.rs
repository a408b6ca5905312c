//! The warnings of a plan that concern several keys of an effective namespace.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::reads::Family;
use super::steps::Outcome;
use super::wishes::{Decision, Wish};
use super::{items, warnings_of};
use crate::model::environments::is_secret;
use crate::model::layouts::{as_text, variable};
use crate::model::references::{Entries, Resolver, syntax};
use crate::model::state::text;

/// The number of combinations of outcomes that are tried. Few keys change during one request.
const COMBINATIONS_MAX: usize = 4_096;

/// Checks `broken-reference` and `variable-clash`. `of_keys` has the outcomes that fit each key of the family, and some
/// combination of them must explain the warnings.
pub fn check(wish: &Wish, family: &Family, of_keys: &[Vec<Outcome<'_>>], plan: &Value) -> Result<(), String> {
    check_replaced_keys(wish, of_keys, plan)?;
    let relevant = relevant(family, of_keys);
    let count = relevant.iter().fold(1, |count, outcomes| COMBINATIONS_MAX.min(count * outcomes.len()));
    let combination = |mut number: usize| {
        let mut chosen = Vec::new();
        for outcomes in &relevant {
            chosen.push(outcomes[number % outcomes.len()]);
            number /= outcomes.len();
        }
        chosen
    };
    if (0..count).any(|number| check_combination(wish, family, &combination(number), plan).is_ok()) {
        return Ok(());
    }
    check_combination(wish, family, &combination(0), plan)
}

/// Each note must be about a new key that lies within an inherited one, or around it.
fn check_replaced_keys(wish: &Wish, of_keys: &[Vec<Outcome<'_>>], plan: &Value) -> Result<(), String> {
    let is_within = |key: &str, outer: &str| key.starts_with(&format!("{outer}."));
    let is_inherited =
        |it: &Outcome<'_>| it.after(&wish.namespace).is_some_and(|it| it["namespace"] != *wish.namespace);
    for key in warnings_of(plan, "replaced-keys").map(|note| text(&note["key"])) {
        let is_new = |it: &Outcome<'_>| it.key == key && it.before.effective(&wish.namespace).is_none();
        let is_hidden = |it: &Outcome<'_>| is_inherited(it) && (is_within(key, it.key) || is_within(it.key, key));
        if !of_keys.iter().flatten().any(is_new) || !of_keys.iter().flatten().any(is_hidden) {
            return Err(format!("it must not say that {key} hides inherited keys"));
        }
    }
    Ok(())
}

/// The outcomes of the keys that have references, are referred to, or share a variable. Of those that differ in nothing
/// that matters here, it keeps one.
fn relevant<'a>(family: &Family, of_keys: &'a [Vec<Outcome<'a>>]) -> Vec<Vec<&'a Outcome<'a>>> {
    let mut linked = BTreeSet::new();
    let mut variables = BTreeMap::<String, BTreeSet<&str>>::new();
    for outcome in of_keys.iter().flatten() {
        variables.entry(variable(outcome.key)).or_default().insert(outcome.key);
        for entry in sides(family, outcome).flatten() {
            let referred = text(&entry["value"]).split("${").skip(1).filter_map(|rest| rest.split('}').next());
            for name in referred {
                linked.extend([name, outcome.key]);
                linked.extend(syntax::choices(name).into_iter().map(|choice| choice.key));
            }
        }
    }
    linked.extend(variables.into_values().filter(|keys| keys.len() > 1).flatten());

    let essence = |outcome: &&'a Outcome<'a>| {
        let of_entry = |entry: &'a Value| {
            (references_of(entry), as_text(entry).is_empty(), is_secret(entry), text(&entry["namespace"]))
        };
        Vec::from_iter(sides(family, outcome).map(|entry| entry.map(of_entry)))
    };
    let distinct = |outcomes: &'a Vec<Outcome<'a>>| {
        let mut seen = BTreeSet::new();
        Vec::from_iter(outcomes.iter().filter(|outcome| seen.insert(essence(outcome))))
    };
    of_keys.iter().filter(|outcomes| linked.contains(outcomes[0].key)).map(distinct).collect()
}

/// The effective entries of a key in all namespaces, before and after the plan.
fn sides<'a>(family: &Family, outcome: &'a Outcome<'_>) -> impl Iterator<Item = Option<&'a Value>> {
    family.sources.keys().flat_map(move |namespace| [outcome.before.effective(namespace), outcome.after(namespace)])
}

/// The text of an entry, if a plan sees references in it. It sees none in a secret.
fn references_of(entry: &Value) -> Option<&str> {
    let value = text(&entry["value"]);
    (entry["type"] == "string" && !is_secret(entry) && value.contains("${")).then_some(value)
}

fn check_combination(wish: &Wish, family: &Family, outcomes: &[&Outcome<'_>], plan: &Value) -> Result<(), String> {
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

fn before<'a>(outcomes: &[&'a Outcome<'_>], namespace: &str) -> Entries<'a> {
    outcomes.iter().filter_map(|it| Some((it.key, it.before.effective(namespace)?))).collect()
}

/// The keys whose references resolve before the plan, and not after it.
fn broken_references<'a>(wish: &Wish, namespace: &str, outcomes: &[&Outcome<'a>], after: &Entries<'_>) -> Vec<&'a str> {
    let resolves_in = |place: &str, outcome: &Outcome<'_>| {
        let Some(old) = outcome.before.effective(place) else { return false };
        references_of(old).is_some() && !Resolver::new(before(outcomes, place), None).resolve(old).is_broken
    };
    let mut resolver = Resolver::new(after.clone(), None);
    let mut broken = Vec::new();
    let earlier = before(outcomes, namespace);
    for outcome in outcomes {
        let value = after.get(outcome.key).copied().and_then(references_of);
        if value.is_some_and(|value| syntax::loses_key(value, &earlier, after)) {
            broken.push(outcome.key);
            continue;
        }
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
