//! A plan for people and for pipelines.

use serde_json::{Value, json};

use super::plan::{Change, Difference};
use crate::cli::output::{Screen, Tone, count};
use crate::formats::{Settings, pulled};
use crate::wire::{Labels, ValueType};

/// The number of equal lines that are shown around the changed ones of a value.
const CONTEXT_LINES: usize = 2;

/// A line of a diff: `+`, `-` or a space, and its text.
type Line = (char, String);

pub(super) fn summary(plan: &[Difference]) -> String {
    let changes = plan.iter().map(|it| it.changes.len() + usize::from(it.settings.is_some())).sum();
    format!("{} in {}", count(changes, "change", "changes"), count(plan.len(), "namespace", "namespaces"))
}

pub(super) fn text(plan: &[Difference], screen: Screen) -> String {
    let mut text = String::new();
    for difference in plan {
        text += &(screen.paint(&heading(difference), Tone::Heading) + "\n");
        for (sign, line) in lines(difference) {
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

/// Users' text is only inside of code blocks, and none of its lines can end the block: each begins with a sign.
pub(super) fn markdown(plan: &[Difference]) -> String {
    let mut text = String::new();
    for difference in plan {
        let body = String::from_iter(lines(difference).iter().map(|(sign, line)| format!("{sign} {line}\n")));
        let fence = "`".repeat(body.split(|c| c != '`').map(str::len).max().unwrap_or_default().max(2) + 1);
        let new = if difference.current.is_none() { " (new)" } else { "" };
        text += &format!("#### `{}`{new}\n\n{fence}diff\n{body}{fence}\n\n", difference.namespace);
    }
    text
}

pub(super) fn json(plan: &[Difference]) -> Value {
    let items = plan.iter().flat_map(|it| it.changes.iter().map(move |change| (it, change))).map(|(of, change)| {
        let Change { key, before, after } = change;
        let kind = match (before, after) {
            (None, _) => "added",
            (_, None) => "removed",
            _ => "changed",
        };
        json!({ "namespace": of.namespace, "key": key, "file": of.file, "change": kind, "before": before, "after": after })
    });
    let show = |it: &Settings| json!({ "description": it.description, "parents": it.parents });
    let settings = plan.iter().filter_map(|it| {
        let (before, after) = (it.current.as_ref().map(|_| show(&it.old_settings())), show(it.settings.as_ref()?));
        Some(json!({ "namespace": it.namespace, "file": it.file, "before": before, "after": after }))
    });
    json!({ "differs": !plan.is_empty(), "items": Vec::from_iter(items), "settings": Vec::from_iter(settings) })
}

fn heading(difference: &Difference) -> String {
    format!("{}{}", difference.namespace, if difference.current.is_none() { " (new)" } else { "" })
}

fn lines(difference: &Difference) -> Vec<Line> {
    let mut lines = Vec::new();
    if let Some(new) = &difference.settings {
        let old = difference.old_settings();
        let description = |it: &Settings| {
            (!it.description.is_empty()).then(|| format!("(description) {}", pulled::line(&it.description)))
        };
        let parents = |it: &Settings| (!it.parents.is_empty()).then(|| format!("(parents) {}", it.parents.join(", ")));
        lines.extend(compare(description(&old), description(new)));
        lines.extend(compare(parents(&old), parents(new)));
    }
    for Change { key, before, after } in &difference.changes {
        let old_labels = before.as_ref().and_then(|old| old.labels.as_ref());
        let old = before.as_ref().map(|old| entry(key, old.value_type, &old.value, old_labels));
        let new = after.as_ref().map(|new| entry(key, new.value_type, &new.value, new.labels.as_ref().or(old_labels)));
        lines.extend(compare(old, new));
    }
    lines
}

/// An entry as in a file, with what the notation of its value does not show.
fn entry(key: &str, value_type: ValueType, value: &str, labels: Option<&Labels>) -> String {
    let kind = matches!(value_type, ValueType::Json | ValueType::Yaml).then(|| value_type.as_str().to_owned());
    let labels = labels.into_iter().flatten().map(|(name, value)| format!("{name}:{}", pulled::line(value)));
    let details = String::from_iter(kind.into_iter().chain(labels).map(|detail| format!(" [{detail}]")));
    format!("{key}{details}: {}", pulled::value(value_type, value, 0))
}

/// The lines from the first difference to the last one, the first line, and a few equal ones around them.
fn compare(old: Option<String>, new: Option<String>) -> Vec<Line> {
    if old == new {
        return Vec::new();
    }
    let [old, new] = [&old, &new].map(|text| Vec::from_iter(text.iter().flat_map(|text| text.split('\n'))));
    let start = old.iter().zip(&new).take_while(|(one, other)| one == other).count();
    let end = old[start..].iter().rev().zip(new[start..].iter().rev()).take_while(|(one, other)| one == other).count();
    let mut before = old[..start].to_vec();
    if start > CONTEXT_LINES + 2 {
        before.splice(1..start - CONTEXT_LINES, ["  ..."]);
    }
    let after = &old[old.len() - end..][..end.min(CONTEXT_LINES)];
    let parts =
        [(' ', &before[..]), ('-', &old[start..old.len() - end]), ('+', &new[start..new.len() - end]), (' ', after)];
    parts.into_iter().flat_map(|(sign, lines)| lines.iter().map(move |line| (sign, (*line).to_owned()))).collect()
}
