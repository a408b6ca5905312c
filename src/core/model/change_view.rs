//! What a reviewer sees of a change request.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use serde::{Deserialize, Serialize};

use super::approvals::Shortfall;
use super::codec::encoded_bytes;
use super::conceal::is_secret;
use super::required_stages::RolloutTerms;
use super::rollout::RolloutSummary;
use super::{
    CHANGE_BYTES_MAX, Change, ChangeRequest, Compare, Edits, Entry, Key, KeyState, Namespace, Parties, PendingWrite,
    Policies, Reach, Record, TxnOp, View, effective_after, lineage_in,
};
use crate::base::{Level, LogId, WallTime};

/// A change request, compared with the current entries and policies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeView {
    pub id: String,
    pub revision: LogId,
    pub updated_at: WallTime,
    /// The change request, without its `terms` and its `rollout`. The fields below have what a reviewer sees of those.
    pub change: ChangeRequest,
    pub approvals_needed: u32,
    /// The namespaces in which the approvals of its writers count. Only the read of a draft has them.
    pub self_approval: Vec<Namespace>,
    /// The namespaces that lack approvals, while the change request is pending.
    pub missing_approvals: Vec<MissingApprovals>,
    /// The entries that prevent its publishing.
    pub moved: Vec<Moved>,
    /// The descendants that each operation reaches, while the change request is open.
    pub reach: Vec<Reach>,
    /// The inherited entry that each operation replaces or uncovers. After the publishing, only a read has them.
    pub inherited: Vec<Option<Entry>>,
    pub rollout: Option<RolloutSummary>,
}

/// The number of approvals that a namespace still needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingApprovals {
    pub namespace: Namespace,
    pub count: u64,
}

/// An entry that has changed since a change request has recorded it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moved {
    pub namespace: Namespace,
    pub key: Key,
    /// `None` if it is absent, or if the entries before it have more than [`CHANGE_BYTES_MAX`].
    pub live: Option<Entry>,
}

/// The entries that do not have these revisions.
pub(super) fn moved<V: View>(view: &V, expected: Vec<Compare>) -> Result<Vec<Moved>, V::Error> {
    let (mut moved, mut bytes) = (Vec::new(), 0);
    for Compare { namespace, key, revision } in expected {
        let live = view.key(&namespace, &key)?.and_then(KeyState::live);
        if live.as_ref().map(|entry| entry.revision) != revision {
            bytes += live.as_ref().map_or(0, |entry| entry.content.value.len());
            moved.push(Moved { namespace, key, live: live.filter(|_| bytes <= CHANGE_BYTES_MAX) });
        }
    }
    Ok(moved)
}

impl ChangeView {
    pub fn of<V: View>(view: &V, record: &Record) -> Result<ChangeView, V::Error> {
        ChangeView::during(view, record, None)?.with_reach(view)
    }

    /// Adds `reach`, which takes time for each descendant.
    pub(super) fn with_reach<V: View>(mut self, view: &V) -> Result<ChangeView, V::Error> {
        if self.change.state.is_open() {
            self.reach = Reach::of_each(view, self.change.draft.txn.ops())?;
        }
        Ok(self)
    }

    /// `applying` is the command that writes the record. The view is of the state before it.
    pub(super) fn during<V: View>(view: &V, record: &Record, applying: Option<LogId>) -> Result<ChangeView, V::Error> {
        let mut change = ChangeRequest::of(record, view.restored());
        let terms = std::mem::take(&mut change.terms);
        let rollout = std::mem::take(&mut change.rollout);
        let edits = change.last_edits.take();
        change.canary_records.clear();
        change.is_widened = false;
        change.waits_for = None;
        let approvals_needed = Policies::above(view, &change.draft.changed())?.approvals();
        let moved = if change.state.is_pending() { moved(view, change.recorded())? } else { Vec::new() };
        let mut shown = ChangeView {
            id: record.id.name.clone(),
            revision: record.revision,
            updated_at: record.updated_at,
            change,
            approvals_needed,
            self_approval: Vec::new(),
            missing_approvals: Vec::new(),
            moved,
            reach: Vec::new(),
            inherited: Vec::new(),
            rollout: None,
        };
        if view.level() < Level::TEAMS {
            return Ok(shown);
        }
        shown.conceal_old_values(view, applying)?;
        shown.rollout = rollout.summary(view, &shown.change)?;
        shown.change.rollout_terms = RolloutTerms::default();
        // A receipt keeps the response to a step, and would keep the earlier values beyond their erasure.
        if applying.is_none()
            && let Some(edits) = edits
        {
            shown.change.last_edits = Some(without_secrets(view, &shown.change, edits)?);
        }
        if shown.change.state.is_pending() {
            for Shortfall { namespace, has, needs } in terms.shortfalls(view, &shown.change)? {
                shown.missing_approvals.push(MissingApprovals { namespace, count: (needs - has).into() });
            }
            shown.inherited = inherited(view, &shown.change, record)?;
        }
        shown.change.parties = Parties::default();
        Ok(shown)
    }

