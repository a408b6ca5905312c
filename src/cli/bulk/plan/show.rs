//! The steps of a plan for people and for programs. All forms show effective entries, and none the value of a secret.
//! Texts end up in logs and comments, so they also hide values that look like credentials.

use confman_core::wire::{DiffChange, DiffItem, Settings, ValueType};
use confman_plans::formats::pulled;
use confman_plans::plan::{Effect, Plan, Seen};
use serde_json::{Value, json};

use crate::entries::history::diff_row;
use crate::output::{Screen, Tone, count, plain};
use crate::terminal::diff;

/// The number of reached namespaces that a text names.
const REACHED_SHOWN: usize = 10;
/// The number of steps that a preview shows.
const PREVIEW_STEPS_MAX: usize = 200;

const HIDDEN: &str = "(hidden)";

/// `+`, `-` or a space, and a text.
type Line = (char, String);

pub(crate) fn summary(plan: &Plan) -> String {
    let changes = count(plan.steps.len() + plan.settings.len(), "change", "changes");
    format!("{changes} in {}", count(plan.namespaces().len(), "namespace", "namespaces"))
}

/// The steps by namespace and key.
pub(crate) fn effects(plan: &Plan) -> impl Iterator<Item = Effect<'_>> {
    plan.namespaces().into_iter().flat_map(|namespace| plan.steps_of(namespace)).map(|step| plan.effect(step))
}

/// A diff with a heading for each namespace.
pub(crate) fn text(plan: &Plan, screen: Screen) -> String {
    let mut text = String::new();
    for namespace in plan.namespaces() {
        text += &(screen.paint(&format!("{namespace}{}", novelty(plan, namespace)), Tone::Heading) + "\n");
        for (sign, line) in lines(plan, namespace) {
            let tone = match sign {
                '+' => Tone::Good,
                '-' => Tone::Bad,
                _ => Tone::Plain,
            };
            text += &(screen.paint(&format!("{sign} {line}"), tone) + "\n");
        }
    }
    text
}

/// The diff of the first steps.
pub(crate) fn preview(plan: &Plan) -> String {
    let (mut text, mut last) = (String::new(), None);
    for effect in effects(plan).take(PREVIEW_STEPS_MAX) {
        if last.replace(effect.namespace) != Some(effect.namespace) {
            text += &format!("{}{}\n", effect.namespace, novelty(plan, effect.namespace));
        }
        let lines = of_effect(plan, &effect);
        text.extend(lines.iter().map(|(sign, line)| format!("{sign} {line}\n")));
    }
    if let more @ 1.. = plan.steps.len().saturating_sub(PREVIEW_STEPS_MAX) {
        text += &format!("and {more} more\n");
    }
    text
}

pub(crate) fn markdown(plan: &Plan) -> String {
    let mut text = String::new();
    for namespace in plan.namespaces() {
        text += &format!("#### `{namespace}`{}\n\n{}", novelty(plan, namespace), block(&lines(plan, namespace)));
    }
    text
}

/// Users' text is only inside of code blocks, and none of its lines can end the block: each begins with a sign.
pub(crate) fn block(lines: &[Line]) -> String {
    let body = String::from_iter(lines.iter().map(|(sign, line)| format!("{sign} {line}\n")));
    let fence = "`".repeat(body.split(|c| c != '`').map(str::len).max().unwrap_or_default().max(2) + 1);
    format!("{fence}diff\n{body}{fence}\n\n")
}

/// The rows of `confman diff`. Of a long value they have the lines that differ. A last cell names the descendants.
pub(crate) fn rows(plan: &Plan, screen: Screen) -> String {
    let row = |effect: Effect<'_>| {
        let mut item = diff_item(&effect);
        let values = effect.before.and_then(|seen| seen.value).zip(effect.after.and_then(|seen| seen.value));
        let lines = values.and_then(|(old, new)| diff::of_long(old, new));
        for (entry, seen, other) in [(&mut item.before, effect.before, '+'), (&mut item.after, effect.after, '-')] {
            let (Some(entry), Some(seen)) = (entry, seen) else { continue };
            if plan.may_be_secret(&effect) {
                entry.value = HIDDEN.to_owned();
            } else if let Some(lines) = &lines {
                entry.value = Vec::from_iter(lines.iter().filter(|it| it.0 != other).map(|it| it.1)).join("\n");
            }
            entry.from = effect.from(seen).map(str::to_owned);
        }
        let from = [&item.before, &item.after].map(|entry| entry.as_ref().and_then(|entry| entry.from.clone()));
        let mut row = diff_row(item);
        for (cell, from) in row[2..].iter_mut().zip(from) {
            cell.0.extend(from.map(|from| format!(" [from {from}]")));
        }
        row.extend(reached(plan, &effect).map(|names| plain(format!("reaches {names}"))));
        row
    };
    screen.table(&[], &Vec::from_iter(effects(plan).map(row)))
}

fn diff_item(effect: &Effect<'_>) -> DiffItem {
    let [before, after] = [effect.before, effect.after].map(|seen| seen.map(|seen| effect.entry(seen)));
    // Scripts find the deletes by this word, also those that uncover an inherited entry.
    let change = if effect.deletes() { DiffChange::Removed } else { effect.change() };
    DiffItem { key: effect.key.to_owned(), change, before, after, patch: None }
}

