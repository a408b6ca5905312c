use serde::{Deserialize, Serialize};

/// An operation of a client, as data. A client executes its operations one after the other, each at its time or after
/// the previous one is done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Operation {
    /// The unique ID, which is also the ID of the request. It does not depend on other operations.
    pub id: String,
    pub client: u64,
    /// Relative to the start of the faults.
    pub at_ms: u64,
    /// The node that receives the request first.
    pub node: u64,
    #[serde(rename = "do")]
    pub action: Action,
    /// Only for reads.
    #[serde(default, skip_serializing_if = "Consistency::is_eventual")]
    pub consistency: Consistency,
    /// Only for reads and lists: requests a state of the past.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub past: Option<Past>,
}

/// How a read of the past names its time, which is one that the client has seen in a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Past {
    Revision,
    Time,
}

/// The required consistency of a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Consistency {
    /// The current state of the node.
    #[default]
    Eventual,
    /// At least as new as all responses to this client before.
    Session,
    /// At least as new as all responses to any client before.
    Linearizable,
}

impl Consistency {
    fn is_eventual(&self) -> bool {
        *self == Consistency::Eventual
    }
}

/// The kind of an operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub enum Action {
    /// What the client draws from the ID of the operation and from what it knows. The operations of the [`USER`] are
    /// like this, and those of all clients in a run with groups.
    Drawn,
    /// The value starts with the ID of the operation, which identifies the writer. It has at least this many bytes.
    Set {
        namespace: String,
        key: String,
        bytes: u64,
    },
    Delete {
        namespace: String,
        key: String,
    },
    /// Rolls back to a revision that the client knows, or to one that the entry never had.
    RollBack {
        namespace: String,
        key: String,
    },
    /// Several changes at one revision, if the compared entries have the revisions that the client knows.
    Txn {
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        compare: Vec<Place>,
        changes: Vec<Changes>,
    },
    Get {
        namespace: String,
        key: String,
    },
    List {
        namespace: String,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        prefix: String,
        /// The maximum number of entries per page. A client reads all pages.
        #[serde(default = "limit_max", skip_serializing_if = "is_limit_max")]
        limit: u64,
    },
    /// All entries of a namespace as a file.
    File {
        namespace: String,
    },
    /// The revisions of an entry, also in pages.
    History {
        namespace: String,
        key: String,
        #[serde(default = "limit_max", skip_serializing_if = "is_limit_max")]
        limit: u64,
    },
    /// The differences between two times that the client knows, or between one and the current state. Also in pages.
    Diff {
        namespace: String,
        #[serde(default = "limit_max", skip_serializing_if = "is_limit_max")]
        limit: u64,
    },
}

/// The name of an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Place {
    pub namespace: String,
    pub key: String,
}

/// A change in a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Changes {
    pub place: Place,
    /// The length of the value. `None` deletes the entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
}

impl Action {
    /// The lengths of the values that it writes.
    pub fn bytes(&mut self) -> Vec<&mut u64> {
        match self {
            Action::Set { bytes, .. } => vec![bytes],
            Action::Txn { changes, .. } => changes.iter_mut().filter_map(|change| change.bytes.as_mut()).collect(),
            _ => Vec::new(),
        }
    }
}

/// The number of the client whose responses the model checks.
pub const USER: u64 = 0;

/// The maximum number of entries on a page of a list.
pub const LIMIT_MAX: u64 = 1_000;

fn limit_max() -> u64 {
    LIMIT_MAX
}

fn is_limit_max(limit: &u64) -> bool {
    *limit == LIMIT_MAX
}
