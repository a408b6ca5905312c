//! A change as text for people.

use confman_client::Client;
use confman_core::wire::{
    ChangeDiff, ChangeRequest, ChangeState, FullEntry, InheritedValue, Instance, Labels, ValueType,
};

use super::follow;
use crate::bulk::plan::notes::{self, Files};
use crate::output::count;
use crate::review::stages;
use crate::terminal::{diff, names};

/// The number of descendants that an entry names. The JSON has more.
const REACHED_NAMED_MAX: usize = 10;

pub(super) fn state(change: &ChangeRequest) -> String {
    let state = if change.progress.is_some() { "rolling" } else { change.state.as_str() };
    format!("{state}{}", if change.stale { " (stale)" } else { "" })
}

/// The stage of a rolling change.
pub(super) fn progress(change: &ChangeRequest) -> Option<String> {
    let (progress, stages) = (change.progress.as_ref()?, change.rollout.as_ref()?.stages.len());
    let canaries = count(progress.canaries as usize, "canary", "canaries");
    let canaries = if progress.baking_since.is_some() { &canaries } else { "picking canaries" };
    let end =
        progress.deadline.as_ref().map_or("waits for `change advance`".to_owned(), |time| format!("deadline {time}"));
    Some(format!("stage {} of {stages}, {end}, {canaries}", progress.stage))
}

/// The approvals that count for the namespace that lacks the most.
pub(super) fn counted(change: &ChangeRequest) -> u64 {
    let most = change.approvals_missing.iter().map(|missing| missing.count).max();
    let (given, needed) = (change.approvals.len() as u64, u64::from(change.approvals_needed));
    most.map_or(if needed == 0 { given } else { given.min(needed) }, |most| needed.saturating_sub(most))
}

/// Names the namespaces that lack approvals, if the change has several.
fn waits_for(change: &ChangeRequest) -> Option<String> {
    let each = Vec::from_iter(change.approvals_missing.iter().map(|it| format!("{} for {}", it.count, it.namespace)));
    let has_several = change.diff.iter().any(|item| item.namespace != change.diff[0].namespace);
    (has_several && !each.is_empty()).then(|| format!(" (missing: {})", each.join(", ")))
}

