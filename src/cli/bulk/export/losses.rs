//! Finds what an import does not restore from an export.

use std::collections::BTreeMap;
use std::path::Path;

use confman_client::Client;
use confman_core::wire::{Entry, Namespace, Policy, ValueType, Variables};
use confman_plans::formats::{self, Destination, Line, Source, existing};
use confman_plans::plan::{is_unchanged, is_within};

use crate::bulk::plan::write;
use crate::output;

/// Maximum number of keys that a note names.
const KEYS_SHOWN: usize = 10;

/// Names what these namespaces have besides entries.
pub(super) async fn note_settings(client: &Client, namespaces: &[Namespace]) {
    let having =
        |has: fn(&Namespace) -> bool| Vec::from_iter(namespaces.iter().filter(|it| has(it)).map(|it| it.path.clone()));
    let applies = |prefix: &String| namespaces.iter().any(|it| is_within(&it.path, prefix));
    let policies = write::rules(client, "policies", client.resources::<Policy>().all())
        .await
        .map(|all| Vec::from_iter(all.into_iter().map(|it| it.prefix)));
    let quotas = write::rules(client, "quotas", client.quotas())
        .await
        .map(|all| Vec::from_iter(all.into_iter().map(|it| it.path)));
    let rules = |found: Result<Vec<String>, _>| found.map(|all| Vec::from_iter(all.into_iter().filter(applies)));
    for (what, found, advice) in [
        ("parents", Ok(having(|it| !it.parents.is_empty())), ", and what is inherited. `confman pull` writes them"),
        ("descriptions", Ok(having(|it| !it.description.is_empty())), ". `confman pull` writes them"),
        ("policies", rules(policies), ". `confman backup` has them"),
        ("quotas", rules(quotas), ". `confman backup` has them"),
    ] {
        match found {
            Ok(names) if names.is_empty() => {}
            Ok(names) => {
                let names = listed(&Vec::from_iter(names.iter().map(String::as_str)));
                output::note(&format!("left out the {what} of {names}{advice}"));
            }
            Err(error) => output::note(&format!("left out all {what}, and cannot tell whether there are any: {error}")),
        }
    }
}

/// The notes for a file of this format, which has these entries. It is read as `confman import` reads it.
pub(super) fn notes((format, separator): (&str, &str), namespace: &str, text: &str, entries: &[Entry]) -> Vec<String> {
    let source = Source::named(format).expect("an import reads every format of an export");
    let objects = existing::objects(entries.iter());
    let to = Destination { objects: &objects, separator, ..Destination::namespace(namespace) };
    let parsed = match formats::read(None, text, Some(source), &to) {
        Ok(parsed) => parsed,
        Err(failure) => return vec![format!("an import cannot read this file: {}", failure.what)],
    };
    let mut lines: BTreeMap<String, Line> = parsed.lines.into_iter().map(|line| (line.key.clone(), line)).collect();
    let (mut missing, mut changed, mut retyped, mut unlabelled) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let mut renamed = Vec::new();
    let splits_objects = matches!(source, Source::Yaml | Source::Json | Source::Toml);
    for entry in entries {
        let key = entry.key.as_str();
        let variable = Variables::name_of(key, Variables::keeps_name(entry.labels.as_ref())).ok();
        let name = variable.as_deref().filter(|_| source == Source::Env).unwrap_or(key);
        let Some(mut line) = lines.remove(name) else {
            missing.push(key);
            continue;
        };
        renamed.extend((name != key).then_some(key));
        let is_split =
            splits_objects && entry.value_type == ValueType::Json && objects.binary_search(&entry.key).is_ok();
        retyped.extend((is_split || line.value_type != entry.value_type).then_some(key));
        let has_labels = entry.labels.as_ref().is_some_and(|labels| !labels.is_empty());
        unlabelled.extend((has_labels && line.labels != entry.labels).then_some(key));
        line.labels.take_if(|_| splits_objects || source == Source::Ini);
        existing::fit(&mut line, entry, source);
        changed.extend((!is_unchanged(entry, &line.into_parts().2)).then_some(key));
    }
    let lists = [
        ("an import does not restore", missing),
        ("an import changes", changed),
        ("an import into another namespace has the names of the variables for", renamed),
        ("an import into another namespace loses the types of", retyped),
        ("an import into another namespace loses the labels of", unlabelled),
    ];
    let lists = lists.into_iter().filter(|(_, keys)| !keys.is_empty());
    let mut notes: Vec<String> = lists.map(|(what, keys)| format!("{what}: {}", listed(&keys))).collect();
    if source == Source::Ini && !parsed.warnings.is_empty() {
        notes.push("some values are in quotes, which PHP requires and Python's configparser keeps".to_owned());
    }
    let name = format!("export.{format}");
    if splits_objects && formats::detect(Some(Path::new(&name)), text, formats::ITEMS_MAX).ok() != Some(source) {
        notes.push(format!("the keys make the file look like another format: import it with --format {format}"));
    }
    notes
}

fn listed(keys: &[&str]) -> String {
    match keys.split_at_checked(KEYS_SHOWN) {
        Some((shown, more @ [_, ..])) => format!("{} and {} more", shown.join(", "), more.len()),
        _ => keys.join(", "),
    }
}
