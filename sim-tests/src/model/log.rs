//! The state of the model: all changes in their order. Each row is the JSON that the API shows for it.

use std::collections::BTreeMap;

use confman::base::LogId;
use serde_json::Value;

use super::pattern::variable;
use super::request::{Name, is_within};

/// Later than every revision.
pub const NOW: LogId = LogId::new(u64::MAX, u64::MAX);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Id {
    Entry(Name),
    Namespace(String),
    Quota(String),
    Key(String),
}

/// Who writes, and when.
#[derive(Clone, Debug)]
pub struct Stamp {
    pub at: LogId,
    pub actor: String,
    pub request: String,
}

#[derive(Clone, Debug)]
pub struct Change {
    pub stamp: Stamp,
    /// Its action and namespace in the audit log.
    pub action: &'static str,
    pub namespace: String,
    pub id: Id,
    pub before: Option<Value>,
    pub after: Option<Value>,
}

#[derive(Default)]
pub struct Log(pub Vec<Change>);

impl Stamp {
    pub fn time(&self) -> Value {
        variable(format_args!("time of {}", self.at))
    }
}

impl Log {
    /// The rows at a revision. API keys remain in group 0, so a revision of another group says nothing about them.
    pub fn rows(&self, at: LogId) -> BTreeMap<&Id, &Value> {
        let mut rows = BTreeMap::new();
        for change in self.0.iter().filter(|change| change.stamp.at <= at) {
            match &change.after {
                Some(row) => rows.insert(&change.id, row),
                None => rows.remove(&change.id),
            };
        }
        rows
    }

    pub fn row(&self, id: &Id, at: LogId) -> Option<&Value> {
        self.changes(id).rfind(|change| change.stamp.at <= at)?.after.as_ref()
    }

    pub fn changes(&self, id: &Id) -> impl DoubleEndedIterator<Item = &Change> {
        self.0.iter().filter(move |change| change.id == *id)
    }

    /// The ETag of a row that exists.
    pub fn revision(&self, id: &Id, at: LogId) -> Option<LogId> {
        self.row(id, at)?["revision"].as_str()?.parse().ok()
    }

    pub fn change(&mut self, stamp: &Stamp, action: &'static str, namespace: &str, id: Id, mut after: Option<Value>) {
        let before = self.row(&id, NOW).cloned();
        if let Some(row) = &mut after {
            row["revision"] = stamp.at.to_string().into();
        }
        self.0.push(Change { stamp: stamp.clone(), action, namespace: namespace.to_owned(), id, before, after });
    }

    /// The number of entries that a quota covers, and the size of their values.
    pub fn usage(&self, prefix: &str, at: LogId) -> [u64; 2] {
        let mut rows = self.rows(at);
        rows.retain(|id, _| matches!(id, Id::Entry((namespace, _)) if is_within(namespace, prefix)));
        [rows.len() as u64, rows.values().map(|row| text(&row["value"]).len() as u64).sum()]
    }

    /// A quota with its usage.
    pub fn quota(&self, path: &str, at: LogId) -> Option<Value> {
        let mut quota = self.row(&Id::Quota(path.to_owned()), at)?.clone();
        [quota["entries"], quota["bytes"]] = self.usage(path, at).map(Value::from);
        Some(quota)
    }
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
