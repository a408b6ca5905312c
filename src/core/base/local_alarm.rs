//! What is wrong with a node, in its own words.

use std::sync::{Arc, Mutex, Weak};

use serde::{Deserialize, Serialize};

use super::{AlarmName, NodeId};

/// A condition of one node that needs an operator. It becomes a warning of `GET /api/v1/cluster` on every node.
///
/// It is sent between nodes, so the order of fields is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalAlarm {
    /// An [`AlarmName`], like `disk-full`. A newer node may send others.
    pub kind: String,
    /// The cause and the next step. It continues a sentence that begins with "node 3 ".
    pub detail: String,
    pub subject: Subject,
}

/// The nodes that a [`LocalAlarm`] names. It is sent between nodes, so the order of variants is fixed.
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

impl LocalAlarm {
    pub fn new(kind: AlarmName, detail: impl Into<String>) -> LocalAlarm {
        LocalAlarm { kind: kind.as_str().to_owned(), detail: detail.into(), subject: Subject::Own }
    }

    pub fn about(self, subject: Subject) -> LocalAlarm {
        LocalAlarm { subject, ..self }
    }
}

/// The alarms of tasks that wait or keep failing. Cheap to clone.
#[derive(Clone, Default)]
pub struct RaisedAlarms(Arc<Mutex<Vec<Weak<LocalAlarm>>>>);

/// An alarm that is reported until this is dropped.
#[must_use]
pub struct Raised {
    _alarm: Arc<LocalAlarm>,
}

impl RaisedAlarms {
    pub fn raise(&self, alarm: LocalAlarm) -> Raised {
        let alarm = Arc::new(alarm);
        let mut all = self.0.lock().expect("no holder of this lock panics");
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&alarm));
        Raised { _alarm: alarm }
    }

    /// The oldest one first.
    pub fn current(&self) -> Vec<LocalAlarm> {
        let all = self.0.lock().expect("no holder of this lock panics");
        all.iter().filter_map(Weak::upgrade).map(Arc::unwrap_or_clone).collect()
    }
}
