//! What is wrong with a node, in its own words.

use std::sync::{Arc, Mutex, Weak};

use serde::{Deserialize, Serialize};

use super::Metrics;
use crate::base::NodeId;

/// A condition of one node that needs an operator. It becomes a warning of `GET /api/v1/cluster` on every node.
///
/// It is sent between nodes, so the order of fields is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trouble {
    /// Like `disk-full`. Each kind has a runbook in monitoring.md.
    pub kind: String,
    /// The cause and the next step. It continues a sentence that begins with "node 3 ".
    pub detail: String,
    pub subject: Subject,
}

/// The nodes that a [`Trouble`] names. It is sent between nodes, so the order of variants is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    /// The node that reports it.
    Own,
    /// That node and this one.
    Link(NodeId),
    /// Only this other node, with which the sentence begins.
    Member(NodeId),
    /// No node. The detail is a whole sentence.
    Cluster,
}

impl Trouble {
    pub fn new(kind: &'static str, detail: impl Into<String>) -> Trouble {
        Trouble { kind: kind.to_owned(), detail: detail.into(), subject: Subject::Own }
    }

    pub fn about(self, subject: Subject) -> Trouble {
        Trouble { subject, ..self }
    }
}

type Check = Arc<dyn Fn() -> Vec<Trouble> + Send + Sync>;

/// The checks of one node.
#[derive(Clone, Default)]
pub(super) struct Checks(Arc<Mutex<Vec<Check>>>);

impl Metrics {
    /// Adds a check that returns the current troubles of a part of the node. It runs for each report, and must not wait.
    #[doc(hidden)]
    pub fn register_check<T: IntoIterator<Item = Trouble>>(&self, check: impl Fn() -> T + Send + Sync + 'static) {
        let check = Arc::new(move || Vec::from_iter(check()));
        self.checks.0.lock().expect("no holder of this lock panics").push(check);
    }

    #[doc(hidden)]
    pub fn checks(&self) -> WeakChecks {
        WeakChecks(Arc::downgrade(&self.checks.0))
    }

    #[cfg(any(test, feature = "testing"))]
    pub fn troubles(&self) -> Vec<Trouble> {
        self.checks().run()
    }
}

/// The checks of a node. It does not keep them alive, because they may refer to its holder.
pub struct WeakChecks(Weak<Mutex<Vec<Check>>>);

impl WeakChecks {
    pub fn run(&self) -> Vec<Trouble> {
        let checks = self.0.upgrade().map(|checks| checks.lock().expect("no holder of this lock panics").clone());
        checks.iter().flatten().flat_map(|check| check()).collect()
    }
}
