//! What holds for every kind of plan, on generated namespaces with parents, secrets and labels.

use std::collections::BTreeSet;

use confman_core::wire::{PlanEdit, PlanRollback};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::*;
use crate::formats::pulled;

/// A namespace inherits only from earlier ones, which are not the first in byte order.
const NAMESPACES: [&str; 4] = ["m", "z", "a", "n"];
const KEYS: [&str; 4] = ["a", "b", "c.d", "e"];

fn any_model() -> impl Strategy<Value = Model> {
    let parents = Vec::from_iter(
        (0..NAMESPACES.len()).map(|n| subsequence(NAMESPACES[..n].to_vec(), 0..=n.min(2)).prop_shuffle()),
    );
    let entries =
        || vec((select(&NAMESPACES[..]), select(&KEYS[..]), select(&["x", "y", "1", "!x", "!s", "#x"][..])), 0..12);
    (parents, entries(), entries(), vec(any::<bool>(), 12), any::<bool>()).prop_map(
        |(parents, old, new, kept, hides_secrets)| {
            let mut model = Model { hides_secrets, ..Model::default() };
            NAMESPACES.iter().zip(&parents).for_each(|(namespace, parents)| _ = model.inherit(namespace, parents));
            old.iter().for_each(|(namespace, key, value)| _ = model.put(&format!("{namespace}:{key}"), value));
            model.then = model.entries.clone();
            let mut kept = kept.into_iter();
            model.entries.retain(|_, _| kept.next().unwrap_or(true));
            new.iter().for_each(|(namespace, key, value)| _ = model.put(&format!("{namespace}:{key}"), value));
            model
        },
    )
}

/// The ingredients of a goal. Files and edits lead towards `other`.
#[derive(Clone, Debug)]
struct Choice {
    kind: usize,
    namespaces: Vec<&'static str>,
    keys: Vec<&'static str>,
    flag: bool,
    other: Model,
}

fn any_choice() -> impl Strategy<Value = Choice> {
    let namespaces = subsequence(&NAMESPACES[..], 2..=4).prop_shuffle();
    (0..7_usize, namespaces, subsequence(&KEYS[..], 0..=2), any::<bool>(), any_model())
        .prop_map(|(kind, namespaces, keys, flag, other)| Choice { kind, namespaces, keys, flag, other })
}

impl Choice {
    fn goal(&self, model: &Model) -> Goal {
        let (target, keys) = (self.namespaces[0], Vec::from_iter(self.keys.iter().map(|key| (*key).to_owned())));
        let wanted = |namespace: &'static str| self.other.entries.values().filter(move |it| it.namespace == namespace);
        match self.kind {
            0 => {
                let text = String::from_iter(wanted(target).map(|it| format!("{}: {}\n", it.key, it.value)));
                let options =
                    FileOptions { prune: self.flag, allow_empty: true, secret_keys: keys, ..FileOptions::default() };
                Goal::Files(vec![file(target, &text, options)])
            }
            1 | 2 => {
                let text = |namespace: &'static str| {
                    let is_secret =
                        |it: &Entry| model.entries.get(&(namespace.into(), it.key.clone())).is_some_and(|it| it.secret);
                    let plain =
                        wanted(namespace).filter(|it| !is_secret(it)).map(|it| Entry { secret: false, ..it.clone() });
                    pulled::write(&self.other.settings[namespace], &Vec::from_iter(plain))
                };
                let texts = Vec::from_iter(self.namespaces.iter().map(|namespace| text(namespace)));
                folder(&Vec::from_iter(self.namespaces.iter().copied().zip(texts.iter().map(String::as_str))))
            }
            3 => promotion(self.namespaces[1], target, &self.keys),
            4 => Goal::Rollback(
                target.into(),
                PlanRollback { to: "then".into(), keys, keep_secrets: self.flag, by_revision: false },
            ),
            5 => {
                let edit = |key: &str| {
                    let new = |it: &Entry| NewValue {
                        value: it.value.clone(),
                        value_type: it.value_type,
                        keeps_type: false,
                        labels: it.labels.clone(),
                        secret: it.secret.then_some(true),
                    };
                    PlanEdit { key: key.to_owned(), set: wanted(target).find(|it| it.key == key).map(new) }
                };
                Goal::Edits(target.into(), KEYS.map(edit).into())
            }
            _ => Goal::Emptiness(target.into()),
        }
    }
}

type Content = (String, Option<String>, ValueType, Option<Labels>);

fn of_entry(entry: &Entry) -> Content {
    (entry.namespace.clone(), (!entry.secret).then(|| entry.value.clone()), entry.value_type, entry.labels.clone())
}

fn of_seen(seen: Seen<'_>) -> Content {
    (seen.source.to_owned(), seen.value.map(str::to_owned), seen.value_type, seen.labels.cloned())
}

fn keys(model: &Model) -> BTreeSet<(&'static str, String)> {
    NAMESPACES.into_iter().flat_map(|it| model.effective(it).into_keys().map(move |key| (it, key))).collect()
}

