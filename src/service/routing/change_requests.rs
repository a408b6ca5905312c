//! The read of a change request. It shows more than the response to a step, which is part of the replicated state.

use std::collections::BTreeMap;

use confman_core::base::LogIndex;
use confman_core::host::StoreError;
use confman_core::model::{
    CHANGE_BYTES_MAX, ChangeRequest, ChangeState, ChangeView, Entry, Namespace, Policies, Record, TxnOp,
};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;

pub(super) fn read(view: &StateView, record: &Record) -> Result<ChangeView, StoreError> {
    let mut shown = ChangeView::of(&model_view(view), record)?;
    // A split can take entries of a closed change away. This group does not learn whether they become secrets.
    shown.conceal_entries(|namespace, _| !view.owns(namespace));
    if shown.change.state == ChangeState::Draft {
        shown.self_approval = self_approval(view, &shown.change)?;
    }
    if let Some((published, _)) = shown.change.published {
        shown.inherited = inherited_at(view, &shown.change, published.index)?;
    }
    Ok(shown)
}

/// The namespaces in which the approvals of authors count. Their readers may have no right to read the policies.
fn self_approval(view: &StateView, change: &ChangeRequest) -> Result<Vec<Namespace>, StoreError> {
    let mut namespaces = Vec::new();
    for namespace in change.draft.changed() {
        if Policies::above(&model_view(view), [&namespace])?.allow_self_approval() {
            namespaces.push(namespace);
        }
    }
    Ok(namespaces)
}

/// For each operation, the inherited entry that its publishing has replaced or uncovered. Empty if there is none.
///
/// The entries come from the history, so later erasures and secrets apply to them.
fn inherited_at(
    view: &StateView,
    change: &ChangeRequest,
    published: LogIndex,
) -> Result<Vec<Option<Entry>>, StoreError> {
    let before = LogIndex(published.0 - 1);
    if view.floor().is_some_and(|floor| floor.index > before) {
        return Ok(Vec::new());
    }
    let ops = change.draft.txn.ops();
    let mut all = Vec::new();
    let mut lineages = BTreeMap::new();
    let mut bytes = 0;
    for (number, op) in ops.iter().enumerate() {
        let (namespace, key) = op.name();
        let is_delete = matches!(op, TxnOp::Delete { .. });
        let is_update = !is_delete && change.base[number].is_some();
        if is_update || bytes > CHANGE_BYTES_MAX || !view.owns(namespace) {
            continue;
        }
        let at = if is_delete { published } else { before };
        let lineage = match lineages.get(&(namespace, at)) {
            Some(known) => known,
            None => &*lineages.entry((namespace, at)).or_insert(view.lineage(namespace, Some(at))?),
        };
        if let Some(lineage) = lineage
            && lineage.namespaces.len() > 1
            && let Some(entry) = view.read_effective_entry(lineage, key)?
        {
            bytes += entry.content.value.len();
            all.resize(ops.len(), None);
            all[number] = Some(entry);
        }
    }
    Ok(all)
}