/// An item of `confman diff`, with what a step has besides.
pub(crate) fn item(plan: &Plan, effect: &Effect<'_>) -> Value {
    let mut item = json!(diff_item(effect));
    item["reaches"] = plan.reaches(effect).into();
    item
}

fn novelty(plan: &Plan, namespace: &str) -> &'static str {
    if plan.current(namespace).is_none() { " (new)" } else { "" }
}

fn lines(plan: &Plan, namespace: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    if let Some(new) = plan.settings.get(namespace) {
        let old = plan.current(namespace).map(Settings::from).unwrap_or_default();
        let description = |it: &Settings| {
            (!it.description.is_empty()).then(|| format!("(description) {}", pulled::line(&it.description)))
        };
        let parents = |it: &Settings| (!it.parents.is_empty()).then(|| format!("(parents) {}", it.parents.join(", ")));
        for (old, new) in [(description(&old), description(new)), (parents(&old), parents(new))] {
            lines.extend(if old == new { Vec::new() } else { compare(old, new) });
        }
    }
    let effects = plan.steps_of(namespace).map(|step| plan.effect(step)).chain(plan.effects_of_parents(namespace));
    lines.extend(effects.flat_map(|effect| of_effect(plan, &effect)));
    lines
}

fn of_effect(plan: &Plan, effect: &Effect<'_>) -> Vec<Line> {
    let hides = plan.may_be_secret(effect);
    let [old, new] = [effect.before, effect.after].map(|seen| seen.map(|seen| entry(effect, seen, hides)));
    let mut lines = compare(old, new);
    lines.extend(reached(plan, effect).map(|names| (' ', format!("  (reaches {names})"))));
    lines
}

fn reached(plan: &Plan, effect: &Effect<'_>) -> Option<String> {
    let names = Vec::from_iter(plan.reached(*effect).take(REACHED_SHOWN + 1));
    let more = if names.len() > REACHED_SHOWN { " and others" } else { "" };
    (!names.is_empty()).then(|| names[..names.len().min(REACHED_SHOWN)].join(", ") + more)
}

/// An entry as in a file, with what the notation of its value does not show.
fn entry(effect: &Effect<'_>, seen: Seen<'_>, hides: bool) -> String {
    let is_plain = matches!(seen.value_type, ValueType::String) || (seen.value.is_some() && !hides);
    let is_document = matches!(seen.value_type, ValueType::Json | ValueType::Yaml);
    let kind = (is_document || !is_plain).then(|| seen.value_type.as_str().to_owned());
    let labels = seen.labels.into_iter().flatten().map(|(name, value)| format!("{name}:{}", pulled::line(value)));
    let from = Some(seen.source).filter(|source| *source != effect.namespace).map(|source| format!("from {source}"));
    let details = String::from_iter(kind.into_iter().chain(labels).chain(from).map(|detail| format!(" [{detail}]")));
    let value = match seen.value {
        None => "(secret)".to_owned(),
        Some(_) if hides => HIDDEN.to_owned(),
        Some(value) => by_lines(value, pulled::value(seen.value_type, value, 0)),
    };
    format!("{}{details}: {value}", effect.key)
}

/// Divides a value that has several lines, but is written on one, like a file from Windows.
fn by_lines(value: &str, written: String) -> String {
    if written.contains('\n') || !value.trim().contains('\n') {
        return written;
    }
    String::from_iter(value.split_inclusive('\n').map(|line| format!("\n  {}", pulled::line(line))))
}

/// Equal texts stand for values that are not shown.
fn compare(old: Option<String>, new: Option<String>) -> Vec<Line> {
    if let (Some(old), Some(new)) = (&old, &new)
        && old != new
    {
        return diff::lines(&diff::pieces(old), &diff::pieces(new))
            .iter()
            .map(|(sign, line)| (*sign, (*line).to_owned()))
            .collect();
    }
    let whole = |sign, text: Option<String>| {
        Vec::from_iter(text.iter().flat_map(|it| it.split('\n')).map(|it| (sign, it.to_owned())))
    };
    [whole('-', old), whole('+', new)].concat()
}

#[cfg(test)]
mod tests {
    use confman_plans::plan::testing::{Model, folder};
    use expect_test::expect;

    use super::*;

    #[test]
    fn a_file_from_windows_is_compared_by_lines() {
        let plan = Model::default().put("n:a", "1\r\n2\r\n").plan(folder(&[("n", r#"a: "1\r\n3\r\n""#)]));
        assert!(preview(&plan).ends_with("-   \"2\\r\\n\"\n+   \"3\\r\\n\"\n"), "{}", preview(&plan));
    }

    #[test]
    fn markdown_keeps_values_inside_of_their_block() {
        let lines = |middle: &str| format!("1\n2\n3\n4\n```\n{middle}\n7\n8\n9");
        let mut model = Model::default();
        model.put("n:a", &lines("old")).put("n:b", "\x1b[2J");
        let plan = model.plan(folder(&[("n", &format!("a: {:?}", lines("<b>\u{e4}")))]));
        expect![[r#"
            #### `n`

            ````diff
              a: |-
                ...
                4
                ```
            -   old
            +   <b>ä
                7
                8
            - b: "\u001b[2J"
            ````

        "#]]
        .assert_eq(&markdown(&plan));
    }
}
