//! A change request as the API shows it.

use std::collections::BTreeMap;

use super::rollouts::{shown_plan, shown_progress};
use crate::base::WallTime;
use crate::config::format_duration;
use crate::model::{
    ChangeState, ChangeView, Compare, Content, EarlierOp, Edits, Entry, Grants, Key, Namespace, Role, RolloutSummary,
    TxnOp,
};
use crate::wire::{self, ChangeDetails, ChangeExtras, DiffExtras, Extended, InheritedValue, MissingApprovals};

pub(super) fn details(mut shown: ChangeView, grants: &Grants) -> ChangeDetails {
    let appendix = shown.take_appendix();
    let mut more = ChangeExtras { edited: appendix.edits.map(edited), ..ChangeExtras::default() };
    if let Some(RolloutSummary { plan, is_default, progress }) = appendix.rollout {
        (more.rollout, more.rollout_is_default) = (Some(shown_plan(plan)), is_default);
        let member = if shown.change.is_rolling() { &mut more.progress } else { &mut more.last_progress };
        *member = progress.map(shown_progress);
    }
    let missing = shown
        .missing_approvals()
        .map(|(namespace, count)| MissingApprovals { namespace: namespace.to_string(), count });
    let (more, mut inherited) =
        (ChangeExtras { approvals_missing: missing.collect(), ..more }, shown.inherited().iter().cloned());
    let diff = shown.change.draft.txn.ops().iter().zip(&shown.change.base).map(|(op, base)| {
        let base = base.as_ref().is_some_and(|entry| entry.content.is_erased()).then_some("base");
        let new = matches!(op, TxnOp::Set { content, .. } if content.is_erased()).then_some("proposed");
        let value =
            |entry: Entry| InheritedValue { from: entry.namespace.to_string(), content: proposed(entry.content) };
        let erased = base.into_iter().chain(new).map(str::to_owned).collect();
        DiffExtras { inherited: inherited.next().flatten().map(value), erased }
    });
    ChangeDetails { diff: diff.collect(), change: Extended { base: of_wire(shown, grants), more } }
}

fn edited(Edits { by, at, replaced, .. }: Edits) -> wire::Edited {
    let entry = |((namespace, key), op): ((Namespace, Key), EarlierOp)| {
        let (was, content) = match op {
            EarlierOp::Absent => (wire::EarlierAction::Absent, None),
            EarlierOp::Delete => (wire::EarlierAction::Delete, None),
            EarlierOp::Hidden => (wire::EarlierAction::Set, None),
            EarlierOp::Set(value, value_type, labels) => {
                (wire::EarlierAction::Set, Some(Content { value, value_type, labels, is_sealed: false }))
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

fn of_wire(
    ChangeView { id, revision, updated_at, change, approvals_needed, moved, reach }: ChangeView,
    grants: &Grants,
) -> wire::ChangeRequest {
    let stale = !moved.is_empty();
    let mut moved = BTreeMap::from_iter(moved.into_iter().map(|it| ((it.namespace, it.key), it.live)));
    let mut reach = reach.into_iter();
    let diff = change.draft.txn.ops().iter().zip(change.base).map(|(op, base)| {
        let (namespace, key) = op.name();
        let live = moved.remove(&(namespace.clone(), key.clone()));
        let proposed = match op.clone() {
            TxnOp::Set { content, .. } => Some(proposed(content)),
            TxnOp::Delete { .. } => None,
        };
        let (namespace, key, base, stale) =
            (namespace.to_string(), key.to_string(), base.map(Into::into), live.is_some());
        let reach = reach.next().unwrap_or_default();
        let reaches =
            Vec::from_iter(reach.named.iter().filter(|it| grants.allow(Role::Reader, it)).map(Namespace::to_string));
        let reaches_others = Some(reach.count - reaches.len() as u64).filter(|count| *count > 0);
        let live = live.flatten().map(Into::into);
        wire::ChangeDiff { namespace, key, base, proposed, stale, live, reaches, reaches_others }
    });
    let compare = change.draft.txn.compare().iter().map(|Compare { namespace, key, revision }| wire::Compare {
        namespace: namespace.to_string(),
        key: key.to_string(),
        revision: revision.map(|revision| revision.to_string()),
    });
    let approval = |(principal, at): (String, WallTime)| wire::Approval { principal, timestamp: at.to_string() };
    let comments = change.comments.into_iter();
    wire::ChangeRequest {
        id,
        state: wire::ChangeState::ALL[change.state as usize],
        digest: change.digest.to_string(),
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
    }
}