    /// Hides the plain values of entries that have become secrets.
    fn conceal_old_values<V: View>(&mut self, view: &V, applying: Option<LogId>) -> Result<(), V::Error> {
        let concealed = self.change.concealed_proposals(view)?;
        let ChangeRequest { draft, base, published, .. } = &mut self.change;
        // While it is being published, the view lacks its entries.
        let is_being_published = published.is_some_and(|(at, _)| Some(at) == applying);
        for (op, old) in draft.txn.ops().iter().zip(base.iter_mut()).filter(|_| is_being_published) {
            if let (TxnOp::Set { content, .. }, Some(old)) = (op, old)
                && content.is_sealed
            {
                old.content.conceal();
            }
        }
        for Entry { namespace, key, content, revision, .. } in base.iter_mut().flatten() {
            if is_secret(view, namespace, key)? || view.has_secret_after(namespace, key, revision.index)? {
                content.conceal();
            }
        }
        for (namespace, key, content) in draft.txn.contents_mut() {
            if concealed.contains(&(namespace.clone(), key.clone())) {
                content.conceal();
            }
        }
        Ok(())
    }

    /// Hides the plain values of the entries that its step has just written as secrets, like a new override of one.
    pub(super) fn conceal_new_secrets(&mut self, changes: &[Change]) {
        let written = changes.iter().filter_map(|change| match change {
            Change::Key { state: KeyState::Live(entry), .. } if entry.content.is_sealed => Some(entry),
            _ => None,
        });
        let secrets: BTreeSet<(&Namespace, &Key)> = written.map(|entry| (&entry.namespace, &entry.key)).collect();
        self.conceal_entries(|namespace, key| secrets.contains(&(namespace, key)));
    }

    /// Hides the earlier and the proposed plain values of some entries.
    pub fn conceal_entries(&mut self, is_hidden: impl Fn(&Namespace, &Key) -> bool) {
        for Entry { namespace, key, content, .. } in self.change.base.iter_mut().flatten() {
            if is_hidden(namespace, key) {
                content.conceal();
            }
        }
        for (namespace, key, content) in self.change.draft.txn.contents_mut() {
            if is_hidden(namespace, key) {
                content.conceal();
            }
        }
    }

    /// The size of its values and comments.
    pub fn bytes(&self) -> usize {
        let live = self.moved.iter().filter_map(|moved| moved.live.as_ref());
        let entries =
            self.change.base.iter().chain(&self.inherited).flatten().chain(live).map(|entry| entry.content.value.len());
        let comments = self.change.comments.iter().map(|comment| comment.text.len());
        let missing = self.missing_approvals.iter().map(|missing| &missing.namespace).chain(&self.self_approval);
        let namespaces = self.reach.iter().flat_map(|reach| &reach.named).chain(missing).map(|it| it.as_str().len());
        let proposed = self.change.draft.txn.ops().iter().map(TxnOp::value_bytes);
        let edits = self.change.last_edits.as_ref().map(encoded_bytes);
        let rollout = self.rollout.as_ref().map(encoded_bytes);
        entries.chain(namespaces).chain(proposed).chain(comments).chain(edits).chain(rollout).sum()
    }
}

fn without_secrets<V: View>(view: &V, change: &ChangeRequest, mut edits: Edits) -> Result<Edits, V::Error> {
    let concealed = change.concealed_proposals(view)?;
    for (name, was) in &mut edits.replaced {
        if concealed.contains(name) || is_secret(view, &name.0, &name.1)? {
            was.hide();
        }
    }
    Ok(edits)
}

/// A new entry replaces what its namespace inherits now. A delete uncovers what it inherits after all operations.
fn inherited<V: View>(view: &V, change: &ChangeRequest, record: &Record) -> Result<Vec<Option<Entry>>, V::Error> {
    let ops = BTreeMap::from_iter(change.draft.txn.ops().iter().map(|op| (op.name(), op)));
    let (mut all, mut bytes) = (Vec::new(), 0);
    for (op, base) in change.draft.txn.ops().iter().zip(&change.base) {
        let (namespace, key) = op.name();
        let is_delete = matches!(op, TxnOp::Delete { .. });
        let stored = |ancestor: &Namespace| Ok(view.key(ancestor, key)?.and_then(KeyState::live));
        let pending = |ancestor: &Namespace| match ops.get(&(ancestor, key)).filter(|_| is_delete) {
            None => Ok(PendingWrite::Untouched),
            Some(TxnOp::Delete { .. }) => Ok(PendingWrite::Delete),
            Some(TxnOp::Set { content, .. }) => Ok(PendingWrite::Set(Entry {
                namespace: ancestor.clone(),
                key: key.clone(),
                content: content.clone(),
                version: 0,
                revision: record.revision,
                created_at: record.updated_at,
                updated_at: record.updated_at,
                updated_by: String::new(),
            })),
        };
        let is_wanted = (is_delete || base.is_none()) && bytes <= CHANGE_BYTES_MAX;
        let lineage = if is_wanted { lineage_in(view, from_ref(namespace))? } else { Vec::new() };
        let found = effective_after(lineage.iter().skip(1), pending, stored)?;
        bytes += found.as_ref().map_or(0, |entry| entry.content.value.len());
        all.push(found);
    }
    Ok(all)
}
