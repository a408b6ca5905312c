//! Reads the whole state of a node, which the model then checks like any other read.

use std::time::Duration;

use serde_json::Value;

use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::served;
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};

const PLACE: Place = FIRST_CLIENT + 980;
/// More pages than any list has.
const PAGES_MAX: usize = 20_000;
/// The patience doubles for each missing response, and a node that restores a backup refuses many connections.
const PATIENCE_MAX: Duration = Duration::from_secs(120);

/// Linearizable reads from a node that must serve them.
#[derive(Clone, Copy)]
pub struct Scan<'a> {
    pub cluster: &'a Cluster,
    pub node: u64,
}

impl Scan<'_> {
    /// Reads all namespaces, quotas and API keys. Returns all entries, sorted by namespace and key.
    pub async fn state(self) -> Result<Vec<Value>, String> {
        self.items("/api/v1/quotas").await?;
        self.items("/api/v1/keys").await?;
        let mut entries = Vec::new();
        for namespace in self.items("/api/v1/namespaces?limit=1000").await? {
            let path = namespace["path"].as_str().unwrap_or_default();
            entries.extend(self.items(&format!("/api/v1/config/{path}/-?limit=200")).await?);
        }
        Ok(entries)
    }

    /// All events, newest first.
    pub async fn audit(self) -> Result<Vec<Value>, String> {
        self.items("/api/v1/audit?limit=300").await
    }

    /// The items of all pages. Begins again after an error, because a node may not know yet that it is up to date.
    pub async fn items(self, path: &str) -> Result<Vec<Value>, String> {
        let (mut first, give_up_at) = (Plain::get(path), elapsed() + served::WITHIN);
        let (mut items, mut cursor) = (Vec::new(), None);
        for _ in 0..PAGES_MAX {
            let page = first.clone().asking("consistency", cursor.is_none().then_some("linearizable"));
            match page.asking("cursor", &cursor).send(self.cluster, PLACE, self.node, ADMIN_KEY).await {
                Some(mut told) if told.status.is_success() => {
                    cursor = told.next_cursor().map(str::to_owned);
                    items.append(told.body["items"].as_array_mut().ok_or("a list without items")?);
                    if cursor.is_none() {
                        return Ok(items);
                    }
                }
                told if elapsed() > give_up_at => {
                    return Err(format!("node {} does not serve {path}: {told:?}", self.node));
                }
                told => {
                    // A large page takes long on a slow network with small buffers.
                    first.patience = PATIENCE_MAX.min(first.patience * if told.is_none() { 2 } else { 1 });
                    (items, cursor) = (Vec::new(), None);
                    sleep(Duration::from_millis(20)).await;
                }
            }
        }
        Err(format!("the pages of {path} at node {} do not end", self.node))
    }
}
