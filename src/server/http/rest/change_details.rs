//! A change request as the API shows it.

use std::collections::BTreeMap;

use confman_core::base::{Level, WallTime};
use confman_core::config::format_duration;
use confman_core::model::{
    ChangeState, ChangeView, Compare, Content, EarlierOp, Edits, Entry, Key, Namespace, Role, RolloutSummary, TxnOp,
};
use confman_core::wire::{self, InheritedValue, MissingApprovals};
use confman_service::replica::Recipient;

use super::rollouts::{shown_plan, shown_progress};

pub(super) fn details(shown: ChangeView, recipient: Recipient<'_>) -> wire::ChangeRequest {
    let digest = digest(&shown, recipient);
    let grants = recipient.rights;
    let ChangeView { id, revision, updated_at, change, approvals_needed, moved, reach, .. } = shown;
    let missing = shown.missing_approvals.into_iter();
    let approvals_missing =
        missing.map(|it| MissingApprovals { namespace: it.namespace.to_string(), count: it.count }).collect();
    let mut inherited = shown.inherited.into_iter();
    let rollout_required = shown.rollout.as_ref().is_some_and(|summary| summary.is_required);
    let rollout_min_outcomes = shown.rollout.as_ref().map(|summary| summary.min_outcomes).filter(|min| *min > 0);
    let (rollout, rollout_is_default, progress) = match shown.rollout {
        Some(RolloutSummary { plan, is_default, progress, .. }) => {
            (Some(shown_plan(plan)), is_default, progress.map(shown_progress))
        }
        None => (None, false, None),
    };
    let (progress, last_progress) = if change.is_rolling() { (progress, None) } else { (None, progress) };
    let stale = !moved.is_empty();
    let mut moved = BTreeMap::from_iter(moved.into_iter().map(|it| ((it.namespace, it.key), it.live)));
    let mut reach = reach.into_iter();
    let diff = change.draft.txn.ops().iter().zip(change.base).map(|(op, base)| {
        let (namespace, key) = op.name();
        let live = moved.remove(&(namespace.clone(), key.clone()));
        let content = match op {
            TxnOp::Set { content, .. } => Some(content),
            TxnOp::Delete { .. } => None,
        };
        let reach = reach.next().unwrap_or_default();
        let reaches =
            Vec::from_iter(reach.named.iter().filter(|it| grants.allow(Role::Reader, it)).map(Namespace::to_string));
        let inherited = inherited.next().flatten();
        let from_history = inherited.as_ref().filter(|_| change.published.is_some());
        wire::ChangeDiff {
            namespace: namespace.to_string(),
            key: key.to_string(),
            erased: erased(base.as_ref(), content, from_history),
            base: base.map(Into::into),
            proposed: content.cloned().map(proposed),
            stale: live.is_some(),
            live: live.flatten().map(Into::into),
            reaches_others: Some(reach.count - reaches.len() as u64).filter(|count| *count > 0),
            reaches,
            inherited: inherited.map(inherited_value),
        }
    });
    let compare = change.draft.txn.compare().iter().map(|Compare { namespace, key, revision }| wire::Compare {
        namespace: namespace.to_string(),
        key: key.to_string(),
        revision: revision.map(|revision| revision.to_string()),
    });
    let approval = |(principal, at): (String, WallTime)| wire::Approval { principal, timestamp: at.to_string() };
    let comments = change.comments.into_iter();
    let editors = change.writers.into_iter().filter(|writer| *writer != change.author).collect();
    wire::ChangeRequest {
        id,
        state: wire::ChangeState::ALL[change.state as usize],
        digest,
        author: change.author,
        created_at: change.created_at.to_string(),
        updated_at: updated_at.to_string(),
        revision: revision.to_string(),
        diff: diff.collect(),
        compare: compare.collect(),
        approvals: change.approvals.into_iter().map(approval).collect(),
        approvals_needed,
        stale,
        comments: comments
            .map(|it| wire::Comment { author: it.author, timestamp: it.at.to_string(), text: it.text })
            .collect(),
        publish_at: change.draft.publish_at.map(|time| time.to_string()),
        confirm_within: change.draft.confirm_within.map(format_duration),
        confirm_by: change
            .timer
            .filter(|_| change.state == ChangeState::Unconfirmed)
            .map(|timer| timer.due.to_string()),
        published_at: change.published.map(|(_, at)| at.to_string()),
        published_revision: change.published.map(|(revision, _)| revision.to_string()),
        reverts: change.reverts,
        notice: change.notice,
        reason: change.draft.reason,
        approvals_missing,
        rollout,
        rollout_is_default,
        rollout_required,
        rollout_min_outcomes,
        progress,
        last_progress,
        edited: change.last_edits.map(edited),
        warnings: Vec::new(),
        editors,
        self_approval_in: shown.self_approval.iter().map(Namespace::to_string).collect(),
    }
}

/// The digest covers the proposed values, so a guess at a hidden one could be tested against it.
fn digest(shown: &ChangeView, Recipient { rights, level }: Recipient<'_>) -> String {
    let is_hidden = |op: &TxnOp| match op {
        TxnOp::Set { namespace, content, .. } => {
            (content.is_erased() || content.unconcealed().is_some()) && !rights.allow(Role::Secrets, namespace)
        }
        TxnOp::Delete { .. } => false,
    };
    if level >= Level::PRIVATE_PAST && shown.change.draft.txn.ops().iter().any(is_hidden) {
        wire::WITHHELD_DIGEST.to_owned()
    } else {
        shown.change.digest.to_string()
    }
}

/// The names of the members that have lost their value in an erasure.
fn erased(base: Option<&Entry>, proposed: Option<&Content>, inherited: Option<&Entry>) -> Vec<String> {
    let base = base.is_some_and(|entry| entry.content.is_erased()).then_some("base");
    let proposed = proposed.is_some_and(Content::is_erased).then_some("proposed");
    let inherited = inherited.is_some_and(|entry| entry.content.is_erased()).then_some("inherited");
    base.into_iter().chain(proposed).chain(inherited).map(str::to_owned).collect()
}

fn inherited_value(entry: Entry) -> InheritedValue {
    InheritedValue { from: entry.namespace.to_string(), content: proposed(entry.content) }
}

fn edited(Edits { by, at, replaced, .. }: Edits) -> wire::Edited {
    let entry = |((namespace, key), op): ((Namespace, Key), EarlierOp)| {
        let (was, content) = match op {
            EarlierOp::Absent => (wire::EarlierAction::Absent, None),
            EarlierOp::Delete => (wire::EarlierAction::Delete, None),
            EarlierOp::Hidden => (wire::EarlierAction::Set, None),
            EarlierOp::Set(value, value_type, labels) => {
                (wire::EarlierAction::Set, Some(Content { labels, ..Content::new(value, value_type) }))
            }
        };
        wire::EditedEntry {
            namespace: namespace.to_string(),
            key: key.to_string(),
            was,
            proposed: content.map(proposed),
        }
    };
    wire::Edited { by, timestamp: at.to_string(), entries: replaced.into_iter().map(entry).collect() }
}

fn proposed(content: Content) -> wire::Proposed {
    wire::Proposed {
        value: (!content.is_sealed).then_some(content.value),
        secret: content.is_sealed.then_some(true),
        value_type: content.value_type.into(),
        labels: content.labels.map(Into::into),
    }
}