proptest! {
    // A case takes a millisecond.
    #![proptest_config(ProptestConfig { cases: 16 * ProptestConfig::default().cases, ..ProptestConfig::default() })]

    #[test]
    fn a_plan_does_what_it_shows(model in any_model(), choice in any_choice(), apart in any::<bool>(), stop in 0..8_usize) {
        let plan = model.plan(choice.goal(&model));
        let states = model.run(&plan, &plan.direct(apart).writes);
        let end = states.last().unwrap_or(&model);

        let mut shown = BTreeSet::new();
        let of_parents = plan.settings.keys().flat_map(|namespace| plan.effects_of_parents(namespace));
        for effect in plan.steps.iter().map(|step| plan.effect(step)).chain(of_parents) {
            prop_assert_eq!(effect.before.map(of_seen), model.effective(effect.namespace).get(effect.key).map(of_entry));
            prop_assert_eq!(effect.after.map(of_seen), end.effective(effect.namespace).get(effect.key).map(of_entry));
            shown.insert((effect.namespace, effect.key));
            let Some(step) = effect.step else { continue };
            let state = if effect.deletes() { &model } else { end };
            let reached = plan.reaches(&effect);
            let shows = |descendant: &&str| {
                plan.family.lineage(descendant)[1..].contains(&effect.namespace)
                    && state.effective(descendant).get(&step.key).is_some_and(|it| it.namespace == step.namespace)
            };
            prop_assert_eq!(&reached, &Vec::from_iter(BTreeSet::from(NAMESPACES).into_iter().filter(shows)));
            shown.extend(reached.into_iter().map(|descendant| (descendant, effect.key)));
        }
        for (namespace, key) in NAMESPACES.into_iter().flat_map(|it| KEYS.map(|key| (it, key))) {
            // The descendants of a namespace with new parents follow it.
            let follows = plan.family.lineage(namespace)[1..].iter().any(|it| plan.settings.contains_key(*it));
            if !shown.contains(&(namespace, key)) && !follows {
                prop_assert_eq!(model.effective(namespace).remove(key), end.effective(namespace).remove(key));
            }
        }

        let lasting = &keys(&model) & &keys(end);
        for state in &states {
            prop_assert!(keys(state).is_superset(&lasting), "a key is missing in {state:?}");
        }

        let again = end.plan(choice.goal(&model));
        let is_secret = |step: &Step| model.hides_secrets && again.replaced(step).is_some_and(|old| old.secret);
        prop_assert!(again.settings.is_empty() && again.steps.iter().all(is_secret), "{:?}", again.steps);

        if let Some(stopped) = states.get(stop) {
            let rest = stopped.plan(choice.goal(&model));
            let resumed = stopped.run(&rest, &rest.direct(apart).writes).pop().unwrap_or(stopped.clone());
            // A new entry may be a secret because of one that it overrides for a part of the way only.
            let overrides_at_end = |entry: &Entry| {
                let stored = |source: &&str| end.entries.get(&((*source).to_owned(), entry.key.clone()));
                plan.family.lineage(&entry.namespace)[1..].iter().find_map(stored).is_some_and(|inherited| inherited.secret)
            };
            let may_override = |entry: &Entry| {
                let mut secrets = model.entries.values().chain(end.entries.values()).filter(|other| other.secret);
                !model.entries.contains_key(&(entry.namespace.clone(), entry.key.clone()))
                    && !overrides_at_end(entry)
                    && secrets.any(|other| other.key == entry.key && other.namespace != entry.namespace)
            };
            let content = |entry: &Entry| {
                (of_entry(&Entry { secret: entry.secret && !may_override(entry), ..entry.clone() }), entry.value.clone())
            };
            let stored = |state: &Model| state.entries.values().map(content).collect::<Vec<_>>();
            prop_assert_eq!((stored(&resumed), &resumed.settings), (stored(end), &end.settings));
        }
    }

    #[test]
    fn a_promotion_keeps_what_is_protected(model in any_model(), choice in any_choice()) {
        let (to, from) = (choice.namespaces[0], choice.namespaces[1]);
        let plan = model.plan(promotion(from, to, &[]));
        let end = model.run(&plan, &plan.direct(false).writes).pop().unwrap_or(model.clone());
        for (key, entry) in model.effective(to).into_iter().filter(|(_, it)| it.secret || it.labels.is_some()) {
            prop_assert_eq!(end.effective(to).remove(&key), Some(entry));
        }
    }

    #[test]
    fn no_key_is_missing_while_a_draft_waits(model in any_model(), choice in any_choice()) {
        let plan = model.plan(Choice { kind: 1, ..choice.clone() }.goal(&model));
        let end = model.run(&plan, &plan.direct(false).writes).pop().unwrap_or(model.clone());
        let mut route = plan.route(&BTreeSet::from([choice.namespaces[0]]), false);
        route.writes.push(Write::Entries(route.draft));
        let lasting = &keys(&model) & &keys(&end);
        for state in model.run(&plan, &route.writes) {
            prop_assert!(keys(&state).is_superset(&lasting), "a key is missing in {state:?}");
        }
    }
}
