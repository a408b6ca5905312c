//! Selects and merges the documents of a file as Spring Boot does ("Externalized Configuration" in its reference).

mod overrides;
#[cfg(test)]
mod tests;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use confman_core::base::limits::VALUE_BYTES_MAX;
use confman_core::wire::ValueType;

pub(super) use self::warnings::explain_syntax;
use super::problems::refuse;
use super::{Destination, Leaf, Parsed, Remedy, Source, Unreadable};

/// Maximum depth of parentheses and negations in a profile expression.
const EXPRESSION_DEPTH_MAX: usize = 32;

/// The settings that decide whether a document applies. The second is that of Spring Boot before 2.4.
const ON_PROFILE: [&str; 2] = ["spring.config.activate.onprofile", "spring.profiles"];
const ON_PLATFORM: &str = "spring.config.activate.oncloudplatform";

/// Names below `spring` that identify a Spring file. Other files have that word too, like those of animations.
const SECTIONS: [&str; 8] = ["application", "cloud", "config", "data", "datasource", "jpa", "main", "profiles"];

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
        || documents.iter().flatten().any(|leaf| is_in_section(leaf, to));
    parsed.is_of_spring = is_spring;
    if parsed.source == Some(Source::Yaml) {
        for leaves in &mut documents {
            overrides::within_document(leaves, is_spring, &mut parsed.warnings);
        }
    }
    if !is_spring {
        if let Some(second) = documents.get(1).filter(|_| parsed.source == Some(Source::Yaml)) {
            parsed.changes.add(second[0].line, "the file has several documents, which are merged");
        }
        return Ok(documents.into_iter().flatten().collect());
    }
    let general = documents.iter().filter(|leaves| !leaves.iter().any(is_condition)).flatten();
    let names_active = general.clone().any(|leaf| {
        let is_fixed = leaf.value.as_ref().is_ok_and(|(_, value)| !value.contains(['$', '@']));
        is_fixed && setting(leaf, to).as_deref() == Some("spring.profiles.active")
    });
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
                if expression.contains("${") || warnings::has_maven_placeholder(&expression) {
                    let why = "the import does not replace its placeholder: write the name of the profile";
                    parsed.changes.add(condition.line, format!("{:?}: {why}", condition.key));
                }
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
            // Only the caller knows the profiles with which the application is started.
            let is_guess = has_platform || (applies == Some(false) && !names_active);
            let list = if is_guess { &mut parsed.changes } else { &mut parsed.warnings };
            list.add(conditions[0].line, warning);
            parsed.warnings.remedies.extend((!has_platform).then_some(Remedy::SpringProfile));
        }
        if applies != Some(false) && !has_platform {
            selected.push(leaves);
        }
    }
    let has_group = |profile: &str| selected.iter().flatten().any(|leaf| group(leaf, to).as_deref() == Some(profile));
    // A file without conditions is the same for all profiles, so a mistyped one does no harm.
    if !named.is_empty() {
        for profile in to.profiles.iter().filter(|it| *it != "default" && !named.contains(*it) && !has_group(it)) {
            parsed.changes.add(1, format!("no document names the profile {profile:?}"));
        }
    }
    let mut leaves = overrides::across_documents(selected, to, parsed);
    warnings::add(&mut leaves, to);
    Ok(leaves)
}

fn is_in_section(leaf: &Leaf, to: &Destination<'_>) -> bool {
    let Some(setting) = setting(leaf, to) else { return false };
    let mut names = setting.split('.');
    names.next() == Some("spring") && names.next().is_some_and(|section| SECTIONS.contains(&section))
}

/// The value of an item of the type `json`. Empty for other items.
fn json(leaf: &Leaf) -> &str {
    match &leaf.value {
        Ok((ValueType::Json, json)) => json,
        _ => "",
    }
}

fn without_index(key: &str) -> &str {
    let list = key.split_once('[').filter(|(_, rest)| rest.starts_with(|c: char| c.is_ascii_digit()));
    list.map_or(key, |(list, _)| list)
}

fn dotted(key: &str, to: &Destination<'_>) -> String {
    if to.separator.is_empty() { key.to_owned() } else { key.replace(to.separator, ".") }
}

/// A key as Spring's binder compares it. `on-profile`, `onProfile` and `on_profile` are the same, except in brackets.
fn relaxed(key: &str, to: &Destination<'_>) -> String {
    let mut name = String::new();
    for part in dotted(key, to).split_inclusive(']') {
        let (plain, bracketed) = part.split_at(part.find('[').unwrap_or(part.len()));
        let plain = if bracketed.is_empty() { plain } else { plain.trim_end_matches('.') };
        name.push_str(&plain.replace(['-', '_'], "").to_ascii_lowercase());
        name.push_str(bracketed);
    }
    name
}

/// The relaxed name of an item without its index, if it is a setting of Spring.
fn setting(leaf: &Leaf, to: &Destination<'_>) -> Option<String> {
    let start = leaf.key.get(.."spring".len())?;
    start.eq_ignore_ascii_case("spring").then(|| relaxed(without_index(&leaf.key), to))
}

/// The name of the group of profiles that an item defines.
fn group(leaf: &Leaf, to: &Destination<'_>) -> Option<String> {
    if !setting(leaf, to)?.starts_with("spring.profiles.group") {
        return None;
    }
    let key = dotted(without_index(&leaf.key), to);
    let name = key.splitn(4, ['.', '[']).nth(3)?;
    Some(name.trim_matches(['[', ']']).to_owned())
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
    for (leaf, name) in general.filter_map(|leaf| Some((leaf, setting(leaf, to)?))) {
        let Some(name) = name.strip_prefix("spring.profiles.") else { continue };
        let name = group(leaf, to).map_or_else(|| name.to_owned(), |group| format!("group.{group}"));
        let known = lists.entry(name).or_default();
        if without_index(&leaf.key) == leaf.key || leaf.key.ends_with("[0]") {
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
