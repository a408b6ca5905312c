use serde::{Deserialize, Serialize};

use super::{Operation, is_zero};

/// The clients and their operations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "WorkloadFile", into = "WorkloadFile")]
pub struct Workload {
    pub clients: u64,
    /// The timeout of a request.
    pub patience_ms: u64,
    /// The number of clients that use `confman::client`. They come before those that send their own HTTP requests.
    pub with_library: u64,
    /// The percentage of the other clients' writes that have an idempotency key, and also the percentage that have a
    /// condition.
    pub terms_percent: u64,
    /// The number of additional clients that watch changes.
    pub watchers: u64,
    pub work: Work,
}

/// The operations of the clients.
#[derive(Clone, Debug, PartialEq)]
pub enum Work {
    /// Each client draws one operation after the other.
    Drawn(Drawn),
    /// Only these operations.
    Operations(Vec<Operation>),
}

/// The parameters for drawing operations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Drawn {
    pub namespaces: u64,
    /// Per namespace.
    pub keys: u64,
    /// The relative frequency of each kind of operation.
    pub mix: Mix,
    /// The percentage of reads that must be as new as everything that the client has seen before.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub session_reads: u64,
    /// The percentage of reads that are linearizable.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub linearizable_reads: u64,
    /// The percentage of reads and lists of the past.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub past_reads: u64,
    /// The maximum pause of a client between two operations.
    pub pause_ms: u64,
    /// The maximum length of a value, in bytes.
    pub value_bytes: u64,
}

/// The relative frequency of each kind of operation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Mix {
    pub set: u32,
    pub delete: u32,
    pub get: u32,
    pub list: u32,
    #[serde(default, skip_serializing_if = "is_never")]
    pub txn: u32,
    #[serde(default, skip_serializing_if = "is_never")]
    pub roll_back: u32,
    #[serde(default, skip_serializing_if = "is_never")]
    pub history: u32,
    #[serde(default, skip_serializing_if = "is_never")]
    pub diff: u32,
    #[serde(default, skip_serializing_if = "is_never")]
    pub file: u32,
}

fn is_never(weight: &u32) -> bool {
    *weight == 0
}

/// The file format of a workload: the work has the name of its kind.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct WorkloadFile {
    clients: u64,
    patience_ms: u64,
    #[serde(default, skip_serializing_if = "is_zero")]
    with_library: u64,
    #[serde(default, skip_serializing_if = "is_zero")]
    terms_percent: u64,
    #[serde(default, skip_serializing_if = "is_zero")]
    watchers: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    drawn: Option<Drawn>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    operations: Option<Vec<Operation>>,
}

impl TryFrom<WorkloadFile> for Workload {
    type Error = &'static str;

    fn try_from(file: WorkloadFile) -> Result<Workload, &'static str> {
        let WorkloadFile { clients, patience_ms, with_library, terms_percent, watchers, drawn, operations } = file;
        let work = match (drawn, operations) {
            (Some(drawn), None) => Work::Drawn(drawn),
            (None, Some(operations)) => Work::Operations(operations),
            _ => return Err("a workload has either \"drawn\" or \"operations\""),
        };
        Ok(Workload { clients, patience_ms, with_library, terms_percent, watchers, work })
    }
}

impl From<Workload> for WorkloadFile {
    fn from(workload: Workload) -> WorkloadFile {
        let Workload { clients, patience_ms, with_library, terms_percent, watchers, work } = workload;
        let (drawn, operations) = match work {
            Work::Drawn(drawn) => (Some(drawn), None),
            Work::Operations(operations) => (None, Some(operations)),
        };
        WorkloadFile { clients, patience_ms, with_library, terms_percent, watchers, drawn, operations }
    }
}
