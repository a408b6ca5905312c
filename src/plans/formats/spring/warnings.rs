//! Warns of items that mean one thing in the file of a Spring application, and another when a server sends them.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::{json, list, setting, without_index};
use crate::formats::{Destination, Leaf, LeafWarning, Unreadable};

const MAVEN: &str = "only Maven replaces @...@: import the built file from target/classes";
const IMPORT: &str =
    "Spring ignores it from a config server: keep it in the application's own file, or import what it names";
const NAME: &str =
    "Spring's config client would read its profiles under this name: remove it, or use it as the namespace";
const CONNECTION: &str =
    "it would change the next request of Spring's config client: keep it only in the application's own file";
const PRECEDENCE: &str =
    "from a config server, it lets local settings win in Spring's bootstrap mode: remove it unless you want that";
const ITEM: &str = "it overrides an item of a later list, but in Spring the list wins: remove one of them";
const ORDER: &str = "entries are sorted, so this path moves before the previous one: if order matters, set the mapping as one json entry";

/// Adds the warnings to the items of a Spring file.
pub(super) fn add(leaves: &mut [Leaf], to: &Destination<'_>) {
    let mut later_lists = BTreeSet::<String>::new();
    for index in (0..leaves.len()).rev() {
        let leaf = &leaves[index];
        let is_item = leaf.key.contains('[') && later_lists.contains(without_index(&leaf.key));
        let is_moved = index > 0 && changes_order_of_paths(&leaves[index - 1].key, &leaf.key);
        let warnings = [
            has_maven_placeholder(text(leaf)).then_some(MAVEN).or_else(|| of_setting(leaf, to)),
            is_item.then_some(ITEM),
            is_moved.then_some(ORDER),
        ];
        if json(leaf).starts_with('[') {
            later_lists.insert(leaf.key.clone());
        }
        let line = leaf.line;
        // The others come back in a file as they are, and matter only to the clients of a config server.
        let warning = |why| LeafWarning { line, why, changes_meaning: [MAVEN, ITEM, ORDER].contains(&why) };
        leaves[index].warnings.extend(warnings.into_iter().flatten().map(warning));
    }
}

/// Adds advice to the error of a YAML text like `version: @project.version@`, which is valid only after the build.
pub(in crate::formats) fn explain_syntax(error: Unreadable, text: &str) -> Unreadable {
    if error.what.contains('@') && has_maven_placeholder(text) {
        return error.advise("Only Maven replaces @...@. Import the built file from target/classes");
    }
    error
}

/// Whether a text has a word like `@project.version@`. A password like `p@ss@word` has none.
pub(super) fn has_maven_placeholder(text: &str) -> bool {
    static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"@project\.[A-Za-z.]+@|(^|[^A-Za-z0-9@])@[A-Za-z][A-Za-z0-9._-]*@($|[^A-Za-z0-9])")
            .expect("a valid pattern")
    });
    text.contains('@') && PLACEHOLDER.is_match(text)
}

/// The config client sends one request before it knows the profiles, and configures the next one with that response.
fn of_setting(leaf: &Leaf, to: &Destination<'_>) -> Option<&'static str> {
    // With a prefix, the entry is no setting of Spring.
    if !to.prefix.is_empty() {
        return None;
    }
    let value = text(leaf);
    match setting(leaf, to)?.strip_prefix("spring.")? {
        "config.import" => {
            let is_server = |location: &String| location.trim_start_matches("optional:").starts_with("configserver:");
            (!list(leaf)?.iter().all(is_server)).then_some(IMPORT)
        }
        "application.name" | "cloud.config.name" => (!names_namespace(value, to.namespace?)).then_some(NAME),
        other => match other.strip_prefix("cloud.config.")? {
            "uri" | "label" | "profile" | "username" | "password" => Some(CONNECTION),
            "enabled" if value.eq_ignore_ascii_case("false") => Some(CONNECTION),
            "overridenone" if value.eq_ignore_ascii_case("true") => Some(PRECEDENCE),
            "overridesystemproperties" if value.eq_ignore_ascii_case("false") => Some(PRECEDENCE),
            _ => None,
        },
    }
}

/// Whether a name like `shop`, `shop,common` or `${NAME:shop}` has a segment of the namespace.
fn names_namespace(name: &str, namespace: &str) -> bool {
    name.split([',', ':', '}', '(', ')']).any(|word| namespace.split('/').any(|segment| segment == word))
}

/// Whether sorting swaps two keys like `rules[/login]` and `rules[/**]`. Programs take the first pattern that matches.
fn changes_order_of_paths(previous: &str, key: &str) -> bool {
    let Some((start, _)) = key.split_once('*') else { return false };
    let has_same_pattern = previous.split(']').next() == key.split(']').next();
    start.contains('/') && previous.starts_with(start) && !has_same_pattern && key < previous
}

fn text(leaf: &Leaf) -> &str {
    leaf.value.as_ref().map_or("", |(_, value)| value)
}