/// The line that reports a step.
pub(crate) fn result(did: &str, change: &ChangeRequest) -> String {
    let mut facts = Vec::new();
    let mut add = |words: &str, value: &Option<String>| facts.extend(value.iter().map(|it| format!("{words} {it}")));
    match change.state {
        ChangeState::Draft => {
            add("reverts change", &change.reverts);
            facts.push(count(change.diff.len(), "entry", "entries"));
            let missing = waits_for(change).unwrap_or_default();
            facts.push(format!("{} of {} approvals{missing}", counted(change), change.approvals_needed));
            facts.push(format!("digest {}", change.digest));
        }
        ChangeState::Scheduled if change.progress.is_some() => facts.extend(progress(change)),
        ChangeState::Scheduled if change.rollout.is_some() => add("its rollout begins at", &change.publish_at),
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

/// The change with the names of its people, for [`describe`].
pub(super) async fn with_names(client: &Client, mut change: ChangeRequest) -> ChangeRequest {
    let mut principals = vec![&mut change.author];
    principals.extend(change.approvals.iter_mut().map(|approval| &mut approval.principal));
    principals.extend(change.comments.iter_mut().map(|comment| &mut comment.author));
    principals.extend(change.edited.iter_mut().map(|edited| &mut edited.by));
    names::add(client, principals).await;
    change
}

/// Everything that a reviewer needs.
pub(super) fn describe(change: &ChangeRequest, canaries: &[Instance]) -> String {
    let source = match (change.rollout_required, change.rollout_is_default) {
        (true, _) => " (required by a policy)",
        (false, true) => " (from a policy)",
        (false, false) => "",
    };
    let missing = waits_for(change).unwrap_or_default();
    let approvals = format!("{} of {}{missing}", counted(change), change.approvals_needed);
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
        ("rollout", &change.rollout.as_ref().map(|plan| stages::describe(plan, change.rollout_min_outcomes) + source)),
        ("progress", &progress(change)),
        ("confirm within", &change.confirm_within),
        ("confirm by", &change.confirm_by),
        ("published", &change.published_at),
        ("revision", &change.published_revision),
        ("reverts", &change.reverts),
        ("notice", &change.notice),
    ] {
        text.extend(value.iter().map(|value| field(name, value)));
    }
    text.extend(follow::canary_lines(change, canaries).iter().map(|(label, line)| field(label.as_str(), line)));
    for it in &change.compare {
        let state = it.revision.as_ref().map_or("absent".to_owned(), |revision| format!("at revision {revision}"));
        text += &field("requires", &format!("{}/{} {state}", it.namespace, it.key));
    }
    for it in &change.comments {
        text += &field("comment", &format!("{} at {}: {}", it.author, it.timestamp, it.text));
    }
    if let Some(edited) = &change.edited {
        let names = String::from_iter(edited.entries.iter().map(|it| format!("\n{}/{}", it.namespace, it.key)));
        text += &field("edited", &format!("by {} at {}{names}", edited.by, edited.timestamp));
    }
    text.extend(change.diff.iter().map(difference));
    // They come last, so that a long diff does not push them off the screen.
    if !change.warnings.is_empty() {
        text += "\n";
    }
    text.extend(notes::lines_by_kind(&change.warnings, &Files::new()).iter().map(|line| field("warning", line)));
    text
}

/// Further lines are indented, so that they cannot pass for other fields.
fn field(name: &str, value: &str) -> String {
    format!("{name:<16}{}\n", value.replace('\n', &format!("\n{:16}", "")))
}

fn difference(item: &ChangeDiff) -> String {
    let ChangeDiff { inherited, erased, .. } = item;
    let action = match (&item.base, &item.proposed) {
        (_, None) => "delete",
        (None, Some(_)) if inherited.is_some() => "override",
        (None, Some(_)) => "create",
        (Some(_), Some(_)) => "update",
    };
    let stale = if item.stale { " (stale)" } else { "" };
    let mut text = format!("\n{action} {}/{}{stale}\n", item.namespace, item.key);
    let proposed = item.proposed.as_ref().and_then(|new| new.value.as_deref());
    let base = item.base.as_ref().and_then(|base| base.value.as_deref());
    let (replaced, uncovered) =
        if item.proposed.is_some() { (inherited.as_ref(), None) } else { (None, inherited.as_ref()) };
    let base = base.or(replaced.and_then(|it| it.content.value.as_deref()));
    let is_erased = |name: &str| erased.iter().any(|it| it == name);
    let of_ancestor = |what: &str, InheritedValue { from, content, .. }: &InheritedValue| {
        let is_secret = content.value.is_none() && !is_erased("inherited");
        heading(&format!("{what} from {from}"), content.value_type, content.labels.as_ref(), is_secret)
    };
    // Long values show as the lines that differ from the base.
    let excerpt = |value: Option<&str>, sign: char| {
        let lines = diff::of_long(base?, value?)?;
        let signed = |(is, line): &diff::Line<'_>| format!("  {} {line}\n", if *is == '+' { sign } else { *is });
        Some(String::from_iter(lines.iter().map(signed)))
    };
    let whole = |value: Option<&str>, sign: char| {
        String::from_iter(value.iter().flat_map(|value| value.split('\n')).map(|line| format!("  {sign} {line}\n")))
    };
    let stored = |name: &str, entry: &FullEntry| {
        heading(
            &format!("{name} at revision {}", entry.revision),
            entry.value_type,
            entry.labels.as_ref(),
            entry.value.is_none() && !is_erased(name),
        )
    };
    let changed = excerpt(proposed, '+');
    text.extend(item.base.iter().map(|entry| stored("base", entry) + &whole(base.filter(|_| changed.is_none()), '-')));
    text.extend(replaced.map(|it| of_ancestor("inherited", it) + &whole(base.filter(|_| changed.is_none()), '-')));
    match &item.live {
        Some(live) => {
            let value = live.value.as_deref();
            text += &(stored("live", live) + &excerpt(value, '!').unwrap_or_else(|| whole(value, '!')));
        }
        None if item.stale => text += "  live: deleted, or too large to show\n",
        None => {}
    }
    if let Some(new) = &item.proposed {
        let labels = new.labels.as_ref().or(item.base.as_ref().and_then(|base| base.labels.as_ref()));
        text += &heading("proposed", new.value_type, labels, proposed.is_none() && !is_erased("proposed"));
        text += &changed.unwrap_or_else(|| whole(proposed, '+'));
    }
    text.extend(uncovered.map(|it| of_ancestor("then inherited", it) + &whole(it.content.value.as_deref(), '+')));
    text.extend(erased.iter().map(|name| format!("  the {name} value was erased\n")));
    if proposed.is_some() && replaced.is_some_and(|it| it.content.value.is_none()) && !is_erased("inherited") {
        text += "  warning: this plain value overrides a secret\n";
    }
    text.extend(reach(&item.reaches, item.reaches_others.unwrap_or_default() as usize));
    text
}

/// The line about the descendants that get a value. The node has named some, and only counted the others.
fn reach(named: &[String], unnamed: usize) -> Option<String> {
    let shown = &named[..named.len().min(REACHED_NAMED_MAX)];
    let others = named.len() - shown.len() + unnamed;
    let others = (others > 0).then(|| count(others, "other namespace", "other namespaces"));
    let parts = Vec::from_iter(shown.iter().cloned().chain(others));
    (!parts.is_empty()).then(|| format!("  reaches: {}\n", parts.join(", ")))
}

/// The first line of one version of an entry.
fn heading(name: &str, value_type: ValueType, labels: Option<&Labels>, is_secret: bool) -> String {
    let mut text = format!("  {name}: {}{}", value_type.as_str(), if is_secret { ", a secret" } else { "" });
    text.extend(labels.into_iter().flatten().map(|(name, value)| format!(" [{name}:{value}]")));
    text + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_descendants_are_counted() {
        let named = Vec::from_iter((0..100).map(|n| n.to_string()));
        assert_eq!(reach(&named, 3900).unwrap(), "  reaches: 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 3990 other namespaces\n");
        assert_eq!(reach(&[], 0), None);
    }
}
