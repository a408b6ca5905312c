use serde_json::json;

use super::Plain;
use super::scan::pages;
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::FIRST_CLIENT;

/// The place of this client on the network.
const PLACE: u64 = FIRST_CLIENT + 982;
/// The last namespace in byte order.
const PATH: &str = "zoo";

/// Sets the description of a namespace, and checks that the list of namespaces shows it.
pub async fn namespace_is_shown(cluster: &Cluster, node: u64, description: &str) -> Result<(), String> {
    let set =
        Plain::put(format!("/api/v1/namespaces/{PATH}"), json!({ "description": description, "owner": "nobody" }));
    let told = set.send(cluster, PLACE, node, ADMIN_KEY).await;
    let told = told.ok_or_else(|| format!("nobody said whether {PATH} was {description}"))?;
    if !told.status.is_success() {
        return Err(format!("{PATH} was not {description}: {}", told.status));
    }
    let listed = pages(cluster, told.node, "/api/v1/namespaces?limit=1").await?;
    let shown = listed.iter().find(|item| item["path"] == PATH);
    if shown.is_some_and(|item| item["description"] == description) {
        Ok(())
    } else {
        Err(format!("{PATH} was {description}, and the list of namespaces has {shown:?} of it"))
    }
}
