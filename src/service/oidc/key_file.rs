//! The file with the keys that were fetched last, so that tokens also work after a restart while the provider is down.
//! It is JSON: the issuer, and its keys as it has published them. A damaged file counts as none.

use std::io;

use confman_core::config::IssuerConfig;
use confman_core::host::Files;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Hundreds of keys with their certificates.
const BYTES_MAX: usize = 1 << 20;

#[derive(Serialize, Deserialize)]
struct Content {
    issuer: String,
    keys: Vec<Value>,
}

/// Each issuer has a file of its own.
fn name(issuer: &IssuerConfig, extension: &str) -> String {
    if issuer.is_main() { format!("oidc-keys.{extension}") } else { format!("oidc-keys-{}.{extension}", issuer.name) }
}

/// `None` if there are no keys of this issuer.
pub(super) async fn read(files: &dyn Files, issuer: &IssuerConfig) -> Option<Vec<Value>> {
    let bytes = files.open(&name(issuer, "json")).await.ok()?.read_at(0, BYTES_MAX).await.ok()?;
    let content: Content = serde_json::from_slice(&bytes).ok()?;
    (content.issuer == issuer.oidc.issuer).then_some(content.keys)
}

/// Replaces the file durably, so that a withdrawn key does not return.
pub(super) async fn write(files: &dyn Files, issuer: &IssuerConfig, keys: Vec<Value>) -> io::Result<()> {
    if read(files, issuer).await.as_ref() == Some(&keys) {
        return Ok(());
    }
    let bytes = serde_json::to_vec(&Content { issuer: issuer.oidc.issuer.clone(), keys })?;
    let temporary = name(issuer, "tmp");
    match files.remove(&temporary).await {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    files.create(&temporary).await?.write_and_sync(0, bytes.into()).await?;
    files.rename(&temporary, &name(issuer, "json")).await?;
    files.sync_dir("").await
}
