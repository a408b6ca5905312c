use serde::{Deserialize, Serialize};

use super::{InvalidName, Namespace};
use crate::base::{LogId, WallTime};

/// The state of an existing namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "StateForm", into = "StateForm")]
pub struct NamespaceState {
    pub path: Namespace,
    pub description: String,
    /// The principal that is responsible for it: its creator, unless it was changed.
    pub owner: String,
    pub created_at: WallTime,
    /// The command that last set the description, the owner or the parents. Writes of entries do not count.
    pub revision: LogId,
    /// The number of its live entries. It is stored, so that checking for an empty namespace does not have to scan
    /// tombstones.
    pub entries: u64,
    /// The namespaces that it inherits from. Earlier ones win.
    pub parents: Vec<Namespace>,
}

/// The encoding of [`NamespaceState`] in commands and frames. The parents follow the path, each after a space, so that
/// a namespace without parents has the bytes of version 0.1.0.
#[derive(Serialize, Deserialize)]
struct StateForm(String, String, String, WallTime, LogId, u64);

impl From<NamespaceState> for StateForm {
    fn from(state: NamespaceState) -> StateForm {
        let names = Vec::from_iter([&state.path].into_iter().chain(&state.parents).map(Namespace::as_str)).join(" ");
        StateForm(names, state.description, state.owner, state.created_at, state.revision, state.entries)
    }
}

impl TryFrom<StateForm> for NamespaceState {
    type Error = InvalidName;

    fn try_from(form: StateForm) -> Result<NamespaceState, InvalidName> {
        let StateForm(names, description, owner, created_at, revision, entries) = form;
        let mut parents = names.split(' ').map(Namespace::parse).collect::<Result<Vec<_>, _>>()?;
        Ok(NamespaceState { path: parents.remove(0), description, owner, created_at, revision, entries, parents })
    }
}

/// A namespace's state at one revision. A namespace that never existed has none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NamespaceRecord {
    Live(NamespaceState),
    /// The command that deleted it.
    Deleted {
        path: Namespace,
        revision: LogId,
    },
}

impl NamespaceRecord {
    pub fn path(&self) -> &Namespace {
        match self {
            NamespaceRecord::Live(state) => &state.path,
            NamespaceRecord::Deleted { path, .. } => path,
        }
    }

    /// The command that created this state.
    pub fn revision(&self) -> LogId {
        match self {
            NamespaceRecord::Live(state) => state.revision,
            NamespaceRecord::Deleted { revision, .. } => *revision,
        }
    }

    /// The namespace. `None` if it was deleted.
    pub fn live(self) -> Option<NamespaceState> {
        match self {
            NamespaceRecord::Live(state) => Some(state),
            NamespaceRecord::Deleted { .. } => None,
        }
    }
}
