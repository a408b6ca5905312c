use std::collections::BTreeMap;
use std::time::Duration;

use axum::http::{Request as HttpRequest, StatusCode};
use bytes::Bytes;
use confman::base::LogId;
use serde_json::Value;

use super::Name;
use super::answer::{self, Answer};
use super::transport::{Reply, call};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::FIRST_CLIENT;
use crate::laws::evidence::Values;
use crate::laws::lists::pages_may_end_early;
use crate::runtime::{elapsed, within};

/// The complete visible state of a node, read through its REST API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scan {
    pub node: u64,
    pub began: Duration,
    pub ended: Duration,
    pub entries: BTreeMap<Name, Seen>,
    /// The oldest revision of the history. `None` if everything is kept.
    pub floor: Option<LogId>,
    /// The revision that the node had applied when it reported the floor.
    pub floor_as_of: LogId,
    /// By namespace, newest first.
    pub audit: BTreeMap<String, Vec<AuditEvent>>,
    /// The first event whose value does not match its digest.
    pub contradiction: Option<String>,
}

/// The state of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    pub value: String,
    pub version: u64,
    pub revision: LogId,
}

/// An event of the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditEvent {
    pub id: String,
    /// The time in the format of the response.
    pub time: String,
    pub action: String,
    pub key: Option<String>,
    pub revision: LogId,
    pub request_id: String,
    pub hash: String,
}

/// Reads the complete state of these namespaces from a node. They must be in one group.
pub async fn scan(cluster: &Cluster, node: u64, namespaces: &[String]) -> Result<Scan, String> {
    let began = elapsed();
    let (floor, floor_as_of) = floor(cluster, node, namespaces.last().map_or("probe", String::as_str)).await?;
    let (entries, audit) = Default::default();
    let mut values = Values::default();
    let mut scan = Scan { node, began, ended: began, entries, floor, floor_as_of, audit, contradiction: None };
    for namespace in namespaces {
        for item in pages(cluster, node, &format!("/api/v1/config/{namespace}?limit=200")).await? {
            let shown = answer::shown(&item)?;
            let seen = Seen { value: shown.value, version: shown.version, revision: shown.revision };
            if scan.entries.insert(shown.name.clone(), seen).is_some() {
                return Err(format!("node {node} lists {}/{} twice", shown.name.namespace, shown.name.key));
            }
        }
        let events = audited(cluster, node, namespace).await?;
        for event in &events {
            scan.contradiction = scan.contradiction.or(values.add(event).err());
        }
        let events = events.iter().map(event).collect::<Result<Vec<_>, _>>()?;
        scan.audit.insert(namespace.clone(), events);
    }
    scan.ended = elapsed();
    Ok(scan)
}

/// All events in the audit log of a namespace, newest first.
pub async fn audited(cluster: &Cluster, node: u64, namespace: &str) -> Result<Vec<Value>, String> {
    pages(cluster, node, &format!("/api/v1/audit/{namespace}?limit=500")).await
}

/// All items of a list, from all pages.
pub(super) async fn pages(cluster: &Cluster, node: u64, path: &str) -> Result<Vec<Value>, String> {
    let mut items = Vec::new();
    let mut cursor = String::new();
    loop {
        let target = if cursor.is_empty() { path.to_owned() } else { format!("{path}&cursor={cursor}") };
        let page = get(cluster, node, &target).await?;
        let found = page["items"].as_array().ok_or(format!("node {node}: {target}: no items"))?;
        items.extend(found.iter().cloned());
        if page["pagination"]["hasMore"] != Value::Bool(true) {
            return Ok(items);
        }
        let next = page["pagination"]["nextCursor"].as_str().ok_or(format!("node {node}: {target}: no nextCursor"))?;
        if next == cursor || (found.is_empty() && !pages_may_end_early()) {
            return Err(format!("node {node}: {target}: pages that do not advance"));
        }
        next.clone_into(&mut cursor);
    }
}

/// The oldest revision of the history, and the revision at which it was read. A read of the distant past returns it as
/// an error.
async fn floor(cluster: &Cluster, node: u64, namespace: &str) -> Result<(Option<LogId>, LogId), String> {
    let answer =
        ask(cluster, node, &format!("/api/v1/config/{namespace}?at=1970-01-01T00:00:00Z&limit=1"), StatusCode::GONE)
            .await?;
    let floor = match answer.status() {
        StatusCode::GONE => answer::json(&answer).and_then(|problem| answer::revision(&problem, "oldest")).map(Some)?,
        _ => None,
    };
    Ok((floor, answer::version(&answer)?))
}

async fn get(cluster: &Cluster, node: u64, target: &str) -> Result<Value, String> {
    let answer = ask(cluster, node, target, StatusCode::OK).await?;
    answer::json(&answer).map_err(|what| format!("node {node}: GET {target}: {what}"))
}

/// Sends a GET request. Succeeds if the status is 200 or `other`.
async fn ask(cluster: &Cluster, node: u64, target: &str, other: StatusCode) -> Result<Answer, String> {
    let request = HttpRequest::get(target).header("x-api-key", ADMIN_KEY);
    let request = request.body(Bytes::new()).expect("made of sane parts");
    let told = |what: String| format!("node {node}: GET {target}: {what}");
    match within(Duration::from_secs(10), call(cluster, FIRST_CLIENT + 990, node, request)).await {
        Some(Reply::Answer(answer)) if answer.status() == StatusCode::OK || answer.status() == other => Ok(answer),
        Some(Reply::Answer(answer)) => {
            let body = String::from_utf8_lossy(answer.body()).chars().take(300).collect::<String>();
            Err(told(format!("{} {body}", answer.status())))
        }
        Some(Reply::NotDelivered(why)) => Err(told(why)),
        Some(Reply::Broken) => Err(told("the connection broke".to_owned())),
        None => Err(told("no answer in 10 s".to_owned())),
    }
}

fn event(event: &Value) -> Result<AuditEvent, String> {
    let text = |member: &str| event[member].as_str().map(str::to_owned);
    let must = |member: &str| text(member).ok_or(format!("an audit event without {member}"));
    Ok(AuditEvent {
        id: must("id")?,
        time: must("timestamp")?,
        action: must("action")?,
        key: text("key"),
        revision: must("revision")?.parse().map_err(|_| "an audit event whose revision is none".to_owned())?,
        request_id: must("requestId")?,
        hash: must("hash")?,
    })
}
