//! What the edits of a change request have replaced, so that a reviewer need not read all of it again.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Draft, Key, Labels, Namespace, TxnOp, ValueType};
use crate::base::WallTime;

/// The maximum size of the earlier values of one change request together.
const VALUES_BYTES_MAX: usize = 256 << 10;

/// The difference to the version that was last reviewed, or else to the first one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edits {
    /// Of the last edit.
    pub by: String,
    pub at: WallTime,
    /// Whether the current version was reviewed. The next edit then begins a new difference.
    pub is_reviewed: bool,
    /// In byte order.
    pub replaced: Vec<((Namespace, Key), EarlierOp)>,
}

/// What an earlier version did to an entry. Stored: the order is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EarlierOp {
    Absent,
    Delete,
    Set(String, ValueType, Option<Labels>),
    /// It set a value that is not kept.
    Hidden,
}

impl EarlierOp {
    fn of(op: Option<&TxnOp>) -> EarlierOp {
        match op {
            None => EarlierOp::Absent,
            Some(TxnOp::Delete { .. }) => EarlierOp::Delete,
            Some(TxnOp::Set { content, .. }) if content.is_sealed => EarlierOp::Hidden,
            Some(TxnOp::Set { content, .. }) => {
                EarlierOp::Set(content.value.clone(), content.value_type, content.labels.clone())
            }
        }
    }

    pub fn hide(&mut self) {
        if let EarlierOp::Set(..) = self {
            *self = EarlierOp::Hidden;
        }
    }
}

impl Edits {
    /// Adds the edit from one draft to the next.
    pub(super) fn after(earlier: Option<Edits>, drafts: [&Draft; 2], by: String, at: WallTime) -> Edits {
        let [old, new] = drafts.map(|draft| BTreeMap::from_iter(draft.txn.ops().iter().map(|op| (op.name(), op))));
        let mut all = BTreeMap::from_iter(earlier.filter(|it| !it.is_reviewed).into_iter().flat_map(|it| it.replaced));
        for name in old.keys().chain(new.keys()).filter(|name| old.get(name) != new.get(name)) {
            all.entry((name.0.clone(), name.1.clone())).or_insert_with(|| EarlierOp::of(old.get(name).copied()));
        }
        let (readable, mut room, mut replaced) = (drafts[1].namespaces(), VALUES_BYTES_MAX, Vec::new());
        // The readers of the new draft may have no right on a namespace that it has dropped.
        for (name, mut was) in all.into_iter().filter(|((namespace, _), _)| readable.contains(namespace)) {
            let now = EarlierOp::of(new.get(&(&name.0, &name.1)).copied());
            match (&was, &now) {
                _ if was == now && was != EarlierOp::Hidden => continue,
                (EarlierOp::Set(value, ..), EarlierOp::Set(..)) if value.len() <= room => room -= value.len(),
                // An author may drop a value, or make it a secret, because it is a password.
                _ => was.hide(),
            }
            replaced.push((name, was));
        }
        Edits { by, at, is_reviewed: false, replaced }
    }
}
