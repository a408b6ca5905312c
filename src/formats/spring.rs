//! Selects and merges the documents of a file as Spring Boot does ("Externalized Configuration" in its reference).

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::problems::refuse;
use super::{Destination, Leaf, Parsed, Remedy, Source, Unreadable};
use crate::base::limits::VALUE_BYTES_MAX;
use crate::wire::ValueType;

/// Maximum depth of parentheses and negations in a profile expression.
const EXPRESSION_DEPTH_MAX: usize = 32;

/// The settings that decide whether a document applies. The second is that of Spring Boot before 2.4.
const ON_PROFILE: [&str; 2] = ["spring.config.activate.onprofile", "spring.profiles"];
const ON_PLATFORM: &str = "spring.config.activate.oncloudplatform";

/// The items of the documents that apply. In a Spring file, a later document overrides an earlier one.
pub(super) fn select(
    mut documents: Vec<Vec<Leaf>>,
    name: Option<&Path>,
    to: &Destination<'_>,
    parsed: &mut Parsed,
) -> Result<Vec<Leaf>, Unreadable> {
    documents.retain(|leaves| !leaves.is_empty());
    let is_condition = |leaf: &Leaf| {
        setting(leaf, to).is_some_and(|setting| ON_PROFILE.contains(&setting.as_str()) || setting == ON_PLATFORM)
    };
    let name = name.and_then(Path::file_name).unwrap_or_default().to_string_lossy();
    let is_spring = !to.profiles.is_empty()
        || name.starts_with("application")
        || name.starts_with("bootstrap")
        || documents.iter().flatten().any(is_condition);
    if !is_spring {
        if let Some(second) = documents.get(1).filter(|_| parsed.source == Some(Source::Yaml)) {
            parsed.warnings.add(second[0].line, "the file has several documents, which are merged");
        }
        return Ok(documents.into_iter().flatten().collect());
    }
    let general = documents.iter().filter(|leaves| !leaves.iter().any(is_condition)).flatten();
    let (active, mut selected) = (active_profiles(general, to), Vec::new());
    let mut named = BTreeSet::new();
    for leaves in documents {
        let (conditions, leaves): (Vec<Leaf>, Vec<Leaf>) = leaves.into_iter().partition(is_condition);
        let (mut applies, mut has_platform) = (None, false);
        for condition in &conditions {
            if setting(condition, to).as_deref() == Some(ON_PLATFORM) {
                has_platform = true;
                continue;
            }
            let invalid = || refuse(condition.line, "invalid Spring profile expression");
            for expression in list(condition).ok_or_else(invalid)? {
                *applies.get_or_insert(false) |= matches(&expression, &active).ok_or_else(invalid)?;
                named.extend(tokens(&expression).into_iter().map(str::to_owned));
            }
        }
        let warning = match applies {
            _ if has_platform => Some("left out the document for a cloud platform"),
            _ if !to.profiles.is_empty() => None,
            Some(true) => Some("merged the document of a profile that is active by default"),
            Some(false) => Some("left out the document of a profile"),
            None => None,
        };
        if let Some(warning) = warning {
            parsed.warnings.add(conditions[0].line, warning);
            parsed.warnings.remedies.extend((!has_platform).then_some(Remedy::SpringProfile));
        }
        if applies != Some(false) && !has_platform {
            selected.push(leaves);
        }
    }
    let has_group = |profile: &str| selected.iter().flatten().any(|leaf| group(leaf, to).as_deref() == Some(profile));
    for profile in to.profiles.iter().filter(|it| *it != "default" && !named.contains(*it) && !has_group(it)) {
        parsed.warnings.add(1, format!("no document names the profile {profile:?}"));
    }
    Ok(merged(selected))
}

/// Keeps each key from the last document that has it. A list like `hosts[0]`, `hosts[1]` is replaced as a whole.
fn merged(documents: Vec<Vec<Leaf>>) -> Vec<Leaf> {
    let mut last = BTreeMap::new();
    for (index, leaves) in documents.iter().enumerate() {
        last.extend(leaves.iter().map(|leaf| (without_index(&leaf.key).to_owned(), index)));
    }
    let leaves = documents.into_iter().enumerate().flat_map(|(index, all)| all.into_iter().map(move |it| (index, it)));
    leaves.filter(|(index, leaf)| last[without_index(&leaf.key)] == *index).map(|(_, leaf)| leaf).collect()
}

fn without_index(key: &str) -> &str {
    let list = key.split_once('[').filter(|(_, rest)| rest.starts_with(|c: char| c.is_ascii_digit()));
    list.map_or(key, |(list, _)| list)
}

