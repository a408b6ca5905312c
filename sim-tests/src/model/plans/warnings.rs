//! The warnings of the steps of a plan.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::Entry;
use confman_plans::plan::{self, Excerpt, Step};
use serde_json::{Value, json};

use super::reads::Family;
use super::steps::Outcome;
use super::warnings_of;
use super::wishes::{Decision, Goal, Wish};
use crate::model::environments::is_secret;
use crate::model::layouts::{as_text, divided, variable};
use crate::model::pure;
use crate::model::references::syntax;
use crate::model::state::text;

/// The number of combinations of outcomes that are tried. Few keys change during one request.
const COMBINATIONS_MAX: usize = 4_096;
/// Stands for the namespace from which a plan copies, with all that it inherits.
const ORIGIN: &str = "the origin";

/// Checks `broken-reference` and `variable-clash`. `of_keys` has the outcomes that fit each key of the family, and some
/// combination of them must explain the warnings.
pub fn check(wish: &Wish, family: &Family, of_keys: &[Vec<Outcome<'_>>], plan: &Value) -> Result<(), String> {
    check_replaced_keys(wish, of_keys, plan)?;
    check_names_replaced_keys(wish, of_keys, plan)?;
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
    let check = |number| check_combination(&combination(number), plan);
    check(0).or_else(|first| (1..count).map(check).find(Result::is_ok).unwrap_or(Err(first)))
}

/// Each note must be about a new key that lies within an inherited one, or around it.
fn check_replaced_keys(wish: &Wish, of_keys: &[Vec<Outcome<'_>>], plan: &Value) -> Result<(), String> {
    let is_within = |key: &str, outer: &str| plan::enclosing_keys(key).any(|it| it == outer);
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

/// A file needs a note if a new key and an inherited one cannot both be in a nested file.
fn check_names_replaced_keys(wish: &Wish, of_keys: &[Vec<Outcome<'_>>], plan: &Value) -> Result<(), String> {
    let certain = of_keys.iter().filter(|outcomes| outcomes.len() == 1 && matches!(wish.goal, Goal::File(_))).flatten();
    let after: BTreeMap<_, _> = certain.filter_map(|it| Some((it.key, (it, it.after(&wish.namespace)?)))).collect();
    let is_new = |it: &Outcome<'_>| it.has_step() && it.before.effective(&wish.namespace).is_none();
    let is_inherited = |entry: &Value| entry["namespace"] != *wish.namespace;
    for (inner, member) in after.values() {
        let names = divided(member, ".");
        for key in (1..names.len()).map(|length| names[..length].join(".")) {
            let Some((outer, value)) = after.get(key.as_str()) else { continue };
            let may_be = |start| {
                value["type"] == "json" && (is_secret(value) || text(&value["value"]).trim().starts_with(start))
            };
            let hides =
                (is_new(outer) && is_inherited(member)) || (is_new(inner) && is_inherited(value) && !may_be("null"));
            let mut notes = warnings_of(plan, "replaced-keys").chain(warnings_of(plan, "changes-meaning"));
            if hides && !may_be("{") && !notes.any(|note| text(&note["key"]).starts_with(&key)) {
                return Err(format!("it must say that {key} and {} hide each other", inner.key));
            }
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

fn check_combination(outcomes: &[&Outcome<'_>], plan: &Value) -> Result<(), String> {
    let expected = json!({ "warnings": of(outcomes) });
    for kind in ["broken-reference", "variable-clash"] {
        let keys = |plan| BTreeSet::from_iter(warnings_of(plan, kind).map(|warning| text(&warning["key"])));
        if keys(&expected) != keys(plan) {
            return Err(format!("it must have the warning {kind} for {:?}: {}", keys(&expected), plan["warnings"]));
        }
    }
    Ok(())
}

/// The warnings of a plan in a family that has only these keys.
pub fn of(outcomes: &[&Outcome<'_>]) -> Value {
    let Some(first) = outcomes.iter().find(|outcome| outcome.has_step()) else { return Value::Null };
    let Family { sources, descendants } = first.before.family;
    let target = &first.wish.namespace;
    let mut excerpt = Excerpt::default();
    for path in BTreeSet::from_iter(sources.values().flatten()) {
        let is_affected = path == target || descendants.contains(path);
        excerpt.namespaces.push(pure::namespace(path, if is_affected { &sources[path][1..] } else { &[] }));
    }
    let enclosing = first.before.enclosing.filter(|_| outcomes.len() == 1);
    let related = enclosing.into_iter().chain(first.before.secrets_within.iter().filter(|_| outcomes.len() == 1));
    excerpt.entries.extend(related.map(|row| pure::masked(row, text(&row["namespace"]))));
    let mut steps = Vec::new();
    for Outcome { wish, key, before, decision, .. } in outcomes {
        excerpt.entries.extend(before.entries.iter().map(|(namespace, row)| pure::masked(row, namespace)));
        let copied = wish.origin().or(wish.moment().and(Some(target))).and_then(|origin| before.effective(origin));
        let origin = copied.map(|row| Entry { from: None, ..pure::masked(row, ORIGIN) });
        excerpt.entries.extend(origin.clone());
        let new = match decision {
            Decision::Set(content) => Some(pure::new_value(content)),
            Decision::Delete => None,
            _ => continue,
        };
        // A rollback copies from the past of the entry itself.
        let restored =
            wish.moment().map(|_| Entry { namespace: target.clone(), key: key.to_string(), ..Entry::default() });
        let (namespace, origin) = (target.clone(), restored.or(origin).map(Box::new));
        steps.push(Step { namespace, key: key.to_string(), new, line: None, origin, is_unread: false });
    }
    json!(plan::check_steps(steps, excerpt))
}
