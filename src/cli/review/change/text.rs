//! A change as text for people.

use crate::cli::output::count;
use crate::wire::{ChangeDiff, ChangeRequest, ChangeState, Entry, Labels, ValueType};

pub(super) fn state(change: &ChangeRequest) -> String {
    format!("{}{}", change.state.as_str(), if change.stale { " (stale)" } else { "" })
}

/// The line that reports a step.
pub(in crate::cli) fn result(did: &str, change: &ChangeRequest) -> String {
    let mut facts = Vec::new();
    let mut add = |words: &str, value: &Option<String>| facts.extend(value.iter().map(|it| format!("{words} {it}")));
    match change.state {
        ChangeState::Draft => {
            add("reverts change", &change.reverts);
            facts.push(count(change.diff.len(), "entry", "entries"));
            facts.push(format!("{} of {} approvals", change.approvals.len(), change.approvals_needed));
            facts.push(format!("digest {}", change.digest));
        }
        ChangeState::Scheduled => add("it is published at", &change.publish_at),
        ChangeState::Unconfirmed => {
            add("revision", &change.published_revision);
            add("it is reverted unless somebody confirms it by", &change.confirm_by);
        }
        ChangeState::Published => add("revision", &change.published_revision),
        ChangeState::Reverted | ChangeState::Rejected => facts.push(format!("revision {}", change.revision)),
    }
    let colon = if facts.is_empty() { "" } else { ": " };
    format!("{did} change {}{colon}{}\n", change.id, facts.join(", "))
}

/// Everything that a reviewer needs.
pub(super) fn describe(change: &ChangeRequest) -> String {
    let approvals = format!("{} of {}", change.approvals.len(), change.approvals_needed);
    let mut text = field("change", &change.id);
    text += &field("state", &state(change));
    text += &field("reason", &change.reason);
    text += &field("author", &change.author);
    text += &field("digest", &change.digest);
    text += &field("approvals", &approvals);
    for approval in &change.approvals {
        text += &field("approved by", &format!("{} at {}", approval.principal, approval.timestamp));
    }
    text += &field("created", &change.created_at);
    text += &field("updated", &change.updated_at);
    for (name, value) in [
        ("publish at", &change.publish_at),
        ("confirm within", &change.confirm_within),
        ("confirm by", &change.confirm_by),
        ("published", &change.published_at),
        ("revision", &change.published_revision),
        ("reverts", &change.reverts),
        ("notice", &change.notice),
    ] {
        text.extend(value.iter().map(|value| field(name, value)));
    }
    for it in &change.compare {
        let state = it.revision.as_ref().map_or("absent".to_owned(), |revision| format!("at revision {revision}"));
        text += &field("requires", &format!("{}/{} {state}", it.namespace, it.key));
    }
    for it in &change.comments {
        text += &field("comment", &format!("{} at {}: {}", it.author, it.timestamp, it.text));
    }
    text.extend(change.diff.iter().map(difference));
    text
}

/// Further lines are indented, so that they cannot pass for other fields.
fn field(name: &str, value: &str) -> String {
    format!("{name:<16}{}\n", value.replace('\n', &format!("\n{:16}", "")))
}

fn difference(item: &ChangeDiff) -> String {
    let action = match (&item.base, &item.proposed) {
        (_, None) => "delete",
        (None, Some(_)) => "create",
        (Some(_), Some(_)) => "update",
    };
    let stale = if item.stale { " (stale)" } else { "" };
    let mut text = format!("\n{action} {}/{}{stale}\n", item.namespace, item.key);
    let stored = |name: &str, sign: char, entry: &Entry| {
        let name = format!("{name} at revision {}", entry.revision);
        version(
            &name,
            sign,
            entry.value_type,
            entry.labels.as_ref(),
            Some(entry.value.as_str()).filter(|_| !entry.masked),
        )
    };
    text.extend(item.base.iter().map(|base| stored("base", '-', base)));
    match &item.live {
        Some(live) => text += &stored("live", '!', live),
        None if item.stale => text += "  live: deleted, or too large to show\n",
        None => {}
    }
    if let Some(new) = &item.proposed {
        let labels = new.labels.as_ref().or(item.base.as_ref().and_then(|base| base.labels.as_ref()));
        text += &version("proposed", '+', new.value_type, labels, new.value.as_deref());
    }
    let others = item.reaches_others.map(|others| count(others as usize, "other namespace", "other namespaces"));
    let reached = Vec::from_iter(item.reaches.iter().cloned().chain(others));
    if !reached.is_empty() {
        text += &format!("  reaches: {}\n", reached.join(", "));
    }
    text
}

/// One version of an entry. Each line of its value begins with the sign. A secret has none.
fn version(name: &str, sign: char, value_type: ValueType, labels: Option<&Labels>, value: Option<&str>) -> String {
    let mut text = format!("  {name}: {}{}", value_type.as_str(), if value.is_none() { ", a secret" } else { "" });
    text.extend(labels.into_iter().flatten().map(|(name, value)| format!(" [{name}:{value}]")));
    text.push('\n');
    text.extend(value.iter().flat_map(|value| value.split('\n')).map(|line| format!("  {sign} {line}\n")));
    text
}