/// The key with dots, if it is a setting of Spring.
fn dotted(leaf: &Leaf, to: &Destination<'_>) -> Option<String> {
    let key = Some(without_index(&leaf.key)).filter(|key| key.starts_with("spring"))?;
    Some(if to.separator.is_empty() { key.to_owned() } else { key.replace(to.separator, ".") })
}

/// The name of a setting of Spring. `on-profile`, `onProfile` and `on_profile` are the same.
fn setting(leaf: &Leaf, to: &Destination<'_>) -> Option<String> {
    Some(dotted(leaf, to)?.replace(['-', '_'], "").to_lowercase())
}

/// The name of the group of profiles that an item defines.
fn group(leaf: &Leaf, to: &Destination<'_>) -> Option<String> {
    dotted(leaf, to)?.strip_prefix("spring.profiles.group.").map(str::to_owned)
}

/// The items of a list, or of a text with commas.
fn list(leaf: &Leaf) -> Option<Vec<String>> {
    let text = |value: serde_json::Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let items: Vec<String> = match leaf.value.as_ref().ok().filter(|(_, value)| value.len() <= VALUE_BYTES_MAX)? {
        (ValueType::Json, json) => {
            serde_json::from_str::<Option<Vec<_>>>(json).ok()?.into_iter().flatten().map(text).collect()
        }
        (_, text) => text.split(',').map(str::to_owned).collect(),
    };
    Some(items.iter().map(|item| item.trim().to_owned()).filter(|item| !item.is_empty()).collect())
}

/// The profiles of the command line or else of the file, with those that they include.
fn active_profiles<'a>(general: impl Iterator<Item = &'a Leaf>, to: &Destination<'_>) -> BTreeSet<String> {
    let mut lists = BTreeMap::<String, Vec<String>>::new();
    for (leaf, name) in general.filter_map(|leaf| Some((leaf, dotted(leaf, to)?))) {
        let Some(name) = name.strip_prefix("spring.profiles.") else { continue };
        let known = lists.entry(name.to_owned()).or_default();
        if !leaf.key.ends_with(']') || leaf.key.ends_with("[0]") {
            known.clear();
        }
        known.extend(list(leaf).unwrap_or_default());
    }
    let mut take = |name: &str| lists.remove(name).unwrap_or_default();
    let mut pending = if to.profiles.is_empty() { take("active") } else { to.profiles.to_vec() };
    pending.extend(take("include"));
    if pending.is_empty() {
        pending = take("default");
    }
    if pending.is_empty() {
        pending.push("default".to_owned());
    }
    let mut active = BTreeSet::new();
    while let Some(profile) = pending.pop() {
        pending.extend(take(&format!("group.{profile}")));
        active.insert(profile);
    }
    active
}

fn tokens(expression: &str) -> Vec<&str> {
    const OPERATORS: [char; 5] = ['(', ')', '&', '|', '!'];
    let parts = expression.split_inclusive(OPERATORS);
    let parts = parts.flat_map(|part| <[&str; 2]>::from(part.split_at(part.find(OPERATORS).unwrap_or(part.len()))));
    parts.map(str::trim).filter(|token| !token.is_empty()).collect()
}

/// Evaluates an expression like `prod & (eu | !test)`. `None` if it is invalid, like `a & b | c`.
fn matches(expression: &str, active: &BTreeSet<String>) -> Option<bool> {
    let tokens = tokens(expression);
    let mut rest = tokens.as_slice();
    operands(&mut rest, active, 0).filter(|_| rest.is_empty())
}

fn operands(rest: &mut &[&str], active: &BTreeSet<String>, depth: usize) -> Option<bool> {
    let mut value = operand(rest, active, depth)?;
    let operator = rest.first().copied().filter(|token| matches!(*token, "&" | "|"));
    while operator.is_some() && rest.first().copied() == operator {
        *rest = &rest[1..];
        let next = operand(rest, active, depth)?;
        value = if operator == Some("&") { value && next } else { value || next };
    }
    Some(value)
}

fn operand(rest: &mut &[&str], active: &BTreeSet<String>, depth: usize) -> Option<bool> {
    match *rest.split_off_first().filter(|_| depth < EXPRESSION_DEPTH_MAX)? {
        "!" => operand(rest, active, depth + 1).map(|value| !value),
        "(" => operands(rest, active, depth + 1).filter(|_| rest.split_off_first() == Some(&")")),
        ")" | "&" | "|" => None,
        name => Some(active.contains(name)),
    }
}
